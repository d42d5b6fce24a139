"""What a broker does while another program has changes of its file open, as a database tool has until they are written.

Counts what was promised against what is in the file, and the connections that lived on.
"""
import os
import sqlite3
import time

from kit.broker import Broker
from kit.assertions import contains, same, until

CLIENTS = 20
# Longer than anything takes that does not hang.
HANGS_AFTER_S = 120
# Adds wait 5s for a locked file, so none may be refused sooner than this.
ADDS_WAIT_S = 4


class Tool:
    """A database tool in which somebody has edited a cell and not written it yet."""

    def __init__(self, broker):
        self.file = os.path.join(broker.data, "onceover.db")

    def __enter__(self):
        self.connection = sqlite3.connect(self.file, isolation_level=None, timeout=HANGS_AFTER_S)
        self.connection.execute("BEGIN IMMEDIATE")
        self.connection.execute("UPDATE meta SET value = value")
        return self

    def __exit__(self, *_):
        self.connection.execute("COMMIT")
        self.connection.close()


class Clients:
    """Connections that are expected to stay."""

    def __init__(self, broker):
        self.broker = broker
        self.wires = [broker.connect(timeout=HANGS_AFTER_S) for _ in range(CLIENTS)]
        self.added, self.refused = [], []

    def __enter__(self):
        return self

    def __exit__(self, *_):
        [wire.close() for wire in self.wires]

    def send(self):
        """Each adds a job, and nobody waits for the answer."""
        self.waiting = [wire.send({"cmd": "PUSH", "queue": "q", "data": {}}) for wire in self.wires]

    def read(self):
        """The answers to that."""
        for wire, request in zip(self.wires, self.waiting):
            answer = wire.read(request)
            self.added.append(answer["id"]) if answer["ok"] else self.refused.append(answer["error"])

    def add(self):
        self.send()
        self.read()

    def expect(self, added, refused):
        """So many adds were taken and refused, the file has exactly the first, and every connection is still there."""
        same((len(self.added), len(self.refused)), (added, refused))
        assert all(wire.call("Ping")["ok"] for wire in self.wires)
        same([wire.call("Count", queue="q")["count"] for wire in self.wires], [added] * CLIENTS)
        with sqlite3.connect(os.path.join(self.broker.data, "onceover.db")) as tool:
            stored = {row[0] for row in tool.execute("SELECT id FROM job_overview")}
        tool.close()
        same(stored, set(self.added))


def overview(broker):
    return broker.rpc({"type": "overview"})


def test_for_a_moment():
    """adds wait, everybody's questions are answered meanwhile, and all adds are stored afterwards"""
    with Broker() as broker, Clients(broker) as clients:
        clients.add()

        def locked_briefly():
            before, refused, began = len(clients.added), len(clients.refused), time.monotonic()
            with Tool(broker):
                clients.send()
                for wire in clients.wires:
                    same(wire.call("Count", queue="q")["count"], before)
                    same(wire.call("GetState", id=clients.added[0])["state"], "waiting")
            clients.read()
            if time.monotonic() - began >= ADDS_WAIT_S:
                return False
            same(clients.refused[refused:], [])
            return True

        # A round is repeated only if the machine was too slow to release the lock in time, never because of its result.
        until("the file was locked briefly", locked_briefly, HANGS_AFTER_S)
        clients.expect(added=len(clients.added), refused=len(clients.refused))


def test_for_long():
    """adds are refused with the likely cause, leave no trace, and no connection is closed"""
    with Broker() as broker, Clients(broker) as clients:
        clients.add()
        with Tool(broker):
            for _ in range(2):
                clients.add()
            contains(clients.refused[0], "storage error", "another program", "DB Browser", "Write Changes")
            contains(overview(broker)["storageTrouble"], "DB Browser")
        clients.expect(added=CLIENTS, refused=2 * CLIENTS)
        clients.add()
        clients.expect(added=2 * CLIENTS, refused=2 * CLIENTS)
        until("the window tells that it is over", lambda: overview(broker)["storageTrouble"] is None, HANGS_AFTER_S)
        broker.kill()
        broker.start()
        same(overview(broker)["counts"]["jobs"], 2 * CLIENTS)


def test_worker():
    """a worker's signs of life are heard, and its job completes afterwards without another attempt"""
    with Broker() as broker, broker.connect(timeout=HANGS_AFTER_S) as wire:
        id_ = wire.call("PUSH", queue="q", data={}, maxAttempts=1)["id"]
        token = wire.call("PULL", queue="q", owner="worker", lockTtl=600_000)["token"]
        with Tool(broker):
            refused = wire.send({"cmd": "ACK", "id": id_, "token": token})
            assert wire.call("JobHeartbeat", id=id_, token=token)["ok"]
            contains(wire.read(refused)["error"], "Write Changes")
            assert wire.call("JobHeartbeat", id=id_, token=token)["ok"]
        assert wire.call("ACK", id=id_, token=token)["ok"]
        same(wire.call("GetState", id=id_)["state"], "completed")


def test_at_the_start_and_the_end():
    """the broker starts and stops while the file is locked, and nothing that was promised is lost"""
    with Broker() as broker:
        with broker.connect() as wire:
            ids = [wire.call("PUSH", queue="q", data={})["id"] for _ in range(5)]
        with Tool(broker):
            same(broker.stop(timeout=HANGS_AFTER_S), 0)
            broker.start()
            with broker.connect() as wire:
                same({wire.call("GetState", id=id_)["state"] for id_ in ids}, {"waiting"})
        with broker.connect(timeout=HANGS_AFTER_S) as wire:
            assert wire.call("PUSH", queue="q", data={})["ok"]
            same(wire.call("Count", queue="q")["count"], 6)
