"""What can be done with BullMQ's jobs: each change leaves in Redis what BullMQ's own method leaves, key by key."""
import itertools

import pytest

from attach.bullmq_queues import HOUR, KEY, OWNERS, VERSIONS, failed
from attach.servers import onceoverd, rows
from kit.assertions import contains, same


@pytest.mark.parametrize("priority", [0, 3])
@pytest.mark.parametrize("version", VERSIONS)
def test_retry(bench, priority):
    """a failed job runs again as after BullMQ's `retry`, with and without a priority"""
    job = failed(bench, priority=priority, deduplication={"id": KEY})
    bench.compare(lambda: bench.do("retry", id=job),
                  lambda: onceoverd("retry", bench.redis.url, "--queue", bench.queue, job, "--yes"), f"priority {priority}")


@pytest.mark.parametrize("priority", [0, 3])
@pytest.mark.parametrize("version", VERSIONS)
def test_promote(bench, priority):
    """a delayed job runs now as after BullMQ's `promote`, with and without a priority"""
    job = bench.send(priority=priority, delay=HOUR)
    bench.compare(lambda: bench.do("promote", id=job),
                  lambda: onceoverd("promote", bench.redis.url, "--queue", bench.queue, job, "--yes"), f"priority {priority}")


WAYS = {
    "waiting": lambda bench: bench.send(deduplication={"id": KEY}),
    "delayed": lambda bench: bench.send(deduplication={"id": KEY, "ttl": HOUR}, delay=HOUR),
    "prioritized": lambda bench: bench.send(priority=2),
    "failed": failed,
}


@pytest.mark.parametrize("state", WAYS)
@pytest.mark.parametrize("version", VERSIONS)
def test_remove(bench, state):
    """a job in any state is removed as by BullMQ's `remove`, with its key"""
    job = WAYS[state](bench)
    bench.compare(lambda: bench.do("remove", id=job), lambda: onceoverd("remove", bench.redis.url, "--queue", bench.queue, job, "--yes"), state)


def test_remove_refused(bench):
    """a job that a worker has, or that is part of more, is not removed"""
    bench.send()
    for job, reason in ((bench.do("take"), "locked by a worker"), (bench.do("schedule", id="nightly", repeat={"every": HOUR}), "schedule")):
        code, _, said = onceoverd("remove", bench.redis.url, "--queue", bench.queue, job, "--yes")
        same(code, 3)
        contains(said, reason)
        assert bench.do("state", id=job)


@pytest.mark.parametrize("resumer", VERSIONS)
@pytest.mark.parametrize("version", VERSIONS)
def test_paused(bench, resumer):
    """a job that is retried or sent again while its queue is paused runs once the queue goes on, whichever version lets it"""
    job = failed(bench)
    bench.do("pause")
    same(onceoverd("retry", bench.redis.url, "--queue", bench.queue, job, "--yes")[0], 0)
    [again] = rows("replay", bench.redis.url, "--queue", bench.queue, job, "--yes")
    same(bench.do("take"), None)
    bench.at = (resumer, *bench.at[1:])
    bench.do("resume")
    same([bench.do("take"), bench.do("take")], [job, again["job"]])


def test_retry_all(bench):
    """--all retries every failed job, one of them first asks, and what has not failed is left alone"""
    jobs = [failed(bench) for _ in range(3)]
    waiting = bench.send()
    same(onceoverd("retry", bench.redis.url, "--queue", bench.queue, waiting, "--yes")[0], 3)
    code, _, said = onceoverd("retry", bench.redis.url, "--queue", bench.queue, jobs[0])
    same(code, 1)
    contains(said, "no stock", "Retry?", "Nothing was changed")
    done = rows("retry", bench.redis.url, "--queue", bench.queue, "--all", "--yes")
    same({(row["id"], row["retried"]) for row in done}, {(job, True) for job in jobs})
    same({bench.do("state", id=job) for job in jobs}, {"waiting"})
    same(onceoverd("retry", bench.redis.url, "--queue", bench.queue, "--all", "--yes")[0], 3)


STRATEGIES = [
    {}, {"ttl": 2 * HOUR}, {"ttl": 2 * HOUR, "extend": True}, {"replace": True}, {"ttl": 2 * HOUR, "replace": True},
    {"ttl": 2 * HOUR, "extend": True, "replace": True}, {"keepLastIfActive": True}, {"ttl": 2 * HOUR, "keepLastIfActive": True},
]


def replay_cases():
    for version in VERSIONS:
        strategies = STRATEGIES + ([{"reschedule": True}] if version == "bullmq6" else [])
        for (number, strategy), state, kind in itertools.product(enumerate(strategies), OWNERS, ({}, {"delay": HOUR}, {"priority": 5})):
            if not (kind and state in ("waiting", "active") and number % 3):
                yield pytest.param(version, strategy, state, kind, id="-".join([version, "+".join(strategy) or "simple", state, *kind]))


@pytest.mark.parametrize("version, strategy, state, kind", list(replay_cases()))
def test_replay(bench, strategy, state, kind):
    """an add that is sent again leaves what BullMQ's `add` leaves, for each strategy and each state of who holds its key"""
    options = {**kind, "deduplication": {"id": KEY, **strategy}}
    # A job that was made so, and does not hold its key any more.
    model = bench.send(**options)
    bench.do("release", key=KEY)
    if "delay" not in kind:
        bench.do("complete", id=bench.do("take"))
    OWNERS[state](bench)
    bench.compare(lambda: bench.send(**options),
                  lambda: onceoverd("replay", bench.redis.url, "--queue", bench.queue, model, "--yes"), f"{options}, {state}")


@pytest.mark.parametrize("version", VERSIONS)
def test_replay_plain(bench):
    """an add without a key, one with an id of its own, and one with other data; the next worker gets them"""
    plain, named = bench.send(lifo=True), bench.send(jobId="mine")
    for job, options in ((plain, {"lifo": True}), (named, {"jobId": "mine"})):
        bench.compare(lambda: bench.send(**options),
                      lambda: onceoverd("replay", bench.redis.url, "--queue", bench.queue, job, "--yes"), str(options))
    [done] = rows("replay", bench.redis.url, "--queue", bench.queue, plain, "--data", '{"order": 43}', "--yes")
    same((done["decision"], bench.do("take")), ("created", done["job"]))
    code, _, said = onceoverd("replay", bench.redis.url, "--queue", bench.queue, plain, "--data", "{order}", "--yes")
    same(code, 1)
    contains(said, "not valid JSON")


def test_jobs(bench):
    """jobs are found by state, words and id, and one is shown with its errors and log"""
    lost = failed(bench)
    bench.do("log", id=lost, line="looked for stock")
    later, now = bench.send("later", delay=HOUR), bench.send("now", deduplication={"id": KEY})
    at = (bench.redis.url, "--queue", bench.queue)
    same([(row["id"], row["state"]) for row in rows("jobs", *at)], [(now, "waiting"), (later, "delayed"), (lost, "failed")])
    same([row["id"] for row in rows("jobs", *at, "--state", "failed")], [lost])
    same([row["id"] for row in rows("jobs", *at, "--find", "ORDER-42 now")], [now])
    same(rows("jobs", *at, "--find", later)[0]["id"], later)
    same(len(rows("jobs", *at, "--limit", "2")), 2)
    [job] = rows("jobs", *at, "--id", lost)
    same((job["logs"], job["logsTotal"], job["error"], job["data"]), (["looked for stock"], 1, "no stock", {"order": 42}))
    contains("".join(job["errors"]), "no stock")
    same(onceoverd("jobs", *at, "--id", "99")[0], 3)
    contains(onceoverd("jobs", *at)[1], "no stock", '{"order":42}')


def test_own_broker(broker):
    """without an address the same is done at the local broker"""
    with broker.connect() as wire:
        port = ("--port", str(broker.port), "--queue", "emails")
        made = wire.call("PUSH", queue="emails", name="welcome", data={"user": 42}, maxAttempts=1)["id"]
        same(wire.call("PULL", queue="emails")["job"]["id"], made)
        wire.call("FAIL", id=made, error="no mailbox")
        same([(row["id"], row["state"], row["error"]) for row in rows("jobs", *port)], [(made, "failed", "no mailbox")])
        same([row["id"] for row in rows("jobs", *port, "--find", "MAILBOX")], [made])
        [again] = rows("replay", *port, made, "--yes")
        same((again["decision"], len(rows("jobs", *port))), ("created", 2))
        same([row["retried"] for row in rows("retry", *port, made, "--yes")], [True])
        same({row["state"] for row in rows("jobs", *port)}, {"waiting"})
        same(rows("jobs", *port, "--id", made)[0]["data"], {"user": 42})
