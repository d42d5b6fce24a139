"""Workers receive the jobs of a bulk change in their original order."""
import itertools
import time

import pytest

from conformance.drivers import HOUR, BullMq
from conformance.test_consequences import BULL, BULLMQ, BUNQUEUE, MATCHING, ONCEOVER, local
from conformance.test_saved_jobs import in_queue, run, undo
from kit.assertions import same

FRONT_ENDS = [
    pytest.param(*server.values, front_end, id=f"{server.id}-{front_end}")
    for server, front_end in [*((server, "cli") for server in (BULLMQ[0], BULL, BUNQUEUE, ONCEOVER)), (BULLMQ[0], "ui"), (ONCEOVER, "local")]
]
# More than one batch, and in neither alphabetical order nor its reverse.
NUMBERS = [number * 5 % 12 for number in range(12)]
# BullMQ 5 refuses a number as a custom ID.
BULLMQ4 = pytest.param((BullMq, "bullmq4"), id="bullmq4")
IDS = {"generated": [None] * 5, "numbers": ["30", "9", "41", "7", "100"], "mixed": ["d", None, "b", None, "c"]}


def change_all(t, front_end, action, state):
    if front_end == "cli":
        t.cli(action, "--all", "--limit", "1", "--yes")
        t.cli(action, "--all", "--yes")
        return
    ui = local(t) if front_end == "local" else t
    if front_end == "ui":
        t.connect(allow_changes=True)
    request = {"action": action, "jobs": MATCHING | {"state": state}}
    ui.change("bulkJobs", **request, plan=ui.rpc("jobsPreview", **request)["plan"])


@pytest.mark.parametrize(("server", "front_end"), FRONT_ENDS)
def test_retry(t, front_end):
    jobs = [t.server.add_in_state("q", "active") for _ in NUMBERS]
    for number in NUMBERS:
        t.server.fail("q", jobs[number])
    change_all(t, front_end, "retry", "failed")
    same([t.server.take("q") for _ in jobs], jobs)


def add_in_one_millisecond(t, ids, **options):
    # bunqueue cannot compute with a 64-bit integer.
    timestamp = time.time() * 1000 // 1
    return [t.server.add("q", timestamp=timestamp, **({"jobId": job} if job else {}), **options) for job in ids]


def change_selected(t, action, jobs):
    t.connect(allow_changes=True)
    request = {"action": action, "jobs": {"by": "ids", "ids": [f"q/{job}" for job in jobs]}}
    t.change("bulkJobs", **request, plan=t.rpc("jobsPreview", **request)["plan"])


@pytest.mark.parametrize("is_selected", [False, True], ids=["all", "selected"])
@pytest.mark.parametrize(("server", "ids"), [
    pytest.param(*server.values, IDS[kind], id=f"{server.id}-{kind}")
    for server, kind in [(BULLMQ[0], "generated"), (BULL, "generated"), *itertools.product((BUNQUEUE, ONCEOVER), IDS)]
])
def test_retry_of_jobs_from_one_millisecond(t, ids, is_selected):
    jobs = [t.server.take("q") for _ in add_in_one_millisecond(t, ids)]
    for job in reversed(jobs):
        t.server.fail("q", job)
    # The first job now has the latest run.
    t.cli("retry", jobs[0], "--yes")
    t.server.fail("q", t.server.take("q"))
    if is_selected:
        change_selected(t, "retry", jobs[2:] + jobs[:2])
    else:
        change_all(t, "cli", "retry", "failed")
    same([t.server.take("q") for _ in jobs], jobs)


@pytest.mark.parametrize("front_end", ["cli", "ui", "selected"])
@pytest.mark.parametrize("server", [BULL, BULLMQ4])
def test_retry_of_redis_jobs_with_numbers_as_custom_ids(t, front_end):
    jobs = [t.server.take("q") for _ in add_in_one_millisecond(t, IDS["numbers"])]
    for job in jobs:
        t.server.fail("q", job)
        # Redis records only times, and lists the jobs that failed in one millisecond by their IDs.
        time.sleep(0.002)
    if front_end == "selected":
        change_selected(t, "retry", jobs[2:] + jobs[:2])
    else:
        change_all(t, front_end, "retry", "failed")
    same([t.server.take("q") for _ in jobs], jobs)


@pytest.mark.parametrize("command", [("remove", "--all"), ("clean", "--older-than", "0")], ids=["remove", "clean"])
@pytest.mark.parametrize("server", [BULLMQ[0], BULL, BUNQUEUE, ONCEOVER])
def test_failed_jobs_with_custom_ids_come_back_in_order(t, command):
    jobs = add_in_one_millisecond(t, "dbeac")
    first_run = []
    for _ in jobs:
        first_run.append(t.server.take("q"))
        t.server.fail("q", first_run[-1])
        # Redis records only times.
        time.sleep(0.002)
    undo(run(*in_queue(t, *command, "--state", "failed", "--yes")).stderr)
    same([t.server.take("q") for _ in jobs], first_run)


@pytest.mark.parametrize("is_selected", [False, True], ids=["all", "selected"])
@pytest.mark.parametrize("server", [ONCEOVER, BULL, BULLMQ4])
@pytest.mark.parametrize("kind", ["numbers", "mixed"])
def test_promotion_of_jobs_from_one_millisecond(t, kind, is_selected):
    jobs = add_in_one_millisecond(t, IDS[kind], delay=HOUR)
    if is_selected:
        change_selected(t, "promote", jobs[2:] + jobs[:2])
    else:
        change_all(t, "cli", "promote", "delayed")
    same([t.server.take("q") for _ in jobs], jobs)


@pytest.mark.parametrize(("server", "front_end"), FRONT_ENDS)
def test_promote(t, front_end):
    jobs = {number: t.server.add("q", delay=(1 + number) * HOUR, jobId=f"job-{99 - number}") for number in NUMBERS}
    change_all(t, front_end, "promote", "delayed")
    same([t.server.take("q") for _ in jobs], [jobs[number] for number in sorted(jobs)])


@pytest.mark.parametrize("server", BULLMQ[:1])
def test_only_the_newest_job_of_a_key_is_retried(t):
    jobs = [t.server.add_in_state("q", "failed", key="user-7") for _ in range(2)]
    t.cli("retry", "--all", "--yes", code=3)
    same([t.server.state("q", job) for job in jobs], ["failed", "waiting"])
