"""Run a confidential pod's API server (the front): decrypt its saved state, serve, and keep saving.

Serving starts once the trust root lists the pod's key. The data directory is in memory, and is saved to an
encrypted disk before anything is logged, so the saved state is never behind the log.
"""

from __future__ import annotations

import asyncio
import shutil
import signal
import sys
import time
from functools import partial
from typing import Final

from starlette.requests import Request
from starlette.responses import JSONResponse, Response
from starlette.routing import Route

from mythos._base import strict_json
from mythos._base.files import locked_folder, private_folder, write_private
from mythos._base.http import Peer
from mythos._base.http_body import read_body
from mythos._base.tls import PARTIES
from mythos.custody import Follower
from mythos.custody.copy import copy
from mythos.custody.hardware import SHOW, platforms
from mythos.custody.keys import HpkePrivateKey
from mythos.custody.messages import with_evidence
from mythos.custody.pod.attester import Attester
from mythos.custody.pod.state import SealedState
from mythos.custody.pod.state_key import StateRequest, pair_keys
from mythos.custody.sources import HttpSource
from mythos.errors import CustodyError, GrantError, MachineError, MythosError
from mythos.evidence.client import LogClient
from mythos.evidence.note import VerifyKey
from mythos.evidence.statement import Json, canonical
from mythos.home.layout import Home
from mythos.home.party import follower
from mythos.home.settings import FILE, HomeSettings, read_settings
from mythos.hub.protocol.errors import ApiError, Problem
from mythos.operations.pod import manage
from mythos.operations.pod.custodian import ATTESTER, CELL
from mythos.operations.pod.saved_home import SavedHome
from mythos.operations.pod.status import StatusServer
from mythos.operations.pod.write import DISK, HOME, SEALED, MeasuredValues
from mythos.operations.serve.config import check_backend, hub_settings
from mythos.operations.serve.run import PodServices, serve_hub
from mythos.units import Instant

_PARTY: Final = "host"
_DOWNLOADS: Final = 16  # segments of the sealed model that are requested at a time
_LOOK: Final = 2.0  # seconds between two checks of the trust root
_CUSTODIAN_START: Final = 300.0
_LINGER: Final = 60.0  # seconds for which a failure can be read before Kubernetes starts the container again


def run(measured: MeasuredValues, grant: str) -> None:
    """Serve until SIGTERM. Without a `grant`, only create or decrypt the saved state."""
    signal.signal(signal.SIGTERM, lambda _number, _frame: sys.exit())  # PID 1 has no default action
    home = Home(HOME.absolute() / ".mythos")
    with locked_folder(HOME):  # the host can start this container twice
        shutil.rmtree(home.path, ignore_errors=True)
        write_private(private_folder(home.path) / FILE, measured.settings.encode())
        write_private(home.policy, measured.policy.encode())
        settings = read_settings(home)
        with StatusServer(settings.port - 1) as status, LogClient(settings.log or "") as log:
            try:
                _Front(measured, home, log, status).run(settings, grant)
            except (MythosError, OSError) as error:
                status.say("failed", _as_mythos_error(error))
                time.sleep(_LINGER)
                raise


def _wait_for_custodian() -> None:
    """Wait for the custodian's sockets. Kubernetes cannot do so, because the pod's policy forbids probes."""
    deadline = time.monotonic() + _CUSTODIAN_START
    while not (ATTESTER.exists() and CELL.exists()) and time.monotonic() < deadline:
        time.sleep(0.2)


def _as_mythos_error(error: MythosError | OSError) -> MythosError:
    return error if isinstance(error, MythosError) else MachineError(str(error))


class _Front:
    def __init__(self, measured: MeasuredValues, home: Home, log: LogClient, status: StatusServer) -> None:
        self._measured, self._home, self._status = measured, home, status
        self._attester = Attester(ATTESTER)
        self._view: Follower = follower(home, log, _PARTY)
        self._saved = SavedHome(home, _PARTY, SealedState(DISK, log, self._view))

    def run(self, settings: HomeSettings, grant: str) -> None:
        _wait_for_custodian()
        pages = self._status.pages
        pages[r"/evidence(\?gpus)?"] = self._evidence
        key = self._saved.open(self._pair_keys(settings), self._measured.hub)
        pages[r"/card\?nonce=([0-9a-f]{64})"] = partial(self._card, key.verify_key)
        while key.id not in self._view.update().keys:
            self._status.say("unlisted")
            time.sleep(_LOOK)
        pages.clear()  # they are unauthenticated, and would compete with renewals for attestation reports
        self._saved.save()
        if not grant:
            raise GrantError("the pod's key is listed; set the chart's `grant`", code="no_grant")
        self._status.say("copying")
        with HttpSource(self._measured.sealed) as source:
            copy(source, SEALED, jobs=_DOWNLOADS, progress=self._status.count)
        given = {"grant": grant, "sealed": SEALED.absolute(), "cell": CELL, "attested_tls": True}
        given |= {"host": "0.0.0.0", "region": self._measured.country}  # noqa: S104 (the pod's address)
        settings = hub_settings(self._home, _PARTY, None, given)
        check_backend(settings, given)
        self._status.say("loading")
        keys = Route(manage.KEYS, self._take_keys, methods=["POST"])
        with self._saved.saving(self._say_unsaved):
            enclosure = PodServices(self._attester, [keys], self._saved.save)
            serve_hub(
                self._home,
                _PARTY,
                settings,
                lambda _url, _state: self._status.say("serving"),
                enclosure=enclosure,
            )

    def _say_unsaved(self, reason: str) -> None:
        self._status.unsaved = reason

    def _pair_keys(self, settings: HomeSettings) -> dict[str, bytes]:
        """Ask the approvers for the secrets from which the state's keys are derived. Some may not answer."""
        key, measured = HpkePrivateKey.generate(), self._measured
        request = StateRequest(measured.hub, measured.country, str(key.public))
        answers: list[bytes] = []
        failure: MythosError = CustodyError("approvers of two organisations must answer", code="state_locked")
        for release in settings.releases:
            try:
                with Peer(release.partition("=")[2], tls=PARTIES) as peer:
                    nonce = str(manage.ask(peer, "/v1/nonce").get("nonce"))
                    body = with_evidence(canonical(request.to_dict()), self._prove(request.to_dict(), nonce))
                    answers.append(canonical(manage.ask(peer, "/v1/state", body)))
            except MythosError as error:
                failure = error
        if not (pairs := pair_keys(answers, request, key, self._view.update())):
            raise failure
        return pairs

    def _prove(self, about: Json, nonce: str) -> bytes:
        known = platforms.with_pods(self._view.latest().root, self._measured.hub).values()
        return self._attester.prove(about, [nonce], gpus=any(p.gpus for p in known), now=Instant.now())

    def _evidence(self, gpus: str) -> Json:
        return strict_json.loads(self._attester.prove(SHOW, [], gpus=bool(gpus), now=Instant.now()))

    def _card(self, key: VerifyKey, nonce: str) -> Json:
        return {"key": str(key), "evidence": self._prove(manage.card_about(key), nonce).decode()}

    async def _take_keys(self, request: Request) -> Response:
        """Merge the operator's API keys, and answer when they are saved. A replay changes nothing."""

        def merge(body: bytes) -> None:
            rows = manage.signed_keys(body, self._measured.hub, VerifyKey.parse(self._measured.operator))
            self._saved.merge_keys(rows)

        try:
            await asyncio.to_thread(merge, await read_body(request, manage.KEYS_LIMIT))
        except MythosError as error:
            status = 403 if error.code == "bad_signature" else 503
            raise ApiError(Problem(status, error.message, error.code)) from error
        return JSONResponse({})
