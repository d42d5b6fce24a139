"""Tests of the pytest plugin. test_wheel.py runs them in a project that has installed the wheel."""
import asyncio
import time
from datetime import date, datetime, timedelta

import bunqueue
import pytest
from bullmq import Queue, Worker
from onceover import UnusedFaultWarning

HOUR_MS = 3_600_000


def test_run_for_waits_for_a_listener_and_recovers_a_stall(async_broker, shift_time):
    async def scenario():
        options, hours, tasks, start = {"connection": async_broker.redis_url}, [], [], time.time()

        async def handle(job, token):
            hours.append(round((time.time() - start) / 3600))

        async def follow_up(job):
            for _ in range(10):
                await queue.getJobCounts()
            if job.data["n"] < 2:
                await queue.add("mail", {"n": job.data["n"] + 1}, {"delay": HOUR_MS})

        queue, worker = Queue("mail/eu", options), Worker("mail/eu", handle, {**options, "stalledInterval": 50})
        worker.on("completed", lambda job, _: tasks.append(asyncio.create_task(follow_up(job))))
        await async_broker.fault("mail/eu", "stall")
        await queue.add("mail", {"n": 0}, {"deduplication": {"id": "k", "ttl": 48 * HOUR_MS}})
        await async_broker.run_for(timedelta(days=1))
        await worker.close()
        await queue.close()
        assert hours == [0, 0, 1, 2]
        assert [key["key"] for key in await async_broker.keys("mail/eu")] == ["k"]
        assert len(await async_broker.adds("mail/eu")) == 3

    asyncio.run(scenario())


def test_lists_have_every_page(broker):
    with bunqueue.Queue("q", **broker.connection) as queue:
        for n in range(120):
            queue.add("job", {}, deduplication={"id": f"k{n}"})
    assert [len(rows) for rows in (broker.keys(), broker.adds(), broker.jobs("q"), broker.keys("other"))] == [120, 120, 120, 0]


def test_all_clocks_agree(broker, shift_time):
    broker.reset(start_date=datetime(2021, 3, 1, 12))
    broker.advance(timedelta(days=2))
    assert {date.today(), datetime.now().date(), date.fromtimestamp(time.time())} == {date(2021, 3, 3)}


def test_unused_faults(broker):
    broker.fault("email", "stall")
    assert broker.unused_faults() == [{"queue": "email", "fault": "stall", "count": 1}]
    with pytest.warns(UnusedFaultWarning, match="stall on 'email'"):
        broker.reset()


def test_errors(broker):
    async def blocks():
        broker.idle()

    with pytest.raises(RuntimeError, match="async_broker"):
        asyncio.run(blocks())
    with pytest.raises(ValueError, match="duration must be a timedelta"):
        broker.advance(5)
    with pytest.raises(RuntimeError, match="fault must be one of"):
        broker.fault("q", "slow")
