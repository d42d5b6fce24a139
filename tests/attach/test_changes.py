"""What can be done with BullMQ's jobs: each change leaves in Redis what BullMQ's own method leaves, key by key."""
import itertools
import sys

from attach.servers import Program, Redis, onceoverd, rows
from kit.broker import Broker
from kit.assertions import contains, same

VERSIONS = ("bullmq5", "bullmq6")
HOUR = 3_600_000
KEY = "order-42"


class Bench:
    """One queue of one version."""

    def __init__(self, redis, bullmq, version, queue):
        self.redis, self.bullmq, self.at, self.queue = redis, bullmq, (version, "bull", queue), queue
        self.do("open")

    def do(self, what, **more):
        return self.bullmq.ask(what, *self.at, **more)

    def send(self, name="ship", **options):
        return self.do("send", name=name, options=options)

    def compare(self, theirs, ours, what):
        """Does both on the same beginning, and compares what is left."""
        at = f"bull:{self.queue}:"
        before = self.redis.saved(at)
        theirs()
        wanted = self.redis.meaning(at)
        self.redis.restore(at, before)
        code, _, said = ours()
        got = self.redis.meaning(at)
        self.redis.restore(at, before)
        differing = {name: (got.get(name), wanted.get(name)) for name in {*got, *wanted} if got.get(name) != wanted.get(name)}
        assert not differing, f"{what}, {self.at[0]}: {differing} {code} {said}"


def failed(bench, **options):
    job = bench.send(**options)
    same(bench.do("take"), job)
    bench.do("fail", id=job)
    return job


def test_retry(redis, bullmq):
    """a failed job runs again as after BullMQ's `retry`, with and without a priority"""
    for version, priority in itertools.product(VERSIONS, (0, 3)):
        bench = Bench(redis, bullmq, version, f"retry-{version}-{priority}")
        job = failed(bench, priority=priority, deduplication={"id": KEY})
        bench.compare(lambda: bench.do("retry", id=job),
                      lambda: onceoverd("retry", redis.url, "--queue", bench.queue, job, "--yes"), f"priority {priority}")


def test_promote(redis, bullmq):
    """a delayed job runs now as after BullMQ's `promote`, with and without a priority"""
    for version, priority in itertools.product(VERSIONS, (0, 3)):
        bench = Bench(redis, bullmq, version, f"promote-{version}-{priority}")
        job = bench.send(priority=priority, delay=HOUR)
        bench.compare(lambda: bench.do("promote", id=job),
                      lambda: onceoverd("promote", redis.url, "--queue", bench.queue, job, "--yes"), f"priority {priority}")


def test_remove(redis, bullmq):
    """a job in any state is removed as by BullMQ's `remove`, with its key; one that a worker has, or that is part of more, is not"""
    ways = {
        "waiting": lambda bench: bench.send(deduplication={"id": KEY}),
        "delayed": lambda bench: bench.send(deduplication={"id": KEY, "ttl": HOUR}, delay=HOUR),
        "prioritized": lambda bench: bench.send(priority=2),
        "failed": failed,
    }
    for version, (state, make) in itertools.product(VERSIONS, ways.items()):
        bench = Bench(redis, bullmq, version, f"remove-{version}-{state}")
        job = make(bench)
        bench.compare(lambda: bench.do("remove", id=job), lambda: onceoverd("remove", redis.url, "--queue", bench.queue, job, "--yes"), state)
    bench = Bench(redis, bullmq, "bullmq5", "remove-not")
    bench.send()
    for job, reason in ((bench.do("take"), "locked by a worker"), (bench.do("schedule", id="nightly", repeat={"every": HOUR}), "schedule")):
        code, _, said = onceoverd("remove", redis.url, "--queue", bench.queue, job, "--yes")
        same(code, 3)
        contains(said, reason)
        assert bench.do("state", id=job)


def test_paused(redis, bullmq):
    """a job that is retried or sent again while its queue is paused runs once the queue goes on, whichever version lets it"""
    for version, resumer in itertools.product(VERSIONS, VERSIONS):
        bench = Bench(redis, bullmq, version, f"paused-{version}-{resumer}")
        job = failed(bench)
        bench.do("pause")
        same(onceoverd("retry", redis.url, "--queue", bench.queue, job, "--yes")[0], 0)
        [again] = rows("replay", redis.url, "--queue", bench.queue, job, "--yes")
        same(bench.do("take"), None)
        bench.at = (resumer, *bench.at[1:])
        bench.do("resume")
        same([bench.do("take"), bench.do("take")], [job, again["job"]])


def test_retry_all(redis, bullmq):
    """--all retries every failed job, one of them first asks, and what has not failed is left alone"""
    bench = Bench(redis, bullmq, "bullmq5", "retry-all")
    jobs = [failed(bench) for _ in range(3)]
    waiting = bench.send()
    same(onceoverd("retry", redis.url, "--queue", bench.queue, waiting, "--yes")[0], 3)
    code, _, said = onceoverd("retry", redis.url, "--queue", bench.queue, jobs[0])
    same(code, 1)
    contains(said, "no stock", "Retry?", "Nothing was changed")
    done = rows("retry", redis.url, "--queue", bench.queue, "--all", "--yes")
    same({(row["id"], row["retried"]) for row in done}, {(job, True) for job in jobs})
    same({bench.do("state", id=job) for job in jobs}, {"waiting"})
    same(onceoverd("retry", redis.url, "--queue", bench.queue, "--all", "--yes")[0], 3)


OWNERS = {
    "free": lambda bench: None,
    "waiting": lambda bench: bench.send(deduplication={"id": KEY}),
    "delayed": lambda bench: bench.send(deduplication={"id": KEY, "ttl": HOUR}, delay=HOUR),
    "active": lambda bench: same(bench.send(deduplication={"id": KEY}), bench.do("take")),
    "ended": lambda bench: (bench.send(deduplication={"id": KEY, "ttl": HOUR}), bench.do("complete", id=bench.do("take"))),
}
STRATEGIES = [
    {}, {"ttl": 2 * HOUR}, {"ttl": 2 * HOUR, "extend": True}, {"replace": True}, {"ttl": 2 * HOUR, "replace": True},
    {"ttl": 2 * HOUR, "extend": True, "replace": True}, {"keepLastIfActive": True}, {"ttl": 2 * HOUR, "keepLastIfActive": True},
]


def test_replay(redis, bullmq):
    """an add that is sent again leaves what BullMQ's `add` leaves, for each strategy and each state of who holds its key"""
    for version in VERSIONS:
        strategies = STRATEGIES + ([{"reschedule": True}] if version == "bullmq6" else [])
        for (number, strategy), (state, owner), kind in itertools.product(enumerate(strategies), OWNERS.items(), ({}, {"delay": HOUR}, {"priority": 5})):
            if kind and state in ("waiting", "active") and number % 3:
                continue
            bench = Bench(redis, bullmq, version, f"replay-{version}-{number}-{state}-{len(kind) and next(iter(kind))}")
            options = {**kind, "deduplication": {"id": KEY, **strategy}}
            # A job that was made so, and does not hold its key any more.
            model = bench.send(**options)
            bench.do("release", key=KEY)
            if "delay" not in kind:
                bench.do("complete", id=bench.do("take"))
            owner(bench)
            bench.compare(lambda: bench.send(**options),
                          lambda: onceoverd("replay", redis.url, "--queue", bench.queue, model, "--yes"), f"{options}, {state}")


def test_replay_plain(redis, bullmq):
    """an add without a key, one with an id of its own, and one with other data; the next worker gets them"""
    for version in VERSIONS:
        bench = Bench(redis, bullmq, version, f"plain-{version}")
        plain, named = bench.send(lifo=True), bench.send(jobId="mine")
        for job, options in ((plain, {"lifo": True}), (named, {"jobId": "mine"})):
            bench.compare(lambda: bench.send(**options),
                          lambda: onceoverd("replay", redis.url, "--queue", bench.queue, job, "--yes"), str(options))
        [done] = rows("replay", redis.url, "--queue", bench.queue, plain, "--data", '{"order": 43}', "--yes")
        same((done["decision"], bench.do("take")), ("created", done["job"]))
        code, _, said = onceoverd("replay", redis.url, "--queue", bench.queue, plain, "--data", "{order}", "--yes")
        same(code, 1)
        contains(said, "not valid JSON")


def test_jobs(redis, bullmq):
    """jobs are found by state, words and id, and one is shown with its errors and log"""
    bench = Bench(redis, bullmq, "bullmq5", "found")
    lost = failed(bench)
    bench.do("log", id=lost, line="looked for stock")
    later, now = bench.send("later", delay=HOUR), bench.send("now", deduplication={"id": KEY})
    at = (redis.url, "--queue", "found")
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


def test_own_broker(_, __):
    """without an address the same is done at the local broker"""
    with Broker() as broker, broker.connect() as wire:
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


def main():
    with Redis() as redis:
        bullmq = Program(redis)
        try:
            return checks.run(redis, bullmq)
        finally:
            bullmq.end()


if __name__ == "__main__":
    sys.exit(main())
