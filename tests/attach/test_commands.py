"""The commands that change a BullMQ queue leave what BullMQ's own methods leave, also with few permissions or little memory."""
import itertools
import sys

from attach.servers import Program, Redis, onceoverd, rows
from attach.test_changes import HOUR, KEY, OWNERS, VERSIONS, Bench, failed

from kit.assertions import contains, same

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


def test_add(redis, bullmq):
    """add leaves what BullMQ's `add` leaves, and rejects the job IDs that BullMQ rejects"""
    for version, state in itertools.product(VERSIONS, ("free", "delayed")):
        bench = Bench(redis, bullmq, version, f"add-{version}-{state}")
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


def test_pause_and_resume(redis, bullmq):
    """pause and resume leave what BullMQ's own methods leave, and lose no job if both versions have added to a paused queue"""
    for version, options in itertools.product(VERSIONS, ({}, {"delay": HOUR}, {"priority": 1})):
        bench = Bench(redis, bullmq, version, f"pause-{version}-{''.join(options)}")
        bench.send(**options)
        for name in ("pause", "resume"):
            compare(bench, name, {}, name)
            bench.do(name)
    old, new = (Bench(redis, bullmq, version, "mixed") for version in VERSIONS)
    old.do("pause")
    jobs = [old.send(), new.send()]
    same(command(new, "resume")[0], 0)
    same([new.do("take"), new.do("take")], jobs)


def test_clean(redis, bullmq):
    """clean leaves what BullMQ's `clean` leaves, and keeps the jobs that a flow or a schedule needs"""
    for version in VERSIONS:
        bench = Bench(redis, bullmq, version, f"clean-{version}")
        bench.do("log", id=completed(bench, deduplication={"id": KEY, "ttl": HOUR}), line="shipped")
        failed(bench)
        bench.do("schedule", id="nightly", repeat={"pattern": "0 3 1 1 *"})
        bench.do("many", count=2, options=[{}, {"delay": HOUR}, {"priority": 1}])
        for state, limit in (("completed", 0), ("failed", 0), ("delayed", 0), ("prioritized", 0), ("waiting", 0), ("prioritized", 1)):
            flags = ["--state", state, *(["--limit", str(limit)] if limit else [])]
            compare(bench, "clean", {"state": state, "limit": limit}, "clean", *flags)
    # More jobs than one script checks, in the list of a paused queue.
    bench = Bench(redis, bullmq, "bullmq5", "clean-many")
    bench.do("many", count=250, options=[{}])
    bench.do("pause")
    same(rows("clean", redis.url, bench.queue, "--state=waiting", "--limit=249", "--yes")[0]["removed"], 249)
    same((redis("LRANGE", "bull:clean-many:paused", 0, -1), redis("EXISTS", "bull:clean-many:249")), (["250"], 0))
    bench = Bench(redis, bullmq, "bullmq5", "clean-flow")
    parent = add_flow(bench)
    bench.do("fail", id="first")
    [row] = rows("clean", redis.url, bench.queue, "--state", "failed", "--yes")
    same((row["removed"], row["kept"], bench.do("state", id=parent)), (0, 1, "waiting-children"))


def test_retry_finished(redis, bullmq):
    """a completed job and the child of a flow are retried as by BullMQ's `retry`"""
    outcomes = [("complete", "completed", {}), ("fail", "failed", {}), ("fail", "failed", {"ignoreDependencyOnFailure": True}),
                ("fail", "failed", {"failParentOnFailure": True})]
    for version, (number, (finish, state, options)) in itertools.product(VERSIONS, enumerate(outcomes)):
        bench = Bench(redis, bullmq, version, f"child-{version}-{number}")
        add_flow(bench, **options)
        bench.do(finish, id="first")
        compare(bench, "retry", {"id": "first", "state": state}, "retry", "first", "--state", state)
    bench = Bench(redis, bullmq, "bullmq6", "priority")
    job = failed(bench, priority=3)
    redis("HSET", "bull:priority:meta", "version", "bullmq:6.2.0")
    same((command(bench, "retry", job)[0], bench.do("state", id=job)), (0, "waiting"))


def test_damaged_jobs(redis, bullmq):
    """a job in no list and an active job without a lock can be removed"""
    bench = Bench(redis, bullmq, "bullmq5", "damaged")
    abandoned, unlisted = bench.send(), bench.send()
    same(bench.do("take"), abandoned)
    redis("DEL", f"bull:damaged:{abandoned}:lock", "bull:damaged:wait")
    same([command(bench, "remove", job)[0] for job in (abandoned, unlisted)], [0, 0])
    same([redis("EXISTS", f"bull:damaged:{name}") for name in ("active", abandoned, unlisted)], [0] * 3)


def test_promote_all(redis, bullmq):
    """promote --all leaves out the next run of a schedule"""
    bench = Bench(redis, bullmq, "bullmq6", "scheduled")
    next_run, job = bench.do("schedule", id="nightly", repeat={"pattern": "0 3 1 1 *"}), bench.send(delay=HOUR)
    same([row["id"] for row in rows("promote", redis.url, "--queue", bench.queue, "--all", "--yes")], [job])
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
    try:
        contains(command(bench, "add", "--data={}")[2], "out of memory")
        for args in (("release", KEY), ("remove", first), ("remove", "--state=completed", "--all"), ("clean", "--state=failed"), ("pause",)):
            code, _, message = command(bench, *args)
            assert code == 0, message
    finally:
        redis("CONFIG", "SET", "maxmemory", "0")
    same(redis("EXISTS", "bull:full:completed", "bull:full:failed", f"bull:full:de:{KEY}"), 0)


def main():
    with Redis() as redis:
        bullmq = Program(redis)
        try:
            return checks.run(redis, bullmq)
        finally:
            bullmq.end()


if __name__ == "__main__":
    sys.exit(main())
