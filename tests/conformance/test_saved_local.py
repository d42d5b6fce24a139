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


def replay_first_add(broker, sender):
    """Replays it several times without a preview. Returns the run's error, or the broker's log."""
    if sender == "http":
        for _ in range(2):
            assert Client(broker).ask("POST", "/adds/1/replay")[0] == 200
        return broker.tail()
    add = broker.rpc({"type": "draft", "seq": 1})["add"]
    assert broker.rpc({"type": "startRun", "add": add, "times": 12, "gapMs": 0, "connections": 4})["ok"]
    until("the run ends", lambda: not broker.rpc({"type": "run"})["run"]["going"])
    run = broker.rpc({"type": "run"})["run"]
    assert run["answered"] == 12
    return run["error"] or ""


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
    assert "copy" not in replay_first_add(broker, sender)
    assert saved(broker) == [LARGE]


def fail_and_start_owner(wire, has_dependent):
    """Leaves a failed job with the ID of add #1, and an active job with its key. Returns the arguments of that job's `ACK`."""
    wire.call("Discard", id=push(wire, "draft", jobId="same", **DEFERRING))
    push(wire, LARGE, jobId="same", **DEFERRING)
    if has_dependent:
        push(wire, "dependent", dependsOn=["same"])
    wire.call("Discard", id="same")
    owner = push(wire, "owner", **DEFERRING)
    return {"id": owner, "token": wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)["token"]}


@pytest.mark.parametrize("sender", ["http", "run"])
def test_a_deferred_replay_saves_the_failed_job_whose_id_it_will_take(broker, wire, sender):
    owner = fail_and_start_owner(wire, has_dependent=False)
    assert "copy" not in replay_first_add(broker, sender)
    assert wire.call("ACK", **owner)["ok"]
    assert (wire.call("GetState", id="same")["state"], saved(broker)) == ("waiting", [LARGE])


def test_a_failed_dependency_is_listed_once_the_deferred_replay_has_deleted_it(broker, wire):
    def listed():
        done = run("jobs", f"bunqueue://127.0.0.1:{broker.port}", "--removed", "--json", **broker.activity_env)
        return [row["data"] for row in map(json.loads, done.stdout.splitlines()) if row.get("saved")]

    owner = fail_and_start_owner(wire, has_dependent=True)
    assert "copy" not in replay_first_add(broker, "http")
    with contextlib.closing(sqlite3.connect(broker.activity_env["ONCEOVER_SAVED_JOBS"], timeout=60)) as database, database:
        database.execute("UPDATE jobs SET saved_at = saved_at - ?", [HOUR])
    assert (wire.call("GetState", id="same")["state"], listed()) == ("failed", [])
    assert wire.call("ACK", **owner)["ok"]
    assert (wire.call("GetState", id="same")["state"], listed()) == ("waiting", [{"v": LARGE}])


@pytest.mark.parametrize("remover", ["ui", "command"])
@pytest.mark.parametrize("options", [
    {}, DEFERRING | {"durable": True},
    {"delay": HOUR, "priority": 3, "lifo": True, "tags": ["eu"], "timeout": 5, "backoff": {"type": "fixed", "delay": 7}, "durable": True,
     "groupId": "g", "groupMaxSize": 5, "stackTraceLimit": 3},
], ids=["plain", "key", "options"])
def test_no_front_end_lists_a_job_whose_removal_did_not_arrive(broker, wire, remover, options):
    def listed():
        # The add log would list the job too.
        if remover == "ui":
            done = run("jobs", address, "--removed", "--change", change, "--json", code=None, **broker.activity_env)
            assert done.returncode == (0 if done.stdout else 3), done.stderr
            return len(done.stdout.splitlines())
        return len(broker.rpc({"type": "jobs", "removed": "only", "change": change, "limit": 10})["rows"])

    address = f"bunqueue://127.0.0.1:{broker.port}"
    options = options | {"jobId": "same", "timestamp": broker.now()}
    push(wire, LARGE, **options)
    if remover == "ui":
        removal = {"action": "remove", "jobs": {"by": "ids", "ids": ["same"]}}
        assert broker.rpc({"type": "bulkJobs", **removal, "plan": broker.rpc({"type": "jobsPreview", **removal})["plan"]})["ok"]
    else:
        run("remove", address, "--queue", "q", "same", "--yes", **broker.activity_env)
    with contextlib.closing(sqlite3.connect(broker.activity_env["ONCEOVER_SAVED_JOBS"], timeout=60)) as database, database:
        [(change,)] = database.execute("SELECT change FROM jobs")
        database.execute("INSERT INTO unconfirmed SELECT number, number, 'sent' FROM jobs")
    push(wire, LARGE, **options)
    assert listed() == 0
    wire.call("Cancel", id="same")
    push(wire, LARGE, **options, maxAttempts=9)
    assert listed() == 1


def test_failing_a_job_saves_the_jobs_with_remove_on_fail(broker, wire):
    child = push(wire, "child", parentId="pending", removeOnFail=True, failParentOnFailure=True)
    parent = push(wire, "parent", childrenIds=[child], dependsOn=[child], removeOnFail=True)
    assert wire.call("UpdateParent", childId=child, parentId=parent)["ok"]
    preview = fail(broker, child)
    contains(preview["note"] + preview["copies"]["text"], "will be deleted", "Copies of 2 jobs")
    assert saved(broker) == ["child", "parent"]


def test_dead_letters_above_the_limit_are_saved(broker, wire):
    for value in range(4):
        assert not fail(broker, push(wire, value)).get("copies")
    texts = [broker.rpc({"type": "deadLetterLimitPreview", "queue": "q", "limit": limit})["text"] for limit in (4, 2)]
    assert texts[0] == ""
    contains(texts[1], "2 dead letters above the new limit", "Copies of 2 jobs will be kept")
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
