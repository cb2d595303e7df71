"""An analyst's report is read as prose, named queries, and the slots that bind one to the other."""

import pytest

from mythos.errors import InputError
from mythos.synthesis.reports.prose import MARKER, Definition, Prose, Shown, Span, read_prose

QUERY = "```SQL Orders\nSELECT 1;\n```\n"


def test_each_block_becomes_its_entry():
    text = f"{MARKER}\n## 売上\n\n合計は\n**{{{{orders.total}}}}**\n\n{{{{ORDERS}}}}\n\n1. *a*\n\n> b\n> c\n\n{QUERY}"

    assert read_prose(text) == [
        Prose("heading", ((Span("text", "売上"),),), 2),
        Prose("paragraph", ((Span("text", "合計は"), Span("slot", "orders.total", is_bold=True)),)),
        Shown("orders"),
        Prose("numbered", ((Span("text", "a", is_italic=True),),)),
        Definition("quotation", "", "b c"),
        Definition("sql", "Orders", "SELECT 1"),
    ]


@pytest.mark.parametrize(
    ("text", "says"),
    [
        ("Only words.", "needs queries"),
        ("<!--\n-->\n```sql\nSELECT 1\n```", "line 3"),
        (QUERY + QUERY.lower(), "one name"),
        (QUERY + "{{other}}", "no block has"),
        (QUERY + "It is {{other.total}}.", "no block has"),
    ],
)
def test_every_query_has_one_name_and_every_slot_a_query(text, says):
    with pytest.raises(InputError, match=says):
        read_prose(text)
