#!/usr/bin/env python3
"""Onceover beside its rivals, each driven by its official JavaScript client: `measure.py [--rounds N] [--jobs N] [WORD...]`.

Every round of every row has a fresh server, and the rows take turns. With words, only rows that have one in their name are measured.
`--redis-port` runs only BullMQ, on Onceover and on Redis. `--growth` compares the cost of a BullMQ add on a short and a long queue.
`--node` works like `--redis-port`, with the client on Node instead of Bun.
"""
import argparse
import contextlib
import json
import os
import re
import socket
import statistics
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
TESTS = os.path.dirname(HERE)
sys.path.insert(0, TESTS)
from kit.broker import NAMES, program  # noqa: E402
from kit.ports import reserve_port  # noqa: E402
from kit.assertions import until  # noqa: E402
from processes import processor_s  # noqa: E402

SDK = os.path.join(TESTS, "sdk", "npm", "node_modules")
BUN = os.path.join(SDK, ".bin", "bun")
# Each runs in an empty folder.
ONCEOVER = [os.path.abspath(program()), "--no-ui"]
REDIS_PORT = [*ONCEOVER, "--port", "{port}"]
BUNQUEUE = [BUN, os.path.join(SDK, "bunqueue", "dist", "cli", "index.js"), "start"]
REDIS = ["redis-server", "--bind", "127.0.0.1", "--port", "{port}", "--appendonly", "yes", "--save", ""]
NATS = ["/usr/sbin/nats-server", "--jetstream", "--store_dir", ".", "--addr", "127.0.0.1", "--port", "{port}"]
# Name → server, client, and how many jobs its worker asks for at once; nothing for the client's own choice.
ROWS = {
    "Onceover": (ONCEOVER, "bunqueue", []),
    "Onceover, `batchSize: 100`": (ONCEOVER, "bunqueue", ["100"]),
    "BullMQ on Onceover": (REDIS_PORT, "bullmq", []),
    "BullMQ on Redis": (REDIS, "bullmq", []),
    "JetStream": (NATS, "jetstream", []),
    "JetStream, `ackAck`": (NATS, "jetstream-confirmed", []),
    "bunqueue": (BUNQUEUE, "bunqueue", []),
}
BULLMQ_ROWS = ["BullMQ on Onceover", "BullMQ on Redis"]
SHORT_QUEUE, LONG_QUEUE, GROWTH_ADDS = 1_000, 1_000_000, 10_000


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextlib.contextmanager
def running(command, port):
    env = {name: value for name, value in os.environ.items() if name not in NAMES}
    env |= {"HOST": "127.0.0.1", "TCP_PORT": str(port), "HTTP_PORT": str(reserve_port()), "BUNQUEUE_DATA_PATH": "data.db"}
    env |= {"RATE_LIMIT_MAX_REQUESTS": "1000000000"} if command is BUNQUEUE else {}
    with tempfile.TemporaryDirectory(prefix="onceover-rivals-") as folder:
        words = [word.replace("{port}", str(port)) for word in command]
        with subprocess.Popen(words, cwd=folder, env=env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as server:
            try:
                until(f"{command[0]} listens", lambda: listens(port))
                yield server
            finally:
                server.kill()


def driver(on_node: bool, name: str = "drive") -> list[str]:
    source = os.path.join(HERE, f"{name}.ts")
    if not on_node:
        return [BUN, source]
    compiled = os.path.join(os.path.dirname(TESTS), "target", f"rivals-{name}.mjs")
    subprocess.run([BUN, "build", source, "--target=node", f"--outfile={compiled}"], check=True, stdout=subprocess.DEVNULL)
    return ["node", compiled]


def peak_memory_mib(pid: int) -> float:
    with open(f"/proc/{pid}/status", encoding="utf-8") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("VmHWM:")) / 1024


def measure(command, client, batch, jobs, drive):
    """Returns three rates, the server's CPU time in seconds, and its peak memory."""
    port = reserve_port()
    with running(command, port) as server:
        idle = processor_s([server.pid])
        rates = subprocess.check_output([*drive, client, str(port), str(jobs), *batch], cwd=HERE, timeout=600)
        return [*json.loads(rates), processor_s([server.pid]) - idle, peak_memory_mib(server.pid)]


def change_queue(port, *steps):
    subprocess.run([BUN, os.path.join(HERE, "fill.ts"), str(port), *map(str, steps)], check=True, timeout=1800)


def add_cost(server, port):
    """Returns the server's CPU time per add, in microseconds."""
    idle = processor_s([server.pid])
    change_queue(port, GROWTH_ADDS)
    return (processor_s([server.pid]) - idle) / GROWTH_ADDS * 1e6


def print_growth(rounds):
    short_port, long_port, costs = reserve_port(), reserve_port(), []
    with running(REDIS_PORT, short_port) as short, running(REDIS_PORT, long_port) as long:
        # Fills the event stream and the add log, so that both servers have to trim them.
        change_queue(short_port, GROWTH_ADDS)
        change_queue(long_port, LONG_QUEUE)
        for _ in range(rounds):
            change_queue(short_port, "drain", SHORT_QUEUE)
            costs.append((add_cost(short, short_port), add_cost(long, long_port)))
    print("| Stored jobs | Server CPU time per add | Range |\n|---:|---:|---:|")
    for jobs, values in zip((SHORT_QUEUE, LONG_QUEUE), zip(*costs, strict=True), strict=True):
        print(f"| {jobs:,} | {statistics.median(values):.0f}µs | {min(values):.0f}–{max(values):.0f}µs |")


def print_ratios(ours, theirs):
    """Divides each of Onceover's rounds by the round of Redis that followed it."""
    rounds = [[mine / other for mine, other in zip(*pair, strict=True)] for pair in zip(ours, theirs, strict=True)]
    columns = zip(*rounds, strict=True)
    cells = [f"{statistics.median(ratios):.2f} ({min(ratios):.2f}–{max(ratios):.2f})" for ratios in columns]
    print("| BullMQ on Onceover ÷ on Redis (range) | " + " | ".join(cells) + " |")


def versions(with_nats):
    programs = {"Onceover": ONCEOVER[0], "Redis": REDIS[0], "Bun": BUN, "Node": "node"} | ({"NATS": NATS[0]} if with_nats else {})
    for name, path in programs.items():
        yield name, re.search(r"\d+\.\d+\.\d+", subprocess.check_output([path, "--version"], text=True))[0]
    for folder, package in (("sdk", "bunqueue"), ("attach", "bullmq6"), *([("rivals", "nats")] if with_nats else [])):
        with open(os.path.join(TESTS, folder, "npm", "node_modules", package, "package.json"), encoding="utf-8") as file:
            about = json.load(file)
        yield f"`{about['name']}`", about["version"]


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--jobs", type=int, default=30_000)
    parser.add_argument("--redis-port", action="store_true", help="compare only BullMQ on Onceover with BullMQ on Redis")
    parser.add_argument("--node", action="store_true", help="like --redis-port, with the client on Node")
    parser.add_argument("--growth", action="store_true", help="measure only a BullMQ add with 1,000 and 1,000,000 stored jobs")
    parser.add_argument("words", nargs="*", default=[""])
    options = parser.parse_args()
    if options.growth:
        print_growth(options.rounds)
        return
    words = BULLMQ_ROWS if options.redis_port or options.node else options.words
    drive = driver(options.node)
    rows = {name: [] for name in ROWS if any(word.lower() in name.lower() for word in words)}
    for _ in range(options.rounds):
        for name, rounds in rows.items():
            rounds.append(measure(*ROWS[name], options.jobs, drive))
    print("| Server | Adds/s | Duplicate adds/s | Jobs processed/s | Server CPU time | Peak memory |\n|---|---:|---:|---:|---:|---:|")
    for name, rounds in rows.items():
        *rates, seconds, memory = map(statistics.median, zip(*rounds))
        print(f"| {name} | " + " | ".join(f"{round(rate, -2):,.0f}" for rate in rates) + f" | {seconds:.1f}s | {memory:.0f} MiB |")
    if all(name in rows for name in BULLMQ_ROWS):
        print_ratios(*(rows[name] for name in BULLMQ_ROWS))
    with_nats = any(ROWS[name][0] is NATS for name in rows)
    print("\n" + ", ".join(f"{name} {version}" for name, version in versions(with_nats)))


if __name__ == "__main__":
    main()
