"""What an auditor keeps about one hub: a secret, the time of the first seed key, reports and drift scores."""

from __future__ import annotations

import contextlib
import hmac
import os
import secrets
from collections.abc import Generator
from pathlib import Path

from mythos._base.files import lock, private_folder, write_private
from mythos.errors import FormatError, InputError, MachineError
from mythos.evidence.canonical_json import canonical, parse_canonical
from mythos.evidence.stores import read_secret
from mythos.evidence.stores.keystore import write_secret
from mythos.hub.backends.seeds import epoch_of
from mythos.units import Digest, Instant
from mythos.watch.audit import Report
from mythos.watch.history import History
from mythos.watch.hub_client import HubClient


def seed_key(secret: bytes, epoch: int) -> bytes:
    """The seed key of an hour. It reveals nothing of other hours, nor of which receipts will be drawn."""
    return hmac.digest(secret, canonical(["seed-key", epoch]), "sha256")


class AuditFolder:
    """A private folder of the auditor."""

    def __init__(self, path: Path) -> None:
        self._path = path

    @property
    def secret(self) -> bytes:
        """What seed keys and samples are derived from."""
        secret = self._read("secret")
        if len(secret) != 32:
            raise FormatError(f"{self._path / 'secret'} is damaged", advice="Restore it from a backup.")
        return secret

    @property
    def first_key(self) -> Instant:
        """When the hub first accepted seed keys."""
        return Instant.parse(self._read("first-key").decode(errors="replace"))

    @property
    def first_response(self) -> int | None:
        """The log index of the batch for which the hub first opened a response, if it ever has."""
        file = self._path / "first-response"
        if not file.exists():
            return None

        try:
            return int(file.read_bytes())
        except ValueError:
            raise FormatError(f"{file} is damaged", advice="Restore it from a backup.") from None

    def note_response(self, entry: int) -> None:
        """Remember that the hub opened a response of the batch at this log index, if that is its first."""
        if self.first_response is None:
            write_private(self._path / "first-response", str(entry).encode())

    def deliver(self, client: HubClient, hours: int, now: Instant) -> Instant:
        """Give the hub seed keys for this hour and `hours` more; return when they run out.

        The first call creates the auditor's secret, and the first delivery is noted as `first_key`.
        """
        secret_file = private_folder(self._path) / "secret"
        if not secret_file.exists():
            write_secret(secret_file, secrets.token_bytes(32))

        secret = self.secret
        epochs = range(epoch_of(now), epoch_of(now) + hours + 1)
        client.deliver(epochs.start, [seed_key(secret, epoch) for epoch in epochs])

        first_key_file = self._path / "first-key"
        if not first_key_file.exists():
            write_private(first_key_file, str(Instant.now()).encode())

        return Instant(0).plus(epochs.stop * 3600)

    def save(self, report: Report) -> Path:
        """Keep a report under its digest. It counts once the log has an audit with that digest."""
        path = self._report_file(Digest.of(report.to_bytes()))
        write_private(path, report.to_bytes())
        return path

    def reports(self, history: History, weights: Digest) -> list[Report]:
        """This auditor's logged reports about these weights, oldest first."""
        reports: list[Report] = []
        for audit in history.audits:
            digest = audit.predicate.record_digest
            if audit.subject.digest != weights or digest is None:
                continue

            if self._report_file(digest).exists():  # otherwise it is another auditor's
                reports.append(self._read_report(digest))
        return reports

    def _read_report(self, digest: Digest) -> Report:
        file = self._report_file(digest)
        data = file.read_bytes()
        if Digest.of(data) != digest:
            raise FormatError(f"{file} is not the report that was logged", advice="Restore it from a backup.")

        return Report.from_dict(parse_canonical(data, len(data)))

    def drift_file(self, weights: Digest) -> Path:
        """Where the end-use check of these weights keeps its state."""
        return self._path / f"drift-{weights.hex}.json"

    @contextlib.contextmanager
    def locked(self) -> Generator[None]:
        """Keep a second process from counting the same requests."""
        try:
            descriptor = lock(self._path / "drift.lock")
        except BlockingIOError as error:
            raise MachineError(
                "another `mythos watch` is checking this hub's end use", advice="Try again when it is done."
            ) from error
        try:
            yield
        finally:
            os.close(descriptor)

    def _report_file(self, digest: Digest) -> Path:
        return self._path / f"report-{digest.hex}.json"

    def _read(self, name: str) -> bytes:
        if not (self._path / name).exists():
            raise InputError(
                "this auditor has not given the hub any seed keys",
                advice="Run `mythos watch seed` first: only later answers can be re-checked.",
            )
        return read_secret(self._path / name)
