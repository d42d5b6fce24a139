"""Reading the queues of the real Bull 3 and 4: detection, job IDs, duplicates and clusters. tests/conformance has the shared cases."""
import contextlib
import json

import pytest

from attach.bull_queues import HOUR, VERSIONS, BullQueue
from attach.deployments import Cluster
from attach.follower import Follower
from attach.servers import Program, keys, onceoverd, rows
from kit.assertions import contains, same, until
from kit.broker import BARE_ENV
from kit.mcp import Mcp


def listed_queues(redis):
    return {row["queue"]: row for row in rows("queues", redis.url)}


def test_detection(redis, bullmq):
    """Bull queues are found beside BullMQ's under any prefix, and other applications' `NAME:id` keys are not queues"""
    BullQueue(redis, bullmq, "bull3", "three").add()
    BullQueue(redis, bullmq, "bull4", "mail:de", "shop").add_finished("fail")
    BullQueue(redis, bullmq, "bull4", "paused", "shop").do("pause")
    BullQueue(redis, bullmq, "bull4", "empty").add_finished("complete", removeOnComplete=True)
    BullQueue(redis, bullmq, "bull4", "opened").add(debounce={"id": "user:id"})
    bullmq.ask("open", "bullmq6", "bull", "opened")
    for queue in ("modern", "trimmed"):
        bullmq.ask("add", "bullmq5", "bull", queue, key="user:id")
    redis("DEL", "bull:trimmed:events")
    for command in (("SET", "app:users:id", 7), ("SET", "app:users:de:hello", "Hallo"), ("HSET", "app:users:7", "name", "Ada"),
                    ("SET", "bq:bee:id", 1), ("LPUSH", "bq:bee:active", 1), ("SADD", "bq:bee:failed", 1), ("SET", "bull:text:id", "Halo"),
                    ("HSET", "bull:hash:id", "a", 1), ("SET", "id", 1), ("SET", "users:id", 1)):
        redis(*command)
    queues = listed_queues(redis)
    same(sorted(queues), ["de", "empty", "modern", "opened", "paused", "three", "trimmed"])
    is_bull = {name: "Bull does not" in onceoverd("adds", redis.url, "--queue", f"{row['prefix']}:{name}")[2] for name, row in queues.items()}
    same([name for name in sorted(queues) if not is_bull[name]], ["modern", "trimmed"])
    same(sorted((key["queue"], key["key"], key["verdict"]) for key in keys(redis.url)),
         [(queue, "user:id", "rightful") for queue in ("modern", "opened", "trimmed")])


@pytest.mark.parametrize("version", VERSIONS)
def test_jobs_and_workers(redis, bullmq, version):
    """counts, workers and job details match Bull's, also in a paused queue and with colons in names"""
    queue = BullQueue(redis, bullmq, version, f"email:{version}")
    job = queue.add_active(jobId="order:7", attempts=2)
    queue.do("progress", id=job, value=40)
    queue.do("log", id=job, line="checking the warehouse")
    queue.do("fail", id=job)
    queue.do("complete", id=queue.do("take"))
    queue.add(priority=2)
    queue.do("pause")
    queue.add(jobId="0:not-a-marker")
    queue.do("work")
    row = until("the worker is counted", lambda: next((row for row in listed_queues(redis).values() if row["workers"]), None))
    queue.do("stop")
    same((row["paused"], row["workers"], row["counts"]["waiting"], row["counts"]["completed"]), (True, 1, 2, 1))
    (detail,) = rows("jobs", redis.url, "--queue", queue.name, "--id", job)
    same((detail["state"], detail["attempts"], detail["data"], detail["result"]), ("completed", 2, {"order": 42}, "done"))
    contains(json.dumps(detail), "checking the warehouse", "no stock", '"progress": 40', '"jobId": "order:7"')
    same([found["id"] for found in queue.rows("jobs", "--find", job)], [job])
    same(queue.rows("jobs", "--state", "waiting")[1]["id"], "0:not-a-marker")


def test_stuck_keys_and_ids(redis, bullmq):
    """keys that `empty` leaves behind are stuck, the IDs of failed jobs may be, and after the fix an add creates a job"""
    queue = BullQueue(redis, bullmq, "bull4", "mail")
    for job_id in ("account-8", 2):
        queue.add_finished("fail", jobId=job_id)
    queue.add_finished("fail")
    queue.add_finished("complete", jobId="done-once", debounce={"id": "timed", "ttl": HOUR})
    queue.add(debounce={"id": "waited"})
    queue.add(debounce={"id": "delayed"}, delay=HOUR)
    queue.do("empty")
    # Opening the queue with a BullMQ that frees such keys by itself does not make Bull do so.
    bullmq.ask("open", "bullmq6", "bull", "mail")
    expected = {"account-8": ("job-id", "failed", False), "2": ("job-id", "failed", False), "timed": ("key", "completed", False),
                "waited": ("key", "gone", True), "delayed": ("key", "in-no-list", True)}
    for found in (keys(redis.url), queue.rows("keys")):
        same({key["key"]: (key["kind"], key["ownerState"], key["stuck"]) for key in found}, expected)
        same({key["key"] for key in found if key.get("mayBeStuck")}, {"account-8", "2"})
    with Mcp("mcp", redis.url, env=BARE_ENV) as mcp:
        contains(mcp.call("list_keys", queue="mail")[1], "account-8", "waited", "stuck")
    for key in ("waited", "delayed"):
        same(queue.do("add", key=key)["created"], False)
        queue.rows("release", key, "--yes")
        same(queue.do("add", key=key)["created"], True)
    queue.rows("remove", "account-8", "--yes")
    same(queue.do("state", id=queue.add(jobId="account-8")), "waiting")


def test_many_failed_jobs(redis, bullmq):
    """a custom ID is found among thousands of failed jobs without reading them, and a list that reaches its limit says so"""
    queue = BullQueue(redis, bullmq, "bull3", "many", "shop")
    queue.add_finished("fail", jobId="account-8")
    clone = """local job = redis.call('DUMP', KEYS[1] .. ARGV[1])
               for n = 1, ARGV[3] do
                 redis.call('RESTORE', KEYS[1] .. ARGV[2] .. redis.call('INCR', KEYS[1] .. 'id'), 0, job)
                 redis.call('ZADD', KEYS[1] .. 'failed', 2e12 + n, ARGV[2] .. redis.call('GET', KEYS[1] .. 'id'))
               end"""
    plain = queue.add_finished("fail")
    redis("EVAL", clone, 1, f"{queue.base}:", plain, "", 3_000)
    redis("CONFIG", "RESETSTAT")
    same([key["key"] for key in keys(redis.url, "--queue", "many")], ["account-8"])
    reads = int(redis("INFO", "commandstats").split("cmdstat_hmget:calls=")[1].split(",")[0])
    assert reads < 1_500, reads
    redis("EVAL", clone, 1, f"{queue.base}:", plain, "custom-", 1_000)
    code, out, err = onceoverd("keys", redis.url, "--json")
    same((code, len(out.splitlines())), (0, 1_000))
    contains(err, "incomplete", "only 1,000 failed jobs")


def test_past_adds(redis, bullmq):
    """past adds of Bull queues are reported once as unknown, and those of a BullMQ queue beside them are listed"""
    for version in VERSIONS:
        for _ in range(2):
            BullQueue(redis, bullmq, version, version).add(jobId="same")
    job = bullmq.ask("send", "bullmq6", "bull", "modern")
    code, out, err = onceoverd("adds", redis.url, "--json")
    same((code, [json.loads(line)["job"] for line in out.splitlines()], err.count("Bull does not record adds")), (1, [job], 1))
    same(onceoverd("adds", redis.url, "--queue", "modern")[0], 0)
    code, out, err = onceoverd("adds", redis.url, "--queue", "bull3")
    assert code == 1 and "No adds found" not in out + err and "Bull does not record adds" in err, err
    with Mcp("mcp", redis.url, env=BARE_ENV) as mcp:
        contains(mcp.call("list_adds", queue="bull4")[1], "Bull does not record adds")


def test_live_duplicates(redis, bullmq):
    """duplicates are followed with their key or job ID, also after the subscription is cut, but not those of another database"""
    queue = BullQueue(redis, bullmq, "bull4", "live")
    queue.add_finished("complete", jobId="done-once")
    owner = queue.add(debounce={"id": "order"})
    redis("SELECT", 1)
    redis("SET", "bull:live:id", 1)
    redis("SELECT", 0)
    with Follower(redis.url) as follower:
        for count in (2, 4):
            until("Onceover subscribes", lambda: "psub=2" in redis("CLIENT", "LIST"))
            redis("PUBLISH", "bull:live:duplicated@token", "only-in-database-1")
            queue.add(debounce={"id": "order"})
            queue.add()
            queue.add(jobId="done-once")
            until("the duplicates are printed", lambda count=count: len(follower.rows) >= count)
            redis("CLIENT", "KILL", "TYPE", "pubsub")
    adds = [(add["decision"], add["job"], add["key"]) for add in follower.rows]
    same(adds, [("existing.key", owner, "order"), ("existing.job_id", "done-once", None)] * 2)


def test_cluster():
    """a queue with a hash tag is read and changed through another node of a cluster"""
    with contextlib.ExitStack() as stack:
        nodes = Cluster(stack, shards=2).nodes
        home = 2 * nodes[0]("CLUSTER", "KEYSLOT", "{bull}") // 16384
        program, seed = stack.enter_context(Program(nodes[home])), nodes[1 - home]
        seed("SET", next(f"app:{n}:id" for n in range(99) if 2 * seed("CLUSTER", "KEYSLOT", f"app:{n}:id") // 16384 != home), 1)
        queue = BullQueue(seed, program, "bull4", "mail", "{bull}")
        queue.add_finished("fail", jobId="account-8")
        delayed = queue.add(delay=HOUR, priority=1, debounce={"id": "order"})
        same({key["key"]: "mayBeStuck" in key for key in keys(seed.url)}, {"account-8": True, "order": False})
        for command in (("release", "order"), ("pause",), ("retry", "account-8"), ("promote", delayed), ("resume",)):
            queue.rows(*command, "--yes")
        same(queue.work_until(["account-8", delayed]), [delayed, "account-8"])
