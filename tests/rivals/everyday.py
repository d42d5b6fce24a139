#!/usr/bin/env python3
"""Compares Onceover with Redis or bunqueue on the traffic of everyday.ts. The servers take turns, and each round starts empty."""
import argparse
import contextlib
import json
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from processes import processor_s  # noqa: E402

from budget.viewers import Chromium  # noqa: E402
from kit.broker import Broker  # noqa: E402
from kit.ports import reserve_port  # noqa: E402
from rivals.measure import BUNQUEUE, HERE, REDIS, driver, peak_memory_mib, running, versions  # noqa: E402

MEASUREMENTS = [
    "Awaited adds/s", "Jobs/s, one at a time", "Bulk adds/s", "Jobs/s, ten at a time", "Server CPU time (ms)", "Written (MiB)", "Peak memory (MiB)",
]
# The work that a server postpones counts too.
SETTLE_S = 3


@contextlib.contextmanager
def onceover(options: argparse.Namespace) -> Iterator[tuple[int, int]]:
    """Yields the server's process ID and port."""
    with Broker() as broker, contextlib.ExitStack() as stack:
        if options.ui:
            stack.enter_context(Chromium()).open(broker)
        yield broker.process.pid, broker.port


@contextlib.contextmanager
def rival(options: argparse.Namespace) -> Iterator[tuple[int, int]]:
    port = reserve_port()
    with running(BUNQUEUE if options.bunqueue else REDIS, port) as server:
        yield server.pid, port


def written_mib(pid: int) -> float:
    counters = dict(line.split(": ") for line in Path(f"/proc/{pid}/io").read_text(encoding="utf-8").splitlines())
    return int(counters["write_bytes"]) / 2**20


def measure(client: list[str], jobs: int, pid: int, port: int) -> list[float]:
    idle = processor_s([pid])
    rates = json.loads(subprocess.check_output([*client, str(port), str(jobs)], cwd=HERE, timeout=600))
    time.sleep(SETTLE_S)
    return [*rates, (processor_s([pid]) - idle) * 1000, written_mib(pid), peak_memory_mib(pid)]


def print_row(name: str, ours: list[float], theirs: list[float]) -> None:
    # A file system in memory reports no written bytes.
    ratios = [mine / other if other else float("nan") for mine, other in zip(ours, theirs, strict=True)]
    medians = f"{statistics.median(ours):,.0f} | {statistics.median(theirs):,.0f}"
    print(f"| {name} | {medians} | {statistics.median(ratios):.2f} ({min(ratios):.2f}–{max(ratios):.2f}) |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--jobs", type=int, default=4_000, help="the number of awaited adds; four times as many are added in bulk")
    parser.add_argument("--bunqueue", action="store_true", help="use bunqueue's client and server instead of BullMQ and Redis")
    parser.add_argument("--ui", action="store_true", help="show Onceover's Adds screen in Chromium meanwhile")
    options = parser.parse_args()
    client = [*driver(not options.bunqueue, "everyday"), "bunqueue" if options.bunqueue else "bullmq"]
    results = {onceover: [], rival: []}
    for number in range(options.rounds):
        for server in (rival, onceover) if number % 2 else (onceover, rival):
            with server(options) as (pid, port):
                results[server].append(measure(client, options.jobs, pid, port))
    print(f"| Measurement | Onceover | {'bunqueue' if options.bunqueue else 'Redis'} | Ratio (range) |\n|---|---:|---:|---:|")
    for index, name in enumerate(MEASUREMENTS):
        print_row(name, [row[index] for row in results[onceover]], [row[index] for row in results[rival]])
    print("\n" + ", ".join(f"{name} {version}" for name, version in versions(with_nats=False)))


if __name__ == "__main__":
    main()
