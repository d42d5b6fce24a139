"""The MCP server as an assistant uses it: before its broker starts, with imprecise arguments, and with large results."""
import json
import re

import pytest

from kit.assertions import contains, same
from kit.broker import BARE_ENV, Broker
from kit.mcp import Mcp
from kit.ports import reserve_port


@pytest.fixture
def mcp(onceover_server):
    with Mcp("mcp", onceover_server.address(), "--allow-changes", env=BARE_ENV) as client:
        yield client


def succeeds(mcp, tool, **arguments):
    is_ok, text = mcp.call(tool, **arguments)
    assert is_ok, text
    return text


def fails(mcp, tool, **arguments):
    is_ok, text = mcp.call(tool, **arguments)
    assert not is_ok, text
    return text


def test_starts_first():
    """the server lists its tools while the broker is down, reports the outage, and connects once the broker runs"""
    port = reserve_port()
    with Mcp("mcp", "--port", str(port), env=BARE_ENV) as mcp:
        assert "explain_key" in mcp.tools()
        contains(fails(mcp, "list_queues"), str(port))
        with Broker(port=port):
            succeeds(mcp, "list_queues")
    same(mcp.process.returncode, 0)


def test_schemas(mcp):
    """each argument has one type and no format, and each tool has a title of its own"""
    for name, tool in mcp.tools().items():
        assert tool["title"].lower().replace(" ", "_") != name, name
        for argument in tool["inputSchema"]["properties"].values():
            assert isinstance(argument["type"], str) and "format" not in argument, (name, argument)


def test_arguments(onceover_server, mcp):
    """numbers, strings, null and objects are accepted where their meaning is clear"""
    onceover_server.add("7", jobId="42")
    contains(succeeds(mcp, "show_job", queue=7, id=42), "ship")
    contains(succeeds(mcp, "list_jobs", queue="7", limit="10", state=None, words=None, offset=0.0), "42 ship")
    succeeds(mcp, "list_keys", stuck=None, limit="")
    contains(succeeds(mcp, "list_keys", stuck="true"), "None found")
    job = onceover_server.add("replayed")
    succeeds(mcp, "replay_add", queue="replayed", id=job, data={"to": "zoe"})
    same(len(succeeds(mcp, "list_jobs", queue="replayed", words="zoe").splitlines()), 1)


def test_invalid_arguments(mcp):
    """unknown, missing and invalid arguments are named"""
    contains(fails(mcp, "list_jobs", status="failed"), 'Unknown argument "status"', "state", "words")
    contains(fails(mcp, "list_jobs", state="faild"), "waiting", "Did you mean failed?")
    contains(fails(mcp, "list_jobs", limit="many"), "limit must be a whole number")
    contains(fails(mcp, "show_job", queue="q", id=None), "id is missing")
    contains(fails(mcp, "show_job", queue="q", id=2.0**70), "id must be a string")


def test_size(onceover_server, mcp):
    """results stay under 50,000 characters, say what was cut, and lists continue at an offset"""
    jobs = {onceover_server.add("large", name=str(number), key=f"{number}" + '"' * 400, data={"text": '"' * 9_000}) for number in range(60)}
    for _ in range(30):
        onceover_server.log("large", min(jobs), '"' * 1_500)
    seen, offset = [], "0"
    while offset:
        text = succeeds(mcp, "list_adds", queue="large", limit=500, offset=offset)
        assert len(json.dumps(text, ensure_ascii=False)) < 49_000, len(text)
        contains(text, "Long values are truncated")
        seen += re.findall(r"job: ([\w-]+)", text)
        offset = "".join(re.findall(r"the others were cut.*offset: (\d+)", text))
    same(sorted(seen), sorted(jobs))
    for is_ok, text in (mcp.call("show_job", queue="large", id=min(jobs)), mcp.call("show_job", queue="large", id="x" * 60_000)):
        assert len(json.dumps(text, ensure_ascii=False)) < 49_000, (is_ok, len(text))
    contains(succeeds(mcp, "show_job", queue="large", id=min(jobs)), "characters were cut", "onceoverd jobs")


def exchange(mcp, line):
    print(line, file=mcp.process.stdin, flush=True)
    return json.loads(mcp.process.stdout.readline())


def message(method, **fields):
    return {"jsonrpc": "2.0", "method": method, **fields}


def test_invalid_messages(mcp):
    """each gets an error, and the session continues"""
    too_long = json.dumps(message("ping", id="long", params={"text": "x" * 2**24}))
    for line, expected in [('\n{"id": 7,', (None, -32700)), ("[]", (None, -32600)), (too_long, ("long", -32600))]:
        response = exchange(mcp, line)
        same((response.get("id"), response["error"]["code"]), expected)
    succeeds(mcp, "list_queues")


def test_batches(mcp):
    """a batch gets one array, which does not wait for notifications or canceled requests"""
    call = message("tools/call", id="call", params={"name": "list_queues"})
    cancel = message("notifications/cancelled", params={"requestId": "call"})
    print(json.dumps([cancel]), file=mcp.process.stdin)
    responses = exchange(mcp, json.dumps([call, message("ping", id=70), message("unknown", id=71), 5]))
    same({one["id"]: one.get("error", {}).get("code") for one in responses}, {"call": None, 70: None, 71: -32601, None: -32600})
    same([one["id"] for one in exchange(mcp, json.dumps([call, cancel, message("ping", id=72)]))], [72])
