"""Every list format, in the layout of the published files and with placeholder names."""

import contextlib
import random

import pytest
from tests.access.lists import read_list

from mythos.access.screening.watchlist import read_lists
from mythos.errors import AccessError

NAMES = ("John Q DOE", "Richard Roe")
SDN = (
    '7,"John Q DOE","individual","SDGT",'
    + "-0- ," * 7
    + """"DOB 1970; citizen Cuba; a.k.a. 'Richard Roe'."\r\n\x1a"""
)
JAPAN = (
    "区分,番号,氏名（日本語）,氏名（英語）,別名・別称（日本語）,別名・別称（英語）,旧称（日本語）,旧称（英語）,"
    "確定に十分でない別名（日本語）,確定に十分でない別名（英語）,生年月日,国籍（英語）,その他の情報\n"
)
LISTS = {
    "OFAC csv": SDN,
    "OFAC xml": """<?xml version="1.0" standalone="yes"?><sdnList xmlns="http://tempuri.org/sdnList.xsd">
        <sdnEntry><uid>7</uid><firstName>John Q</firstName><lastName>DOE</lastName>
        <akaList><aka><uid>9</uid><lastName>Roe</lastName><firstName>Richard</firstName></aka></akaList>
        <addressList><address><country>Peru</country></address></addressList>
        <citizenshipList><citizenship><country>Cuba</country></citizenship></citizenshipList>
        <dateOfBirthList><dateOfBirthItem><dateOfBirth>1970</dateOfBirth></dateOfBirthItem></dateOfBirthList>
        </sdnEntry></sdnList>""",
    "EU xml": """<?xml version="1.0" encoding="UTF-8"?><export xmlns="http://eu.europa.ec/fpi/fsd/export">
        <sanctionEntity logicalId="7"><nameAlias wholeName="John Q DOE" logicalId="1"/>
        <nameAlias firstName="Richard" lastName="Roe" wholeName=""/><citizenship countryIso2Code="CU"/>
        <citizenship countryIso2Code="00"/><birthdate year="1970"/></sanctionEntity></export>""",
    "UK xml": """<Designations><DateGenerated>07/09/2026</DateGenerated><Designation><UniqueID>7</UniqueID>
        <Names><Name><Name1> John</Name1><Name2>Q</Name2><Name6>DOE</Name6><NameType>Primary Name</NameType></Name></Names>
        <NonLatinNames><NonLatinName><NameNonLatinScript>Richard Roe </NameNonLatinScript></NonLatinName></NonLatinNames>
        <IndividualDetails><Individual><DOBs><DOB>1970</DOB></DOBs>
        <Nationalities><Nationality>Cuba</Nationality></Nationalities></Individual></IndividualDetails>
        </Designation></Designations>""",
    "UK csv": "Report Date: 08-Oct-2026\n"
    "Unique ID,OFSI Group ID,Name 6,Name 1,Name 2,Name non-latin script,D.O.B,Nationality(/ies)\n"
    "7,1,DOE,John,Q,,1970,Cuba\n7,1,,,,Richard Roe,1970,Cuba\n",
    "OFSI csv": "Last Updated,27/04/2020\nName 6,Name 1,Name 2,DOB,Nationality,Group ID\n"
    "DOE,John,Q,1970,Cuba,7\nRoe,Richard,,,,7\n",
    "UN xml": """<CONSOLIDATED_LIST><INDIVIDUALS><INDIVIDUAL><DATAID>7</DATAID><FIRST_NAME>John</FIRST_NAME>
        <SECOND_NAME>Q</SECOND_NAME><THIRD_NAME>DOE</THIRD_NAME><NATIONALITY><VALUE>Cuba</VALUE></NATIONALITY>
        <INDIVIDUAL_ALIAS><ALIAS_NAME>Richard Roe</ALIAS_NAME></INDIVIDUAL_ALIAS>
        <INDIVIDUAL_DATE_OF_BIRTH><YEAR>1970</YEAR></INDIVIDUAL_DATE_OF_BIRTH>
        </INDIVIDUAL></INDIVIDUALS></CONSOLIDATED_LIST>""",
    "Japan MOF csv": JAPAN + "2,7,,John Q DOE,,,,Richard Roe (DOB: 1960; 1963),,,１９７０,Cuba,\n",
    "OpenSanctions csv": '"id","schema","name","aliases","birth_date","countries"\n'
    '"7","Person","John Q DOE","John Q DOE;""Richard Roe""","1970","cu"\n',
    "SDN csv": "_id,source,name,alt_names,citizenships,dates_of_birth\n"
    "7,SDN,John Q DOE,,CU,1970\n7,SDN,John Q DOE,Richard Roe,CU,1970\n",
}


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("kind", LISTS)
def test_every_format_gives_the_same_entry(kind, encoding):
    [entry] = read_list(LISTS[kind].encode(encoding)).entries
    assert (entry.key, entry.names, entry.born) == ((kind[:-4], "7"), NAMES, ("1970",))
    assert [country[:2].upper() for country in entry.countries] == ["CU"]
    [changed] = read_list(LISTS[kind].replace("Roe", "Poe").encode()).entries
    assert changed.version != entry.version


def test_ofac_has_its_aliases_in_a_second_file():
    files = [("sdn", SDN.encode()), ("alt", '7,1,"aka","DOÉ, Jean",-0- \r\n\x1a'.encode("cp1252"))]
    both = read_lists(files)
    assert (both.entries[0].names, both.warnings) == ((*NAMES, "DOÉ, Jean"), ())
    assert both.digest == read_lists(files[::-1]).digest
    assert all(read_lists([file]).warnings for file in files)


@pytest.mark.parametrize("encoding", ["utf-8", "cp932"])
def test_japan_has_notes_among_names_and_names_among_notes(encoding):
    row = "2,7,ジョン・ドウ,,ロウ（生年月日1960； 1963）； ポウ,Acme (Asia) Ltd,,,,,,,(original scipt: Джон Доу)備考"
    [entry] = read_list((JAPAN + row).encode(encoding)).entries
    assert entry.names == ("ジョン・ドウ", "Acme (Asia) Ltd", "ロウ", "ポウ", "Джон Доу")


def test_no_alias_is_dropped_however_many_there_are():
    aliases = ";".join(f"alias {number}" for number in range(20_000))
    assert len(read_list(f"id,schema,name,aliases\n1,Person,a,{aliases}".encode()).entries[0].names) == 20_001


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (LISTS["EU xml"][:-5].encode(), "not well-formed"),
        (b'<!DOCTYPE export [<!ENTITY a "b">]><export/>', "DOCTYPE"),
        (b"<Sanctions/>", "not the advanced"),
        (b"<export/>", "no records"),
        (b"fileGenerationDate;Entity_LogicalId\n1;2", "use the XML"),
        (b"PK\x03\x04\xff", "workbook"),
        (SDN[:-1].encode() + b'8,"CUT",-0- ', "line 2"),
        (b"id,source,name,alt_names\n1,S,DOE,\n2,S,RO", "line 3 has the wrong number"),
        (b'{"total": 2, "results": [{"id": "7", "source": "X", "name": "DOE"}]}', "1 of the 2"),
        (
            LISTS["OFAC xml"].replace("<sdnEntry>", "<Record_Count>2</Record_Count><sdnEntry>").encode(),
            "1 of the 2",
        ),
        (b"id,source,name\n1,S,DOE, John", "more cells"),
        ("id,source,name\n1,S,Доу".encode("cp1251"), "not UTF-8"),
    ],
)
def test_a_file_that_cannot_be_read_is_refused_with_the_cause(data, message):
    with pytest.raises(AccessError, match=message):
        read_list(data)


@pytest.mark.parametrize("kind", LISTS)
def test_damage_raises_no_other_error(kind):
    rng = random.Random(kind)
    for _ in range(100):
        data = bytearray(LISTS[kind].encode())
        start = rng.randrange(len(data))
        data[start : start + rng.randrange(9)] = rng.choices(b'",;<>&\r\n\0(a', k=rng.randrange(3))
        with contextlib.suppress(AccessError):
            assert read_list(bytes(data)).entries


@pytest.mark.parametrize(
    "data",
    [
        b"id,source,name,Aliases\n7,X,John Q DOE,Richard Roe;",
        b'{"results": [{"id": "7", "source": "X", "name": "John Q DOE", "alt_names": "Richard Roe"}]}',
    ],
)
def test_aliases_in_a_handmade_list_are_kept(data):
    assert read_list(data).entries[0].names == NAMES


CONSOLIDATED = (
    "_id,source,name,source_list_url,ids\n"
    "1,Entity List (EL),John Q DOE,,\n2,Entity List (EL),Acme,,\n3,Specially Designated Nationals (SDN),Roe,,x\n"
)


@pytest.mark.parametrize("text", [*LISTS.values(), CONSOLIDATED], ids=[*LISTS, "consolidated"])
def test_a_list_that_is_cut_inside_a_row_is_refused_or_doubted(text):
    for end in range(1, len(text)):
        # Most CSV lists announce no total, so a cut between two rows shows only in the number of entries.
        if text[end - 1] != "\n" or text in {SDN, CONSOLIDATED}:
            with contextlib.suppress(AccessError):
                assert read_list(text[:end].encode()).warnings, text[:end]


def test_the_entries_that_were_read_are_counted_by_file_and_list():
    found = read_lists([("csl", CONSOLIDATED.encode()), ("uk", LISTS["UK csv"].encode())])
    assert found.warnings == ()
    assert found.counts == (
        ("csl", "Entity List (EL)", 2),
        ("csl", "Specially Designated Nationals (SDN)", 1),
        ("uk", "UK", 1),
    )


def test_a_list_with_as_many_entries_as_it_announces_is_complete():
    text = LISTS["OFAC xml"].replace("<sdnEntry>", "<Record_Count>1</Record_Count><sdnEntry>")

    assert len(read_list(text.encode()).entries) == 1


def test_two_columns_of_aliases_with_one_title_are_refused_because_one_would_be_lost():
    row = "\n1,S,John Doe,Richard Roe,Ivo Quill\n"
    with pytest.raises(AccessError, match="the column 'alias' twice"):
        read_list(f"id,source,name,Alias,Alias{row}".encode())

    [entry] = read_list(f"id,source,name,Alias 1,Alias 2{row}".encode()).entries
    assert entry.names == ("John Doe", "Richard Roe", "Ivo Quill")
    assert read_list(f"id,source,name,Note,Note{row}".encode()).entries
