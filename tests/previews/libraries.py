"""Runs the steps of a scenario with each real library or server, without using the code under test."""
import itertools
import json
import time

from conformance.drivers import HOUR, TOKEN
from kit.wire import Wire
from previews.scenario import EXPIRED, QUEUES


def options_without_defaults(**options):
    return {name: value for name, value in options.items() if value}


def let_key_expire(add):
    if add.ttl == EXPIRED:
        time.sleep(0.004)


class OnRedis:
    """BullMQ or Bull."""

    retentions = (True, 1)
    secret = "REDISCLI_AUTH"

    def __init__(self, driver):
        self.driver, self.redis = driver, driver.redis
        self.is_bull = driver.package == "bull4"
        self.strategies = () if self.is_bull else ("replace", "extend", "keepLastIfActive")
        self.has_flows = not self.is_bull
        # BullMQ 6 refuses a key on a parent.
        self.has_keyed_parents = driver.package == "bullmq5"

    def _call(self, action, queue, **fields):
        return self.driver.program.ask(action, self.driver.package, "bull", queue, **fields)

    def reset(self):
        self.redis("FLUSHALL")
        for queue in () if self.is_bull else QUEUES:
            self.redis("HSET", f"bull:{queue}:meta", "version", self._call("version", queue))

    def name(self, text):
        """Returns the name under which a queue or a job ID of the scenario is stored."""
        return text

    def _options(self, add):
        key = add.key and options_without_defaults(id=add.key, ttl=add.ttl, **dict.fromkeys(add.strategy, True))
        options = options_without_defaults(jobId=add.id, delay=add.is_delayed * HOUR, removeOnComplete=add.retention, removeOnFail=add.removes_failed)
        options |= {add.on_failure: True} if add.on_failure else {}
        return options | options_without_defaults(**{"debounce" if self.is_bull else "deduplication": key})

    def _node(self, add, is_root):
        options = self._options(add) | ({} if is_root else {"jobId": add.label})
        children = [self._node(child, False) for child in add.children]
        return {"name": "job", "queueName": add.queue, "data": {"label": add.label}, "opts": options, "children": children}

    def add(self, add):
        """Returns the ID that each add of the tree received."""
        if add.children:
            ids = {child.label: child.label for child in add.tree()} | {add.label: self._call("flow", add.queue, tree=self._node(add, True))}
        else:
            ids = {add.label: self._call("send", add.queue, data={"label": add.label}, options=self._options(add))}
        let_key_expire(add)
        return ids

    def label(self, queue, job):
        return json.loads(self.redis("HGET", f"bull:{queue}:{job}", "data") or "{}").get("label")

    def take(self, queue):
        return self.driver.take(queue)

    def finish(self, queue, job, fails):
        return self._call("finish", queue, id=job, fails=fails)


class OnBroker:
    """bunqueue or Onceover. Their job IDs span queues and outlive them, so each run has its own names."""

    retentions = (True,)
    secret = "AUTH_TOKENS"
    is_bull = False
    has_flows = has_keyed_parents = True

    def __init__(self, driver):
        self.driver, self.runs, self.run = driver, itertools.count(), None
        self.strategies = ("replace", "extend", *(["keepLastIfActive"] if hasattr(driver, "broker") else []))

    def reset(self):
        self.driver.clear()
        self.run = next(self.runs)
        # bunqueue's rate limit applies to each connection.
        self.driver.wire.close()
        self.driver.wire = Wire(self.driver.port)
        self._call("Auth", token=TOKEN)

    def _call(self, command, **fields):
        # bunqueue orders the jobs of one millisecond by their random IDs.
        if command in ("PUSH", "PUSHF"):
            time.sleep(0.002)
        return self.driver.wire.call(command, **fields)

    def name(self, text):
        return text and f"{text}-{self.run}"

    def _input(self, add):
        dedup = add.key and options_without_defaults(ttl=add.ttl, **dict.fromkeys(add.strategy, True))
        options = options_without_defaults(uniqueKey=add.key, dedup=dedup, delay=add.is_delayed * HOUR, removeOnComplete=add.retention)
        return options | options_without_defaults(name="job", data={"label": add.label}, maxAttempts=1, durable=True, removeOnFail=add.removes_failed)

    def _flow(self, add, parent=None):
        job, children = self._input(add), [self.name(child.label) for child in add.children]
        if parent:
            job["data"] |= {"__parentId": self.name(parent.label), "__parentQueue": self.name(parent.queue)}
            job |= {"parentId": self.name(parent.label)} | ({add.on_failure: True} if add.on_failure else {})
        if children:
            job["data"]["__childrenIds"] = children
            job |= {"dependsOn": children, "childrenIds": children}
        below = [job for child in add.children for job in self._flow(child, add)]
        return [*below, {"id": self.name(add.label), "queue": self.name(add.queue), "input": job}]

    def add(self, add):
        if add.children and not (add.key or add.id):
            assert (response := self._call("PUSHF", jobs=self._flow(add)))["ok"], response
            return {job.label: self.name(job.label) for job in add.tree()}
        # A flow cannot have a key, so such a parent depends on jobs that were added before it.
        ids = {label: job for child in add.children for label, job in self.add(child).items()}
        options = options_without_defaults(jobId=self.name(add.id), dependsOn=[ids[child.label] for child in add.children])
        ids[add.label] = self._call("PUSH", queue=self.name(add.queue), **self._input(add), **options).get("id")
        let_key_expire(add)
        return ids

    def label(self, _queue, job):
        return (self._call("GetJob", id=job).get("job") or {}).get("data", {}).get("label")

    def take(self, queue):
        pulled = self._call("PULL", queue=queue, owner="driver", lockTtl=HOUR)
        if not pulled.get("job"):
            return None
        self.driver.locks[pulled["job"]["id"]] = pulled["token"]
        return pulled["job"]["id"]

    def finish(self, queue, job, fails):
        time.sleep(0.002)
        (self.driver.fail if fails else self.driver.complete)(queue, job)
        return "failed" if fails else "completed"
