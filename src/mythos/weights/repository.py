"""Fetch a model from the Hugging Face Hub, or from a mirror that HF_ENDPOINT names.

Of a repository with GGUF files one file is fetched, since an engine serves one; of any other the whole
repository. Nobody knows a digest beforehand: what came is named by its own, and the next call takes what lies
in the cache under it, whatever the repository has become. A download goes on where its connection broke off.
"""

from __future__ import annotations

import importlib
import os
import shutil
import threading
from collections.abc import Generator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from http import HTTPStatus
from pathlib import Path
from typing import Any, Final, Self

from mythos._base.files import private_folder, sync_folder
from mythos.errors import DigestError, InputError, MachineError, NetworkError
from mythos.units import Bytes, Digest
from mythos.weights.manifest import Progress, check_names, file_digest, identify

ANSWERS_IN: Final = 5.0
"""Seconds in which the Hub must have answered what it holds."""

_PREFERRED: Final = ("Q4_K_M", "Q8_0")
_QUIET: Final = {
    "HF_HUB_DISABLE_TELEMETRY": "1",
    "HF_HUB_DISABLE_PROGRESS_BARS": "1",
}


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
        check_names([one for one in (repository, file, revision) if one])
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
        progress: told of bytes done and in all, first of all with none done.

    Raises:
        InputError: there is no such repository, revision or file, or it is not plain which file is meant.
        NetworkError: the Hub did not answer, refused, or broke off.
        MachineError: the disk has no room for it.
    """
    source = Source.parse(name)
    note = private_folder(cache) / source.note
    if note.is_file() and (known := cache / note.read_text(encoding="utf-8").strip()).exists():
        return known
    _prepare(cache / "fetch-xet")
    with _hub_errors(source):
        commit, sizes = _list_files(source)
    chosen = choose_files(source, sizes)
    total = sum(sizes[file] for file in chosen)
    arriving = private_folder(cache / f"fetch-{source.note}-{commit[:12]}")
    _check_disk_space(arriving, total)
    local = arriving / source.repository.rsplit("/", 1)[-1]
    with _hub_errors(source), _reporting_progress(local, total, progress):
        _download(source, commit, chosen, local)
    one = local / chosen[0] if chosen[0] in _gguf(sizes) else local
    shutil.rmtree(local / ".cache", ignore_errors=True)
    target = private_folder(cache / identify(one).root.hex) / one.name
    if not target.exists():
        one.replace(target)
    sync_folder(target.parent)
    note.write_text(f"{target.relative_to(cache)}\n", encoding="utf-8")
    for folder in (arriving, cache / "fetch-xet"):
        shutil.rmtree(folder, ignore_errors=True)
    return target


def fetch_files(repository: str, files: Mapping[str, Digest], folder: Path) -> None:
    """Download files with known digests into `folder`.

    Raises:
        NetworkError: a file could not be fetched.
        DigestError: one is not the file expected.
    """
    source = Source(repository)
    _prepare(folder / ".xet")
    with _hub_errors(source):
        _download(source, "main", tuple(files), folder)
    for name, expected in files.items():
        if (actual := file_digest(folder / name)) != expected:
            raise DigestError(
                f"{name} of {repository} is not the file expected", expected=str(expected), found=str(actual)
            )


def offered(name: str) -> tuple[str, Bytes]:
    """The name and size of what `fetch_repository` would fetch; asks the Hub, for five seconds at most.

    Raises:
        InputError, NetworkError: as `fetch_repository`.
    """
    source = Source.parse(name)
    with _hub_errors(source):
        _, sizes = _list_files(source)
    chosen = choose_files(source, sizes)
    called = chosen[0] if len(chosen) == 1 else source.repository
    return called, Bytes(sum(sizes[file] for file in chosen))


def choose_files(source: Source, sizes: dict[str, int]) -> list[str]:
    """The files to fetch: one GGUF file where there are any, else all.

    Raises:
        InputError: no file is the one named, several are, or none stands out.
    """
    files = _gguf(sizes)
    if not source.file and not any(file.lower().endswith(".gguf") for file in sizes):
        return sorted(sizes)
    named = [file for file in files if _matches_name(file, source.file)] if source.file else files
    if len(named) > 1 and not source.file:
        preferred = ([file for file in files if _matches_name(file, tag)] for tag in _PREFERRED)
        named = next((matches for matches in preferred if len(matches) == 1), named)
    if len(named) != 1:
        listed = ", ".join(f"{file} ({Bytes(sizes[file]).human})" for file in (named or files)[:12])
        raise InputError(
            f"which file of hf:{source.repository}?",
            expected=f"one GGUF file by its name or quantisation, as in hf:{source.repository}:Q8_0",
            found=listed or "no whole GGUF file",
        )
    return named


def _gguf(files: dict[str, int]) -> list[str]:
    """Return the complete GGUF models, without split parts and image projectors."""
    ggufs = [file for file in sorted(files) if file.lower().endswith(".gguf")]
    return [file for file in ggufs if "-of-" not in file and "mmproj" not in file.lower()]


def _matches_name(file: str, name: str) -> bool:
    stem, name = file.rsplit("/", 1)[-1].removesuffix(".gguf").lower(), name.lower()
    return file.lower() == name or stem == name or stem.endswith((f"-{name}", f".{name}", f"_{name}"))


def _prepare(cache: Path) -> None:
    """Silence the Hub client and put its chunk cache where it is removed after the download."""
    os.environ.update(_QUIET, HF_XET_CACHE=str(private_folder(cache)))


def _list_files(source: Source) -> tuple[str, dict[str, int]]:
    """The commit that the revision stands for now, and its files with their sizes."""
    from huggingface_hub import HfApi

    about = HfApi(endpoint=os.environ.get("HF_ENDPOINT")).model_info(
        source.repository, revision=source.revision or None, files_metadata=True, timeout=ANSWERS_IN
    )
    return about.sha or "main", {one.rfilename: one.size or 0 for one in about.siblings or ()}


def _download(source: Source, commit: str, files: Sequence[str], folder: Path) -> None:
    hub: Any = importlib.import_module("huggingface_hub")
    for file in files:
        hub.hf_hub_download(
            source.repository,
            file,
            revision=commit,
            local_dir=folder,
            etag_timeout=ANSWERS_IN,
            endpoint=os.environ.get("HF_ENDPOINT"),
        )


@contextmanager
def _hub_errors(source: Source) -> Generator[None]:
    """Translate the Hub client's errors into ours."""
    errors: Any = importlib.import_module("huggingface_hub.errors")
    try:
        yield
    except errors.GatedRepoError as error:
        raise InputError(
            f"hf:{source.repository} is gated: its terms must be accepted first",
            advice="Accept them on its page, and set HF_TOKEN.",
        ) from error
    except (errors.RevisionNotFoundError, errors.RepositoryNotFoundError) as error:
        raise InputError(
            f"the Hugging Face Hub has no {source.repository}"
            + (f" at {source.revision}" if source.revision else ""),
            advice="Check the name; for a private repository set HF_TOKEN.",
        ) from error
    except (errors.HTTPError, OSError, ValueError) as error:
        if isinstance(error, OSError) and error.errno is not None and error.filename is not None:
            raise
        if getattr(getattr(error, "response", None), "status_code", None) == HTTPStatus.FORBIDDEN:
            raise NetworkError(
                f"the Hugging Face Hub, or a proxy, denied access to hf:{source.repository} (HTTP 403)",
                advice="Check HF_TOKEN, name a mirror in HF_ENDPOINT, or use a local file.",
            ) from error
        found = str(error).splitlines()[0][:300] if str(error) else type(error).__name__
        raise NetworkError(
            f"could not fetch hf:{source.repository}",
            expected="the Hugging Face Hub to answer",
            found=found,
            advice="Connect this machine, name a mirror in HF_ENDPOINT, or use a local file.",
        ) from error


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
            arrived = 0
            for path in folder.rglob("*"):
                try:
                    arrived += path.stat().st_size if path.is_file() else 0
                except OSError:  # renamed meanwhile
                    continue
            progress(min(arrived, total), total)

    progress(0, total)
    watcher = threading.Thread(target=watch, daemon=True)
    watcher.start()
    try:
        yield
    finally:
        stop.set()
        watcher.join()
