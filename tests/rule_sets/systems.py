"""Drivers for real BullMQ and bunqueue whose clocks move only when the test says so.

A driver translates a playground lane's options into an add, as a user of that system would write it.
"""
import json
import os
import struct
import subprocess
import time

from attach.bunqueue_servers import Server
from attach.servers import Redis
from kit.assertions import PATIENCE_S, same
from redis_server.client import RedisBroker, TextClient

HERE = os.path.dirname(os.path.abspath(__file__))
HOUR = 3_600_000
# The playground's retry settings.
ATTEMPTS, BACKOFF = 3, {"type": "fixed", "delay": 1_000}
FLAGS = {
    "extend": ["extend"],
    "replace": ["replace"],
    "extendReplace": ["extend", "replace"],
    "reschedule": ["reschedule"],
    "keepLast": ["keepLastIfActive"],
    "keepLastReplace": ["keepLastIfActive", "replace"],
}


def common_options(lane, key):
    options = {"delay": lane["delayMs"], "removeOnComplete": lane["removeWhenFinished"], "removeOnFail": lane["removeWhenFinished"]}
    return options | ({"jobId": key} if lane["strategy"] == "jobId" else {})


def dedup_options(lane, ttl_scale):
    """Returns the deduplication options without the key, or None if the lane has no key."""
    if lane["strategy"] in ("none", "jobId"):
        return None
    ttl = {} if lane["ttlMs"] is None else {"ttl": lane["ttlMs"] * ttl_scale}
    return ttl | dict.fromkeys(FLAGS.get(lane["strategy"], []), True)


class BullMq:
    """Redis expires keys by its own clock, so each simulated millisecond of a TTL is a real hour, and `advance` shortens the TTLs."""

    rules = "bullmq"

    def __init__(self, stack, package):
        self.redis, self.now = self._start_server(stack), int(time.time() * 1000)
        command = ["node", os.path.join(HERE, "bullmq.js"), package, self.redis.url]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        stack.callback(self.process.wait, PATIENCE_S)
        stack.callback(self.process.stdin.close)

    def _start_server(self, stack):
        return stack.enter_context(Redis())

    def _call(self, action, **fields):
        print(json.dumps({"action": action, "now": self.now, **fields}), file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        assert line, f"the BullMQ program exited during {action}"
        return json.loads(line)

    def reset(self, _queues):
        self.redis("FLUSHALL")

    def advance(self, ms):
        self.now += ms
        for key in self.redis("KEYS", "bull:*:de:*"):
            if (ttl := self.redis("PTTL", key)) > 0:
                # A TTL of zero or less deletes the key.
                self.redis("PEXPIRE", key, (round(ttl / HOUR) - ms) * HOUR)

    def add(self, lane, queue, key, data):
        options = common_options(lane, key) | {"attempts": ATTEMPTS, "backoff": BACKOFF}
        if (dedup := dedup_options(lane, HOUR)) is not None:
            options["deduplication"] = {"id": key, **dedup}
        return self._call("add", queue=queue, data=data, options=options)

    def pull(self, queue):
        return self._call("pull", queue=queue)

    def finish(self, queue, job, fails):
        self._call("finish", queue=queue, id=job["id"], fails=fails)

    def jobs(self, queue, state):
        return self._call("jobs", queue=queue, state=state)


class BullMqOnOnceover(BullMq):
    """BullMQ on Onceover's Redis port."""

    def _start_server(self, stack):
        client = stack.enter_context(TextClient(stack.enter_context(RedisBroker())))
        stack.callback(lambda: same(client.unsupported_commands(), ""))
        return client


class Bunqueue:
    """A bunqueue server whose `Date.now` is read from a file."""

    rules = "bunqueue"

    def __init__(self, stack):
        server, self.now = Server(), int(time.time() * 1000)
        path = os.path.join(server.folder.name, "clock")
        self.clock = os.open(path, os.O_WRONLY | os.O_CREAT)
        stack.callback(os.close, self.clock)
        self.advance(0)
        server.storage |= {"BUN_OPTIONS": f"--preload={os.path.join(HERE, 'clock.js')}", "CLOCK_FILE": path}
        self.wire = stack.enter_context(server).wire
        same(self._call("Ping")["data"]["time"], self.now)

    def _call(self, command, **fields):
        response = self.wire.call(command, **fields)
        assert response["ok"], f"{command}: {response}"
        return response

    def reset(self, queues):
        for queue in queues:
            self._call("Obliterate", queue=queue)
            # The test sends no heartbeats.
            self._call("SetStallConfig", queue=queue, config={"enabled": False})

    def advance(self, ms):
        self.now += ms
        os.pwrite(self.clock, struct.pack("=d", self.now), 0)

    def add(self, lane, queue, key, data):
        options = common_options(lane, key) | {"maxAttempts": ATTEMPTS, "backoff": BACKOFF, "durable": True}
        if (dedup := dedup_options(lane, 1)) is not None:
            options |= {"uniqueKey": key, "dedup": dedup}
        response = self.wire.call("PUSH", queue=queue, name="job", data=data, **options)
        if not response["ok"]:
            return {"error": response["error"]}
        return {"id": response["id"], "data": self._call("GetJob", id=response["id"])["job"]["data"]}

    def pull(self, queue):
        response = self._call("PULL", queue=queue, owner="worker", lockTtl=HOUR)
        return response.get("job") and {**response["job"], "token": response["token"]}

    def finish(self, _queue, job, fails):
        self._call("FAIL" if fails else "ACK", id=job["id"], token=job["token"])

    def jobs(self, queue, state):
        return [job["data"] for job in self._call("GetJobs", queue=queue, state=state, limit=1_000)["jobs"]]
