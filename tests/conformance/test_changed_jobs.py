"""Jobs that have changed since their add can be removed, and come back as they last were."""
import pytest

from conformance.drivers import HOUR, BullMq
from conformance.test_saved_jobs import SERVERS, confirm, in_queue, on, run, undo
from kit.assertions import until

pytestmark = pytest.mark.usefixtures("own_activity_log")
BULLMQ = pytest.mark.parametrize("server", [(BullMq, "bullmq4"), (BullMq, "bullmq6")], ids=["bullmq4", "bullmq6"])


def do(t, action, queue, **fields):
    return t.server.program.ask(action, t.server.package, "bull", queue, **fields)


def remove_all(t, state):
    return run(*in_queue(t, "remove", "--all", "--state", state, "--yes")).stderr


def assert_same_runs(t, jobs):
    """Compares the queue with one whose jobs were not removed."""
    def runs(queue):
        return [t.server.data(queue, t.server.take(queue)) for _ in range(jobs)]

    assert runs("q") == runs("untouched")


@BULLMQ
@pytest.mark.parametrize("others", [0, 40], ids=["read_by_commands", "read_by_script"])
def test_new_priorities_and_promotions_keep_their_order(t, others):
    for queue in ["q", "untouched"]:
        promoted = t.server.add(queue, {"n": "promoted"}, priority=5, delay=HOUR)
        jobs = [t.server.add(queue, {"n": n}, priority=priority) for n, priority in enumerate([0, 5, 5, 5, 5] + [5] * others)]
        for job, priority in zip(jobs[:4], [7, 9, 5, 1], strict=True):
            do(t, "prioritize", queue, id=job, priority=priority)
        t.server.promote(queue, promoted)
    undo(remove_all(t, "prioritized"))
    assert_same_runs(t, 6 + others)


@BULLMQ
def test_overdue_jobs_come_back_in_the_order_of_their_due_times(t):
    for queue in ["q", "untouched"]:
        for due_at in [300, 100, 200]:
            job = t.server.add(queue, {"dueAt": due_at}, delay=HOUR)
            t.server.redis("ZADD", f"bull:{queue}:delayed", due_at * 4096, job)
    undo(remove_all(t, "delayed"))
    assert_same_runs(t, 3)


@on("bull")
def test_lifo_does_not_reverse_jobs_with_a_priority(t):
    for queue in ["q", "untouched"]:
        for number in range(3):
            t.server.add(queue, {"n": number}, priority=2, lifo=True)
    undo(remove_all(t, "waiting"))
    assert_same_runs(t, 3)


@on("bullmq")
def test_a_payload_that_has_outgrown_its_size_limit_comes_back(t):
    do(t, "update", "q", id=t.server.add("q", sizeLimit=30), data={"text": "x" * 100})
    [back] = undo(remove_all(t, "waiting"))
    assert t.server.data("q", back["job"]) == {"text": "x" * 100}


@on("bullmq")
@pytest.mark.parametrize(("version", "state", "expected"), [
    ("bullmq:3.16.2", "failed", "waiting"),
    ("", "failed", "waiting"),
    ("", "prioritized", "prioritized"),
    ("bullmq:4.18.3", "failed", "prioritized"),
])
def test_a_job_is_prioritized_only_if_its_workers_read_that_set(t, version, state, expected):
    t.server.add("q", priority=2)
    if state == "failed":
        t.server.fail("q", t.server.take("q"))
    t.server.redis("HSET", "bull:q:meta", "version", version)
    [back] = undo(remove_all(t, state))
    assert (t.server.state("q", back["job"]), t.server.redis("HGET", f"bull:q:{back['job']}", "priority")) == (expected, "2")


@on("bullmq")
def test_only_a_saved_job_can_have_a_priority_on_bullmq_3(t):
    replay = in_queue(t, "replay", t.server.add_in_state("q", "failed", priority=2), "--yes")
    t.server.redis("HDEL", "bull:q:meta", "version")
    run(*replay)
    t.server.redis("ZADD", "bull:q:priority", 2, t.server.add("q"))
    assert "needs BullMQ 4" in run(*replay, code=1).stderr
    [back] = undo(remove_all(t, "failed"))
    assert t.server.state("q", back["job"]) == "waiting"


@pytest.mark.parametrize("server", [(BullMq, "bullmq4")], ids=["bullmq4"])
def test_a_waiting_job_with_a_priority_keeps_its_place(t):
    for queue in ["q", "untouched"]:
        do(t, "retry", queue, id=t.server.add_in_state(queue, "failed", data={"n": 1}, priority=5), state="failed")
        t.server.add(queue, {"n": 2})
    undo(remove_all(t, "waiting"))
    assert_same_runs(t, 2)


@on("bunqueue", "onceover")
@pytest.mark.parametrize(("command", "state"), [("remove", None), ("promote", "waiting")])
def test_all_includes_a_job_in_backoff(t, command, state):
    job = t.server.wire.call("PUSH", queue="q", data={}, maxAttempts=2, backoff=HOUR, durable=True)["id"]
    t.server.fail("q", t.server.take("q"))
    run(*in_queue(t, command, "--all", "--state", "delayed", "--yes"))
    assert t.server.state("q", job) == state


@on("bunqueue", "onceover")
@pytest.mark.parametrize("key", [None, "k"])
def test_a_bunqueue_job_keeps_its_new_priority(t, key):
    t.server.wire.call("ChangePriority", id=t.server.add("q", key=key, priority=5), priority=3, lifo=True)
    [back] = undo(remove_all(t, "prioritized"))
    job = t.server.wire.call("GetJob", id=back["job"])["job"]
    assert (job["priority"], job["lifo"]) == (3, True)


@on(*SERVERS)
def test_a_preview_leaves_out_selected_jobs_that_another_client_has_removed(t):
    jobs = [t.server.add("q") for _ in range(3)]
    t.connect(allow_changes=True)
    shown = until("the jobs are listed", lambda: t.rpc("jobs", limit=10)["rows"])
    for job in jobs[:2]:
        run(*in_queue(t, "remove", job, "--yes"))
    removal = {"action": "remove", "jobs": {"by": "ids", "ids": [row["id"] for row in shown]}}
    preview = t.rpc("jobsPreview", **removal)
    assert (preview["possible"], preview["note"]) == (1, "2 of the selected jobs no longer exist.")
    assert len(t.change("bulkJobs", **removal, plan=preview["plan"])["leftAlone"]) == 2


def remove_in_ui_and_undo(t, selection):
    t.connect(allow_changes=True)
    removal = {"action": "remove", "jobs": selection}
    confirm(t, "bringBack", id=t.change("bulkJobs", **removal, plan=t.rpc("jobsPreview", **removal)["plan"])["savedChange"])


@on("bullmq", "bull")
@pytest.mark.parametrize("selection", [{"by": "ids", "ids": ["q/3", "q/1", "q/2"]}, {"by": "matching", "queue": "q", "filter": ""}])
def test_a_selection_keeps_the_place_of_a_promoted_job(t, selection):
    for queue in ["q", "untouched"]:
        promoted = t.server.add(queue, {"n": 1}, delay=HOUR)
        t.server.add(queue, {"n": 2})
        t.server.promote(queue, promoted)
        t.server.add(queue, {"n": 3})
    remove_in_ui_and_undo(t, selection)
    assert_same_runs(t, 3)


@on(*SERVERS)
def test_a_waiting_job_gets_its_key_back_before_a_failed_one(t):
    jobs = [t.server.add_in_state("q", state, data={"was": state}, key="k") for state in ["failed", "waiting"]]
    remove_in_ui_and_undo(t, {"by": "ids", "ids": [f"q/{job}" for job in jobs]})
    assert t.server.data("q", t.server.take("q")) == {"was": "waiting"}
