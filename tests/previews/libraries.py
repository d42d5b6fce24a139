"""Runs the steps of a scenario with each real library or server, without using the code under test."""
import itertools
import json
import time
from types import SimpleNamespace

from attach.servers import Program
from conformance.drivers import HOUR, TOKEN, BullMq
from kit.clock import NOT_DUE
from kit.wire import Wire
from previews.scenario import EXPIRED, MAIN, PARTS, PREFIXES, QUEUES
from redis_server.client import RedisBroker, TextClient


def options_without_defaults(**options):
    return {name: value for name, value in options.items() if value}


def let_key_expire(add):
    if add.ttl == EXPIRED:
        time.sleep(0.004)


class LocalRedis(BullMq):
    """BullMQ or Bull on an Onceover broker's own port."""

    template = "bunqueue://{secret}@127.0.0.1:{port}"

    def __init__(self, stack, package):
        self.package = package
        self.broker = stack.enter_context(RedisBroker(env={"AUTH_TOKENS": TOKEN}))
        self.redis = stack.enter_context(TextClient(self.broker, TOKEN))
        self.port = self.broker.port
        self.program = stack.enter_context(Program(SimpleNamespace(url=self.address().replace("bunqueue://", "redis://:"))))


class OnRedis:
    """BullMQ or Bull. Methods take the scenario's names for queues."""

    retentions = (True, 1)
    is_bunqueue_server = False

    def __init__(self, driver, package):
        self.driver = driver
        self.redis = driver.redis
        self.package = package
        self.broker = getattr(driver, "broker", None)
        self.prefix = PREFIXES[0]
        # The roots of the flows that were each sent in one call.
        self.flows = []
        self.is_bull = package == "bull4"
        self.has_debounce = package in ("bull4", "bullmq513")
        self.strategies = () if self.has_debounce else ("replace", "extend", "keepLastIfActive")
        self.has_flows = self.has_spawning = not self.is_bull
        # Later versions refuse these.
        self.has_keyed_parents = package == "bullmq5"
        self.has_keyed_children = package == "bullmq513"
        self.meta = [] if self.is_bull else ["opts.maxLenEvents", 10_000]
        if not self.has_debounce:
            self.meta += ["version", self._call("version", MAIN)]

    def _name(self, queue):
        """Only Bull allows a colon in a queue's name."""
        return f"eu:{queue}" if self.is_bull and queue == PARTS else queue

    def _call(self, action, queue, **fields):
        return self.driver.program.ask(action, self.package, self.prefix, self._name(queue), **fields)

    def _base(self, queue):
        return f"{self.prefix}:{self._name(queue)}"

    def queue_id(self, queue):
        """Returns what an operator calls the queue."""
        short = queue if self._base(queue) == f"bull:{queue}" else self._base(queue)
        return f"{short}@bullmq" if self.broker else short

    def reset(self, scenario):
        self.prefix = scenario.prefix
        self.flows = []
        if self.driver.program.process.poll() is not None:
            # The library threw an error, which has failed the previous seed.
            self.driver.program = Program(self.driver.program.redis)
        self.redis("FLUSHALL")
        for queue in QUEUES if self.meta else ():
            self.redis("HSET", f"{self._base(queue)}:meta", *self.meta)
        for name in self._unrelated_hashes():
            self.redis("HSET", name, "version", "7", "name", "Ada")
        self.redis("RPUSH", "shop:orders:active", "1001")

    def _unrelated_hashes(self):
        return ["shop:orders:meta", "shop:orders:1001", f"{self._base(MAIN)}:settings", f"{self._base(PARTS)}:order:42:meta"]

    def lookalikes(self):
        """Returns the queues and job IDs that the application's own hashes could be taken for."""
        return [("shop:orders@bullmq" if self.broker else "shop:orders", "1001"), (self.queue_id(MAIN), "settings")]

    def unrelated_data(self):
        return [self.redis("LRANGE", "shop:orders:active", 0, -1), *(self.redis("HGETALL", name) for name in self._unrelated_hashes())]

    def custom_id(self, text):
        return text

    def _options(self, add):
        key = add.key and options_without_defaults(id=add.key, ttl=add.ttl, **dict.fromkeys(add.strategy, True))
        options = options_without_defaults(jobId=add.id, delay=add.is_delayed * HOUR, removeOnComplete=add.retention, removeOnFail=add.removes_failed)
        options |= {add.on_failure: True} if add.on_failure else {}
        return options | options_without_defaults(priority=add.priority, **{"debounce" if self.has_debounce else "deduplication": key})

    def _node(self, add):
        children = [self._node(child) for child in add.children]
        return {"name": "job", "queueName": add.queue, "data": {"label": add.payload}, "opts": self._options(add), "children": children}

    def add(self, add):
        """Returns the ID that each add of the tree received."""
        if add.is_schedule:
            ids = [self._schedule(add)]
        elif add.children:
            ids = self._call("flowIds", add.queue, tree=self._node(add))
            self.flows.append(add)
        else:
            ids = [self._call("send", add.queue, name="job", data={"label": add.payload}, options=self._options(add))]
        let_key_expire(add)
        return {node.label: job for node, job in zip(add.tree(), ids, strict=True)}

    def _schedule(self, add):
        template = {"name": add.label, "data": {"label": add.label}}
        if self.has_debounce:
            return self._call("send", add.queue, **template, options={"repeat": {"cron" if self.is_bull else "pattern": NOT_DUE}})
        return self._call("schedule", add.queue, id=f"nightly:{add.label}", repeat={"pattern": NOT_DUE}, template=template)

    def schedules(self):
        return {name for queue in QUEUES for name in self.redis("ZRANGE", f"{self._base(queue)}:repeat", 0, -1)}

    def spawn(self, queue, job, child):
        """Adds a child to an active job, which then waits for it. Returns None if the job is about to fail instead."""
        if self.redis("HGET", f"{self._base(queue)}:{job}", "defa") or self.redis("EXISTS", f"{self._base(queue)}:{job}:unsuccessful"):
            return None
        added = self._call("send", child.queue, name="job", data={"label": child.label}, options={"parent": {"id": job, "queue": self._base(queue)}})
        self._call("park", queue, id=job)
        return added

    def knows_parent(self, queue, job):
        return bool(self.redis("HGET", f"{self._base(queue)}:{job}", "parentKey"))

    def data(self, queue, job):
        return json.loads(self.redis("HGET", f"{self._base(queue)}:{job}", "data") or "{}")

    def state(self, queue, job):
        """Reads the lists directly, which is cheaper than asking the library."""
        base = self._base(queue)
        for name, state in (("wait", "waiting"), ("active", "active")):
            if job in self.redis("LRANGE", f"{base}:{name}", 0, -1):
                return state
        states = ("completed", "failed", "waiting-children", "delayed", "prioritized")
        return next((state for state in states if self.redis("ZSCORE", f"{base}:{state}", job) is not None), "unknown")

    def owner(self, queue, key):
        return self.redis("GET", f"{self._base(queue)}:de:{key}")

    def is_paused(self, queue):
        base = self._base(queue)
        return bool(self.redis("EXISTS", f"{base}:meta-paused") if self.is_bull else self.redis("HGET", f"{base}:meta", "paused"))

    def release(self, queue, key):
        self.redis("DEL", f"{self._base(queue)}:de:{key}")

    def promote(self, queue, job):
        self._call("promote", queue, id=job)

    def take(self, queue):
        # Asking the worker costs much more.
        has_jobs = self.redis("EXISTS", f"{self._base(queue)}:wait", f"{self._base(queue)}:prioritized")
        return self._call("take", queue) if has_jobs else None

    def finish(self, queue, job, fails):
        """Returns None if the job waits for its children instead, because BullMQ 5.13 cannot finish it before them."""
        if self.package == "bullmq513" and self.redis("EXISTS", f"{self._base(queue)}:{job}:dependencies"):
            self._call("park", queue, id=job)
            return None
        state = self._call("finish", queue, id=job, fails=fails)
        # Redis orders the jobs that finish in one millisecond by their IDs, which changes the job that `removeOnComplete: 1` keeps.
        time.sleep(0.001)
        return state

    def disconnect_worker(self):
        self._call("reconnect", MAIN)


class OnBroker:
    """bunqueue or Onceover. Their job IDs span queues and outlive them, so each run has its own names."""

    retentions = (True,)
    has_flows = has_keyed_parents = has_keyed_children = True
    has_spawning = False

    def __init__(self, driver):
        self.driver = driver
        self.broker = getattr(driver, "broker", None)
        self.is_bunqueue_server = not self.broker
        self.runs = itertools.count()
        self.run = None
        self.flows = []
        self.strategies = ("replace", "extend", *(["keepLastIfActive"] if self.broker else []))

    def reset(self, _scenario):
        self.driver.clear()
        self.run = next(self.runs)
        self.flows = []
        # bunqueue's rate limit applies to each connection.
        self.disconnect_worker()

    def disconnect_worker(self):
        # A job stays active only if its lock has been renewed.
        for job, token in self.driver.locks.items():
            self._call("JobHeartbeat", id=job, token=token)
        self.driver.wire.close()
        self.driver.wire = Wire(self.driver.port)
        self._call("Auth", token=TOKEN)

    def _call(self, command, **fields):
        # bunqueue orders the jobs of one millisecond by their random IDs.
        if command in ("PUSH", "PUSHF", "ACK", "FAIL") and self.is_bunqueue_server:
            time.sleep(0.002)
        return self.driver.wire.call(command, **fields)

    def queue_id(self, queue):
        return f"{queue}-{self.run}"

    def custom_id(self, text):
        return text and f"{text}-{self.run}"

    def unrelated_data(self):
        """These servers store only queues."""
        return []

    def _input(self, add):
        dedup = add.key and options_without_defaults(ttl=add.ttl, **dict.fromkeys(add.strategy, True))
        return options_without_defaults(name="job", data={"label": add.payload}, maxAttempts=1, durable=True, priority=add.priority, dedup=dedup,
                                        uniqueKey=add.key, delay=add.is_delayed * HOUR, removeOnComplete=add.retention,
                                        removeOnFail=add.removes_failed)

    def _flow_id(self, add):
        return self.custom_id(add.id or add.label)

    def _flow(self, add, parent=None):
        job = self._input(add)
        if parent:
            job["data"] |= {"__parentId": self._flow_id(parent), "__parentQueue": self.queue_id(parent.queue)}
            job |= {"parentId": self._flow_id(parent)} | ({add.on_failure: True} if add.on_failure else {})
        if children := [self._flow_id(child) for child in add.children]:
            job["data"]["__childrenIds"] = children
            job |= {"dependsOn": children, "childrenIds": children}
        below = [job for child in add.children for job in self._flow(child, add)]
        return [*below, {"id": self._flow_id(add), "queue": self.queue_id(add.queue), "input": job}]

    def add(self, add):
        queue = self.queue_id(add.queue)
        if add.is_schedule:
            response = self._call("Cron", name=self.custom_id(add.label), queue=queue, jobName=add.label, data={"label": add.label}, schedule=NOT_DUE)
            assert response["ok"], response
            return {add.label: None}
        # A bunqueue server lets a later add take the ID of a flow's job, and then has two jobs with that ID.
        may_collide = self.is_bunqueue_server and any(job.id and job.label not in job.id for job in add.tree())
        if add.children and not may_collide and self._call("PUSHF", jobs=self._flow(add))["ok"]:
            self.flows.append(add)
            return {job.label: self._flow_id(job) for job in add.tree()}
        # A flow cannot have a key or an ID that is in use, so such a parent depends on jobs that were added before it.
        assert not add.children or any(job.key or job.id for job in add.tree()), f"the server refused the flow {add}"
        ids = {label: job for child in add.children for label, job in self.add(child).items()}
        dependencies = list(dict.fromkeys(ids[child.label] for child in add.children if ids[child.label]))
        options = options_without_defaults(jobId=self.custom_id(add.id), dependsOn=dependencies)
        ids[add.label] = self._call("PUSH", queue=queue, **self._input(add), **options).get("id")
        let_key_expire(add)
        return ids

    def schedules(self):
        return {schedule["name"] for schedule in self._call("CronList")["crons"]}

    def knows_parent(self, queue, job):
        return "__parentId" in self.data(queue, job)

    def data(self, _queue, job):
        return (self._call("GetJob", id=job).get("job") or {}).get("data", {})

    def state(self, queue, job):
        return self.driver.state(queue, job)

    def owner(self, queue, key):
        return self.driver.owner(self.queue_id(queue), key)

    def is_paused(self, queue):
        return self._call("IsPaused", queue=self.queue_id(queue))["paused"]

    def release(self, queue, key):
        self.driver.release(self.queue_id(queue), key)

    def promote(self, queue, job):
        self.driver.promote(queue, job)

    def take(self, queue):
        pulled = self._call("PULL", queue=self.queue_id(queue), owner="driver", lockTtl=HOUR)
        if not pulled.get("job"):
            return None
        self.driver.locks[pulled["job"]["id"]] = pulled["token"]
        return pulled["job"]["id"]

    def finish(self, _queue, job, fails):
        token = self.driver.locks.pop(job)
        response = self._call("FAIL", id=job, token=token, error="no stock") if fails else self._call("ACK", id=job, token=token, result="done")
        assert response["ok"], response
        return "failed" if fails else "completed"
