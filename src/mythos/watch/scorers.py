"""Recomputes the log probabilities that an unmodified inference server claimed, locally or on a server."""

from __future__ import annotations

import contextlib
import json
from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from http import HTTPStatus
from pathlib import Path
from typing import Any, Final, NamedTuple

from mythos._base import strict_json
from mythos._base.http import Peer
from mythos._base.resources import cores
from mythos.engines import native
from mythos.engines.cell.arguments import option_value
from mythos.engines.cell.model_files import ModelFiles
from mythos.engines.decoding import Vocabulary
from mythos.engines.frames import Body
from mythos.engines.libraries import library_for
from mythos.engines.openai_wire import request_body
from mythos.errors import InputError, NetworkError, WeightsError
from mythos.watch.reference import Model
from mythos.watch.unexplained import KnownText, template_texts
from mythos.weights.gguf import read_gguf
from mythos.weights.manifest import model_files

_ALTERNATIVES: Final = 20  # the most that vLLM returns by default
_TIMEOUT_SECONDS: Final = 3600.0
_PROBE: Final = "The capital of Japan is Tokyo."
_PASSING_FAILURES: Final = (
    HTTPStatus.TOO_MANY_REQUESTS,
    HTTPStatus.BAD_GATEWAY,
    HTTPStatus.SERVICE_UNAVAILABLE,
    HTTPStatus.GATEWAY_TIMEOUT,
)
_TEMPLATE_FIELDS: Final = (
    "messages",
    "tools",
    "chat_template_kwargs",
    "continue_final_message",
    "add_generation_prompt",
)


class TooLongError(Exception):
    """The scorer does not take this prompt with its answer."""


class UnknownTokenError(Exception):
    """The model has no token of this number."""


class Scorer(ABC):
    """The original weights, as the audit of a stock engine needs them.

    Attributes:
        fixed_text: what the model's templates and the hub's recipe may add to any prompt.
    """

    fixed_text: KnownText

    @abstractmethod
    def text(self, tokens: Sequence[int]) -> str:
        """Spell tokens. Raises `UnknownTokenError`."""

    def prompt_for(self, _body: Body, /) -> str:
        """Return the prompt that the scorer itself would make of a request, or nothing if it cannot say."""
        return ""

    @abstractmethod
    def leads(
        self, prompt: Sequence[int], answer: Sequence[int], rivals: Sequence[str]
    ) -> Iterator[list[float]]:
        """For each token of `answer`, yield its leads in nats over the other tokens spelt as its rival."""


def _spell(vocabulary: Vocabulary, tokens: Sequence[int]) -> str:
    """Spell tokens. A control token has no bytes, and becomes a space so that it still separates words."""
    if max(tokens, default=0) >= vocabulary.size:
        raise UnknownTokenError

    pieces = [vocabulary.token_bytes(token) or b" " for token in tokens]
    return b"".join(pieces).decode(errors="replace")


def spelling(text: str) -> str:
    """Normalise a token's text for matching (some servers drop a first space); empty for a partial one."""
    return "" if "\ufffd" in text else text.removeprefix(" ")


class LocalScorer(Scorer):
    """Computes on this machine, for up to `context` tokens."""

    def __init__(self, model: Model, vocabulary: Vocabulary, context: int, fixed_text: KnownText) -> None:
        self.fixed_text = fixed_text
        self._model = model
        self.vocabulary = vocabulary
        self._context = context

        self._tokens_by_spelling: defaultdict[str, list[int]] = defaultdict(list)
        for token in range(vocabulary.size):
            text = vocabulary.token_bytes(token).decode(errors="replace")
            if word := spelling(text):
                self._tokens_by_spelling[word].append(token)

    def text(self, tokens: Sequence[int]) -> str:
        """Spell tokens, as `Scorer.text` describes."""
        return _spell(self.vocabulary, tokens)

    def leads(
        self, prompt: Sequence[int], answer: Sequence[int], rivals: Sequence[str]
    ) -> Iterator[list[float]]:
        """Yield the leads, as `Scorer.leads` describes."""
        if len(prompt) + len(answer) > self._context + 1:
            raise TooLongError

        for logits, token, rival in zip(self._model.logits(prompt, answer), answer, rivals, strict=True):
            others = (other for other in self._tokens_by_spelling.get(rival, ()) if other != token)
            yield [float(logits[token] - logits[other]) for other in others]


class _ScoredToken(NamedTuple):
    """A token as a server scores it, with the log probabilities of the likeliest tokens at its position."""

    text: str
    logprob: float
    likeliest: dict[str, float]

    def leads_over(self, rival: str) -> list[float]:
        """Return its lead over each other token that is spelt as `rival`."""
        leads: list[float] = []
        for text, logprob in self.likeliest.items():
            if text != self.text and spelling(text) == rival:
                leads.append(self.logprob - logprob)
        return leads


class ServerScorer(Scorer):
    """Asks a server for the log probabilities of a prompt: OpenAI's completions with `echo`.

    It returns only the likeliest tokens, so other rivals have no lead. The server also spells tokens, so the
    auditor needs no tokenizer of its own, which for some models is a program.

    Args:
        peer: the server.
        key: its API key, or nothing.
        fixed_text: what the model's templates may add to a prompt.
        vocabulary_size: the number of the model's tokens, if that is known.
        own_vocabulary: loads the model's tokenizer, for a server that has no `/tokenize`.
    """

    def __init__(
        self,
        peer: Peer,
        key: str,
        fixed_text: KnownText,
        vocabulary_size: int | None,
        own_vocabulary: Callable[[], Vocabulary],
    ) -> None:
        """Probe the server, to refuse one that cannot score and to learn whether it can spell tokens.

        If it cannot, the model's own tokenizer is loaded as `_vocabulary`, and has to agree with the
        server's. Otherwise `_vocabulary` is None.
        """
        self.fixed_text = fixed_text
        self._peer = peer
        self._vocabulary_size = vocabulary_size
        self._headers = {"content-type": "application/json"}
        if key:
            self._headers["authorization"] = f"Bearer {key}"

        try:
            models = self._fetch_json("GET", "/v1/models", None)
            self._model = models["data"][0]["id"]

            tokens = self._tokenise({"prompt": _PROBE})
            server_can_spell = tokens and self._detokenise(tokens)
            self._vocabulary = None if server_can_spell else own_vocabulary()

            scores = self._score_tokens(self._vocabulary.encode(_PROBE) if self._vocabulary else tokens)
        except (TooLongError, LookupError, TypeError):
            raise InputError(
                f"{peer.address} does not return the log probabilities of a prompt",
                expected="/v1/completions with `echo` and `logprobs`, as vLLM has it",
                advice="Leave out --scorer to compute on this machine.",
            ) from None

        if self._vocabulary and "Japan" not in "".join(token.text for token in scores):
            raise InputError(f"{peer.address} has another tokenizer than --original")

    def text(self, tokens: Sequence[int]) -> str:
        """Spell tokens, with the model's tokenizer or by the server, whose refusal raises `TooLongError`."""
        if self._vocabulary:
            return _spell(self._vocabulary, tokens)
        if self._vocabulary_size and max(tokens, default=0) >= self._vocabulary_size:
            raise UnknownTokenError

        text = self._detokenise(tokens)
        if text is None:
            raise TooLongError
        return text

    def prompt_for(self, body: Body, /) -> str:
        """Return the prompt that the server makes of a request, since some have their template in code.

        It is empty if the server cannot say. For a plain text, a probe shows what the server adds to any.
        """
        if self._vocabulary:
            return ""

        if "messages" in body:
            request = request_body("chat", body, self._model, "vllm")
            tokens = self._tokenise({name: request[name] for name in _TEMPLATE_FIELDS if name in request})
        else:
            tokens = self._tokenise({"prompt": _PROBE})  # only the start token is added to a plain text

        text = self._detokenise(tokens) if tokens else None
        return text or ""

    def _tokenise(self, fields: dict[str, Any]) -> list[int]:
        return self._fetch_field("/tokenize", fields, "tokens") or []

    def _detokenise(self, tokens: Sequence[int]) -> str | None:
        fields = {"tokens": list(tokens), "skip_special_tokens": False}
        return self._fetch_field("/detokenize", fields, "prompt", "text")  # vLLM's name, and SGLang's

    def _fetch_field(self, path: str, fields: dict[str, Any], *names: str) -> Any:
        """Return the first of `names` in a reply, or None if the server does not take the request.

        A busy or unavailable server raises `NetworkError`, so that it is not taken to lack the route.
        """
        data = json.dumps({"model": self._model} | fields).encode()
        with self._peer.stream("POST", path, data, headers=self._headers) as response:
            if response.status in _PASSING_FAILURES:
                raise self._no_scores_error(response.status)
            if response.status != HTTPStatus.OK:
                return None

            with contextlib.suppress(ValueError, TypeError):
                reply = strict_json.loads(response.read())
                return next((reply[name] for name in names if name in reply), None)
        return None

    def leads(
        self, prompt: Sequence[int], answer: Sequence[int], rivals: Sequence[str]
    ) -> Iterator[list[float]]:
        """Yield the leads, as `Scorer.leads` describes."""
        scores = self._score_tokens([*prompt, *answer])
        for token, rival in zip(scores[len(prompt) :], rivals, strict=True):
            yield token.leads_over(rival) if rival else []

    def _score_tokens(self, tokens: list[int]) -> list[_ScoredToken]:
        """Have the server score each of these tokens. Raise `TooLongError` if it does not score them all."""
        request = {
            "model": self._model,
            "prompt": tokens,
            "max_tokens": 1,
            "temperature": 0,
            "echo": True,
            "logprobs": _ALTERNATIVES,
        }
        reply = self._fetch_json("POST", "/v1/completions", request)

        columns = reply["choices"][0]["logprobs"]
        rows = zip(columns["tokens"], columns["token_logprobs"], columns["top_logprobs"], strict=False)
        scores = [_ScoredToken(*row) for row in rows]
        if len(scores) < len(tokens):
            raise TooLongError

        return scores[: len(tokens)]  # without the one that it generated

    def _fetch_json(self, method: str, path: str, body: dict[str, Any] | None) -> Any:
        """Return the JSON of a reply. HTTP 400 raises `TooLongError`, and any other fault `NetworkError`."""
        data = b"" if body is None else json.dumps(body).encode()

        with self._peer.stream(method, path, data, headers=self._headers) as response:
            if response.status == HTTPStatus.BAD_REQUEST:
                raise TooLongError  # That is how a server refuses a prompt beyond its context.
            if response.status == HTTPStatus.OK:
                with contextlib.suppress(ValueError):
                    return strict_json.loads(response.read())
            raise self._no_scores_error(response.status)

    def _no_scores_error(self, status: int) -> NetworkError:
        needs_key = status in {HTTPStatus.UNAUTHORIZED, HTTPStatus.FORBIDDEN}
        return NetworkError(
            f"the scorer {self._peer.address} gave no scores",
            found=f"HTTP {status}",
            advice="Give its key with --scorer-key-file." if needs_key else "",
        )


@contextlib.contextmanager
def open_scorer(
    original: Path,
    *,
    server: str | None = None,
    key: str = "",
    context: int = 4096,
    threads: int = 0,
    command: Sequence[str] = (),
) -> Generator[Scorer]:
    """Yield a scorer that computes with a model's files here, or asks a `server` that has them.

    `command` is that of the hub's recipe. It selects among GGUF files, and its words may appear in any
    prompt, as those of the model's templates may.
    """
    files = dict(model_files(original))
    gguf = original if original.is_file() else _served_gguf(files, command)
    if gguf is not None:
        read_gguf(gguf)  # explains what is wrong with a file, which llama.cpp does not
    fixed_text = KnownText([*template_texts(files, gguf), *command])

    def vocabulary() -> Vocabulary:
        if gguf is not None:
            return native.Vocabulary(gguf)

        _require_loadable(files)
        from mythos.watch.folder_reference import vocabulary_of  # an extra

        return vocabulary_of(original)

    if server:
        with Peer(server, timeout=_TIMEOUT_SECONDS) as peer:
            yield ServerScorer(peer, key, fixed_text, _vocabulary_size(files), vocabulary)
    elif gguf is not None:
        with contextlib.closing(native.Model(gguf, context, threads or cores())) as model:
            yield LocalScorer(model, vocabulary(), context, fixed_text)
    else:
        folder_vocabulary = vocabulary()  # first, because it explains a missing extra
        from mythos.watch.folder_reference import FolderModel

        yield LocalScorer(FolderModel(original, threads or cores()), folder_vocabulary, context, fixed_text)


def _served_gguf(files: Mapping[str, Path], command: Sequence[str]) -> Path | None:
    """Find the GGUF model that a recipe serves. A draft model may lie beside it."""
    named = (option_value(command, "--model") or "").removeprefix("{model}/")
    ggufs = [name for name in files if name.endswith(".gguf")]
    name = named if named in ggufs else ModelFiles(ggufs).gguf
    return files[name] if name else None


def _require_loadable(files: Mapping[str, Path]) -> None:
    try:
        library_for(dict.fromkeys(files, ""))
    except WeightsError as error:  # its advice is to change the folder, which the grant names by its digest
        raise InputError(
            f"this model cannot be loaded here: {error.message}",
            advice="Serve it with vLLM, and give that server's address as --scorer.",
        ) from error


def _vocabulary_size(files: Mapping[str, Path]) -> int | None:
    if "config.json" not in files:
        return None

    config = strict_json.loads(files["config.json"].read_text("utf-8-sig"), duplicates=True)
    size = config.get("text_config", config).get("vocab_size")
    return size if isinstance(size, int) else None
