"""Queues whose `meta.version` was written by a library with its own version numbers, such as BullMQ Pro.

Pro is not public. Pro 7 is built on BullMQ 5, so BullMQ 5 with Pro's version text stands in for it.
"""
import pytest

from attach.servers import onceoverd, rows

pytestmark = pytest.mark.parametrize("recorded", ["bullmq-pro:7.46.0", "my-bullmq:8.0.0", "bullmq:5.81.6"])


def test_pause_loses_no_job(bench, recorded):
    redis, prefix = bench.redis, f"bull:{bench.queue}:"
    jobs = [bench.do("send") for _ in range(3)]
    redis("HSET", f"{prefix}meta", "version", recorded)
    rows("pause", redis.url, bench.queue, "--yes")
    jobs.append(bench.do("send"))
    bench.do("resume")
    assert sorted(redis("LRANGE", f"{prefix}wait", 0, -1)) == jobs


def test_a_key_without_an_owner_is_stuck(bench, recorded):
    redis, prefix, options = bench.redis, f"bull:{bench.queue}:", {"deduplication": {"id": "user:1"}}
    owner = bench.do("send", options=options)
    redis("HSET", f"{prefix}meta", "version", recorded)
    redis("DEL", f"{prefix}{owner}", f"{prefix}wait")
    assert onceoverd("keys", redis.url, "--queue", bench.queue, "--check")[0] == 3
    assert rows("why", redis.url, "--queue", bench.queue, "user:1")[0]["blocked"]
    assert bench.do("send", options=options) == owner
