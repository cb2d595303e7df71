"""Success means that the result is where it was asked for."""

import threading
from concurrent.futures import ThreadPoolExecutor

import click
import pytest
from tests.custody.test_copy import sealed
from tests.custody.world import NOW
from tests.waiting import wait_until

from mythos._base.disk import sole_writer
from mythos.cli import COMMANDS, cli
from mythos.custody.copy import copy
from mythos.custody.integrity import check
from mythos.custody.seal import finished, seal
from mythos.custody.sources import FolderSource
from mythos.errors import InputError
from mythos.weights import identify

ADDRESSES = ["s3://models/kimi", "https://example.org/m", "simplecache::gs://b/m", "host:/srv/m", "me@host:m"]


def parameters_of(command):
    yield from command.params
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in command.list_commands(context):
            yield from parameters_of(command.get_command(context, name))


@pytest.mark.parametrize("name", COMMANDS)
def test_no_path_of_any_command_takes_an_address(name):
    for parameter in parameters_of(cli.get_command(click.Context(cli), name)):
        if not isinstance(parameter.type, click.Path):
            continue

        for address in ADDRESSES:
            with pytest.raises(click.BadParameter, match="is an address"):
                parameter.type.convert(address, parameter, None)
        if not parameter.type.exists:
            assert parameter.type.convert("./s3://2026-01-01T10:00", parameter, None)


def test_a_second_seal_waits_and_spoils_nothing(tmp_path, caplog):
    sealed(tmp_path, "other")
    model, out = tmp_path / "model", tmp_path / "out"
    options = {"identity": identify(model), "release": 1, "now": NOW}

    with ThreadPoolExecutor(1) as pool:
        second = []

        def start_second(_keys):
            second.append(pool.submit(seal, model, out, keep=lambda _: None, **options))
            wait_until(lambda: "another command is writing" in caplog.text)

        seal(model, out, keep=start_second, **options)
        with pytest.raises(InputError, match="not empty"):
            second[0].result()

    assert check(out)[1] == ()
    assert sorted(path.name for path in tmp_path.iterdir()) == ["model", "other", "out"]


def test_copies_of_two_seals_into_one_folder_do_not_mix(tmp_path, caplog):
    first, other = sealed(tmp_path, "first"), sealed(tmp_path, "other", release=2)
    out = tmp_path / "out"

    with ThreadPoolExecutor(1) as pool:
        second = []

        def start_second(*_):
            if not second:
                second.append(pool.submit(copy, FolderSource(other), out))
                wait_until(lambda: "another command is writing" in caplog.text)

        copy(FolderSource(first), out, progress=start_second)
        with pytest.raises(InputError, match="another seal"):
            second[0].result()

    assert check(out)[1] == ()


def test_writers_exclude_each_other_under_any_name_of_the_place(tmp_path):
    (tmp_path / "link").symlink_to(tmp_path)
    names = [tmp_path / "out", tmp_path / "link" / "out", tmp_path / "link" / "link" / "out"]
    inside = threading.Lock()

    def write(number):
        with sole_writer(names[number % 3]):
            assert inside.acquire(blocking=False)
            (tmp_path / "out").mkdir(exist_ok=True)
            inside.release()

    with ThreadPoolExecutor(6) as pool:
        list(pool.map(write, range(120)))


def test_a_lock_inside_a_model_is_no_part_of_it(tmp_path):
    (tmp_path / "a.bin").write_bytes(b"weights")
    before = identify(tmp_path).root
    with sole_writer(tmp_path / "sealed"):
        assert identify(tmp_path).root == before


def test_a_seal_that_lacks_a_file_does_not_count_as_finished(tmp_path):
    out = sealed(tmp_path)
    weights = identify(tmp_path / "model").root
    assert finished(out, weights, 1)

    (out / "a.bin.sealed").unlink()
    with pytest.raises(InputError, match="is missing"):
        finished(out, weights, 1)
