"""Fetch a model from the Hugging Face Hub, or from a mirror that HF_ENDPOINT names.

From a repository with GGUF files, one model is fetched, since an engine serves one. From any other, one
format of the weights is fetched, with the accompanying files. No digest is known beforehand, so the download
is cached under its own digest. Later calls return that copy, even if the repository has changed.
"""

from __future__ import annotations

import re
import shutil
import threading
from collections.abc import Generator, Iterable, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import Final, Self

from mythos._base.disk import sole_writer
from mythos._base.files import private_folder, sync_folder
from mythos.errors import DigestError, InputError, MachineError
from mythos.units import Bytes, Digest
from mythos.weights.download import METADATA_TIMEOUT, RemoteFile, download, fill_sizes, list_files
from mythos.weights.gguf_parts import join_parts
from mythos.weights.manifest import Progress, check_names, file_digest, identify

_PREFERRED: Final = ("Q4_K_M", "Q8_0")
_PART: Final = re.compile(r"-\d{5}-of-(\d{5})(?=\.gguf\Z)", re.IGNORECASE)
_FORMS: Final = tuple(
    re.compile(rf"(?:{pattern})(\.index\.json)?", re.IGNORECASE)
    for pattern in (
        r"model(-\d+-of-\d+)?\.safetensors|model\.safetensors-\d+-of-\d+\.safetensors",
        r"consolidated.*\.safetensors|model\.(fp16|bf16|fp32).*\.safetensors",
        r"pytorch_model.*\.bin",
        r".*\.(pth|pt|ckpt|nemo)",
        r".*\.(h5|msgpack|ot|onnx|onnx_data|onnx\.data|tflite)|openvino_model.*",
    )
)
"""Patterns for the formats in which a repository may hold the same weights, the preferred one first."""
_EXPORTS: Final = ("coreml/", "metal/", "mlx/", "onnx/", "openvino/", "original/")
"""Folders that hold the weights once more, for other programs."""


@dataclass(frozen=True, slots=True)
class Source:
    """A parsed `hf:` name: repository, file or quantisation, and revision."""

    repository: str
    file: str = ""
    revision: str = ""

    @classmethod
    def parse(cls, text: str) -> Self:
        """Read `ORGANISATION/NAME[:FILE][@REVISION]`.

        Raises:
            InputError: it is something else.
        """
        rest, _, revision = text.partition("@")
        repository, _, file = rest.partition(":")
        if repository.count("/") != 1 or not all(repository.split("/")):
            raise InputError(
                "not a repository",
                expected="hf:ORGANISATION/NAME[:FILE][@REVISION]",
                found=f"hf:{text}"[:200],
            )
        check_names([part for part in (repository, file, revision) if part])
        return cls(repository, file, revision)

    @property
    def note(self) -> str:
        """The name of the file that records the model's path in the cache."""
        file = f"--{self.file}" if self.file else ""
        return f"hf--{self.repository}{file}--{self.revision or 'main'}".replace("/", "--")


def fetch_repository(name: str, cache: Path, *, progress: Progress | None = None) -> Path:
    """The file or folder in the cache that `hf:NAME` stood for when it was first fetched.

    Args:
        name: `ORGANISATION/NAME[:FILE][@REVISION]`; FILE is a GGUF file's name or its quantisation (Q8_0).
        cache: the owner's cache folder.
        progress: called with the bytes done and the total, the first time with 0.

    Raises:
        InputError: there is no such repository, revision or file, or the choice of file is ambiguous.
        NetworkError: the Hub did not answer, refused, or broke off.
        MachineError: the disk has no room for it.
    """
    source = Source.parse(name)
    note = private_folder(cache) / source.note
    with sole_writer(note):
        if note.is_file() and (known := cache / note.read_text(encoding="utf-8").strip()).exists():
            return known
        return _fetch(source, cache, note, progress)


def _fetch(source: Source, cache: Path, note: Path, progress: Progress | None) -> Path:
    """Download a model, move it to its place in the cache, and write that place into `note`."""
    commit, files = list_files(source.repository, source.revision)
    chosen = {name: files[name] for name in _choose(source, commit, files)}
    arriving = private_folder(cache / f"fetch-{source.note}-{commit[:12]}")
    local = arriving / source.repository.rsplit("/", 1)[-1]
    first = next(iter(chosen))
    total = sum(file.size for file in chosen.values())
    is_split = bool(_PART.search(first)) and len(chosen) > 1
    _check_disk_space(arriving, total * (2 if is_split else 1) - _size_of(local))  # the parts, and their join
    with _reporting_progress(local, total, progress):
        download(source.repository, commit, chosen, local)
    model = local / first if first.lower().endswith(".gguf") else local
    if is_split:
        model = join_parts([local / name for name in chosen], arriving / _PART.sub("", model.name))
    target = private_folder(cache / identify(model).root.hex) / model.name
    if not target.exists():
        model.replace(target)
    sync_folder(target.parent)
    note.write_text(f"{target.relative_to(cache)}\n", encoding="utf-8")
    shutil.rmtree(arriving, ignore_errors=True)
    return target


def fetch_files(repository: str, files: Mapping[str, Digest], folder: Path) -> None:
    """Download files with known digests into `folder`.

    Raises:
        NetworkError: a file could not be fetched.
        DigestError: one is not the file expected.
    """
    download(repository, "main", dict.fromkeys(files, RemoteFile()), folder)
    for name, expected in files.items():
        if (actual := file_digest(folder / name)) != expected:
            raise DigestError(
                f"{name} of {repository} is not the file expected", expected=str(expected), found=str(actual)
            )


def offered(name: str) -> tuple[str, Bytes]:
    """The name and size of what `fetch_repository` would fetch; waits for the Hub for a few seconds only.

    Raises:
        InputError, NetworkError: as `fetch_repository`.
    """
    source = Source.parse(name)
    commit, files = list_files(source.repository, source.revision, patience=METADATA_TIMEOUT)
    chosen = _choose(source, commit, files)
    called = chosen[0] if len(chosen) == 1 else source.repository
    return called, Bytes(sum(files[name].size for name in chosen))


def _choose(source: Source, commit: str, files: dict[str, RemoteFile]) -> list[str]:
    """Choose among a listing's files, and complete their sizes, which a mirror may leave out."""
    chosen = choose_files(source, {name: file.size for name, file in files.items()})
    check_names(chosen)  # they become paths here
    files |= fill_sizes(source.repository, commit, {name: files[name] for name in chosen})
    return chosen


def choose_files(source: Source, sizes: dict[str, int]) -> list[str]:
    """Return the files to fetch: those of one GGUF model where there is any, else one form of the weights.

    Raises:
        InputError: no model or several models match the name, or a part is missing.
    """
    if not sizes:
        raise InputError(f"hf:{source.repository} has no files")
    if not source.file and not any(file.lower().endswith(".gguf") for file in sizes):
        return _one_form(sorted(sizes))
    models = _gguf_models(sizes)
    named = [name for name in models if not source.file or _matches_name(name, _PART.sub("", source.file))]
    if len(named) > 1 and not source.file:
        preferred = ([name for name in models if _matches_name(name, tag)] for tag in _PREFERRED)
        named = next((matches for matches in preferred if len(matches) == 1), named)
    if len(named) != 1:
        candidates = named or list(models)
        sized = {name: Bytes(sum(sizes[file] for file in models[name])) for name in candidates[:12]}
        raise InputError(
            f"which file of hf:{source.repository}?",
            expected=f"one GGUF file by its name or quantisation, as in hf:{source.repository}:Q8_0",
            found=", ".join(f"{name} ({size.human})" for name, size in sized.items()) or "no whole GGUF file",
        )
    files = models[named[0]]
    if (part := _PART.search(files[0])) and len(files) != int(part[1]):
        raise InputError(f"hf:{source.repository} lacks parts of {files[0]}", found=f"{len(files)} of them")
    return files


def _gguf_models(files: Iterable[str]) -> dict[str, list[str]]:
    """Map each GGUF model to its whole file, or else to its parts. Image projectors are no models."""
    models: dict[str, list[str]] = {}
    for file in sorted(files):
        if file.lower().endswith(".gguf") and "mmproj" not in file.lower():
            models.setdefault(_PART.sub("", file), []).append(file)
    return {name: [name] if name in parts else parts for name, parts in models.items()}


def _one_form(files: list[str]) -> list[str]:
    """Leave out the files that hold a folder's weights a second time."""
    forms = {
        file: next(
            (rank for rank, form in enumerate(_FORMS) if form.fullmatch(PurePosixPath(file).name)), None
        )
        for file in files
    }
    best: dict[str, int] = {}
    for file, rank in forms.items():
        if rank is not None and not file.endswith(".json"):
            folder = file.rpartition("/")[0]
            best[folder] = min(rank, best.get(folder, rank))

    kept: list[str] = []
    for file, rank in forms.items():
        is_best_form = rank is None or rank <= best.get(file.rpartition("/")[0], rank)
        is_export = "" in best and file.startswith(_EXPORTS)
        if is_best_form and not is_export:
            kept.append(file)
    return kept


def _matches_name(file: str, name: str) -> bool:
    stem = file.rsplit("/", 1)[-1].removesuffix(".gguf").lower()
    name = name.lower()
    return file.lower() == name or stem == name or stem.endswith((f"-{name}", f".{name}", f"_{name}"))


def _size_of(folder: Path) -> int:
    size = 0
    for path in folder.rglob("*"):
        with suppress(OSError):  # renamed meanwhile
            size += path.stat().st_size if path.is_file() else 0
    return size


def _check_disk_space(folder: Path, total: int) -> None:
    free = shutil.disk_usage(folder).free
    if total > free:
        raise MachineError(
            "not enough disk space for this model",
            expected=f"{Bytes(total).human} free",
            found=f"{Bytes(free).human} at {folder}",
        )


@contextmanager
def _reporting_progress(folder: Path, total: int, progress: Progress | None) -> Generator[None]:
    """Report how much has arrived, five times a second."""
    if progress is None:
        yield
        return
    stop = threading.Event()

    def watch() -> None:
        while not stop.wait(0.2):
            progress(min(_size_of(folder), total), total)

    progress(0, total)
    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield
    finally:
        stop.set()
        watcher.join()
