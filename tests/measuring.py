"""A pytest plugin that notes what each test and each shared fixture costs, and which lines of Mythos it runs.

`tests/record_slow.py` starts it and reads the result. The cases of one test function count as one test.
"""

import importlib
import json
import os
import pkgutil
import time
from collections import defaultdict
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest
from coverage import Coverage

import mythos


def import_all_of_mythos():
    """Otherwise the first test that needs a module would be charged with its import, and credited with its lines."""
    for module in pkgutil.walk_packages(mythos.__path__, "mythos."):
        if not module.name.endswith("__main__"):
            with suppress(ImportError):
                importlib.import_module(module.name)


def name_of_test(node_id):
    return node_id.partition("[")[0]


def name_of_fixture(definition, node):
    """Name one set-up of a fixture: the whole run shares that of a session, and one file shares any other."""
    owner = definition.func.__module__ if definition.scope == "session" else node.nodeid.partition("::")[0]
    return f"{owner} {definition.argname}"


class Meter:
    def __init__(self, folder):
        self.folder = folder
        self.coverage = Coverage(data_file=None, source=mythos.__path__, config_file=False)
        self.seconds = defaultdict(float)
        self.tests = defaultdict(lambda: {"cases": 0, "fixtures": set(), "is_attack": False})
        self.running = []
        self.context = None

    def credit_lines_to(self, name):
        if name != self.context:
            self.coverage.switch_context(name)
            self.context = name

    @contextmanager
    def measure(self, name):
        """Count the block for `name` alone, and not for the test or fixture inside which it runs."""
        self.credit_lines_to(name)
        self.running.append(name)
        start = time.perf_counter()
        try:
            yield
        finally:
            seconds = time.perf_counter() - start
            self.seconds[self.running.pop()] += seconds
            if self.running:
                self.seconds[self.running[-1]] -= seconds
                self.credit_lines_to(self.running[-1])

    def pytest_collection_finish(self):
        import_all_of_mythos()
        self.coverage.start()

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef, request):
        if fixturedef.scope == "function":
            return (yield)

        with self.measure(name_of_fixture(fixturedef, request.node)):
            return (yield)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item):
        with self.measure(name_of_test(item.nodeid)):
            return (yield)

    def pytest_runtest_makereport(self, item, call):
        if call.when != "call" or call.excinfo:
            return

        definitions = item._request._fixture_defs.values()
        test = self.tests[name_of_test(item.nodeid)]
        test["cases"] += 1
        test["fixtures"] |= {name_of_fixture(each, item) for each in definitions if each.scope != "function"}
        test["is_attack"] |= item.get_closest_marker("attack") is not None

    def pytest_sessionfinish(self):
        self.coverage.stop()
        data = self.coverage.get_data()

        lines = defaultdict(lambda: defaultdict(list))
        for path in data.measured_files():
            file = os.path.relpath(path, mythos.__path__[0])
            for line, names in data.contexts_by_lineno(path).items():
                for name in names:
                    lines[name][file].append(line)

        result = {"tests": self.tests, "seconds": self.seconds, "lines": lines}
        (self.folder / f"{os.getpid()}.json").write_text(json.dumps(result, default=sorted))


def pytest_addoption(parser):
    parser.addoption("--measurements", type=Path, metavar="FOLDER", help="where each worker writes its own")


def pytest_configure(config):
    if hasattr(config, "workerinput"):
        config.pluginmanager.register(Meter(config.getoption("--measurements")))
