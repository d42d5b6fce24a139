"""Deferred adds on bunqueue 2.10 with PostgreSQL, which hides the owners and the expiry of keys."""
import contextlib

import pytest

from attach.test_move_safety import job_ids, move
from conformance.driver_bunqueue_210 import IS_INSTALLED, Bunqueue210
from conformance.drivers import HOUR
from conformance.session import Session
from conformance.test_new_bunqueue import add, deferred_value, saved, start_owner
from conformance.test_postgres_keys import add_backlog, bury, start_postgres
from conformance.test_saved_jobs import in_queue, rows, run
from kit.assertions import contains
from kit.prompt import Prompt
from kit.proxy import Proxy, Relay

pytestmark = pytest.mark.usefixtures("own_activity_log")
UNCHECKED = "Cannot check whether the key has a deferred add"


@pytest.fixture
def t(running):
    with contextlib.ExitStack() as stack:
        driver = Bunqueue210(stack, database=running(start_postgres).create_database())
        yield Session(None, driver, stack.enter_context(Proxy(driver.port)), "q")


def requeue_with_expired_key(t, **options):
    """Returns an owner that is no longer active, and whose deferred add the next add would delete."""
    owner = start_owner(t, maxAttempts=2, **options)
    add(t, "deferred")
    t.server.push({}, uniqueKey="k", dedup={"extend": True, "ttl": 1})
    t.server.fail("q", owner)
    return owner


def test_no_add_deletes_the_deferred_add_of_an_expired_key(t):
    owner = start_owner(t)
    add(t, "deferred")
    plain = in_queue(t, "add", "--key", "k", "--data", "{}", "--yes")
    assert rows(*plain)[0]["decision"] == "existing.key"
    t.server.push({}, uniqueKey="k", dedup={"extend": True, "ttl": 1})
    for command in (plain, in_queue(t, "replay", owner, "--yes")):
        contains(run(*command, code=1).stderr, "release the key")
    assert deferred_value(t, owner) == "deferred"
    run(*in_queue(t, "release", "k", "--yes"))
    assert (rows(*plain)[0]["decision"], saved(t)) == ("created", {"deferred:k": "deferred"})


def test_a_replay_saves_the_deferred_add_of_an_owner_behind_a_backlog(t):
    finished = start_owner(t)
    t.server.complete("q", finished)
    owner = start_owner(t)
    add(t, "deferred")
    bury(t)
    contains(run(*in_queue(t, "replay", finished, "--yes")).stderr, "overwrites a deferred add", "cannot tell whether another client")
    assert (deferred_value(t, owner), saved(t)) == ("owner", {"deferred:k": "deferred"})


def test_no_add_deletes_the_deferred_add_of_a_requeued_owner_behind_a_backlog(t):
    t.server.complete("q", start_owner(t))
    owner = requeue_with_expired_key(t, backoff=HOUR)
    add_backlog(t)
    refusal = run(*in_queue(t, "add", "--key", "k", "--data", "{}", "--yes"), code=1).stderr
    contains(refusal, owner, "release the key")
    assert (t.server.record(owner)["uniqueKey"], deferred_value(t, owner), UNCHECKED in refusal) == ("k", "deferred", False)


@pytest.mark.parametrize("is_discarded", [False, True], ids=["completed", "retried after a discard"])
def test_a_preview_says_that_it_cannot_rule_out_a_deferred_add(t, is_discarded):
    first = start_owner(t)
    if is_discarded:
        t.server.wire.call("Discard", id=first)
        t.server.wire.call("RetryDlq", queue="q", jobId=first)
    else:
        t.server.complete("q", first)
    preview = in_queue(t, "add", "--key", "k", "--data", "{}")
    assert UNCHECKED not in run(*preview, code=1).stderr
    bury(t)
    contains(run(*preview, code=1).stderr, UNCHECKED)


def test_keys_lists_an_expired_key_whose_deferred_add_a_preview_cannot_find(t):
    t.server.complete("q", start_owner(t))
    owner = requeue_with_expired_key(t, backoff=HOUR)
    bury(t, delay=2 * HOUR)
    contains(run(*in_queue(t, "add", "--key", "k", "--data", "{}"), code=1).stderr, UNCHECKED, "list the queue's keys")
    release_listed_key(t, owner)


@pytest.mark.parametrize("is_buried", [False, True], ids=["short queue", "long queue"])
def test_a_retried_job_does_not_hide_the_owner_of_a_listed_key(t, is_buried):
    retried = start_owner(t)
    t.server.wire.call("Discard", id=retried)
    owner = requeue_with_expired_key(t, backoff=HOUR)
    t.server.wire.call("RetryDlq", queue="q", jobId=retried)
    if is_buried:
        bury(t, delay=2 * HOUR)
    assert ("another job may hold the key" in run(*in_queue(t, "why", "k"), code=None).stdout) == is_buried
    release_listed_key(t, owner)


def release_listed_key(t, owner):
    [key] = rows(*in_queue(t, "keys"))
    assert key["owner"] == owner
    contains(run(*in_queue(t, "keys")).stdout, "deferred add")
    run(*in_queue(t, "release", "k", "--owner", owner, "--yes"))
    assert saved(t) == {"deferred:k": "deferred"}


@pytest.mark.parametrize("is_undo", [False, True], ids=["add", "undo"])
def test_an_add_is_not_sent_if_the_owner_is_lost_from_view_after_the_preview(t, is_undo):
    def keep_first_owner(command, forward):
        """The server names the real owner once it has reloaded its jobs, which it can do at any time."""
        response = forward(command)
        if command["cmd"] == "GetDeduplicationJobId":
            response["data"] = first_owners.setdefault(command["deduplicationId"], response["data"])
        return response

    first_owners = {}
    t.server.complete("q", start_owner(t))
    command = ["add", "--key", "k", "--data", "{}"]
    if is_undo:
        removed = t.server.add("q", key="k")
        command = ["replay", "--change", run(*in_queue(t, "remove", removed, "--yes")).stderr.split()[-1]]
    with Relay(t.server.server.port, keep_first_owner, lambda sent: sent.get("id") == "onceover-probe") as relay:
        # The relay for an older server cannot be combined with another one.
        t.address = t.server.address(port=relay.port) if IS_INSTALLED else t.address
        prompt = Prompt(*in_queue(t, *command))
        owner = requeue_with_expired_key(t, backoff=HOUR)
        bury(t, delay=2 * HOUR)
        code, _, error = prompt.confirm()
        contains(error, "can no longer be looked up")
        assert (code, t.server.record(owner)["uniqueKey"], deferred_value(t, owner)) == (3 if is_undo else 1, "k", "deferred")
        contains(run(*in_queue(t, *command), code=1).stderr, UNCHECKED)


def test_an_undo_says_for_which_jobs_it_cannot_rule_out_a_deferred_add(t):
    t.server.complete("q", start_owner(t))
    for key in ("unused", "k"):
        t.server.add("q", key=key, delay=HOUR)
    change = run(*in_queue(t, "remove", "--all", "--state", "delayed", "--yes")).stderr.split()[-1]
    bury(t)
    done = run(*in_queue(t, "replay", "--change", change, "--yes")).stderr
    assert done.count(UNCHECKED) == 1
    contains(done, "Brought back 2 jobs")


def test_a_move_keeps_the_deferred_add_of_an_owner_that_appears_after_the_preview(t, broker):
    def on_request(chunk):
        if b"\xa5Pause" in chunk and not owners:
            owners.append(requeue_with_expired_key(t, backoff=HOUR))

    with broker.connect() as wire:
        kept, moved = [wire.call("PUSH", queue="q", data={}, uniqueKey=key)["id"] for key in ("k", "free")]
    owners = []
    t.proxy.on_request = on_request
    contains(move(broker, t.address), "Moved to", kept, "holds the key")
    assert (t.server.record(owners[0])["uniqueKey"], deferred_value(t, owners[0])) == ("k", "deferred")
    assert job_ids(t.server.wire, "q") == sorted([owners[0], moved])
    with broker.connect() as wire:
        assert job_ids(wire, "q") == [kept]


def test_an_undo_keeps_the_deferred_add_of_an_owner_that_its_first_search_lacks(t):
    def on_request(chunk):
        if b"\xa4PUSH" not in chunk:
            return
        adds.append(chunk)
        if not owners:
            # Neither the count of the jobs nor the newest or active ones reveal this owner.
            t.server.wire.call("Cancel", id=backlog[0])
            owners.append(requeue_with_expired_key(t, timestamp=1_000, priority=1, backoff=HOUR))

    for key in ("first", "k"):
        t.server.add_in_state("q", "completed", key=key, timestamp=500)
        t.server.add("q", key=key, delay=HOUR)
    backlog = t.server.wire.call("PUSHB", queue="q", jobs=[{"data": {}, "timestamp": 2_000}] * 150)["ids"]
    change = run(*in_queue(t, "remove", "--all", "--state", "delayed", "--yes")).stderr.split()[-1]
    adds = []
    owners = []
    t.proxy.on_request = on_request
    done = run(*in_queue(t, "replay", "--change", change, "--yes"), code=None)
    assert (deferred_value(t, owners[0]), len(adds)) == ("deferred", 1)
    contains(done.stderr, "Brought back 1 job", "release the key")


def test_an_undo_names_the_owner_only_until_it_has_finished(t):
    owner = start_owner(t, jobId="same")
    add(t, "deferred")
    run(*in_queue(t, "release", "k", "--yes"))
    preview = in_queue(t, "replay", "--removed", "deferred:k")
    contains(run(*preview, code=1).stderr, f"no longer waits for job `{owner}`")
    t.server.complete("q", owner)
    assert "no longer waits" not in run(*preview, code=1).stderr
    t.server.push({}, jobId="same")
    assert "no longer waits" not in run(*preview, code=1).stderr


def test_a_replay_saves_the_deferred_add_of_an_owner_behind_a_retried_job(t):
    retried = start_owner(t, maxAttempts=1)
    t.server.fail("q", retried)
    run(*in_queue(t, "retry", retried, "--yes"))
    assert t.server.take("q") == retried
    owner = start_owner(t)
    add(t, "deferred")
    contains(run(*in_queue(t, "replay", retried, "--yes")).stderr, owner, "overwrites a deferred add")
    assert (deferred_value(t, owner), saved(t)) == ("owner", {"deferred:k": "deferred"})


def test_an_add_is_not_deferred_with_an_id_that_a_job_depends_on(t):
    t.server.complete("q", start_owner(t, jobId="same"))
    dependent = t.server.push({}, dependsOn=["same"], delay=HOUR)
    owner = start_owner(t)
    replay = in_queue(t, "replay", "same", "--yes")
    contains(run(*replay, code=1).stderr, f"after job `{dependent}` has finished")
    assert deferred_value(t, owner) is None
    t.server.promote("q", dependent)
    t.server.complete("q", t.server.take("q"))
    run(*replay)
    t.server.complete("q", owner)
    assert t.server.take("q") == "same"
