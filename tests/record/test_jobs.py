"""The add log keeps every run of a job, and the record of a job that has been removed."""
import pytest

from attach.servers import onceoverd, rows
from kit.assertions import contains, same, until
from kit.broker import Broker
from kit.mcp import Mcp
from record.programs import LIBRARIES, address, job, outcomes, play


@pytest.fixture
def broker():
    with Broker() as started:
        yield started


def take(wire, **fields):
    pulled = wire.call("PULL", queue="work", owner="mailer", timeout=10_000, **fields)
    return {"id": pulled["job"]["id"], "token": pulled["token"]}


def play_removed_on_bunqueue(broker):
    """Does what the program `removed` does."""
    with broker.connect() as wire:
        refund = wire.call("PUSH", queue="work", name="refund", data={"order": 7}, maxAttempts=3, backoff=50, removeOnFail=True)["id"]
        for attempt in (1, 2, 3):
            claim = take(wire)
            wire.call("AddLog", id=refund, message="refund started")
            wire.call("FAIL", **claim, error=f"card declined {attempt}", stack=[f"Error: card declined {attempt}", "at pay (pay.js:1)"])
        wire.call("PUSH", queue="work", name="charge", data={"order": 8}, jobId="order-8", removeOnComplete=True)
        wire.call("ACK", **take(wire), result={"paid": True})
        unwanted = wire.call("PUSH", queue="work", name="remind", data={"order": 9}, delay=3_600_000)["id"]
        wire.call("Update", id=unwanted, data={"order": 10})
        wire.call("Cancel", id=unwanted)
    return refund


def play_removed(broker, library):
    return play_removed_on_bunqueue(broker) if library == "bunqueue" else play(broker, "removed", library)


@pytest.mark.parametrize("library", [*LIBRARIES, "bunqueue"])
def test_a_removed_job_keeps_its_record_across_a_restart(broker, library):
    refund = play_removed(broker, library)
    broker.stop()
    broker.start()
    same(rows("jobs", address(broker)), [])
    listed = [(row["name"], row["state"], row["data"]) for row in rows("jobs", address(broker), "--removed")]
    same(listed, [("remind", "gone", {"order": 10}), ("charge", "completed", {"order": 8}), ("refund", "failed", {"order": 7})])
    record = job(broker, refund, "--removed")
    same((outcomes(record), record["error"], record["logs"]), (["failed"] * 3, "card declined 3", ["refund started"] * 3))
    for attempt, run in enumerate(record["runs"], 1):
        same(run["error"], f"card declined {attempt}")
        contains(run["stack"], f"card declined {attempt}", "at ")
        assert run["worker"] and run["startedAt"] <= run["endedAt"]
    same(["nextDueAt" in run for run in record["runs"]], [True, True, False])
    same(job(broker, "order-8", "--removed")["result"], {"paid": True})
    same([add["end"]["state"] for add in rows("adds", address(broker))], ["failed", "completed", "gone"])


@pytest.mark.parametrize("library", ["bullmq6", "bunqueue"])
def test_every_front_end_finds_a_removed_job(broker, library):
    refund = play_removed(broker, library)
    for words in ("declined", "refund"):
        same([row["id"] for row in rows("jobs", address(broker), "--removed", "--queue", "work", "--find", words)], [refund])
    code, _, said = onceoverd("jobs", address(broker), "--queue", "work", "--id", refund)
    same(code, 3)
    contains(said, "--removed")
    with Mcp("mcp", address(broker)) as mcp:
        contains(str(mcp.call("list_jobs", removed=True, words="declined")), "failed, removed")
        contains(str(mcp.call("show_job", queue="work", id=refund, removed=True)), "runs:", "card declined 1")

    def names(**query):
        return [row["name"] for row in broker.rpc({"type": "jobs", "limit": 9, **query})["rows"]]

    same((names(), names(removed="hide"), names(removed="append", filter="error:*declined*")), ([], [], ["refund"]))
    same(names(removed="only", queue="work"), ["remind", "charge", "refund"])
    first = broker.rpc({"type": "jobs", "limit": 2, "removed": "only"})
    same((first["total"], first["removed"], names(removed="only", after=first["next"])), (3, 3, ["refund"]))
    detail = broker.rpc({"type": "jobRecord", "id": "removed:1"})
    same([error["message"] for error in detail["errors"]], [f"card declined {attempt}" for attempt in (3, 2, 1)])
    contains(" ".join(span["text"] for span in detail["life"]), "Failed: `card declined 1` Backoff before attempt 2")
    contains(broker.rpc({"type": "add", "seq": 1})["since"], "failed after 3 runs with `card declined 3`, and was removed")
    errors = broker.rpc({"type": "hotspots", "from": 0, "to": 2**52})["errors"]
    same([(error["example"], error["failed"]) for error in errors], [("card declined 3", 1)])


@pytest.mark.parametrize("library", LIBRARIES)
def test_a_crashed_worker_is_reported_and_its_run_is_kept(broker, library):
    job_id = play(broker, "crash", library)
    until("the closed connection is recorded", lambda: "disconnectedAt" in job(broker, job_id)["runs"][0])
    (row,) = broker.rpc({"type": "jobs", "limit": 9})["rows"]
    same((row["state"], row["disconnectedAt"]), ("active", job(broker, job_id)["runs"][0]["disconnectedAt"]))
    play(broker, "recover", library)
    same(outcomes(job(broker, job_id)), ["stalled", "completed"])
    life = [span["text"] for span in broker.rpc({"type": "job", "id": row["id"]})["life"]]
    same(life[1:], ["Interrupted: the worker's connection closed", "Still locked by the disconnected worker", "Waited for a worker", "Completed"])


def test_every_way_to_end_a_bunqueue_run(broker):
    with broker.connect() as wire:
        job_id = wire.call("PUSH", queue="work", name="n", data={}, maxAttempts=9)["id"]
        with broker.connect() as crashed:
            take(crashed)
        wire.call("MoveToDelayed", **take(wire), delay=1)
        take(wire, lockTtl=1)
        wire.call("ACK", **take(wire))
    same(outcomes(job(broker, job_id)), ["disconnected", "requeued", "stalled", "completed"])


def test_only_the_newest_runs_are_kept(broker):
    with broker.connect() as wire:
        job_id = wire.call("PUSH", queue="work", name="n", data={})["id"]
        for _ in range(103):
            wire.call("MoveToWait", **take(wire))
    same(len(job(broker, job_id)["runs"]), 100)
    contains(onceoverd("jobs", address(broker), "--queue", "work", "--id", job_id)[1], "3 earlier runs not kept")
