"""`remove --copies` deletes only consecutive jobs that are identical in every way."""
import contextlib
import math
import os
import pty
import subprocess

import msgpack

from actions.places import HOUR, on
from attach.servers import onceoverd, rows
from kit.broker import program

SAME = ("ship", {"a": 1}, {})
# The adds of each case, and the indexes of the jobs that must remain.
CASES = {
    "identical": ([SAME] * 3, [0]),
    "other-name-between": ([SAME, SAME, ("cancel", {"a": 1}, {}), SAME, SAME], [0, 2, 3]),
    "other-payload-between": ([SAME, ("ship", {"a": 2}, {}), SAME], [0, 1, 2]),
    "delayed-between": ([SAME, ("cancel", {}, {"delay": HOUR}), SAME], [0, 1, 2]),
    "prioritized-between": ([SAME, ("cancel", {}, {"priority": 2, "jobId": "urgent"}), SAME], [0, 1, 2]),
    "custom-ids": ([("ship", {}, {"jobId": job}) for job in ("pay_3Nq8", "pay_9Zt4")], [0, 1]),
    "trace-ids": ([("ship", {"a": 1, "traceId": trace}, {}) for trace in "xy"], [0, 1]),
    "options": ([SAME, ("ship", {"a": 1}, {"removeOnComplete": True})], [0, 1]),
    "delays": ([("ship", {}, {"delay": hours * HOUR}) for hours in (1, 2)], [0, 1]),
    "not-selected": ([("pack", {}, {})] * 2, [0, 1]),
}


def check_cases(address, add, key):
    keyed = {"keys": ([("ship", {}, key(name)) for name in ("42", "43")], [0, 1])}
    for queue, (adds, kept) in (CASES | keyed).items():
        jobs = [add(queue, *fields) for fields in adds]
        code = onceoverd("remove", address, "--queue", queue, "--copies", "ship", "--yes")[0]
        assert {row["id"] for row in rows("jobs", address, "--queue", queue)} == {jobs[index] for index in kept}, queue
        assert code == (3 if len(kept) == len(adds) else 0), queue


@on("redis bullmq6", "local bullmq5", "redis bull4")
def test_only_exact_copies_are_removed(place):
    check_cases(place.server.url, lambda queue, name, data, options: place.do("send", queue, name=name, data=data, options=options), place.key)


def test_only_exact_bunqueue_copies_are_removed(broker):
    with broker.connect() as wire:
        def add(queue, name, data, options):
            return wire.call("PUSH", queue=queue, name=name, data=data, **options)["id"]

        check_cases(f"127.0.0.1:{broker.port}", add, lambda name: {"uniqueKey": name})


def test_payloads_that_differ_only_outside_json(broker):
    values = [math.inf, -math.inf, None, None, msgpack.Timestamp(0), "1970-01-01T00:00:00.000Z"]
    with broker.connect() as wire:
        jobs = [wire.call("PUSH", queue="q", name="set", data={"limit": value})["id"] for value in values]
    assert [row["id"] for row in rows("remove", f"127.0.0.1:{broker.port}", "--queue", "q", "--copies", "set", "--yes")] == [jobs[3]]


@contextlib.contextmanager
def at_the_prompt(*words):
    keyboard, terminal = pty.openpty()
    with subprocess.Popen([program(), *words], stdin=terminal, stderr=subprocess.PIPE, text=True) as process:
        assert any("is kept" in line for line in process.stderr)
        yield
        os.write(keyboard, b"y\n")
        assert "Nothing was removed" in process.stderr.read()
    os.close(keyboard)
    os.close(terminal)


@on("redis bullmq6")
def test_copies_stay_if_the_kept_job_changes_after_the_preview(place):
    for change in ("take", "remove"):
        first, *others = (place.do("send", change) for _ in range(3))
        with at_the_prompt("remove", place.server.url, "--queue", change, "--copies", "*"):
            place.do(change, change, id=first)
        assert [place.do("state", change, id=job) for job in others] == ["waiting"] * 2
