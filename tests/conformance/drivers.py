"""One driver for each kind of server. A driver acts as a client of the server and reads its true state, without using the code under test."""
import json
from types import MappingProxyType, SimpleNamespace
from urllib.parse import quote, urlsplit

from attach.bunqueue_servers import TOKEN, Server
from attach.servers import Program, Redis
from kit.broker import Broker

HOUR = 3_600_000


class Driver:
    """`template` is the server's address with `{port}` and `{secret}` left open."""

    template: str
    port: int
    secret = TOKEN
    # Whether a job with a priority has a state of its own.
    has_prioritized = True
    # The capabilities that the connection must declare as unsupported.
    unsupported: frozenset
    # Features that this server's queues lack although the connection offers them, each with the reason.
    lacks = MappingProxyType({})
    # The ports of further servers that this one refers its clients to.
    announced = ()
    queue_template = "{}"

    def address(self, port=None, secret=None):
        return self.template.format(port=port or self.port, secret=quote(secret or self.secret))

    def verify(self):
        """Checks what must hold on this server after every case."""

    def add_in_state(self, queue, state, **options):
        """Adds a job and brings it to a state. Jobs that a worker must take have to be added before any waiting job."""
        extra = {"delayed": {"delay": HOUR}, "prioritized": {"priority": 5}}.get(state, {})
        job = self.add(queue, **options, **extra)
        if state in ("active", "completed", "failed"):
            assert self.take(queue) == job, f"another job is waiting in {queue}"
        if state == "completed":
            self.complete(queue, job)
        if state == "failed":
            self.fail(queue, job)
        return job


class BullMq(Driver):
    """Uses one version of the BullMQ library. `package` is its name in tests/attach/npm."""

    template = "redis://:{secret}@127.0.0.1:{port}"
    unsupported = frozenset({"addClient", "duplicatePayloads"})

    def __init__(self, stack, package):
        self.package, self.redis = package, stack.enter_context(Redis(requirepass=TOKEN))
        self.port = self.redis.port
        self.program = Program(SimpleNamespace(url=self.address()))
        stack.callback(self.program.end)

    def _call(self, action, queue, **fields):
        return self.program.ask(action, self.package, "bull", queue, **fields)

    def add(self, queue, data=None, name="ship", key=None, ttl=None, replace=False, **options):
        if key:
            options["deduplication"] = {"id": key, **({"ttl": ttl} if ttl else {}), **({"replace": True} if replace else {})}
        return self._call("send", queue, name=name, data=data or {}, options=options)

    def add_flow(self, queue):
        tree = {"name": "parent", "queueName": queue, "children": [{"name": "child", "queueName": queue, "opts": {"jobId": "child"}}]}
        return self._call("flow", queue, tree=tree), "child"

    def add_chain(self, queue, key):
        """Adds a job with a key that waits for a child, which waits for a grandchild. Returns the IDs of the first and the last."""
        # BullMQ 6 accepts a key only on a parent that adds its children while it runs.
        root = self.add_in_state(queue, "active", key=key)
        leaf = {"name": "leaf", "queueName": queue, "opts": {"jobId": "leaf"}}
        parent = {"id": root, "queue": f"bull:{queue}"}
        self._call("flow", queue, tree={"name": "child", "queueName": queue, "opts": {"parent": parent}, "children": [leaf]})
        self._call("park", queue, id=root)
        return root, "leaf"

    def renew(self, queue, key, ttl):
        """Adds with `extend`, and returns the job's ID if one was created."""
        job = self.add(queue, deduplication={"id": key, "ttl": ttl, "extend": True})
        return job if self.state(queue, job) == "waiting" else None

    def add_schedule(self, queue, name, pattern):
        self._call("schedule", queue, id=name, repeat={"pattern": pattern})

    def take(self, queue):
        return self._call("take", queue)

    def complete(self, queue, job):
        self._call("complete", queue, id=job)

    def fail(self, queue, job):
        self._call("fail", queue, id=job)

    def log(self, queue, job, line):
        self._call("log", queue, id=job, line=line)

    def promote(self, queue, job):
        self._call("promote", queue, id=job)

    def release(self, queue, key):
        self._call("release", queue, key=key)

    def pause(self, queue):
        self._call("pause", queue)

    def set_limits(self, queue, **limits):
        self._call("limit", queue, **limits)

    def exhaust_rate_limit(self, queue):
        """Does nothing, because BullMQ counts the jobs that started under the previous limit."""

    def discard_add_history(self, queue):
        self._call("trimEvents", queue)
        return True

    def lose_job(self, queue, job):
        self._call("lose", queue, id=job)
        return True

    def clear(self):
        self.redis("FLUSHALL")

    def state(self, queue, job):
        return self._call("state", queue, id=job)

    def data(self, queue, job):
        return json.loads(self.redis("HGET", f"bull:{queue}:{job}", "data"))

    def stored_add(self, queue, job):
        """Returns everything that the server keeps of a job's add."""
        fields = ("name", "data", "opts", "delay", "deid")
        return dict(zip(fields, self.redis("HMGET", f"bull:{queue}:{job}", *fields), strict=True))

    def owner(self, queue, key):
        return self.redis("GET", f"bull:{queue}:de:{key}")


class Protocol(Driver):
    """Uses bunqueue's TCP protocol, which Onceover implements too."""

    template = "bunqueue://{secret}@127.0.0.1:{port}"
    unsupported = frozenset({"restore", "removeCompleted", "liveCapture"})

    def __init__(self, wire, port):
        self.wire, self.port, self.locks = wire, port, {}
        self._call("Auth", token=TOKEN)

    def _call(self, command, **fields):
        response = self.wire.call(command, **fields)
        assert response["ok"], f"{command}: {response}"
        return response

    def add(self, queue, data=None, name="ship", key=None, ttl=None, replace=False, **options):
        if key:
            options["uniqueKey"] = key
        if ttl or replace:
            options["dedup"] = {**({"ttl": ttl} if ttl else {}), "replace": replace}
        return self._call("PUSH", queue=queue, name=name, data=data or {}, maxAttempts=1, durable=True, **options)["id"]

    def add_chain(self, queue, key):
        leaf = self.add(queue)
        return self.add(queue, key=key, dependsOn=[self.add(queue, dependsOn=[leaf])]), leaf

    def renew(self, queue, key, ttl):
        return self.wire.call("PUSH", queue=queue, data={}, uniqueKey=key, dedup={"ttl": ttl, "extend": True}).get("id")

    def add_flow(self, queue):
        parent, child = f"{queue}-parent", f"{queue}-child"
        child_data = {"__parentId": parent, "__parentQueue": queue}
        self._call("PUSHF", jobs=[
            {"id": child, "queue": queue, "input": {"name": "child", "data": child_data, "parentId": parent, "maxAttempts": 1}},
            {"id": parent, "queue": queue,
             "input": {"name": "parent", "data": {"__childrenIds": [child]}, "dependsOn": [child], "childrenIds": [child]}},
        ])
        return parent, child

    def add_schedule(self, queue, name, pattern):
        self._call("Cron", name=name, queue=queue, jobName="nightly", data={"all": True}, schedule=pattern)

    def take(self, queue):
        pulled = self._call("PULL", queue=queue, owner="driver", lockTtl=HOUR)
        self.locks[pulled["job"]["id"]] = pulled["token"]
        return pulled["job"]["id"]

    def complete(self, queue, job):
        self._call("ACK", id=job, token=self.locks.pop(job), result="done")

    def fail(self, queue, job):
        self._call("FAIL", id=job, token=self.locks.pop(job), error="no stock")

    def log(self, queue, job, line):
        self._call("AddLog", id=job, message=line)

    def promote(self, queue, job):
        self._call("Promote", id=job)

    def release(self, queue, key):
        self._call("RemoveDeduplicationKey", queue=queue, deduplicationId=key)

    def pause(self, queue):
        self._call("Pause", queue=queue)

    def set_limits(self, queue, concurrency, rate, duration):
        self._call("SetConcurrency", queue=queue, limit=concurrency)
        self._call("RateLimit", queue=queue, limit=rate, duration=duration)

    def exhaust_rate_limit(self, queue):
        """Starts a job if the limit still allows one."""
        if job := (pulled := self._call("PULL", queue=queue, owner="driver", lockTtl=HOUR)).get("job"):
            self.locks[job["id"]] = pulled["token"]

    def discard_add_history(self, queue):
        """Returns False, because the protocol has no way to do this."""
        return False

    def lose_job(self, queue, job):
        """Returns False, because a broker stores a job and its state together."""
        return False

    def clear(self):
        for schedule in self._call("CronList")["crons"]:
            self._call("CronDelete", name=schedule["name"])
        for job, token in self.locks.items():
            self.wire.call("ACK", id=job, token=token)
        self.locks.clear()
        for queue in self._call("ListQueues")["queues"]:
            self._call("Obliterate", queue=queue)

    def state(self, queue, job):
        state = self._call("GetState", id=job)["state"]
        return None if state == "unknown" else state

    def data(self, queue, job):
        return self._call("GetJob", id=job)["job"]["data"]

    def stored_add(self, queue, job):
        record = self._call("GetJob", id=job)["job"]
        options = {name: value for name, value in record.items() if name not in ("id", "createdAt", "runAt", "lastHeartbeat", "timeline")}
        return options | {"delay": record["runAt"] - record["createdAt"], "data": list(record["data"].items())}

    def owner(self, queue, key):
        return self._call("GetDeduplicationJobId", queue=queue, deduplicationId=key)["data"]["jobId"]


class Bunqueue(Protocol):
    """A real bunqueue server with its default settings."""

    unsupported = Protocol.unsupported | {"pastAdds", "cleanUnfinished", "addClient", "duplicatePayloads"}

    def __init__(self, stack, postgres=None, package=None):
        self.server = stack.enter_context(Server(postgres, package=package))
        super().__init__(self.server.wire, self.server.port)

    def take(self, queue):
        # The driver sends no heartbeats, and bunqueue fails such a job after 30s, however long its lock is.
        self._call("SetStallConfig", queue=queue, config={"enabled": False})
        return super().take(queue)


class Onceover(Protocol):
    """An Onceover broker, addressed by its TCP port."""

    def __init__(self, stack):
        self.broker = stack.enter_context(Broker(env={"AUTH_TOKENS": TOKEN}))
        super().__init__(stack.enter_context(self.broker.connect()), self.broker.port)


class OnceoverLink(Onceover):
    """An Onceover broker, addressed by the link that it prints."""

    template = "http://127.0.0.1:{port}/#token={secret}"

    def __init__(self, stack):
        super().__init__(stack)
        self.port, self.secret = urlsplit(self.broker.url).port, self.broker.token
