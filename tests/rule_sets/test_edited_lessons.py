"""Edits the lessons at random, and checks each lane and its answer against a real system. EDITED_LESSONS=200 checks more of them."""
import contextlib
import json
import os
import random
import subprocess
import time

import pytest

from kit.assertions import PATIENCE_S
from kit.broker import ROOT, Broker
from kit.file_clock import FileClock
from rule_sets.systems import HERE, BullMq, Bunqueue, common_options, dedup_options

BUN = os.path.join(ROOT, "tests/sdk/npm/node_modules/.bin/bun")
COUNT = int(os.environ.get("EDITED_LESSONS", "8"))
LESSONS = ["ttl-extend-replace", "search-as-you-type", "latest-settings-win", "ttl-extend-replace", "webhook-storm", "lost-reply"]
QUEUE = "lesson"


class BunqueueOnOnceover(Bunqueue):
    """Our broker with a stopped clock. The adds come from bunqueue's client."""

    rules = "onceover"

    def __init__(self, stack, folder):
        self.clock = FileClock(folder / "clock", int(time.time() * 1000))
        broker = stack.enter_context(Broker(env=self.clock.env))
        self.wire = stack.enter_context(broker.connect())
        command = [BUN, os.path.join(HERE, "bunqueue.ts"), str(broker.port)]
        self.client = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        stack.callback(self.client.wait, PATIENCE_S)
        stack.callback(self.client.stdin.close)

    def advance(self, ms):
        self.clock.set(self.clock.now_ms + ms)

    def add(self, lane, queue, key, data):
        if lane["strategy"] == "keepLast":
            # The client cannot send this option.
            return super().add(lane, queue, key, data)
        options = common_options(lane, key)
        if (dedup := dedup_options(lane, 1)) is not None:
            options["deduplication"] = {"id": key, **dedup}
        print(json.dumps({"queue": queue, "data": data, "options": options}), file=self.client.stdin, flush=True)
        return json.loads(self.client.stdout.readline())


def random_edits(chance):
    """Uses the UI's grid of 100ms, on which an add often coincides with the end of a TTL, a delay or a run."""
    tenths = {"move": (0, 50), "insert": (0, 50), "delete": (0, 0), "ttl": (1, 30), "delay": (0, 15), "runTime": (1, 20)}
    kinds = [*chance.choices(list(tenths), [3, 3, 1, 1, 2, 1], k=7), "insert"]
    return [{"kind": kind, "step": chance.randrange(100), "ms": 100 * chance.randint(*tenths[kind])} for kind in kinds]


def real_runs(system, scenario, spec):
    """Plays the adds with one worker. Returns the time and payload of each run, and the times of the rejected adds."""
    system.reset([QUEUE])
    times = {step["atMs"] + delay for step in scenario["script"] for delay in (0, spec["delayMs"])}
    runs, rejected, now, job = [], [], 0, None

    def work():
        nonlocal job
        if job and now == runs[-1][0] + scenario["worker"]["durationMs"]:
            system.finish(QUEUE, job, fails=False)
            job = None
            # A deferred add starts its delay now.
            times.add(now + spec["delayMs"])
        if not job and (job := system.pull(QUEUE)):
            runs.append((now, job["data"]))
            times.add(now + scenario["worker"]["durationMs"])

    while times:
        system.advance(min(times) - now)
        now = min(times)
        work()
        for step in scenario["script"]:
            if step["atMs"] == now:
                data = {"v": step["act"]["v"], "isLast": step is scenario["script"][-1]}
                if "error" in system.add(spec, QUEUE, scenario["key"], data):
                    rejected.append(now)
                work()
        times.remove(now)
    return runs, rejected


@pytest.mark.parametrize("rules", ["bullmq", "onceover"])
def test_edited_lessons_match_the_system(broker, tmp_path, rules):
    lessons = {lesson["id"]: lesson for lesson in broker.rpc({"type": "scenarios", "rules": rules})["scenarios"]}
    cases = [(lessons[LESSONS[seed % len(LESSONS)]], random_edits(random.Random(seed))) for seed in range(COUNT)]
    edited = subprocess.run([BUN, os.path.join(HERE, "edit.ts")], input=json.dumps(cases), stdout=subprocess.PIPE, text=True, check=True)
    with contextlib.ExitStack() as stack:
        system = BullMq(stack, "bullmq6") if rules == "bullmq" else BunqueueOnOnceover(stack, tmp_path)
        for seed, scenario in enumerate(json.loads(edited.stdout)):
            run = broker.rpc({"type": "playground", "act": {"do": "show", "scenario": scenario, "finishesJobs": True}})["run"]
            for lane in run["lanes"]:
                runs, rejected = real_runs(system, scenario, lane["spec"])
                context = f"seed {seed}: {lane['spec']}, {scenario['worker']}, {[(add['t'], add['v']) for add in lane['adds']]}"
                predicted = sorted((span["from"], job["v"]) for job in lane["jobs"] for span in job["spans"] if span["state"] == "active")
                assert predicted == [(at, data["v"]) for at, data in runs], context
                assert [add["t"] for add in lane["adds"] if add["chip"] == "rejected"] == rejected, context
                assert (", ran" in lane["caption"]) == any(data["isLast"] for _, data in runs), f"{lane['caption']} {context}"
