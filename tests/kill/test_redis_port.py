"""Kills the broker while BullMQ adds and completes jobs on its Redis port. KILL_SEED and KILL_ROUNDS work as in test_kill.py.

Every acknowledged change must survive. An unanswered script must have all of its effects or none, so the jobs, their states, their
deduplication keys and their events must agree with each other.
"""
import json
import os
import random
import subprocess
from pathlib import Path

from kit.assertions import same
from redis_server.client import RedisBroker, as_text

PREFIX = "bull:kill:"


def run_until_killed(broker, number, completions):
    """Kills the broker after this many jobs have completed, while more changes are in flight. Returns all acknowledged changes."""
    lines = []
    with subprocess.Popen(["node", Path(__file__).with_name("bullmq.js"), broker.redis_url, str(number)], stdout=subprocess.PIPE) as program:
        try:
            while completions:
                lines.append(program.stdout.readline())
                assert lines[-1], f"the program exited before the kill: {broker.tail()}"
                completions -= lines[-1].startswith(b'["completed"')
        finally:
            broker.kill()
        return [json.loads(line) for line in [*lines, *program.stdout]]


def pairs(flat):
    return dict(zip(flat[::2], flat[1::2], strict=True))


def verify(client, acknowledged):
    def read(command, names, *args):
        return dict(zip(names, as_text(client.pipeline([[command, PREFIX + name, *args] for name in names])), strict=True))

    names = [name.removeprefix(PREFIX) for name in as_text(client("KEYS", f"{PREFIX}*"))]
    jobs = {job: pairs(fields) for job, fields in read("HGETALL", [name for name in names if name.isdigit()]).items()}
    data = {job: json.loads(fields["data"]) for job, fields in jobs.items()}
    states = read("LRANGE", ["wait", "active"], 0, -1) | read("ZRANGE", ["completed"], 0, -1)
    completed = set(states["completed"])

    reached = {"added": set(jobs), "started": completed.union(states["active"]), "completed": completed}
    same([(change, job) for change, job, sent in acknowledged if job not in reached[change] or data.get(job) != sent], [])

    same(sorted(job for ids in states.values() for job in ids), sorted(jobs))
    same(states["wait"], sorted(states["wait"], key=int, reverse=True))
    same({job: json.loads(fields["returnvalue"]) for job, fields in jobs.items() if "returnvalue" in fields},
         {job: data[job]["key"] for job in completed})
    same({name.removesuffix(":lock") for name in names if name.endswith(":lock")}, set(states["active"]))

    keys = [name for name in names if name.startswith("de:")]
    owners, expirations = read("GET", keys), read("PEXPIRETIME", keys)
    same(sorted((key, owners[key], expirations[key] > 0) for key in keys),
         sorted((f"de:{sent['key']}", job, sent["hasTtl"]) for job, sent in data.items() if sent["hasTtl"] or job not in completed))

    events = [pairs(fields) for _, fields in as_text(client("XRANGE", f"{PREFIX}events", "-", "+"))]
    for name, ids in (("added", jobs), ("completed", completed)):
        same(sorted(event["jobId"] for event in events if event["event"] == name), sorted(ids))


def test_acknowledged_bullmq_changes_survive():
    seed = int(os.environ.get("KILL_SEED", random.randrange(1 << 32)))
    print(f"KILL_SEED={seed}")
    chance, acknowledged = random.Random(seed), []
    with RedisBroker() as broker:
        for number in range(int(os.environ.get("KILL_ROUNDS", "3"))):
            acknowledged += run_until_killed(broker, number, chance.randint(3, 20))
            with broker.start().client() as client:
                verify(client, acknowledged)
