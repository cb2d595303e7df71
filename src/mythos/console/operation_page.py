"""What this hub does right now, and what was used of it in a day: for its operators."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from mythos.console.page import Visitor, Words, again, banner, frame, mark, table
from mythos.dossier.markup import Html, join, tag
from mythos.dossier.values import show
from mythos.hub import Serving
from mythos.hub.monitoring.metrics import Percentiles
from mythos.hub.protocol.fields import Problem
from mythos.hub.storage.store import KeyRow
from mythos.hub.storage.usage import Used
from mythos.units import Bytes, Instant

_YEAR = 365.25


@dataclass(frozen=True, slots=True)
class Operation:
    """A moment of a hub.

    Attributes:
        live: answers that are being given, and `waiting` requests.
        restarts: engines that had to be replaced.
        left: bytes that may leave today under the grant, where it has a limit.
        weights: bytes of the open weights, where the log says so.
        used: by tenant, in the last 24 hours.
        keys: every key that was made.
        now: the time.
        state: what is served, or why nothing is.
        log: how far the log and its witnesses are (`LogClient.status`); None where it does not answer.
        times: of recent answers, by phase (`Metrics.recent`).
    """

    live: int
    waiting: int
    restarts: int
    left: int | None
    weights: int | None
    used: dict[str, Used]
    keys: Sequence[KeyRow]
    now: Instant
    state: Serving | Problem
    log: Mapping[str, Any] | None
    times: Mapping[str, Percentiles] = field(default_factory=dict[str, Percentiles])


def operation_page(seen: Operation, visitor: Visitor, trouble: Html | None = None) -> bytes:
    """The page; it comes again by itself while somebody looks.

    Args:
        seen: the moment.
        visitor: who looks.
        trouble: a banner about directives, where they keep this hub from serving anybody.
    """
    say = Words("operation", visitor.language)
    sent = sum(used.bytes for used in seen.used.values())
    figures: list[tuple[str, Html | str]] = [
        ("live", str(seen.live)),
        ("waiting", str(seen.waiting)),
        ("restarts", str(seen.restarts)),
        ("sent", Bytes(sent).human),
    ]
    if seen.left is not None:
        figures.append(("left", Bytes(seen.left).human))
    if sent and seen.weights:
        days = seen.weights / sent
        long = say("years", n=f"{days / _YEAR:,.1f}") if days > _YEAR else say("days", n=f"{days:,.0f}")
        figures.append(("drain", long))
    items = (tag("div", tag("dt", say(name)), tag("dd", value)) for name, value in figures)
    body = join(
        (
            tag("h1", say("title")),
            trouble or _state(seen.state, say),
            tag("dl", *items, cls="figures"),
            tag("section", tag("h2", say("times")), _times(seen.times, say)),
            tag("section", tag("h2", say("log")), _log(seen.log, say)),
            tag("section", tag("h2", say("tenants")), _tenants(seen.used, say)),
            tag("section", tag("h2", say("keys")), _keys(seen, say)),
            tag("p", say("metrics"), cls="note"),
        )
    )
    live = tag("div", body, id="live", **again(say, 5))
    return frame(str(say("title")), live, here="operation", visitor=visitor)


def _state(state: Serving | Problem, say: Words) -> Html:
    if isinstance(state, Problem):
        return banner("barred", say("closed"), state.message)
    if not state.sealed:
        return banner("open", say("serves", model=tag("bdi", state.model)), say("remote"))
    until = tag("time", show(str(state.until)), datetime=str(state.until))
    return banner("clear", say("serves", model=tag("bdi", state.model)), say("until", time=until))


def _times(times: Mapping[str, Percentiles], say: Words) -> Html:
    if not times:
        return tag("p", say("untimed"), cls="note")
    heads = ("phase", "median", "p95", "answers")
    rows = (
        (say(phase), f"{one.median * 1000:,.0f} ms", f"{one.p95 * 1000:,.0f} ms", f"{one.count:,}")
        for phase, one in times.items()
    )
    return table(heads, rows, say, heads[1:])


def _log(log: Mapping[str, Any] | None, say: Words) -> Html:
    """How far each witness follows the log: nothing that no witness signed is believed by anybody."""
    if log is None:
        return tag("p", say("silent"), cls="problem")
    size = log["acknowledged"]

    def row(name: str, one: Mapping[str, Any]) -> tuple[Html | str, ...]:
        behind = size - one["size"]
        tone, status = ("barred", Html(tag("span", one["problem"], lang="en"))) if one["problem"] else (
            ("open", say("behind", n=f"{behind:,}")) if behind else ("clear", say("level"))
        )  # fmt: skip
        known = name.rpartition("/")[2].removesuffix(".sock") if name.startswith("unix:") else name
        return tag("bdi", known), f"{one['size']:,}", tag("span", mark(tone), status, cls=tone)

    rows = (row(name, one) for name, one in log["witnesses"].items())
    return join(
        (
            tag("p", say("entries", n=f"{size:,}")),
            table(("witness", "cosigned", "state"), rows, say, {"cosigned"}),
        )
    )


def _tenants(used: dict[str, Used], say: Words) -> Html:
    if not used:
        return tag("p", say("unused"), cls="note")
    heads = ("tenant", "prompt", "completion", "bytes", "compute")
    rows = (
        (
            name or say("nobody"),
            f"{one.prompt:,}",
            f"{one.completion:,}",
            Bytes(one.bytes).human,
            f"{one.compute:,.0f} s",
        )
        for name, one in sorted(used.items(), key=lambda item: -item[1].compute)
    )
    return table(heads, rows, say, heads[1:])


def _keys(seen: Operation, say: Words) -> Html:
    def state(row: KeyRow) -> Html:
        over = row.ends is not None and row.ends.micros <= seen.now.micros
        return say("revoked" if row.revoked else "ended" if over else "open")

    heads = ("key", "tenant", "scope", "state", "ends", "requests", "tokens", "at-once")
    rows = (
        (
            tag("code", row.caller.key),
            row.caller.tenant,
            row.caller.scope,
            state(row),
            "–" if row.ends is None else str(row.ends)[:10],
            *("–" if limit is None else f"{limit:,}" for limit in _limits(row)),
        )
        for row in seen.keys
    )
    return table(heads, rows, say, heads[5:])


def _limits(row: KeyRow) -> tuple[int | None, ...]:
    quota = row.caller.quota
    return quota.requests, quota.tokens, quota.at_once
