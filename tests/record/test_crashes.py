"""The add log survives a killed broker, and can be erased."""
import itertools
import json
import random
import sqlite3
import time
import urllib.request
from contextlib import closing
from pathlib import Path

import msgpack
import pytest

from attach.servers import onceoverd, rows
from kit.assertions import contains, same, until
from kit.broker import Broker
from kit.mcp import Mcp
from record.programs import address, play
from redis_server.client import Client

KILLS = 12
# Has the arguments of BullMQ's script for an add with a job ID.
ADD_SCRIPT = """
local args = cmsgpack.unpack(ARGV[1])
redis.call('INCR', KEYS[1])
if redis.call('EXISTS', args[1] .. args[2]) == 0 then redis.call('HSET', args[1] .. args[2], 'data', ARGV[2]) end
return args[2]
"""


def get(broker, path, method="GET"):
    request = urllib.request.Request(broker.url + path, method=method, headers={"Authorization": f"Bearer {broker.token}"})
    with urllib.request.urlopen(request) as response:
        return json.load(response)


def tail(broker, after):
    adds = []
    while page := get(broker, f"/adds?system=all&after={adds[-1]['seq'] if adds else after}")["adds"]:
        adds += page
    return adds


def stored(broker):
    """Returns the numbers of the stored entries, and whether they are up to date."""
    with closing(sqlite3.connect(f"file:{broker.data}/onceover.db?mode=ro", uri=True)) as file:
        file.execute("BEGIN")
        state = json.loads(file.execute("SELECT state FROM add_log_state").fetchone()[0])
        return [number for (number,) in file.execute("SELECT number FROM last_adds")], state["behind_since"] is None


def send(wire, redis, rng, number):
    identity = f"id-{rng.randrange(20)}"
    match rng.randrange(5):
        case 0:
            redis("EVAL", ADD_SCRIPT, 1, "bull:mail:id", msgpack.packb(["bull:mail:", identity, "n"]), json.dumps({"n": number}), b"\x80")
        case 1:
            wire.call("PUSH", queue="plain", name="n", data={"n": number}, removeOnComplete=True)
            wire.call("ACK", id=wire.call("PULL", queue="plain", timeout=5_000)["job"]["id"])
        case _:
            wire.call("PUSH", queue="keyed", name="n", data={"n": number, "pad": "x" * rng.choice([0, 2_000])}, uniqueKey=identity)


@pytest.mark.parametrize("seed", range(2))
def test_kills_during_mixed_traffic(seed):
    rng, numbers = random.Random(seed), itertools.count()
    tailed, acknowledged = [], set()
    with Broker() as broker:
        for _ in range(KILLS):
            with broker.connect() as wire, Client(broker.port) as redis:
                for number in itertools.islice(numbers, rng.randrange(1, 60)):
                    send(wire, redis, rng, number)
                    acknowledged.add(number)
                old = {add["data"]["n"] for add in tail(broker, 0)}
                # Waiting for the save instead of for a second keeps a busy machine from failing the test. A unit test counts the saves.
                until("the log is saved", lambda: stored(broker)[1])
                for number in itertools.islice(numbers, rng.randrange(40)):
                    send(wire, redis, rng, number)
                    acknowledged.add(number)
                    if rng.random() < 0.1:
                        time.sleep(0.05)
                if rng.random() < 0.5:
                    tailed += tail(broker, tailed[-1]["seq"] if tailed else 0)
                broker.kill()
            broker.start()
            kept = {add["data"]["n"] for add in tail(broker, 0)}
            same(old - kept, set())
            gaps = get(broker, "/adds")["gaps"]
            if acknowledged - kept:
                same(gaps[-1]["before"], get(broker, "/adds")["newest"] + 1)
            acknowledged = kept
        tailed += tail(broker, tailed[-1]["seq"] if tailed else 0)
        received = [add["data"]["n"] for add in tailed]
        same((len(set(received)), kept - set(received)), (len(received), set()))
        discarded = next(add for add in tail(broker, 0) if add["queue"] == "keyed" and add.get("payloadDiscarded") and add["data"]["pad"])
        get(broker, f"/queues/keyed/deduplication-keys/{discarded['deduplicationId']}", "DELETE")
        replayed = get(broker, f"/adds/{discarded['seq']}/replay", "POST")
        with broker.connect() as wire:
            same(wire.call("GetJob", id=replayed["id"])["job"]["data"], discarded["data"])


def test_every_front_end_marks_a_gap_until_the_log_is_cleared():
    with Broker() as broker:
        play(broker, "calls", "bullmq6")
        with broker.connect() as wire:
            until("the log is saved", lambda: stored(broker)[1])
            # This takes many saves.
            wire.call("PUSHB", queue="mail", jobs=[{"name": "n", "data": {}}] * 20_000)
            broker.kill()
        broker.start()
        note = "may be missing"
        contains(broker.rpc({"type": "adds", "limit": 1})["gap"], note)
        for server in (address(broker), f"redis://{address(broker)}"):
            code, _, said = onceoverd("adds", server, "--queue", "work")
            same(code, 0)
            contains(said, note)
        for queue in ("mail", "work"):
            contains(rows("why", address(broker), "--queue", queue, "key")[0]["recentAddsNote"], note)
            contains(get(broker, f"/queues/{queue}/why/key")["recentAddsNote"], note)
        with Mcp("mcp", address(broker)) as mcp:
            contains(str(mcp.call("list_adds", queue="work")), note)
        broker.rpc({"type": "clearLog"})
        broker.kill()
        page = get(broker.start(), "/adds?system=all")
        same((page["adds"], page["gaps"]), ([], []))


def test_clear_flush_and_reset_erase_the_file():
    with Broker() as broker:
        def add_duplicates():
            with broker.connect() as wire:
                for text in ("kept", "discarded-secret" * 100):
                    wire.call("PUSH", queue="mail", name="n", data={"text": text}, uniqueKey="key")
            until("the log is saved", lambda: stored(broker)[1])

        play(broker, "overwrite", "bull4")
        add_duplicates()
        with Client(broker.port) as redis:
            redis("FLUSHDB")
        same(stored(broker)[0], [4, 5])
        broker.rpc({"type": "clearLog"})
        assert not any(b"discarded-secret" in file.read_bytes() for file in Path(broker.data).glob("onceover.db*"))
        add_duplicates()
        same(onceoverd("reset", "--data", broker.data)[0], 0)
        same(stored(broker)[0], [])
        broker.kill()
        broker.start()
        add_duplicates()
        assert stored(broker)[0][0] > 7


def test_adds_succeed_if_the_log_cannot_be_stored():
    with Broker() as broker, broker.connect() as wire:
        with closing(sqlite3.connect(f"{broker.data}/onceover.db", isolation_level=None)) as file:
            file.execute("CREATE TRIGGER refuse BEFORE INSERT ON last_adds BEGIN SELECT RAISE(ABORT, 'refused'); END")
            wire.call("PUSH", queue="mail", name="n", data={})
            until("the failure is logged", lambda: "cannot save the add log" in "".join(broker.output))
            assert wire.call("PUSH", queue="mail", name="n", data={})["ok"]
            file.execute("DROP TRIGGER refuse")
        until("the log is saved", lambda: stored(broker) == ([1, 2], True))
