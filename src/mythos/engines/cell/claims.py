"""Make an unmodified inference server report its tokens, so that an auditor can recompute the answer.

A *claim* is `[token, rival, lead]`: the id of a token of the answer, the text of the likeliest other token,
and by how many thousandths of a nat the first was likelier. The lead does not depend on the sampler, and
stays the same when a grammar masks other tokens, which vLLM does before it computes log probabilities. The
rival is given as text because OpenAI's API gives no id. Without a rival, the claim is `[token, null, 0]`.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterator
from typing import Final

from mythos._base import strict_json
from mythos.engines.frames import Claim, DeltaFrame
from mythos.engines.openai_wire import Choice, Chunk, Json, StreamDecoder
from mythos.errors import InputError, NetworkError

_RIVALS: Final = 2  # the likeliest may be the token itself
_IMPOSSIBLE: Final = -9999.0  # what servers write for the log probability of an impossible token
_VERBOSE_OPTIONS: Final = frozenset(
    {"--verbosity", "--log-verbosity", "-lv", "--verbose", "--log-verbose", "-v"}
)


def require_claims(server: str, command: Collection[str]) -> None:
    """Raise `InputError` for a server that is known to make no claims, so that no audit could pass."""
    if server == "transformers":
        raise InputError(
            "an auditor cannot re-check `transformers serve`: it returns no token ids or log probabilities",
            advice="Serve the folder with vllm, or with the built-in engine.",
        )
    if server == "llamacpp" and not _VERBOSE_OPTIONS.intersection(command):
        raise InputError(
            "an auditor cannot re-check llama-server without --verbosity 10",
            advice="Make the recipe from llama-server-audited.",
        )


def with_token_claims(request: Json, server: str) -> Json:
    """Add to a request what makes the server return token ids and log probabilities."""
    request = dict(request)
    if "prompt" in request:  # in a text completion, `logprobs` is itself the number of alternatives
        request["logprobs"] = max(request.get("logprobs", 0), _RIVALS)
    else:
        request["logprobs"] = True
        request["top_logprobs"] = max(request.get("top_logprobs", 0), _RIVALS)

    if server == "llamacpp":
        # llama-server's stream omits every token that adds no text, such as the markers around a tool call.
        return request | {"stream": False, "return_tokens": True, "response_fields": ["tokens"]}
    return request | {"return_token_ids": True}


class ClaimDecoder(StreamDecoder):
    """Reads the answer to a `with_token_claims` request. Its deltas get `claims`, and the first the `prompt`.

    Args:
        tools: whether the request offered tools.
        shown: how many top log probabilities the client asked for; None if it asked for no log probabilities.
    """

    def __init__(self, *, tools: bool, shown: int | None) -> None:
        super().__init__(tools=tools)
        self._shown = shown
        self._claims: list[Claim] = []
        self._prompt: list[int] = []

    def feed(self, data: bytes) -> list[DeltaFrame]:
        """Return the `delta` for these bytes, if any, with the claims that `_read` found in them."""
        frames = super().feed(data)
        if not self._claims:
            return frames

        if not frames:  # the tokens added no text
            frames.append({"kind": "delta", "text": "", "generated": self._generated})

        frames[0]["claims"] = self._claims
        self._claims = []

        if self._prompt:
            frames[0]["prompt"] = self._prompt
            self._prompt = []
        return frames

    def feed_whole(self, data: bytes, prompt: list[int]) -> list[DeltaFrame]:
        """Return the `delta` for an answer of llama-server's that was not streamed.

        That answer lacks the token ids of the prompt, so the caller passes them as `prompt`.
        """
        try:
            reply = strict_json.loads(data)
            choice = reply["choices"][0]
            tokens = reply.get("__verbose", {}).get("tokens")
            prompt_is_complete = len(prompt) == reply["usage"]["prompt_tokens"]  # it is not with images
            choice |= {"delta": choice.get("message"), "token_ids": tokens}
        except (ValueError, LookupError, TypeError, AttributeError):
            raise NetworkError("it sent a malformed answer") from None

        # The whole answer is decoded as if it were the only event of a stream.
        event = {
            "choices": [choice],
            "usage": reply["usage"],
            "prompt_token_ids": prompt if prompt_is_complete else None,
        }
        return self.feed(b"data:%b\n" % json.dumps(event).encode())

    def _read(self, chunk: Chunk, scores: list[Json]) -> None:
        """Collect a chunk's claims, and add to `scores` only what the client asked for."""
        chunk_scores: list[Json] = []
        super()._read(chunk, chunk_scores)
        choice = chunk.choices[0] if chunk.choices else Choice()

        prompt = chunk.prompt_token_ids or choice.prompt_token_ids
        if prompt:
            self._prompt = list(map(int, prompt))

        tokens = list(map(int, choice.token_ids or ()))
        scored_tokens = tokens
        if len(chunk_scores) != len(tokens):  # llama-server scores no token that ends inside a character
            entries = choice.logprobs["content"] if choice.logprobs else ()
            scored_tokens = [entry.get("id") for entry in entries]
        self._claims += _claims(tokens, scored_tokens, chunk_scores)

        # The server was asked for at least `_RIVALS` alternatives, which may be more than the client wants.
        if self._shown is None:
            return
        if self._shown >= _RIVALS:
            scores += chunk_scores
        else:
            scores += [_keep_likeliest(score, self._shown) for score in chunk_scores]


def _claims(tokens: list[int], scored_tokens: list[int], scores: list[Json]) -> Iterator[Claim]:
    """Yield a claim for each of `tokens`. `scores` belong to `scored_tokens`, which are some of them."""
    next_scored = 0
    for token in tokens:
        if next_scored < len(scored_tokens) and scored_tokens[next_scored] == token:
            yield _claim(token, scores[next_scored])
            next_scored += 1
        else:
            yield token, None, 0


def _claim(token: int, score: Json) -> Claim:
    """Compare a token with its rival, which is the first possible alternative with another probability.

    The alternatives may include the token itself, which is recognised by its probability. The lead is in
    thousandths of a nat.
    """
    logprob = score["logprob"]
    for alternative in score["top_logprobs"]:
        is_rival = alternative["logprob"] > _IMPOSSIBLE and alternative["logprob"] != logprob
        if is_rival and logprob > _IMPOSSIBLE:
            lead = round(1000 * (logprob - alternative["logprob"]))
            return token, alternative["token"], lead
    return token, None, 0


def _keep_likeliest(score: Json, count: int) -> Json:
    """Return a token's score with only the `count` likeliest of its alternatives."""
    alternatives = sorted(score["top_logprobs"], key=lambda alternative: -alternative["logprob"])
    return score | {"top_logprobs": alternatives[:count]}
