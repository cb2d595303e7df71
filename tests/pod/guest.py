"""A pod's containers as processes in a folder, on a simulated processor.

guest.py custodian RECIPE       reports what the file `says` holds, and writes `processor` for the test
guest.py front ARGUMENT...      the real command; it renews at once, and does not linger over a failure
"""

import json
import sys
from datetime import UTC, datetime
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[2]))

from tests.custody import makers
from tests.custody.makers import Amd, Guest

from mythos.cli.pod import command
from mythos.errors import MythosError
from mythos.hub.backends import lifecycle
from mythos.operations.pod import custodian, front, status
from mythos.units import Digest


class Started(Guest):
    def prove(self, *arguments, **more):
        self.says = {
            name: bytes.fromhex(value) for name, value in json.loads(Path("says").read_text()).items()
        }
        return super().prove(*arguments, **more)


if sys.argv[1] == "custodian":
    makers.NOW = datetime.now(UTC)  # its certificates begin then
    amd = Amd()
    amd.lists = [amd.root.revoke(until=datetime(9000, 1, 1, tzinfo=UTC))]
    Path("processor").write_text(json.dumps({"root": amd.root.der.hex(), "chip": amd.chip.hex()}))
    custodian.run(Digest.parse(sys.argv[2]), Started(amd))
else:
    renewals = lifecycle.renewals

    async def at_once(opener, serving, renewed):
        renewed(serving := await opener.renew(serving))
        await renewals(opener, serving, renewed)

    lifecycle.renewals = at_once
    front._LINGER = front._UPKEEP = status._FIRST_PAUSE = status._LONGEST_PAUSE = 0.3
    try:
        command.main(sys.argv[1:], standalone_mode=False)
    except MythosError as error:
        sys.exit(f"{error.code}: {error}")
