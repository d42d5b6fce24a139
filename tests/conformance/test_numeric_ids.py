"""A custom job ID is diagnosed like any other if it is a number, and a generated ID is never taken for a custom one."""
import time

import pytest

from attach.follower import Follower, wait_until_followed
from conformance.driver_bull import Bull
from conformance.drivers import HOUR, BullMq, Bunqueue, Onceover
from conformance.session import Session
from conformance.test_redis_port import BullMqOnOnceover
from conformance.test_saved_jobs import in_queue, rows, run
from kit.assertions import contains, same, until

BULL = pytest.param((Bull, "bull4"), id="bull4")
# Later versions for Node.js reject a number.
BULLMQ = pytest.param((BullMq, "bullmq4"), id="bullmq4")
LOCAL = pytest.param((BullMqOnOnceover, "bullmq4"), id="local")


def raise_counter(t, to):
    """Makes the queue generate the IDs up to `to`, so that only a job's options show whether such an ID is custom."""
    for _ in range(to):
        t.server.add_in_state("q", "completed", removeOnComplete=True)


def count_copies(t):
    return [row["count"] for row in rows(*in_queue(t, "check", "--ignore", "no-workers")) if row.get("code") == "queued-copies"]


def why(t, text):
    return run(*in_queue(t, "why", text)).stdout.splitlines()[0]


@pytest.mark.parametrize("server", [BULL, BULLMQ, pytest.param((Bunqueue,), id="bunqueue"), pytest.param((Onceover,), id="onceover")])
def test_jobs_with_different_custom_ids_are_not_copies(t):
    for job in ("1001", "1002", "1003"):
        t.server.add("q", jobId=job)
    t.server.add("q")
    same(count_copies(t), [])
    t.server.add("q")
    same(count_copies(t), [2])


@pytest.mark.parametrize("server", [BULL, BULLMQ])
def test_the_id_of_a_failed_job_may_be_stuck_only_if_it_is_custom(t):
    raise_counter(t, 3)
    generated = t.server.add_in_state("q", "failed")
    custom = [t.server.add_in_state("q", "failed", jobId=job) for job in ("900", "2", "3")]
    t.server.add("q", jobId="2")
    if not isinstance(t.server, Bull):
        t.server.discard_add_history("q")
    same({row["key"]: row.get("mayBeStuck") for row in rows(*in_queue(t, "keys"))}, dict.fromkeys(custom, True))
    same([why(t, job) == "Job ID may be stuck" for job in (*custom, generated)], [True, True, True, False])


@pytest.mark.parametrize("server", [BULLMQ])
def test_why_says_that_a_generated_id_would_block_an_add(t):
    job = t.server.add("q")
    for text, is_taken in ((job, True), ("900", False)):
        same("ignore the add" in " ".join(run(*in_queue(t, "why", text)).stdout.split()), is_taken)
    t.server.add("q", jobId=job)
    same(len(rows(*in_queue(t, "jobs"))), 1)


@pytest.mark.parametrize("server", [BULL])
def test_check_says_that_it_cannot_judge_the_ids_of_completed_jobs(t):
    note = "IDs of completed jobs were not checked"
    t.server.add_in_state("q", "completed")
    assert note not in run(*in_queue(t, "check")).stderr
    t.server.add_in_state("q", "completed", jobId="900")
    assert note in run(*in_queue(t, "check")).stderr


@pytest.mark.parametrize("server", [LOCAL])
def test_a_broker_finds_a_blocked_add_after_the_events_are_trimmed(t):
    ui = Session(t.server.broker, t.server, t.proxy, "q")
    raise_counter(t, 3)
    same(ui.rpc("keys")["counts"]["stuck"], 0)
    t.server.add_in_state("q", "failed", jobId="2")
    t.server.add("q", jobId="2")
    t.server.discard_add_history("q")
    same([row["code"] for row in rows(*in_queue(t, "check"), code=3) if "code" in row], ["stuck-job-id"])
    until("the UI counts the ID", lambda: ui.rpc("keys")["counts"]["stuck"] == 1)


@pytest.mark.parametrize(("ids", "is_removed", "has_version"), [
    pytest.param(["500", "510", "520"], False, False, id="options"),
    pytest.param(["500", "510", "520"], True, True, id="version"),
    pytest.param(["700", "30", "900", "12", "950"], True, False, id="order"),
    pytest.param(["700", "700"], True, False, id="reuse"),
])
@pytest.mark.parametrize("server", [BULLMQ])
def test_a_gap_between_custom_ids_is_not_counted_as_adds(t, ids, is_removed, has_version):
    """Each case leaves one kind of evidence. The Python client records no version."""
    # A library records its version when it first opens a queue.
    t.queue = "versioned" if has_version else "q"
    t.server.redis("SET", f"bull:{t.queue}:id", 100_000)
    for job in ids:
        t.server.add_in_state(t.queue, "completed", jobId=job, removeOnComplete=is_removed)
    if not has_version:
        t.server.redis("HDEL", "bull:q:meta", "version")
    same([(row["decision"], row["job"]) for row in rows(*in_queue(t, "adds"))], [("created", job) for job in ids])


@pytest.mark.parametrize("server", [BULLMQ])
def test_an_add_before_a_job_finishes_is_not_taken_for_a_deferred_one(t):
    t.server.redis("SET", "bull:q:id", 100_000)
    running = t.server.add_in_state("q", "active", jobId="700")
    t.server.redis("CONFIG", "RESETSTAT")
    with Follower(t.address, "--queue", "q") as follower:
        wait_until_followed(t.server.redis)
        t.server.add("q", jobId="30")
        t.server.complete("q", running)
        t.server.add("q", jobId="last")
        same(follower.newest(2)["job"], "last")
    same([row["job"] for row in rows(*in_queue(t, "adds"))], ["700", "30", "last"])


@pytest.mark.parametrize("prefix", ["job-", ""], ids=["names", "numbers"])
@pytest.mark.parametrize("server", [BULLMQ])
def test_a_lower_custom_id_is_not_taken_for_an_older_job(t, prefix):
    t.server.add("q", jobId=f"{prefix}900", timestamp=time.time() * 1000 // 1 - 2 * HOUR)
    for number in range(1, 6):
        t.server.add_in_state("q", "completed", jobId=f"{prefix}{number}", lifo=True)
    t.server.add("q", jobId=f"{prefix}6", lifo=True)
    same([row["code"] for row in rows(*in_queue(t, "check"), code=3) if "code" in row], ["overtaken"])


@pytest.mark.parametrize("server", [BULLMQ])
def test_a_gap_is_unverified_if_nothing_shows_who_chose_the_ids(t):
    t.server.redis("SET", "bull:q:id", 600)
    t.server.add_in_state("q", "completed", jobId="500", removeOnComplete=True)
    t.server.redis("HDEL", "bull:q:meta", "version")
    for command in (["adds"], ["why", "user-7"]):
        contains(run(*in_queue(t, *command)).stdout, "these adds did not happen")
