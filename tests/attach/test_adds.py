"""What became of adds, read from BullMQ's events: random ones of two versions on one queue, and single ones as they come.

`ADDS=10000` tries more random adds than a thousand, `SEED=2` others.
"""
import os

import pytest

from attach.follower import Follower, wait_until_followed
from attach.servers import Program, keys, make, onceoverd, rows
from kit.assertions import contains, same

PART = 500
# What an add of the past can be told apart by: the rest shows only while it happens.
SEEN_LATER = {"extended": {"existing.key"}, "next.held": {"existing.key", "next.held"}, "next.updated": {"existing.key", "next.held"}}


@pytest.mark.parametrize("part", range(int(os.environ.get("ADDS", "1000")) // PART))
def test_random_adds(shared_bullmq, part):
    """each of many random adds has the right decision, job and key, and those without an event are counted"""
    seed = int(os.environ.get("SEED", "1"))
    redis, bullmq = shared_bullmq.redis, shared_bullmq
    queue = f"random-{part}"
    truth = bullmq.ask("random", "bullmq5", "bull", queue, seed=seed + part, count=PART)
    # The stream is read in pages from its end. Unrelated events move the page boundaries, which must not change the result.
    for events in (0, 82, 33, 33, 29):
        for _ in range(events):
            redis("XADD", f"bull:{queue}:events", "*", "event", "drained")
        _compare(rows("adds", redis.url, "--queue", queue), truth, seed + part)


def _compare(told, truth, seed):
    hidden = sum(row["count"] for row in told if row["decision"] == "unknown")
    same(hidden, sum(add["decision"] == "unknown" for add in truth))
    told = [row for row in told if row["decision"] != "unknown"]
    truth = [add for add in truth if add["decision"] != "unknown"]
    same(len(told), len(truth))
    for number, (row, add) in enumerate(zip(told, truth, strict=True)):
        decisions = SEEN_LATER.get(add["decision"], {add["decision"]})
        right = row["decision"] in decisions and row["job"] == add["job"] and (row["key"] or add["key"]) == add["key"]
        assert right, f"seed {seed}, add {number}: {row} is {add}"


def test_live(redis, bullmq):
    """an add that is seen as it comes says whether it extended, and whether it is kept for later"""
    at = ("bullmq6", "bull", "live")
    bullmq.ask("open", *at)
    redis("CONFIG", "RESETSTAT")
    with Follower(redis.url, "--queue", "live") as follower:
        wait_until_followed(redis)
        adds = [
            ({}, "created"),
            ({"ttl": 3_600_000, "extend": True}, "created"),
            ({"ttl": 3_600_000, "extend": True}, "extended"),
            ({"ttl": 3_600_000}, "existing.key"),
        ]
        for count, (deduplication, decision) in enumerate(adds, 1):
            options = {"deduplication": {"id": "k", **deduplication}} if deduplication else {}
            bullmq.ask("send", *at, options=options)
            same(follower.newest(count)["decision"], decision)
        kept = {"deduplication": {"id": "last", "keepLastIfActive": True}, "priority": 1}
        for count, decision in ((5, "created"), (6, "next.held"), (7, "next.updated")):
            bullmq.ask("send", *at, options=kept)
            same(follower.newest(count)["decision"], decision)
            while count == 5 and bullmq.ask("take", *at) != "5":
                pass


def test_goes_on(redis):
    """a server that was stopped and started again is followed further"""
    make(redis, "waiting")
    redis("CONFIG", "RESETSTAT")
    with Follower(redis.url) as follower:
        wait_until_followed(redis)
        redis("SAVE")
        redis.stop()
        follower.wait_for_message("connection refused")
        redis.start()
        follower.wait_for_message("Reconnected.")
        with Program(redis) as bullmq:
            bullmq.ask("send", "bullmq5", "bull", "at-waiting", options={})
        same((follower.newest(1)["decision"], follower.rows[0]["job"]), ("created", "2"))


def test_sentences(redis, bullmq):
    """people read one sentence an add, and hear once what BullMQ does not keep"""
    at = ("bullmq5", "bull", "told")
    for options in ({}, {"deduplication": {"id": "k"}}, {"deduplication": {"id": "k"}}):
        bullmq.ask("send", *at, options=options)
    bullmq.ask("schedule", *at, id="nightly", repeat={"pattern": "0 3 * * *"})
    code, out, said = onceoverd("adds", redis.url, "--queue", "told")
    same((code, len(out.splitlines())), (0, 4))
    contains(out, "Created job `1`.", "Deduplicated: job `2` (waiting) holds the key `k` until it finishes.", "from schedule `nightly`")
    contains(said, "does not record which client sent an add")


def test_stuck(redis):
    """an add that a stuck key absorbed says so, and such keys are found although the queue has many others"""
    make(redis, "stray-completed")
    contains(onceoverd("adds", redis.url)[1], "the key is stuck")
    same(keys(redis.url)[0]["verdict"], "stray")


def test_own_broker(broker):
    """without an address it is the log of the local broker, with who sent each add"""
    port = ("--port", str(broker.port))
    same(rows("adds", *port), [])
    with broker.connect() as wire:
        for _ in range(2):
            made = wire.call("PUSH", queue="emails", name="welcome", data={"user": 42}, uniqueKey="welcome-42")
    first, second = rows("adds", *port)
    same([first["decision"], second["decision"]], ["created", "existing.key"])
    same((second["job"], second["key"], second["name"], second["data"]), (made["id"], "welcome-42", "welcome", {"user": 42}))
    assert first["client"], first
