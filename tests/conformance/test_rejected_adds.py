"""An undo or a recovery passes a job that the server rejects, and stops if the server rejects every add."""
import contextlib
import sqlite3

import pytest

from conformance.test_saved_jobs import copies, in_queue, on, rows, run
from kit.assertions import contains
from kit.proxy import Relay

pytestmark = pytest.mark.usefixtures("shared_files")
JOBS = ["a", "b", "c"]


def remove_three(t):
    for job in JOBS:
        t.server.add("q", {"v": job}, jobId=job)
    run(*in_queue(t, "remove", "--all", "--state=waiting", "--yes"))
    return in_queue(t, "replay", "--change", copies(t.address)[0]["saved"]["change"], "--yes")


def block_id(t, job):
    """Makes the server reject adds with this ID until the job in the queue `other` has completed."""
    t.server.add("children", jobId=job, removeOnComplete=True)
    t.server.add("parents", dependsOn=[job, t.server.add("other")])
    t.server.complete("children", t.server.take("children"))


def waiting(t):
    return sorted(row["id"] for row in rows(*in_queue(t, "jobs", "--state=waiting")))


@on("bunqueue", "onceover")
def test_a_job_whose_id_a_parent_still_needs_does_not_block_the_others(t):
    replay = remove_three(t)
    block_id(t, "b")
    contains(run(*replay, code=3).stderr, "Brought back 2 jobs.", "Job `b`: ", "once the jobs that depend on")
    assert (waiting(t), rows("activity")[0]["detail"]) == (["a", "c"], "1 job could not be brought back.")
    assert {row["id"]: row["reason"] for row in rows(*replay, code=3)} == {"a": "already-back", "b": "rejected", "c": "already-back"}
    t.server.complete("other", t.server.take("other"))
    run(*replay)
    assert waiting(t) == JOBS


@on("bunqueue")
@pytest.mark.parametrize(("reason", "code", "back"), [
    ("Group g has reached its maximum size of 5", 3, ["a", "c"]),
    ("Duplicate unique_key (extended TTL)", 3, ["a", "c"]),
    ("Cannot replace deduplicated job x because live jobs depend on it", 3, ["a", "c"]),
    ("PostgreSQL operation queue is saturated", 1, ["a"]),
])
def test_only_a_rejection_of_the_job_itself_lets_later_jobs_pass(t, reason, code, back):
    rejected = []

    def reject_once(command, forward):
        if command["cmd"] == "PUSH" and command["jobId"] == "b" and not rejected:
            rejected.append(command)
            return {"ok": False, "error": reason}
        return forward(command)

    with Relay(t.server.port, reject_once) as relay:
        t.address = t.server.address(port=relay.port)
        replay = remove_three(t)
        run(*replay, code=code)
        assert waiting(t) == back
        run(*replay)
        assert waiting(t) == JOBS


@on("onceover")
def test_a_recovery_passes_a_rejected_add_and_sends_it_later(t):
    # The add log still has the adds of other tests.
    t.queue = "recovered"
    for job in JOBS:
        t.server.add(t.queue, {"v": "first"}, jobId=job)
        t.server.add(t.queue, {"v": "dropped"}, jobId=job)
        t.server.complete(t.queue, t.server.take(t.queue))
    block_id(t, "b")
    recover = in_queue(t, "replay", "--not-run", "--yes")
    contains(run(*recover, code=3).stderr, "Replayed 2 adds. Could not replay 1 add.", "once the jobs that depend on")
    assert waiting(t) == ["a", "c"]
    t.server.complete("other", t.server.take("other"))
    run(*recover)
    assert waiting(t) == JOBS


@on("bunqueue")
@pytest.mark.parametrize("option", ["ttl", "timeout"])
def test_an_option_that_only_embedded_bunqueue_accepts_does_not_block_the_others(t, option):
    for job in JOBS:
        t.server.add("q", {"v": job}, jobId=job)
    t.server.server.kill()
    with contextlib.closing(sqlite3.connect(t.server.server.file)) as database, database:
        database.execute(f"UPDATE jobs SET {option} = 400 * 86400000 WHERE id = 'b'")
    t.server.wire = t.server.server.start().wire
    run(*in_queue(t, "remove", "--all", "--state=waiting", "--yes"))
    replay = in_queue(t, "replay", "--change", copies(t.address)[0]["saved"]["change"], "--yes")
    contains(run(*replay, code=3).stderr, f"`{option}` must be between")
    assert waiting(t) == ["a", "c"]
