"""Workers receive the jobs of a bulk change in their original order."""
import pytest

from conformance.drivers import HOUR
from conformance.test_consequences import BULL, BULLMQ, BUNQUEUE, MATCHING, ONCEOVER, local
from kit.assertions import same

FRONT_ENDS = [
    pytest.param(*server.values, front_end, id=f"{server.id}-{front_end}")
    for server, front_end in [*((server, "cli") for server in (BULLMQ[0], BULL, BUNQUEUE, ONCEOVER)), (BULLMQ[0], "ui"), (ONCEOVER, "local")]
]
# More than one batch, and in neither alphabetical order nor its reverse.
NUMBERS = [number * 5 % 12 for number in range(12)]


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
