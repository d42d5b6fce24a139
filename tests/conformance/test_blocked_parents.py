"""`check` reports a parent behind a failed child, even if another job has completed since the parent was added."""
import pytest

from conformance.test_saved_jobs import in_queue, on, rows
from kit.assertions import contains, until

pytestmark = pytest.mark.usefixtures("own_activity_log")


@on("bullmq", "bunqueue", "onceover")
def test_a_later_completion_does_not_hide_a_blocked_parent(t):
    def warnings():
        found = rows(*in_queue(t, "check", "--max-wait", "1ms", "--ignore", "no-workers", "--ignore", "long-running"))
        return [row for row in found if row["code"] == "no-completions"]

    _, child = t.server.add_flow("q")
    t.server.fail("q", t.server.take("q"))
    t.server.add("q")
    t.server.complete("q", t.server.take("q"))
    until("the parent is reported", warnings)
    contains(str(warnings()), child, "will never complete")
    rows(*in_queue(t, "retry", child, "--yes"))
    for _ in range(2):
        t.server.complete("q", t.server.take("q"))
    assert warnings() == []
