"""List and download the files of a repository on the Hugging Face Hub, with retries and resumption.

The Hub's client finds the token, follows redirects and speaks Xet. It deletes a partial file when a download
fails, so plain HTTP downloads are implemented here. They resume where they stopped, also in a later call.
"""

from __future__ import annotations

import errno
import functools
import importlib
import logging
import os
import re
import shutil
import time
from collections.abc import Callable, Generator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from email.utils import parsedate_to_datetime
from http import HTTPStatus
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Final, TypeVar

from mythos.errors import DigestError, InputError, MachineError, NetworkError
from mythos.weights.manifest import file_digest

METADATA_TIMEOUT: Final = 5.0
"""The timeout, in seconds, of a request for a listing or a file's metadata."""

_PATIENCE: Final = 600.0
"""Seconds to wait in all for a busy Hub, whose limits are counted over five minutes."""
_BUSY: Final = frozenset({429, 500, 502, 503, 504})
_TRIES: Final = 4
"""The most consecutive attempts that may receive no data, if the server sends no time to wait."""
_QUIET: Final = {"HF_HUB_DISABLE_TELEMETRY": "1", "HF_HUB_DISABLE_PROGRESS_BARS": "1"}
_LOG: Final = logging.getLogger(__name__)
_T = TypeVar("_T")


@dataclass(frozen=True, slots=True)
class RemoteFile:
    """A file's size and SHA-256 from a repository's listing; 0 and "" if the listing omits them."""

    size: int = 0
    sha256: str = ""


@functools.cache
def _hub() -> Any:
    """Import the Hub's client, which takes long and reads its settings only once."""
    os.environ.update(_QUIET)
    importlib.import_module("huggingface_hub.errors")
    return importlib.import_module("huggingface_hub")


def list_files(
    repository: str, revision: str, *, patience: float = _PATIENCE
) -> tuple[str, dict[str, RemoteFile]]:
    """Return the commit that a revision stands for now, and its files.

    Raises:
        InputError: there is no such repository or revision, or it is gated.
        NetworkError: the Hub did not answer, or refused.
    """
    with _hub_errors(repository, revision):
        ask = _hub().HfApi(endpoint=os.environ.get("HF_ENDPOINT")).model_info
        about = _with_retries(
            lambda: ask(repository, revision=revision or None, files_metadata=True, timeout=METADATA_TIMEOUT),
            patience,
        )

    files: dict[str, RemoteFile] = {}
    for file in about.siblings or ():
        files[file.rfilename] = RemoteFile(file.size or 0, file.lfs.sha256 if file.lfs else "")
    return about.sha or revision or "main", files


def fill_sizes(repository: str, commit: str, files: Mapping[str, RemoteFile]) -> dict[str, RemoteFile]:
    """Ask for the sizes that a listing left out."""
    with _hub_errors(repository):
        return {
            name: replace(file, size=file.size or _metadata(_url(repository, commit, name)).size or 0)
            for name, file in files.items()
        }


def download(repository: str, commit: str, files: Mapping[str, RemoteFile], folder: Path) -> None:
    """Download what `folder` still lacks of these files.

    Raises:
        InputError, NetworkError: as `list_files`. What has arrived is kept.
        DigestError: a file is not what the listing says; it is not kept.
    """
    scratch = folder / ".cache"
    xet = True
    for name, file in files.items():
        target = folder / name
        partial = scratch / "partial" / name
        if target.exists():
            continue
        for path in (target, partial):
            path.parent.mkdir(parents=True, exist_ok=True)
        url = _url(repository, commit, name)
        is_new = not partial.exists()
        partial.touch()  # Xet cannot resume, so after an interruption the next call uses plain HTTP
        with _hub_errors(repository):
            by_xet = xet and is_new and _has_xet() and _metadata(url).xet_file_data
            if by_xet:
                xet = _through_xet(repository, commit, name, scratch, partial)
            if not (by_xet and xet):
                _resume(url, partial, file.size)
        has_wrong_size = file.size and partial.stat().st_size != file.size
        if has_wrong_size or (file.sha256 and file_digest(partial).hex != file.sha256):
            partial.write_bytes(b"")
            raise DigestError(f"{name} of hf:{repository} arrived damaged", advice="Try again.")
        partial.replace(target)
    shutil.rmtree(scratch, ignore_errors=True)


def _url(repository: str, commit: str, name: str) -> str:
    return _hub().hf_hub_url(repository, name, revision=commit, endpoint=os.environ.get("HF_ENDPOINT"))


def _metadata(url: str) -> Any:
    endpoint = os.environ.get("HF_ENDPOINT")
    return _with_retries(
        lambda: _hub().get_hf_file_metadata(url, timeout=METADATA_TIMEOUT, endpoint=endpoint)
    )


def _has_xet() -> bool:
    return find_spec("hf_xet") is not None and not _hub().constants.HF_HUB_DISABLE_XET


def _through_xet(repository: str, commit: str, name: str, scratch: Path, target: Path) -> bool:
    """Try Xet, which is faster but needs hosts that proxies often refuse. Return whether it worked."""
    os.environ["HF_XET_CACHE"] = str(scratch / "chunks")  # keeps unencrypted weights in the data directory
    try:
        options = {
            "revision": commit,
            "local_dir": scratch / "xet",
            "endpoint": os.environ.get("HF_ENDPOINT"),
        }
        Path(_hub().hf_hub_download(repository, name, **options)).replace(target)
    except Exception as error:  # noqa: BLE001 (hf_xet raises many types; a lasting cause recurs over HTTP)
        _LOG.warning("Xet failed (%s): going on with plain HTTP", type(error).__name__)
        return False
    finally:
        shutil.rmtree(scratch / "xet", ignore_errors=True)
    return True


def _resume(url: str, partial: Path, size: int) -> None:
    """Append the rest of a file, and retry for as long as the attempts make progress."""
    idle = 0
    while not size or partial.stat().st_size < size:
        before = partial.stat().st_size
        try:
            _with_retries(lambda: _append(url, partial))
        except Exception as error:
            idle = idle + 1 if partial.stat().st_size <= before else 0
            if idle >= _TRIES or "TransportError" not in {kind.__name__ for kind in type(error).__mro__}:
                raise  # matched by name: the Hub's client uses httpx or httpx2, by its version
            time.sleep(idle)
        else:
            if not size or partial.stat().st_size <= before:
                return


def _append(url: str, partial: Path) -> None:
    hub = _hub()
    start = partial.stat().st_size
    headers = hub.utils.build_hf_headers() | {"Accept-Encoding": "identity"}
    headers |= {"Range": f"bytes={start}-"} if start else {}
    timeout = hub.constants.HF_HUB_DOWNLOAD_TIMEOUT
    with hub.get_session().stream(
        "GET", url, headers=headers, follow_redirects=True, timeout=timeout
    ) as response:
        hub.utils.hf_raise_for_status(response)
        is_partial = response.status_code == HTTPStatus.PARTIAL_CONTENT  # a proxy may ignore the range
        if is_partial and not response.headers.get("content-range", "").startswith(f"bytes {start}-"):
            raise ValueError("the server sent another range than the one asked for")
        with partial.open("ab" if is_partial else "wb") as file:
            for chunk in response.iter_bytes():
                file.write(chunk)


def _with_retries(request: Callable[[], _T], patience: float = _PATIENCE) -> _T:
    """Repeat a request while the Hub is busy, waiting as long as its response asks."""
    tries = 0
    while True:
        try:
            return request()
        except _hub().errors.HfHubHTTPError as error:
            tries = tries + 1
            named = _named_wait(error.response.headers)
            seconds = max(1.0, 2.0**tries if named is None else named)
            if (
                error.response.status_code not in _BUSY
                or seconds > patience
                or (named is None and tries >= _TRIES)
            ):
                raise
            _LOG.warning(
                "the Hugging Face Hub is busy (HTTP %d): waiting %.0f s", error.response.status_code, seconds
            )
            time.sleep(seconds)
            patience -= seconds


def _named_wait(headers: Mapping[str, str]) -> float | None:
    """Read Retry-After, in seconds or as a date, or the Hub's RateLimit header where no request is left."""
    if (after := headers.get("retry-after", "").strip()).isdecimal():
        return int(after)
    with suppress(ValueError):
        return parsedate_to_datetime(after).timestamp() - time.time()
    reset = re.search(r"\br=0; *t=(\d+)", headers.get("ratelimit", ""))
    return int(reset[1]) if reset else None


@contextmanager
def _hub_errors(repository: str, revision: str = "") -> Generator[None]:
    """Translate the Hub client's errors into ours."""
    errors = _hub().errors
    try:
        yield
    except errors.GatedRepoError as error:
        advice = "Accept them on its page, and set HF_TOKEN."
        raise InputError(
            f"hf:{repository} is gated: its terms must be accepted first", advice=advice
        ) from error
    except (errors.RevisionNotFoundError, errors.RepositoryNotFoundError) as error:
        raise InputError(
            f"the Hugging Face Hub has no {repository}" + (f" at {revision}" if revision else ""),
            advice="Check the name; for a private repository set HF_TOKEN.",
        ) from error
    except (errors.HTTPError, OSError, ValueError, ImportError) as error:  # a SOCKS proxy needs a package
        if isinstance(error, OSError) and error.errno in {errno.ENOSPC, errno.EDQUOT}:
            raise MachineError(
                "not enough disk space for this model", advice="Free space and try again."
            ) from error
        if isinstance(error, OSError) and error.errno is not None and error.filename is not None:
            raise
        status = getattr(getattr(error, "response", None), "status_code", None)
        if status == HTTPStatus.FORBIDDEN:
            raise NetworkError(
                f"the Hugging Face Hub, or a proxy, denied access to hf:{repository} (HTTP 403)",
                advice="Check HF_TOKEN, name a mirror in HF_ENDPOINT, or use a local file.",
            ) from error
        found = (
            re.sub(r"\?\S+", "", str(error).partition("\n")[0])[:300] or type(error).__name__
        )  # the query string of a signed URL is a secret
        advice = "Connect this machine (HTTPS_PROXY), name a mirror in HF_ENDPOINT, or use a local file."
        if status == HTTPStatus.TOO_MANY_REQUESTS:
            advice = "Try again later, or set HF_TOKEN for a higher limit."
        elif "certificate" in found.lower():
            advice = "If a private CA signed its certificate, name a PEM file with that CA in SSL_CERT_FILE."
        raise NetworkError(f"could not fetch hf:{repository}", found=found, advice=advice) from error
