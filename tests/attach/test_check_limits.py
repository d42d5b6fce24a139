"""What the checks say when evidence is hard to find or missing, and the warnings about local BullMQ keys."""
import shlex
import time
from types import SimpleNamespace

import pytest

from attach.idle import make_queues
from attach.servers import Program, documented_rules, onceoverd, rows
from attach.test_checks import run_check
from attach.test_stuck import HOUR, Queue
from kit.assertions import contains, same, until
from kit.clock import Clock
from kit.proxy import Proxy
from redis_server.client import Client

FAIL_JOBS = """
for n = 1, ARGV[2] do
  redis.call('HSET', 'bull:org-1:' .. ARGV[1] .. n, 'timestamp', 1, 'finishedOn', n + 10)
  redis.call('ZADD', 'bull:org-1:failed', n + 10, ARGV[1] .. n)
end"""


def test_every_failed_id(redis):
    """the check reads every custom ID, even if newer jobs are removed meanwhile, and a list says where it stops"""
    make_queues(redis, 1)
    redis("EVAL", FAIL_JOBS, 0, "order-", 1_500)
    redis("EVAL", FAIL_JOBS, 0, "9", 3_000)
    code, out, said = onceoverd("keys", redis.url, "--json")
    same((code, len(out.splitlines())), (0, 1_000))
    contains(said, "only 1,000 failed jobs", "--no-job-ids")
    same(onceoverd("keys", redis.url, "--stuck")[0], 1)
    reads = []

    def remove_newest(request):
        if b"ZREVRANGE" in request:
            reads.append(request)
            if len(reads) == 9:
                redis("ZREMRANGEBYRANK", "bull:org-1:failed", -1_200, -1)

    with Proxy(redis.port, on_request=remove_newest) as proxy:
        code, listed = run_check("keys", f"127.0.0.1:{proxy.port}")
    same((code, len(listed), redis("ZCARD", "bull:org-1:failed")), (1, 1_500, 3_300))


def test_flow_ids(redis, bullmq):
    """a flow's generated IDs are not listed, but a blocked parent's custom UUID is found without events"""
    custom = "3f2b8c1e-0000-4000-8000-000000000000"
    for name, options, expected in (("generated", {}, (0, [])), ("custom", {"jobId": custom}, (3, [custom]))):
        queue = Queue(redis, bullmq, name)
        queue("flow", tree={"name": "parent", "queueName": name, "opts": options, "children": [{"name": "child", "queueName": name}]})
        queue("fail", id=queue("take"))
        queue("trimEvents")
        code, listed = run_check("keys", redis.url, "--queue", name)
        same((code, [row["key"] for row in listed]), expected)


@pytest.mark.parametrize("command, denied", [("keys", "zrevrange"), ("queues", "zrange")])
def test_unreadable_list(redis, bullmq, command, denied):
    queue = Queue(redis, bullmq, "mail")
    queue.run("fail", jobId="order-1")
    queue.add(delay=HOUR)
    redis("ACL", "SETUSER", "reader", *documented_rules("read"), ">secret")
    url = f"redis://reader:secret@127.0.0.1:{redis.port}"
    same(run_check(command, url)[0], 0)
    redis("ACL", "SETUSER", "reader", f"-{denied}")
    same(run_check(command, url)[0], 1)


@pytest.mark.parametrize("library, name", [
    ("Conveyor", "{conveyor:mail}:waiting"), ("Sidekiq", "queues"), ("Celery", "_kombu.binding.celery"),
    ("Laravel", "laravel_database_laravel_unique_job:SendInvoice:7"),
])
def test_other_library(redis, broker, library, name):
    for port in (redis.port, broker.port):
        address = f"127.0.0.1:{port}"
        same(run_check("keys", address)[0], 0)
        with Client(port, 2) as client:
            client("SET", name, 1)
        for command, *flags in (["keys"], ["queues"], ["adds"], ["jobs"], ["why", "--queue", "mail", "x"]):
            same((command, onceoverd(command, address, *flags)[2].count(f"{library} keys, which Onceover does not inspect")), (command, 1))
        same([run_check(command, address)[0] for command in ("keys", "queues")], [1, 1])


def test_other_database(redis):
    make_queues(redis, 1)
    for command, *flags in (["keys"], ["queues"], ["adds"], ["why", "--queue", "org-1", "x"], ["queues", "--queue", "org-1"]):
        contains(onceoverd(command, f"{redis.url}/2", *flags)[2], "Database 0 contains")


@pytest.mark.parametrize("server, name", [("redis", "mail"), ("broker", "mail@bullmq")])
def test_obliterated_queue(request, server, name):
    """a key that has outlived its queue is listed, explained and released"""
    address = f"127.0.0.1:{request.getfixturevalue(server).port}"
    with Program(SimpleNamespace(url=f"redis://{address}")) as program:
        queue = Queue(None, program, "mail")
        queue.run("complete", deduplication={"id": "x", "ttl": HOUR}, removeOnComplete=True)
        queue("call", method="obliterate")
    [why] = rows("why", address, "--queue", "mail", "x")
    same((why["blocked"], [row["key"] for row in rows("keys", address)], queue.check(address)[0]), (True, ["x"], 1))
    for text in (why["explanation"], onceoverd("queues", address)[2]):
        contains(text, "obliterate()")
    rows("release", address, "--queue", name, "x", "--yes")
    same(rows("keys", address), [])


def test_why_claims_no_ttl_for_a_key_that_never_had_one(redis):
    address = f"127.0.0.1:{redis.port}"
    with Program(SimpleNamespace(url=f"redis://{address}")) as program, Client(redis.port) as client:
        queue = Queue(None, program, "no-ttl")
        queue.run("complete", deduplication={"id": "x"})
        client("SET", "bull:no-ttl:de:x", "1")
        queue.add(deduplication={"id": "x"})
    answer = " ".join(onceoverd("why", address, "--queue", "no-ttl", "x")[1].split())
    assert "outlived its job" in answer
    assert "gave the key a TTL" not in answer


def test_local_warnings(stack, tmp_path):
    """a local BullMQ queue gets the key warnings, the debouncing alert and the longest wait of a bunqueue queue"""
    clock, added_at = Clock(tmp_path), int(time.time() * 1000) - 60_000
    broker = stack.enter_context(clock.broker())
    with Program(SimpleNamespace(url=f"redis://127.0.0.1:{broker.port}")) as program:
        queue = Queue(None, program, "mail")
        queue.add(deduplication={"id": "quiet"})
        for number in range(2):
            queue("send", data={"n": number}, options={"deduplication": {"id": "lost"}, "timestamp": added_at})
        for _ in range(53):
            queue.add(deduplication={"id": "typed", "ttl": HOUR, "replace": True, "extend": True}, delay=HOUR)

    def warnings(**query):
        return {row["key"]: [alert["code"] for alert in row["attention"]] for row in broker.rpc({"type": "keys", "limit": 10, **query})["rows"]}

    until("the worker is gone", lambda: warnings(filter="alert:no_worker"))
    same(warnings(chip="attention"), {"lost": ["no_worker", "data_lost"], "typed": ["starving"]})
    same(list(warnings(limit=2)), ["typed", "lost"])
    same([row["oldestWaitingAt"] for row in broker.rpc({"type": "queues"})["rows"]], [added_at])
    clock.set(125)
    until("the alert is raised", lambda: "postponed_jobs" in [alert["kind"] for alert in broker.rpc({"type": "alerts"})["active"]])


def test_active_job_without_a_worker(redis):
    make_queues(redis, 1)
    now = round(time.time() * 1000)
    redis("HSET", "bull:org-1:lost", "timestamp", now, "processedOn", now)
    redis("RPUSH", "bull:org-1:active", "lost")
    redis("SET", "bull:org-1:lost:lock", "token")
    contains(str(onceoverd("queues", redis.url, "--check")), "Jobs are active, but no worker is connected")
    redis("DEL", "bull:org-1:lost:lock")
    redis("HSET", "bull:org-1:lost", "processedOn", now - 180_000)
    code, [row] = run_check("queues", redis.url)
    same((code, row["status"]), (3, "no-workers"))


def test_entry_without_a_job(redis):
    """the check names an entry that uses up the concurrency limit, and its command removes it"""
    make_queues(redis, 1)
    redis("HSET", "bull:org-1:meta", "concurrency", 1)
    redis("RPUSH", "bull:org-1:active", "merge-1")
    code, _, said = onceoverd("queues", redis.url, "--check")
    contains(said, "`merge-1` no longer exists", "concurrency limit")
    same((code, onceoverd(*shlex.split(said.split("onceoverd")[-1]), "--yes")[0], redis("LLEN", "bull:org-1:active")), (3, 0, 0))


def test_job_that_failed_for_a_stall(redis, bullmq):
    queue = Queue(redis, bullmq, "mail")
    queue.run("fail", jobId="order-1")
    redis("HSET", f"{queue.prefix}order-1", "stc", 2)
    for command, *flags in (["jobs", "--id", "order-1"], ["why", "order-1"], ["retry", "--all", "--yes"]):
        contains(" ".join(str(onceoverd(command, redis.url, "--queue", "mail", *flags)).replace("\\n", " ").split()), "stalled", "may have succeeded")
    same(queue("take"), "order-1")


def test_a_retried_job_gets_the_restart_time(redis, bullmq):
    queue = Queue(redis, bullmq, "mail")
    queue.run("fail", jobId="order-1", timestamp=round(time.time() * 1000) - HOUR)
    rows("retry", redis.url, "--queue", "mail", "order-1", "--yes")
    same(run_check("queues", redis.url)[0], 0)


def test_schedule_with_a_later_job(redis):
    """some BullMQ versions add the next job without updating the schedule, or under an ID without the schedule's"""
    make_queues(redis, 1)
    base, due = "bull:org-1:", round(time.time() * 1000) - 1_000
    redis("DEL", f"{base}wait")
    redis("ZADD", f"{base}repeat", due, "hourly")
    redis("HSET", f"{base}repeat:hourly", "name", "report", "every", HOUR, "ic", 2, "opts", "{}")
    job = f"repeat:hourly:{due + HOUR}"
    redis("HSET", base + job, "name", "report", "timestamp", due, "opts", f'{{"repeat":{{"every":{HOUR}}}}}')
    code, [row] = run_check("queues", redis.url)
    same((code, row["status"]), (3, "stopped-schedule"))
    contains(row["reason"], f"`{job}`, is in none")
    detached = f"repeat::{due + HOUR}"
    redis("RENAME", base + job, base + detached)
    redis("ZADD", f"{base}delayed", (due + HOUR) * 4096, detached)
    code, [row] = run_check("queues", redis.url)
    same(code, 0)
    contains(row["reason"], f"continues as job `{detached}`")


def test_unchecked_parents(broker):
    """a list that stops before the stuck parent says so"""
    with broker.connect() as wire:
        child = wire.call("PUSH", queue="parts", data={}, delay=HOUR)["id"]
        for number in range(51):
            wire.call("PUSH", queue="reports", data={}, jobId=f"report-{number}", dependsOn=[child])
    address = f"bunqueue://127.0.0.1:{broker.port}"
    code, _, said = onceoverd("keys", address, "--stuck")
    same((code, run_check("keys", address)[0]), (1, 0))
    contains(said, "only 50 waiting parents")
