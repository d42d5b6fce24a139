#!/usr/bin/env python3
"""Measures what the view of 20,000 and of 200,000 BullMQ keys costs to build, and how long a page of it takes."""
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from types import SimpleNamespace

sys.path.insert(0, str(Path(__file__).parents[1]))
from processes import processor_s

from attach.servers import Program
from kit.broker import Broker
from kit.rest import Client
from redis_server.client import Client as RedisClient

SIZES = [20_000, 200_000]
BATCH = 1000
RESTARTS = 3
ROUNDS = 41
RATIO_MAX = 2
PAGES = {
    "UI": lambda broker: broker.rpc({"type": "keys", "limit": 100}),
    "REST": lambda broker: Client(broker).good("GET", "/deduplication-keys?system=all&limit=100"),
}


def connect(broker):
    return Program(SimpleNamespace(url=f"redis://127.0.0.1:{broker.port}"))


def build_view(broker, size):
    """Returns the CPU seconds, the added megabytes and the elapsed seconds until all keys are listed."""
    def read():
        return processor_s([broker.process.pid]), broker.memory_mib() * 2**20 / 1e6, time.monotonic()

    before = read()
    while "note" in (page := PAGES["UI"](broker)) or page["total"] != size:
        assert time.monotonic() < before[2] + 600, page.get("note")
        time.sleep(0.5)
    return [end - start for start, end in zip(before, read(), strict=True)]


def restart(broker):
    broker.stop()
    broker.start()
    with RedisClient(broker.port) as client:
        client("DBSIZE")
    return broker


def report(size, situation, rounds):
    cpu, memory, elapsed = map(statistics.median, zip(*rounds, strict=True))
    print(f"{size:>7,} keys, {situation:<28}{cpu:6.1f}s of CPU {memory:5.0f} MB {elapsed:6.1f}s", flush=True)


def measure(broker, size):
    with connect(broker) as program:
        for first in range(0, size, BATCH):
            options = [{"deduplication": {"id": f"user:{number}", "ttl": 3_600_000}} for number in range(first, first + BATCH)]
            program.ask("many", "bullmq6", "bull", "mail", count=1, options=options)
    report(size, "after a bulk load", [build_view(broker, size)])
    report(size, "after a restart", [build_view(restart(broker), size) for _ in range(RESTARTS)])
    print(f"{size:>7,} keys, with startup{processor_s([broker.process.pid]):22.1f}s of CPU {broker.memory_mib() * 2**20 / 1e6:5.0f} MB")
    with connect(restart(broker)) as program, ThreadPoolExecutor() as pool:
        view = pool.submit(build_view, broker, size)
        while not view.done():
            program.ask("send", "bullmq6", "bull", "other")
            time.sleep(0.025)
        report(size, "beside up to 40 adds/s", [view.result()])


def page_ms(broker, request):
    began = time.perf_counter()
    request(broker)
    return (time.perf_counter() - began) * 1000


def main():
    ratios = []
    with ExitStack() as stack:
        brokers = [stack.enter_context(Broker()) for _ in SIZES]
        for broker, size in zip(brokers, SIZES, strict=True):
            measure(broker, size)
        for name, request in PAGES.items():
            rounds = [[page_ms(broker, request) for broker in brokers] for _ in range(ROUNDS)]
            small, large = map(statistics.median, zip(*rounds, strict=True))
            ratios.append(large / small)
            print(f"{'ok  ' if ratios[-1] <= RATIO_MAX else 'FAIL'} {name:<5}page {small:9.2f}{large:9.2f} ms   x{ratios[-1]:.2f}")
    return max(ratios) > RATIO_MAX


if __name__ == "__main__":
    sys.exit(main())
