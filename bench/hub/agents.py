"""Codex CLI, opencode, the Vercel AI SDK and OpenAI's Python client finish a task of three turns against a scripted model.

    npm install --prefix CLIENTS @openai/codex opencode-ai ai @ai-sdk/openai @ai-sdk/anthropic zod
    python bench/hub/agents.py CLIENTS [--only NAME] [--record tests/hub/agents]

The model reasons and runs a command, twice, then answers. A client passes if both results and both thoughts
came back to the model, and it printed the answer. The clients have their defaults, but for updates, telemetry
and downloads. `--record` keeps their requests for the tests, with long texts and this machine's paths replaced.
"""

from __future__ import annotations

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).parents[2]))

from tests.hub.operated import USAGE, delta
from tests.hub.relayed import Relayed, call, relayed

from mythos.hub.protocol.dialects import Dialect

CODEX = """
model = "m"
model_provider = "mythos"
check_for_update_on_startup = false
analytics.enabled = false
feedback.enabled = false
otel = {{exporter = "none", trace_exporter = "none", metrics_exporter = "none"}}
features = {{plugins = false, remote_plugin = false, daemon_updates = false, in_app_updates = false}}
model_providers.mythos = {{name = "Mythos", base_url = "{url}/v1", env_key = "MYTHOS_KEY"}}
"""
OPENCODE_OFF = ("AUTOUPDATE", "MODELS_FETCH", "LSP_DOWNLOAD", "DEFAULT_PLUGINS")
SDK = """
import { streamText, tool, stepCountIs } from "ai";
import { createOpenAI } from "@ai-sdk/openai";
import { createAnthropic } from "@ai-sdk/anthropic";
import { z } from "zod";
const settings = { baseURL: process.env.HUB + "/v1", apiKey: process.env.MYTHOS_KEY };
const model = (process.argv[1] === "anthropic" ? createAnthropic : createOpenAI)(settings)("m");
const execute = async ({ command }) => "result-" + command.at(-1);
const bash = tool({ inputSchema: z.object({ command: z.string() }), execute });
const providerOptions = { openai: { store: false } };
const result = streamText({ model, prompt: "Go.", tools: { bash }, stopWhen: stepCountIs(5), providerOptions });
console.log(await result.text);
"""
PYTHON = """
import json, os, openai
client = openai.OpenAI(base_url=os.environ["HUB"] + "/v1", api_key=os.environ["MYTHOS_KEY"])
tools = [{"type": "function", "function": {"name": "bash", "parameters": {"type": "object"}}}]
messages = [{"role": "user", "content": "Go."}]
while True:
    message = client.chat.completions.create(model="m", messages=messages, tools=tools).choices[0].message
    if not message.tool_calls:
        break
    call = message.tool_calls[0]
    result = "result-" + json.loads(call.function.arguments)["command"][-1]
    messages += [message, {"role": "tool", "tool_call_id": call.id, "content": result}]
print(message.content)
"""


def model(request: dict[str, Any]) -> list[Any]:
    """Think, and run a command until two have been run."""
    tools = {tool["function"]["name"] for tool in request.get("tools", ())}
    turn = sum(message["role"] == "tool" for message in request["messages"])
    thought = [delta(reasoning_content="thought-"), delta(reasoning_content=str(turn))]
    if turn == 2 or not tools:
        return [*thought, delta(content="All "), delta(content="done."), delta("stop"), USAGE]
    command = f"printf result-%s {turn}"
    name, arguments = ("bash", {"command": command, "description": "Print"})
    if "exec_command" in tools:
        name, arguments = "exec_command", {"cmd": command}
    written = json.dumps(arguments)
    calls = [call(0, name, written[:5], id=f"call_{turn}"), call(0, None, written[5:])]
    return [*thought, *calls, delta("tool_calls"), USAGE]


def commands(hub: Relayed, clients: Path, home: Path) -> dict[str, tuple[list[Any], dict[str, str]]]:
    """Configure each client, and return its command and its environment."""
    (home / ".codex").mkdir()
    (home / ".codex/config.toml").write_text(CODEX.format(url=hub.url))
    options = {"baseURL": f"{hub.url}/v1", "apiKey": "{env:MYTHOS_KEY}"}
    provider = {"npm": "@ai-sdk/openai-compatible", "options": options, "models": {"m": {}}}
    config = {"provider": {"mythos": provider}, "model": "mythos/m", "share": "disabled"}
    opencode = {f"OPENCODE_DISABLE_{name}": "1" for name in OPENCODE_OFF}
    opencode |= {"OPENCODE_CONFIG_CONTENT": json.dumps(config), "npm_config_offline": "true"}
    modules = clients / "node_modules"
    (home / "node_modules").symlink_to(modules)
    node = ["node", "--input-type=module", "-e", SDK]
    return {
        "codex": ([modules / ".bin/codex", "exec", "--skip-git-repo-check", "Go."], {}),
        "opencode": ([modules / "opencode-linux-x64/bin/opencode", "run", "--pure", "Go."], opencode),
        "ai-sdk-openai": ([*node, "openai"], {}),
        "ai-sdk-anthropic": ([*node, "anthropic"], {}),
        "openai-python": ([sys.executable, "-c", PYTHON], {}),
    }


def shortened(value: Any) -> Any:
    """Keep the shape of a request, and none of its prose."""
    if isinstance(value, dict):
        return {
            key: "text" if key == "description" and isinstance(item, str) else shortened(item)
            for key, item in value.items()
        }
    if isinstance(value, list):
        return [shortened(item) for item in value]
    if isinstance(value, str) and (len(value) > 80 or "/tmp" in value):
        return " ".join(re.findall(r"result-\d", value)) or "text"
    return value


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("clients", type=Path)
    parser.add_argument("--record", type=Path)
    parser.add_argument("--only", metavar="NAME", help="run one client")
    arguments, failed = parser.parse_args(), 0
    sent: list[dict[str, Any]] = []
    parse = Dialect.parse

    def recording(dialect: Dialect, intake: Any) -> Any:
        sent.append({"path": dialect.path, "body": shortened(json.loads(intake.raw))})
        return parse(dialect, intake)

    Dialect.parse = recording
    with tempfile.TemporaryDirectory() as folder, relayed(Path(folder)) as hub:
        (home := Path(folder, "home")).mkdir()
        hub.server.script = model
        common = {"PATH": os.environ["PATH"], "HOME": str(home), "HUB": hub.url, "MYTHOS_KEY": hub.key}
        for name, (command, more) in commands(hub, arguments.clients.absolute(), home).items():
            if arguments.only not in {None, name}:
                continue
            sent.clear()
            done = subprocess.run(
                command,
                env=common | more,
                cwd=home,
                input="",
                capture_output=True,
                text=True,
                timeout=300,
                check=False,
            )
            messages = hub.server.got[-1]["messages"] if sent and hub.server.got else []
            results = [m["content"] for m in messages if m["role"] == "tool"]
            thoughts = [m.get("reasoning_content") for m in messages if m["role"] == "assistant"]
            passed = thoughts == ["thought-0", "thought-1"] and "All done." in done.stdout
            passed &= all(f"result-{turn}" in result for turn, result in enumerate(results))
            print(
                f"{name:18} {'finished' if passed else f'FAILED {thoughts} {results} {done.stderr[-1500:]}'}"
            )
            failed += not passed
            if passed and arguments.record:
                (arguments.record / f"{name}.json").write_text(json.dumps(sent[-1]) + "\n")
    return failed


if __name__ == "__main__":
    sys.exit(main())
