"""Open sealed weights inside the engine: combine shares, decrypt, wipe the keys and enforce the lease.

The API server (the *front*) relays every message, and the engine believes none without proof. Anybody can
encrypt to the engine's key and sign with a fresh one, so an answer proves nothing by itself. Shares are real
if they rebuild the data keys to which the seal commits, and only real shares give a lease. A renewal counts
only if an approver whom those shares name signed it. The current time is the time that the approvers signed
plus the kernel's boot clock since then, which includes suspend. The host's wall clock is not used.

The comments name the steps of "Opening" and "Switching" in section 10 of docs/reference/protocol.md.
"""

from __future__ import annotations

import hashlib
import hmac
import os
from collections.abc import Callable, Generator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from mythos._base.linux import memory_file
from mythos.custody import (
    EngineRelease,
    Lease,
    Live,
    open_into,
    open_into_memfd,
    read_manifest,
)
from mythos.custody.engine_release import boot_seconds
from mythos.custody.memory import wipe
from mythos.custody.reader import SealedReader, readers_of
from mythos.custody.sealed import SealedFile, SealManifest
from mythos.engines.frames import Frame
from mythos.engines.libraries import LLAMA_CPP, library_for
from mythos.engines.opened import DecryptableFolder, Opened
from mythos.errors import CustodyError, LeaseError, NotTrustedError, SealError, WeightsError
from mythos.evidence.canonical_json import Json, canonical
from mythos.evidence.note import decode64
from mythos.units import Digest, Instant
from mythos.weights.adapter import ADAPTER, LINEAGE, Lineage

__all__ = ["SealedCustodian", "ServingCustodian"]

_MAX_LEASE_SECONDS: Final = 1e9  # about 32 years, the longest time to which the engine's timer is set
_MIN_ORGANISATIONS: Final = 2


class SealedCustodian:
    """Holds the keys and the lease of one sealed model. Create it after the first seccomp filter is loaded.

    Args:
        purpose: what this engine does with the weights; a grant for another purpose is refused.
        recipe: in a cell, the digest of its recipe; a grant for another recipe is refused.
        arm: sets the timer that ends this process. It gets the lease's seconds before anything is decrypted,
            because the front can stall a decryption for as long as it likes.

    Attributes:
        progress: called with the number of bytes of a GGUF file decrypted so far, and the total.
    """

    def __init__(
        self,
        purpose: str = "serve",
        recipe: Digest | None = None,
        *,
        arm: Callable[[float], None] = lambda _seconds: None,
    ) -> None:
        self._purpose = purpose
        self._recipe = recipe
        self._arm = arm
        self.progress: Callable[[int, int], None] | None = None

        self._release = EngineRelease()
        self._next_release: EngineRelease | None = None  # from `ask_anew` until `go_on`

        # These are set when the weights are opened.
        self._lease: Lease | None = None
        self._manifest: SealManifest | None = None
        self._key_fingerprint = b""
        self.weights = Digest(bytes(32))

    @property
    def granted(self) -> EngineRelease:
        """The release, which names the hub, the purpose and the trust root that the approvers agreed to."""
        return self._release

    @property
    def grant(self) -> Digest:
        """The leaf hash of the grant under which the approvers released their shares."""
        return self._current_lease().grant

    @property
    def approvers(self) -> tuple[str, ...]:
        """The key ids of the approvers who released their shares."""
        return tuple(term.approver.id for term in self._current_lease().terms)

    def organisations_in(self, root: Json) -> set[str]:
        """Return the organisations whose approvers in this trust root have signed a term of the lease.

        A term is the time until which one approver lets the lease run. Signers whom the root does not list as
        approvers are not counted, because the front can sign with keys of its own.
        """
        signers = {str(term.approver) for term in self._current_lease().terms}

        organisations: set[str] = set()
        for role in root["roles"].values():
            if "approval" not in role["acts"]:
                continue
            for key_id in role["keys"]:
                key = root["keys"][key_id]
                if key["vkey"] in signers:
                    organisations.add(key["organisation"])
        return organisations

    def hello(self) -> Frame:
        """Return the public key to which approvers encrypt their shares."""
        return {"publicKey": self._release.public}

    def open(self, frame: Frame) -> Opened | DecryptableFolder:
        """Open a GGUF file, or unlock a safetensors folder. Raises as `open_gguf` does."""
        folder = Path(frame["folder"])
        manifest = read_manifest(folder)
        if library_for(manifest.formats) == LLAMA_CPP:
            return self.open_gguf(frame)

        from mythos.custody.checkpoint import SealedCheckpoint  # a GGUF engine does not load this reader

        with self._data_keys(frame, manifest) as data_keys:
            checkpoint = SealedCheckpoint(folder, manifest, data_keys)
        self.weights = manifest.weights.root

        size = sum(tensor.size for tensor in checkpoint.tensors.values())
        return DecryptableFolder(checkpoint, self._opened_fields(manifest, size))

    def open_gguf(self, frame: Frame) -> Opened:
        """Rebuild the data keys, decrypt the model file into memory, and wipe the keys.

        Raises:
            CustodyError: shares, keyring, manifest or ciphertext are not what was granted.
            LeaseError: the lease is over already.
            WeightsError: the seal holds no model file that llama.cpp reads.
        """
        folder = Path(frame["folder"])
        manifest = read_manifest(folder)
        file = _only_gguf_file(manifest)

        with self._data_keys(frame, manifest) as data_keys:
            sealed_path = file.within(folder)
            descriptor = open_into_memfd(sealed_path, file, data_keys[file.dek_id], progress=self.progress)
        self.weights = manifest.weights.root

        return Opened(descriptor, self._opened_fields(manifest, file.plaintext_bytes))

    def open_whole(self, frame: Frame) -> tuple[SealManifest, dict[str, bytes], Frame]:
        """Decrypt a small sealed folder, such as an adapter. Return manifest, contents and `opened` fields.

        Raises:
            CustodyError: shares, keyring, manifest or ciphertext are not what was granted.
            LeaseError: the lease is over already.
        """
        folder = Path(frame["folder"])
        manifest = read_manifest(folder)

        contents: dict[str, bytes] = {}
        with self._data_keys(frame, manifest) as data_keys:
            for file in manifest.files:
                buffer = bytearray(file.plaintext_bytes)
                sealed_path = file.within(folder)
                open_into(sealed_path, file, data_keys[file.dek_id], memoryview(buffer))
                contents[file.path] = bytes(buffer)

        return manifest, contents, self._opened_fields(manifest, _plaintext_bytes(manifest))

    def open_files(self, frame: Frame, below: str = "model") -> tuple[dict[str, SealedReader], Frame]:
        """Return a reader for each sealed file, by its path under `below`, and the `opened` frame's fields.

        A cell shows these files to its stock server. A reader decrypts on demand, and works on after the data
        keys were wiped.

        Raises:
            CustodyError: shares, keyring or manifest are not what was granted, or a file is missing.
            LeaseError: the lease is over already.
        """
        folder = Path(frame["folder"])
        manifest = read_manifest(folder)

        with self._data_keys(frame, manifest) as data_keys:
            readers = readers_of(folder, manifest, data_keys)
        self.weights = manifest.weights.root

        readers_by_path = {f"{below}/{path}": reader for path, reader in readers.items()}
        return readers_by_path, self._opened_fields(manifest, _plaintext_bytes(manifest))

    @contextmanager
    def _data_keys(self, frame: Frame, manifest: SealManifest) -> Generator[dict[str, bytearray]]:
        """Lend the data keys to a block that opens sealed files. Only its success proves the lease."""
        data_keys, lease = self._combine_shares(self._release, frame, manifest)
        try:
            # Protocol 10, Opening, step 4: the lease is not over, and its timer is set before any read.
            self._arm(_require_time_left(lease))
            self._lease = lease

            # Protocol 10, Opening, step 5: each reader in the block checks its file's key commitment. If
            # all pass, the shares are real, and a hash of the keys is kept for a later switch.
            yield data_keys
            self._manifest = manifest
            self._key_fingerprint = _fingerprint(data_keys)
        except BaseException:
            self._lease = None
            raise
        finally:
            _wipe_all(data_keys)

    def _combine_shares(
        self, release: EngineRelease, frame: Frame, manifest: SealManifest
    ) -> tuple[dict[str, bytearray], Lease]:
        """Return the data keys and the lease that a frame's answers give. Neither is proven yet."""
        answers = [decode64(answer) for answer in frame["answers"]]
        request = decode64(frame["request"])

        # Protocol 10, Opening, step 1: each answer decrypts, and is signed by the approver in its share.
        # Protocol 10, Opening, step 2: the answers agree with each other, this engine and the manifest.
        # Protocol 10, Opening, step 3: the shares rebuild a KEK that decrypts the keyring.
        return release.combine(
            answers,
            request=request,
            manifest=manifest.to_bytes(),
            purpose=self._purpose,
            recipe=self._recipe,
            quorums=frame.get("quorums", ()),
        )

    def new_release_key(self, frame: Frame) -> Frame:
        """Make a new public key, for shares under another grant of the same sealed weights.

        This answers `ask_anew`. The key of the opening cannot serve again, because it was discarded after
        use.
        """
        del frame  # only `ServingCustodian` needs it, to tell the base from the adapter
        self._next_release = EngineRelease()
        return {"publicKey": self._next_release.public}

    def switch_grant(self, frame: Frame) -> Frame:
        """Switch the open weights to another grant and return the lease status.

        Raises:
            CustodyError: the shares are not for this engine, or do not rebuild the keys of its weights.
            LeaseError: the present or the new lease is over. The present one stays in any case.
        """
        # Protocol 10, Switching, step 1: this part is open and has a new key, which serves only once.
        manifest = self._manifest
        release = self._next_release
        self._next_release = None
        if release is None or manifest is None:
            raise CustodyError("no key was asked for, or nothing is open", expected="ask_anew before go_on")

        # Protocol 10, Switching, step 2: the present lease is not over, or this raises.
        self.remaining()

        # Protocol 10, Switching, step 3: the answers pass steps 1 to 3 of an opening.
        data_keys, new_lease = self._combine_shares(release, frame, manifest)
        fingerprint = _fingerprint(data_keys)
        _wipe_all(data_keys)

        # Protocol 10, Switching, step 4: the data keys are those that opened the weights.
        if not hmac.compare_digest(fingerprint, self._key_fingerprint):
            raise SealError(
                "the shares do not rebuild the keys of the open weights, so they give no lease",
                expected="answers from the release services of the grant's approvers",
                code="seal_key",
            )

        # Protocol 10, Switching, step 5: the new lease is not over, and replaces the present one.
        _require_time_left(new_lease)
        self._release = release
        self._lease = new_lease
        return self._lease_status()

    def renew(self, frame: Frame) -> Frame:
        """Apply the approvers' renewals and report the new end of the lease.

        Raises:
            LeaseError: too few of them verify; the lease is unchanged.
        """
        # Protocol 10, Renewing: the lease checks each renewal, and takes those that count.
        lease = self._current_lease()
        renewals = map(decode64, frame["renewals"])
        self._lease = lease.renewed_by_any(renewals, boot_seconds())
        return self._lease_status()

    def remaining(self) -> float:
        """Return the seconds until the lease ends.

        Raises:
            LeaseError: it is over.
        """
        return _require_time_left(self._current_lease())

    def held(self) -> Frame:
        """Return the digest of the release request that the approvers answered.

        A restarted front checks by it that the engine which it adopts holds the release that it will renew.
        """
        return {"request": str(self._current_lease().release_request)}

    def ask_anew(self, frame: Frame) -> Frame:
        """Call `new_release_key`, which was released under this name."""
        return self.new_release_key(frame)

    def go_on(self, frame: Frame) -> Frame:
        """Call `switch_grant`, which was released under this name."""
        return self.switch_grant(frame)

    def _current_lease(self) -> Lease:
        """Return the lease, which exists only once the weights were opened."""
        if self._lease is None:
            raise LeaseError("there is no lease", expected="open before renew")
        return self._lease

    def _lease_status(self) -> Frame:
        """Return the engine's own time and the end of its lease, for the front."""
        lease = self._current_lease()
        now = lease.now(boot_seconds())
        return {"now": str(now), "until": str(lease.until)}

    def _opened_fields(self, manifest: SealManifest, size: int) -> Frame:
        """Return the fields of the `opened` frame, for plain weights of `size` bytes."""
        return {"manifest": str(manifest.digest), "bytes": size, **self._lease_status()}


class ServingCustodian(SealedCustodian):
    """Opens a base model and an optional adapter, each under its own lease."""

    def __init__(
        self, recipe: Digest | None = None, *, arm: Callable[[float], None] = lambda _seconds: None
    ) -> None:
        super().__init__(recipe=recipe, arm=arm)

        def arm_for_the_earlier_end(adapter_seconds: float) -> None:
            """Both leases share one timer, so opening the adapter must not move it past the base's end."""
            arm(min(adapter_seconds, self.remaining()))

        self._adapter = SealedCustodian(recipe=recipe, arm=arm_for_the_earlier_end)
        self._open_adapters: list[SealedCustodian] = []  # holds `_adapter` once it has passed every step

    def hello(self) -> Frame:
        """Return the public keys to which the shares of the base and of an adapter are encrypted."""
        return {**super().hello(), "adapterKey": self._adapter.hello()["publicKey"]}

    def open(self, frame: Frame) -> Opened | DecryptableFolder:
        """Open the base model, then the adapter, which must have been trained on that base.

        Raises:
            DigestError: an adapter of another base.
            CustodyError, LeaseError, WeightsError: as for a base.
        """
        if not frame.get("adapter"):
            return super().open(frame)

        base = self.open_gguf(frame)
        _, adapter_files, adapter_fields = self._adapter.open_whole(frame["adapter"][0])
        self._require_approved_parts(frame)

        # Protocol 10, Opening, step 7: the adapter has a lineage, which names the base's weights.
        if LINEAGE not in adapter_files or ADAPTER not in adapter_files:
            raise WeightsError("this seal holds no adapter", expected=f"{ADAPTER} and {LINEAGE}")
        lineage = Lineage.parse(adapter_files[LINEAGE])
        lineage.check_base(self.weights)
        self._open_adapters = [self._adapter]

        # llama.cpp loads an adapter only from a file, so it gets one in memory.
        adapter_descriptor = memory_file("adapter")
        with os.fdopen(os.dup(adapter_descriptor), "wb") as file:
            file.write(adapter_files[ADAPTER])

        fields = {**base.facts, "adapter": [adapter_fields]}
        return Opened(descriptor=base.descriptor, facts=fields, adapter=adapter_descriptor)

    def open_files(self, frame: Frame, below: str = "model") -> tuple[dict[str, SealedReader], Frame]:
        """Unlock the base, and an adapter under `adapter/`. An adapter's lineage must name this base."""
        base_readers, base_fields = super().open_files(frame, below)
        if not frame.get("adapter"):
            return base_readers, base_fields

        adapter_readers, adapter_fields = self._adapter.open_files(frame["adapter"][0], "adapter")
        self._require_approved_parts(frame)

        # Protocol 10, Opening, step 7: a lineage names the base's weights. In a cell it may be absent.
        lineage_reader = adapter_readers.get(f"adapter/{LINEAGE}")
        if lineage_reader is not None:
            lineage = Lineage.parse(lineage_reader.read(0, lineage_reader.file.plaintext_bytes))
            lineage.check_base(self.weights)
        self._open_adapters = [self._adapter]

        earlier_end = min(base_fields["until"], adapter_fields["until"], key=Instant.parse)
        fields = {**base_fields, "until": earlier_end, "adapter": [adapter_fields]}
        return base_readers | adapter_readers, fields

    def _require_approved_parts(self, frame: Frame) -> None:
        """Refuse a base and an adapter unless approvers of one trust root released both.

        Keys prove nothing about a folder that the front has sealed itself. Without this check it could apply
        any adapter to a real base, or study a real adapter on a base of its own.
        """
        root = frame.get("trustRoot", {})
        digest = Digest.of(canonical(root))

        for name, part in (("base", self), ("adapter", self._adapter)):
            # Protocol 10, Opening, step 6: the shares name the digest of the frame's trust root.
            if part.granted.trust_root != digest:
                raise NotTrustedError(
                    f"the {name} was released under another trust root than the hub has sent",
                    expected=str(part.granted.trust_root),
                    found=str(digest),
                    advice="Start the hub again. Hub and cell must run the same release of Mythos.",
                )

            # Protocol 10, Opening, step 6: approvers of two organisations in that root signed the answers.
            if len(part.organisations_in(root)) < _MIN_ORGANISATIONS:
                raise NotTrustedError(f"the {name} was not released by approvers of two organisations")

    def renew(self, frame: Frame) -> Frame:
        """Take the renewals of both leases; the earlier end counts."""
        status = super().renew(frame)

        # The frame must have one list of renewals for each open adapter.
        adapter_renewals = frame.get("adapterRenewals", ())
        for adapter, renewals in zip(self._open_adapters, adapter_renewals, strict=True):
            adapter_status = adapter.renew({"renewals": renewals})
            adapter_end = Instant.parse(adapter_status["until"])
            if adapter_end < Instant.parse(status["until"]):
                status = adapter_status
        return status

    def new_release_key(self, frame: Frame) -> Frame:
        """Return a new public key for the base model, or for the adapter if `part` is 1."""
        if frame["part"]:
            return self._adapter.new_release_key(frame)
        return super().new_release_key(frame)

    def switch_grant(self, frame: Frame) -> Frame:
        """Switch the grant of the base model, or of the adapter if `part` is 1."""
        if frame["part"]:
            return self._adapter.switch_grant(frame)
        return super().switch_grant(frame)

    def remaining(self) -> float:
        """Return the seconds until the first of the leases ends."""
        seconds = super().remaining()
        for adapter in self._open_adapters:
            seconds = min(seconds, adapter.remaining())
        return min(seconds, _MAX_LEASE_SECONDS)


def _require_time_left(lease: Lease) -> float:
    """Return the seconds until a lease ends. Raises `LeaseError` if it is over."""
    now = lease.now(boot_seconds())
    state = lease.check(now)
    if not isinstance(state, Live):
        raise LeaseError(state.reason, code=state.code)
    return state.seconds


def _fingerprint(data_keys: Mapping[str, bytearray]) -> bytes:
    """Hash the data keys, so that they can be recognised after they were wiped.

    `switch_grant` decrypts no file, so this hash is its only proof that new shares are real.
    """
    hasher = hashlib.sha256(b"mythos data keys")
    for key_id, key in sorted(data_keys.items()):
        hasher.update(canonical([key_id]))
        hasher.update(key)
    return hasher.digest()


def _wipe_all(data_keys: Mapping[str, bytearray]) -> None:
    """Overwrite every data key with zeroes."""
    for key in data_keys.values():
        wipe(key)


def _plaintext_bytes(manifest: SealManifest) -> int:
    return sum(file.plaintext_bytes for file in manifest.files)


def _only_gguf_file(manifest: SealManifest) -> SealedFile:
    """Return the file that llama.cpp loads. Raises `WeightsError` unless there is exactly one."""
    gguf_files = [file for file in manifest.files if file.format == "gguf"]
    if len(gguf_files) != 1:
        raise WeightsError(
            "adapters need a base that is one GGUF file",
            expected="one",
            found=f"{len(gguf_files)} in the seal",
            advice="Convert the base with `mythos model export`, and seal that file.",
        )
    return gguf_files[0]
