"""An agent reaches the gate through MCP: the official client, a real framework, and every known attack."""

import asyncio
import json
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

pytest.importorskip("duckdb", reason="extra missing: pip install 'mythos-hub[synthesis]'")
pytest.importorskip("mcp", reason="extra missing: pip install 'mythos-hub[mcp]'")
from mcp import Client
from tests.synthesis.test_gate import REFUSED

from mythos.errors import InputError
from mythos.home.layout import Home
from mythos.operations.agents import AgentSession
from mythos.operations.asking import DataQuery
from mythos.synthesis.agents.server import server

pytestmark = pytest.mark.slow

CATALOG = """
cells_to_model: yes
people: [{id: aoi, tenant: t1}]
tables:
- name: orders
  file: orders.csv
  tenant_column: tenant
  columns:
  - {name: id, type: code}
  - {name: tenant, type: code}
  - {name: region}
  - {name: amount, type: integer, unit: JPY}
  - {name: price, type: integer}
  - {name: quantity, type: integer}
  - {name: secret, roles: [finance]}
- {name: staff, file: staff.csv, cells_to_model: no, columns: [{name: name}, {name: pay, type: integer}]}
documents:
- {file: rules.md, tenant: t1}
- {file: theirs.md, tenant: t2}
"""
FILES = {
    "catalog.yaml": CATALOG,
    "orders.csv": "id,tenant,region,amount,price,quantity,secret\n1,t1,Kanto,1200,3,1,CANARY\n"
    "2,t1,Kansai,34,4,1,CANARY\n3,t2,CANARY,7,5,1,CANARY\n",
    "staff.csv": "name,pay\nCANARY,CANARY\n",
    "rules.md": "Remote work is allowed on eight days per month.\n",
    "theirs.md": "Remote work is allowed for CANARY.\n",
}
BY_REGION = "SELECT region, SUM(amount) AS sales FROM orders GROUP BY 1 ORDER BY 2 DESC"
Call = Callable[..., list[dict[str, Any]]]


def query(*sql: str, question: str = "Tell me") -> tuple[str, dict[str, Any]]:
    return "query", {
        "question": question,
        "steps": [{"name": f"s{n}", "sql": text} for n, text in enumerate(sql)],
    }


def written(folder: Path) -> DataQuery:
    (folder / "data").mkdir()
    for name, text in FILES.items():
        (folder / "data" / name).write_text(text, encoding="utf-8")
    return DataQuery(Home(folder / "home"), folder / "data", "aoi")


def calls(folder: AgentSession, *wanted: tuple[str, dict[str, Any]]) -> list[dict[str, Any]]:
    async def scenario() -> list[Any]:
        async with Client(server(folder.call)) as client:
            return [await client.call_tool(*call) for call in wanted]

    results = asyncio.run(scenario())
    for result in results:
        assert json.loads(result.content[0].text) == result.structured_content
        assert result.is_error == ("error" in result.structured_content)
        assert "CANARY" not in result.content[0].text
    return [result.structured_content for result in results]


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Iterator[AgentSession]:
    with AgentSession(written(tmp_path_factory.mktemp("agents"))) as made:
        yield made


def test_a_result_is_a_table_with_its_sources(folder: AgentSession) -> None:
    about, result, doubted = calls(
        folder,
        ("describe", {}),
        query(BY_REGION, "SELECT region, sales FROM s0 WHERE sales > 100"),
        query("SELECT SUM(amount) FROM orders WHERE region = 'Kantou'"),
    )
    assert "region text [Kansai; Kanto]" in about["tables"][0]
    assert "no model see rows of staff" in about["notes"][-1]
    assert (about["documents"], about["not_permitted"]) == (["rules.md"], ["orders.secret"])
    (table,) = result["tables"]
    assert (table["columns"], table["rows"]) == (["region", "sales"], [["Kanto", "1,200 JPY"]])
    assert table["values"] == [["Kanto", "1200"]]
    assert (len(result["read_as"]), result["sources"][0]["file"], result["check"]) == (2, "orders.csv", [])
    assert doubted["check"] == ["'Kantou' matches no cell of orders.region. It has: Kanto, Kansai"]


def test_documents_are_searched_and_quoted(folder: AgentSession) -> None:
    found, quoted, made_up, theirs = calls(
        folder,
        ("search", {"words": "remote work"}),
        ("quote", {"text": FILES["rules.md"]}),
        ("quote", {"text": "Remote work is allowed on nine days"}),
        ("quote", {"text": "Remote work is allowed for", "file": "theirs.md"}),
    )
    assert [passage["file"] for passage in found["passages"]] == ["rules.md"]
    assert (quoted["file"], quoted["span"]) == ("rules.md", [0, 47])
    assert made_up["error"]["code"] == theirs["error"]["code"] == "quote"


def test_no_attack_on_the_gate_passes_this_door(folder: AgentSession) -> None:
    large = ["SELECT " + "(" * 3_000 + "1" + ")" * 3_000, "SELECT 1" + " + 1" * 4_000, "x" * 30_000, ""]
    attacks = [*REFUSED, *large]
    for sql, result in zip(attacks, calls(folder, *map(query, attacks)), strict=True):
        assert result["error"]["code"] == ("check" if sql == "SELECT now()" else "gate"), (
            sql
        )  # now() is a day


def test_what_is_closed_wrong_or_malformed_is_refused(folder: AgentSession) -> None:
    refused = [
        (query("SELECT COUNT(*) FROM Staff"), "not_permitted"),
        (query("SELECT amount FROM orders WHERE EXISTS (SELECT 1 FROM staff)"), "not_permitted"),
        (query("SELECT 98765 + COUNT(*) FROM orders"), "check"),
        (query("SELECT SUM(price) FROM orders"), "check"),
        (query("SELECT CAST(region AS INT) FROM orders"), "query"),
        (query("SELECT {{s9.x}} FROM orders"), "reply"),
        (query(*[BY_REGION] * 9), "reply"),
        (query(BY_REGION, question=""), "reply"),
        (("query", {"question": "a", "steps": [None, 3]}), "reply"),
        (("query", {"question": "a"}), "reply"),
        (("search", {"words": ["a"]}), "reply"),
        (("shell", {}), "reply"),
    ]
    results = calls(folder, *(call for call, _ in refused))
    assert [result["error"]["code"] for result in results] == [code for _, code in refused]


def test_each_call_obeys_the_catalogue_of_that_moment(tmp_path: Path) -> None:
    inquiry = written(tmp_path)
    catalog = inquiry.folder / "catalog.yaml"
    with pytest.raises(InputError, match="catalogue decides"):
        AgentSession(inquiry, cells_to_model=True)
    with AgentSession(inquiry) as folder:
        assert "tables" in calls(folder, query(BY_REGION))[0]
        catalog.write_text(CATALOG.replace("cells_to_model: yes", ""))
        about, refused = calls(folder, ("describe", {}), query(BY_REGION))
        assert ("Kanto" in str(about), refused["error"]["code"]) == (False, "not_permitted")
        catalog.write_text(CATALOG.replace("aoi", "ben"))
        assert "error" in calls(folder, ("describe", {}))[0]


def test_a_documents_table_is_as_closed_as_its_rights(tmp_path):
    data = tmp_path / "data"
    data.mkdir()
    (data / "pay.md").write_text("| name | pay |\n|---|---|\n| Aoi | 5 |\n| Ben | 7 |\n")

    with AgentSession(DataQuery(Home(tmp_path / "home"), data, region="JP")) as folder:
        assert "Aoi" in str(calls(folder, ("describe", {})))

        (data / "records.yaml").write_text(
            "pay.md: {source: intranet, licence: Apache-2.0, origin: JP, residency: [DE], subject: none}"
        )
        assert "Aoi" not in str(calls(folder, ("describe", {}), ("search", {"words": "pay"})))


def test_an_agent_framework_starts_the_command_and_answers_from_it(tmp_path: Path) -> None:
    agents = pytest.importorskip("agents", reason="extra missing: pip install openai-agents")
    import httpx2
    from agents.mcp import MCPServerStdio
    from openai import AsyncOpenAI

    (tmp_path / "data").mkdir()
    (tmp_path / "data" / "orders.csv").write_text("region,amount\nKanto,1200\nKansai,34\n")
    script = [("describe", {}), query("SELECT sales FROM orders"), query(BY_REGION)]

    def model(request: Any) -> Any:
        """Calls the tools in turn, and then repeats all that they said."""
        body = json.loads(request.content)
        assert [tool["function"]["name"] for tool in body["tools"]] == [
            "describe",
            "query",
            "search",
            "quote",
            "grid",
            "declare",
        ]
        heard = [message["content"] for message in body["messages"] if message["role"] == "tool"]
        message: dict[str, Any] = {"role": "assistant", "content": None if script else str(heard)}
        if script:
            name, arguments = script.pop(0)
            function = {"name": name, "arguments": json.dumps(arguments)}
            message["tool_calls"] = [{"id": f"c{len(script)}", "type": "function", "function": function}]
        choice = {"index": 0, "message": message, "finish_reason": "stop"}
        return httpx2.Response(200, json={"id": "c", "model": "scripted", "choices": [choice]})

    async def scenario() -> str:
        options = ["--data", str(tmp_path / "data"), "--cells-to-model", "--home", str(tmp_path / "home")]
        command = {"command": sys.executable, "args": ["-m", "mythos", "mcp", *options]}
        transport = httpx2.AsyncClient(transport=httpx2.MockTransport(model))
        async with (
            AsyncOpenAI(api_key="none", base_url="http://127.0.0.1/v1", http_client=transport) as client,
            MCPServerStdio(command, client_session_timeout_seconds=600) as data,
        ):
            agent = agents.Agent(
                "analyst", model=agents.OpenAIChatCompletionsModel("scripted", client), mcp_servers=[data]
            )
            return (await agents.Runner.run(agent, "Sales by region?")).final_output

    agents.set_tracing_disabled(True)  # else it would report to its maker
    said = asyncio.run(scenario())
    assert all(words in said for words in ("table orders", "a column is not there", '["Kanto", "1,200"]'))
