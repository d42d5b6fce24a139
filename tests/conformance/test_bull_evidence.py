"""Bull writes no events, so a diagnosis depends on the jobs that it retains, or on a broker's add log."""
import time

import pytest

from conformance.driver_bull import Bull
from conformance.drivers import HOUR
from conformance.test_redis_port import BullMqOnOnceover
from conformance.test_saved_jobs import in_queue, rows, run
from kit.assertions import same

FAILS = {"state": "failed"}
VANISHES = {"state": "completed", "removeOnComplete": True}


@pytest.mark.parametrize(("jobs", "failed_runs"), [
    pytest.param([FAILS, VANISHES] * 4, None, id="alternating"),
    pytest.param([FAILS] * 4 + [VANISHES], None, id="recovered"),
    pytest.param([FAILS] * 4, 4, id="outage"),
    pytest.param([FAILS, VANISHES] + [FAILS] * 3, 3, id="recent-outage"),
    pytest.param([{**FAILS, "jobId": f"order-{number}"} for number in range(4)], 4, id="custom-ids"),
    pytest.param([{**job, "jobId": f"order-{number}"} for number, job in enumerate([FAILS, VANISHES] * 4)], None, id="alternating-custom-ids"),
])
@pytest.mark.parametrize("server", [pytest.param((Bull, "bull4"), id="bull4")])
def test_only_some_adds_have_remove_on_complete(t, jobs, failed_runs):
    for options in jobs:
        t.server.add_in_state("q", **options)
    found = rows(*in_queue(t, "check", "--max-wait", "1ms"), code=3 if failed_runs else 0)
    same([row["count"] for row in found if row["code"] == "no-completions" and row["severity"] == "error"], [failed_runs] if failed_runs else [])


@pytest.mark.parametrize(("kept", "failures", "code"), [(3, 5, 1), (1, 5, 0), (9, 5, None)])
@pytest.mark.parametrize("server", [pytest.param((Bull, "bull4"), id="bull4")])
def test_remove_on_fail_can_hide_the_start_of_an_outage(t, kept, failures, code):
    completed = t.server.add_in_state("q", "completed")
    t.server.redis("ZADD", "bull:q:completed", int(time.time() * 1000) - HOUR, completed)
    for _ in range(failures):
        t.server.add_in_state("q", "failed", removeOnFail=kept)
    notes = " ".join(run(*in_queue(t, "check"), code=code or 0).stderr.split())
    same(("Cannot tell for how long" in notes, "The check will fail" in notes), (code is not None, code is None))


@pytest.mark.parametrize("package", ["bull4", "bullmq5"])
@pytest.mark.parametrize("server", [pytest.param((BullMqOnOnceover, "bullmq5"), id="local")])
def test_keys_and_check_agree_at_a_brokers_redis_address(t, package, monkeypatch):
    monkeypatch.setattr(t.server, "package", package)
    for job in ("blocks", "unused"):
        t.server.add_in_state("q", "failed", jobId=job)
    t.server.add("q", jobId="blocks")
    if package != "bull4":
        t.server.discard_add_history("q")
    same([row["key"] for row in rows(*in_queue(t, "keys", "--stuck")) if not row.get("mayBeStuck")], ["blocks"])
    run(*in_queue(t, "keys", "--check"), code=3)
    same([row["example"] for row in rows(*in_queue(t, "check"), code=3) if row["code"] == "stuck-job-id"], ["blocks"])


@pytest.mark.parametrize("server", [pytest.param((BullMqOnOnceover, "bullmq5"), id="local")])
def test_reading_the_adds_hides_no_id_from_later_pages(t, monkeypatch):
    monkeypatch.setattr(t.server, "package", "bull4")
    jobs = [t.server.add_in_state("q", "failed", jobId=f"order-{number:02}") for number in range(12)]
    for job in jobs:
        t.server.add("q", jobId=job)
    same(sorted((row["key"], row["stuck"]) for row in rows(*in_queue(t, "keys"))), [(job, True) for job in jobs])


@pytest.mark.parametrize("package", ["bull4", "bullmq5"])
@pytest.mark.parametrize("server", [pytest.param((BullMqOnOnceover, "bullmq5"), id="local")])
def test_an_id_that_blocked_adds_only_before_its_job_failed_is_not_stuck(t, package, monkeypatch):
    monkeypatch.setattr(t.server, "package", package)
    for _ in range(2):
        t.server.add("q", jobId="order-1")
    t.server.fail("q", t.server.take("q"))
    if package != "bull4":
        t.server.discard_add_history("q")
    run(*in_queue(t, "keys", "--check"))
    t.server.add("q", jobId="order-1")
    run(*in_queue(t, "keys", "--check"), code=3)
    run(*in_queue(t, "retry", "order-1", "--yes"))
    t.server.fail("q", t.server.take("q"))
    run(*in_queue(t, "keys", "--check"))
