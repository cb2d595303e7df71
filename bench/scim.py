"""CPU time of a directory's look-up and create at the SCIM endpoint, by the number of users it has.

python bench/scim.py [USERS ...]
"""

import asyncio
import sys
import tempfile
import time
from pathlib import Path

import httpx
from starlette.applications import Starlette

from mythos.access.identity.directory import Tenant, open_directory
from mythos.access.identity.scim import PERSON_TEXT, USER
from mythos.hub.policy.people_sync import PeopleSync
from mythos.hub.scim.endpoint import ScimEndpoint
from mythos.units import Instant

PUSHES = 100


def user(name):
    return {"schemas": [USER], "userName": name, "active": True, PERSON_TEXT: {"citizenships": "JP"}}


async def measure(path, count):
    with open_directory(path, write=True) as directory:
        for first in range(0, count, 1_000):
            tenant = Tenant(f"tenant{first}")
            headers = {"authorization": f"Bearer {directory.connect(tenant)}"}
            for name in map(str, range(first, min(first + 1_000, count))):
                directory.save(tenant, "User", user(name) | {"id": name}, Instant.now())
    start = time.process_time()
    roster = PeopleSync(None, None, path, None)
    loading = time.process_time() - start
    transport = httpx.ASGITransport(Starlette(routes=ScimEndpoint(path, roster.sync).routes()))
    async with httpx.AsyncClient(
        transport=transport, base_url="http://hub/scim/v2", headers=headers
    ) as client:
        start = time.process_time()
        for number in range(PUSHES):
            (await client.get("/Users", params={"filter": f'userName eq "new{number}"'})).raise_for_status()
            (await client.post("/Users", json=user(f"new{number}"))).raise_for_status()
        each = (time.process_time() - start) / PUSHES
    print(f"{count:,} users: loaded in {loading:.1f} s, {each * 1000:.0f} ms for a look-up and a create")


if __name__ == "__main__":
    for count in [*map(int, sys.argv[1:])] or [1_000, 100_000]:
        with tempfile.TemporaryDirectory() as folder:
            asyncio.run(measure(Path(folder, "directory.db"), count))
