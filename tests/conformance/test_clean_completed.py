"""bunqueue's protocol cleans completed jobs by age and count, which must never reach a job that the preview did not name."""
import json

import pytest

from conformance.drivers import Bunqueue
from conformance.test_consequences import BUNQUEUE, ONCEOVER, ask
from kit.assertions import contains, same, until
from kit.prompt import Prompt
from kit.proxy import Relay

pytestmark = pytest.mark.parametrize("server", [ONCEOVER, BUNQUEUE])


@pytest.fixture(autouse=True)
def relay(t):
    """Makes each `Clean` act as if it had arrived 1s late."""
    def delay(command, forward):
        return forward(command | {"grace": max(0, command["grace"] - 1_000)} if command["cmd"] == "Clean" else command)

    with Relay(t.server.port, delay) as relay:
        t.address = t.server.address(port=relay.port)
        yield relay


def complete(t, job=None):
    """Completes a job in a millisecond of its own."""
    job = job or t.server.add("q")
    same(t.server.take("q"), job)
    t.server.complete("q", job)
    completed_at = t.server.wire.call("GetJob", id=job)["job"]["completedAt"]
    until("the clock has advanced", lambda: t.server.wire.call("Ping")["data"]["time"] > completed_at)
    return job


def confirm(t, prompt, jobs):
    """Returns the jobs that are gone, after comparing their number with the result."""
    row = json.loads(prompt.confirm()[1])
    gone = [job for job in jobs if t.server.state("q", job) is None]
    same(row["removed"], len(gone))
    return gone


def test_planned_job_is_retried(t):
    jobs = [complete(t) for _ in range(3)]
    prompt = ask(t, "clean", "--limit", "2")
    t.server.wire.call("RetryCompleted", queue="q", id=jobs[0])
    same(confirm(t, prompt, jobs), [jobs[1]])


def test_planned_id_is_reused(t):
    jobs = [complete(t, t.server.add("q", jobId=job)) for job in ("reused", "old")]
    prompt = ask(t, "clean")
    complete(t, t.server.add("q", jobId="reused"))
    same(confirm(t, prompt, jobs), ["old"])


def test_planned_job_has_a_ready_dependent(t):
    jobs = [complete(t) for _ in range(3)]
    t.server.add("other", dependsOn=jobs[:1])
    same(confirm(t, ask(t, "clean", "--limit", "2"), jobs), jobs[1:2] if isinstance(t.server, Bunqueue) else jobs[:2])


@pytest.mark.parametrize("is_parent_removed", [False, True])
def test_child_of_a_waiting_parent(t, is_parent_removed):
    older = complete(t)
    parent = t.server.add("parents", dependsOn=[t.server.add("other")])
    child = complete(t, t.server.add("q", parentId=parent, data={"__parentId": parent, "__parentQueue": "parents"}))
    newer = complete(t)
    prompt = ask(t, "clean")
    contains(prompt.preview, "Up to 2 completed jobs", "will be kept")
    if is_parent_removed:
        t.server.wire.call("Cancel", id=parent)
    same(confirm(t, prompt, [older, child, newer]), [older] if is_parent_removed else [older, newer])


def complete_together(t, ids):
    """Completes jobs in one request, and in reverse order."""
    jobs = [t.server.add("q", **({"jobId": job} if job else {})) for job in ids]
    taken = [t.server.take("q") for _ in jobs][::-1]
    t.server.wire.call("ACKB", ids=taken, tokens=[t.server.locks.pop(job) for job in taken])
    return jobs


@pytest.mark.parametrize("ids", [["job-3", "job-1", "job-4", "job-0", "job-2"], ["3", "1", "4", "0", "2"]], ids=["names", "numbers"])
def test_limit_within_one_millisecond(t, ids):
    jobs = [complete(t), *complete_together(t, ids)]
    prompt = ask(t, "clean", "--limit", "3")
    _, output, messages = prompt.confirm()
    gone = [job for job in jobs if t.server.state("q", job) is None]
    same([job for job in gone if f"`{job}`" not in prompt.preview], [])
    same([json.loads(output)[count] for count in ("removed", "skipped")], [len(gone), 3 - len(gone)])
    same(["changed after" in messages, "the preview did not name" in messages], [False, len(gone) < 3])
    detail = json.loads(Prompt("activity", "--json").finish()[1]).get("detail", "")
    same(["had changed" in detail, "the preview did not name" in detail], [False, len(gone) < 3])
    t.cli("clean", "--yes")
    same({t.server.state("q", job) for job in jobs}, {None})


def test_limit_is_exact_for_generated_ids(t):
    jobs = complete_together(t, [None] * 5)
    prompt = ask(t, "clean", "--limit", "2")
    gone = confirm(t, prompt, jobs)
    same(len(gone), 2)
    contains(prompt.preview, *gone)


def test_list_shrinks_while_it_is_read(t, relay):
    jobs = [complete(t) for _ in range(6)]

    def retry_newest(command, forward):
        if command["cmd"] == "GetJobs" and command.get("offset") and command["state"] == ["completed"]:
            for job in jobs[-2:]:
                t.server.wire.call("RetryCompleted", queue="q", id=job)
        return forward(command)

    relay.hook = retry_newest
    prompt = ask(t, "clean")
    contains(prompt.preview, *jobs[:-2])
    same(confirm(t, prompt, jobs), jobs[:-2])


def test_rate_limit(t, relay):
    jobs = [complete(t) for _ in range(3)]
    delay = relay.hook

    def refuse_once(command, forward):
        if command["cmd"] != "Clean":
            return forward(command)
        relay.hook = delay
        t.server.wire.call("RetryCompleted", queue="q", id=jobs[0])
        return {"ok": False, "error": "Rate limit exceeded"}

    relay.hook = refuse_once
    same(confirm(t, ask(t, "clean", "--limit", "2"), jobs), [jobs[1]])
