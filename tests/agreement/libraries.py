"""Runs the steps of a program with each real library. Options have BullMQ's names."""
import re
from contextlib import ExitStack
from types import SimpleNamespace
from typing import Any

from bunqueue import CommandError, Connection, FlowProducer, Queue

from attach.servers import Program
from redis_server.client import Client

TOKEN = "agreement-secret"
QUEUES = ("mail", "parts")
HOUR = 3_600_000

Json = dict[str, Any]


class OnRedis:
    """BullMQ or Bull."""

    suffix = "@bullmq"

    def __init__(self, stack: ExitStack, package: str, port: int) -> None:
        self.name = package
        self.is_bull = package == "bull4"
        self.address = f"redis://127.0.0.1:{port}"
        self.strategies = () if self.is_bull else ("replace", "extend", "keepLastIfActive")
        self.program = stack.enter_context(Program(SimpleNamespace(url=f"redis://:{TOKEN}@127.0.0.1:{port}")))
        self.redis = stack.enter_context(Client(port))
        self.redis.pipeline([["AUTH", TOKEN]])

    def _call(self, action: str, queue: str, **fields: Any) -> Any:
        return self.program.ask(action, self.name, "bull", queue, **fields)

    def open(self) -> None:
        """Writes what BullMQ writes when it opens a queue, because the queue objects outlive a reset."""
        for queue in () if self.is_bull else QUEUES:
            self.redis.pipeline([["HSET", f"bull:{queue}:meta", "version", self._call("version", queue)]])

    def add(self, queue: str, data: Json, options: Json) -> None:
        if self.is_bull:
            options = {name.replace("deduplication", "debounce"): value for name, value in options.items()}
        self._call("attempt", queue, data=data, options=options)

    def add_parent(self, data: Json, options: Json, child_options: Json) -> None:
        # Bull has no flows, and BullMQ 6 refuses a key on a parent.
        if self.is_bull or (self.name == "bullmq6" and "deduplication" in options):
            return self.add("parts", data, options)
        child = {"name": "part", "queueName": "parts", "data": data, "opts": child_options}
        self._call("flow", "mail", tree={"name": "ship", "queueName": "mail", "data": data, "opts": options, "children": [child]})

    def take(self, queue: str) -> str | None:
        return self._call("take", queue)

    def log(self, queue: str, job: str) -> None:
        self._call("log", queue, id=job, line="packed")

    def finish(self, queue: str, job: str, fails: bool) -> None:
        self._call("finish", queue, id=job, fails=fails)

    def lose(self, queue: str, job: str) -> None:
        """Deletes an active job without the library, which leaves its key behind."""
        base = f"bull:{queue}"
        self.redis.pipeline([["DEL", f"{base}:{job}", f"{base}:{job}:lock"], ["LREM", f"{base}:active", 0, job]])

    def pause(self, queue: str) -> None:
        self._call("pause", queue)

    def schedule(self, pattern: str) -> None:
        self._call("schedule", "mail", id="report", repeat={"pattern": pattern, "tz": "UTC"})


class Bunqueue:
    """The official Python client."""

    name = "bunqueue"
    suffix = ""
    strategies = ("replace", "extend")

    def __init__(self, stack: ExitStack, port: int) -> None:
        self.address = f"bunqueue://127.0.0.1:{port}"
        self.connection = Connection(host="127.0.0.1", port=port, token=TOKEN, command_timeout=120)
        stack.callback(self.connection.close)
        self.queues = {name: Queue(name, connection=self.connection) for name in QUEUES}
        self.locks: dict[str, str] = {}

    def open(self) -> None:
        self.locks.clear()

    @staticmethod
    def _options(options: Json) -> Json:
        renamed = {re.sub("[A-Z]", lambda capital: f"_{capital[0].lower()}", name): value for name, value in options.items()}
        return renamed | {"stall_timeout": HOUR}

    def add(self, queue: str, data: Json, options: Json) -> str | None:
        try:
            return self.queues[queue].add("ship", data, **self._options(options)).id
        except CommandError:
            return None

    def add_parent(self, data: Json, options: Json, child_options: Json) -> None:
        if "jobId" in options or "deduplication" in options:
            self.add("mail", data, options | {"dependsOn": [self.add("parts", data, child_options)]})
            return
        child = {"name": "part", "queueName": "parts", "data": data, "opts": self._options(child_options)}
        parent = {"name": "ship", "queueName": "mail", "data": data, "opts": self._options(options), "children": [child]}
        FlowProducer(connection=self.connection).add(parent)

    def take(self, queue: str) -> str | None:
        pulled = self.connection.call({"cmd": "PULL", "queue": queue, "owner": "worker", "lockTtl": HOUR})
        if not pulled.get("job"):
            return None
        self.locks[pulled["job"]["id"]] = pulled["token"]
        return pulled["job"]["id"]

    def log(self, queue: str, job: str) -> None:
        self.queues[queue].add_job_log(job, "packed")

    def finish(self, queue: str, job: str, fails: bool) -> None:
        if fails:
            self.queues[queue].move_job_to_failed(job, "no stock", token=self.locks[job])
        else:
            self.queues[queue].move_job_to_completed(job, "done", token=self.locks[job])

    def lose(self, queue: str, job: str) -> None:
        self.connection.call({"cmd": "Discard", "id": job, "token": self.locks[job]})

    def pause(self, queue: str) -> None:
        self.queues[queue].pause()

    def schedule(self, pattern: str) -> None:
        self.queues["mail"].upsert_job_scheduler("report", {"pattern": pattern, "tz": "UTC"})


Library = OnRedis | Bunqueue
