"""A failed bunqueue job has the error and time of its last failure, even if only its dead letter entry records them."""
import contextlib
import time

import pytest

from conformance.drivers import HOUR, Bunqueue, Onceover
from conformance.session import Session
from conformance.test_consequences import ask, fail_flow, local
from conformance.test_postgres_keys import start_postgres
from conformance.test_saved_jobs import copies, in_queue, rows, run
from kit.assertions import contains, until
from kit.proxy import Proxy, Relay

pytestmark = pytest.mark.usefixtures("own_activity_log")


@pytest.fixture(params=["sqlite", "postgres", "onceover"])
def t(request, running, broker):
    with contextlib.ExitStack() as stack:
        if request.param == "onceover":
            driver = Onceover(stack)
        else:
            driver = Bunqueue(stack, running(start_postgres).create_database() if request.param == "postgres" else None)
        yield Session(broker, driver, stack.enter_context(Proxy(driver.port)), "q")


def failure(error, timestamp):
    # The server reads its clock twice for an ordinary failure.
    return (error, None if error == "no stock" else timestamp)


def failures(t):
    return {entry["job"]["id"]: failure(entry["error"], entry["enteredAt"]) for entry in t.server.wire.call("Dlq", queue="q")["entries"]}


def reported(jobs, end="endedAt"):
    return {job["id"].removeprefix("q/"): failure(job["error"], job[end]) for job in jobs}


def hours_ago(hours):
    """Returns a float, because bunqueue rejects a 64-bit integer."""
    return time.time() // 0.001 - hours * HOUR


def fail_attempts(t, job, attempts, error="attempt"):
    for attempt in range(attempts):
        pulled = until("the job is ready", lambda: (response := t.server.wire.call("PULL", queue="q", owner="worker")).get("job") and response)
        t.server.wire.call("FAIL", id=job, token=pulled["token"], error=f"{error} {attempt}")


def fail_repeatedly(t):
    """Returns a job with more steps than the 20 that its record has room for."""
    job = t.server.wire.call("PUSH", queue="q", data={}, maxAttempts=12, backoff=0)["id"]
    fail_attempts(t, job, 12)
    return job


def discard_many(t, count, **options):
    jobs = t.server.wire.call("PUSHB", queue="q", jobs=[{"data": {}, **options}] * count)["ids"]
    for job in jobs:
        t.server.wire.call("Discard", id=job)
    until("all jobs have failed", lambda: failures(t).keys() >= set(jobs))
    return jobs


def test_lists_drawers_and_copies_agree_with_the_dead_letters(t):
    fail_flow(t)
    # These fill more than one page.
    for _ in range(30):
        t.server.add_in_state("q", "failed")
    repeated = fail_repeatedly(t)
    discard_many(t, 1)
    until("all jobs have failed", lambda: len(failures(t)) == 34)
    expected = failures(t)
    assert expected[repeated][0] == "attempt 11"
    assert reported(t.cli("jobs", "--state", "failed")) == expected
    for job in ("parent", repeated):
        assert reported(t.cli("jobs", "--id", job)) == {job: expected[job]}
    t.connect()
    for ui in [t, local(t)] if isinstance(t.server, Onceover) else [t]:
        assert reported(ui.rows("jobs", states=["failed"]), "finishedAt") == expected
        assert ui.rpc("job", id=ui.id(repeated) if ui is t else repeated)["errors"][0]["message"] == "attempt 11"
    run(*in_queue(t, "remove", "--all", "--state", "failed", "--yes"))
    assert reported(copies(t.address)) == expected


def test_an_open_drawer_shows_the_failure_after_a_retry(t):
    job = fail_repeatedly(t)
    t.connect()
    drawer = t.rpc("job", id=t.id(job))
    assert drawer["row"]["error"] == "attempt 11"
    # The drawer must not present the last run as the only one.
    assert "not recorded" in drawer["life"][0]["text"]
    t.server.wire.call("RetryDlq", queue="q", jobId=job)
    fail_attempts(t, job, 12, "retry")
    t.wait("the drawer has the new error", lambda: t.rpc("job", id=t.id(job))["row"]["error"] == "retry 11")


def test_a_cleanup_counts_the_age_from_the_failure(t):
    job = t.server.add("q", timestamp=hours_ago(3))
    t.server.wire.call("Discard", id=job)
    until("the job has failed", lambda: failures(t))
    t.cli("clean", "--state", "failed", "--older-than", "1h", "--yes")
    assert t.server.state("q", job) == "failed"
    assert "Not all jobs" not in ask(t, "clean", "--state", "failed", "--older-than", "1h").preview
    cleanup = ask(t, "clean", "--state", "failed")
    assert (cleanup.confirm()[0], t.server.state("q", job)) == (0, None)


@pytest.mark.parametrize("t", ["sqlite", "postgres"], indirect=True)
def test_a_cleanup_reads_more_dead_letters_than_a_list(t):
    jobs = [t.server.add("q", {"text": "x" * 900_000}, timestamp=hours_ago(3) + number) for number in range(24)]
    for job in jobs:
        t.server.wire.call("Discard", id=job)
    until("all jobs have failed", lambda: t.server.wire.call("GetJobCounts", queue="q")["counts"]["failed"] == len(jobs))
    assert [result["removed"] for result in t.cli("clean", "--state", "failed", "--older-than", "1h", "--yes")] == [0]


@pytest.mark.parametrize("t", ["sqlite", "postgres"], indirect=True)
def test_a_retry_warns_about_a_removed_child_that_the_error_does_not_name(t):
    child = {"data": {"__parentId": "parent", "__parentQueue": "q"}, "parentId": "parent", "maxAttempts": 1, "failParentOnFailure": True}
    parent = {"data": {"__childrenIds": ["a", "b"]}, "dependsOn": ["a", "b"], "childrenIds": ["a", "b"]}
    t.server._call("PUSHF", jobs=[{"id": job, "queue": "q", "input": parent if job == "parent" else child} for job in ("a", "b", "parent")])
    first = t.server.take("q")
    second = t.server.take("q")
    t.server.fail("q", first)
    until("the parent has failed", lambda: "parent" in failures(t))
    t.server.fail("q", second)
    t.cli("remove", second, "--yes")
    t.cli("retry", first, "--yes")
    t.server.complete("q", t.server.take("q"))
    retry = ask(t, "retry", "parent")
    contains(retry.preview, "without that child's result")
    assert (retry.confirm()[0], t.server.take("q")) == (0, "parent")


@pytest.mark.parametrize("t", ["sqlite"], indirect=True)
def test_without_dead_letters_only_a_cleanup_of_any_age_removes_the_job(t):
    [job] = discard_many(t, 1, timestamp=hours_ago(3))
    with Relay(t.server.port, lambda command, forward: {"ok": False, "error": "denied"} if command["cmd"] == "Dlq" else forward(command)) as relay:
        t.address = t.server.address(port=relay.port)
        assert reported(t.cli("jobs", "--state", "failed")) == {job: (None, None)}
        t.connect()
        assert t.rpc("job", id=t.id(job))["life"] == []
        contains(run(*in_queue(t, "clean", "--state", "failed", "--older-than", "1h", "--yes")).stderr, "Not all jobs could be checked")
        previews = [t.rpc("cleanPreview", queue="q", state="failed", olderThanMs=age) for age in (HOUR, 0)]
        assert [(preview["matching"], bool(preview.get("warning"))) for preview in previews] == [(0, True), (1, False)]
        assert t.server.state("q", job) == "failed"
        cleanup = ask(t, "clean", "--state", "failed")
        assert (cleanup.confirm()[0], list(reported(copies(t.address)))) == (0, [job])


@pytest.mark.parametrize("hours_waited", [0, 3])
def test_the_pages_of_a_list_share_one_search(t, hours_waited):
    discard_many(t, 400, timestamp=hours_ago(hours_waited))
    requests = []
    t.proxy.on_request = requests.append
    assert reported(t.cli("jobs", "--state", "failed", "--limit", "400")) == failures(t)
    # A page has up to 25 entries, and the first pages are shorter.
    assert b"".join(requests).count(b"\xa3Dlq") < 50
    requests.clear()
    run(*in_queue(t, "remove", "--all", "--state", "failed", "--yes"))
    assert sum(row["endedAt"] is not None for row in rows("jobs", t.address, "--removed", "--limit", 400)) == 400
    assert b"".join(requests).count(b"\xa3Dlq") < 100
