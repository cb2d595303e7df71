"""How names are taken out of lists and customer records, before any of them is compared."""

import json

import pytest
from tests.access.lists import read_list

from mythos.access.screening.fields import aliases_in, parties_in, runs_in
from mythos.access.screening.names import forms, rewritings, without_legal_form, without_titles
from mythos.access.screening.source import names_in
from mythos.access.screening.watchlist import read_lists
from mythos.errors import AccessError

METI = "Title\nNo.,Country or Region,Company or Organization,Also Known As\n"


@pytest.mark.parametrize(
    ("field", "names", "possible"),
    [
        ("Adam Roe; Adem Rowe b) Ivo Quill", ["Adam Roe", "Adem Rowe", "Ivo Quill"], "Adem Rowe"),
        ("Orbit Works (OWG, Kenya)", ["Orbit Works"], "Kenya"),
        ("Orbit (a.k.a. Comet; Star (S))", ["Comet", "Star", "Orbit"], "S"),
        ("Orbit (Comet", ["Orbit", "Comet"], "Comet"),
        ("Lena Voss, born 1 Jan. 1953", ["Lena Voss"], "Lena Voss"),
        ("HARAKAT / HEX", [], "HEX"),
    ],
)
def test_a_listed_field_is_split_into_names_and_what_may_be_a_note(field, names, possible):
    aliases, possible_names = aliases_in(field)

    assert aliases == names
    assert possible in possible_names


@pytest.mark.parametrize(
    ("field", "parties"),
    [
        ("Tea Ltd c/o North Metals", ["Tea Ltd", "North Metals"]),
        ("North Metals <sales@example.com>", ["North Metals"]),
        ("North Metals, 12 Harbour Road", ["North Metals"]),
        ("North, 12 Harbour Road", []),
        ("北金属、港区1丁目", ["北金属"]),
        ("North Metals, Inc", []),
    ],
)
def test_a_customers_name_is_parted_from_agents_and_addresses(field, parties):
    assert parties_in(field) == parties


def test_only_a_field_with_an_address_is_searched_by_its_runs_of_words():
    assert list(runs_in("North, Quay Road")) == ["North", "North Quay", "North Quay Road", "Quay Road"]
    assert list(runs_in("North Quay Metals")) == []


@pytest.mark.parametrize(
    ("cell", "is_one_name", "names"),
    [
        ("One\nTwo", False, ["One", "Two"]),
        ("One\nTwo", True, ["One Two", "One", "Two"]),
        ("One\n(Two)", True, ["One", "Two"]),
        ("・One ・Two\nMore", False, ["One", "Two More", "Two", "More"]),
        ("・アル・ノール", False, ["アル・ノール"]),
    ],
)
def test_a_line_without_a_bullet_is_read_as_a_name_and_as_the_rest_of_one(cell, is_one_name, names):
    assert names_in(cell, is_one_name=is_one_name) == names


@pytest.mark.parametrize(
    ("reduce", "name", "reduced"),
    [
        (without_legal_form, "ООО «Север» Ltd.", "Север"),
        (without_legal_form, "株式会社北", "北"),
        (without_legal_form, "Visa", ""),
        (without_titles, "Prof. Dr. Ann Roe, Jr.", "Ann Roe"),
        (without_titles, "Drake Missen", "Drake Missen"),
        (rewritings, "Omar al-Bashir", {"Omar Bashir", "Omar al Bashir"}),
        (rewritings, "Gorbatschow", {"gorbachov"}),
        (rewritings, "Walter Schmidt", set()),
        (forms, "J o h\u200b n", ("j o h n", "john")),
        (forms, "박한별", ("park hanbyeol", "bak hanbyeol")),
    ],
)
def test_a_name_is_also_read_as_others_write_it(reduce, name, reduced):
    assert reduce(name) == reduced


@pytest.mark.parametrize("delimiter", ",;\t")
def test_a_row_of_the_end_user_list_without_a_number_continues_the_one_above(delimiter):
    text = METI + '1,"国\nNorth",Orbit,"Comet\nStar"\n,,,Moon\n2,South,Quay,\n'

    entries = read_list(text.replace(",", delimiter).encode()).entries

    assert [(entry.id, entry.names, entry.countries) for entry in entries] == [
        ("1", ("Orbit", "Comet", "Star", "Moon"), ("North",)),
        ("2", ("Quay",), ("South",)),
    ]


def consolidated(*results, **more):
    return json.dumps({"results": [{"source": "EL", "id": "1"} | result for result in results]} | more)


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        (METI + "1,North,Orbit,\n3,South,Quay,\n", "does not continue"),
        (METI + "1,North,,Comet\n", "no name"),
        (METI + "1,North,Orbit\n", "too few cells"),
        (consolidated({"name": "A"}, total=2), "1 of the 2"),
        (consolidated({"name": "A"}, {"name": "B"}), "two records"),
        (consolidated({"name": "A", "id": ""}), "incomplete"),
        ("%PDF-1.7", "is a PDF"),
    ],
)
def test_a_list_of_which_a_part_may_be_missing_is_refused(text, cause):
    with pytest.raises(AccessError, match=cause):
        read_list(text.encode())


def test_an_entrys_version_covers_all_its_records_in_any_order():
    first = ("a", consolidated({"name": "A", "alt_names": ["B|C"], "country": "JP"}, total=1).encode())
    second = ("b", consolidated({"name": "A", "dates_of_birth": "1950;1951"}).encode())

    lists = [read_lists(files) for files in ([first, second], [second, first], [first], [second])]

    [entry] = lists[0].entries
    assert (entry.names, entry.countries, entry.born) == (("A", "B", "C"), ("JP",), ("1950", "1951"))
    for digests in ([read.digest for read in lists], [read.entries[0].version for read in lists]):
        assert (digests[0], len(set(digests))) == (digests[1], 3)


def test_ofacs_remarks_are_continued_by_its_comments_and_a_missing_file_is_told():
    row = '1,"ORBIT",' + "-0- ," * 9 + '"' + "x" * 983 + "; a.k.a. 'VIOLET\"\r\n\x1a"
    primary = ("SDN.CSV", row.encode())
    comments = ("SDN_COMMENTS.CSV", b'1," HE"\r\n1,"RON\'."\r\n\x1a')
    aliases = ("ALT.CSV", b'1,2,"aka","COMET",-0- \r\n\x1a')

    whole = read_lists([comments, primary, aliases])

    assert (whole.entries[0].names, whole.warnings) == (("ORBIT", "VIOLET HERON", "COMET"), ())
    assert ["SDN_COMMENTS" in warning for warning in read_lists([primary]).warnings] == [False, True]
    with pytest.raises(AccessError, match="a list that is missing"):
        read_lists([comments, aliases])
