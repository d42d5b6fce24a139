"""On PostgreSQL, bunqueue can report the wrong owner of a key. Onceover finds the real one, and replaces only a job that it has saved."""
import contextlib
import time

import pytest

from attach.bunqueue_servers import Postgres
from attach.test_move_safety import move
from conformance.drivers import HOUR, TOKEN, Bunqueue
from conformance.session import Session
from conformance.test_replace_races import confirm_with_race, edit, replace
from conformance.test_restored_work import bring_back, remove_all
from conformance.test_saved_jobs import copies, in_queue, rows, run, undo
from kit.assertions import contains, until
from kit.proxy import Disconnect, Proxy, Relay

ADD = ["add", "--key", "k", "--replace", "--delay", "1h", "--data", '{"v":"ours"}']
pytestmark = pytest.mark.usefixtures("own_activity_log")


@pytest.fixture
def t(running):
    """Each test gets a new server, because its cache can keep the jobs of an obliterated queue."""
    with contextlib.ExitStack() as stack:
        driver = Bunqueue(stack, running(start_postgres).create_database())
        yield Session(None, driver, stack.enter_context(Proxy(driver.port)), "q")


def start_postgres(stack):
    return stack.enter_context(Postgres())


def saved(t):
    return [(row["id"], row["data"]) for row in copies(t.address)]


def real_owner(t):
    return t.server.add("q", key="k")


def after_removal(t, job):
    return lambda chunk: b"\xa4PUSH" in chunk and t.server.state("q", job) is None


@pytest.mark.parametrize("state", ["completed", "failed"])
def test_a_finished_job_does_not_hide_the_owner(t, state):
    finished = t.server.add_in_state("q", state, key="k")
    assert rows(*in_queue(t, "keys")) == []
    owner = replace(t, "owner")
    for _ in range(6):
        t.server.add("q", delay=HOUR)
    assert t.server.owner("q", "k") == finished
    contains(run(*in_queue(t, "keys", "--json")).stdout, owner)
    contains(run(*in_queue(t, "why", "k", "--json")).stdout, owner)
    done = run(*in_queue(t, *ADD, "--yes"))
    contains(done.stdout, f"{owner}` was deleted", "stored without `replace`")
    assert (saved(t), t.server.data("q", real_owner(t))) == ([(owner, {"v": "owner"})], {"v": "ours"})
    contains(run(*in_queue(t, "replay", "--removed", owner), code=1).stderr, "comes back without its `replace` option")
    [back] = undo(done.stderr)
    assert (back["decision"], real_owner(t), t.server.data("q", back["job"])) == ("replaced", back["job"], {"v": "owner"})
    run(*in_queue(t, "release", "k", "--yes"))
    assert real_owner(t) != back["job"]


def test_a_list_skips_jobs_that_are_gone_when_their_state_is_read(t):
    def hook(command, forward):
        response = forward(command)
        for job in response.get("jobs", []):
            if job["id"] in jobs[::2]:
                job["state"] = "unknown"
        return response

    jobs = [t.server.add_in_state("q", "failed") for _ in range(8)]
    with Relay(t.server.port, hook) as relay:
        assert {row["id"] for row in rows("jobs", relay.url, AUTH_TOKENS=TOKEN)} == set(jobs[1::2])
        run("clean", relay.url, "q", "--state", "failed", "--older-than", "0", "--yes", AUTH_TOKENS=TOKEN)
    assert [t.server.state("q", job) for job in jobs] == ["failed", None] * 4


@pytest.mark.parametrize("state", ["active", "waiting-children"])
def test_extend_is_not_predicted_to_be_rejected(t, state):
    if state == "active":
        t.server.add_in_state("q", state, key="k")
    else:
        t.server.add("q", key="k", dependsOn=[t.server.add("q", delay=HOUR)])
    assert "rejected" not in run(*in_queue(t, "why", "k"), code=None).stdout
    done = run(*in_queue(t, "add", "--key", "k", "--extend", "--ttl", "1h", "--data", "{}", "--yes"))
    contains(done.stderr, "will be deduplicated, and will reset the key's TTL")


@pytest.mark.parametrize("end", ["failed", "completed", "discarded"])
def test_a_retried_job_does_not_hide_the_owner(t, end):
    retried = t.server.add_in_state("q", "waiting" if end == "discarded" else end, key="k")
    if end == "discarded":
        t.server.wire.call("Discard", id=retried)
    run(*in_queue(t, "retry", retried, "--state", "completed" if end == "completed" else "failed", "--yes"))
    # Only a finished job's timeline proves the retry.
    if end != "discarded":
        assert rows(*in_queue(t, "keys")) == []
    contains(run(*in_queue(t, "add", "--key", "k", "--data", "{}"), code=1).stderr, "will be deduplicated" if end == "discarded" else "will create")
    # The owner need not have the later creation time.
    owner = t.server.add("q", {"v": "owner"}, key="k", timestamp=1_000)
    assert (t.server.owner("q", "k"), real_owner(t)) == (retried, owner)
    for command in [["why", "k"]] + [["keys"]] * (end != "discarded"):
        contains(run(*in_queue(t, *command, "--json")).stdout, owner)
    contains(run(*in_queue(t, *ADD, "--yes")).stdout, f"{owner}` was deleted")
    assert (saved(t), t.server.state("q", retried)) == ([(owner, {"v": "owner"})], "waiting")
    held = real_owner(t)
    run(*in_queue(t, "release", "k", "--yes"))
    assert real_owner(t) != held


@pytest.mark.parametrize("change", ["attempt", "promotion"])
def test_an_owner_keeps_its_key_when_it_returns_to_waiting(t, change):
    options = {"maxAttempts": 2, "backoff": 0} if change == "attempt" else {"delay": HOUR}
    owner = t.server.wire.call("PUSH", queue="q", data={}, uniqueKey="k", **options)["id"]
    if change == "attempt":
        t.server.fail("q", t.server.take("q"))
    else:
        t.server.promote("q", owner)
    assert real_owner(t) == owner
    contains(run(*in_queue(t, "keys", "--json")).stdout, owner)
    run(*in_queue(t, "release", "k", "--owner", owner, "--yes"))
    assert real_owner(t) != owner


def test_the_owner_is_kept_if_the_new_job_cannot_have_its_id(t):
    t.server.add_in_state("q", "failed", jobId="same")
    dependent = t.server.add("q", dependsOn=["same"])
    owner = replace(t, "owner")
    contains(run(*in_queue(t, *ADD, "--job-id", "same", "--yes"), code=1).stderr, dependent)
    assert (real_owner(t), saved(t)) == (owner, [])


def test_a_retry_names_the_hidden_owner(t):
    failed = t.server.add_in_state("q", "failed", key="k")
    owner = replace(t, "owner")
    contains(run(*in_queue(t, "retry", failed), code=3).stderr, f"Job {owner} now holds")


def add_backlog(t, jobs=18, **options):
    """By default, adds more than the search of the newest jobs reads."""
    return [t.server.add("q", {"text": "x" * 1_000_000}, **options) for _ in range(jobs)]


def bury(t, **options):
    """Puts the queue's waiting jobs, or with `delay` its delayed ones, beyond the reach of the search for an owner."""
    return add_backlog(t, 4, timestamp=float(int(time.time() * 1000) - HOUR), **options) + add_backlog(t)


@pytest.mark.parametrize("options", [{}, {"delay": HOUR}], ids=["waiting", "delayed"])
def test_an_owner_among_the_oldest_jobs_of_its_state_is_found(t, options):
    t.server.add_in_state("q", "completed", key="k")
    if options:
        add_backlog(t, 4)
    owner = t.server.add("q", key="k", **options)
    add_backlog(t)
    contains(run(*in_queue(t, "release", "k", "--yes")).stderr, owner)
    assert real_owner(t) != owner


def test_a_key_beyond_the_search_is_released_through_its_owner(t):
    finished = t.server.add_in_state("q", "completed", key="k")
    owner = t.server.add("q", key="k")
    in_other_queue = t.server.add("other", key="k")
    unrelated = t.server.add("q", key="another")
    bury(t)
    contains(run(*in_queue(t, "release", "k", "--yes"), code=1).stderr, "Cannot tell whether", "--owner")
    for wrong in (finished, in_other_queue, unrelated, "missing"):
        contains(run(*in_queue(t, "release", "k", "--owner", wrong, "--yes"), code=3).stderr, f"not held by job {wrong}")
    assert (real_owner(t), t.server.add("other", key="k")) == (owner, in_other_queue)
    run(*in_queue(t, "release", "k", "--owner", owner, "--yes"))
    assert real_owner(t) != owner


def test_a_job_with_an_unchecked_key_moves_once_the_queue_is_shorter(t, broker):
    t.server.add_in_state("q", "completed", key="k")
    backlog = bury(t)
    with broker.connect() as wire:
        job = wire.call("PUSH", queue="q", data={}, uniqueKey="k")["id"]
    contains(move(broker, t.address), "too large to check", "when that queue is shorter")
    for other in backlog:
        t.server.wire.call("Cancel", id=other)
    move(broker, t.address)
    assert real_owner(t) == job


def test_an_expired_key_does_not_prevent_a_retry(t):
    failed = t.server.add_in_state("q", "failed", key="k")
    twin = t.server.add("q", key="k", ttl=1)
    contains(run(*in_queue(t, "retry", failed, "--yes")).stderr, twin)
    assert t.server.state("q", failed) == "waiting"


def test_a_key_that_may_have_been_extended_is_released_for_a_retry(t):
    failed = t.server.add_in_state("q", "failed", key="k")
    t.server.wire.call("PUSH", queue="q", data={}, uniqueKey="k", dedup={"ttl": 1, "extend": True})
    contains(run(*in_queue(t, "why", "k"), code=None).stdout, "does not report extensions")
    contains(run(*in_queue(t, "retry", failed, "--yes"), code=3).stderr, "release the key")
    run(*in_queue(t, "release", "k", "--yes"))
    run(*in_queue(t, "retry", failed, "--yes"))
    assert t.server.state("q", failed) == "waiting"


@pytest.mark.parametrize(("hours", "ttl"), [(-2, HOUR), (2, 1)], ids=["past", "future"])
def test_the_timestamp_option_does_not_change_when_a_key_expires(t, hours, ttl):
    job = t.server.add("q", key="k", ttl=ttl, timestamp=float(int(time.time() * 1000) + hours * HOUR))
    is_listed = job in run(*in_queue(t, "keys", "--json")).stdout
    assert is_listed == (real_owner(t) == job) == (hours < 0)


def test_only_a_held_key_keeps_a_job_from_moving(t, broker):
    for key, state in [("completed", "completed"), ("failed", "failed"), ("hidden", "completed")]:
        t.server.add_in_state("q", state, key=key)
    t.server.add("q", key="expired", ttl=1)
    owners = {key: t.server.add("q", key=key) for key in ("hidden", "held")}
    keys = ["completed", "failed", "expired", *owners]
    with broker.connect() as wire:
        jobs = {key: wire.call("PUSH", queue="q", data={}, uniqueKey=key, dedup={"ttl": HOUR})["id"] for key in keys}
    contains(move(broker, t.address), *owners.values(), "3 keys with a TTL")
    assert {key: t.server.add("q", key=key) for key in jobs} == jobs | owners


def test_an_owner_beyond_the_search_is_kept(t):
    t.server.add_in_state("q", "completed", key="k")
    owner = replace(t, "owner")
    bury(t, delay=2 * HOUR)
    contains(run(*in_queue(t, "why", "k"), code=1).stderr, "Cannot tell whether")
    contains(run(*in_queue(t, *ADD, "--yes"), code=1).stderr, owner, "remove that job first")
    run(*in_queue(t, "remove", owner, "--yes"))
    assert rows(*in_queue(t, *ADD, "--yes"))[0]["decision"] == "created"


@pytest.mark.parametrize(("has_owner", "marker"), [(False, b"\xa4PUSH"), (True, b"\xa4PUSH"), (True, b"Cancel")])
def test_a_late_job_is_kept(t, has_owner, marker):
    if has_owner:
        replace(t, "first")
    code, _, late = confirm_with_race(t, ADD, lambda: replace(t, "late"), lambda chunk: marker in chunk)
    assert (code, real_owner(t), saved(t)) == (3, late, [])


def test_a_job_that_takes_the_freed_key_is_kept(t):
    first = replace(t, "first")
    code, error, late = confirm_with_race(t, ADD, lambda: replace(t, "late"), after_removal(t, first))
    contains(error, "Saved a copy of 1 job")
    assert (code, real_owner(t), saved(t)) == (3, late, [(first, {"v": "first"})])


def test_an_interrupted_replace_keeps_the_copy(t):
    def on_request(chunk):
        if after_removal(t, first)(chunk):
            raise Disconnect

    first = replace(t, "first")
    t.proxy.on_request = on_request
    error = run(*in_queue(t, *ADD, "--yes"), code=1).stderr
    t.proxy.on_request = None
    contains(error, f"{first} was removed")
    undo(error)
    assert t.server.data("q", real_owner(t)) == {"v": "first"}


@pytest.mark.parametrize("state", ["active", "delayed"])
def test_an_active_owner_or_one_with_an_expired_key_is_kept(t, state):
    first = t.server.add_in_state("q", "active", key="k") if state == "active" else replace(t, "first", ttl=1)
    assert len(rows(*in_queue(t, "keys"))) == (state == "active")
    [added] = rows(*in_queue(t, *ADD, "--yes"))
    assert (added["decision"], real_owner(t), t.server.state("q", first), saved(t)) == ("created", added["job"], state, [])


def test_an_owner_with_dependents_is_kept(t):
    first = replace(t, "first")
    t.server.add("q", dependsOn=[first])
    contains(run(*in_queue(t, *ADD, "--yes"), code=1).stderr, "depend")
    assert (real_owner(t), saved(t)) == (first, [])


def test_a_new_job_that_is_gone_at_once_was_created(t):
    def on_request(_chunk):
        if job := t.server.owner("q", "k"):
            t.server.wire.call("Cancel", id=job)

    t.proxy.on_request = on_request
    [added] = rows(*in_queue(t, *ADD, "--yes"))
    assert (added["decision"], t.server.state("q", added["job"])) == ("created", None)


def test_an_add_is_not_sent_while_its_id_is_in_use(t):
    job = t.server.add_in_state("q", "active", jobId="same")
    requests = []
    t.proxy.on_request = requests.append
    assert rows(*in_queue(t, "replay", job, "--yes"), code=3)[0]["decision"] == "existing.job_id"
    assert b"\xa4PUSH" not in b"".join(requests)


def test_the_owner_is_checked_again_just_before_its_removal(t):
    def is_second_request_after_add(chunk):
        requests.append(chunk)
        return len(requests) > 2 and b"\xa4PUSH" in requests[-3]

    requests = []
    first = replace(t, "first")
    code, _, _ = confirm_with_race(t, ADD, lambda: edit(t, first), is_second_request_after_add)
    assert (code, t.server.data("q", first), saved(t)) == (3, {"v": "late"}, [])


def test_a_finished_job_does_not_keep_a_schedule_from_moving(t, broker):
    t.server.add_in_state("q", "completed", key="cron:n")
    with broker.connect() as wire:
        wire.call("Cron", name="n", queue="q", data={}, repeatEvery=HOUR)
    move(broker, t.address)
    assert t.server.wire.call("CronGet", name="n")["ok"]


def test_a_job_with_a_numeric_id_is_replaced_and_comes_back(t):
    t.server.add("q", {"v": "first"}, jobId=101, key="k", replace=True)
    [back] = undo(run(*in_queue(t, "remove", "101", "--yes")).stderr)
    assert (back["decision"], back["job"]) == ("created", "101")
    t.server.add("q", {"v": "second"}, jobId=102, key="k", replace=True)
    [back] = undo(run(*in_queue(t, *ADD, "--yes")).stderr)
    assert (back["decision"], back["job"]) == ("replaced", "102")
    assert [row["data"] for row in rows(*in_queue(t, "jobs"))] == [{"v": "second"}]
    run(*in_queue(t, "release", "k", "--yes"))
    assert str(real_owner(t)) != "102"


def test_a_numeric_id_gets_no_warning(t):
    t.server.add("q", jobId=104)
    run(*in_queue(t, "remove", "104", "--yes"))
    assert "cannot complete" not in run(*in_queue(t, "replay", "--removed", "104", "--yes")).stderr


def test_a_job_whose_id_is_a_string_of_digits_is_removed(t):
    t.server.add("q", jobId="103")
    run(*in_queue(t, "remove", "103", "--yes"))
    assert t.server.state("q", "103") is None


def test_the_preview_refuses_an_id_that_the_server_would_reject(t):
    t.server.add("q", jobId="child")
    parent = t.server.add("q", dependsOn=["child"])
    t.server.fail("q", t.server.take("q"))
    assert not t.server.wire.call("PUSH", queue="q", data={}, jobId="child")["ok"]
    command = in_queue(t, "add", "--job-id", "child", "--data", "{}", "--yes")
    output = run(*command, code=1).stderr
    assert (f"Job `{parent}` depends on" in output, "unblock" in output) == (True, False)
    run(*in_queue(t, "remove", parent, "--yes"))
    assert rows(*command)[0]["decision"] == "created"


def clean_steps(t):
    """Returns the output of a cleanup, unless it found no job."""
    output = " ".join(run("clean", t.address, "--queue", "steps", "--yes").stderr.split())
    return "will be removed" in output and output


@pytest.mark.parametrize("is_cleaned", [True, False], ids=["clean", "removeOnComplete"])
def test_a_retry_warns_only_if_the_server_has_forgotten_a_dependency(t, is_cleaned):
    dependency = t.server.add("steps", removeOnComplete=not is_cleaned)
    job = t.server.add("q", dependsOn=[dependency])
    t.server.wire.call("ACK", id=t.server.take("steps"), token=t.server.locks.pop(dependency))
    t.server.fail("q", t.server.take("q"))
    until("the job has failed", lambda: t.server.state("q", job) == "failed")
    if is_cleaned:
        contains(until("the dependency is cleaned", lambda: clean_steps(t)), f"Failed job `{job}` depends on")
    output = " ".join(run(*in_queue(t, "retry", job, "--yes")).stderr.split())
    has_run = bool(t.server.wire.call("PULL", queue="q", owner="worker").get("job"))
    assert ("may wait for it forever" in output, has_run) == (is_cleaned, not is_cleaned)


def test_a_job_that_is_retried_before_a_cleanup_still_runs(t):
    dependency = t.server.add("steps")
    job = t.server.add("q", dependsOn=[dependency])
    t.server.complete("steps", t.server.take("steps"))
    t.server.fail("q", t.server.take("q"))
    until("the job has failed", lambda: t.server.state("q", job) == "failed")
    run(*in_queue(t, "retry", job, "--yes"))
    t.server.add_in_state("steps", "completed")
    assert "depends on" not in until("a job is cleaned", lambda: clean_steps(t))
    assert t.server.take("q") == job


@pytest.mark.parametrize("is_recent", [True, False], ids=["just completed", "older"])
@pytest.mark.parametrize("needed_by", ["waiting-children", "waiting"])
def test_needed_jobs_do_not_keep_newer_ones_from_being_cleaned(t, needed_by, is_recent):
    def complete(count):
        jobs = [t.server.add("q") for _ in range(count)]
        for _ in jobs:
            t.server.complete("q", t.server.take("q"))
        return jobs

    unfinished = [t.server.add("other")] if needed_by == "waiting-children" else []
    needed = complete(3)
    t.server.add("parents", dependsOn=needed + unfinished)
    others = complete(102)
    until("all jobs are listed", lambda: len(rows(*in_queue(t, "jobs", "--state", "completed", "--limit", "200"))) == 105)
    if not is_recent:
        # The server's clock cannot be set, and jobs within 5s of the cutoff are checked one by one.
        aged_at = time.monotonic() + 5.1
        until("the jobs have aged", lambda: time.monotonic() > aged_at)
    [result] = rows(*in_queue(t, "clean", "--yes"))
    assert (result["removed"], result["kept"], result["skipped"]) == (102, 3, 0)
    assert [job for job in needed + others if t.server.state("q", job)] == needed


def test_a_group_comes_back_in_the_order_of_an_untouched_one(t):
    queues = ("q", "untouched")
    for queue in queues:
        for number in range(3):
            t.server.add(queue, {"n": number}, groupId="g", delay=0 if number else 400)
    time.sleep(0.5)
    contains(bring_back(remove_all(t, "waiting", "delayed")), "Brought back 3 jobs")
    restored, untouched = ([t.server.data(queue, t.server.take(queue)) for _ in range(3)] for queue in queues)
    assert restored == untouched


def test_a_preview_does_not_read_each_job_to_find_an_erased_key(t):
    failed = t.server.add_in_state("q", "failed", key="k")
    released = t.server.add("q", key="k")
    run(*in_queue(t, "release", "k", "--yes"))
    assert t.server.wire.call("GetJob", id=released)["job"]["uniqueKey"] is None
    assert t.server.wire.call("PUSHB", queue="q", jobs=[{"data": {}}] * 100)["ok"]
    requests = []
    t.proxy.on_request = requests.append
    run(*in_queue(t, "retry", failed, "--yes"))
    assert 0 < b"".join(requests).count(b"\xa6GetJob") < 10


def test_the_undo_of_an_add_replaces_that_add(t):
    t.server.add("q", {"n": 0}, key="k", replace=True, delay=HOUR)
    [first] = rows(*in_queue(t, "add", "--data", '{"n": 1}', "--key", "k", "--replace", "--delay", "1h", "--yes"))
    [undone] = rows(*in_queue(t, "replay", "--change", first["change"], "--yes"))
    assert (undone["decision"], [job["data"] for job in rows(*in_queue(t, "jobs"))]) == ("replaced", [{"n": 0}])
