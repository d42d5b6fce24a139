"""Checks the predictions and fixes of `onceoverd why` against real adds.

Each round builds a random state in a queue of its own. For each of its keys and job IDs, the test then asks `why`, really adds, runs the
printed command in a shell, and adds again. Every TTL and delay is an hour, so no result depends on time.

WHY_SEED and WHY_ROUNDS select other states.
"""
import itertools
import json
import os
import random
import subprocess

import pytest

from conformance.drivers import HOUR, TOKEN, BullMq, Bunqueue, Onceover
from kit.assertions import PATIENCE_S, same
from kit.broker import BARE_ENV, program

DEFAULT_SEED = "1"
SEED, ROUNDS, STEPS = os.environ.get("WHY_SEED", DEFAULT_SEED), int(os.environ.get("WHY_ROUNDS", 16)), 14
# Each is used both as a key and as a job ID. All but the first need quoting.
TEXTS = ["order-{}", "-it's {} $HOME `id`", "ä\n{}\u200b"]
UNFINISHED = {"waiting", "prioritized", "delayed", "active", "waiting-children"}


class Redis:
    """Builds states with BullMQ or Bull."""

    secret = "REDISCLI_AUTH"

    def __init__(self, driver):
        self.driver, self.package = driver, driver.package

    def call(self, action, queue, **fields):
        return self.driver.program.ask(action, self.package, "bull", queue, **fields)

    def add(self, queue, data, key=None, ttl=None, **options):
        if key:
            options["debounce" if self.package == "bull4" else "deduplication"] = {"id": key, **({"ttl": ttl} if ttl else {})}
        return self.call("send", queue, data=data, options=options)

    def data(self, queue, job):
        return json.loads(self.driver.redis("HGET", f"bull:{queue}:{job}", "data") or "null")

    def take(self, queue):
        return self.call("take", queue)

    def add_behind_failed_job(self, queue, text, as_key):
        # Bull has no flows, and BullMQ 6 allows no key on a parent. An existing job would get a child that it does not wait for.
        if self.package == "bull4" or self.data(queue, text) is not None:
            return
        options = {"deduplication": {"id": text}} if as_key and self.package == "bullmq5" else {"jobId": text}
        children = [{"name": "child", "queueName": f"{queue}-children"}]
        self.call("flow", queue, tree={"name": "parent", "queueName": queue, "opts": options, "children": children})
        if child := self.take(f"{queue}-children"):
            self.driver.fail(f"{queue}-children", child)

    def damage(self, chance, queue, text):
        """Does what eviction, a cleanup script or a known bug in the library does."""
        redis, base = self.driver.redis, f"bull:{queue}"
        job = chance.choice([text, self.driver.owner(queue, text)])
        damage = chance.choice(["delete", "unlist", *["persist"] * 3 * (redis("PTTL", f"{base}:de:{text}") > 0)])
        if damage == "persist":
            redis("PERSIST", f"{base}:de:{text}")
        elif job:
            for name in ("wait", "active"):
                redis("LREM", f"{base}:{name}", "0", job)
            for name in ("delayed", "completed", "failed", "waiting-children"):
                redis("ZREM", f"{base}:{name}", job)
            redis("DEL", f"{base}:{job}:lock", *([f"{base}:{job}"] if damage == "delete" else []))


class Protocol:
    """Builds states on bunqueue or Onceover, whose job IDs span queues."""

    secret = "AUTH_TOKENS"

    def __init__(self, driver):
        self.driver = driver

    def add(self, queue, data, **options):
        return self.driver.add(queue, data=data, **options)

    def data(self, _queue, job):
        return (self.driver.wire.call("GetJob", id=job).get("job") or {}).get("data")

    def take(self, queue):
        pulled = self.driver.wire.call("PULL", queue=queue, owner="driver", lockTtl=HOUR)
        if not pulled.get("job"):
            return None
        self.driver.locks[pulled["job"]["id"]] = pulled["token"]
        return pulled["job"]["id"]

    def add_behind_failed_job(self, queue, text, as_key):
        failed = self.driver.add_in_state(f"{queue}-children", "active")
        self.add(queue, {}, dependsOn=[failed], **{"key" if as_key else "jobId": text})
        self.driver.fail(f"{queue}-children", failed)

    def damage(self, _chance, queue, text):
        """These servers keep their data consistent, so this only takes the ID in another queue."""
        self.add(f"{queue}-other", {}, jobId=text)


# For each server: the class that builds states, and the driver with its arguments.
SERVERS = {
    "bullmq5": (Redis, BullMq, "bullmq5"),
    "bullmq6": (Redis, BullMq, "bullmq6"),
    "bull4": (Redis, BullMq, "bull4"),
    "bunqueue": (Protocol, Bunqueue),
    "onceover": (Protocol, Onceover),
}
# The answers that the default seed must produce, as (kind, owner state, stuck), each with a round that has it.
REDIS_CAUSES = {
    ("job-id", "completed", False): 4, ("job-id", "in-no-list", False): 0,
    ("key", "completed", True): 6, ("key", "completed", False): 0,
}
PROTOCOL_CAUSES = {("key", "waiting", False): 0, ("job-id", "delayed", False): 0, ("key", "waiting-children", True): 9}
REQUIRED_CAUSES = {
    "bullmq5": REDIS_CAUSES | {("job-id", "failed", True): 0, ("key", "gone", True): 13, ("key", "waiting-children", True): 9},
    "bullmq6": REDIS_CAUSES | {("job-id", "failed", True): 0, ("key", "gone", False): 13},
    "bull4": REDIS_CAUSES | {("job-id", "failed", False): 0, ("key", "gone", True): 13},
    "bunqueue": PROTOCOL_CAUSES,
    "onceover": PROTOCOL_CAUSES | {("key", "completed", False): 0, ("key", "gone", False): 15},
}


def build(server, chance, queue, texts):
    server.add(queue, {}, delay=HOUR)
    for _ in range(STEPS):
        step, text = chance.choices(["add", "finish", "take", "release", "flow"], [10, 9, 1, 1, 1])[0], chance.choice(texts)
        if step == "add":
            options = chance.choice([{"key": text}, {"key": text, "ttl": HOUR}, {"jobId": text}, {"jobId": text, "key": chance.choice(texts)}])
            extra = chance.choice([{}, {}, {}, {"delay": HOUR}, {"removeOnComplete": True, "removeOnFail": True}])
            server.add(queue, {}, **options, **extra)
        elif step == "release":
            server.driver.release(queue, text)
        elif step == "flow":
            server.add_behind_failed_job(queue, text, chance.random() < 0.7)
        elif (job := server.take(queue)) and step == "finish":
            chance.choice([server.driver.complete, server.driver.fail])(queue, job)
    for text in texts:
        if chance.random() < 0.6:
            server.damage(chance, queue, text)


class Trial:
    """Asks about one server and checks the answers."""

    def __init__(self, server):
        self.server, self.seen, self.numbers = server, set(), itertools.count()

    def run(self, command, **more):
        env = {**BARE_ENV, "PATH": os.path.dirname(program()) + os.pathsep + os.environ["PATH"], self.server.secret: TOKEN}
        done = subprocess.run(command, env=env, capture_output=True, text=True, timeout=PATIENCE_S, **more)
        assert done.returncode == 0, f"{command} exited with {done.returncode}: {done.stderr}"
        assert TOKEN not in done.stdout + done.stderr, f"{command} printed the password"
        return done.stdout

    def creates_job(self, queue, kind, text):
        data = {"probe": next(self.numbers)}
        return self.server.data(queue, self.server.add(queue, data, **{"key" if kind == "key" else "jobId": text})) == data

    def ask(self, queue, text):
        return json.loads(self.run([program(), "why", self.server.driver.address(), "--queue", queue, "--json", "--", text]))

    def check(self, queue, text):
        why = self.ask(queue, text)
        answers = {answer["kind"]: answer for answer in (why, why["also"]) if answer and answer["kind"]}
        blocked = {kind: answer for kind, answer in answers.items() if answer["blocked"]}
        self.seen.update((kind, answer["ownerState"], answer["stuck"]) for kind, answer in answers.items())
        try:
            same(why["blocked"], bool(blocked))
            for kind in ("job-id", "key"):
                is_created = self.creates_job(queue, kind, text)
                if answers.get(kind, why)["certain"] or kind not in answers:
                    same((kind, is_created), (kind, kind not in blocked))
                elif is_created:
                    blocked.pop(kind, None)
                else:
                    # Only one library adds here, so an assumption may only be too cautious.
                    assert kind in blocked, "an add that was expected to free the key was blocked"
            # The fix for a key removes its owner if that also holds the text as its ID.
            if "key" in blocked and blocked["key"]["fixes"][0]["action"] == "remove" and blocked["key"]["owner"] == text:
                blocked.pop("job-id", None)
            # Removing a job can also release the key, so the key is fixed first.
            for kind in sorted(blocked, reverse=True):
                self.check_fix(queue, text, blocked[kind])
        except AssertionError as error:
            raise AssertionError(f"{error}; the answer was {why}") from None

    def check_fix(self, queue, text, answer):
        # A retry does not unblock the add, but the server must accept it.
        for fix in answer["fixes"]:
            if fix["action"].startswith("retry") and next(self.numbers) % 2:
                self.run(["bash", "-c", fix["command"]], input="y\n")
                # The other commands expect the state before the retry.
                why = self.ask(queue, text)
                answer = why if why["kind"] == answer["kind"] else why["also"]
        # The next add has only a key or only an ID, so it needs no more than the first fix.
        if not answer["fixes"] or answer["fixes"][0]["action"].startswith("retry"):
            assert answer["kind"] == "job-id" and answer["ownerState"] in UNFINISHED, "no fix is offered"
            assert "cannot be removed" in answer["explanation"], "no reason is given for the lack of a fix"
            return
        self.run(["bash", "-c", answer["fixes"][0]["command"]], input="y\n")
        assert self.creates_job(queue, answer["kind"], text), f"the {answer['kind']} still blocks adds after the fix"


@pytest.mark.parametrize("number", range(ROUNDS), ids="round{}".format)
@pytest.mark.parametrize("name", SERVERS)
def test_predictions(running, name, number):
    builder, *driver = SERVERS[name]
    server = builder(running(*driver))
    server.driver.clear()
    trial, queue, texts = Trial(server), f"why{number}", [text.format(number) for text in TEXTS]
    build(server, random.Random(f"{SEED}/{number}"), queue, texts)
    for text in texts:
        trial.check(queue, text)
    if SEED == DEFAULT_SEED:
        missing = {cause for cause, in_round in REQUIRED_CAUSES[name].items() if in_round == number} - trial.seen
        assert not missing, f"no answer had the causes {missing}. If you changed `build`, update REQUIRED_CAUSES."
