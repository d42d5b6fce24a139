"""After an undo, a worker gets the same work as if nothing had been removed, or the preview says how it differs."""
import math
import re
import shlex
import time
from types import SimpleNamespace

import pytest

from conformance.drivers import HOUR, TOKEN, BullMq
from conformance.session import Session
from conformance.test_saved_jobs import SERVERS, confirm, in_queue, on, rows, run
from kit.assertions import contains, until
from kit.prompt import Prompt
from kit.proxy import Disconnect

pytestmark = pytest.mark.usefixtures("shared_files")


def remove_all(t, *states):
    """Returns the command that undoes the removal."""
    output = run(*in_queue(t, "remove", "--all", "--yes", *(f"--state={state}" for state in states))).stderr
    return [*shlex.split(re.search(r"onceoverd (replay .*--change.*)", output)[1]), "--yes"]


def bring_back(command, code=0):
    return " ".join(run(*command, code=code, AUTH_TOKENS=TOKEN, REDISCLI_AUTH=TOKEN).stderr.split())


def work(t, jobs):
    """Runs the queue's jobs, of which there must be this many, and returns their numbers."""
    done = []
    for _ in range(jobs):
        job = t.server.take("q")
        done.append(t.server.data("q", job)["n"])
        t.server.complete("q", job)
    assert rows(*in_queue(t, "jobs", "--state", "waiting")) == []
    return done


def add_throttled(t, *states):
    """Adds jobs with one key, as a throttle does during a backlog, and returns the first. A release stands in for the end of each TTL."""
    jobs = []
    for number, state in enumerate(states):
        jobs.append(t.server.add_in_state("q", state, data={"n": number}, key="k", ttl=HOUR))
        t.server.release("q", "k")
        time.sleep(0.002)
    return jobs[0]


@on(*SERVERS)
@pytest.mark.parametrize("state", ["waiting", "failed"])
def test_all_jobs_with_one_throttle_key_come_back(t, state):
    add_throttled(t, state, state, state)
    output = bring_back(remove_all(t, state))
    contains(output, "Brought back 3 jobs", "releases the key", "takes its key with a new TTL")
    assert t.server.data("q", t.server.owner("q", "k")) == {"n": 2}
    contains(run("activity", "--limit", "1").stdout, "Brought back 3 removed jobs")
    assert work(t, 3) == [0, 1, 2]


@on(*SERVERS)
def test_an_undo_in_the_ui_continues_with_a_throttle_keys_other_jobs(t):
    first = add_throttled(t, "waiting", "waiting", "waiting")
    command = remove_all(t, "waiting")
    contains(bring_back([*command, "--removed", first]), "removed a later job with this key")
    t.at = t.rpc("openPlace", address=t.address)["address"]
    t.change("allowChanges", allowed=True)
    contains(confirm(t, "bringBack", id=command[command.index("--change") + 1])["message"], "Brought back 2 jobs")
    assert work(t, 3) == [0, 1, 2]


@on(*SERVERS)
def test_a_throttle_key_is_never_taken_from_the_programs_job(t):
    first = add_throttled(t, "waiting", "waiting")
    command = remove_all(t, "waiting")
    bring_back([*command, "--removed", first])
    t.server.release("q", "k")
    owner = t.server.add("q", {"n": 9}, key="k", ttl=HOUR)
    contains(bring_back(command, code=3), "The copy is kept")
    assert (t.server.owner("q", "k"), work(t, 2)) == (owner, [0, 9])


@on(*SERVERS)
def test_a_job_that_reuses_a_custom_id_keeps_its_throttle_key(t):
    options = {"key": "k", "ttl": HOUR, "removeOnComplete": True}
    for number in range(2):
        t.server.add("q", {"n": number}, jobId=f"j{number}", **options)
        t.server.release("q", "k")
        time.sleep(0.002)
    command = remove_all(t, "waiting")
    bring_back([*command, "--removed", "j0"])
    assert work(t, 1) == [0]
    t.server.release("q", "k")
    t.server.add("q", {"n": 9}, jobId="j0", **options)
    contains(bring_back(command, code=3), "No job can be brought back", "release the key first")
    assert t.server.owner("q", "k") == "j0"
    run(*in_queue(t, "release", "k", "--yes"))
    bring_back(command)
    assert work(t, 2) == [9, 1]


@on("bullmq", "bull")
def test_a_deleted_job_that_reused_a_generated_id_keeps_its_throttle_key(t):
    first = add_throttled(t, "waiting", "waiting")
    command = remove_all(t, "waiting")
    bring_back([*command, "--removed", first])
    restored = t.server.owner("q", "k")
    t.server.redis("FLUSHALL")
    t.server.redis("SET", "bull:q:id", int(restored) - 1)
    assert t.server.add_in_state("q", "completed", key="k", ttl=HOUR, removeOnComplete=True) == restored
    contains(bring_back(command, code=3), "release the key first")
    assert t.server.owner("q", "k") == restored


@on("bullmq", "bull")
def test_a_throttle_key_is_released_although_its_owner_has_just_finished(t):
    add_throttled(t, "waiting", "waiting")
    command = remove_all(t, "waiting")
    done = []

    def run_first_job(chunk):
        if b"EVAL" in chunk and not done and t.server.redis("LLEN", "bull:q:wait"):
            done.append(t.server.take("q"))
            t.server.complete("q", done[0])

    t.proxy.on_request = run_first_job
    bring_back(command)
    assert (t.server.data("q", done[0]), work(t, 1)) == ({"n": 0}, [1])


@on(*SERVERS)
def test_a_failed_job_does_not_run_after_a_later_job_with_its_key(t):
    add_throttled(t, "failed", "waiting")
    command = remove_all(t, "failed", "waiting")
    for _ in range(2):
        contains(bring_back(command, code=3), "A later job of this change has the same key")
    t.server.release("q", "k")
    contains(bring_back(command, code=3), "A later job of this change has the same key")
    assert work(t, 1) == [1]


@on("bullmq", "bunqueue")
def test_a_throttle_keys_later_jobs_do_not_overtake_a_skipped_one(t):
    first = add_throttled(t, "waiting", "waiting", "waiting")
    command = remove_all(t, "waiting")
    prompt = Prompt(command[0], t.address, *command[2:-1])
    run(*in_queue(t, "jobs", "--removed", "--erase", "--id", first, "--yes"))
    code, _, output = prompt.confirm()
    assert (code, "Skipped 3 jobs" in output, work(t, 0)) == (3, True, []), output
    bring_back(command)
    assert work(t, 2) == [1, 2]


@on("bullmq")
def test_an_ignored_key_ttl_gets_no_warning(t):
    t.server.add("q", deduplication={"id": "k", "ttl": HOUR, "keepLastIfActive": True})
    assert "new TTL" not in bring_back(remove_all(t, "waiting"))
    assert t.server.redis("PTTL", "bull:q:de:k") == -1


@on("bullmq", "bull")
@pytest.mark.parametrize("jobs", [2, 45], ids=["commands", "script"])
def test_a_stalled_job_may_have_succeeded(t, server, jobs):
    stalled, *_ = [t.server.add("q", delay=HOUR) for _ in range(jobs)]
    t.server.redis("HSET", f"bull:q:{stalled}", "stalledCounter" if server[1] == "bull4" else "stc", 1)
    contains(bring_back(remove_all(t, "delayed")), f"Job `{stalled}`: The job had stalled")


@on("bunqueue", "onceover")
def test_a_bunqueue_job_whose_lock_expired_may_have_succeeded(t):
    stalled = t.server.wire.call("PUSH", queue="q", data={}, maxAttempts=1)["id"]
    t.server.wire.call("PULL", queue="q", owner="worker", lockTtl=1)
    until("the lock expires", lambda: t.server.state("q", stalled) == "failed")
    t.server.add_in_state("q", "failed")
    contains(bring_back(remove_all(t, "failed")), f"Job `{stalled}`: The job had stalled")


@on(*SERVERS)
def test_a_replay_says_that_a_stalled_job_may_have_succeeded(t, server):
    plain = t.server.add_in_state("q", "failed")
    if isinstance(t.server, BullMq):
        stalled = t.server.add_in_state("q", "failed")
        t.server.redis("HSET", f"bull:q:{stalled}", "stalledCounter" if server[1] == "bull4" else "stc", 1)
    else:
        stalled = t.server.add("q")
        t.server.wire.call("PULL", queue="q", owner="worker", lockTtl=1)
        until("the lock expires", lambda: t.server.state("q", stalled) == "failed")
    t.connect()
    for job in (plain, stalled):
        form = t.rpc("dryRun", **t.draft(job))
        for preview in (form.get("warning") or "", bring_back(in_queue(t, "replay", job, "--yes"))):
            assert ("may have succeeded" in preview) == (job == stalled), preview


@on("bunqueue", "onceover")
def test_a_delay_and_a_priority_come_back_beyond_the_limits_of_an_add(t):
    jobs = [t.server.add("q", {"n": number}) for number in range(5)]
    for job, priority in zip(jobs[1:4], (2_000_000, 3_000_000, -2_000_000), strict=True):
        assert t.server.wire.call("ChangePriority", id=job, priority=priority)["ok"]
    assert t.server.wire.call("ChangeDelay", id=jobs[4], delay=90_000.0 * HOUR)["ok"]

    def read():
        found = t.server.wire.call("GetJobs", queue="q")["jobs"]
        return {job["data"]["n"]: (job["priority"], pytest.approx(job["runAt"], abs=HOUR / 60)) for job in found}

    before = read()
    contains(bring_back(remove_all(t, "waiting", "prioritized", "delayed")), "Brought back 5 jobs")
    assert (len(before), read()) == (5, before)
    assert work(t, 4) == [2, 1, 0, 3]


@on("bunqueue")
def test_a_replay_exceeds_the_limits_only_with_the_jobs_own_priority(t):
    job = t.server.add("q", groupId="g")
    assert t.server.wire.call("ChangePriority", id=job, priority=3_000_000)["ok"]
    t.connect(allow_changes=True)
    form = t.draft(job)
    contains(t.rpc("dryRun", **{**form, "priority": 4_000_000})["why"], "must be between")
    t.change("sendAdd", **form)
    assert [found["priority"] for found in t.server.wire.call("GetJobs", queue="q")["jobs"]] == [3_000_000] * 2


@on("bunqueue")
def test_a_parked_job_stays_delayed(t):
    """bunqueue 2.9.5 accepts an infinite delay, and 2.10 does not."""
    assert t.server.wire.call("ChangeDelay", id=t.server.add("q", jobId="parked"), delay=math.inf)["ok"]
    bring_back(remove_all(t, "delayed"))
    assert t.server.wire.call("GetJob", id="parked")["job"]["runAt"] > 1000 * time.time() + 9_000_000 * HOUR


@on("bunqueue")
def test_a_group_comes_back_with_priorities_that_an_add_cannot_have(t):
    jobs = [t.server.add("q", {"n": number}, groupId="g") for number in range(3)]
    for job, priority in ((jobs[0], 5_000_000), (jobs[2], -1)):
        assert t.server.wire.call("ChangePriority", id=job, priority=priority)["ok"]
    bring_back(remove_all(t, "waiting", "prioritized"))
    assert work(t, 3) == [2, 1, 0]


@on("bunqueue", "onceover")
def test_a_group_keeps_its_order_whatever_its_timestamps(t):
    for number in range(3):
        t.server.add("q", {"n": number}, groupId="g", jobId=f"j{9 - number}", timestamp=time.time() // 0.001 - number * HOUR)
        time.sleep(0.002)
    bring_back(remove_all(t, "waiting"))
    assert work(t, 3) == [0, 1, 2]


@on("bunqueue")
def test_a_priority_that_was_not_restored_is_named(t):
    t.server.wire.call("ChangePriority", id=t.server.add("q", groupId="g"), priority=3_000_000)
    command = remove_all(t, "prioritized")

    def disconnect(chunk):
        if b"ChangePriority" in chunk:
            raise Disconnect

    t.proxy.on_request = disconnect
    contains(bring_back(command, code=3), "Brought back 1 job", "Set it to 3000000")
    contains(bring_back(command, code=3), "already brought back")
    assert [job["priority"] for job in t.server.wire.call("GetJobs", queue="q")["jobs"]] == [2_097_151]


@on("bunqueue", "onceover")
def test_an_expired_ttl_gets_a_warning(t):
    add = {"queue": "q", "data": {}, "maxAttempts": 1}
    expired = t.server.wire.call("PUSH", **add, ttl=1000)["id"]
    t.server.wire.call("Discard", id=expired)
    t.server.wire.call("PUSH", **add, ttl=HOUR)
    command = remove_all(t, "failed", "waiting")
    time.sleep(1.1)
    contains(bring_back(command), f"Job `{expired}`: The job's `ttl` has expired")


@on("bunqueue", "onceover")
def test_a_group_keeps_its_order_although_its_first_job_was_delayed(t):
    first = t.server.add("q", {"n": 0}, groupId="g", delay=300)
    for number in (1, 2):
        t.server.add("q", {"n": number}, groupId="g")
    until("the first job is due", lambda: t.server.state("q", first) == "waiting")
    assert "same millisecond" not in bring_back(remove_all(t, "waiting"))
    assert work(t, 3) == [0, 1, 2]


@on("bunqueue", "onceover")
def test_a_job_that_is_still_delayed_keeps_its_place_in_its_group(t):
    for number in range(3):
        t.server.add("q", {"n": number}, groupId="g", delay=0 if number else HOUR)
    bring_back(remove_all(t, "waiting", "delayed"))
    run(*in_queue(t, "promote", "--all", "--yes"))
    assert work(t, 3) == [0, 1, 2]


def test_the_local_ui_keeps_the_order_of_a_group(broker):
    with broker.connect() as wire:
        for number in range(3):
            wire.call("PUSH", queue="q", data={"n": number}, groupId="g", delay=0 if number else HOUR)
        ui = Session(broker, SimpleNamespace(address=lambda port: None), broker, "q")
        removal = {"action": "remove", "jobs": {"by": "matching", "filter": ""}}
        change = ui.change("bulkJobs", **removal, plan=ui.rpc("jobsPreview", **removal)["plan"])["savedChange"]
        confirm(ui, "bringBack", id=change)
        wire.call("PromoteJobs", queue="q")
        assert [job["data"]["n"] for job in wire.call("PULLB", queue="q", count=9)["jobs"]] == [0, 1, 2]


@on("bunqueue")
def test_a_groups_unknown_order_gets_a_warning(t):
    add = {"data": {}, "groupId": "g", "timestamp": time.time() // 0.001}
    t.server.wire.call("PUSHB", queue="q", jobs=[{**add, "customId": name} for name in ("open", "close")])
    contains(bring_back(remove_all(t, "waiting")), "their order is unknown")


@on("bunqueue")
def test_a_groups_jobs_run_in_the_order_in_which_they_are_brought_back(t):
    add = {"groupId": "g", "timestamp": time.time() // 0.001}
    t.server.wire.call("PUSHB", queue="q", jobs=[{**add, "customId": name, "data": {"n": name}} for name in ("open", "close")])
    command = remove_all(t, "waiting")
    for name in ("open", "close"):
        bring_back([*command, "--removed", name])
    assert work(t, 2) == ["open", "close"]
