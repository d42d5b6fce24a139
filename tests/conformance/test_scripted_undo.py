"""A script can undo its own change, and check the result, with only JSON and exit codes."""
import time

import pytest

from conformance.drivers import HOUR
from conformance.test_incomplete_undo import TOO_LARGE
from conformance.test_saved_jobs import SERVERS, in_queue, on, rows
from conformance.test_saved_local import push

pytestmark = pytest.mark.usefixtures("shared_files")


def outcomes(t, change, code):
    results = rows(*in_queue(t, "replay", "--change", change, "--yes"), code=code)
    return {row["id"]: row.get("reason", row["decision"]) for row in results}


@on(*SERVERS)
@pytest.mark.parametrize("command", [("remove", "--all"), ("clean",)], ids=["remove", "clean"])
def test_a_result_has_the_change_to_undo(t, command):
    jobs = [t.server.add_in_state("q", "failed") for _ in range(2)]
    [change] = {row["change"] for row in rows(*in_queue(t, *command, "--state", "failed", "--yes"), ONCEOVER_ACTIVITY_LOG="off")}
    assert outcomes(t, change, 0) == dict.fromkeys(jobs, "created")
    assert outcomes(t, change, 3) == dict.fromkeys(jobs, "already-back")
    rows(*in_queue(t, "remove", "--all", "--state", "waiting", "--yes"))
    assert outcomes(t, change, 3) == dict.fromkeys(jobs, "removed-again")


@on("bullmq", "bunqueue")
def test_a_result_shows_the_jobs_without_a_copy(t):
    def add_failed():
        return [t.server.add_in_state("q", "failed", data={"text": "x" * size}) for size in (1, TOO_LARGE)]

    small, large = add_failed()
    completed = t.server.add_in_state("q", "completed")
    removed = rows(*in_queue(t, "remove", "--all", "--state", "failed", "--yes"), ONCEOVER_SAVED_JOBS_MB="1")
    assert {row["id"]: "change" in row for row in removed} == {small: True, large: False}
    add_failed()
    [cleaned] = rows(*in_queue(t, "clean", "--state", "failed", "--yes"), ONCEOVER_SAVED_JOBS_MB="1")
    assert (cleaned["removed"], cleaned["notSaved"], "change" in cleaned) == (2, 1, True)
    [cleaned] = rows(*in_queue(t, "clean", "--state", "completed", "--yes"))
    assert (t.server.state("q", completed), cleaned.keys() & {"change", "notSaved"}) == (None, set())
    assert "change" not in rows(*in_queue(t, "remove", t.server.add("q"), "--no-save", "--yes"))[0]


@on("bullmq", "bunqueue", "onceover")
def test_an_add_that_replaces_a_job_has_the_change(t):
    add = in_queue(t, "add", "--data", "{}", "--key", "k", "--replace", "--delay", "1h", "--yes")
    [first] = rows(*add)
    [second] = rows(*add)
    [undone] = rows(*in_queue(t, "replay", "--change", second["change"], "--yes"))
    assert ("change" in first, undone["id"]) == (False, first["job"])
    assert outcomes(t, undone["change"], 0) == {second["job"]: "replaced"}


@on("bullmq", "bunqueue")
def test_no_advice_assumes_a_copy_that_was_not_saved(t):
    for size in (1, TOO_LARGE):
        t.server.release("q", "k")
        t.server.add("q", {"text": "x" * size}, key="k", delay=HOUR)
        [added] = rows(*in_queue(t, "add", "--data", "{}", "--key", "k", "--replace", "--yes"), ONCEOVER_SAVED_JOBS_MB="1")
        assert ("bring it back" in added["why"], added.get("notSaved")) == ((True, None) if size == 1 else (False, 1))


@on("bullmq", "bunqueue", "onceover")
def test_each_skipped_job_has_a_reason(t):
    older = t.server.add_in_state("q", "failed", key="shared")
    time.sleep(0.002)
    newer = t.server.add("q", key="shared")
    blocked = t.server.add("q", key="k", delay=HOUR)
    [change] = {row["change"] for row in rows(*in_queue(t, "remove", "--all", "--state=failed", "--state=waiting", "--state=delayed", "--yes"))}
    t.server.add("q", key="k")
    assert rows(*in_queue(t, "replay", "--change", change), code=1) == []
    assert outcomes(t, change, 3) == {older: "superseded", newer: "created", blocked: "blocked"}


@on("bullmq")
def test_a_job_of_a_flow_is_unsupported(t):
    parent, _ = t.server.add_flow("q")
    t.server.complete("q", t.server.take("q"))
    t.server.fail("q", t.server.take("q"))
    [removed] = rows(*in_queue(t, "remove", parent, "--yes"))
    assert outcomes(t, removed["change"], 3) == {parent: "unsupported"}


def test_a_recovery_that_deletes_a_job_has_the_change(broker):
    with broker.connect() as wire:
        push(wire, "failed", jobId="sync", maxAttempts=1)
        push(wire, "dropped", jobId="sync")
        pulled = wire.call("PULL", queue="q", owner="worker")
        wire.call("FAIL", id="sync", token=pulled["token"])
    local = ["--port", broker.port, "--queue", "q"]
    [result] = rows("replay", *local, "--not-run", "--yes")
    assert [row["data"] for row in rows("jobs", *local, "--removed", "--change", result["change"])] == [{"v": "failed"}]
