"""A seeded property test: whatever happens between a preview and its confirmation, only the unchanged targets of the plan are changed."""
import random

import pytest

from conformance.driver_bull import Bull
from conformance.drivers import BullMq, Bunqueue, Onceover
from conformance.networks import BullMqCluster
from conformance.session import Session
from kit.assertions import same
from kit.prompt import Prompt
from kit.proxy import Proxy

# "local" is the UI of the broker itself, which does not use a connection.
SERVERS = {"bullmq6": (BullMq, "bullmq6"), "cluster": (BullMqCluster, "bullmq5"), "bull4": (Bull, "bull4"), "bunqueue": (Bunqueue,),
           "onceover": (Onceover,), "local": (Onceover,)}
# Each action with the states that it selects, and the state that it leaves.
ACTIONS = [
    ("retry", ["failed"], "waiting"), ("promote", ["delayed"], "waiting"),
    *(("remove", [state], None) for state in ("waiting", "delayed", "failed")),
    *(("clean", [state], None) for state in ("waiting", "delayed", "failed", "completed")),
    ("drain", ["waiting", "delayed"], None), ("obliterate", ["waiting", "delayed", "failed", "completed", "active"], None),
]


def is_offered(server, front_end, action, states):
    if action in ("drain", "obliterate") or server == "local":
        return (server, front_end) == ("local", "ui")
    return (server, action) != ("bunqueue", "clean") or states[0] in ("failed", "completed")


class World:
    """A queue with jobs in every state, of which every second one has a key, and a queue that no action selects."""

    def __init__(self, driver, queue, seed):
        self.driver, self.queue, self.random, self.jobs, self.keys = driver, queue, random.Random(seed), [], {}
        self.bystander = driver.add(f"{queue}-other", key="key-0")
        for state in ("completed", "failed", "active", "delayed", "waiting"):
            for _ in range(3):
                self.add(state)

    def add(self, state):
        key = None if len(self.jobs) % 2 else f"key-{len(self.jobs)}"
        self.jobs.append(self.driver.add_in_state(self.queue, state, key=key, data={"n": len(self.jobs)}))
        self.keys[self.jobs[-1]] = key

    def in_state(self, state):
        return [job for job in self.jobs if self.driver.state(self.queue, job) == state]

    def change_at_random(self):
        """Moves jobs into and out of every state."""
        steps = ["add", "delay", "promote", "complete", "fail", "take", "finish", "release"]
        for step in self.random.sample(steps, 6):
            if step in ("add", "delay"):
                self.add("waiting" if step == "add" else "delayed")
            elif step == "promote":
                self.driver.promote(self.queue, self.random.choice(self.in_state("delayed")))
            elif step == "finish":
                self.driver.complete(self.queue, self.random.choice(self.in_state("active")))
            elif step == "release":
                self.driver.release(self.queue, self.random.choice([key for key in self.keys.values() if key]))
            else:
                job = self.driver.take(self.queue)
                if step != "take":
                    getattr(self.driver, step)(self.queue, job)

    def dump(self):
        """Returns the state and payload of every job, and the owner of every key."""
        states = {job: self.driver.state(self.queue, job) for job in self.jobs}
        jobs = {job: (state, state and self.driver.data(self.queue, job)) for job, state in states.items()}
        other = f"{self.queue}-other"
        same((self.driver.state(other, self.bystander), self.driver.owner(other, "key-0")), ("waiting", self.bystander))
        return jobs, {key: self.driver.owner(self.queue, key) for key in self.keys.values() if key}


@pytest.fixture
def session(server, running, broker):
    driver = running(*SERVERS[server])
    driver.clear()
    with Proxy(driver.port, announced=driver.announced) as proxy:
        t = Session(driver.broker if server == "local" else broker, driver, proxy, driver.queue_template.format("plans"))
        yield t
    driver.verify()


def preview_in_ui(t, action, states):
    """Returns the number of planned jobs, and a function that confirms the plan."""
    jobs = {"by": "matching", "queue": t.queue, "state": states[0] if len(states) == 1 else None, "filter": "", "exactly": None}
    if action == "clean":
        request = {"queue": t.queue, "state": states[0], "olderThanMs": 0}
        preview = t.rpc("cleanPreview", **request)
        return preview["matching"], lambda: t.rpc("cleanQueue", **request, plan=preview["plan"])
    preview = t.rpc("jobsPreview", action=action, jobs=jobs)
    kind, fields = (f"{action}Queue", {"queue": t.queue}) if len(states) > 1 else ("bulkJobs", {"action": action, "jobs": jobs})
    return preview["possible"], lambda: t.rpc(kind, **fields, plan=preview["plan"])


def preview_in_cli(t, action, states):
    prompt = Prompt(*t.command(action, "--state", states[0], *([] if action == "clean" else ["--all"]))[1:])
    assert prompt.is_open, prompt.preview
    return next(count for count in range(20) if f"{count} {states[0]} job" in prompt.preview), prompt.confirm


@pytest.mark.parametrize(("server", "front_end", "action", "states", "result"), [
    pytest.param(server, front_end, action, states, result, id=f"{server}-{front_end}-{action}-{states[0]}")
    for server in SERVERS for front_end in ("cli", "ui") for action, states, result in ACTIONS if is_offered(server, front_end, action, states)
])
def test_jobs(session, server, front_end, action, states, result):
    t = session
    world = World(t.server, t.queue, f"{server} {front_end} {action} {states}")
    if front_end == "ui" and server != "local":
        t.connect(allow_changes=True)
    planned = {job: seen for job, seen in world.dump()[0].items() if seen[0] in states}
    count, confirm = (preview_in_ui if front_end == "ui" else preview_in_cli)(t, action, states)
    same(count, len(planned))
    world.change_at_random()
    jobs, owners = world.dump()
    confirm()
    applied = {job for job, seen in planned.items() if jobs[job] == seen}
    jobs_after, owners_after = world.dump()
    same(jobs_after, {job: (result, result and seen[1]) if job in applied else seen for job, seen in jobs.items()})
    same({key for key, owner in owners.items() if owners_after[key] != owner} - {world.keys[job] for job in applied}, set())


@pytest.mark.parametrize("server", SERVERS)
@pytest.mark.parametrize("seed", range(2))
def test_release(session, server, seed):
    t = session
    world = World(t.server, t.queue, f"{server} release {seed}")
    if server != "local":
        t.connect(allow_changes=True)
    jobs_before, planned = world.dump()
    refs = [t.key_ref(key) for key, owner in planned.items() if owner]
    preview = t.rpc("keysPreview", keys={"by": "refs", "keys": refs})
    prompts = [Prompt(*t.command("release", ref["key"])[1:]) for ref in refs[::2] if server != "local"]
    world.change_at_random()
    jobs, owners = world.dump()
    for prompt in prompts:
        prompt.confirm()
    t.rpc("releaseKeys", keys=preview["keys"][1::2] if prompts else preview["keys"], leaveOutActive=False)
    applied = {key for key, owner in planned.items() if owner and owners[key] == owner and jobs[owner] == jobs_before[owner]}
    assert applied
    same(world.dump(), (jobs, {key: None if key in applied else owner for key, owner in owners.items()}))


@pytest.mark.parametrize("server", ["bullmq6", "local"])
def test_plan_is_applied_once_and_only_as_previewed(session, server):
    t = session
    first, second = [t.server.add_in_state(t.queue, "delayed") for _ in range(2)]
    if server != "local":
        t.connect(allow_changes=True)
    name = (lambda job: job) if server == "local" else t.id
    plan = t.rpc("jobsPreview", action="promote", jobs={"by": "ids", "ids": [name(first)]})["plan"]
    for kind, job in (("removeJob", first), ("promoteJob", second)):
        same(t.refusal(kind, id=name(job), plan=plan), "refused")
    t.change("promoteJob", id=name(first), plan=plan)
    same(t.refusal("promoteJob", id=name(first), plan=plan), "refused")
    same([t.server.state(t.queue, job) for job in (first, second)], ["waiting", "delayed"])
