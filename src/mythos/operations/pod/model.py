"""Find what a confidential pod is granted, and copy that sealed model from the operator's web server."""

from __future__ import annotations

import shutil
from collections.abc import Callable, Collection
from pathlib import Path
from typing import Final

from mythos.custody import Record, Refused
from mythos.custody.copy import copy
from mythos.custody.grant import check
from mythos.custody.sealed import LIMIT, MANIFEST, SealManifest
from mythos.custody.sources import HttpSource, Source
from mythos.errors import GrantError, MachineError, NetworkError, SealError
from mythos.evidence.predicates import Grant
from mythos.operations.pod import model_cache
from mythos.units import Digest, Instant

_DOWNLOADS: Final = 16  # segments of the sealed model that are requested at a time


def valid_grants(record: Record, hub: str, now: Instant) -> dict[Digest, Digest]:
    """Return the grants under which a hub may serve now, each with the digest of its sealed folder.

    Raises:
        GrantError: there is none. If the hub ever had one, this is the newest one's refusal.
    """
    grants: dict[Digest, Digest] = {}
    refusal = GrantError(
        f"the log has no grant for the hub {hub}",
        advice=f"The owner asks for one: mythos grant request --hub {hub}",
        code="no_grant",
    )
    for entry, grant in record.all(Grant):
        if grant.request.hub.name != hub or grant.request.purpose.partition(":")[0] != "serve":
            continue

        verdict = check(Digest(entry.leaf), record, now)
        if isinstance(verdict, Refused):
            refusal = GrantError(verdict.reason, found=verdict.cite, code=verdict.code)
        else:
            grants[Digest(entry.leaf)] = grant.request.manifest

    if not grants:
        raise refusal
    return grants


class SealedCopy:
    """The pod's copy of the sealed folder at `address`. A `partition`, if any, keeps it across restarts.

    Attributes:
        warning: why the partition does not keep it, if so.
    """

    def __init__(
        self, address: str, folder: Path, progress: Callable[[int, int], None], partition: Path | None = None
    ) -> None:
        self._address = address
        self._folder = folder
        self._progress = progress
        self._partition = partition
        self._verified: Digest | None = None
        self.warning = ""

    def update(self, granted: Collection[Digest]) -> None:
        """Copy the folder that the server has, if it is one of the granted ones and not here yet.

        Raises:
            SealError: the server has no sealed folder, another one, or a damaged one.
            NetworkError: it does not answer.
        """
        with HttpSource(self._address) as source:
            served = _digest_at(source)
            if served not in granted:
                raise SealError(
                    "the server's sealed folder is not the one that was granted",
                    expected=" or ".join(map(str, granted)),
                    found=str(served),
                    code="other_seal",
                )

            if served != self._verified:
                self._verified = None
                self._discard_all_but(served)
                if not self._copy_from_partition(served):
                    self._copy(source, served)
                    self._keep_on_partition()
                self._verified = served

    def _copy(self, source: Source, manifest: Digest) -> None:
        try:
            copy(source, self._folder, manifest=manifest, jobs=_DOWNLOADS, progress=self._progress)
        except MachineError as error:
            error.advice = "Enlarge the volume for the sealed model, which a guest calls mythos-scratch."
            raise

    def _copy_from_partition(self, wanted: Digest) -> bool:
        """Tell whether the partition had all of the folder. The server then supplies whatever is missing."""
        try:
            kept = self._partition and model_cache.find(self._partition, wanted)
            if kept:
                self._copy(kept, wanted)
        except (SealError, OSError):
            return False

        return bool(kept)

    def _keep_on_partition(self) -> None:
        self.warning = ""
        if self._partition is None or not self._partition.exists():
            return

        try:
            model_cache.keep(self._folder, self._partition)
        except (MachineError, OSError) as error:
            self.warning = f"The sealed model is not kept, so the next start downloads it again: {error}"

    def doubt(self) -> None:
        """Have the next `update` check and repair every segment."""
        self._verified = None

    def _discard_all_but(self, wanted: Digest) -> None:
        manifest = self._folder / MANIFEST
        if not manifest.exists() or Digest.of(manifest.read_bytes()) == wanted:
            return

        for path in self._folder.iterdir():
            if path.is_dir():
                shutil.rmtree(path, ignore_errors=True)  # lost+found belongs to root
            else:
                path.unlink()


def _digest_at(source: HttpSource) -> Digest:
    try:
        data = source.read(MANIFEST, 0, LIMIT + 1)
    except ConnectionError as error:
        raise NetworkError("the sealed folder's server does not answer", found=str(error)) from error

    if data is None:
        raise SealError("the server has no sealed folder", expected=MANIFEST, code="seal_missing")
    return SealManifest.parse(data).digest
