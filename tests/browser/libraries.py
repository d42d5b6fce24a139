"""A producer and a worker for each library, with one interface, so that a test can run with both."""
from types import SimpleNamespace

from attach.servers import Program

HOUR = 3_600_000


class Bunqueue:
    package = "bunqueue/client"

    def __init__(self, wire):
        self.wire = wire

    def add(self, queue, key, data=None, delay=0):
        """Returns the ID of the new or existing job."""
        return self.wire.call("PUSH", queue=queue, name="task", data=data or {}, uniqueKey=key, dedup={"ttl": HOUR}, delay=delay, maxAttempts=1)["id"]

    def fail_next(self, queue):
        pulled = self.wire.call("PULL", queue=queue, owner="worker")
        self.wire.call("FAIL", id=pulled["job"]["id"], token=pulled["token"], error="no stock")

    def state(self, _queue, job):
        """Returns None if the job does not exist."""
        state = self.wire.call("GetState", id=job)["state"]
        return None if state == "unknown" else state


class BullMq(Program):
    package = "bullmq"

    def __init__(self, broker, database=0):
        super().__init__(SimpleNamespace(url=f"redis://127.0.0.1:{broker.port}/{database}"))

    def call(self, action, queue, **fields):
        """`queue` is `NAME` or `PREFIX:NAME`."""
        prefix, _, name = queue.rpartition(":")
        return self.ask(action, "bullmq6", prefix or "bull", name, **fields)

    def add(self, queue, key, data=None, delay=0):
        return self.call("send", queue, name="task", data=data or {}, options={"deduplication": {"id": key, "ttl": HOUR}, "delay": delay})

    def fail_next(self, queue):
        self.call("fail", queue, id=self.call("take", queue))

    def state(self, queue, job):
        return self.call("state", queue, id=job)
