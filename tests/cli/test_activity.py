"""Checks the activity log across the web UI, the command line and MCP."""
import csv
import io
import json
import re
import subprocess
import urllib.error
import urllib.request
from pathlib import Path

import pytest

from kit.assertions import PATIENCE_S, contains, same, until
from kit.broker import BARE_ENV, DATA_FOLDER, Broker, closed_port, program
from kit.mcp import Mcp
from kit.proxy import Proxy

SECRET = "hunter2"


@pytest.fixture
def local(broker):
    return broker


@pytest.fixture
def remote():
    with Broker(env={"AUTH_TOKENS": SECRET}) as started:
        yield started


def run(env, *args, code=0):
    done = subprocess.run([program(), *map(str, args)], env=BARE_ENV | env, input="", capture_output=True, text=True, timeout=PATIENCE_S)
    assert done.returncode == code, f"{args[0]} exited with {done.returncode}: {done.stderr}"
    return done


def entries(env, *args):
    """Returns the entries that the command line lists, oldest first."""
    return [json.loads(line) for line in run(env, "activity", "--json", *args).stdout.splitlines()][::-1]


def brief(rows):
    return [(row["source"], row["outcome"], row["summary"]) for row in rows]


def push(broker, queue, **options):
    with broker.connect() as wire:
        if broker.env:
            wire.call("Auth", token=SECRET)
        return wire.call("PUSH", queue=queue, name="ship", data={}, **options)["id"]


def read_only_rpc(broker, **request):
    """Returns the response to the read-only link, or the code of its error."""
    token = until("the read-only link is printed", lambda: re.findall(r"#token=(\S+)", "".join(broker.output))[1:])[0]
    headers = {"Content-Type": "application/json", "Authorization": f"Bearer {token}"}
    call = urllib.request.Request(broker.url + "/rpc", json.dumps(request).encode(), headers)
    try:
        with urllib.request.urlopen(call, timeout=PATIENCE_S) as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        return json.load(error)["code"]


def test_front_ends(local, tmp_path):
    """every front end records its changes, and nothing else, under the broker that they were made on"""
    env, port = local.activity_env, ("--port", local.port)
    for name in ("a", "b"):
        push(local, "mail", jobId=name, delay=3_600_000)
    local.rpc({"type": "sendAdd", "queue": "mail", "jobId": "c", "dataText": json.dumps({"password": SECRET})})
    same(local.rpc({"type": "sendAdd", "queue": "mail", "dataText": SECRET})["ok"], False)
    local.rpc({"type": "dryRun", "queue": "mail"})
    same(local.rpc({"type": "cleanPreview", "queue": "mail", "state": "delayed", "olderThanMs": 0})["deleted"][:19], "2 of 2 delayed jobs")
    same(read_only_rpc(local, type="pauseQueue", queue="mail"), "readOnly")
    run(env, "pause", "mail", *port, code=1)
    run(env, "pause", "mail", "--yes", *port)
    run(env, "rule", "mail", "--all", *port)
    run(env, "rule", *port)
    run(env, "remove", "--queue", "mail", "nothing", "--yes", *port, code=3)
    run(env, "backup", tmp_path / "copy.db", "--data", local.data)
    for flags in ([], ["--allow-changes"]):
        with Mcp("mcp", "--port", str(local.port), *flags, env=env) as mcp:
            same((mcp.call("promote_job", queue="mail", id="a")[0], mcp.call("list_queues")[0]), (bool(flags), True))
    local.rpc({"type": "bulkJobs", "action": "promote", "jobs": {"by": "ids", "ids": ["a", "b"]}})
    expected = [
        ("web", "done", "Added job `c` to `mail`"), ("web", "failed", "Add a job to `mail`"), ("web", "readOnly", "Pause queue `mail`"),
        ("cli", "done", "Paused queue `mail`"), ("cli", "done", "Set a deduplication rule on `mail`"),
        ("cli", "failed", "Remove job `nothing` in `mail`"), ("cli", "done", f"Backed up the database to `{tmp_path}/copy.db`"),
        ("mcp", "readOnly", "Promote job `a` in `mail`"), ("mcp", "done", "Promoted job `a` in `mail`"), ("web", "partial", "Promoted 1 job"),
    ]
    same(brief(entries(env)), expected)
    same(brief(local.rpc({"type": "activity"})["rows"][::-1]), expected)
    contains(run(env, "activity", "--limit", "1").stdout, "web UI", "partly done", "Promoted 1 job")
    assert SECRET not in Path(env["ONCEOVER_ACTIVITY_LOG"]).read_text()


def test_servers(local, remote):
    """entries are listed by server and exported without secrets, and a read-only link sees no other server"""
    env, address = local.activity_env, f"bunqueue://{SECRET}@localhost:{remote.port}"
    local.rpc({"type": "sendAdd", "queue": "mail", "jobId": "a"})
    push(remote, "sheet", jobId="=cmd()")
    at = local.rpc({"type": "openPlace", "address": address})["address"]
    local.rpc({"type": "allowChanges", "at": at, "allowed": True, "forMs": 900_000})
    run(env | {"AUTH_TOKENS": SECRET}, "remove", "--queue", "sheet", "=cmd()", "--yes", "--port", remote.port)
    expected = [("web", "done", "Allowed changes for 15m"), ("cli", "done", "Removed job `=cmd()` in `sheet`")]
    same((brief(local.rpc({"type": "activity", "at": at})["rows"][::-1]), brief(entries(env, address))), (expected, expected))
    own = local.rpc({"type": "activity"})["rows"]
    same(brief(own), [("web", "done", "Added job `a` to `mail`")])
    same(local.rpc({"type": "activity", "all": True})["rows"][2:], own)
    same(read_only_rpc(local, type="activity")["rows"], own)
    for request in ({"type": "activity", "all": True}, {"type": "activity", "at": at}, {"type": "exportActivity", "all": True, "format": "csv"}):
        same(read_only_rpc(local, **request), "readOnly")
    table, lines = (local.rpc({"type": "exportActivity", "all": True, "format": name})["text"] for name in ("csv", "ndjson"))
    same(next(csv.DictReader(io.StringIO(table)))["target"], "'=cmd()")
    same([json.loads(line) for line in lines.splitlines()][::-1], entries(env))
    assert SECRET not in lines


def test_interrupted(local, tmp_path):
    """a command that is killed during its change leaves an unconfirmed entry, and one that cannot connect a failed one"""
    env = {"ONCEOVER_ACTIVITY_LOG": str(tmp_path / "killed.jsonl")}
    push(local, "killed")
    with Proxy(local.port) as proxy:
        command = [program(), "pause", f"bunqueue://127.0.0.1:{proxy.port}", "killed"]
        with subprocess.Popen(command, env=env, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
            proxy.on_request = lambda chunk: re.search(b"cmd.Pause", chunk) and (process.kill(), process.wait())
            process.communicate(b"y\n", timeout=PATIENCE_S)
    with closed_port() as port:
        run(env, "resume", "killed", "--yes", "--port", port, code=1)
    same(brief(entries(env)), [("cli", "unconfirmed", "Pause queue `killed`"), ("cli", "failed", "Resume queue `killed`")])


def test_storage(local, tmp_path):
    """the log is in the user's folder or else the data folder, and an unwritable one is reported without failing the change"""
    add = ("add", "stored", "--data", "{}", "--yes", "--port", local.port)
    home = {"HOME": str(tmp_path / "home")}
    for env, file in ((home, tmp_path / "home" / DATA_FOLDER / "activity.jsonl"), ({}, Path(local.data, "activity.jsonl"))):
        run(env, *add)
        same((len(entries(env, "--data", local.data)), file.stat().st_mode & 0o777), (1, 0o600))
    same(run(home | {"ONCEOVER_ACTIVITY_LOG": "off"}, *add).stderr.count("activity log"), 0)
    same(len(entries(home)), 1)
    (tmp_path / "file").touch()
    broken = {"ONCEOVER_ACTIVITY_LOG": str(tmp_path / "file" / "activity.jsonl")}
    same(run(broken, *add).stderr.count("Cannot write the activity log"), 1)
    with Broker(env=broken) as broker:
        same(broker.rpc({"type": "sendAdd", "queue": "stored"})["ok"], True)
        contains(broker.rpc({"type": "activity"})["notice"], "Cannot write the activity log")
        until("the broker warns", lambda: "Cannot write the activity log" in broker.tail())


@pytest.mark.parametrize("delimiter", [",", ";", "\t"])
def test_no_exported_cell_is_a_formula(broker, delimiter):
    wire, payload = broker.connect(), {"amounts": [-1], "@type": "order"}
    for key in ("a;=1+1;", "a\t+1+1", "a\n@1+1", 'a;"=1+1"', "a; -1+1", "a,=1+1"):
        wire.call("PUSH", queue="mail", name=key, data=payload, uniqueKey=key)
        seen = broker.rpc({"type": "releasePreview", "queue": "mail", "key": key})
        broker.rpc({"type": "releaseKey", **{name: seen[name] for name in ("queue", "key", "ownerId", "generation")}})
    wire.close()
    exports = ({"type": "exportAdds", "query": {}}, {"type": "exportActivity"})
    adds, activity = (broker.rpc({**request, "format": "csv"})["text"] for request in exports)
    for text in (adds, activity):
        assert "a;'=1+1;" in text
        cells = [cell.lstrip(' "') for row in csv.reader(io.StringIO(text), delimiter=delimiter) for cell in row]
        same([cell for cell in cells if cell.startswith(("=", "+", "-", "@"))], [])
    same(json.loads(next(csv.DictReader(io.StringIO(adds)))["data"]), payload)
