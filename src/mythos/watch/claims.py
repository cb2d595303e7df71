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
from typing import Annotated, Any, Final, cast

import msgspec
import numpy as np

from mythos._base import strict_json
from mythos.engines.frames import Body
from mythos.errors import MalformedError
from mythos.hub.protocol.conversation import Request
from mythos.units import Digest
from mythos.watch.answers import EMPTY, CheckedAnswer, FailedCheckError, request_of, screen
from mythos.watch.hub_client import Transcript
from mythos.watch.margins import MAX_MARGIN, Scores, pooled
from mythos.watch.scorers import Scorer, TooLongError, UnknownTokenError, spelling
from mythos.watch.unexplained import KnownText, texts_in, unexplained

_COMPARED: Final = 0.1
"""The share of an answer's tokens that must be compared for it to count as re-checked."""

UNEXPLAINED: Final = "the prompt holds text that neither the request nor the model's template explains"

_ESCAPE: Final = re.compile(r'(\\u[0-9a-fA-F]{4}|\\["\\/bfnrt])+')
_CONTROL: Final = re.compile(r"<[^<>\s]{1,40}>|\[/?[A-Z_]{1,40}]")  # such tokens have no bytes
_Token = Annotated[int, msgspec.Meta(ge=0)]


class _Choice(msgspec.Struct):
    prompt: list[_Token]
    claims: list[tuple[_Token, str | None, Annotated[int, msgspec.Meta(ge=-(2**31), le=2**31)]]]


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
            return CheckedAnswer(problem=("missing-transcript", "the transcript is malformed"))
        except UnknownTokenError:
            return CheckedAnswer(problem=("changed-model", "a token is outside the model's vocabulary"))
        except TooLongError:
            return CheckedAnswer(
                problem=("incomplete", "the answer is longer than --context, or the scorer's")
            )
        except FailedCheckError as failed:
            return CheckedAnswer(problem=failed.problem)

    def _check(self, transcript: Transcript, request: Request) -> CheckedAnswer:
        # Nothing limits which tokens the engine chose, so each byte could carry a message.
        checked = CheckedAnswer(bits={"unchecked-text": 8 * len(transcript.answer)})
        if request.media or not transcript.answer:
            return replace(checked, skipped="images" if request.media else EMPTY)
        choices = msgspec.json.decode(transcript.closed or b"{}", type=_Record).choices
        if not (choices := [choice for choice in choices if choice.claims]) or not all(
            c.prompt for c in choices
        ):
            raise FailedCheckError("incomplete", "the engine did not say which tokens it read and wrote")
        bodies = (request.body, *request.more)
        answers = _parse_answer(transcript.answer, len(choices))
        if not len(answers) == len(choices) <= len(bodies):
            raise FailedCheckError("hidden-message", "the answer has text without tokens")

        added: list[str] = []
        for body, choice, said in zip(bodies, choices, answers, strict=False):
            prompt = self.scorer.text(choice.prompt)
            self._match_texts(body, prompt, choice, said, echo=request.echo)
            added += self._added_text(body, prompt)

        # A server may add text of its own, so this raises no alarm. The leads are compared all the same.
        if added:
            checked = replace(checked, problem=("incomplete", UNEXPLAINED), unexplained=tuple(added))

        new = [choice for choice in choices if self._is_new(choice)]
        scores = pooled([self._deviations(choice) for choice in new])
        few = len(scores.margins) < _COMPARED * sum(len(choice.claims) for choice in new)
        return replace(checked, scores=scores, skipped="too few tokens with a rival" if few else None)

    def _is_new(self, choice: _Choice) -> bool:
        """Tell whether these tokens come for the first time: a repeated answer is no further evidence."""
        name = hashlib.sha256(repr((choice.prompt, [claim[0] for claim in choice.claims])).encode()).digest()
        new = name not in self._seen
        self._seen.add(name)
        return new

    def _match_texts(
        self, body: Body, prompt: str, choice: _Choice, said: _AnswerChoice, *, echo: bool
    ) -> None:
        """Require that the prompt's tokens contain the request, and the answer's the delivered text."""
        answer = self.scorer.text([claim[0] for claim in choice.claims])
        given = body.get("prompt", "")
        asked = [turn["content"] for turn in body.get("messages", ()) if turn["role"] == "user"]
        if isinstance(given, list):
            held = choice.prompt[-len(given) :] == given
        else:
            held = _contains(prompt, "".join([given, *map(str, asked)]))
        # Templates and parsers rewrite text, so a missing request or call argument raises no alarm.
        if not held:
            raise FailedCheckError("incomplete", "the request was not found in the prompt's tokens")
        if not (
            _contains(str(given) * echo + answer, said.content or "") and _contains(answer, said.reasoning)
        ):
            raise FailedCheckError("hidden-message", "the text does not follow from the tokens")
        unescaped = _ESCAPE.sub(lambda run: strict_json.loads(f'"{run[0]}"', duplicates=True), answer)
        for call in said.functions:
            if not all(_contains(answer, part) or _contains(unescaped, part) for part in _arguments(call)):
                raise FailedCheckError("incomplete", "a call's arguments were not found in the tokens")

    def _added_text(self, body: Body, prompt: str) -> list[str]:
        """Return the passages of a prompt that come neither from its request nor from a template."""
        texts = list(texts_in(body))
        if isinstance(tokens := body.get("prompt"), list):
            texts.append(self.scorer.text(tokens))

        known = (KnownText(texts), self.scorer.fixed_text)
        if not unexplained(prompt, *known):
            return []
        return unexplained(prompt, *known, KnownText([self.scorer.prompt_for(body)]))

    def _deviations(self, choice: _Choice) -> Scores:
        tokens = [token for token, _, _ in choice.claims]
        rivals = [spelling(rival or "") for _, rival, _ in choice.claims]
        deviations = [
            min(MAX_MARGIN, *(abs(lead - claimed / 1000) for lead in leads))
            for leads, (_, _, claimed) in zip(
                self.scorer.leads(choice.prompt, tokens, rivals), choice.claims, strict=True
            )
            if leads
        ]
        return replace(pooled([]), margins=np.array(deviations, np.float64))


def _parse_answer(answer: bytes, choices: int) -> list[_AnswerChoice]:
    """Read the bytes to which a receipt commits; see `openai_replies.committed`."""
    try:
        if choices > 1:
            values = msgspec.json.decode(answer, type=list[_AnswerChoice | str])
            return [_AnswerChoice(value, []) if isinstance(value, str) else value for value in values]
        said = msgspec.json.decode(answer, type=_AnswerChoice)
        if said.functions or said.reasoning:
            return [said]
    except msgspec.MsgspecError:
        pass
    return [_AnswerChoice(answer.decode(), [])]


def _arguments(call: _Call) -> Iterator[str]:
    """Yield a call's name, strings and integers one by one, since a parser may reformat its JSON."""
    yield call.name
    try:
        values: list[Any] = [strict_json.loads(call.arguments, duplicates=True)]
    except ValueError:  # it was cut
        values = [call.arguments]
    for value in values:
        if isinstance(value, dict | list):
            values += cast("Any", value).values() if isinstance(value, dict) else cast("Any", value)
        elif type(value) in {str, int}:
            yield str(value)


def _contains(whole: str, part: str) -> bool:
    """Tell whether the letters and digits of `part` occur in `whole`, in the same order."""
    part = _CONTROL.sub("", part)
    letters = iter(unicodedata.normalize("NFKD", whole))
    return all(letter in letters for letter in unicodedata.normalize("NFKD", part) if letter.isalnum())
