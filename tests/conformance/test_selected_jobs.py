"""A bulk preview in the UI covers the jobs that the user saw, and claims only what is known about their keys."""
import time

import pytest

from conformance.drivers import HOUR, BullMq
from conformance.test_consequences import local
from conformance.test_saved_jobs import SERVERS, in_queue, on, run
from kit.assertions import contains, same

pytestmark = pytest.mark.usefixtures("own_activity_log")
CASES = [*(f"{name} jobs" for name in SERVERS), "local jobs", "bullmq keys", "bull keys", "local keys"]


def check_reused_id(t, ui, selected):
    """`selected` has the creation times of the jobs `kept` and `reused`, by their IDs in the UI."""
    run(*in_queue(t, "remove", "reused", "--yes"))
    time.sleep(0.002)
    t.server.add("q", {"v": 2}, jobId="reused", delay=HOUR)
    removal = {"action": "remove", "jobs": {"by": "ids", "ids": list(selected), "createdAt": selected}}
    # The first preview can still have the earlier job, so the second one is its refresh.
    ui.rpc("bulkJobs", **removal, plan=ui.rpc("jobsPreview", **removal)["plan"])
    same((t.server.state("q", "kept"), t.server.state("q", "reused")), (None, "delayed"))
    preview = ui.rpc("jobsPreview", **removal)
    same((preview["possible"], preview["sample"]), (0, []))
    contains(preview["note"], "2 of the selected jobs no longer exist")


@pytest.mark.parametrize(("server", "case"), [(SERVERS.get(case.split()[0], SERVERS["onceover"]), case) for case in CASES], ids=CASES)
def test_a_job_that_reuses_a_selected_id_is_not_removed(t, case):
    place, screen = case.split()
    is_local = place == "local"
    for job in ("kept", "reused"):
        t.server.add_in_state("q", "failed" if screen == "keys" and isinstance(t.server, BullMq) else "delayed", jobId=job)
    ui = local(t) if is_local else t
    if not is_local:
        t.connect(allow_changes=True)
    if screen == "keys":
        selected = {row["ownerId"]: row["registeredAt"] for row in ui.rows("keys", chip="jobIds")}
    else:
        selected = {row["id"]: row["createdAt"] for row in ui.rows("jobs")}
    same(len(selected), 2)
    check_reused_id(t, ui, selected)


@on(*SERVERS)
def test_a_new_jobs_key_is_not_called_free(t):
    t.server.add("q")
    t.connect()
    job = t.id(t.server.add("q", key="k"))
    row = t.wait("the job is listed", lambda: next((row for row in t.rows("jobs") if row["id"] == job), None))
    assert row["key"]["held"] or row["key"]["isUnknown"], row
    preview = t.rpc("jobsPreview", action="remove", jobs={"by": "matching", "queue": "q", "state": None, "filter": "", "exactly": None})
    same(preview["keys"] + preview.get("unknownKeys", 0), 1)
