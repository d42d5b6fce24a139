"""BullMQ and Bull run on Onceover as they do on Redis."""
import json
import os
import re
import subprocess
from pathlib import Path

import pytest

from attach.servers import onceoverd, rows
from kit.assertions import PATIENCE_S, contains, same
from kit.broker import ROOT

NODE_MODULES = Path(ROOT, "tests/attach/npm/node_modules")
SCRIPT_FOLDERS = [NODE_MODULES / "bullmq5/dist/cjs/scripts", NODE_MODULES / "bullmq6/dist/cjs/scripts", NODE_MODULES / "bull4/lib/scripts",
                  NODE_MODULES / "bull3/lib/commands", Path(ROOT, "crates/backend-bullmq/src")]
SCENARIOS = {
    "bullmq5": "order deduplication retries flows schedulers rateLimit stalled events maintenance",
    "bullmq6": "order deduplication retries flows schedulers rateLimit stalled events maintenance",
    "bull4": "bullOrder bullEvents bullLimits",
}


def run(library, url, scenarios):
    command = ["node", os.path.join(os.path.dirname(__file__), "scenarios.js"), library, url, *scenarios.split()]
    done = subprocess.run(command, capture_output=True, text=True, timeout=8 * PATIENCE_S, env={**os.environ, "NODE_PATH": str(NODE_MODULES)})
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


@pytest.mark.parametrize("folder", SCRIPT_FOLDERS, ids=lambda folder: str(folder.relative_to(ROOT)))
def test_scripts_use_only_what_is_supported(server, folder):
    files = [file for file in folder.rglob("*") if file.suffix in (".js", ".lua")]
    source = "\n".join(file.read_text(encoding="utf-8") for file in files)
    commands = {name.lower() for name in re.findall(r"""\b(?:rcall|redis\.p?call)\(\s*['"](\w+)""", source)}
    functions = set(re.findall(r"\b((?:redis|cjson|cmsgpack|bit|struct|table|string|math|os)\.\w+)\(", source))
    assert len(commands) > 20 and "redis.call" in functions, "the scripts were not found"
    with server.client() as client:
        same(commands - {name.decode() for name in client("COMMAND", "LIST")}, set())
        same([name for name in functions if client("EVAL", f"return type({name})", 0) != b"function"], [])


def test_the_manual_lists_every_command(server):
    table = Path(ROOT, "docs/redis-server.md").read_text(encoding="utf-8").split("| Group |")[1].split("\n\n")[0]
    with server.client() as client:
        same(sorted(re.findall(r"`([A-Z_]+)[ `]", table)), sorted(name.decode().upper() for name in client("COMMAND", "LIST")))


@pytest.mark.parametrize("library", SCENARIOS)
def test_programs_behave_as_on_redis(server, redis, library):
    same(run(library, server.redis_url, SCENARIOS[library]), run(library, redis.url, SCENARIOS[library]))
    with server.client() as client:
        same(client.info("unsupported_commands"), "")


@pytest.mark.parametrize("library", ["bullmq5", "bullmq6"])
def test_our_commands_explain_and_release_a_key(server, library):
    url = server.redis_url
    same([run(library, url, "addWithKey") for _ in range(2)], [{"addWithKey": "1"}] * 2)
    same([(queue["queue"], queue["counts"]["waiting"]) for queue in rows("queues", url)], [("addWithKey", 1)])
    same([key["key"] for key in rows("keys", url)], ["invoice-7"])
    _, answer, error = onceoverd("why", url, "--queue", "addWithKey", "invoice-7")
    contains(answer + error, "invoice-7", "waiting")
    code, _, error = onceoverd("release", url, "--queue", "addWithKey", "invoice-7", "--yes")
    same((code, error if code else ""), (0, ""))
    same(rows("keys", url), [])
    same(run(library, url, "addWithKey"), {"addWithKey": "3"})
