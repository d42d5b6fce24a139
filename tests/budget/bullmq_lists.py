#!/usr/bin/env python3
"""Compares the time of each list's first page with 10,000 and with 100,000 BullMQ jobs, which all have a key.

The two brokers take turns. A job is added before each request, so that no response can be reused.
"""
import statistics
import sys
import time
from contextlib import ExitStack
from pathlib import Path
from types import SimpleNamespace

sys.path.insert(0, str(Path(__file__).parents[1]))
from attach.servers import Program
from kit.assertions import until
from kit.broker import Broker

SIZES, RATIO_MAX, ROUNDS, BATCH = [10_000, 100_000], 2, 41, 1000
LISTS = ["adds", "keys", "jobs", "queues", "schedules", "clients", "overview"]


def start(stack, size):
    broker = stack.enter_context(Broker())
    program = stack.enter_context(Program(SimpleNamespace(url=f"redis://127.0.0.1:{broker.port}")))
    for first in range(0, size, BATCH):
        options = [{"deduplication": {"id": f"user:{number}", "ttl": 3_600_000}} for number in range(first, first + BATCH)]
        program.ask("many", "bullmq6", "bull", f"list-{first // BATCH % 4}", count=1, options=options)
    until("all keys are listed", lambda: "note" not in (page := broker.rpc({"type": "keys"})) and page["total"] == size, seconds=300)
    return broker, program


def measure(broker, program, name):
    program.ask("send", "bullmq6", "bull", "list-0")
    began = time.perf_counter()
    broker.rpc({"type": name, "limit": 100})
    return (time.perf_counter() - began) * 1000


def main():
    ratios = []
    with ExitStack() as stack:
        servers = [start(stack, size) for size in SIZES]
        for name in LISTS:
            rounds = [[measure(*server, name) for server in servers] for _ in range(ROUNDS)]
            small, large = map(statistics.median, zip(*rounds, strict=True))
            ratios.append(large / small)
            print(f"{'ok  ' if ratios[-1] <= RATIO_MAX else 'FAIL'} BullMQ {name:<12}{small:9.2f}{large:9.2f} ms   x{ratios[-1]:.2f}")
    return max(ratios) > RATIO_MAX


if __name__ == "__main__":
    sys.exit(main())
