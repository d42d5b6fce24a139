"""A custom job ID is diagnosed like any other if it is a number, and a generated ID is never taken for a custom one."""
import pytest

from conformance.driver_bull import Bull
from conformance.drivers import BullMq, Bunqueue, Onceover
from conformance.session import Session
from conformance.test_redis_port import BullMqOnOnceover
from conformance.test_saved_jobs import in_queue, rows, run
from kit.assertions import same, until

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
