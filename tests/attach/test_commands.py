"""The commands that change a BullMQ queue leave what BullMQ's own methods leave, also with few permissions or little memory."""

import pytest

from attach.bullmq_queues import HOUR, KEY, OWNERS, VERSIONS, Bench, failed
from attach.servers import onceoverd, rows
from kit.assertions import contains, same
from kit.clock import NOT_DUE

ADDS = [
    ("", {}),
    ("--job-id order-42 --delay 1h", {"jobId": "order-42", "delay": HOUR}),
    (f"--key {KEY} --ttl 2h --extend", {"deduplication": {"id": KEY, "ttl": 2 * HOUR, "extend": True}}),
    (f"--key {KEY} --replace --delay 1h", {"delay": HOUR, "deduplication": {"id": KEY, "replace": True}}),
]


def command(bench, name, *args, address=None):
    return onceoverd(name, address or bench.redis.url, "--queue", bench.queue, *args, "--yes")


def compare(bench, method, fields, *args):
    """Checks that a command leaves what a BullMQ method leaves."""
    bench.compare(lambda: bench.do(method, **fields), lambda: command(bench, *args), " ".join(args))


def completed(bench, **options):
    job = bench.send(**options)
    bench.do("complete", id=bench.do("take"))
    return job


def add_flow(bench, **child_options):
    """Adds a parent with two children, of which `first` is active."""
    children = [{"name": "child", "queueName": bench.queue, "opts": {"jobId": name, **child_options}} for name in ("first", "second")]
    parent = bench.do("flow", tree={"name": "parent", "queueName": bench.queue, "children": children})
    same(bench.do("take"), "first")
    return parent


@pytest.mark.parametrize("state", ["free", "delayed"])
@pytest.mark.parametrize("version", VERSIONS)
def test_add(bench, state):
    """add leaves what BullMQ's `add` leaves, and rejects the job IDs that BullMQ rejects"""
    OWNERS[state](bench)
    for flags, options in ADDS:
        compare(bench, "send", {"options": options}, "add", "--name=ship", '--data={"order":42}', *flags.split())
    for job_id in ("42", "a:b", "wait"):
        contains(command(bench, "add", "--data={}", "--job-id", job_id)[2], "does not allow a job ID")


def test_add_to_new_queue(redis, bullmq):
    """a job that is added to a new queue reaches a worker, and a port's low version number is not taken for an old BullMQ"""
    [row] = rows("add", redis.url, "shop:new", "--data", "{}", "--yes")
    same((row["prefix"], redis("HGETALL", "shop:new:meta")), ("shop", ["opts.maxLenEvents", "10000"]))
    same(bullmq.ask("take", "bullmq6", "shop", "new"), row["job"])
    for version, code in (("1.1.0", 0), ("4.18.2", 1)):
        redis("HSET", "shop:new:meta", "version", f"bullmq:{version}")
        same(onceoverd("replay", redis.url, "--queue", "new", row["job"], "--yes")[0], code)


@pytest.mark.parametrize("options", [{}, {"delay": HOUR}, {"priority": 1}], ids=["waiting", "delayed", "prioritized"])
@pytest.mark.parametrize("version", VERSIONS)
def test_pause_and_resume(bench, options):
    """pause and resume leave what BullMQ's own methods leave"""
    bench.send(**options)
    for name in ("pause", "resume"):
        compare(bench, name, {}, name)
        bench.do(name)


def test_resume_mixed_versions(shared_bullmq):
    """resume loses no job if both versions have added to a paused queue"""
    old, new = (Bench(shared_bullmq.redis, shared_bullmq, version, "mixed") for version in VERSIONS)
    old.do("pause")
    jobs = [old.send(), new.send()]
    same(command(new, "resume")[0], 0)
    same([new.do("take"), new.do("take")], jobs)


@pytest.mark.parametrize("version", VERSIONS)
def test_clean(bench):
    """clean leaves what BullMQ's `clean` leaves, and keeps the job that a schedule needs"""
    bench.do("log", id=completed(bench, deduplication={"id": KEY, "ttl": HOUR}), line="shipped")
    failed(bench)
    bench.do("schedule", id="nightly", repeat={"pattern": NOT_DUE})
    bench.do("many", count=2, options=[{}, {"delay": HOUR}, {"priority": 1}])
    for state, limit in (("completed", 0), ("failed", 0), ("delayed", 0), ("prioritized", 0), ("waiting", 0), ("prioritized", 1)):
        flags = ["--state", state, *(["--limit", str(limit)] if limit else [])]
        compare(bench, "clean", {"state": state, "limit": limit}, "clean", *flags)


def test_clean_many(bench):
    """clean removes more jobs than one script checks from the list of a paused queue"""
    redis = bench.redis
    bench.do("many", count=250, options=[{}])
    bench.do("pause")
    same(rows("clean", redis.url, bench.queue, "--state=waiting", "--limit=249", "--yes")[0]["removed"], 249)
    same((redis("LRANGE", f"bull:{bench.queue}:paused", 0, -1), redis("EXISTS", f"bull:{bench.queue}:249")), (["250"], 0))


def test_clean_flow(bench):
    """clean keeps the jobs that a flow needs"""
    parent = add_flow(bench)
    bench.do("fail", id="first")
    [row] = rows("clean", bench.redis.url, bench.queue, "--state", "failed", "--yes")
    same((row["removed"], row["kept"], bench.do("state", id=parent)), (0, 1, "waiting-children"))


@pytest.mark.parametrize("finish, state, options", [
    pytest.param("complete", "completed", {}, id="completed"),
    pytest.param("fail", "failed", {}, id="failed"),
    pytest.param("fail", "failed", {"ignoreDependencyOnFailure": True}, id="ignored"),
    pytest.param("fail", "failed", {"failParentOnFailure": True}, id="fails-parent"),
])
@pytest.mark.parametrize("version", VERSIONS)
def test_retry_finished(bench, finish, state, options):
    """a completed job and the child of a flow are retried as by BullMQ's `retry`"""
    add_flow(bench, **options)
    bench.do(finish, id="first")
    compare(bench, "retry", {"id": "first", "state": state}, "retry", "first", "--state", state)


@pytest.mark.parametrize("version", ["bullmq6"])
def test_retry_prioritized(bench):
    """a job with a priority is retried into the waiting list of a BullMQ 6.2 queue"""
    job = failed(bench, priority=3)
    bench.redis("HSET", f"bull:{bench.queue}:meta", "version", "bullmq:6.2.0")
    same((command(bench, "retry", job)[0], bench.do("state", id=job)), (0, "waiting"))


def test_damaged_jobs(bench):
    """a job in no list and an active job without a lock can be removed"""
    redis, prefix = bench.redis, f"bull:{bench.queue}"
    abandoned, unlisted = bench.send(), bench.send()
    same(bench.do("take"), abandoned)
    redis("DEL", f"{prefix}:{abandoned}:lock", f"{prefix}:wait")
    same([command(bench, "remove", job)[0] for job in (abandoned, unlisted)], [0, 0])
    same([redis("EXISTS", f"{prefix}:{name}") for name in ("active", abandoned, unlisted)], [0] * 3)


@pytest.mark.parametrize("version", ["bullmq6"])
def test_promote_all(bench):
    """promote --all leaves out the next run of a schedule"""
    next_run, job = bench.do("schedule", id="nightly", repeat={"pattern": NOT_DUE}), bench.send(delay=HOUR)
    same([row["id"] for row in rows("promote", bench.redis.url, "--queue", bench.queue, "--all", "--yes")], [job])
    same(bench.do("state", id=next_run), "delayed")


def test_missing_permission(redis, bullmq):
    """a script that lacks a permission for a later write changes nothing, and names the permission"""
    bench = Bench(redis, bullmq, "bullmq5", "restricted")
    job = failed(bench)
    before = redis.exact("bull:restricted:")
    for denied, *args in (("lpush", "retry", job), ("xadd", "remove", job), ("lpush", "replay", job), ("xadd", "pause"),
                          ("zrem", "clean", "--state=failed")):
        redis("ACL", "SETUSER", "restricted", "on", ">secret", "~*", "+@all", f"-{denied}")
        code, _, message = command(bench, *args, address=redis.url.replace("//", "//restricted:secret@"))
        contains(message, f"+{denied}")
        same((code, redis.exact("bull:restricted:")), (1, before))


def test_full_redis(redis, bullmq):
    """a Redis at maxmemory refuses an add, but allows releases, removals and pauses"""
    bench = Bench(redis, bullmq, "bullmq5", "full")
    first, *_ = [completed(bench) for _ in range(3)]
    failed(bench)
    bench.send(deduplication={"id": KEY})
    redis("CONFIG", "SET", "maxmemory", "1")
    contains(command(bench, "add", "--data={}")[2], "out of memory")
    for args in (("release", KEY), ("remove", first), ("remove", "--state=completed", "--all"), ("clean", "--state=failed"), ("pause",)):
        code, _, message = command(bench, *args)
        assert code == 0, message
    same(redis("EXISTS", "bull:full:completed", "bull:full:failed", f"bull:full:de:{KEY}"), 0)
