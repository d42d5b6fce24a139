"""`check`, MCP and the Alerts panel find the same bugs in real programs, and nothing in correct ones."""
import contextlib
import json
import shlex
import subprocess
from pathlib import Path

from actions.places import on
from attach.servers import onceoverd
from kit.assertions import contains, same, until
from kit.mcp import Mcp

EVERYWHERE = {
    ("bug-no-key", "queued-copies", "warning", 4),
    ("bug-hour-in-id", "queued-copies", "warning", 3),
    ("bug-trace-id", "queued-copies", "warning", 3),
    ("bug-retrying-copies", "queued-copies", "warning", 3),
    ("bug-missing-value", "missing-value", "error", 1),
    ("bug-edited-schedule", "duplicate-schedule", "warning", 3),
    ("bug-timestamp-as-delay", "far-future", "warning", 1),
    ("bug-all-fail", "failure-rate", "warning", 6),
}
WITH_HISTORY = {("bug-completed-id", "completed-id", "error", 1), ("bug-failed-id", "stuck-job-id", "error", 1)}
WITH_ADD_LOG = {("bug-lost-edit", "lost-change", "warning", 1), ("bug-retrying-copies", "unknown-option", "warning", 3),
                ("bug-id-omits-filter", "lost-change", "warning", 1), ("bug-key-without-id", "unused-option", "warning", 1)}
WITHOUT_HISTORY = {("bug-failed-id", "unverified-job-id", "warning", 1)}


@contextlib.contextmanager
def programs(place):
    command = ["node", Path(__file__).with_name("programs.cjs"), place.library, place.server.url]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        same(process.stdout.readline(), "ready\n")
        yield


def alerts(place):
    if place.at:
        place.ask("look")
    return {(alert["queue"].split("@")[0], alert["code"], alert["severity"].replace("warn", "warning"))
            for alert in place.ask("alerts")["active"]}


@on("local bullmq5", "local bullmq6", "local bull4", "redis bullmq5", "redis bullmq6", "redis bull4")
def test_findings(place):
    address = f"127.0.0.1:{place.broker.port}" if place.is_local else place.server.url
    expected = EVERYWHERE | (WITH_HISTORY if place.is_local or not place.is_bull else WITHOUT_HISTORY) | (WITH_ADD_LOG if place.is_local else set())
    with programs(place):
        code, output, said = onceoverd("check", address, "--json")
        rows = [json.loads(line) for line in output.splitlines()]
        same(({(row["queue"], row["code"], row["severity"], row["count"]) for row in rows}, code), (expected, 3))
        same([row["severity"] for row in rows], sorted(row["severity"] for row in rows))
        [missing] = [row for row in rows if row["code"] == "missing-value"]
        same(len(onceoverd(*shlex.split(missing["command"])[1:], "--json")[1].splitlines()), 1)
        if place.is_bull and not place.is_local:
            contains(said, "IDs of completed jobs were not checked")
        contains(" ".join(said.split()), "The check will fail if no job completes")
        outage = onceoverd("check", address, "--queue", "bug-all-fail", "--max-wait", "1ms")[1]
        contains(outage, "error: no-completions", "6 runs failed with", "service unavailable")
        errors = "3 runs failed with" if place.is_bull and not place.is_local else "6 runs failed, most recently with"
        contains(onceoverd("check", address, "--queue", "ok-few-failures", "--max-wait", "1ms")[1], f"{errors} `not found`")
        contains(onceoverd("check", address, "--queue", "bug-retrying-copies", "--max-wait", "1ms")[1], "error: no-completions", "3 runs failed")
        with Mcp("mcp", address) as mcp:
            contains(mcp.call("check")[1], *(row["fix"] for row in rows))
        until("the Alerts panel has the same list", lambda: alerts(place) == {row[:3] for row in expected})
        if place.is_local:
            contains(output, "differed in `requestId`")
            adds = place.ask("adds", filter="queue:ok-*", limit=200)["rows"]
            warned = {(row["queue"].split("@")[0], fact["label"]) for row in adds for fact in row["facts"] if fact["warn"]}
            same((len(adds) > 60, warned), (True, {("ok-throttle", "payload discarded")}))
