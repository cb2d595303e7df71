"""The OMS 1.0 manifest of a model and its root digest.

Source: OpenSSF Model Signing specification 1.0, predicate `https://model_signing/signature/v1.0`, method
`files` with SHA-256. The order of resources (by path components) and the default git paths left out are
those of its reference implementation, model-signing 1.1.1, so both compute the same root. The specification's
text asks for code-point order of the whole name; a manifest in that order is accepted and keeps its root.

Files that are not part of the model are left out, and the manifest lists them: the metadata of download tools
(`hf download` writes the time, ModelScope the order of the files) and the model's signature. Otherwise the
same model would get another digest after each download, and again once it is signed.

The root covers the files' digests in name order, but not the names: a renaming that keeps the order keeps the
root. Code that needs to authenticate the names too, as sealing does, must cover the whole manifest.
"""

from __future__ import annotations

import hashlib
import os
import stat
import threading
import unicodedata
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import CancelledError, ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final, Self, cast

from mythos.errors import FormatError, WeightsError
from mythos.units import Bytes, Digest

PREDICATE_TYPE: Final = "https://model_signing/signature/v1.0"
_LOCK_SUFFIX: Final = ".mythos-lock"  # as in `_base.disk`, which the engine does not load

IGNORED: Final = (".git", ".gitattributes", ".github", ".gitignore")
SIDECAR_PATHS: Final = (".cache/huggingface", ".mdl", ".msc", ".mv", "model.sig")
"""The metadata of `hf download` and of ModelScope, and the signature file of OMS's reference tool."""

NAMES: Final = 100_000
NAME_BYTES: Final = 1024
LOGGED_LIST_BYTES: Final = 44_000
"""The longest list of files in a statement. A log entry holds about 49,000 bytes before base64."""
_CHUNK_BYTES: Final = 4 << 20

Progress = Callable[[int, int], None]
"""Called with the bytes done and the total."""


@dataclass(frozen=True, slots=True)
class Resource:
    """One file of a model: its POSIX path below the root, its SHA-256, its size in bytes."""

    name: str
    digest: Digest
    size: Bytes | None = None


@dataclass(frozen=True, slots=True)
class Manifest:
    """The files of a model in OMS order; `root` is the model's name in every statement.

    OMS is the OpenSSF Model Signing specification.

    `name` is informative: two manifests with other names and the same resources name the same weights.
    `left_out` lists the paths of `SIDECAR_PATHS` that the model's folder contained.
    """

    name: str
    resources: tuple[Resource, ...]
    left_out: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        if not self.resources:
            raise WeightsError("a model without files", expected="at least one file", found=self.name)

        names = [resource.name for resource in self.resources]
        check_names(names)

        # The root depends on the order. OMS's text and its reference tool sort differently, so both count.
        in_reference_order = names == sorted(names, key=_components)
        in_specification_order = names == sorted(names)
        if not (in_reference_order or in_specification_order):
            raise FormatError("the manifest is not sorted", expected="resources sorted by path")

    @property
    def root(self) -> Digest:
        """The SHA-256 of the files' raw digests, one after the other."""
        file_digests = [resource.digest.value for resource in self.resources]
        return Digest.of(b"".join(file_digests))

    @property
    def size(self) -> Bytes | None:
        """The bytes of all files. It is None for a parsed predicate, which does not state sizes."""
        total = 0
        for resource in self.resources:
            if resource.size is None:
                return None
            total += resource.size
        return Bytes(total)

    def to_predicate(self) -> dict[str, Any]:
        """Return the OMS predicate, with its `serialization` and `resources`."""
        serialization = {
            "method": "files",
            "hash_type": "sha256",
            "allow_symlinks": False,
            "ignore_paths": [*IGNORED, *self.left_out],
        }
        resources = [
            {"name": resource.name, "algorithm": "sha256", "digest": resource.digest.hex}
            for resource in self.resources
        ]
        return {"serialization": serialization, "resources": resources}

    @classmethod
    def from_predicate(cls, name: str, predicate: object, *, root: Digest | None = None) -> Self:
        """Read an OMS predicate whose files were hashed whole with SHA-256.

        Args:
            name: the subject's name.
            predicate: the decoded JSON.
            root: the subject's digest, when there is one to compare.

        Raises:
            FormatError: not an OMS predicate, or of another method or algorithm.
            WeightsError: the resources do not hash to `root`.
        """
        try:
            body = cast("dict[str, Any]", predicate)
            serialization = body["serialization"]
            _require_supported(serialization)

            resources = tuple(_parse_resource(entry) for entry in body["resources"])
            ignored_paths = serialization.get("ignore_paths", ())
            left_out = tuple(path for path in SIDECAR_PATHS if path in ignored_paths)
        except (KeyError, TypeError, AttributeError) as error:
            raise FormatError("not an OMS predicate", found=f"{type(error).__name__}: {error}") from error

        manifest = cls(name, resources, left_out)
        if root is not None and manifest.root != root:
            raise WeightsError(
                "the manifest is inconsistent", expected=f"root {root}", found=f"root {manifest.root}"
            )
        return manifest


def _require_supported(serialization: Any) -> None:
    """Refuse an OMS manifest that was hashed in another way than file by file with SHA-256."""
    method = serialization["method"]
    hash_type = serialization["hash_type"]
    allow_symlinks = serialization["allow_symlinks"]

    if (method, hash_type, allow_symlinks) != ("files", "sha256", False):
        raise FormatError(
            "unsupported kind of OMS manifest",
            expected="method files, sha256, no symlinks",
            found=f"{method}, {hash_type}, allow_symlinks {allow_symlinks}",
        )


def _parse_resource(entry: Any) -> Resource:
    """Read one file's name and digest from an OMS manifest."""
    if entry["algorithm"] != "sha256":
        raise FormatError("an OMS resource uses an unsupported hash", found=str(entry["algorithm"])[:40])

    name = str(entry["name"])
    digest = Digest.parse("sha256:" + entry["digest"])
    return Resource(name, digest)


def identify(path: Path, *, progress: Progress | None = None) -> Manifest:
    """Hash a model's file or folder into its manifest, one file on each core.

    Args:
        path: a file, or a folder with all the model's files.
        progress: called with the bytes done and the total, at most once for each 4 MiB.

    Raises:
        WeightsError: missing, empty, not made of plain files (a symlink, a socket), or changed while read.
        FormatError: a name that could mean two files on another system.
    """
    files = ordered_files(path)
    total_bytes = sum(file.stat().st_size for file in files.values())
    done_bytes = 0
    progress_lock = threading.Lock()
    cancelled = threading.Event()

    def report(more_bytes: int) -> None:
        nonlocal done_bytes
        with progress_lock:
            done_bytes += more_bytes
            if progress is not None:
                progress(done_bytes, total_bytes)

    def hash_file(name: str) -> Resource:
        hasher = hashlib.sha256()
        size = 0
        for chunk in read_stable(files[name]):
            if cancelled.is_set():
                raise CancelledError
            hasher.update(chunk)
            size += len(chunk)
            report(len(chunk))
        return Resource(name, Digest(hasher.digest()), Bytes(size))

    with ThreadPoolExecutor(os.cpu_count()) as pool:
        try:
            return manifest_of(path, pool.map(hash_file, files))
        finally:
            cancelled.set()  # after an error or Ctrl-C, do not wait for whole shards


def ordered_files(path: Path) -> dict[str, Path]:
    """Return a model's files by name, in the order of its manifest. Raises as `identify` does."""
    files = dict(model_files(path))
    check_names(files)
    return {name: files[name] for name in sorted(files, key=_components)}


def manifest_of(path: Path, resources: Iterable[Resource]) -> Manifest:
    """Make the manifest of the model at `path`, from the digests of its `ordered_files`."""
    left_out = tuple(name for name in SIDECAR_PATHS if path.is_dir() and (path / name).exists())
    return Manifest(model_name(path), tuple(resources), left_out)


def model_name(path: Path) -> str:
    """Return the name of a model's file or folder.

    The Hugging Face cache names a folder by its commit, as in `models--OWNER--NAME/snapshots/COMMIT`. Such a
    model is called NAME.
    """
    path = real_path(path)
    repository = path.parent.parent.name
    if path.parent.name == "snapshots" and repository.startswith("models--"):
        return repository.rpartition("--")[2]
    return path.name


def real_path(path: Path) -> Path:
    """Resolve a model's path, but keep the link by which the Hugging Face cache names a file.

    The link's target is named by a digest, so the file's own name would be lost.
    """
    if _cached_blob(path):
        return path.parent.resolve() / path.name
    return path.resolve()


def _cached_blob(path: Path) -> Path | None:
    """Return the file that a link in the Hugging Face cache stands for, or None for any other path.

    The cache links REPOSITORY/snapshots/COMMIT/NAME to a file in REPOSITORY/blobs, or in the folder `blobs`
    that all repositories share. No other link is followed, because a model that somebody else made could
    bring any file of this machine into the seal that way.
    """
    if not path.is_symlink():
        return None

    blob = Path(os.path.realpath(path))
    for folder in path.parent.resolve().parents:
        stores = (folder.parent / "blobs", folder.parent.parent / "blobs")
        if folder.name == "snapshots" and any(blob.is_relative_to(store) for store in stores):
            return blob
    return None


def _components(name: str) -> list[str]:
    """Split a file's name at its slashes. The reference tool of OMS sorts files by these lists."""
    return name.split("/")


def file_digest(path: Path) -> Digest:
    """Return the SHA-256 of a file, which must stay as it is while it is read."""
    hasher = hashlib.sha256()
    for chunk in read_stable(path):
        hasher.update(chunk)
    return Digest(hasher.digest())


def read_stable(path: Path) -> Iterator[memoryview]:
    """Read a plain file in chunks of one reused 4 MiB buffer; refuse one that changes meanwhile.

    A yielded view is overwritten by the next step.

    Raises:
        WeightsError: not a plain file, not readable, or changed while read.
    """
    buffer = memoryview(bytearray(_CHUNK_BYTES))
    try:
        # Without O_NONBLOCK, opening a named pipe would wait for a writer before it could be refused.
        flags = os.O_RDONLY | os.O_CLOEXEC | os.O_NOFOLLOW | os.O_NONBLOCK
        descriptor = os.open(_cached_blob(path) or path, flags)
    except OSError as error:
        raise WeightsError(f"cannot read {path}", found=error.strerror or str(error)) from error

    try:
        before = os.fstat(descriptor)
        if not stat.S_ISREG(before.st_mode):
            raise WeightsError(f"{path} is not a plain file")

        # A file that keeps growing is not read to its end.
        bytes_read = 0
        while bytes_read <= before.st_size:
            count = os.readv(descriptor, [buffer])
            if count == 0:
                break
            bytes_read += count
            yield buffer[:count]

        after = os.fstat(descriptor)
    finally:
        os.close(descriptor)

    has_same_size = bytes_read == before.st_size == after.st_size
    if not has_same_size or before.st_mtime_ns != after.st_mtime_ns:
        raise WeightsError(
            f"{path} changed while it was read",
            advice="Stop the program that writes it, and try again.",
        )


def check_names(names: Iterable[str]) -> None:
    """Refuse names that leave the folder or that two systems would read differently.

    Raises:
        FormatError: absolute, empty, `.`, `..`, backslash or control characters, too long, not Unicode in
            normal form C, or twins that differ only in case or normal form.
    """
    names_by_folded_form: dict[str, str] = {}
    for count, name in enumerate(names, start=1):
        if count > NAMES:
            raise FormatError("too many files", expected=f"at most {NAMES}")
        _check_name(name)

        folded = unicodedata.normalize("NFC", name.casefold())
        if folded in names_by_folded_form:
            raise FormatError(
                "two file names would collide on some file systems",
                found=f"{names_by_folded_form[folded]!r} and {name!r}",
                advice="Rename one of them.",
            )
        names_by_folded_form[folded] = name


def _check_name(name: str) -> None:
    """Refuse a file name that could leave its folder, or that two systems could read differently."""
    if any(part in {"", ".", ".."} for part in _components(name)) or "\\" in name:
        raise FormatError("a file name points outside its folder", found=repr(name[:200]))

    # Cc are the control characters. Cs are surrogates, which Python uses for bytes that are not UTF-8.
    if any(unicodedata.category(character) in {"Cc", "Cs"} for character in name):
        raise FormatError("a file name has control characters or is not UTF-8", found=repr(name[:200]))

    if len(name.encode()) > NAME_BYTES:
        raise FormatError("a file name is too long", expected=f"at most {NAME_BYTES} bytes")

    if unicodedata.normalize("NFC", name) != name:
        raise FormatError(
            "a file name is not in Unicode normal form C", found=repr(name[:200]), advice="Rename the file."
        )


def model_files(path: Path) -> Iterator[tuple[str, Path]]:
    """Yield the name and the path of each of a model's files, without `IGNORED` and `SIDECAR_PATHS`.

    Raises:
        WeightsError: nothing there, or something that is neither a plain file, a folder, nor a link of the
            Hugging Face cache.
    """
    if not path.exists() or (path.is_symlink() and not _is_cached_file(path)):
        raise WeightsError(
            f"no model at {path}",
            expected="a file or folder (not a symlink)",
            found="a symlink" if path.is_symlink() else "nothing",
        )

    if not path.is_dir():
        yield path.name, path
        return

    _refuse_cache_repository(path)

    unvisited = [(path, "")]  # each folder, with the prefix that the names of its files get
    while unvisited:
        folder, prefix = unvisited.pop()
        with os.scandir(folder) as entries:
            for entry in entries:
                name = prefix + entry.name
                file = folder / entry.name
                if name in IGNORED or name in SIDECAR_PATHS:
                    continue
                if name.endswith(_LOCK_SUFFIX):  # a command is writing its result into the model's folder
                    continue

                if entry.is_dir(follow_symlinks=False):
                    unvisited.append((file, f"{name}/"))
                elif entry.is_file(follow_symlinks=False) or _is_cached_file(file):
                    yield name, file
                else:
                    raise WeightsError(
                        f"{file} is neither a plain file nor a folder",
                        found="a symlink" if entry.is_symlink() else "a special file",
                        advice="Put the file in its place. A hard link (`ln`) needs no second copy.",
                    )


def _is_cached_file(path: Path) -> bool:
    """Tell whether a path is a link of the Hugging Face cache to a file. A dangling one is an error."""
    blob = _cached_blob(path)
    if blob is None:
        return False

    if not blob.exists():
        raise WeightsError(
            f"the Hugging Face cache no longer has the contents of {path}", advice="Download the model again."
        )
    return blob.is_file()


def _refuse_cache_repository(path: Path) -> None:
    """Refuse the folder above the snapshots, which holds every version and each file twice."""
    if (path / "blobs").is_dir() and (path / "snapshots").is_dir():
        snapshots = sorted(str(snapshot) for snapshot in (path / "snapshots").iterdir())
        choices = " or ".join(snapshots[:3]) or "a folder in snapshots"
        raise WeightsError(
            f"{path} is a whole repository of the Hugging Face cache",
            expected="one of its snapshots",
            advice=f"Give {choices}.",
        )
