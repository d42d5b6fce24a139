"""Servers that are not tidy: colliding names, replicas, and queues that several libraries share."""
import json

import pytest

from attach import python_queue
from attach.deployments import sentinel
from attach.idle import Ui
from attach.servers import Redis, onceoverd, rows
from kit.assertions import contains, same, until
from kit.ports import reserve_port

HOUR = 3_600_000
KEY = {"deduplication": {"id": "order"}}


def lose_owner(redis, queue):
    owner = redis("GET", f"bull:{queue}:de:order")
    redis("DEL", f"bull:{queue}:{owner}")
    redis("LREM", f"bull:{queue}:wait", 0, owner)


@pytest.mark.parametrize("job_id, command", [
    ("de:page:42", "keys"), ("dn:page:42", "keys"), ("completed", "queues"), ("active", "jobs"), ("delayed", "queues"),
    ("paused", "jobs"), ("repeat", "queues"), ("events", "adds"), ("limiter", "queues"), ("failed", "jobs"),
])
def test_colliding_job_id(shared_bullmq, job_id, command):
    """every list still has the other queue, and the one that needs the Redis key names it"""
    redis = shared_bullmq.redis
    shared_bullmq.ask("send", "bullmq5", "bull", "healthy", options=KEY)
    lose_owner(redis, "healthy")
    shared_bullmq.ask("send", "bullmq5", "bull", "healthy")
    # BullMQ 6.9 rejects these IDs, but a queue can still have such a job from an older version.
    shared_bullmq.ask("attempt", "bullmq5", "bull", "odd", options={"jobId": job_id})
    redis("HSET", "bull:odd:meta", "version", "bullmq:6.7.12")
    for name in ("keys", "queues", "jobs", "adds"):
        _, out, said = onceoverd(name, redis.url, "--json")
        assert '"healthy"' in out and "WRONGTYPE" not in said and '"page:42"' not in out, (name, out, said)
        if name == command:
            contains(said, f"`bull:odd:{job_id}`")
    same(onceoverd("keys", redis.url, "--check")[0], 3)


def test_no_write_to_a_damaged_queue(bench):
    job = bench.send(delay=HOUR)
    bench.do("attempt", options={"jobId": "wait"})
    before = bench.redis.exact("bull:")
    for words in (["promote", job], ["add", "--data", "{}"], ["pause"]):
        code, _, said = onceoverd(words[0], bench.redis.url, "--queue", bench.queue, *words[1:], "--yes")
        same(code, 1)
        contains(said, f"`bull:{bench.queue}:wait` is a hash")
    same(bench.redis.exact("bull:"), before)
    same(rows("why", bench.redis.url, "--queue", bench.queue, "order")[0]["certain"], False)


def test_why_warns_about_a_reserved_job_id(bench):
    bench.do("attempt", options={"jobId": "completed"})
    contains(rows("why", bench.redis.url, "--queue", bench.queue, "completed")[0]["explanation"], "Do not use this ID again")


@pytest.mark.parametrize("version", ["bullmq6"])
def test_duplicate_before_a_deletion_is_no_proof(bench):
    """the next add creates a job, so `why` must not state the opposite as a fact"""
    owner = bench.send(**KEY)
    bench.send(**KEY)
    lose_owner(bench.redis, bench.queue)
    [why] = rows("why", bench.redis.url, "--queue", bench.queue, "order")
    same((why["certain"], why["title"]), (False, "Stuck key"))
    assert bench.send(**KEY) != owner


def test_queue_inside_another(shared_bullmq):
    """the counter of the queue `mail:de` is not a key of the queue `mail`"""
    for queue in ("mail", "mail:de"):
        shared_bullmq.ask("add", "bull4", "bull", queue, key="order")
    same(sorted((row["queue"], row["key"]) for row in rows("keys", shared_bullmq.redis.url, "--check")), [("mail", "order"), ("mail:de", "order")])


def test_replica(redis, bullmq):
    redis("CONFIG", "SET", "repl-diskless-sync-delay", 0)
    bullmq.ask("send", "bullmq5", "bull", "orders", options=KEY)
    with Redis(replicaof=f"127.0.0.1 {redis.port}") as replica:
        replica.wait_for_sync()
        code, _, said = onceoverd("keys", replica.url, "--check")
        same((code, "(replica)" in said, "out of date" in said), (0, True, False))
        same(rows("queues", replica.url)[0]["workers"], None)
        [held] = rows("why", replica.url, "--queue", "orders", "order")
        same({fix.get("command") for fix in held["fixes"]}, {None})
        contains(held["explanation"], "connect to its primary")
        replica("REPLICAOF", "127.0.0.1", reserve_port())
        same([onceoverd("keys", replica.url, *flags)[0] for flags in ([], ["--check"])], [0, 1])
        [why] = rows("why", replica.url, "--queue", "orders", "other")
        same((why["certain"], "out of date" in why["explanation"]), (False, True))


def test_worker_in_another_database(redis, bullmq):
    bullmq.ask("send", "bullmq5", "bull", "mail")
    redis("CLIENT", "SETNAME", "bull:bWFpbA==")
    in_same_database = rows("queues", redis.url)[0]["workers"]
    redis("SELECT", 1)
    same(rows("queues", redis.url)[0]["workers"], in_same_database - 1)


def test_search_in_python_payloads(redis):
    job = python_queue.attempt(redis.url, "mail", {"name": "Müller", "city": "東京", "folder": "C:\\data"}, {})
    for word in ("müller", "東京", "C:\\data"):
        same([row["id"] for row in rows("jobs", redis.url, "--find", word)], [job])


@pytest.mark.parametrize("blocked_key", ["order", "other"])
def test_dashboard_is_newer_than_producer(bench, blocked_key):
    """duplicates from BullMQ 5 outrank the recorded version, both for a verdict and for a pause"""
    redis, base = bench.redis, f"bull:{bench.queue}"
    bench.send(**KEY)
    for _ in range(2):
        bench.send(deduplication={"id": blocked_key})
    lose_owner(redis, bench.queue)
    bench.send()
    redis("HSET", f"{base}:meta", "version", "bullmq:6.7.12")
    [why] = rows("why", redis.url, "--queue", bench.queue, "order")
    same((why["blocked"], why["stuck"], onceoverd("keys", redis.url, "--check")[0]), (True, True, 3))
    waiting = redis("LLEN", f"{base}:wait")
    rows("pause", redis.url, bench.queue, "--yes")
    bench.send()
    bench.do("resume")
    same(redis("LLEN", f"{base}:wait"), waiting + 1)


def test_incomplete_resume(redis):
    """the Python client moves at most 7,000 jobs when it resumes a queue, and `resume` recovers the rest"""
    python_queue.attempt(redis.url, "orders", {}, {})
    redis("LPUSH", "bull:orders:wait", *range(2, 7_501))
    redis("SET", "bull:orders:id", 7_500)
    rows("pause", redis.url, "orders", "--yes")
    python_queue.attempt(redis.url, "orders", {}, {})
    python_queue.call(redis.url, "orders", "resume")
    contains(onceoverd("queues", redis.url)[2], "left 500 jobs")
    same(rows("resume", redis.url, "orders", "--yes")[0]["changed"], True)
    same((redis("LLEN", "bull:orders:wait"), redis("EXISTS", "bull:orders:paused")), (7_501, 0))


def test_no_pause_beside_bull(bench):
    """a job from Bull prevents a pause, but BullMQ jobs with similar options do not"""
    bench.send(delay=0, timestamp=1)
    bench.do("schedule", id="hourly", repeat={"every": HOUR})
    for command in ("pause", "resume"):
        rows(command, bench.redis.url, bench.queue, "--yes")
    bench.bullmq.ask("send", "bull4", "bull", bench.queue)
    code, _, said = onceoverd("pause", bench.redis.url, bench.queue, "--yes")
    same((code, bench.redis("HEXISTS", f"bull:{bench.queue}:meta", "paused")), (1, 0))
    contains(said, "both Bull and BullMQ")


def test_bullmq_3(bench):
    """only the changes that BullMQ 3 would not see are refused"""
    plain, urgent, url = bench.send(delay=HOUR), bench.send(delay=HOUR, priority=1), bench.redis.url
    bench.redis("HSET", f"bull:{bench.queue}:meta", "version", "bullmq:3.16.2")
    contains(onceoverd("promote", url, "--queue", bench.queue, urgent, "--yes")[2], "BullMQ 4 or later")
    contains(onceoverd("add", url, bench.queue, "--data", "{}", "--yes")[2], "BullMQ 5 or later")
    rows("promote", url, "--queue", bench.queue, plain, "--yes")
    same([bench.do("state", id=job) for job in (plain, urgent)], ["waiting", "delayed"])


def test_minimum_redis():
    with Redis(disabled=["LPOS"]) as redis:
        python_queue.attempt(redis.url, "orders", {}, KEY)
        contains(onceoverd("keys", redis.url)[2], "Redis 6.0.6 or later")


def test_failover_on_another_sentinel(redis):
    """no change is sent while any Sentinel knows of a newer primary"""
    python_queue.attempt(redis.url, "orders", {}, {})
    address = f"127.0.0.1 {redis.port}"
    # Without `PUBLISH`, the first Sentinel never hears about the newer primary.
    isolated = "user default on nopass ~* &* +@all -publish"
    newer = [f"sentinel monitor shop 127.0.0.1 {reserve_port()} 2", "sentinel config-epoch shop 5", "sentinel current-epoch 5",
             f"sentinel myid {'a' * 40}"]
    with Redis(sentinel=newer) as other, sentinel(shop=redis) as alone:
        known = f"sentinel known-sentinel shop 127.0.0.1 {other.port} {'a' * 40}"
        with Redis(sentinel=[isolated, f"sentinel monitor shop {address} 2", known]) as first:
            contains(onceoverd("pause", first.url, "orders", "--yes")[2], "failover")
        same(rows("pause", alone.url, "orders", "--yes")[0]["changed"], True)


def test_schedules(redis, bullmq, broker):
    yearly = {"pattern": "0 0 1 1 *"}
    for library in ("bullmq5", "bullmq6", "bull3", "bull4"):
        jobs = {name: bullmq.ask("schedule", library, "bull", library, id=name, repeat=yearly) for name in ("running", "lost", "un:listed")}
        redis("ZREM", f"bull:{library}:delayed", jobs["lost"], jobs["un:listed"])
        redis("DEL", f"bull:{library}:{jobs['lost']}")
    for name, key in (("running", None), ("running-too", "a:b:c")):
        bullmq.ask("send", "bullmq5", "bull", "repeatable", name=name, data={"id": 7}, options={"repeat": yearly | ({"key": key} if key else {})})
    bullmq.ask("schedule", "bullmq6", "bull", "limited", id="once", repeat={"every": HOUR, "limit": 1})
    bullmq.ask("drain", "bullmq6", "bull", "limited")
    ui = Ui(broker, redis.url)
    ui.read_everything()
    found = ui.ask("schedules", limit=50)["rows"]
    same(len(found), 15)
    for row in found:
        cause = "no longer exists" if "lost" in row["name"] else "none of the queue's lists" if "un:listed" in row["name"] else None
        assert (row["last"] == "stopped", row["finished"]) == (cause is not None, row["queue"] == "limited"), row
        assert cause is None or cause in row["note"], row

    def alerts():
        return [alert for alert in ui.ask("alerts")["active"] if alert["kind"] == "stopped_schedules"]

    until("each queue has an alert", lambda: ui.poll() and len(alerts()) == 4)
    contains(json.dumps(alerts()), "2 stopped schedules", "add the schedule again")
    for row in (row for row in found if row["last"] == "stopped"):
        library, name = row["queue"], "lost" if "lost" in row["name"] else "un:listed"
        if "Remove that job" in row["note"]:
            rows("remove", redis.url, "--queue", library, row["note"].split("`")[1], "--yes")
        job = bullmq.ask("schedule", library, "bull", library, id=name, repeat=yearly)
        same((library, name, bullmq.ask("state", library, "bull", library, id=job)), (library, name, "delayed"))
