"""Deferred adds on bunqueue 2.10 with PostgreSQL, which hides the owners and the expiry of keys."""
import contextlib

import pytest

from conformance.driver_bunqueue_210 import Bunqueue210
from conformance.drivers import HOUR
from conformance.session import Session
from conformance.test_new_bunqueue import add, deferred_value, saved, start_owner
from conformance.test_postgres_keys import bury, start_postgres
from conformance.test_saved_jobs import in_queue, rows, run
from kit.assertions import contains
from kit.proxy import Proxy

pytestmark = pytest.mark.usefixtures("own_activity_log")


@pytest.fixture
def t(running):
    with contextlib.ExitStack() as stack:
        driver = Bunqueue210(stack, database=running(start_postgres).create_database())
        yield Session(None, driver, stack.enter_context(Proxy(driver.port)), "q")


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


def test_an_undo_keeps_the_deferred_add_of_an_owner_that_its_first_search_lacks(t):
    def on_request(chunk):
        if b"\xa4PUSH" not in chunk:
            return
        adds.append(chunk)
        if not owners:
            # Neither the count of the jobs nor the newest or active ones reveal this owner.
            t.server.wire.call("Cancel", id=backlog[0])
            owners.append(start_owner(t, timestamp=1_000, priority=1, maxAttempts=2, backoff=HOUR))
            add(t, "deferred")
            t.server.push({}, uniqueKey="k", dedup={"extend": True, "ttl": 1})
            t.server.fail("q", owners[0])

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
