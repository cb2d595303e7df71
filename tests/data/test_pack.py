"""Rules as dated data: every file is read whole or the pack is refused; an adoption is of exact bytes."""

import shutil
from datetime import date

import pytest

from mythos.data import Adoption, read_adoption, read_pack, shipped
from mythos.data.pack import HERE
from mythos.errors import DataError
from mythos.regimes import pack as law


def test_the_shipped_pack_takes_law_as_the_regimes_have_it():
    rules = shipped()
    assert [one.id for one in rules.instruments] == sorted(one.id for one in rules.instruments)
    assert {"JP-APPI-28", "JP-DATA-30-4", "DATA-RESIDENCY"} <= {one.id for one in rules.instruments}
    assert rules.adoption is None
    assert all(clause.cite and clause.confidence for one in rules.instruments for clause in one.clauses)


def test_one_byte_changes_the_digest_and_ends_the_adoption(tmp_path):
    folder = tmp_path / "jp"
    shutil.copytree(HERE / "jp", folder)
    assert read_pack(folder).digest == shipped().digest
    path = folder / "residency.yaml"
    path.write_text(path.read_text() + "# a word\n")
    changed = read_pack(folder)
    assert changed.digest != shipped().digest
    with pytest.raises(DataError, match="adopt again"):
        changed.adopted(Adoption(str(shipped().digest), "Aoi Sato", date(2026, 11, 25)))


@pytest.mark.parametrize(
    "name", ["no-head", "law-unknown", "fact-unknown", "clause-without-cite", "id-twice"]
)
def test_a_wrong_pack_is_refused(root, name):
    with pytest.raises(DataError):
        read_pack(root / "tests" / "bad" / "data" / "packs" / name)


def test_a_wrong_adoption_is_refused(tmp_path):
    path = tmp_path / "adoption.yaml"
    for text in ("", "pack: x\nby: y\n", "pack: x\nby: y\non: 2026-13-01\n", "- a\n"):
        path.write_text(text)
        with pytest.raises(DataError):
            read_adoption(path)


def test_an_adoption_ends_only_when_law_that_the_pack_takes_changes(tmp_path, monkeypatch):
    released = "sha256:bd892065972ebb5a8c6c40b7381367cb6f618f6a6bf7151b991fb9fa34981a75"
    assert str(shipped().digest) == released
    assert law.digest_of(one.id for one in law.shipped().instruments), "every file is named after its id"
    monkeypatch.setattr(law, "HERE", shutil.copytree(law.HERE, tmp_path / "regimes"))
    for name, holds in (("us-ear-744.24", True), ("jp-appi-28", False)):
        with (law.HERE / "instruments" / f"{name}.yaml").open("a") as file:
            file.write("# changed\n")
        assert (str(read_pack(HERE / "jp").digest) == released) is holds


def test_an_adoption_of_other_rules_is_refused():
    with pytest.raises(DataError, match="adopt again"):
        shipped().adopted(Adoption("sha256:" + "0" * 64, "Aoi Sato", date(2026, 11, 25)))
