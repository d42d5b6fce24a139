"""Checks `onceoverd why` against real adds on queues that several libraries share, through a replica, and with reserved names.

An answer may be wrong only if it says that it is not certain. It must then offer a fix or give a reason, and `keys --check` must not pass.
"""
import itertools
import json
import random
import shlex

import pytest

from attach import python_queue
from attach.servers import Program, Redis, onceoverd, rows
from kit.assertions import contains, same, until

LIBRARIES = ("bullmq5", "bullmq6", "python", "bull4")
NAMES = ["wait", "meta", "id", "events", "completed", "de", "dn", "repeat", "marker"]
ODD_IDS = ["de:page:42", "dn:page:42", "account:42", "0:a:b", "a:b:c", "a:b:logs", "-5", "007", "meta", "events", "failed", "id"]
PROBES = itertools.count()


class Shared:
    """A primary, its replica, and a program with every library."""

    def __init__(self, primary, replica, program):
        self.redis, self.replica, self.program = primary, replica, program

    def add(self, library, queue, key=None, **options):
        """Returns whether the add created a job."""
        data = {"probe": next(PROBES)}
        if key:
            options["debounce" if library == "bull4" else "deduplication"] = {"id": key}
        if library == "python":
            job = python_queue.attempt(self.redis.url, queue, data, options)
        else:
            job = self.program.ask("attempt", library, "bull", queue, data=data, options=options)
        name = f"bull:{queue}:{job}"
        return self.redis("TYPE", name) == "hash" and json.loads(self.redis("HGET", name, "data") or "null") == data

    def why(self, queue, text, url):
        mark = next(PROBES)
        self.redis("SET", "mark", mark)
        until("the replica has caught up", lambda: self.replica("GET", "mark") == str(mark))
        code, out, said = onceoverd("why", url, "--queue", queue, "--json", "--", text)
        assert code == 0, said
        return json.loads(out)


@pytest.fixture(scope="module")
def servers():
    with Redis(repl_diskless_sync_delay=0) as primary, Redis(replicaof=f"127.0.0.1 {primary.port}") as replica:
        replica.wait_for_sync()
        with Program(primary) as program:
            yield Shared(primary, replica, program)


@pytest.fixture
def shared(servers):
    servers.redis("FLUSHALL")
    return servers


@pytest.mark.parametrize("number", range(18), ids="round{}".format)
def test_mixed_libraries(shared, number):
    chance, queue, redis = random.Random(number), NAMES[number % len(NAMES)], shared.redis
    libraries, keys = chance.sample(LIBRARIES, chance.randint(1, 4)), chance.sample(NAMES, 3)
    for library in libraries:
        assert shared.add(library, queue)
    for key in keys:
        for _ in range(chance.randint(0, 2)):
            shared.add(chance.choice(libraries), queue, key)
        if (owner := redis("GET", f"bull:{queue}:de:{key}")) and chance.random() < 0.7:
            redis("DEL", f"bull:{queue}:{owner}")
            redis("LREM", f"bull:{queue}:wait", 0, owner)
            if chance.random() < 0.3:
                shared.add(chance.choice(libraries), queue, key)
    # Any of the Node programs can be the last to open the queue.
    redis("HDEL", f"bull:{queue}:meta", "version")
    if openers := [library for library in libraries if library.startswith("bullmq")]:
        redis("HSET", f"bull:{queue}:meta", "version", shared.program.ask("version", chance.choice(openers), "bull", queue))
    for key in keys:
        why = shared.why(queue, key, chance.choice([redis.url, shared.replica.url]))
        saved, created = redis.saved("bull:"), set()
        for library in libraries:
            created.add(shared.add(library, queue, key))
            redis.restore("bull:", saved)
        if why["certain"]:
            assert created == {not why["blocked"]}, (libraries, why)
            continue
        contains(why["explanation"], "assumes")
        assert onceoverd("keys", redis.url, "--queue", queue, "--check")[0] != 0, why
        same(onceoverd("release", redis.url, "--queue", queue, "--owner", why["owner"], "--yes", "--", key)[0], 0)
        same((why["fixes"][0]["action"], shared.add(chance.choice(libraries), queue, key)), ("release", True))


@pytest.mark.parametrize("library", LIBRARIES)
def test_odd_job_ids(shared, library):
    """an ID that `why` does not warn about creates a job, and a job with any ID is then reported as its holder"""
    queue = f"odd-{library}"
    assert shared.add(library, queue)
    for job_id in ODD_IDS:
        why, saved = shared.why(queue, job_id, shared.redis.url), shared.redis.saved("bull:")
        is_created = shared.add(library, queue, jobId=job_id)
        assert is_created or "Do not use it as `jobId`" in why["explanation"], why
        if is_created:
            same((job_id, shared.why(queue, job_id, shared.redis.url)["owner"]), (job_id, job_id))
        shared.redis.restore("bull:", saved)


@pytest.mark.parametrize("job_id", ["completed", "de:a:b", "repeat:a:b", "repeat:a:42", "repeat:a:1800000000000", "repeated:a:b"])
def test_warns_about_the_job_ids_that_bullmq_rejects(shared, job_id):
    assert shared.add("bullmq6", "reserved")
    [why] = rows("why", shared.redis.url, "--queue", "reserved", job_id)
    same("Do not use it as `jobId`" in why["explanation"], not shared.add("bullmq6", "reserved", jobId=job_id))


@pytest.mark.parametrize("library", ["bullmq6", "bull4"])
@pytest.mark.parametrize("job_id", ["repeat:a:b", "repeat:a:1800000000000", "repeated:a:b"])
def test_an_add_warns_about_a_job_id_that_the_library_rejects(shared, library, job_id):
    for queue in ("ours", "theirs"):
        assert shared.add(library, queue)
    code, _, warnings = onceoverd("add", shared.redis.url, "--queue", "ours", "--job-id", job_id, "--data", "{}", "--yes")
    same(code, 0)
    same("Use another ID" in warnings, not shared.add(library, "theirs", jobId=job_id))


def test_key_that_collides_with_a_job(shared):
    assert not shared.add("bullmq6", "pages", jobId="de:page:42")
    assert shared.add("bullmq5", "pages", jobId="de:page:42")
    [why] = rows("why", shared.redis.url, "--queue", "pages", "page:42")
    same((why["blocked"], shared.add("bullmq6", "pages", "page:42")), (True, False))
    same(onceoverd(*shlex.split(why["fixes"][0]["command"])[1:], "--yes")[0], 0)
    assert shared.add("bullmq6", "pages", jobId=json.loads(why["prevention"][0]["code"].removeprefix("jobId: ")))
    assert shared.add("bullmq6", "pages", "page:42")
