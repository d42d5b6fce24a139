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
    contains(output, "A copy of 2 jobs", f"1 job {NOTE}")
    assert (len(copies(t.address)), len(undo(output, code=3))) == (3, 1)


@on("bullmq")
def test_an_ignored_repeat_option_is_no_tie(t):
    output = run(*in_queue(t, "remove", t.server.add("q", repeat={"every": 1_000_000}), "--yes")).stderr
    assert (NOTE in output, len(undo(output))) == (False, 1)
