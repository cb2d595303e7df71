"""Refuse a prompt before it leaves the tenant's machine, if the hub says that it does not meet a demand."""

from __future__ import annotations

import asyncio
import logging
import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, cast

from mythos._base.http_async import Response
from mythos.client.connection import HubConnection, Requirements, retry_after
from mythos.client.receipts import GATEWAY_ADVICE, json_object
from mythos.client.weights import AllowedWeights
from mythos.errors import InputError
from mythos.hub.protocol.errors import ApiError, Problem
from mythos.hub.protocol.fields import Json
from mythos.units import Digest


@dataclass(frozen=True, slots=True)
class Terms:
    """The weights and the countries that are required of the hub for one request."""

    weights: tuple[str, ...]
    countries: tuple[str, ...]

    @property
    def headers(self) -> dict[str, str]:
        """The headers with which an honest hub refuses the request if it has changed in the meantime."""
        headers = {"x-mythos-weights": ",".join(self.weights)}
        if self.countries:
            headers["x-mythos-country"] = ",".join(self.countries)
        return headers


@dataclass(frozen=True, slots=True)
class _Model:
    """An entry of `/v1/models`."""

    name: str
    weights: str
    embeds: bool
    country: object


class Preflight:
    """Checks `/v1/models` before each prompt. Requests that wait at the same time share one fetch."""

    def __init__(self, connection: HubConnection, requirements: Requirements, log: logging.Logger) -> None:
        self._connection = connection
        self._log = log
        self._demanded = AllowedWeights.parse(requirements.weights)
        self._countries = requirements.countries
        self._first_listed: dict[bool, list[_Model]] = {}  # by whether they make embeddings
        self._fetches: dict[str, _ModelFetches] = {}
        self._has_warned = False

    async def check(
        self, caller: str, key: Mapping[str, str], name: str | None, *, embeddings: bool
    ) -> Terms:
        """Return the terms for a request to the model `name`. Without one, the hub's first model answers.

        Raises:
            ApiError: the hub refuses the key or serves nothing now, or it states other weights or another
                country than are demanded.
        """
        models = await self._fetch_models(caller, key)
        listed = [model for model in models if model.embeds == embeddings]
        if not listed and embeddings:
            raise _not_sent("The hub names no weights for embeddings.", "embeddings_not_available", 501)
        if not listed:
            message = f"The hub names no weights for answers, or a gateway hides them. {GATEWAY_ADVICE}"
            raise _not_sent(message, "other_model")

        countries = self._check_countries(models)
        first_listed = self._first_listed.get(embeddings, listed)
        allowed = self._demanded if self._demanded.digests else _pinned(first_listed, listed)
        weights = _check_weights(allowed, first_listed[0].name if name is None else name, listed)

        self._first_listed[embeddings] = first_listed
        self._countries = countries
        self._warn_of_bare_digests(listed)
        return Terms(weights, countries)

    def _check_countries(self, models: list[_Model]) -> tuple[str, ...]:
        """Return the countries to demand, unless the hub states another one for any of its models."""
        stated_countries = [model.country for model in models if not model.embeds] or [None]
        if not self._countries:
            first_country = str(stated_countries[0])
            return (first_country,) if re.fullmatch("[A-Z]{2}", first_country) else ()

        for country in stated_countries:
            if country not in self._countries:
                stated = f"states that it is in {country!s:.20}" if country else "states no country"
                message = f"The hub {stated}, and {' or '.join(self._countries)} is demanded."
                raise _not_sent(message, "other_country")
        return self._countries

    def _warn_of_bare_digests(self, listed: list[_Model]) -> None:
        unbound = {model.name for model in listed if not self._demanded.binds(model.name)}
        if self._demanded.bare and len(unbound) > 1 and not self._has_warned:
            self._has_warned = True
            self._log.warning(
                "WEAKER: the hub lists several models, and any of your digests may answer for any of them. "
                "Bind each to its model with --weights NAME=DIGEST."
            )

    async def _fetch_models(self, caller: str, key: Mapping[str, str]) -> list[_Model]:
        """Return the hub's models, from a fetch that began after this call did."""
        fetches = self._fetches.setdefault(caller, _ModelFetches())
        needed = fetches.begun + 1

        fetches.waiting += 1
        try:
            async with fetches.lock:
                if fetches.done < needed:
                    fetches.begun += 1
                    response, body = await self._connection.get("/v1/models", key)
                    fetches.models = _parse_models(response, body)
                    fetches.done = fetches.begun
                return fetches.models
        finally:
            fetches.waiting -= 1
            if not fetches.waiting:
                del self._fetches[caller]


class _ModelFetches:
    """The fetches of `/v1/models` for one API key, numbered from 1."""

    def __init__(self) -> None:
        self.lock = asyncio.Lock()
        self.begun = 0
        self.done = 0
        self.waiting = 0
        self.models: list[_Model] = []


def _pinned(first_listed: list[_Model], listed: list[_Model]) -> AllowedWeights:
    """Bind each name to the weights that the hub first stated for it."""
    weights_by_name = {model.name: model.weights for model in reversed(first_listed)}

    # A hub with one model also answers to the names of its earlier versions, which it does not list.
    has_one_model = len({model.name for model in (*first_listed, *listed)}) == 1
    bare = (first_listed[0].weights,) if has_one_model else ()
    return AllowedWeights(bare, tuple(weights_by_name.items()))


def _check_weights(allowed: AllowedWeights, name: str, listed: list[_Model]) -> tuple[str, ...]:
    """Return the weights that may answer under a name, unless the hub states that others would."""
    weights = allowed.under(name)
    if not weights:
        known = ", ".join(sorted({repr(bound_name) for bound_name, _ in allowed.bound}))
        message = (
            f"No weights are bound to the model {name[:100]!r}, only to {known[:1000]}. To use it, get its "
            "digest from its owner, and start mythos connect with --weights NAME=DIGEST."
        )
        raise _not_sent(message, "other_model")

    # A name that the hub does not list may stand for any of its models.
    named = [model for model in listed if name in {model.name, model.weights}]
    unbound = [model for model in listed if not allowed.binds(model.name)]
    for model in named or unbound or listed:
        if model.weights not in weights:
            message = (
                f"The hub serves the weights {model.weights}, and {' or '.join(weights)} is demanded. If the "
                "model's owner confirms that digest, start mythos connect with it as --weights."
            )
            raise _not_sent(message, "other_model")
    return weights


def _parse_models(response: Response, body: bytes) -> list[_Model]:
    """Return each model that names its weights, or pass on the hub's refusal."""
    match response.status, json_object(body):
        case 200, {"data": list()} as listed:
            return [model for model in map(_parse_model, listed["data"]) if model is not None]

        case status, {"error": {"message": str(message), "code": str(code)}} as refusal if status >= 400:
            error = cast("Json", refusal["error"])
            more = tuple((name, value) for name, value in error.items() if name not in {"message", "code"})
            kind = str(error.get("type", "server_error"))
            raise ApiError(Problem(status, message, code, kind, more=more, retry=retry_after(response)))

        case status, _:
            raise ConnectionError(f"it answers HTTP {status} without a list of its models")


def _parse_model(entry: Any) -> _Model | None:
    try:
        about = entry["mythos"]
        weights = str(Digest.parse(about["weights"]))
        return _Model(str(entry.get("id")), weights, bool(about.get("embeddings")), about.get("country"))
    except (TypeError, KeyError, AttributeError, InputError):
        return None


def _not_sent(message: str, code: str, status: int = 403) -> ApiError:
    return ApiError(
        Problem(status, f"{message} mythos connect did not send the request.", code, "permission_error")
    )
