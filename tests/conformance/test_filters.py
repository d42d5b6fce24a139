"""Every filter field, and its negation, selects the same rows on a broker and through a connection to that broker."""
import json
import re
import time
import urllib.error
from pathlib import Path

import pytest

from kit.assertions import same, until
from kit.broker import Broker
from kit.file_clock import FileClock
from kit.rest import Client

ROWS = Path(__file__).parents[2] / "crates/views/src/rows"
HOUR = 3_600_000
# The `select` fixture replaces HOUR_AGO and SLOWEST.
TERMS = {
    "keys": "queue:mail key:user:* owner:a id:b state:delayed strategy:default strategy:extend strategy:replace alert:blocked "
            "alert:paused attention:blocked left:>2h age:<1h deduplicated:>0 absorbed:2 collapsed:0 extended:>0 replaced:>0",
    "jobs": "queue:mail state:failed id:a job:b name:welcome key:user:42 error:*smtp* attempts:>0 priority:>0 age:<1h "
            "reason:max_attempts_exceeded failed:<1h added:>HOUR_AGO finished:>HOUR_AGO ended:<HOUR_AGO",
    "adds": "queue:mail key:user:42 id:a job:b name:welcome decision:deduplicated decision:replaced client:HTTP size:>20 "
            "latency:<SLOWEST took:<SLOWEST age:<1h replay:>0 run:>0 time:>HOUR_AGO added:<HOUR_AGO late:true status:pending "
            "caller:signup.ts",
}
UNAVAILABLE = {
    "keys": {"alert:paused"},
    "jobs": {"reason:max_attempts_exceeded"},
    "adds": {"latency:<SLOWEST", "took:<SLOWEST", "replay:>0", "run:>0"},
}
IDENTITY = {"keys": ("queue", "key"), "jobs": ("queue", "name", "state"), "adds": ("queue", "name", "decision")}


def fill(server, wire, clock):
    def push(queue, name, data, **options):
        assert wire.call("PUSH", queue=queue, name=name, data=data, **options)["ok"]

    def fail(queue, error):
        assert wire.call("FAIL", id=wire.call("PULL", queue=queue)["job"]["id"], error=error)["ok"]

    push("flow", "child", {}, jobId="child", maxAttempts=1)
    push("flow", "parent", {}, uniqueKey="blocked", dependsOn=["child"])
    fail("flow", "no disk")
    for name in ("old", "old-again"):
        push("paused", name, {}, uniqueKey="old")
    assert wire.call("Pause", queue="paused")["ok"]
    clock.set(clock.now_ms + 2 * HOUR)
    push("mail", "bounce", {}, maxAttempts=1)
    fail("mail", "smtp refused")
    push("export", "first", {}, uniqueKey="report", maxAttempts=1, dedup={"ttl": HOUR})
    fail("export", "no data")
    push("export", "too-late", {}, uniqueKey="report")
    call_site = json.dumps({"run": "1", "callers": [{"file": "src/signup.ts", "line": 7}]})
    push("mail", "welcome", {"user": 42}, uniqueKey="user:42", jobId="a", callSite=call_site)
    for number in range(2):
        push("mail", f"again-{number}", {"user": 42, "note": "x" * 40}, uniqueKey="user:42")
    push("mail", "digest", {}, uniqueKey="user:43", jobId="b", priority=5, dedup={"ttl": HOUR, "extend": True})
    push("mail", "digest-again", {}, uniqueKey="user:43", dedup={"ttl": HOUR, "extend": True})
    for name in ("draft", "final"):
        push("sync", name, {"version": name}, uniqueKey="doc", delay=HOUR, dedup={"ttl": 3 * HOUR, "replace": True})
    # Decoding and storing this many values makes the add slower than the others by several milliseconds.
    push("other", "large", [0] * 500_000, durable=True)
    Client(server).good("POST", "/queues/other/jobs", {"name": "posted", "data": {}})
    assert server.replay(list_adds(server)[0]["seq"])["ok"]
    server.rpc({"type": "startRun", "add": {"queue": "other", "name": "load"}, "times": 1, "gapMs": 0, "connections": 1})
    until("the run has sent its add", lambda: list_adds(server)[0]["name"] == "load")


def list_adds(server):
    return server.rpc({"type": "adds", "limit": 100})["rows"]


@pytest.fixture(scope="module")
def select(tmp_path_factory):
    """Yields a function that returns the rows that a filter selects, on the broker itself or through a connection."""
    clock = FileClock(tmp_path_factory.mktemp("filters") / "clock", int(time.time() * 1000) - 2 * HOUR)
    with Broker(env=clock.env) as server, Broker() as viewer, server.connect() as wire:
        fill(server, wire, clock)
        hour_ago = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime((clock.now_ms - HOUR) / 1000))
        slowest_ms = max(row["tookUs"] for row in list_adds(server)) // 1000
        at = viewer.rpc({"type": "openPlace", "address": f"bunqueue://127.0.0.1:{server.port}"})["address"]

        def rows(screen, text, remote):
            text = text.replace("HOUR_AGO", hour_ago).replace("SLOWEST", f"{slowest_ms}ms")
            request = {"type": screen, "filter": text, "chip": "all", "sort": "key", "limit": 100}
            if screen != "keys":
                del request["sort"]
            if screen == "jobs":
                del request["chip"]
            page = viewer.rpc({**request, "at": at}) if remote else server.rpc(request)
            found = page["rows"]
            # A connection returns a slow job search in parts.
            while remote and screen == "jobs" and page["next"] is not None:
                page = viewer.rpc({**request, "at": at, "after": page["next"]})
                found += page["rows"]
            return sorted(repr([row[field] for field in IDENTITY[screen]]) for row in found)

        def is_loaded():
            viewer.rpc({"type": "look", "at": at})
            return all(rows(screen, "", True) == rows(screen, "", False) != [] for screen in TERMS)

        until("the connection has all rows", is_loaded)
        yield rows


@pytest.mark.parametrize("screen", TERMS)
def test_every_field_has_a_term(screen):
    fields = re.findall(r'^    \("(\w+)", (?:Kind|filter_choices)::', (ROWS / f"{screen[:-1]}.rs").read_text(), re.MULTILINE)
    same({term.split(":")[0] for term in TERMS[screen].split()}, set(fields))


@pytest.mark.parametrize("screen", TERMS)
def test_every_term_splits_the_rows(select, screen):
    """a filter that always or never matched would agree with itself on both sides"""
    everything = select(screen, "", False)
    same([term for term in TERMS[screen].split() for text in (term, f"-{term}") if select(screen, text, False) in ([], everything)], [])


@pytest.mark.parametrize("screen", TERMS)
def test_local_and_remote_rows_agree(select, screen):
    different = {}
    for term in set(TERMS[screen].split()) - UNAVAILABLE[screen]:
        for text in (term, f"-{term}"):
            local, remote = select(screen, text, False), select(screen, text, True)
            if local != remote:
                different[text] = {"local": local, "remote": remote}
    assert not different, json.dumps(different, indent=1)


@pytest.mark.parametrize("screen", TERMS)
def test_unavailable_fields_are_reported(select, screen):
    for term in UNAVAILABLE[screen]:
        for text in (term, f"-{term}"):
            with pytest.raises(urllib.error.HTTPError) as caught:
                select(screen, text, True)
            error = json.load(caught.value)
            same((error["code"], error["field"]), ("badFilter", term.split(":")[0]))


def test_strategy_is_the_real_one(select):
    same(select("keys", "-strategy:default", True), [repr(["mail", "user:43"]), repr(["sync", "doc"])])
