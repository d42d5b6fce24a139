"""Every filter field, and its negation, selects the same rows on a broker and through a connection to that broker."""
import json
import re
import urllib.error
from pathlib import Path

import pytest

from kit.assertions import same, until
from kit.broker import Broker

ROWS = Path(__file__).parents[2] / "crates/explain/src/rows"
HOUR = 3_600_000
TERMS = {
    "keys": "queue:mail key:user:* owner:a id:b state:delayed strategy:default strategy:extend strategy:replace alert:owner_missing "
            "alert:paused attention:blocked left:>2h age:<1h deduplicated:>0 absorbed:2 collapsed:0 extended:>0 replaced:>0",
    "jobs": "queue:mail state:failed id:a job:b name:welcome key:user:42 error:*smtp* attempts:>0 priority:>0 age:<1h "
            "reason:max_attempts_exceeded failed:<1h added:>2020-01-01 finished:>2020-01-01 ended:<2020-01-01",
    "adds": "queue:mail key:user:42 id:a job:b name:welcome decision:deduplicated decision:replaced client:py* size:>20 "
            "latency:<1h took:<1h age:<1h replay:>0 run:>0 time:>2020-01-01 added:<2020-01-01",
}
UNAVAILABLE = {
    "keys": {"alert:paused"},
    "jobs": {"priority:>0", "reason:max_attempts_exceeded"},
    "adds": {"latency:<1h", "took:<1h", "replay:>0", "run:>0"},
}
IDENTITY = {"keys": ("queue", "key"), "jobs": ("queue", "name", "state"), "adds": ("queue", "name", "decision")}


def fill(wire):
    def push(queue, name, data, **options):
        assert wire.call("PUSH", queue=queue, name=name, data=data, **options)["ok"]

    push("mail", "bounce", {}, maxAttempts=1)
    pulled = wire.call("PULL", queue="mail")["job"]
    assert wire.call("FAIL", id=pulled["id"], error="smtp refused")["ok"]
    push("mail", "welcome", {"user": 42}, uniqueKey="user:42", jobId="a")
    for number in range(2):
        push("mail", f"again-{number}", {"user": 42, "note": "x" * 40}, uniqueKey="user:42")
    push("mail", "digest", {}, uniqueKey="user:43", jobId="b", priority=5, dedup={"ttl": HOUR, "extend": True})
    push("mail", "digest-again", {}, uniqueKey="user:43", dedup={"ttl": HOUR, "extend": True})
    for name in ("draft", "final"):
        push("sync", name, {"version": name}, uniqueKey="doc", delay=HOUR, dedup={"ttl": 3 * HOUR, "replace": True})


@pytest.fixture(scope="module")
def select():
    """Yields a function that returns the rows that a filter selects, on the broker itself or through a connection."""
    with Broker() as server, Broker() as viewer, server.connect() as wire:
        fill(wire)
        # A client is listed by its address until the broker has found its process.
        until("the client has a name", lambda: server.rpc({"type": "adds", "filter": "client:py*", "chip": "all", "limit": 1})["rows"])
        at = viewer.rpc({"type": "openPlace", "address": f"bunqueue://127.0.0.1:{server.port}"})["address"]

        def rows(screen, text, remote):
            request = {"type": screen, "filter": text, "chip": "all", "sort": "key", "limit": 100}
            if screen != "keys":
                del request["sort"]
            if screen == "jobs":
                del request["chip"]
            page = viewer.rpc({**request, "at": at}) if remote else server.rpc(request)
            return sorted(repr([row[field] for field in IDENTITY[screen]]) for row in page["rows"])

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
