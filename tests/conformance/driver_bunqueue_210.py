"""bunqueue 2.10. If the installed server is older, a relay imitates the features that the tests use.

To check the imitation, run the same tests with `BUNQUEUE_PACKAGE` set to a real 2.10.
"""
import json
from pathlib import Path

from attach.bunqueue_servers import BUNQUEUE, Postgres, Server
from conformance.drivers import Bunqueue, Protocol
from kit.proxy import Relay
from kit.wire import Wire

IS_INSTALLED = [int(part) for part in json.loads(Path(BUNQUEUE, "package.json").read_text())["version"].split(".")[:2]] >= [2, 10]
DEFERRED = "deduplicationNextJob"
NEW_OPTIONS = ("weight", "telemetry", "deferredFailure")
NEW_DEDUP_OPTIONS = {"keepLastIfActive": "deduplicationKeepLastIfActive", "reschedule": "deduplicationReschedule"}
OLD_LIMITS = {"maxAttempts": 1_000, "timeout": 86_400_000}


class Imitation:
    """Keeps the fields that the older server does not store, by job ID."""

    def __init__(self, uses_postgres):
        self.uses_postgres = uses_postgres
        self.fields = {}
        self.owners = {}

    def __call__(self, command, forward):
        name = command["cmd"]
        if name == "PUSH":
            return self.push(command, forward)
        if name == "Cancel" and forward({"cmd": "GetState", "id": command["id"]})["state"] == "completed":
            return forward({"cmd": "Clean", "queue": "q", "state": "completed", "grace": 0})
        response = forward(command)
        if name == "Hello":
            response["version"] = "2.10.2"
        elif name == "PUSHB" and response["ok"]:
            self.fields[response["ids"][-1]] = self.new_fields(command["jobs"][-1])
        elif name in ("ACK", "Cancel", "RemoveJobDeduplicationKey") and response["ok"]:
            deferred = self.fields.get(command["id"], {}).pop(DEFERRED, None)
            if deferred and name == "ACK":
                self.push({**deferred, "cmd": "PUSH", "queue": "q", "jobId": deferred["customId"]}, forward)
        elif name == "RetryDlq":
            self.owners = {key: None if job == command["jobId"] else job for key, job in self.owners.items()}
        elif name in ("GetJob", "GetJobs"):
            for record in filter(None, [response.get("job"), *response.get("jobs", [])]):
                record.update(self.fields.get(record["id"], {}))
        return response

    def push(self, command, forward):
        owner = None
        if "uniqueKey" in command:
            owner = forward({"cmd": "GetDeduplicationJobId", "queue": command["queue"], "deduplicationId": command["uniqueKey"]})["data"]["jobId"]
        # PostgreSQL can report a finished or retried job instead of the owner.
        if owner and self.uses_postgres:
            owner = self.owners.get(command["uniqueKey"], owner)
        if owner and command.get("dedup", {}).get("keepLastIfActive") and forward({"cmd": "GetState", "id": owner})["state"] == "active":
            options = {name: value for name, value in command.items() if name not in ("cmd", "queue", "reqId", "jobId")}
            self.fields[owner][DEFERRED] = options | {"customId": command.get("jobId")}
            return {"ok": True, "id": owner}
        if owner and command.get("dedup", {}).get("reschedule"):
            forward({"cmd": "ChangeDelay", "id": owner, "delay": command.get("delay", 0)})
        fields = self.new_fields(command)
        response = forward({name: value for name, value in command.items() if name not in fields and value is not None})
        if response["ok"] and response["id"] != owner:
            self.fields[response["id"]] = fields
            self.owners[command.get("uniqueKey")] = response["id"]
        return response

    @staticmethod
    def new_fields(add):
        fields = {name: add[name] for name in NEW_OPTIONS if name in add}
        fields |= {name: add[name] for name, limit in OLD_LIMITS.items() if add.get(name, 0) > limit}
        fields |= {name: add[name] for name in ("removeOnComplete", "removeOnFail") if not isinstance(add.get(name, False), bool)}
        fields |= {"priority": add["priority"]} if isinstance(add.get("priority"), float) else {}
        return fields | {field: True for option, field in NEW_DEDUP_OPTIONS.items() if add.get("dedup", {}).get(option)}


class Bunqueue210(Bunqueue):
    def __init__(self, stack, uses_postgres=False, database=None):
        def is_overtaken(command):
            return database and command.get("id") == "onceover-probe"

        if uses_postgres:
            database = stack.enter_context(Postgres())
        self.server = stack.enter_context(Server(database))
        port = self.server.port if IS_INSTALLED else stack.enter_context(Relay(self.server.port, Imitation(bool(database)), is_overtaken)).port
        wire = Wire(port)
        stack.callback(wire.close)
        Protocol.__init__(self, wire, port)

    def push(self, data, **options):
        return self._call("PUSH", queue="q", name="sync", data=data, durable=True, **options)["id"]

    def record(self, job):
        return self._call("GetJob", id=job)["job"]


# Tests add a second relay, which handles one command at a time, so the imitation of PostgreSQL would not work behind it.
SERVERS = {"sqlite": (Bunqueue210,)} | ({"postgres": (Bunqueue210, True)} if IS_INSTALLED else {})
