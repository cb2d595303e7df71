"""What a recipe learns from a model's files."""

import json

import pytest

from mythos.errors import InputError
from mythos.operations.cell import describe_model


def test_a_template_in_its_own_file_overrides_the_tokenizers(tmp_path):
    (tmp_path / "config.json").write_text("{}")
    (tmp_path / "tokenizer_config.json").write_text(json.dumps({"chat_template": "{{ tools }}"}))
    assert describe_model(tmp_path).takes_tools

    (tmp_path / "chat_template.jinja").write_text("{{ messages }}")
    described = describe_model(tmp_path, adapter=True)
    assert (described.takes_tools, described.reasons, described.adapter) == (False, False, True)

    (tmp_path / "config.json").write_text("1")
    with pytest.raises(InputError, match=r"config\.json"):
        describe_model(tmp_path)
