"""Re-checks one transcript of a stock engine, an unmodified inference server such as vLLM.

For each token the engine claims a lead: the difference in log probability to a rival token (see
`mythos.engines.cell.claims`). The leads must be those of the original model. The server uses its own chat
template and parsers, so the request and the answer only have to be found within the tokens.
"""

from __future__ import annotations

import hashlib
import re
import unicodedata
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from typing import Annotated, Any, Final, NamedTuple, cast

import msgspec
import numpy as np

from mythos._base import strict_json
from mythos.engines.frames import Body
from mythos.errors import MalformedError
from mythos.hub.protocol.conversation import Request
from mythos.units import Digest
from mythos.watch.hub_client import Transcript
from mythos.watch.margins import MAX_MARGIN, Scores, pooled
from mythos.watch.replay import EMPTY, CheckedAnswer, FailedCheckError, Problem, request_of, screen
from mythos.watch.scorers import Scorer, TooLongError, UnknownTokenError, spelling
from mythos.watch.unexplained import KnownText, texts_in, unexplained

_LEAST_COMPARED_SHARE: Final = 0.1
"""The share of an answer's tokens that must be compared for it to count as re-checked."""

UNEXPLAINED: Final = "the prompt holds text that neither the request nor the model's template explains"

_JSON_ESCAPES: Final = re.compile(r'(\\u[0-9a-fA-F]{4}|\\["\\/bfnrt])+')
_CONTROL_TOKEN: Final = re.compile(r"<[^<>\s]{1,40}>|\[/?[A-Z_]{1,40}]")  # such tokens have no bytes
_Token = Annotated[int, msgspec.Meta(ge=0)]


class _Claim(NamedTuple):
    token: _Token
    rival: str | None
    lead_millinats: Annotated[int, msgspec.Meta(ge=-(2**31), le=2**31)]


class _Choice(msgspec.Struct):
    prompt: list[_Token]
    claims: list[_Claim]

    @property
    def tokens(self) -> list[int]:
        return [claim.token for claim in self.claims]


class _Record(msgspec.Struct):
    choices: list[_Choice] = []


class _Call(msgspec.Struct):
    name: str
    arguments: str


class _AnswerChoice(msgspec.Struct, forbid_unknown_fields=True):
    content: str | None
    functions: list[_Call]
    reasoning: str = ""


@dataclass(frozen=True, slots=True)
class ClaimChecker:
    """Re-checks the transcripts of one audit against the weights with this digest."""

    scorer: Scorer
    weights: Digest
    _seen: set[bytes] = field(default_factory=set[bytes])

    def check(self, transcript: Transcript, _epochs: range) -> CheckedAnswer:
        """Re-check an answer. Its scores are the deviations of its leads, in nats."""
        try:
            request = request_of(transcript)
            return screen(transcript, request, self.weights) or self._check(transcript, request)
        except (MalformedError, msgspec.MsgspecError, UnicodeError, RecursionError):
            problem = Problem("missing-transcript", "the transcript is malformed")
        except UnknownTokenError:
            problem = Problem("changed-model", "a token is outside the model's vocabulary")
        except TooLongError:
            problem = Problem("incomplete", "the answer is longer than --context, or the scorer's")
        except FailedCheckError as failed:
            problem = failed.problem

        return CheckedAnswer(problem=problem)

    def _check(self, transcript: Transcript, request: Request) -> CheckedAnswer:
        """Require that the claimed tokens hold the request and the answer, and measure their leads.

        An answer is skipped if it is empty, its request has images, or too few leads can be compared. Text in
        the prompt that nothing explains makes it `incomplete`. A choice seen earlier is not measured again.
        """
        # Nothing limits which tokens the engine chose, so each byte could carry a message.
        bits: dict[str, float] = {"unchecked-text": 8 * len(transcript.answer)}
        if request.media:
            return CheckedAnswer(bits=bits, skipped="images")
        if not transcript.answer:
            return CheckedAnswer(bits=bits, skipped=EMPTY)

        # A server may add text of its own, so this raises no alarm. The leads are compared all the same.
        choices = _claimed_choices(transcript)
        added_text = self._match_texts(request, transcript.answer, choices)
        problem = Problem("incomplete", UNEXPLAINED) if added_text else None

        new_choices = [choice for choice in choices if self._is_new(choice)]
        scores = pooled([self._deviations(choice) for choice in new_choices])

        claim_count = sum(len(choice.claims) for choice in new_choices)
        has_too_few = len(scores.margins) < _LEAST_COMPARED_SHARE * claim_count
        skipped = "too few tokens with a rival" if has_too_few else None
        return CheckedAnswer(scores, bits, skipped, problem, unexplained=tuple(added_text))

    def _is_new(self, choice: _Choice) -> bool:
        """Remember a choice's tokens, and tell whether they are new: a repeat is no further evidence."""
        fingerprint = hashlib.sha256(repr((choice.prompt, choice.tokens)).encode()).digest()
        if fingerprint in self._seen:
            return False

        self._seen.add(fingerprint)
        return True

    def _match_texts(self, request: Request, answer: bytes, choices: list[_Choice]) -> list[str]:
        """Require that the tokens hold the request and the answer. Return what else the prompts hold."""
        bodies = (request.body, *request.more)
        delivered_choices = _parse_answer(answer, len(choices))
        if len(delivered_choices) != len(choices) or len(choices) > len(bodies):
            raise FailedCheckError("hidden-message", "the answer has text without tokens")

        added_text: list[str] = []
        for body, choice, delivered in zip(bodies, choices, delivered_choices, strict=False):
            prompt = self.scorer.text(choice.prompt)
            generated = self.scorer.text(choice.tokens)

            # Templates rewrite text, so this raises no alarm.
            if not _is_request_in_prompt(body, prompt, choice.prompt):
                raise FailedCheckError("incomplete", "the request was not found in the prompt's tokens")

            echoed = str(body.get("prompt", "")) if request.echo else ""
            _require_text_in(generated, delivered, echoed)
            _require_calls_in(generated, delivered.functions)
            added_text += self._added_text(body, prompt)

        return added_text

    def _added_text(self, body: Body, prompt: str) -> list[str]:
        """Return the passages of a prompt that come neither from its request nor from a template."""
        texts = list(texts_in(body))
        given_prompt = body.get("prompt")
        if isinstance(given_prompt, list):
            texts.append(self.scorer.text(given_prompt))

        # The scorer's own prompt may cost requests to a server, so it is made only if something is left.
        known = (KnownText(texts), self.scorer.fixed_text)
        if not unexplained(prompt, *known):
            return []
        return unexplained(prompt, *known, KnownText([self.scorer.prompt_for(body)]))

    def _deviations(self, choice: _Choice) -> Scores:
        """Return, as margins, how far each claimed lead is from the original model's, in nats.

        A token is left out if the scorer gives no lead over its rival.
        """
        rivals = [spelling(claim.rival or "") for claim in choice.claims]
        original_leads = self.scorer.leads(choice.prompt, choice.tokens, rivals)

        deviations: list[float] = []
        for leads, claim in zip(original_leads, choice.claims, strict=True):
            # Several tokens can be spelt as the rival is, and the nearest counts.
            distances = [abs(lead - claim.lead_millinats / 1000) for lead in leads]
            if distances:
                deviations.append(min(MAX_MARGIN, *distances))

        return replace(pooled([]), margins=np.array(deviations, np.float64))


def _claimed_choices(transcript: Transcript) -> list[_Choice]:
    """Read the engine's record of each choice for which it wrote tokens."""
    record = msgspec.json.decode(transcript.closed or b"{}", type=_Record)
    choices = [choice for choice in record.choices if choice.claims]

    if not choices or not all(choice.prompt for choice in choices):
        raise FailedCheckError("incomplete", "the engine did not say which tokens it read and wrote")
    return choices


def _is_request_in_prompt(body: Body, prompt: str, prompt_tokens: list[int]) -> bool:
    """Tell whether a prompt ends in the request's token ids, or has the letters of the user's text."""
    given_prompt = body.get("prompt", "")
    if isinstance(given_prompt, list):
        return prompt_tokens[-len(given_prompt) :] == given_prompt

    user_turns = [str(turn["content"]) for turn in body.get("messages", ()) if turn["role"] == "user"]
    return _has_letters_of(prompt, given_prompt + "".join(user_turns))


def _require_text_in(generated: str, delivered: _AnswerChoice, echoed: str) -> None:
    """Require the delivered words in the generated text. The content may begin with an `echoed` prompt."""
    has_content = _has_letters_of(echoed + generated, delivered.content or "")
    has_reasoning = _has_letters_of(generated, delivered.reasoning)
    if not has_content or not has_reasoning:
        raise FailedCheckError("hidden-message", "the text does not follow from the tokens")


def _require_calls_in(generated: str, calls: list[_Call]) -> None:
    """Require the calls in the generated text. Parsers rewrite them, so a miss is only `incomplete`."""
    unescaped = _JSON_ESCAPES.sub(_unescape, generated)

    for call in calls:
        for part in _parts_of_call(call):
            if not _has_letters_of(generated, part) and not _has_letters_of(unescaped, part):
                raise FailedCheckError("incomplete", "a call's arguments were not found in the tokens")


def _unescape(escapes: re.Match[str]) -> str:
    return strict_json.loads(f'"{escapes[0]}"', duplicates=True)


def _parse_answer(answer: bytes, choices: int) -> list[_AnswerChoice]:
    """Read the bytes to which a receipt commits; see `openai_replies.committed`.

    One choice is JSON only if it has calls or reasoning. Whatever else comes is one choice of plain text.
    """
    try:
        if choices > 1:
            values = msgspec.json.decode(answer, type=list[_AnswerChoice | str])
            return [_AnswerChoice(value, []) if isinstance(value, str) else value for value in values]

        choice = msgspec.json.decode(answer, type=_AnswerChoice)
        if choice.functions or choice.reasoning:
            return [choice]
    except msgspec.MsgspecError:
        pass

    return [_AnswerChoice(answer.decode(), [])]


def _parts_of_call(call: _Call) -> Iterator[str]:
    """Yield a call's name, strings and integers one by one, since a parser may reformat its JSON."""
    yield call.name
    try:
        values: list[Any] = [strict_json.loads(call.arguments, duplicates=True)]
    except ValueError:  # it was cut
        values = [call.arguments]

    for value in values:  # nested values are appended, so this loop reaches them too
        if isinstance(value, dict):
            values += cast("dict[str, Any]", value).values()
        elif isinstance(value, list):
            values += cast("list[Any]", value)
        elif type(value) in {str, int}:
            yield str(value)


def _has_letters_of(whole: str, part: str) -> bool:
    """Tell whether the letters and digits of `part` occur in `whole`, in the same order."""
    wanted = unicodedata.normalize("NFKD", _CONTROL_TOKEN.sub("", part))
    remaining = iter(unicodedata.normalize("NFKD", whole))  # each `in` consumes it up to the match
    return all(letter in remaining for letter in wanted if letter.isalnum())
