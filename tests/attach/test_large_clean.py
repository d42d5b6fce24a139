"""A cleanup of more jobs than one plan or its limit takes."""
import json

from kit.assertions import PATIENCE_S, contains, same
from kit.prompt import Prompt

FILL = "for n = 1, ARGV[1] do redis.call('HSET', 'bull:q:' .. n, 'timestamp', 1, 'finishedOn', n) redis.call('ZADD', 'bull:q:completed', n, n) end"


def test_each_plan_is_confirmed(redis):
    """the oldest 100,000 jobs are previewed and removed before any others are read"""
    redis("HSET", "bull:q:meta", "version", "bullmq:5.81.6", "opts.maxLenEvents", 10_000)
    redis("EVAL", FILL, 0, 100_500)
    # A debug build needs over 10s of CPU time for this preview, which can be minutes on a busy machine.
    prompt = Prompt("clean", redis.url, "bull:q", "--json", timeout=5 * PATIENCE_S)
    contains(prompt.preview, "Up to 100,000 completed jobs", "The next step")
    prompt.send_yes()
    contains(prompt.read_until("[y/N]"), "Up to 500 completed jobs")
    same(redis("ZRANGE", "bull:q:completed", 0, 0), ["100001"])
    same((json.loads(prompt.confirm()[1])["removed"], redis("EXISTS", "bull:q:completed")), (100_500, 0))


def test_a_limit_says_that_it_takes_the_next_jobs_to_run(redis):
    redis("HSET", "bull:q:meta", "version", "bullmq:5.81.6", "opts.maxLenEvents", 10_000)
    for job, added_at, priority in (("old", 1, 9), ("urgent", 2, 1)):
        redis("HSET", f"bull:q:{job}", "name", "ship", "data", "{}", "opts", "{}", "timestamp", added_at, "priority", priority)
        redis("ZADD", "bull:q:prioritized", priority << 32, job)
    for limit, job, is_explained in (("1", "urgent", True), ("5", "old", False)):
        prompt = Prompt("clean", redis.url, "bull:q", "--state", "prioritized", "--limit", limit)
        contains(prompt.preview, f"`{job}`")
        same("may not be the oldest" in " ".join(prompt.preview.split()), is_explained)
        prompt.confirm()
        same(redis("EXISTS", f"bull:q:{job}"), 0)
