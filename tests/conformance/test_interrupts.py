"""The Stop button, a signal, an exit or a closed tab stops a change only after the response to its current step."""
import contextlib
import http.client
import json
import signal
import socket
import threading

import pytest

from conformance.drivers import HOUR
from conformance.test_bunqueue_races import ADD, payloads, saved
from conformance.test_last_check import RATE_LIMITED
from conformance.test_replace_races import edit
from conformance.test_saved_jobs import copies, in_queue, on, rows, run, undo
from kit.assertions import PATIENCE_S, contains, until
from kit.mcp import Mcp
from kit.prompt import Prompt
from kit.proxy import Relay

pytestmark = pytest.mark.usefixtures("shared_files")
REMOVAL = (b"Cancel", b"-- Removes")


@pytest.fixture
def default_hangup():
    """Under `nohup`, commands would inherit an ignored SIGHUP. A handler is not inherited."""
    previous = signal.signal(signal.SIGHUP, lambda *_: None)
    yield
    signal.signal(signal.SIGHUP, previous)


@contextlib.contextmanager
def in_flight(t, markers, start):
    """Calls `start`, and keeps the first request with one of the markers from the server until the end of the block."""
    has_arrived = threading.Event()
    is_released = threading.Event()

    def hold(chunk):
        if any(marker in chunk for marker in markers):
            has_arrived.set()
            is_released.wait(PATIENCE_S)

    t.proxy.on_request = hold
    start()
    assert has_arrived.wait(PATIENCE_S)
    try:
        yield
    finally:
        is_released.set()


def add_jobs(t, count):
    return [t.server.add("q", {"v": n}, delay=HOUR + n) for n in range(count)]


def last_entry():
    return rows("activity")[0]


def assert_recorded(t, jobs):
    removed = {job for job in jobs if t.server.state("q", job) is None}
    assert removed
    listed = rows("jobs", t.address, "--removed", "--limit", len(jobs))
    assert {row["id"]: row["saved"]["isConfirmed"] for row in listed} == dict.fromkeys(removed, True)
    assert last_entry()["outcome"] == ("partial" if len(removed) < len(jobs) else "done")
    contains(last_entry()["summary"], f" {len(removed)} ")


@on("bullmq", "bunqueue")
@pytest.mark.usefixtures("default_hangup")
@pytest.mark.parametrize("how", [signal.SIGTERM, signal.SIGHUP], ids=["SIGTERM", "SIGHUP"])
def test_a_signaled_command_reports_its_removals(t, how):
    jobs = add_jobs(t, 3)
    prompt = Prompt(*in_queue(t, "remove", "--all", "--state", "delayed"))
    with in_flight(t, REMOVAL, prompt.send_yes):
        prompt.process.send_signal(how)
        prompt.read_until("Stopping")
        prompt.process.send_signal(how)
    code, _, error = prompt.finish()
    assert (code, len(payloads(t))) == (128 + how, 2)
    assert_recorded(t, jobs)
    undo(error)
    assert payloads(t) == [0, 1, 2]


@on("bullmq", "bunqueue")
@pytest.mark.parametrize("how", ["closed tab", "exit", "stop"])
def test_the_ui_records_its_removals(t, how):
    jobs = add_jobs(t, 3)
    t.connect(allow_changes=True)
    tab = http.client.HTTPConnection(t.host.url.removeprefix("http://"), timeout=PATIENCE_S)
    removal = {"action": "remove", "jobs": {"by": "ids", "ids": [t.id(job) for job in jobs]}}
    plan = t.rpc("jobsPreview", **removal)["plan"]
    request = json.dumps({"type": "bulkJobs", "at": t.at, **removal, "plan": plan})
    headers = {"Content-Type": "application/json", "Authorization": f"Bearer {t.host.token}"}
    with contextlib.closing(tab):
        with in_flight(t, REMOVAL, lambda: tab.request("POST", "/rpc", request, headers)):
            if how == "exit":
                t.host.was_stopped = True
                t.host.process.terminate()
                until("the broker is stopping", lambda: "stopping" in t.host.tail())
            elif how == "stop":
                t.host.rpc({"type": "stopChange", "of": plan})
            else:
                tab.sock.shutdown(socket.SHUT_WR)
                assert tab.sock.recv(1) == b""
        if how == "stop":
            contains(tab.getresponse().read().decode(), "1 job", "interrupted", '"code":"stopped"', last_entry()["change"])
            assert len(payloads(t)) == 2
        until("the outcome is recorded", lambda: last_entry()["outcome"] != "unconfirmed")
    assert_recorded(t, jobs)


def stop_in_flight(t, markers, kind, plan, before_release=lambda: None, **fields):
    """Stops a change in the UI while its first step is on its way, and returns the result."""
    results = []
    tab = threading.Thread(target=lambda: results.append(t.rpc(kind, plan=plan, **fields)))
    with in_flight(t, markers, tab.start):
        t.host.rpc({"type": "stopChange", "of": plan})
        before_release()
    tab.join(PATIENCE_S)
    return results[0]


@on("bullmq")
def test_a_stopped_cleanup_is_not_a_failure(t):
    add_jobs(t, 101)
    t.connect(allow_changes=True)
    cleanup = {"queue": "q", "state": "delayed", "olderThanMs": 0}
    result = stop_in_flight(t, REMOVAL, "cleanQueue", t.rpc("cleanPreview", **cleanup)["plan"], **cleanup)
    assert (result["code"], len(payloads(t))) == ("stopped", 1)


@on("bunqueue")
def test_a_stopped_bring_back_is_not_a_failure(t):
    add_jobs(t, 3)
    run(*in_queue(t, "remove", "--all", "--state", "delayed", "--yes"))
    change = last_entry()["change"]
    t.connect(allow_changes=True)
    result = stop_in_flight(t, [b"PUSH"], "bringBack", t.rpc("bringBackPreview", id=change)["plan"], id=change)
    assert (result["code"], payloads(t)) == ("stopped", [0])


@on("onceover")
def test_a_bring_back_that_is_stopped_before_its_first_add_is_recorded_as_a_stop(t):
    def has_ended():
        # A poll can send the same request before the change has started.
        t.host.rpc({"type": "stopChange", "of": plan})
        return last_entry()["outcome"] == "failed"

    add_jobs(t, 3)
    run(*in_queue(t, "remove", "--all", "--state", "delayed", "--yes"))
    change = last_entry()["change"]
    t.connect(allow_changes=True)
    plan = t.rpc("bringBackPreview", id=change)["plan"]
    result = stop_in_flight(t, [b"ListAdds"], "bringBack", plan, lambda: until("the change ends", has_ended), id=change)
    assert (result["code"], payloads(t)) == ("stopped", [])
    assert (last_entry()["queue"], last_entry()["detail"]) == ("q", "The change was interrupted.")


@on("bunqueue")
def test_a_lost_connection_is_a_failure_despite_a_stop(t):
    def disconnect():
        with t.proxy.outage():
            pass

    jobs = add_jobs(t, 3)
    t.connect(allow_changes=True)
    removal = {"action": "remove", "jobs": {"by": "ids", "ids": [t.id(job) for job in jobs]}}
    result = stop_in_flight(t, REMOVAL, "bulkJobs", t.rpc("jobsPreview", **removal)["plan"], disconnect, **removal)
    assert result["code"] == "notPossible"
    contains(result["message"], "may have been applied")


@on("bunqueue")
def test_a_signaled_mcp_server_saves_a_late_edit(t):
    [job] = add_jobs(t, 1)
    with Mcp("mcp", t.address, "--allow-changes", env=t.host.activity_env) as mcp:
        call = {"jsonrpc": "2.0", "id": 9, "method": "tools/call", "params": {"name": "remove_job", "arguments": {"queue": "q", "id": job}}}
        with in_flight(t, REMOVAL, lambda: print(json.dumps(call), file=mcp.process.stdin, flush=True)):
            mcp.process.terminate()
            edit(t, job)
        code = mcp.process.wait(PATIENCE_S)
    assert (saved(t), code) == ([(job, {"v": "late"})], 143)


@on("bunqueue")
def test_a_signal_does_not_split_a_replace(t):
    owner = t.server.add("q", {"v": "first"}, key="k", replace=True, delay=HOUR)
    prompt = Prompt(*in_queue(t, *ADD))
    with in_flight(t, [b"PUSH"], prompt.send_yes):
        prompt.process.terminate()
        prompt.read_until("Stopping")
    assert (prompt.finish()[0], len(payloads(t)), saved(t)) == (0, 1, [(owner, {"v": "first"})])


@on("bunqueue")
@pytest.mark.parametrize("removed", [0, 1])
def test_a_signal_ends_a_wait_for_the_rate_limit(t, removed):
    def limit(command, forward):
        if relay.requests["Cancel"] <= removed:
            return forward(command)
        if command["cmd"] == "GetJob":
            prompt.process.terminate()
        return RATE_LIMITED

    add_jobs(t, 3)
    with Relay(t.server.port, limit) as relay:
        prompt = Prompt("remove", t.server.address(port=relay.port), "--queue", "q", "--all", "--state", "delayed")
        code, _, error = prompt.confirm()
    contains(error, "The change was interrupted")
    assert (code, len(copies(t.address)), len(payloads(t))) == (143, removed, 3 - removed)


@on("bunqueue")
def test_a_bring_back_that_is_signaled_at_the_rate_limit_can_be_continued(t):
    def limit(command, forward):
        if relay.requests["PUSH"] < 2:
            return forward(command)
        prompt.process.terminate()
        return RATE_LIMITED

    add_jobs(t, 3)
    removal = run(*in_queue(t, "remove", "--all", "--state", "delayed", "--yes")).stderr
    with Relay(t.server.port, limit) as relay:
        prompt = Prompt("replay", t.server.address(port=relay.port), "--queue", "q", "--change", removal.split()[-1])
        code, _, error = prompt.confirm()
    contains(error, "To continue, repeat the command")
    assert (code, payloads(t), last_entry()["outcome"]) == (143, [0], "partial")
    undo(removal)
    assert payloads(t) == [0, 1, 2]


@on("bunqueue")
def test_a_silent_server_does_not_block_the_exit(t, monkeypatch):
    monkeypatch.setenv("ONCEOVER_TEST_TIME_FACTOR", "1")
    [job] = add_jobs(t, 1)
    prompt = Prompt(*in_queue(t, "remove", job))
    with in_flight(t, REMOVAL, prompt.send_yes):
        prompt.process.terminate()
        code, _, error = prompt.finish()
    contains(error, "More may have been changed")
    assert code == 143
    until("the job is removed", lambda: t.server.state("q", job) is None)
    assert [row["saved"]["isConfirmed"] for row in copies(t.address)] == [False]


@on("bunqueue")
def test_a_bring_back_that_fails_after_one_job_is_partly_done(t):
    def reject_second_add(command, forward):
        if command["cmd"] == "PUSH" and relay.requests["PUSH"] > 1:
            return {"ok": False, "error": "Disk full"}
        return forward(command)

    add_jobs(t, 2)
    change = run(*in_queue(t, "remove", "--all", "--state", "delayed", "--yes")).stderr.split()[-1]
    with Relay(t.server.port, reject_second_add) as relay:
        Prompt("replay", t.server.address(port=relay.port), "--queue", "q", "--change", change).confirm()
    assert (payloads(t), last_entry()["outcome"]) == ([0], "partial")
