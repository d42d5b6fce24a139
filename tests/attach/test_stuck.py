"""What counts as stuck on BullMQ, under conditions that tests/conformance cannot set up for every server."""
import itertools
import json
import threading

import pytest

from attach.servers import Redis, keys, onceoverd
from kit.assertions import contains, same, until
from kit.proxy import Proxy

HOUR = 3_600_000
READER = ("-@all +ping +info +time +scan +type +exists +get +pttl +hmget +hstrlen +hlen +hkeys +llen +lrange +lpos +zcard +zscore +zrange"
          " +zrevrange +xrange +xrevrange +multi +exec").split()
RETAIN_JOBS = """
for n = 1, tonumber(ARGV[2]) do
  redis.call('HSET', ARGV[1] .. 'old-' .. n, 'timestamp', 1, 'finishedOn', 2)
  redis.call('ZADD', ARGV[1] .. (n % 2 == 0 and 'completed' or 'failed'), 2, 'old-' .. n)
  redis.call('XADD', ARGV[1] .. 'events', 'MAXLEN', '~', 10000, '*', 'event', 'completed', 'jobId', 'old-' .. n)
end"""
# A script, so that no request can find the job in neither list.
MOVE_JOB = """
if redis.call('LREM', ARGV[1] .. 'active', 0, ARGV[2]) > 0 then
  redis.call('RPUSH', ARGV[1] .. 'wait', ARGV[2])
else
  redis.call('LMOVE', ARGV[1] .. 'wait', ARGV[1] .. 'active', 'RIGHT', 'LEFT')
  redis.call('HINCRBY', ARGV[1] .. ARGV[2], 'ats', 1)
end"""


class Queue:
    """A queue that a real BullMQ program uses."""

    def __init__(self, redis, program, name, package="bullmq5"):
        self.redis, self.program, self.name, self.package, self.prefix = redis, program, name, package, f"bull:{name}:"

    def __call__(self, action, **fields):
        return self.program.ask(action, self.package, "bull", self.name, **fields)

    def add(self, **options):
        return self("send", options=options)

    def run(self, action, **options):
        job = self.add(**options)
        same(self("take"), job)
        self(action, id=job)
        return job

    def rows(self, *flags, url=None):
        return {row["key"]: row for row in keys(url or self.redis.url, "--queue", self.name, *flags)}

    def check(self, url=None):
        return onceoverd("keys", url or self.redis.url, "--queue", self.name, "--check")

    def add_flow(self, key, *children):
        """Adds a parent with a key, and one child for each set of options."""
        children = [{"name": "part", "queueName": self.name, "opts": options} for options in children]
        return self("flow", tree={"name": "report", "queueName": self.name, "opts": {"deduplication": {"id": key}}, "children": children})


def test_moving_job(redis, bullmq):
    """a job that moves between waiting and active from one request to the next is not called lost, in a short or a long list"""
    queue = Queue(redis, bullmq, "moving")
    job = queue.add(deduplication={"id": "order"})

    def move(period, requests):
        if next(requests) % period == 0:
            redis("EVAL", MOVE_JOB, 0, queue.prefix, job)

    for others in (0, 10_500):
        if others:
            redis("LPUSH", f"{queue.prefix}wait", *(f"other-{number}" for number in range(others)))
        for period, phase in ((1, 0), (2, 0), (2, 1), (3, 0)):
            requests = itertools.count(phase)
            with Proxy(redis.port, on_request=lambda _, period=period, requests=requests: move(period, requests)) as proxy:
                row = queue.rows(url=f"127.0.0.1:{proxy.port}")["order"]
            assert row["ownerState"] in ("waiting", "active"), (others, period, phase, row)


def test_shrinking_list(redis, bullmq):
    """a waiting job is found although many entries before it are removed while its list is read"""
    queue = Queue(redis, bullmq, "shrinking")
    redis("LPUSH", f"{queue.prefix}wait", *(f"old-{number}" for number in range(10_000)))
    queue.add(deduplication={"id": "order"})
    redis("LPUSH", f"{queue.prefix}wait", *(f"new-{number}" for number in range(12_000)))

    def trim(request):
        if b"LRANGE" in request and b"\r\n11700\r\n" in request and redis("LLEN", f"{queue.prefix}wait") > 22_000:
            redis("LTRIM", f"{queue.prefix}wait", 1_000, -1)

    with Proxy(redis.port, on_request=trim) as proxy:
        same(queue.rows(url=f"127.0.0.1:{proxy.port}")["order"]["ownerState"], "waiting")
    same(redis("LLEN", f"{queue.prefix}wait"), 21_001)


def test_reused_id(redis, bullmq):
    """a job is waiting although the failed set still has its ID from an earlier job whose hash was deleted"""
    queue, options = Queue(redis, bullmq, "reused"), {"jobId": "order-42", "deduplication": {"id": "customer"}}
    redis("DEL", queue.prefix + queue.run("fail", **options))
    queue.add(**options)
    same([(row["ownerState"], row["stuck"]) for row in queue.rows().values()], [("waiting", False)])
    same(json.loads(onceoverd("jobs", redis.url, "--queue", "reused", "--id", "order-42", "--json")[1])["state"], "waiting")


@pytest.mark.parametrize("package, heals", [("bullmq5", False), ("bullmq6", True)], ids=["bullmq5", "bullmq6"])
def test_healing_version(redis, bullmq, package, heals):
    """a key whose job is gone is stray on every version, and stuck where the next add does not free it; neither passes the check"""
    queue = Queue(redis, bullmq, f"healing-{package}", package)
    redis("DEL", queue.prefix + queue.add(deduplication={"id": "order"}))
    same([(row["verdict"], row["stuck"]) for row in queue.rows("--stray").values()], [("stray", not heals)])
    same((list(queue.rows("--stuck")), queue.check()[0]), ([], 1) if heals else (["order"], 3))
    same("run the command without --stuck" in onceoverd("keys", redis.url, "--queue", queue.name, "--stuck")[2], heals)
    same(queue("add", key="order")["created"], heals)


def test_flows(redis, bullmq):
    """a parent is blocked by a child that is gone, but not by one that may fail"""
    queue = Queue(redis, bullmq, "flows")
    queue.add_flow("report", {"jobId": "optional", "ignoreDependencyOnFailure": True}, {"jobId": "lost", "delay": HOUR})
    same(queue("take"), "optional")
    queue("fail", id="optional")
    same(queue.check()[0], 0)
    redis("DEL", f"{queue.prefix}lost")
    same(queue.rows("--stuck")["report"]["blockedBy"], {"prefix": "bull", "queue": "flows", "id": "lost", "state": "gone", "depth": 1})


def test_removed_owner(redis, bullmq):
    """if the owner was removed, a second read tells renewals from duplicates that leave the TTL alone"""
    queue, done = Queue(redis, bullmq, "removed"), threading.Event()
    options = {key: {"deduplication": {"id": key, "ttl": HOUR, "extend": key == "renewed"}} for key in ("renewed", "throttled")}
    queue("open")
    for key, job in (("renewed", "1"), ("throttled", "2")):
        # As if the job had finished and been removed long ago.
        redis("SET", f"{queue.prefix}de:{key}", job, "PX", HOUR)
        redis("XADD", f"{queue.prefix}events", f"{job}-0", "event", "completed", "jobId", job)

    def keep_adding():
        while not done.wait(0.02):
            for key in options:
                queue.add(**options[key])

    adder = threading.Thread(target=keep_adding)
    adder.start()
    try:
        same(list(until("the renewals are detected", lambda: queue.rows("--stuck"))), ["renewed"])
    finally:
        done.set()
        adder.join()


def test_many_retained_jobs(redis, bullmq):
    """a blocking job ID is found among 100,000 retained jobs without reading them all, even behind thousands of newer events"""
    with Redis() as large, Proxy(large.port) as proxy:
        queue = Queue(redis, bullmq, "large")
        queue.run("fail", jobId="order-42")
        for name, (value, _) in redis.saved(queue.prefix).items():
            large("RESTORE", name, 0, value)
        large("EVAL", RETAIN_JOBS, 0, queue.prefix, 100_000)
        large("XADD", f"{queue.prefix}events", "*", "event", "duplicated", "jobId", "order-42")
        large("EVAL", RETAIN_JOBS, 0, queue.prefix, 5_000)
        large("CONFIG", "RESETSTAT")
        rows = [row for row in keys(f"127.0.0.1:{proxy.port}") if row["stuck"]]
        same([(row["key"], row["stuck"], row["ignoredAdds"], row["ignoredAddsIsMinimum"]) for row in rows], [("order-42", True, 1, True)])
        commands = int(large("INFO", "stats").split("total_commands_processed:")[1].split()[0])
        assert commands < 2_000 and proxy.total < 1_500_000, f"{commands} commands, {proxy.total} bytes"


def test_restricted(redis, bullmq):
    """a read-only user gets the same verdicts from a full Redis, with or without scripts, and learns what could not be checked"""
    queue = Queue(redis, bullmq, "restricted")
    queue.run("fail", jobId="order-42")
    queue.add(jobId="order-42")
    queue.add_flow("blocked", {"jobId": "part"})
    same(queue("take"), "part")
    queue("fail", id="part")
    redis("LREM", f"{queue.prefix}wait", 0, queue.add(deduplication={"id": "lost"}))
    queue.add(deduplication={"id": "healthy"})
    unchecked = Queue(redis, bullmq, "unchecked")
    unchecked.add_flow("report", {})
    for user, permissions in (("scripts", ["+sscan", "+eval_ro"]), ("plain", ["+sscan"]), ("flowless", ["+eval_ro"])):
        redis("ACL", "SETUSER", user, "on", ">secret", "resetkeys", "%R~bull:*", *READER, *permissions)
    url = f"redis://{{}}:secret@127.0.0.1:{redis.port}"
    code, _, said = unchecked.check(url.format("flowless"))
    same(code, 1)
    contains(said, "Cannot tell whether report in bull:unchecked is stuck")
    same(unchecked.check(url.format("plain"))[0], 0)
    same(sorted(queue.rows("--stuck", url=url.format("plain"))), ["blocked", "lost", "order-42"])
    redis("CONFIG", "SET", "maxmemory", 1)
    same(sorted(queue.rows("--stuck", url=url.format("scripts"))), ["blocked", "lost", "order-42"])
    code, out, said = queue.check(url.format("plain"))
    same((code, sorted(line.split()[0] for line in out.splitlines() if "Stuck" in line)), (3, ["blocked", "lost"]))
    contains(said, "Skipped the job IDs of 1 queue")
