"""A bunqueue server without the key commands, `RemoveDlqJob` and an ordered `Clean`."""
import sqlite3

import pytest

from attach.bunqueue_servers import BUNQUEUE_28
from conformance.drivers import HOUR, Bunqueue
from conformance.test_saved_jobs import copies, in_queue, run, undo
from kit.assertions import contains
from kit.proxy import Relay

pytestmark = [pytest.mark.usefixtures("shared_files"), pytest.mark.parametrize("server", [(Bunqueue, None, BUNQUEUE_28)], ids=["2.8"])]
UPGRADE = "Upgrade the server to bunqueue 2.9.3 or later."


def test_jobs_with_keys_come_back(t):
    added = {"plain": {}, "keyed": {"key": "k", "ttl": HOUR}, "replacing": {"key": "r", "replace": True}}
    for job, options in added.items():
        t.server.add("q", {"name": job}, jobId=job, **options)
    before = {job: t.server.stored_add("q", job) for job in added}
    undo(run(*in_queue(t, "remove", "--all", "--state", "waiting", "--yes")).stderr)
    before["replacing"]["deduplicationReplace"] = False
    assert {job: t.server.stored_add("q", job) for job in added} == before
    assert t.server.add("q", key="k") == "keyed"


@pytest.mark.parametrize("replace", [False, True])
def test_a_job_whose_key_is_held_stays_saved_and_replaces_nothing(t, replace):
    job = t.server.add("q", {"v": "old"}, key="k", replace=replace)
    output = run(*in_queue(t, "remove", job, "--yes")).stderr
    owner = t.server.add("q", {"v": "new"}, key="k")
    contains(run(*in_queue(t, "replay", "--removed", job, "--yes"), code=3).stderr, "unless its key is held", "cannot be looked up")
    assert (t.server.state("q", owner), [row["saved"]["broughtBackAs"] for row in copies(t.address)]) == ("waiting", [None])
    t.server.wire.call("Cancel", id=owner)
    [added] = undo(output)
    assert t.server.data("q", added["job"]) == {"v": "old"}


def test_an_add_that_loses_a_race_has_not_brought_its_job_back(t):
    def add_first(command, forward):
        if command["cmd"] == "PUSH":
            t.server.add("q", {"v": "new"}, key="k")
        return forward(command)

    job = t.server.add("q", {"v": "old"}, key="k")
    with Relay(t.server.port, add_first) as relay:
        t.address = t.server.address(port=relay.port)
        run(*in_queue(t, "remove", job, "--yes"))
        run(*in_queue(t, "replay", "--removed", job, "--yes"), code=3)
        assert [row["saved"]["broughtBackAs"] for row in copies(t.address)] == [None]


def test_missing_commands_are_explained_before_any_change(t):
    failed = t.server.add_in_state("q", "failed")
    waiting = t.server.add("q", key="k")
    for command in (["keys"], ["why", "k"], ["release", "k", "--yes"], ["clean", "--state=failed", "--older-than=0", "--yes"]):
        contains(run(*in_queue(t, *command), code=1).stderr, UPGRADE)
    output = run(*in_queue(t, "remove", "--all", "--state=failed", "--state=waiting", "--yes"), code=3).stderr
    contains(output, f"1 job will be skipped: This bunqueue version cannot remove selected failed jobs. {UPGRADE}")
    assert ([row["id"] for row in copies(t.address)], t.server.state("q", failed)) == ([waiting], "failed")


def test_a_cleanup_keeps_the_completed_job_that_a_parent_needs(t):
    old, needed, newer = [t.server.add_in_state("q", "completed") for _ in range(3)]
    # The server reads the completion times again when it starts.
    t.server.server.kill()
    with sqlite3.connect(t.server.server.file) as database:
        database.execute("UPDATE jobs SET completed_at = completed_at - ? WHERE id = ?", (HOUR, old))
    t.server.wire = t.server.server.start().wire
    unfinished = t.server.add("other")
    parent = t.server.add("parents", dependsOn=[needed, unfinished])
    contains(run(*in_queue(t, "clean", "--older-than=0", "--yes")).stderr, "Removed 1 completed job", f"also remove job `{needed}`")
    assert [t.server.state("q", job) for job in (old, needed, newer)] == [None, "completed", "completed"]
    t.server.complete("other", t.server.take("other"))
    assert t.server.wire.call("PULL", queue="parents", timeout=20_000)["job"]["id"] == parent


def test_the_ui_does_not_call_an_unreadable_key_free(t):
    t.server.add("q", key="k")
    t.connect()
    t.wait("the key scan has failed", lambda: [row["key"]["isUnknown"] for row in t.rows("jobs")] == [True])


@pytest.fixture
def oldest(t):
    """Imitates bunqueue 2.7.14, which counts no waiting parents and lists no failed jobs."""
    def imitate(command, forward):
        response = forward(command)
        if command["cmd"] == "Hello":
            response["version"] = "2.7.14"
        elif command["cmd"] == "GetJobCounts":
            response["counts"]["waiting-children"] = 0
        elif command["cmd"] == "GetJobs" and command["state"] == ["failed"]:
            response["jobs"] = []
        return response

    with Relay(t.server.port, imitate) as relay:
        t.address = t.server.address(port=relay.port)
        yield


def test_wrong_counts_and_lists_give_no_false_all_clear(t, oldest):
    needed = t.server.add_in_state("q", "completed")
    t.server.add("parents", dependsOn=[needed, t.server.add("other")])
    contains(run(*in_queue(t, "clean", "--older-than=0", "--yes")).stderr, "Kept 1 job")
    run(*in_queue(t, "jobs"))
    t.server.add_in_state("q", "failed")
    contains(run(*in_queue(t, "jobs"), code=1).stderr, "Skipped failed jobs", UPGRADE)


def test_a_job_that_the_server_cannot_take_does_not_stop_the_others(t, oldest):
    jobs = [t.server.add("q", **options) for options in ({"jobId": "reused"}, {"backoff": {"type": "fixed", "delay": 50}}, {"jobId": "last"})]
    output = run(*in_queue(t, "remove", "--all", "--state", "waiting", "--yes")).stderr
    t.server.add_in_state("q", "completed", jobId="reused")
    undo(output, code=3)
    assert {row["id"]: row["saved"]["broughtBackAs"] for row in copies(t.address)} == dict.fromkeys(jobs) | {"last": "last"}
