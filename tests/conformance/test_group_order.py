"""The broker runs a group's jobs in the same order as a real bunqueue server."""
import contextlib
import random
import time

import pytest

from conformance.drivers import HOUR, Bunqueue, Onceover

# Each case mixes these commands with adds and completions.
CASES = {
    "delay": ["ChangeDelay", "MoveToDelayed", "Promote"],
    "backoff": ["FAIL"],
    "retry": ["Discard", "RetryDlq", "RetryCompleted"],
    "requeue": ["MoveToWait", "ChangePriority"],
}
# The state that a command needs, the job's state after it, and its fields.
COMMANDS = {
    "ACK": ("active", "completed", {}),
    "FAIL": ("active", "waiting", {"error": "down"}),
    "MoveToWait": ("active", "waiting", {}),
    "MoveToDelayed": ("active", "delayed", {"delay": HOUR}),
    "ChangeDelay": ("waiting", "delayed", {"delay": HOUR}),
    "ChangePriority": ("waiting", "waiting", {"priority": 1}),
    "Discard": ("waiting", "failed", {}),
    "Promote": ("delayed", "waiting", {}),
    "RetryDlq": ("failed", "waiting", {}),
    "RetryCompleted": ("completed", "waiting", {}),
}


@pytest.fixture(scope="module")
def wires():
    with contextlib.ExitStack() as stack:
        yield Bunqueue(stack).wire, Onceover(stack).wire


def deliveries(wire, queue, commands):
    """Sends a sequence of commands that depends only on the queue's name, and returns the delivered jobs."""
    chance, states, delivered = random.Random(queue), {}, []

    def pull():
        pulled = wire.call("PULL", queue=queue, owner="worker", lockTtl=HOUR)
        if not pulled.get("job"):
            return None
        delivered.append(pulled["job"]["id"])
        return {"id": pulled["job"]["id"], "token": pulled["token"]}

    for number in range(40):
        # Distinct due times show whether a server sorts by them.
        time.sleep(0.002)
        command = chance.choice(["PUSH", "PUSH", "PUSH", "ACK", *commands])
        if command == "PUSH":
            states[wire.call("PUSH", queue=queue, data={}, jobId=f"{queue}-{number}", groupId="g", maxAttempts=99, backoff=0)["id"]] = "waiting"
            continue
        before, after, fields = COMMANDS[command]
        if before == "active":
            target = pull()
        else:
            candidates = [job for job, state in states.items() if state == before]
            target = candidates and {"id": (job := chance.choice(candidates)), "jobId": job, "queue": queue}
        if target:
            assert wire.call(command, **target, **fields)["ok"], command
            states[target["id"]] = after
    while target := pull():
        wire.call("ACK", **target)
    return delivered


@pytest.mark.parametrize("case", CASES)
def test_a_group_runs_in_the_same_order(wires, case):
    for seed in range(3):
        expected, found = (deliveries(wire, f"{case}{seed}", CASES[case]) for wire in wires)
        assert len(expected) > 5
        assert found == expected
