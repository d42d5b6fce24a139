"""Jobs are saved although Redis is short of memory, denies a command or records no library version."""
import json

import pytest

from attach.servers import documented_rules
from attach.traffic import info, nearly_full
from conformance.test_saved_jobs import copies, in_queue, on, run, undo
from kit.assertions import contains

pytestmark = pytest.mark.usefixtures("shared_files")
CLEAN = ["clean", "--state", "waiting", "--older-than", "0", "--yes"]
REMOVE = ["remove", "--all", "--state", "waiting", "--yes"]


def waiting_payloads(t):
    return [t.server.data("q", job) for job in reversed(t.server.redis("LRANGE", "bull:q:wait", 0, -1))]


@on("bullmq", "bull")
@pytest.mark.parametrize("command", [CLEAN, REMOVE], ids=["clean", "remove"])
def test_a_full_redis_sends_copies_in_slices(t, command):
    # Slices end inside these characters.
    payloads = [{"n": n, "text": "😀" * 25_000} for n in range(3)]
    for data in payloads:
        t.server.add("q", data)
    t.server.redis("CONFIG", "SET", "maxmemory", 1)
    try:
        t.proxy.reset()
        output = run(*in_queue(t, *command)).stderr
        assert t.proxy.largest < 20_000
    finally:
        t.server.redis("CONFIG", "SET", "maxmemory", 0)
    contains(output, "Copies of 3 jobs will be kept")
    undo(output)
    assert waiting_payloads(t) == payloads


@on("bullmq")
@pytest.mark.parametrize("policy", ["allkeys-lru", "noeviction"])
def test_slices_harm_no_other_client(t, policy):
    data = {"text": "x" * 5_000_000}
    t.server.add("q", data)
    with nearly_full(t.server.redis, policy, free=1_000_000, password=t.server.redis.options["requirepass"]):
        output = run(*in_queue(t, *CLEAN)).stderr
        # Redis 8 counts this memory toward `maxmemory`.
        assert info(t.server.redis, "used_memory_vm_eval") < 1_000_000
    undo(output)
    assert waiting_payloads(t) == [data]


@on("bullmq")
@pytest.mark.parametrize("command", [CLEAN, REMOVE], ids=["clean", "remove"])
def test_the_first_removals_free_the_memory_for_the_other_copies(t, command):
    jobs = [t.server.add("q") for _ in range(5)]
    for job in jobs:
        t.server.redis("HSET", f"bull:q:{job}", "data", json.dumps("x" * 3_000_000))
    # Redis keeps the buffer of a large request until its connection closes.
    t.server.redis.reconnect()
    t.server.redis("CONFIG", "SET", "maxmemory", info(t.server.redis, "used_memory") - 1_000_000)
    try:
        contains(run(*in_queue(t, *command)).stderr, "5 jobs cannot be saved", "No copy was saved of 1 removed job.")
    finally:
        t.server.redis("CONFIG", "SET", "maxmemory", 0)
    assert (len(copies(t.address)), waiting_payloads(t)) == (4, [])


@on("bull")
def test_a_denied_read_of_one_job_costs_no_other_job_its_copy(t):
    waiting = {t.server.add("q") for _ in range(2)}
    delayed = t.server.add_in_state("q", "delayed")
    t.server.redis("ACL", "SETUSER", "operator", *documented_rules("change"), "-zscore", ">secret")
    address = f"redis://operator:secret@127.0.0.1:{t.server.port}"
    contains(run("remove", address, "--queue", "q", "--state", "delayed", *REMOVE[1:], code=1).stderr, "Stopped after an error")
    assert ({row["id"] for row in copies(t.address)}, t.server.state("q", delayed)) == (waiting, "delayed")


@on("bullmq")
@pytest.mark.parametrize(("key", "has_urgent_job", "state"), [(None, True, "prioritized"), ("k", False, "prioritized"), (None, False, "waiting")])
def test_a_priority_applies_again_if_the_queue_shows_that_its_library_supports_that(t, key, has_urgent_job, state):
    t.server.add_in_state("q", "failed", priority=100, key=key)
    output = run(*in_queue(t, "clean", "--state", "failed", "--older-than", "0", "--yes")).stderr
    if has_urgent_job:
        t.server.add("q", priority=1)
    # The Python client records no version, and neither does BullMQ 3, which never reads the `prioritized` set.
    t.server.redis("HDEL", "bull:q:meta", "version")
    [added] = undo(output)
    assert t.server.state("q", added["job"]) == state
