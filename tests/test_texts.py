"""The catalogue has both languages throughout, and a template can print nothing that is not escaped and cleaned."""

import html
import re
from importlib.resources import files

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mythos.texts import TEXTS, clean
from mythos.texts.pages import environment

FILES = sorted(path.name[:-5] for path in files("mythos.texts").iterdir() if path.name.endswith(".yaml"))
SECTIONS = [name for name in FILES if name not in {"dossier", "law", "oversight"}]
SECTIONS += [f"{name}.{part}" for name in ("law", "oversight") for part in TEXTS[name]]
PAGES = environment("mythos.console")
WAYS = [
    "{{ text }}",
    "{{ [text] | join }}",
    "{{ '' ~ text }}",
    "{% set kept %}{{ text }}{% endset %}{{ kept }}",
    "{% macro inner(value) %}{{ value }}{% endmacro %}{{ [inner(text), ''] | join }}",
    "{{ Words('frame', 'en')('operator', name=text) | replace(', operator', '') }}",
]


@pytest.mark.parametrize("section", SECTIONS)
def test_every_sentence_has_both_languages_with_the_same_values(section):
    for key, said in TEXTS[section].items():
        assert set(said) == {"en", "ja"}, key
        assert sorted(re.findall(r"\{[a-z]+\}", said["en"])) == sorted(
            re.findall(r"\{[a-z]+\}", said["ja"])
        ), key


@pytest.mark.parametrize("way", WAYS)
@given(text=st.text(st.sampled_from("<>&\"'a \n\x00\u202e\u2066\u3000語"), max_size=12))
def test_what_a_template_prints_stays_text(way, text):
    printed = PAGES.from_string(way).render(text=text)
    assert not set(printed) & set("<>\"'\n\x00\u202e\u2066")
    assert html.unescape(printed) == clean(text)


def test_the_value_of_a_field_comes_back_as_it_was():
    assert PAGES.from_string("{{ text | verbatim }}").render(text='"\n\u200d') == "&#34;\n\u200d"


@pytest.mark.parametrize("package", ["mythos.console", "mythos.dossier"])
def test_no_template_switches_escaping_off(package):
    pages = environment(package)
    for name in pages.list_templates():
        assert not re.search(r"\|\s*safe\b|autoescape", pages.loader.get_source(pages, name)[0]), name
