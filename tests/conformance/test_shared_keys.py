"""An undo of jobs that share a key leaves the work that would have run, and never deletes a newer job."""
import itertools
import re
import time

import pytest

from conformance.driver_bunqueue_210 import SERVERS as NEW_BUNQUEUE
from conformance.drivers import HOUR, Bunqueue
from conformance.session import Refused
from conformance.test_deferred_ids import deferring
from conformance.test_replace_races import confirm_with_race, edit
from conformance.test_restored_work import add_throttled, bring_back, remove_all, work
from conformance.test_saved_jobs import SERVERS, confirm, copies, in_queue, on, rows, run, undo
from conformance.test_saved_local import DEFERRING, REPLACING, push
from kit.assertions import contains
from kit.rest import Client

pytestmark = pytest.mark.usefixtures("shared_files")
on_replacing = on("bullmq", "bunqueue", "onceover")
DEBOUNCE = {"key": "k", "ttl": HOUR, "replace": True}
CAVEAT = "An undo can skip a job"


def add_debounced(t, *states):
    """Adds jobs with one key, and returns their IDs. A release stands in for the end of each TTL."""
    jobs = []
    for number, state in enumerate(states):
        jobs.append(t.server.add_in_state("q", state, data={"n": number}, **DEBOUNCE))
        t.server.release("q", "k")
        time.sleep(0.002)
    return jobs


def delayed(t):
    return sorted(row["data"]["n"] for row in rows(*in_queue(t, "jobs", "--state", "delayed")))


def advised_flags(output):
    return output.split("`--change ")[1].split("`")[0].split()[1:]


@on_replacing
@pytest.mark.parametrize("first", ["with the others", "on its own"])
def test_all_debounced_jobs_come_back(t, first):
    jobs = add_debounced(t, "delayed", "delayed", "delayed")
    command = remove_all(t, "delayed")
    if first == "on its own":
        bring_back([*command, "--removed", jobs[0]])
    assert "deletes job" not in bring_back(command)
    assert (delayed(t), t.server.data("q", t.server.owner("q", "k"))) == ([0, 1, 2], {"n": 2})
    assert len({row["saved"]["change"] for row in copies(t.address) if "saved" in row}) == 1


@on_replacing
def test_a_failed_debounced_job_is_obsolete_only_if_a_later_one_exists(t):
    add_debounced(t, "failed", "waiting", "waiting")
    contains(bring_back(remove_all(t, "failed", "waiting"), code=3), "Brought back 2 jobs", "older payload")
    assert work(t, 2) == [1, 2]


@on_replacing
def test_the_undo_of_a_removal_keeps_a_newer_job(t):
    add_debounced(t, "delayed")
    command = remove_all(t, "delayed")
    newer = t.server.add("q", {"n": 9}, delay=HOUR, **DEBOUNCE)
    output = bring_back(command, code=3)
    contains(output, f"would delete job `{newer}`")
    t.connect(allow_changes=True)
    with pytest.raises(Refused) as refused:
        t.rpc("bringBackPreview", id=command[command.index("--change") + 1])
    contains(refused.value.message, "would delete job")
    assert delayed(t) == [9]
    contains(bring_back([*command, *advised_flags(output)]), f"Job `{newer}` was deleted")
    assert delayed(t) == [0]


@on("bunqueue", "onceover")
def test_the_undo_of_a_removal_keeps_a_newer_failed_job_with_its_id(t):
    t.server.add("q", {"n": 0}, jobId="sync")
    command = remove_all(t, "waiting")
    t.server.add_in_state("q", "failed", data={"n": 9}, jobId="sync")
    output = bring_back(command, code=3)
    assert ("would delete the failed job `sync`" in output, t.server.state("q", "sync")) == (True, "failed")
    bring_back([*command, *advised_flags(output)])
    assert work(t, 1) == [0]


@on("bunqueue")
def test_a_running_owner_is_not_reported_as_a_late_job(t):
    add_debounced(t, "delayed")
    command = remove_all(t, "delayed")
    t.server.add_in_state("q", "active", **DEBOUNCE)
    assert ("was kept" in bring_back(command), delayed(t)) == (False, [0])


@on_replacing
def test_both_jobs_run_after_the_advised_release(t):
    add_debounced(t, "delayed")
    command = remove_all(t, "delayed")
    t.server.add("q", {"n": 9}, delay=HOUR, **DEBOUNCE)
    contains(bring_back(command, code=3), "once the key `k` is free, or release the key first")
    run(*in_queue(t, "release", "k", "--yes"))
    bring_back(command)
    assert delayed(t) == [0, 9]


@on_replacing
def test_the_undo_of_a_removal_keeps_a_job_that_takes_the_key_during_its_add(t):
    add_debounced(t, "delayed")
    t.server.add("q", {"n": 5}, delay=2 * HOUR)
    change = remove_all(t, "delayed")[-2]
    code, error, late = confirm_with_race(t, ["replay", "--change", change], lambda: t.server.add("q", {"n": 9}, delay=HOUR, **DEBOUNCE))
    # Only bunqueue cannot refuse the add.
    assert (code, delayed(t)) == ((0, [0, 5, 9]) if isinstance(t.server, Bunqueue) else (3, [5, 9]))
    assert (f"`{late}` had taken the key" in error) == (code == 0)


@on("bullmq")
@pytest.mark.parametrize(("holder", "plans"), [("the first job", {"2"}), ("the program", {"3", None})])
def test_a_key_that_expires_during_the_preview_skips_no_single_job(t, holder, plans):
    def preview(reads):
        """Lets the key expire after that many reads. Returns the number of planned adds, and whether the key was read so often."""
        def on_request(chunk):
            seen.extend([chunk] if b"bull:q:de:k" in chunk else [])
            if len(seen) > reads:
                t.server.redis("DEL", "bull:q:de:k")

        seen = []
        t.server.redis("SET", "bull:q:de:k", owner, "PX", HOUR)
        t.proxy.on_request = on_request
        planned = re.search(r"Bring back (\d) job", run(*in_queue(t, "replay", "--change", change), code=None).stderr)
        return planned and planned[1], len(seen) > reads

    first, *_ = add_debounced(t, "delayed", "delayed", "delayed")
    change = remove_all(t, "delayed")[-2]
    if holder == "the program":
        t.server.add("q", {"n": 9}, delay=HOUR, **DEBOUNCE)
    else:
        run(*in_queue(t, "replay", "--removed", first, "--yes"))
    owner = t.server.owner("q", "k")
    found = set()
    for reads in itertools.count():
        planned, has_expired = preview(reads)
        found.add(planned)
        if not has_expired:
            break
    assert (found, reads > 2) == (plans, True)


@on_replacing
@pytest.mark.parametrize("since", ["nothing", "replaced", "ID reused", "edited"])
def test_the_undo_of_an_add_replaces_only_that_add(t, since):
    t.server.add("q", {"n": 0}, delay=HOUR, **DEBOUNCE)
    options = ["--job-id", "own", "--key", "k", "--ttl", "1h", "--replace", "--delay", "1h"]
    output = run(*in_queue(t, "add", "--data", '{"n": 1}', *options, "--yes")).stderr
    if since == "replaced":
        t.server.add("q", {"n": 9}, delay=HOUR, **DEBOUNCE)
    elif since == "ID reused":
        run(*in_queue(t, "remove", "own", "--yes"))
        t.server.add("q", {"n": 1}, jobId="own", delay=HOUR, **DEBOUNCE)
    elif since == "edited":
        edit(t, "own")
    before = [row["data"] for row in rows(*in_queue(t, "jobs"))]
    adds = undo(output, code=0 if since == "nothing" else 3)
    after = [row["data"] for row in rows(*in_queue(t, "jobs"))]
    assert ([row["decision"] for row in adds], after) == ((["replaced"], [{"n": 0}]) if since == "nothing" else ([], before))


@on("bunqueue", "onceover")
@pytest.mark.parametrize("is_reused", [False, True])
def test_the_undo_of_an_add_deletes_only_its_own_failed_job(t, is_reused):
    t.server.add_in_state("q", "failed", data={"n": 0}, jobId="sync")
    output = run(*in_queue(t, "replay", "sync", "--data", '{"n": 1}', "--yes")).stderr
    t.server.fail("q", t.server.take("q"))
    if is_reused:
        t.server.add_in_state("q", "failed", data={"n": 9}, jobId="sync")
    undo(output, code=3 if is_reused else 0)
    assert t.server.data("q", "sync") == {"n": 9 if is_reused else 0}


def test_the_undo_of_an_http_replay_replaces_its_job(broker):
    with broker.connect() as wire:
        push(wire, "first", **REPLACING)
        push(wire, "second", **REPLACING)
    assert Client(broker).ask("POST", "/adds/1/replay")[0] == 200
    [change] = {row["saved"]["change"] for row in rows("jobs", "--port", broker.port, "--removed") if "saved" in row}
    bring_back(["replay", "--port", broker.port, "--queue", "q", "--change", change, "--yes"])
    assert [row["data"] for row in rows("jobs", "--port", broker.port)] == [{"v": "second"}]


@pytest.mark.parametrize("server", [SERVERS["bullmq"], SERVERS["onceover"], NEW_BUNQUEUE["sqlite"]], ids=["bullmq", "onceover", "bunqueue"])
@pytest.mark.parametrize("is_overwritten", [False, True])
def test_the_undo_of_a_deferred_add_overwrites_only_that_add(t, is_overwritten):
    owner = t.server.add_in_state("q", "active", **deferring(t))
    t.server.add("q", {"n": 0}, **deferring(t))
    [replay] = rows(*in_queue(t, "replay", owner, "--data", '{"n": 1}', "--yes"))
    if is_overwritten:
        t.server.add("q", {"n": 9}, **deferring(t))
    [result] = rows(*in_queue(t, "replay", "--change", replay["change"], "--yes"), code=3 if is_overwritten else 0)
    assert (replay["decision"], result["decision"]) == ("next.updated", "skipped" if is_overwritten else "next.updated")
    t.server.complete("q", owner)
    assert work(t, 1) == [9 if is_overwritten else 0]


@on("bullmq", "onceover")
def test_the_undo_of_a_removal_keeps_a_newer_deferred_add(t):
    t.server.add_in_state("q", "failed", data={"n": 0}, **deferring(t))
    command = remove_all(t, "failed")
    owner = t.server.add_in_state("q", "active", **deferring(t))
    t.server.add("q", {"n": 9}, **deferring(t))
    contains(bring_back(command, code=3), "would overwrite the key's deferred add")
    t.server.complete("q", owner)
    assert work(t, 1) == [9]


@on("bullmq", "onceover")
@pytest.mark.parametrize("state", ["failed", "waiting"])
def test_the_latest_payload_comes_back_with_keep_last(t, state):
    for number in range(3):
        t.server.add_in_state("q", state, data={"n": number}, **deferring(t))
        t.server.release("q", "k")
        time.sleep(0.002)
    command = remove_all(t, state)
    for jobs in (1, 0):
        bring_back(command, code=3)
        assert work(t, jobs) == [2][:jobs]


def test_a_deferred_add_is_later_than_its_owner_and_an_earlier_failure(broker):
    with broker.connect() as wire:
        push(wire, "failed", maxAttempts=1, **DEFERRING)
        pulled = wire.call("PULL", queue="q", owner="worker")
        wire.call("FAIL", id=pulled["job"]["id"], token=pulled["token"])
        push(wire, "owner", **DEFERRING)
        wire.call("PULL", queue="q", owner="worker")
        push(wire, "deferred", **DEFERRING)
        change = broker.rpc({"type": "obliterateQueue", "queue": "q"})["savedChange"]
    contains(bring_back(["replay", "--port", broker.port, "--queue", "q", "--change", change, "--yes"], code=3), "A later deferred add")
    assert [row["data"] for row in rows("jobs", "--port", broker.port)] == [{"v": "deferred"}]


@on(*SERVERS)
def test_a_removal_mentions_deduplication_only_for_jobs_with_keys(t):
    t.server.add_in_state("q", "failed", key="k")
    t.server.add("q")
    assert CAVEAT not in run(*in_queue(t, "remove", "--all", "--state", "waiting"), code=1).stderr
    for command in (("remove", "--all"), ("clean",)):
        contains(" ".join(run(*in_queue(t, *command, "--state", "failed"), code=1).stderr.split()), CAVEAT)
    t.connect(allow_changes=True)
    preview = t.rpc("jobsPreview", action="remove", jobs={"by": "ids", "ids": [t.id(t.server.add("q", key="other"))]})
    contains(preview["copies"]["text"], CAVEAT)


def test_a_drain_mentions_deduplication_and_an_add_does_not(broker):
    with broker.connect() as wire:
        push(wire, "first", **REPLACING)
    preview = broker.rpc({"type": "jobsPreview", "action": "drain", "jobs": {"by": "matching", "queue": "q", "filter": ""}})
    contains(preview["copies"]["text"], CAVEAT)
    output = bring_back(["add", "--port", broker.port, "q", "--key", "k", "--replace", "--data", "{}"], code=1)
    assert ("A copy will be kept" in output, CAVEAT in output) == (True, False)


@on(*SERVERS)
def test_another_job_of_a_throttle_key_is_not_called_the_same_work(t):
    first = add_throttled(t, "waiting", "waiting")
    output = run(*in_queue(t, "remove", first, "--yes")).stderr
    t.connect(allow_changes=True)
    warning = t.rpc("bringBackPreview", id=output.split()[-1])["warning"]
    assert ("Both jobs will run" in warning, "twice" in warning) == (True, False)
    confirm(t, "bringBack", id=output.split()[-1])
    assert work(t, 2) == [1, 0]


@on(*SERVERS)
@pytest.mark.parametrize("state", ["waiting", "active"])
def test_removing_the_keys_owner_is_advised_only_if_that_works(t, state):
    t.server.add("q", key="k")
    command = remove_all(t, "waiting")
    owner = t.server.add_in_state("q", state, key="k")
    is_advised = "remove the other job" in bring_back(command, code=3)
    assert is_advised == (run(*in_queue(t, "remove", owner, "--yes"), code=None).returncode == 0)
