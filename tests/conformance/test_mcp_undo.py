"""An assistant removes jobs and brings them back while the server or the connection fails."""
import json

import pytest

from conformance.test_copy_matches import has_copy
from conformance.test_failing_servers import last_entry, remove_all, waiting
from conformance.test_interrupts import in_flight
from conformance.test_replace_races import ADD_MARKERS
from conformance.test_saved_jobs import on
from kit.assertions import PATIENCE_S, contains, until
from kit.mcp import Mcp
from kit.proxy import Disconnect

pytestmark = pytest.mark.usefixtures("shared_files")


def send(mcp, **message):
    print(json.dumps({"jsonrpc": "2.0", **message}), file=mcp.process.stdin, flush=True)


def start_undo(mcp, change, request=99):
    send(mcp, id=request, method="tools/call", params={"name": "replay_add", "arguments": {"queue": "q", "change": change}})


def call_with_plan(mcp, **arguments):
    plan = mcp.call("replay_add", preview=True, **arguments)[1].split('"')[-2]
    return mcp.call("replay_add", plan=plan, **arguments)


def lose_response(t, is_due):
    def hook(_):
        if is_due():
            t.proxy.on_response = None
            raise Disconnect

    t.proxy.on_response = hook


@on("bullmq", "bunqueue", "onceover")
def test_a_canceled_undo_stops_and_can_be_continued(t):
    _, replay = remove_all(t)
    with Mcp("mcp", t.address, "--allow-changes") as mcp:
        with in_flight(t, ADD_MARKERS, lambda: start_undo(mcp, replay[-2])):
            send(mcp, method="notifications/cancelled", params={"requestId": 99})
            mcp.request("ping")
        until("the call has ended", lambda: last_entry()["outcome"] != "unconfirmed")
        assert (last_entry()["outcome"], waiting(t)) == ("partial", [0])
        assert mcp.call("replay_add", queue="q", change=replay[-2])[0]
    assert waiting(t) == [0, 1, 2]


@on("bullmq")
def test_a_repeated_undo_waits_for_the_last_step_of_the_canceled_one(t):
    _, replay = remove_all(t)
    with Mcp("mcp", t.address, "--allow-changes") as mcp:
        with in_flight(t, ADD_MARKERS, lambda: start_undo(mcp, replay[-2])):
            send(mcp, method="notifications/cancelled", params={"requestId": 99})
            start_undo(mcp, replay[-2], request=100)
            mcp.request("ping")
        result = json.loads(mcp.process.stdout.readline())["result"]
    assert (result["isError"], waiting(t)) == (False, [0, 1, 2])


@on("bullmq")
def test_the_end_of_the_input_does_not_cancel_a_call(t):
    _, replay = remove_all(t)
    with Mcp("mcp", t.address, "--allow-changes") as mcp:
        start_undo(mcp, replay[-2])
    assert (mcp.process.wait(PATIENCE_S), waiting(t)) == (0, [0, 1, 2])


@on("bullmq", "bunqueue")
def test_an_unconfirmed_removal_names_its_copy_and_needs_a_preview(t):
    job = t.server.add("q", {"v": 0})
    with Mcp("mcp", t.address, "--allow-changes") as mcp:
        lose_response(t, lambda: t.server.state("q", job) is None and has_copy(None))
        is_ok, text = mcp.call("remove_job", queue="q", id=job)
        assert not is_ok
        undo = json.loads(text.split("replay_add ")[1].splitlines()[0])
        contains(mcp.call("replay_add", **undo)[1], "Nothing was changed.", "preview first")
        contains(last_entry()["detail"], "no confirmation")
        assert call_with_plan(mcp, **undo)[0]
    assert waiting(t) == [0]


@on("bullmq", "bunqueue")
def test_an_undo_that_leaves_out_a_job_is_an_error_whose_advice_works(t):
    def drop_add(chunk):
        if any(marker in chunk for marker in ADD_MARKERS):
            t.proxy.on_request = None
            raise Disconnect

    jobs, replay = remove_all(t)
    undo = {"queue": "q", "change": replay[-2]}
    with Mcp("mcp", t.address, "--allow-changes") as mcp:
        t.proxy.on_request = drop_add
        assert not mcp.call("replay_add", **undo)[0]
        is_ok, text = mcp.call("replay_add", **undo)
        assert (is_ok, waiting(t)) == (False, [1, 2])
        contains(text, "Brought back 2 jobs.", "pass change, removed and again")
        assert call_with_plan(mcp, removed=jobs[0], again=True, **undo)[0]
    assert waiting(t) == [0, 1, 2]


@on("bunqueue")
@pytest.mark.parametrize("tool", ["list_jobs", "show_job"])
def test_reading_copies_notices_a_restart(t, tool):
    [job], _ = remove_all(t, [0])
    arguments = {"queue": "q", "removed": True} | ({"id": job} if tool == "show_job" else {})
    with Mcp("mcp", t.address) as mcp:
        assert "unverified" not in mcp.call(tool, **arguments)[1]
        t.server.server.kill()
        t.server.wire = t.server.server.start().wire
        contains(mcp.call(tool, **arguments)[1], "server unverified")
