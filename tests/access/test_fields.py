"""Every name that a list shows finds its entry, whatever stands beside it on either side."""

import pytest

from mythos.access.identity.claims import read_csv
from mythos.access.identity.scim import PERSON_TEXT, person_of
from mythos.access.screening.watchlist import read_lists
from mythos.errors import AccessError
from mythos.units import Instant

pytest.importorskip("rapidfuzz")
NOW = Instant.parse("2026-12-26T00:00:00Z")
FIELDS = {
    "Adam Roe; Adem Rowe b) Ivo Quill; Tam Pike": ["Adam Roe", "Adem Rowe", "Ivo Quill", "Tam Pike"],
    "جبهة المثال (the Example Front; Jabhat al-Mithal (JAM); Mithal": ["Jabhat al-Mithal", "JAM", "Mithal"],
    "Orbit Works Group (OWG)": ["Orbit Works Group", "OWG"],
    "Umar Zed (original script: Умар Зед)": ["Umar Zed", "Умар Зед"],
    "Lena Voss, born 1 Jan. 1953 (passport no. 1, issued 2014)": ["Lena Voss"],
    "HARAKAT EXAMPLE / HEX": ["Harakat Example", "HEX"],
    "7734": ["7734"],
    "Northwind Metals LLC": [
        "Tea Trade Ltd c/o Northwind Metals LLC",
        "Tea Trade Holdings of Ceylon Ltd, Attn: Nortwind Metals",
        "Northwind Metals LLC <sales@mail.example.com> buyer of record for spare parts",
        "Northwind Metals, 12 Harbour Road, Jebel Ali Free Zone, Dubai",
        "Suite 4 Harbour Tower Northwind Metals LLC Jebel Ali Free Zone Dubai",
    ],
}


def found(files, name):
    from mythos.access.screening.match import Screen

    return {hit.entry.id for hit in Screen(read_lists(files)).search(name)}


def un(field):
    entity = (
        f"<ENTITY><DATAID>1</DATAID><ENTITY_ALIAS><ALIAS_NAME>{field}</ALIAS_NAME></ENTITY_ALIAS></ENTITY>"
    )
    return [("un.xml", f"<CONSOLIDATED_LIST>{entity}</CONSOLIDATED_LIST>".encode())]


@pytest.mark.parametrize(
    ("field", "name"), [(f, name) for f, names in FIELDS.items() for name in (f, *names)]
)
def test_a_name_finds_its_entry(field, name):
    assert found(un(field), name) == {"1"}


def test_a_note_or_an_address_finds_nobody():
    assert found(un("Example Foundation (Hong Kong)"), "Tea Trade Ltd, 1 Quay Road, Hong Kong") == set()


def test_a_table_of_people_may_have_further_columns_but_no_misspelt_one():
    [person] = read_csv(b"id,citizenships,department\nu1,JP,Sales\n", tenant="acme", now=NOW, days=1)
    assert person.facts.citizenships == ("JP",)
    with pytest.raises(AccessError, match="verified_untill"):
        read_csv(b"id,verified_untill\nu1,2026-12-27T00:00:00Z\n", tenant="acme", now=NOW, days=9)


@pytest.mark.parametrize("cleared", [None, "", " ", "unknown", "Unknown", ["unknown"]])
def test_a_fact_that_the_directory_clears_is_unknown(cleared):
    facts = {
        "permanent_residencies": cleared,
        "located_in": cleared,
        "verified_until": "2026-12-27T00:00:00.0000000Z",
    }
    person = person_of({PERSON_TEXT: facts}, "acme/u1", {}, NOW.plus(9e5))
    assert (person.facts.permanent_residencies, person.facts.located_in) == (None, None)
    assert person.verified_until == NOW.plus(86_400)
