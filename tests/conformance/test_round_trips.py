"""A bulk removal and its undo need few round trips per job, and still check each job."""
import pytest

from conformance.drivers import HOUR
from conformance.test_saved_jobs import in_queue, on, run, undo

JOBS = 120
REPLACE = {"key": "k", "delay": HOUR, "replace": True}


def remove_all(t):
    return run(*in_queue(t, "remove", "--all", "--state", "delayed", "--yes")).stderr


def before_second_add(t, action):
    """Runs `action` after the first add, before the next request."""
    adds = []

    def observe(chunk):
        if adds:
            t.proxy.on_request = None
            action()
        elif b"-- Adds a job" in chunk or b"\xa4PUSH" in chunk:
            adds.append(chunk)

    t.proxy.on_request = observe


@on("bullmq", "bull")
@pytest.mark.parametrize(("has_keys", "limit"), [(False, 3), (True, 7)])
def test_round_trips_per_job(t, has_keys, limit):
    for n in range(JOBS):
        t.server.add("q", {"v": n}, key=f"k{n}" if has_keys else None, delay=HOUR, priority=1)
    # A queue without a recorded version needs the most checks.
    t.server.redis("HDEL", "bull:q:meta", "version")
    requests = []
    # The free memory is read at an interval.
    t.proxy.on_request = lambda chunk: chunk.startswith(b"*") and b"\r\nmemory\r\n" not in chunk and requests.append(chunk)
    output = remove_all(t)
    assert JOBS < len(requests) < 2 * JOBS
    requests.clear()
    assert len(undo(output)) == JOBS
    assert JOBS < len(requests) < limit * JOBS


@on("bullmq", "bunqueue", "onceover")
def test_a_key_that_is_taken_during_a_batch_keeps_its_job(t):
    t.server.add("q", {"v": 0}, delay=HOUR // 2)
    t.server.add("q", {"v": 1}, **REPLACE)
    output = remove_all(t)
    late = []
    before_second_add(t, lambda: late.append(t.server.add("q", {"v": 2}, **REPLACE)))
    assert len(undo(output, code=3)) == 1
    assert t.server.state("q", late[0]) == "delayed"


@on("bullmq", "bull")
@pytest.mark.parametrize("setting", ["maxmemory", "min-replicas-to-write"])
def test_an_undo_continues_after_redis_has_refused_writes_during_a_batch(t, setting):
    for n in range(3):
        t.server.add("q", {"v": n}, delay=HOUR)
    output = remove_all(t)
    before_second_add(t, lambda: t.server.redis("CONFIG", "SET", setting, 1))
    assert len(undo(output, code=1)) == 1
    t.server.redis("CONFIG", "SET", setting, 0)
    assert len(undo(output)) == 2
    assert t.server.redis("ZCARD", "bull:q:delayed") == 3
