"""Times `onceoverd remove --all` on each kind of server, with and without saved copies. Half of the jobs have a key."""
import argparse
import contextlib
import os
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

from attach.bunqueue_servers import Server
from conformance.drivers import BullMq, Onceover, Protocol
from kit.broker import program

BATCH = 1_000
RATIO_MAX = 2


def start(stack, kind):
    if kind == "bullmq":
        return BullMq(stack, "bullmq6")
    if kind == "onceover":
        return Onceover(stack)
    server = stack.enter_context(Server(env={} if kind == "bunqueue-rate-limited" else {"RATE_LIMIT_MAX_REQUESTS": "1000000000"}))
    return Protocol(server.wire, server.port)


def fill(server, count):
    for first in range(0, count, BATCH):
        jobs = [{"data": {"n": n}, "uniqueKey": f"k{n}" if n % 2 else None} for n in range(first, min(first + BATCH, count))]
        if isinstance(server, Protocol):
            assert server.wire.call("PUSHB", queue="q", jobs=jobs)["ok"]
            continue
        for job in jobs:
            server.add("q", job["data"], key=job["uniqueKey"])


def measure(executable, kind, count, is_saving):
    with contextlib.ExitStack() as stack:
        server = start(stack, kind)
        fill(server, count)
        home = stack.enter_context(tempfile.TemporaryDirectory())
        env = {"HOME": home, "ONCEOVER_SAVED_JOBS": os.path.join(home, "saved.db") if is_saving else "off"}
        command = [executable, "remove", server.address(), "--queue", "q", "--all", "--state", "waiting", "--yes"]
        started = time.monotonic()
        output = subprocess.run(command, env=env, capture_output=True, text=True, check=True).stderr
        elapsed = time.monotonic() - started
        assert f"{'Saved a copy of' if is_saving else 'Removed'} {count:,} jobs" in output, output
        return elapsed


def main():
    kinds = ["bullmq", "onceover", "bunqueue"]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("baseline", nargs="?", help="another onceoverd to compare with, such as an earlier release")
    parser.add_argument("--server", action="append", choices=[*kinds, "bunqueue-rate-limited"])
    parser.add_argument("--jobs", type=int, default=100_000)
    parser.add_argument("--rounds", type=int, default=3)
    args = parser.parse_args()
    medians = []
    for kind in args.server or kinds:
        ratios = []
        for _ in range(args.rounds):
            without = measure(args.baseline or program(), kind, args.jobs, is_saving=False)
            saving = measure(program(), kind, args.jobs, is_saving=True)
            ratios.append(saving / without)
            print(f"{kind}: {without:.1f}s without copies, {saving:.1f}s with copies", flush=True)
        medians.append(statistics.median(ratios))
        print(f"{kind}: median ratio {medians[-1]:.2f} (limit {RATIO_MAX})", flush=True)
    return int(max(medians) > RATIO_MAX)


if __name__ == "__main__":
    sys.exit(main())
