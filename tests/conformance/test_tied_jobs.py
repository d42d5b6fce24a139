"""A preview says how many of the saved jobs cannot be brought back."""
import pytest

from conformance.test_saved_jobs import copies, in_queue, on, run, undo
from kit.assertions import contains

pytestmark = pytest.mark.usefixtures("own_activity_log")
NOTE = "of a flow, schedule or group cannot be brought back"


@on("bullmq", "bunqueue", "onceover")
def test_a_removal(t):
    assert NOTE not in run(*in_queue(t, "remove", t.server.add("q"), "--yes")).stderr
    t.server.add_flow("q")
    t.server.complete("q", t.server.take("q"))
    t.server.fail("q", t.server.take("q"))
    t.server.add_in_state("q", "failed")
    output = run(*in_queue(t, "remove", "--all", "--state", "failed", "--state", "delayed", "--yes")).stderr
    contains(output, "Copies of 2 jobs", f"1 job {NOTE}")
    assert (len(copies(t.address)), len(undo(output, code=3))) == (3, 1)


@on("bullmq")
def test_an_ignored_repeat_option_is_no_tie(t):
    output = run(*in_queue(t, "remove", t.server.add("q", repeat={"every": 1_000_000}), "--yes")).stderr
    assert (NOTE in output, len(undo(output))) == (False, 1)


@on("bullmq")
def test_a_repeat_option_starts_no_series_without_notice(t):
    job = t.server.add("q", repeat={"every": 1_000_000}, group={"id": "g"})
    run(*in_queue(t, "replay", job, "--yes"), code=1)
    for removed, warns in ((job, True), (t.server.add("q"), False)):
        run(*in_queue(t, "remove", removed, "--yes"))
        assert ("new series" in run(*in_queue(t, "replay", "--removed", removed, "--yes")).stderr) == warns


@on("bullmq", "bull")
def test_an_ignored_group_option_is_no_tie(t):
    job = t.server.add("q", group={"id": "g"})
    output = run(*in_queue(t, "remove", job, "--yes")).stderr
    assert (NOTE in output, len(undo(output))) == (False, 1)
    contains(t.server.stored_add("q", t.server.take("q"))["opts"], '"group":{"id":"g"}')


@on("bullmq")
def test_a_job_of_a_pro_group_is_tied(t):
    job = t.server.add_in_state("q", "failed", group={"id": "g"})
    t.server.redis("HSET", f"bull:q:{job}", "gid", "g")
    contains(run(*in_queue(t, "replay", job, "--yes"), code=1).stderr, "BullMQ Pro group")
    contains(run(*in_queue(t, "remove", job, "--yes")).stderr, f"1 job {NOTE}")
    run(*in_queue(t, "replay", "--removed", job, "--yes"), code=3)


@on("bullmq")
def test_a_detached_child_comes_back_without_its_parent(t):
    parent, child = t.server.add_flow("q")
    t.server.program.ask("detach", t.server.package, "bull", "q", id=child)
    output = run(*in_queue(t, "remove", child, "--yes")).stderr
    assert (NOTE in output, len(undo(output))) == (False, 1)
    for job in (parent, child):
        assert t.server.take("q") == job
        t.server.complete("q", job)
    assert t.server.redis("EXISTS", f"bull:q:{parent}:processed") == 0


@on("bullmq", "bull")
def test_a_job_with_an_ignored_group_option_is_replayed(t):
    job = t.server.add("q", group={"id": "g"})
    run(*in_queue(t, "replay", job, "--yes"))
    assert t.server.take("q") == job
    contains(t.server.stored_add("q", t.server.take("q"))["opts"], '"group":{"id":"g"}')


@on("bullmq")
def test_a_child_is_replayed_only_once_it_is_detached(t):
    parent, _ = t.server.add_flow("q")
    child = t.server.add("q", parent={"id": parent, "queue": "bull:q"})
    contains(run(*in_queue(t, "replay", child, "--yes"), code=1).stderr, "belongs to a flow")
    t.server.program.ask("detach", t.server.package, "bull", "q", id=child)
    run(*in_queue(t, "replay", child, "--yes"))
    assert (t.server.redis("LLEN", "bull:q:wait"), t.server.redis("SCARD", f"bull:q:{parent}:dependencies")) == (3, 1)
