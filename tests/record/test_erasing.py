"""Clearing the log leaves no payload behind, and a flush leaves a notice."""
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from attach.servers import onceoverd, rows
from kit.assertions import contains, same, until
from kit.broker import Broker
from record.programs import address, play, play_steps
from record.test_crashes import get, stored
from redis_server.client import Client


def has_secret(broker):
    return any(b"hunter" in file.read_bytes() for file in Path(broker.data).glob("onceover.db*"))


def remove_secret_jobs(broker, sizes):
    with broker.connect() as wire:
        for size in sizes:
            wire.call("PUSH", queue="kept", name="n", data={})
            wire.call("PUSH", queue="mail", name="n", data={"text": "hunter" * size}, removeOnComplete=True)
        for _ in sizes:
            wire.call("ACK", id=wire.call("PULL", queue="mail", timeout=10_000)["job"]["id"])
    until("the log is saved", lambda: stored(broker)[1])
    assert has_secret(broker)


def test_clearing_erases_the_payloads_of_removed_jobs():
    with Broker() as broker:
        for library in ("bullmq6", "bull4"):
            lives = [[f"add:{'hunter' * size}", "edit:hunter2", "take", "complete:ok", "remove"] for size in (1, 100, 2_000)]
            play_steps(broker, library, {f"{library}-{index}": life for index, life in enumerate(lives)}, None)
        remove_secret_jobs(broker, [1, 100, 2_000] * 10 + [1_000_000])
        assert broker.rpc({"type": "clearLog"})["ok"]
        assert not has_secret(broker)
        with broker.connect() as wire:
            wire.call("PUSH", queue="kept", name="n", data={})
        broker.kill()
        same(len(rows("jobs", address(broker.start()), "--queue", "kept")), 32)


@pytest.mark.parametrize(("begin", "remains"), [("BEGIN", "may still be readable"), ("BEGIN IMMEDIATE", "can return after a restart")])
def test_a_failed_erasure_is_reported_and_can_be_repeated(begin, remains):
    with Broker() as broker:
        remove_secret_jobs(broker, [100] * 10)
        with closing(sqlite3.connect(f"{broker.data}/onceover.db", isolation_level=None, timeout=60)) as file:
            file.execute(begin)
            file.execute("SELECT count(*) FROM last_adds").fetchall()
            result = broker.rpc({"type": "clearLog"})
        same(result["ok"], False)
        contains(result["message"], "Erasing the add log failed", remains)
        assert broker.rpc({"type": "clearLog"})["ok"]
        assert not has_secret(broker)


@pytest.mark.parametrize(("library", "command", "database"), [("bullmq4", "FLUSHDB", 0), ("bullmq6", "FLUSHALL", None), ("bull4", "FLUSHDB", 0)])
def test_a_flush_leaves_a_notice(library, command, database):
    with Broker() as broker:
        adds = len(play(broker, "calls", library))
        jobs = len(rows("jobs", address(broker)))
        with Client(broker.port) as redis:
            redis("CLIENT", "SETNAME", "cache")
            redis(command)
            redis(command)
        broker.kill()
        [flush] = get(broker.start(), "/adds?system=all")["flushes"]
        same((flush["database"], flush["jobs"], flush["adds"]), (database, jobs, adds))
        note = ("Client cache (127.0.0.1:", f"deleted {jobs} jobs")
        contains(broker.rpc({"type": "adds", "limit": 1})["gap"], *note)
        for words in (["adds", address(broker)], ["adds", f"redis://{address(broker)}"], ["jobs", address(broker), "--removed"]):
            code, _, said = onceoverd(*words)
            same(code, 0)
            contains(said, *note)
        broker.rpc({"type": "clearLog"})
        same(get(broker, "/adds?system=all")["flushes"], [])
