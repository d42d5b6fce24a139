"""A server can have more waiting parents than are searched for a job's dependents."""
import pytest

from conformance.drivers import Bunqueue
from conformance.test_bunqueue_races import ADD
from conformance.test_saved_jobs import in_queue, on, run

pytestmark = pytest.mark.usefixtures("own_activity_log")
WARNING = "Cannot check all dependencies"


def add_parents(t, count):
    child = t.server.add("children")
    assert t.server.wire.call("PUSHB", queue="parents", jobs=[{"data": n, "dependsOn": [child]} for n in range(count)])["ok"]


@on("bunqueue", "onceover")
@pytest.mark.parametrize(("parents", "is_unchecked"), [(2_000, False), (2_100, True)])
def test_commands_warn_only_if_parents_were_left_out(t, parents, is_unchecked):
    add_parents(t, parents)
    for command in [["remove", "first"], ["remove", "--all", "--state", "failed"], ["clean", "--state", "failed"], ADD]:
        t.server.add_in_state("q", "failed")
        t.server.add_in_state("q", "waiting" if command == ADD else "failed", jobId="first", key="k")
        is_checked_by_server = command == ADD and not isinstance(t.server, Bunqueue)
        assert run(*in_queue(t, *command, "--yes")).stderr.count(WARNING) == (is_unchecked and not is_checked_by_server), command
        assert t.server.state("q", "first") is None


@on("onceover")
def test_the_cleanup_dialog_warns(t):
    t.server.add("q")
    add_parents(t, 2_100)
    t.connect(allow_changes=True)
    assert WARNING in t.rpc("cleanPreview", queue="q", state="waiting", olderThanMs=0)["warning"]
