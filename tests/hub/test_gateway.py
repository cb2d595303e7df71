"""The gauges under vLLM's names count what waits in the engine too."""

import asyncio
from types import SimpleNamespace

from tests.waiting import without_waiting

from mythos.engines.frames import EngineLoad
from mythos.errors import EngineError
from mythos.hub.monitoring import gateway


class Server:
    def __init__(self, *readings):
        self.readings = list(readings)

    async def measure_load(self):
        reading = self.readings.pop(0)
        if isinstance(reading, Exception):
            raise reading
        return await reading.wait() if isinstance(reading, asyncio.Event) else reading


def scrapes(*engines):
    """The values of each scrape, while the hub has 28 requests of which 3 lack a slot."""

    async def scenario():
        gauges = gateway.GatewayGauges()
        return [await gauges.text(engine, live=28, waiting=3) for engine in engines]

    texts = asyncio.run(scenario())
    return [[line.split()[1] for line in text.splitlines() if line[0] != "#"] for text in texts]


def test_the_first_scrape_counts_both_queues_and_the_next_shares_its_reading():
    server = Server(EngineLoad(waiting=20, running=5, cache=0.5))
    assert scrapes(server, server) == [["23", "5", "0.5"]] * 2


def test_an_engine_without_a_queue_runs_whatever_has_a_slot():
    assert scrapes(object(), None, Server(EngineLoad())) == [["3", "25"]] * 3


def test_a_server_that_does_not_answer_keeps_its_last_reading_and_its_successor_does_not(monkeypatch):
    monkeypatch.setattr(gateway, "_FRESH_SECONDS", -1)
    monkeypatch.setattr(gateway, "_WAIT_SECONDS", 0.05)
    server = Server(EngineLoad(20, 5), None, EngineError("ended"), asyncio.Event())
    assert scrapes(*[server] * 5, Server(None)) == [*[["23", "5"]] * 5, ["3", "25"]]


def test_a_reading_lasts_a_second_and_only_for_its_engine(monkeypatch):
    first = Server(EngineLoad(running=1), EngineLoad(running=2))
    successor = Server(EngineLoad(running=3))

    async def scenario():
        monkeypatch.setattr(gateway, "time", SimpleNamespace(monotonic=asyncio.get_running_loop().time))
        gauges = gateway.GatewayGauges()
        for pause, engine, running in ((9, first, 1), (0.9, first, 1), (0.2, first, 2), (0, successor, 3)):
            await asyncio.sleep(pause)
            assert f"running {running}\n" in await gauges.text(engine, live=0, waiting=0)

    without_waiting(scenario())


def test_a_slow_server_is_asked_once_and_its_late_reading_is_not_its_successors():
    loads = [EngineLoad(running=1)] * 2
    slow = SimpleNamespace(measure_load=lambda: asyncio.sleep(5, loads.pop()))
    successor = Server(None, None)

    async def scenario():
        gauges = gateway.GatewayGauges()
        for engine in (slow, slow, successor):
            await gauges.text(engine, live=0, waiting=0)
        await asyncio.sleep(9)
        return await gauges.text(successor, live=0, waiting=0)

    assert "running 0\n" in without_waiting(scenario())
    assert len(loads) == 1
