"""The copy of a failed bunqueue job has its last error, even if only its dead letter entry records that."""
import contextlib

import pytest

from conformance.drivers import Bunqueue
from conformance.session import Session
from conformance.test_consequences import fail_flow
from conformance.test_postgres_keys import start_postgres
from conformance.test_saved_jobs import copies, in_queue, rows, run
from kit.assertions import until
from kit.proxy import Proxy

pytestmark = pytest.mark.usefixtures("own_activity_log")


@pytest.fixture(params=["sqlite", "postgres"])
def t(request, running):
    with contextlib.ExitStack() as stack:
        driver = Bunqueue(stack, running(start_postgres).create_database()) if request.param == "postgres" else Bunqueue(stack)
        yield Session(None, driver, stack.enter_context(Proxy(driver.port)), "q")


def fail_repeatedly(t, attempts):
    job = t.server.wire.call("PUSH", queue="q", data={}, maxAttempts=attempts, backoff=0)["id"]
    for attempt in range(attempts):
        pulled = until("the job is ready", lambda: (response := t.server.wire.call("PULL", queue="q", owner="worker")).get("job") and response)
        t.server.wire.call("FAIL", id=job, token=pulled["token"], error=f"attempt {attempt}")


def test_copies_have_the_errors_and_times_of_their_dead_letters(t):
    def entries():
        return t.server.wire.call("Dlq", queue="q")["entries"]

    fail_flow(t)
    # These fill more than one page.
    for _ in range(30):
        t.server.add_in_state("q", "failed")
    # The record has room for 20 steps.
    fail_repeatedly(t, 9)
    t.server.wire.call("Discard", id=t.server.add("q"))
    until("all jobs have failed", lambda: len(entries()) == 34)
    expected = {entry["job"]["id"]: entry for entry in entries()}
    assert "attempt 8" in [entry["error"] for entry in expected.values()]
    run(*in_queue(t, "remove", "--all", "--state", "failed", "--yes"))
    saved = {row["id"]: row for row in copies(t.address)}
    assert {job: row["error"] for job, row in saved.items()} == {job: entry["error"] for job, entry in expected.items()}
    assert saved["parent"]["endedAt"] == expected["parent"]["enteredAt"]


def test_the_batches_of_a_removal_share_one_search(t):
    for job in t.server.wire.call("PUSHB", queue="q", jobs=[{"data": {}}] * 400)["ids"]:
        t.server.wire.call("Discard", id=job)
    requests = []
    t.proxy.on_request = requests.append
    run(*in_queue(t, "remove", "--all", "--state", "failed", "--yes"))
    assert sum(row["endedAt"] is not None for row in rows("jobs", t.address, "--removed", "--limit", 400)) == 400
    # A page has up to 25 entries, and the first pages are shorter.
    assert b"".join(requests).count(b"\xa3Dlq") < 50
