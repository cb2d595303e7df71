"""Reads where a front's hubs are from its settings `models` and `peers`."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from mythos.errors import InputError


@dataclass(frozen=True, slots=True)
class HubAddress:
    """Where one hub is.

    Attributes:
        names: the models whose requests go to it. Messages and metrics call the hub by the first.
        url: its API, or the load balancer of its replicas.
        channels: HOST:PORT of each replica's channel, by number.
    """

    names: tuple[str, ...]
    url: str
    channels: tuple[str, ...]


def hub_addresses(models: Sequence[str], peers: Sequence[str]) -> list[HubAddress]:
    """Group `NAME=URL` and `NAME=HOST:PORT` by hub. Names with one URL belong to one hub.

    Raises:
        InputError: the two lists do not fit each other.
    """
    _refuse_repeats("models", (item.partition("=")[0] for item in models))
    _refuse_repeats("peers", (item.rpartition("=")[2] for item in peers))
    urls = dict(item.split("=", 1) for item in models)

    channels_by_url = {url: list[str]() for url in urls.values()}
    for item in peers:
        name, _, channel = item.rpartition("=")
        if name not in urls:
            expected = f"NAME={channel}, where NAME is {' or '.join(urls)}"
            raise InputError("an entry of peers names none of the models", expected=expected, found=item)
        channels_by_url[urls[name]].append(channel)

    addresses: list[HubAddress] = []
    for url, channels in channels_by_url.items():
        names = tuple(name for name in urls if urls[name] == url)
        if not channels:
            raise InputError(
                f"the setting peers lacks the hub of {names[0]}, which would get no API keys",
                advice=f"Add {names[0]}=HOST:PORT for each entry of that hub's own peers.",
            )
        addresses.append(HubAddress(names, url, tuple(channels)))

    return addresses


def _refuse_repeats(setting: str, values: Iterable[str]) -> None:
    for value, count in Counter(values).items():
        if count > 1:
            raise InputError(f"the setting {setting} lists {value} more than once")
