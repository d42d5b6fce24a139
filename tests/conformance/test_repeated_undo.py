"""An undo takes into account the jobs that earlier undos have brought back."""
import time

import pytest

from conformance.test_restored_work import add_throttled, bring_back, remove_all, work
from conformance.test_saved_jobs import SERVERS, copies, in_queue, on, run
from kit.assertions import contains

pytestmark = pytest.mark.usefixtures("shared_files")
NEWER = "A newer job with the same key or ID has already been brought back"


def add_with_one_key(t, state="failed"):
    jobs = []
    for number in range(3):
        jobs.append(t.server.add_in_state("q", state, data={"n": number}, key="k"))
        t.server.release("q", "k")
        time.sleep(0.002)
    return jobs


def remove_two_versions(t, **options):
    """Returns the commands that undo the removals, oldest first."""
    commands = []
    for number in range(2):
        t.server.add("q", {"n": number}, removeOnComplete=True, **options)
        commands.append(remove_all(t, "waiting"))
        time.sleep(0.002)
    return commands


@on(*SERVERS)
@pytest.mark.parametrize(("state", "first", "expected"), [("failed", None, 2), ("failed", 0, 0), ("waiting", None, 0)])
def test_a_repeated_undo_adds_no_second_job_with_one_key(t, state, first, expected):
    jobs = add_with_one_key(t, state)
    command = remove_all(t, state)
    if first is None:
        bring_back(command, code=3)
    else:
        bring_back([*command, "--removed", jobs[first]])
    assert work(t, 1) == [expected]
    contains(bring_back(command, code=3), "No job can be brought back", "bring it back on its own")
    assert work(t, 0) == []
    bring_back([*command, "--removed", jobs[1]])
    assert work(t, 1) == [1]


@on("bullmq", "bunqueue")
@pytest.mark.parametrize("option", ["key", "jobId"])
def test_an_older_removal_is_not_offered_after_a_newer_job_has_come_back(t, option):
    older, newer = remove_two_versions(t, **{option: "same"})
    assert NEWER not in bring_back(newer)
    assert work(t, 1) == [1]
    assert "--change" not in run(*in_queue(t, "jobs", "--removed")).stderr
    contains(bring_back(older), NEWER, "older payload")


@on("bullmq")
def test_a_newer_removal_is_still_offered_after_an_older_job_has_come_back(t):
    older, newer = remove_two_versions(t, jobId="same")
    assert NEWER not in bring_back(older)
    assert work(t, 1) == [0]
    contains(run(*in_queue(t, "jobs", "--removed")).stderr, newer[-2])
    assert NEWER not in bring_back(newer)


@on("bullmq", "bunqueue")
def test_a_job_keeps_the_age_of_its_original_add(t):
    older, newer = remove_two_versions(t, jobId="same")
    for _ in range(2):
        assert NEWER not in bring_back(older)
        older = remove_all(t, "waiting")
    assert NEWER not in bring_back(newer)
    assert work(t, 1) == [1]
    contains(bring_back(older), NEWER)


@on("bullmq", "bunqueue")
def test_an_unfinished_job_comes_back_after_a_failed_one_with_its_key(t):
    failed = t.server.add_in_state("q", "failed", data={"n": 0}, key="k")
    t.server.add("q", {"n": 1}, key="k")
    command = remove_all(t, "failed", "waiting")
    bring_back([*command, "--removed", failed])
    assert work(t, 1) == [0]
    bring_back(command)
    assert work(t, 1) == [1]


@on("bullmq", "bunqueue")
def test_the_other_jobs_of_a_throttle_key_come_back_after_one_in_the_middle(t):
    add_throttled(t, "waiting", "waiting", "waiting")
    command = remove_all(t, "waiting")
    [middle] = [row["id"] for row in copies(t.address) if row["data"] == {"n": 1}]
    bring_back([*command, "--removed", middle])
    t.server.release("q", "k")
    contains(bring_back(command), "Brought back 2 jobs")
    assert work(t, 3) == [1, 0, 2]


@on("bullmq")
def test_a_preview_says_that_a_job_has_come_back_several_times(t):
    job = t.server.add("q", {"n": 0})
    command = remove_all(t, "waiting")
    bring_back(command)
    bring_back([*command, "--removed", job, "--again"])
    contains(bring_back(command, code=3), "brought back 2 times", "looks only for that job")
