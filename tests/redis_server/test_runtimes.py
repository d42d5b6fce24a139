"""BullMQ runs on Onceover under Bun, in Python, and with sandboxed workers."""
import asyncio
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import bullmq
import pytest

from kit.assertions import PATIENCE_S, same
from kit.broker import ROOT
from redis_server.node import run

BUN = Path(ROOT, "tests/sdk/npm/node_modules/.bin/bun")
HOUR = 3_600_000
SCENARIOS = ["order", "deduplication", "retries", "flows", "schedulers", "rateLimit", "stalled", "events"]


@pytest.mark.parametrize(("library", "flags"), [("bullmq5", []), ("bullmq6", ["--preload=./bun_client.js"])], ids=["ioredis", "built-in"])
def test_bun(server, redis, library, flags):
    actual, expected = (run(BUN, "--no-install", *flags, "scenarios.js", library, url, *SCENARIOS) for url in (server.redis_url, redis.url))
    same(list(actual), SCENARIOS)
    same(actual, expected)
    same(server.unsupported_commands(), "")


@pytest.mark.parametrize("library", ["bullmq5", "bullmq6"])
def test_sandboxed_workers(server, library):
    same(run("node", "sandboxed.js", library, server.redis_url), {
        name: [["completed", 42, 50, [line]], ["failed", "no amount", 50, [line]]]
        for name, line in {"process": "in a child process", "thread": "in a thread"}.items()
    })
    same(server.unsupported_commands(), "")


async def python_program(url):
    """Adds duplicates, a flow, a job that is retried and a schedule, and returns the results that `QueueEvents` reports."""
    options = {"connection": url}
    queue, flows = bullmq.Queue("mail", options), bullmq.FlowProducer(url)
    for extra in ({"jobId": "custom"}, {"deduplication": {"id": "simple"}}):
        first, second = [await queue.add("duplicate", data, dict(extra)) for data in ("first", "second")]
        same(second.id, first.id)
    later = await queue.add("later", "promoted", {"delay": HOUR})
    await queue.add("flaky", "retried", {"attempts": 2, "backoff": {"type": "fixed", "delay": 5}})
    await flows.add({"name": "parent", "queueName": "mail", "children": [{"name": "child", "queueName": "mail", "data": "é/\n"}]})
    await queue.upsertJobScheduler("ticks", {"every": 30, "limit": 2}, "tick", "scheduled")
    await later.promote()

    async def process(job, _token):
        if job.name == "flaky" and job.attemptsMade == 0:
            raise ValueError("declined")
        return list((await job.getChildrenValues()).values()) if job.name == "parent" else job.data

    completed = asyncio.Queue()
    events = bullmq.QueueEvents("mail", options | {"lastEventId": "0"})
    events.on("completed", lambda event, _id: completed.put_nowait(event["returnvalue"]))
    worker = bullmq.Worker("mail", process, options | {"limiter": {"max": 3, "duration": 30}})
    try:
        results = [await asyncio.wait_for(completed.get(), PATIENCE_S) for _ in range(8)]
        return results, await queue.getJobCounts("completed", "failed", "waiting")
    finally:
        for resource in (worker, events, flows, queue):
            await resource.close()


def test_python(server):
    # Playwright may keep an event loop running in the main thread.
    with ThreadPoolExecutor(1) as thread:
        results, counts = thread.submit(asyncio.run, python_program(server.redis_url)).result()
    same(sorted(results, key=str), [["é/\n"], "first", "first", "promoted", "retried", "scheduled", "scheduled", "é/\n"])
    same((counts["completed"], counts["failed"], counts["waiting"]), (8, 0, 0))
    same(server.unsupported_commands(), "")
