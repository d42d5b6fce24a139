"""The copies are those of the deleted jobs, even if a change fails halfway, or other clients change its side effects."""
import contextlib
import json
import re
import sqlite3
from concurrent.futures import ThreadPoolExecutor

import pytest

from conformance.drivers import HOUR, BullMq
from conformance.session import Refused
from conformance.test_bunqueue_races import ADD
from conformance.test_last_check import run_through
from conformance.test_replace_races import confirm_with_race
from conformance.test_saved_jobs import copies, in_queue, on, run
from conformance.test_saved_local import DEFERRING, fail, push, saved
from kit.assertions import contains

pytestmark = pytest.mark.usefixtures("own_activity_log")


@pytest.fixture
def wire(broker):
    """Also creates the file of copies, with the payload "first"."""
    with broker.connect() as connection:
        push(connection, "first")
        broker.rpc({"type": "drainQueue", "queue": "q"})
        yield connection


def race_with_saving(broker, request, race):
    """Locks the file of copies until `race` has run. The result must be the same if `race` comes before the change's reads."""
    with contextlib.closing(sqlite3.connect(broker.activity_env["ONCEOVER_SAVED_JOBS"])) as file, ThreadPoolExecutor() as pool:
        file.execute("BEGIN IMMEDIATE")
        change = pool.submit(broker.rpc, request)
        with broker.connect() as other:
            for _ in range(500):
                other.call("Count", queue="q")
        race()
        file.rollback()
        return change.result()


def add_dead_letter(wire, name):
    wire.call("Discard", id=push(wire, name, jobId=name))


def limit_dead_letters(broker, limit):
    [queue] = broker.rpc({"type": "queues"})["rows"]
    return {"type": "configureQueue", "queue": "q", "config": queue["config"] | {"deadMax": limit}}


def test_a_flow_stays_whole_if_a_worker_takes_a_job_during_its_removal(broker, wire):
    children = [push(wire, name) for name in "ab"]
    parent = push(wire, "parent", dependsOn=children, childrenIds=children)
    plan = broker.rpc({"type": "removeFlowPreview", "id": parent})["plan"]
    result = race_with_saving(broker, {"type": "removeFlow", "id": parent, "plan": plan}, lambda: wire.call("PULL", queue="q"))
    assert [wire.call("GetState", id=job)["state"] for job in [*children, parent]] == ["active", "waiting", "waiting-children"]
    assert (result["ok"], saved(broker)) == (False, ["first"])


def test_a_lower_limit_saves_or_counts_each_dead_letter_while_jobs_keep_failing(broker, wire):
    for number in range(200):
        add_dead_letter(wire, f"old{number}")
    with ThreadPoolExecutor() as pool:
        change = pool.submit(broker.rpc, limit_dead_letters(broker, 1))
        while not change.done():
            wire.call("Discard", id=push(wire, "late"))
    text = json.dumps(change.result()).replace(",", "")
    unsaved = sum(map(int, re.findall(r"No copy was saved of (\d+)", text)))
    kept = saved(broker)[1:]
    contains(text, f"Removed {len(kept) + unsaved} dead letters")
    assert {f"old{number}" for number in range(199)} <= set(kept)


def test_a_lower_limit_saves_the_dead_letters_that_it_evicts(broker, wire):
    for name in "abc":
        add_dead_letter(wire, name)
    result = race_with_saving(broker, limit_dead_letters(broker, 2), lambda: add_dead_letter(wire, "d"))
    contains(result["message"], "Removed 2 dead letters")
    assert saved(broker) == ["first", "a", "b"]


def test_a_failure_saves_the_dead_letter_that_it_evicts(broker, wire):
    for name in "ab":
        add_dead_letter(wire, name)
    broker.rpc(limit_dead_letters(broker, 2))
    assert race_with_saving(broker, {"type": "failJob", "id": push(wire, "failing")}, lambda: add_dead_letter(wire, "c"))["ok"]
    assert saved(broker) == ["first", "b"]


def test_a_failure_saves_the_job_that_its_deferred_add_replaces(broker, wire):
    add_dead_letter(wire, "same")
    owner = push(wire, "owner", **DEFERRING)
    wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)
    push(wire, "deferred", jobId="same", **DEFERRING)
    contains(fail(broker, owner)["note"], "the deferred add replaces it")
    assert saved(broker) == ["first", "same"]


def test_an_obliteration_keeps_a_deferred_add_with_new_options(broker, wire):
    owner = push(wire, "owner", **DEFERRING)
    wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)
    push(wire, "deferred", maxAttempts=4, **DEFERRING)
    plan = broker.rpc({"type": "jobsPreview", "action": "obliterate", "jobs": {"by": "matching", "queue": "q", "filter": ""}})["plan"]
    push(wire, "deferred", maxAttempts=9, **DEFERRING)
    broker.rpc({"type": "obliterateQueue", "queue": "q", "plan": plan})
    assert wire.call("GetState", id=owner)["state"] == "active"


@on("bunqueue")
@pytest.mark.parametrize("is_committed", [True, False])
@pytest.mark.parametrize(("command", "state", "name"), [
    (["remove", "same"], "waiting", "Cancel"),
    (["remove", "same"], "failed", "RemoveDlqJob"),
    (["add", "--data", "{}", "--job-id", "same"], "failed", "PUSH"),
    ([*ADD, "--job-id", "same"], "failed", "PUSHB"),
])
def test_a_database_error_leaves_the_outcome_open(t, command, state, name, is_committed):
    def hook(request, forward):
        if request["cmd"] != name:
            return forward(request)
        if is_committed:
            forward(request)
        return {"ok": False, "error": "Internal server error"}

    t.server.add_in_state("q", state, data={"v": "old"}, jobId="same")
    contains(run_through(t, hook, command, code=1).stderr, "may have been applied")
    assert [row["data"] for row in copies(t.address)] == ([{"v": "old"}] if is_committed else [])


@on("bunqueue")
@pytest.mark.parametrize(("command", "state", "name"), [
    (["release", "k"], "waiting", "RemoveJobDeduplicationKey"),
    (["pause"], "waiting", "Pause"),
    (["clean", "--state", "completed", "--older-than", "0"], "completed", "Clean"),
])
def test_a_database_error_leaves_other_changes_open_too(t, command, state, name):
    def hook(request, forward):
        return {"ok": False, "error": "Internal server error"} if request["cmd"] == name else forward(request)

    t.server.add_in_state("q", state, key="k")
    contains(run_through(t, hook, command, code=1).stderr, "may have been")


@on("bullmq")
def test_a_flow_stays_whole_if_one_of_its_queues_becomes_read_only(t):
    leaf = {"name": "leaf", "queueName": "q", "opts": {"jobId": "leaf"}}
    tree = {"name": "root", "queueName": "q", "children": [{"name": "child", "queueName": "other", "children": [leaf]}]}
    root = "q/" + t.server.program.ask("flow", t.server.package, "bull", "q", tree=tree)
    t.connect(allow_changes=True)
    plan = t.rpc("removeFlowPreview", id=root)["plan"]
    t.server.redis("ACL", "SETUSER", "default", "resetkeys", "%R~bull:*", "~bull:q:*")
    try:
        with pytest.raises(Refused, match="read-only"):
            t.change("removeFlow", id=root, plan=plan)
    finally:
        t.server.redis("ACL", "SETUSER", "default", "allkeys")
    assert t.server.state("q", "leaf") == "waiting"


@on("bullmq", "onceover")
def test_a_deferred_add_that_has_just_started_is_not_listed_as_overwritten(t):
    def start_deferred_add():
        t.server.complete("q", owner)
        t.server.take("q")

    options = {"deduplication": {"id": "k", "keepLastIfActive": True}} if isinstance(t.server, BullMq) else DEFERRING
    removed = t.server.add("q", **options)
    run(*in_queue(t, "remove", removed, "--yes"))
    owner = t.server.add_in_state("q", "active", **options)
    t.server.add("q", {"v": "deferred"}, **options)
    _, error, _ = confirm_with_race(t, ["replay", "--removed", removed], start_deferred_add)
    assert "was overwritten" not in error
    assert [row["id"] for row in copies(t.address)] == [removed]
