"""The undo of a removal says if some of its jobs have no copy."""
import contextlib
import json
import os
import sqlite3

import pytest

from conformance.test_saved_jobs import confirm, copies, in_queue, on, run
from kit.assertions import contains
from kit.mcp import Mcp

pytestmark = pytest.mark.usefixtures("shared_files")
WARNING = "also deleted 1 job without a copy"
TOO_LARGE = 1_200_000


def remove_all(t, *sizes):
    """Removes jobs with these payload sizes, with 1 MiB for their copies. Returns the ID of the change."""
    for size in sizes:
        t.server.add("q", {"text": "x" * size})
    run(*in_queue(t, "remove", "--all", "--state", "waiting", "--yes"), ONCEOVER_SAVED_JOBS_MB="1")
    return copies(t.address)[0]["saved"]["change"]


@on("bullmq", "bunqueue")
def test_the_command_warns_only_for_the_whole_change(t):
    change = remove_all(t, TOO_LARGE, 1, 1)
    single = run(*in_queue(t, "replay", "--change", change, "--removed", copies(t.address)[0]["id"], "--yes")).stderr
    assert "without a copy" not in single
    contains(run(*in_queue(t, "replay", "--change", change, "--yes")).stderr, WARNING, "Brought back 1 job")
    # A later removal that saves every job is complete.
    run(*in_queue(t, "remove", "--all", "--state", "waiting", "--yes"))
    later = copies(t.address)[0]["saved"]["change"]
    assert "without a copy" not in run(*in_queue(t, "replay", "--change", later, "--yes")).stderr


@on("bullmq", "bunqueue")
def test_the_ui_warns_in_the_preview_and_the_result(t):
    change = remove_all(t, TOO_LARGE, 1)
    t.connect(allow_changes=True)
    contains(t.rpc("bringBackPreview", id=change)["warning"], WARNING)
    result = confirm(t, "bringBack", id=change)
    assert result["isWarning"]
    contains(result["detail"], WARNING)


@on("bullmq", "bunqueue")
def test_the_list_of_the_change_warns(t):
    change = remove_all(t, TOO_LARGE, 1)
    contains(run("jobs", t.address, "--removed", "--change", change).stderr, WARNING)
    assert "without a copy" not in run("jobs", t.address, "--removed").stderr
    t.connect()
    contains(t.rpc("jobs", removed="only", change=change)["note"], WARNING)


@on("bullmq")
def test_mcp_warns(t):
    change = remove_all(t, TOO_LARGE, 1)
    with Mcp("mcp", t.address, "--allow-changes", env=t.host.activity_env) as mcp:
        contains(mcp.call("list_jobs", change=change)[1], WARNING)
        contains(mcp.call("replay_add", queue="q", change=change)[1], WARNING, "Brought back 1 job")


@on("bullmq")
def test_the_count_is_erased_with_the_last_copy(t):
    def counts():
        with contextlib.closing(sqlite3.connect(os.environ["ONCEOVER_SAVED_JOBS"])) as database:
            return database.execute("SELECT change, jobs FROM unsaved").fetchall()

    change = remove_all(t, TOO_LARGE, 1, 1)
    erase = in_queue(t, "jobs", "--removed", "--erase", "--yes", "--json")
    assert json.loads(run(*erase, "--id", copies(t.address)[0]["id"]).stdout) == {"erased": 1}
    assert counts() == [(change, 1)]
    run(*erase)
    assert counts() == []


@on("bullmq", "bunqueue")
def test_saving_resumes_after_an_error(t):
    remove_all(t, 1)
    jobs = [t.server.add("q") for _ in range(40)]
    with contextlib.closing(sqlite3.connect(os.environ["ONCEOVER_SAVED_JOBS"])) as database, database:
        database.execute(f"CREATE TRIGGER fault BEFORE INSERT ON jobs WHEN new.id = '{jobs[15]}' BEGIN SELECT raise(ABORT, 'fault'); END")
    output = run(*in_queue(t, "remove", "--all", "--state", "waiting", "--yes")).stderr
    saved = copies(t.address)
    missing = set(jobs) - {copy["id"] for copy in saved}
    assert jobs[15] in missing and not missing & {jobs[0], jobs[-1]}
    contains(output, f"No copy was saved of {len(missing)} removed jobs")
    undo = run(*in_queue(t, "replay", "--change", saved[0]["saved"]["change"], "--yes")).stderr
    contains(undo, f"also deleted {len(missing)} jobs without a copy", f"Brought back {len(jobs) - len(missing)} jobs")


@on("bullmq")
def test_a_queue_that_the_change_did_not_touch_gets_no_warning(t):
    change = remove_all(t, TOO_LARGE, 1)
    output = run("replay", t.address, "--queue", "other", "--change", change, "--yes", code=3).stderr
    contains(output, "No saved jobs were found in this queue")
    assert "without a copy" not in output
