"""The local broker saves the bunqueue jobs that a change deletes in bulk, or as a side effect."""
import contextlib
import json
import sqlite3

import pytest

from conformance.drivers import HOUR
from conformance.test_saved_jobs import run
from kit.assertions import contains, until
from kit.rest import Client

# The add log keeps only the start of this payload.
LARGE = "x" * 300_000
REPLACING = {"uniqueKey": "k", "delay": HOUR, "dedup": {"replace": True}}
DEFERRING = {"uniqueKey": "k", "dedup": {"keepLastIfActive": True}}


@pytest.fixture
def wire(broker):
    with broker.connect() as connection:
        yield connection


def push(wire, value, **options):
    return wire.call("PUSH", queue="q", data={"v": value}, **options)["id"]


def saved(broker):
    """Returns the payloads of the copies, which must all be confirmed."""
    with contextlib.closing(sqlite3.connect(broker.activity_env["ONCEOVER_SAVED_JOBS"], timeout=60)) as database:
        rows = database.execute("SELECT status, data FROM jobs LEFT JOIN unconfirmed ON number BETWEEN low AND high ORDER BY number").fetchall()
    assert {status for status, _ in rows} == {None}
    return [json.loads(data)["v"] for _, data in rows]


def fail(broker, job):
    preview = broker.rpc({"type": "jobsPreview", "action": "fail", "jobs": {"by": "ids", "ids": [job]}})
    assert broker.rpc({"type": "failJob", "id": job, "plan": preview["plan"]})["ok"]
    return preview


@pytest.mark.parametrize("sender", ["http", "run"])
@pytest.mark.parametrize("victim", ["owner", "deferred", "failed"])
def test_an_add_without_a_preview_saves_what_it_deletes(broker, wire, sender, victim):
    options = {"owner": REPLACING, "deferred": DEFERRING, "failed": {"jobId": "same"}}[victim]
    for value in ("draft", LARGE):
        job = push(wire, value, **options)
        if victim == "failed":
            wire.call("Discard", id=job)
        elif victim == "deferred":
            wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)
    if sender == "http":
        for _ in range(2):
            assert Client(broker).ask("POST", "/adds/1/replay")[0] == 200
    else:
        add = broker.rpc({"type": "draft", "seq": 1})["add"]
        assert broker.rpc({"type": "startRun", "add": add, "times": 12, "gapMs": 0, "connections": 4})["ok"]
        until("the run ends", lambda: not broker.rpc({"type": "run"})["run"]["going"])
        run = broker.rpc({"type": "run"})["run"]
        assert (run["answered"], run["error"]) == (12, None)
    assert saved(broker) == [LARGE]


def test_a_deferred_http_replay_saves_the_failed_job_whose_id_it_will_take(broker, wire):
    for value in ("draft", LARGE):
        wire.call("Discard", id=push(wire, value, jobId="same", **DEFERRING))
    owner = push(wire, "owner", **DEFERRING)
    token = wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)["token"]
    assert Client(broker).ask("POST", "/adds/1/replay")[0] == 200
    assert wire.call("ACK", id=owner, token=token)["ok"]
    assert (wire.call("GetState", id="same")["state"], saved(broker)) == ("waiting", [LARGE])


def test_failing_a_job_saves_the_jobs_with_remove_on_fail(broker, wire):
    child = push(wire, "child", parentId="pending", removeOnFail=True, failParentOnFailure=True)
    parent = push(wire, "parent", childrenIds=[child], dependsOn=[child], removeOnFail=True)
    assert wire.call("UpdateParent", childId=child, parentId=parent)["ok"]
    preview = fail(broker, child)
    contains(preview["note"] + preview["copies"]["text"], "will be deleted", "A copy of 2 jobs")
    assert saved(broker) == ["child", "parent"]


def test_dead_letters_above_the_limit_are_saved(broker, wire):
    for value in range(4):
        assert not fail(broker, push(wire, value)).get("copies")
    texts = [broker.rpc({"type": "deadLetterLimitPreview", "queue": "q", "limit": limit})["text"] for limit in (4, 2)]
    assert texts[0] == ""
    contains(texts[1], "2 dead letters above the new limit", "A copy of 2 jobs will be kept")
    config = broker.rpc({"type": "queues"})["rows"][0]["config"] | {"deadMax": 2}
    contains(broker.rpc({"type": "configureQueue", "queue": "q", "config": config})["message"], "Removed 2 dead letters")
    contains(fail(broker, push(wire, 4))["note"], "dead letter limit")
    assert saved(broker) == [0, 1, 2]


def test_a_long_drain_counts_and_saves_each_job_once(broker, wire):
    values = list(range(10_001))
    for start in values[::1000]:
        assert wire.call("PUSHB", queue="q", jobs=[{"data": {"v": value}} for value in values[start:start + 1000]])["ok"]
    assert broker.rpc({"type": "drainQueue", "queue": "q"})["message"] == "Drained `q`: 10,001 jobs removed."
    assert saved(broker) == values


def test_drained_neighbors_keep_their_own_options(broker, wire):
    def read():
        jobs = wire.call("GetJobs", queue="q")["jobs"]
        return {job["data"]["v"]: [job[field] for field in ("customId", "uniqueKey", "maxAttempts", "priority")] for job in jobs}

    for value, options in enumerate([{}, {}, {"jobId": "a"}, {}, {"uniqueKey": "k"}, {}, {"maxAttempts": 9}, {}]):
        last = push(wire, value, **options)
    assert wire.call("ChangePriority", id=last, priority=5)["ok"]
    before = read()
    change = broker.rpc({"type": "drainQueue", "queue": "q"})["savedChange"]
    broker.rpc({"type": "bringBack", "id": change, "plan": broker.rpc({"type": "bringBackPreview", "id": change})["plan"]})
    assert (len(before), read()) == (8, before)


@pytest.mark.usefixtures("own_activity_log")
def test_the_list_offers_the_latest_removal_whatever_the_order_of_the_adds(broker):
    with broker.connect() as wire:
        jobs = [push(wire, value) for value in ("older", "newer")]
    for job in reversed(jobs):
        receipt = run("remove", "--port", broker.port, "--queue", "q", job, "--yes").stderr
    change = receipt.partition("--change ")[2].split()[0]
    contains(run("jobs", "--port", broker.port, "--removed").stderr, f"--change {change}")


def test_failing_a_job_announces_its_deferred_add(broker, wire):
    assert "deferred add" not in (fail(broker, push(wire, "plain"))["note"] or "")
    job = push(wire, "owner", **DEFERRING)
    wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)
    push(wire, "later", **DEFERRING)
    contains(fail(broker, job)["note"], "deferred add is then applied")
    assert wire.call("PULL", queue="q")["job"]["data"] == {"v": "later"}
