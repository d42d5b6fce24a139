"""Changes in paused BullMQ queues, for every combination of the versions that pause, add to, open and resume them."""
import itertools

import pytest

from attach.servers import rows
from kit.assertions import same

VERSIONS = ("bullmq5", "bullmq6")
HOUR = 3_600_000
OPTIONS = ({}, {"priority": 3}, {"lifo": True})
CASES = [
    pytest.param(case, number % 4 < 2, id="paused-by-{}-with-{}-added-by-{}-opened-by-{}".format(*case))
    for number, case in enumerate(itertools.product(VERSIONS, (0, 2), (None, *VERSIONS), VERSIONS))
]


class PausedQueue:
    """A paused queue with failed, delayed and prioritized jobs."""

    def __init__(self, redis, bullmq, pauser, waiting, adder, opener):
        self.redis, self.bullmq, self.opener = redis, bullmq, opener
        self.name = f"paused-by-{pauser}-with-{waiting}-added-by-{adder}-opened-by-{opener}"
        self.prefix = f"bull:{self.name}:"
        for options in OPTIONS:
            job = self.do(pauser, "send", options=options)
            same(self.do(pauser, "take"), job)
            self.do(pauser, "fail", id=job)
        self.models = {self.do(pauser, "send", options=options): options for options in ({"delay": HOUR}, {"delay": HOUR, "priority": 2})}
        self.models.update({str(number): options for number, options in enumerate(OPTIONS, 1)})
        self.removable = self.do(pauser, "send", options={"priority": 3})
        for _ in range(waiting):
            self.removable = self.do(pauser, "send")
        self.do(pauser, "pause")
        for _ in range(2 if adder else 0):
            self.do(adder, "send")
        for version in VERSIONS:
            self.do(version, "open")
        redis("HSET", f"{self.prefix}meta", "version", self.do(opener, "version"))

    def do(self, version, action, **arguments):
        return self.bullmq.ask(action, version, "bull", self.name, **arguments)

    def onceoverd(self, command, *words):
        return rows(command, self.redis.url, "--queue", self.name, *words, "--yes")

    def safe_version(self):
        """Returns the version whose own methods put jobs beside those that already wait."""
        if self.redis("EXISTS", f"{self.prefix}paused"):
            return "bullmq5"
        return "bullmq6" if self.redis("EXISTS", f"{self.prefix}wait") else self.opener

    def ready(self):
        lists = [self.redis("LRANGE", f"{self.prefix}{name}", 0, -1) for name in ("wait", "paused")]
        return {*lists[0], *lists[1], *self.redis("ZRANGE", f"{self.prefix}prioritized", 0, -1)}

    def lost_on_resume(self, version):
        """Returns the ready jobs that a resume would drop. BullMQ 5 drops some by itself if both versions added to the queue."""
        saved, before = self.redis.saved(self.prefix), self.ready()
        self.do(version, "resume")
        same(self.redis("EXISTS", f"{self.prefix}paused"), 0)
        lost = before - self.ready()
        self.redis.restore(self.prefix, saved)
        return lost


def compare(queue, replay_first):
    """Makes every kind of change with Onceover, then the same changes with BullMQ from the same start."""
    redis, version, start = queue.redis, queue.safe_version(), queue.redis.saved(queue.prefix)
    lost_anyway = {resumer: queue.lost_on_resume(resumer) for resumer in VERSIONS}
    replays = [("replay", job) for job in queue.models]
    others = [("retry", "--all"), ("promote", "--all")]
    calls = []
    for command, job in [*(replays + others if replay_first else others + replays), ("remove", queue.removable)]:
        done = queue.onceoverd(command, job)
        calls += [("send", {"options": queue.models[job]})] if command == "replay" else [(command, {"id": row["id"]}) for row in done]
    # Promoting after the replays also promotes the two delayed copies.
    same(len(calls), 13 if replay_first else 11)
    ours = redis.meaning(queue.prefix)
    for resumer in VERSIONS:
        lost = queue.lost_on_resume(resumer) - lost_anyway[resumer]
        assert not lost, f"{queue.name}: a resume by {resumer} loses jobs {sorted(lost)}"
    redis.restore(queue.prefix, start)
    for action, arguments in calls:
        queue.do(version, action, **arguments)
    theirs = redis.meaning(queue.prefix)
    differing = {name: (ours.get(name), theirs.get(name)) for name in {*ours, *theirs} if ours.get(name) != theirs.get(name)}
    assert not differing, f"{queue.name} differs from {version}: {differing}"


@pytest.mark.parametrize("case, replay_first", CASES)
def test_matrix(shared_bullmq, case, replay_first):
    """retry, promote, replay and remove leave what BullMQ leaves, and no resume loses a job because of them"""
    compare(PausedQueue(shared_bullmq.redis, shared_bullmq, *case), replay_first)


def test_replay_takes_its_number_atomically(redis, bullmq):
    """a replay takes its job number inside its script, so a concurrent add cannot appear to skip one"""
    job = bullmq.ask("send", "bullmq6", "bull", "numbers")
    redis("CONFIG", "SET", "slowlog-log-slower-than", 0)
    rows("replay", redis.url, "--queue", "numbers", job, "--yes")
    commands = [entry[3][0].upper() for entry in redis("SLOWLOG", "GET", 128)]
    # The log has the commands of a script just before the script itself, newest first.
    assert "TIME" not in commands[commands.index("EVAL"):commands.index("INCR")], commands
