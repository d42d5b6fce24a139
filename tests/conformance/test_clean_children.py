"""A cleanup on a bunqueue server says which completed jobs a parent still needs."""
import json
import time

import pytest

from conformance.test_consequences import BUNQUEUE, ask
from conformance.test_saved_jobs import run
from kit.assertions import contains, same, until

pytestmark = pytest.mark.parametrize("server", [BUNQUEUE])


def add_ready_parent(t):
    """Adds a parent to the queue `parents`, and completes its child in `q`."""
    child = {"data": {"__parentId": "parent", "__parentQueue": "parents"}, "parentId": "parent"}
    parent = {"data": {"__childrenIds": ["child"]}, "dependsOn": ["child"], "childrenIds": ["child"], "maxAttempts": 1}
    t.server._call("PUSHF", jobs=[{"id": "child", "queue": "q", "input": child}, {"id": "parent", "queue": "parents", "input": parent}])
    t.server.complete("q", t.server.take("q"))
    until("the parent is ready", lambda: t.server.state("parents", "parent") == "waiting")


@pytest.mark.parametrize("parent_state", ["new", "failed", "retried", "running again", "completed"])
def test_a_cleanup_warns_only_if_a_parent_loses_a_result(t, parent_state):
    add_ready_parent(t)
    if parent_state != "new":
        t.server.fail("parents", t.server.take("parents"))
    if parent_state not in ("new", "failed"):
        run("retry", t.address, "--queue", "parents", "parent", "--yes")
    if parent_state in ("running again", "completed"):
        t.server.take("parents")
    if parent_state == "completed":
        t.server.complete("parents", "parent")
    t.server.add_in_state("q", "completed")
    cleanup = ask(t, "clean")
    code, output, *_ = cleanup.confirm()
    has_result = bool(t.server.wire.call("GetChildrenValues", id="parent")["data"]["values"])
    is_warned = "Job `child`: The job's parent, job `parent`, has failed" in cleanup.preview
    same((code, is_warned, json.loads(output)["kept"]), (0, not has_result and parent_state != "completed", int(has_result)))


@pytest.mark.parametrize("front_end", ["cli", "ui"])
def test_a_parent_that_fails_during_the_preview_keeps_its_child(t, front_end):
    add_ready_parent(t)
    parent = t.server.take("parents")
    if front_end == "cli":
        cleanup = ask(t, "clean")
        t.server.fail("parents", parent)
        code, _, error = cleanup.confirm()
        same(code, 3)
        contains(" ".join(error.split()), "changed after the preview", "job `parent`, has failed")
    else:
        t.connect(allow_changes=True)
        request = {"queue": "q", "state": "completed", "olderThanMs": 0}
        plan = t.rpc("cleanPreview", **request)["plan"]
        t.server.fail("parents", parent)
        same(t.refusal("cleanQueue", **request, plan=plan), "changed")
    same(t.server.state("q", "child"), "completed")


def test_a_cleanup_counts_each_job_once(t):
    add_ready_parent(t)
    t.server.wire.call("PUSHB", queue="q", jobs=[{"data": {}}] * 110)
    # These complete at the same time, so the first batch takes one job of the second.
    t.server._call("ACKB", ids=[job["id"] for job in t.server.wire.call("PULLB", queue="q", count=110)["jobs"]])
    aged_at = time.monotonic() + 5.1
    until("the jobs are too old to be checked one by one", lambda: time.monotonic() > aged_at)
    [result] = t.cli("clean", "--yes")
    same((result["removed"], result["kept"], result["skipped"]), (110, 1, 0))


def test_many_failed_jobs_do_not_block_a_cleanup(t):
    add_ready_parent(t)
    t.server.fail("parents", t.server.take("parents"))
    t.server.add_in_state("q", "completed")
    for _ in range(24):
        t.server.add_in_state("parents", "failed", data={"text": "x" * 900_000})
    cleanup = ask(t, "clean")
    contains(cleanup.preview, "Job `child`: Cannot check whether a failed or retried job depends")
    same((cleanup.confirm()[0], t.server.state("q", "child")), (0, None))
