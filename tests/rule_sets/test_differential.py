"""Checks the playground's rule sets against real BullMQ 5, BullMQ 6 and bunqueue. RULE_SET_SEEDS=1-100 plays other seeds.

Each seed plays a random script of adds, pulls, completions and failures with every strategy that the system has, once in a
playground lane and once on the real system. Both must return the same job for each add, deliver the same payload for each pull,
and leave the same unfinished jobs. All clocks are simulated, so delays and TTLs expire at exact times on any machine.
"""
import contextlib
import json
import os
import random

import pytest

from rule_sets.systems import BullMq, BullMqOnOnceover, Bunqueue

DEFAULT_SEEDS, STEPS = [1, 3], 45
LANES_MAX = 3
QUEUES = ["first", "second"]
UNFINISHED = ["delayed", "waiting", "active"]
SYSTEMS = {
    "bullmq5": lambda stack: BullMq(stack, "bullmq5"),
    "bullmq6": lambda stack: BullMq(stack, "bullmq6"),
    "bullmq5-onceover": lambda stack: BullMqOnOnceover(stack, "bullmq5"),
    "bunqueue": Bunqueue,
}
# The decisions that the default seeds must include, so that the test cannot pass on trivial scripts.
COVERED = {"created", "created.freed", "created.twin", "existing.key", "existing.job_id", "extended", "replaced"}
COVERED_BY_RULES = {"bullmq": {"next.held", "rejected.invalid"}, "bunqueue": {"moved", "rejected.extend", "existing.elsewhere", "created.again"}}


def random_script(chance):
    """Returns steps at distinct multiples of 10ms. Every add has its own payload version, which identifies its job."""
    script, at_ms = [], 0
    failures = chance.choice([1, 3, 8])
    for v in range(1, STEPS + 1):
        at_ms += chance.choice([10, 50, 100, 200, 400, 1_100])
        what = chance.choices(["add", "pickUp", "complete", "fail"], [9, 7, 3, failures])[0]
        # BullMQ rejects the last two keys as job IDs.
        key, queue = chance.choices(["a", "b", "42", "a:b"], [30, 5, 1, 1])[0], chance.choices(QUEUES, [6, 1])[0]
        script.append({"atMs": at_ms, "act": {"do": "add", "v": v, "key": key, "queue": queue} if what == "add" else {"do": "work", "what": what}})
    return script


def random_lane(chance, rules, strategy):
    """Returns a lane whose delay never ends at the same time as a backoff, because the order of such jobs is unspecified."""
    ttls = [chance.choice([505, 1_505, 3_005])] * 7 + [0]
    choices = {"none": [None], "jobId": [None], "plain": [None], "replace": [*ttls, *[None] * 4], "keepLast": [*ttls, *[None] * 8]}
    return {
        "rules": rules, "strategy": strategy, "ttlMs": chance.choice(choices.get(strategy, ttls)),
        "delayMs": chance.choice([0, 0, 253, 903]), "removeWhenFinished": chance.random() < 0.3,
    }


def simulate(broker, lanes, script):
    """Plays the script in the playground and returns its lanes."""
    worker = {"auto": False, "durationMs": 100, "leaseMs": 600_000}
    scenario = {"id": "random", "title": "Random", "queue": QUEUES[0], "key": "a", "lanes": lanes, "worker": worker}
    act = {"do": "show", "scenario": scenario | {"script": script, "lengthMs": script[-1]["atMs"]}}
    return broker.rpc({"type": "playground", "act": act})["run"]["lanes"]


def predicted(lane, script):
    """Returns a lane's events by time, and the states of its unfinished jobs by payload version."""
    events, steps = {}, {step["atMs"]: step["act"] for step in script}
    for add in (add for add in lane["adds"] if not add["follows"]):
        # Job IDs can be reused, and can exist in several queues.
        jobs = [job for job in lane["jobs"] if job["id"] == add["job"] and job["spans"][0]["from"] <= add["t"]]
        if lane["spec"]["rules"] == "bullmq":
            jobs = [job for job in jobs if job["queue"] == steps[add["t"]]["queue"]]
        events[add["t"]] = "rejected" if add["chip"] == "rejected" else f"returned v{jobs[-1]['v']}"
    for job in lane["jobs"]:
        events |= {span["from"]: f"pulled v{job['v']}" for span in job["spans"] if span["state"] == "active"}
    return events, {job["v"]: job["spans"][-1]["state"] for job in lane["jobs"] if not job["end"]}


def observed(system, spec, script):
    """Plays the script on a real system, and returns the same facts as `predicted`."""
    system.reset(QUEUES)
    events, versions, queues, active, now = {}, {}, {}, [], 0
    for step in script:
        system.advance(step["atMs"] - now)
        now, act = step["atMs"], step["act"]
        if act["do"] == "add":
            queue, job = act["queue"], system.add(spec, act["queue"], act["key"], {"v": act["v"]})
            if "error" in job:
                events[now] = "rejected"
                continue
            queues[queue] = True
            # A key with a TTL can return the ID of a job that was removed.
            if job.get("data"):
                versions[queue, job["id"]] = job["data"]["v"]
            events[now] = f"returned v{versions[queue, job['id']]}"
        elif act["what"] == "pickUp":
            # Like a lane's worker, try the queues in the order of their first accepted add.
            for queue in queues:
                if job := system.pull(queue):
                    active.append((queue, job))
                    events[now] = f"pulled v{job['data']['v']}"
                    break
        elif active:
            system.finish(*active.pop(0), fails=act["what"] == "fail")
    unfinished = {data["v"]: state for queue in QUEUES for state in UNFINISHED for data in system.jobs(queue, state)}
    for queue, job in active:
        system.finish(queue, job, fails=False)
    return events, unfinished


def find_mismatch(system, lane, script):
    """Describes the first difference between a lane and the real system, or returns None."""
    (expected, expected_jobs), (actual, actual_jobs) = predicted(lane, script), observed(system, lane["spec"], script)
    for index, step in enumerate(script):
        if (prediction := expected.get(step["atMs"])) != (result := actual.get(step["atMs"])):
            return f"the lane predicted {prediction!r}, but the result was {result!r} at the end of {json.dumps(script[:index + 1])}"
    return None if expected_jobs == actual_jobs else f"the lane has the unfinished jobs {expected_jobs}, but the system has {actual_jobs}"


def seed_groups():
    """Returns the seeds of each test: the default seeds together, or each seed of RULE_SET_SEEDS (`7` or `1-100`) alone."""
    if "RULE_SET_SEEDS" not in os.environ:
        return [pytest.param(DEFAULT_SEEDS, id="default")]
    first, _, last = os.environ["RULE_SET_SEEDS"].partition("-")
    return [pytest.param([seed], id=f"seed{seed}") for seed in range(int(first), int(last or first) + 1)]


@pytest.fixture(params=SYSTEMS)
def system(request):
    with contextlib.ExitStack() as stack:
        yield SYSTEMS[request.param](stack)


@pytest.mark.parametrize("seeds", seed_groups())
def test_lanes_predict_the_system(broker, system, seeds):
    """a lane with each strategy of a rule set predicts what the real system does"""
    offered = next(view for view in broker.rpc({"type": "scenarios"})["ruleSets"] if view["id"] == system.rules)["strategies"]
    # The default strategy is played without and with a TTL.
    strategies = [name for option in offered for name in (("plain", "ttl") if option["strategy"] == "plain" else (option["strategy"],))]
    # BullMQ 5 lacks this option, so it has a test of its own.
    strategies = [name for name in strategies if name != "reschedule"]
    decisions = set()
    for seed in seeds:
        chance = random.Random(seed)
        specs = [random_lane(chance, system.rules, strategy) for strategy in strategies]
        for start in range(0, len(specs), LANES_MAX):
            script = random_script(chance)
            for lane in simulate(broker, specs[start:start + LANES_MAX], script):
                decisions.update(add["decision"] for add in lane["adds"])
                mismatch = find_mismatch(system, lane, script)
                assert mismatch is None, f"seed {seed}, {lane['spec']}: {mismatch}"
    if seeds == DEFAULT_SEEDS:
        missing = (COVERED | COVERED_BY_RULES[system.rules]) - decisions
        assert not missing, f"no script led to {sorted(missing)}"


def test_reschedule(broker):
    """a lane with `reschedule` predicts what BullMQ 6 does"""
    rescheduled = 0
    with contextlib.ExitStack() as stack:
        system = BullMq(stack, "bullmq6")
        for seed in (1, 2, 3):
            chance = random.Random(seed)
            specs = [{"rules": "bullmq", "strategy": "reschedule", "ttlMs": ttl, "delayMs": delay, "removeWhenFinished": False}
                     for ttl, delay in [(None, 253), (1_505, 903), (None, 0)]]
            script = random_script(chance)
            for lane in simulate(broker, specs, script):
                rescheduled += sum("`reschedule` restarted" in add["why"] for add in lane["adds"])
                mismatch = find_mismatch(system, lane, script)
                assert mismatch is None, f"seed {seed}, {lane['spec']}: {mismatch}"
    assert rescheduled > 20
