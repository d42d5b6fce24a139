#!/usr/bin/env python3
"""Compares awaited adds with and without the hook of `onceoverd run`, in alternating rounds. Fails if the hook costs over 15%."""
import argparse
import os
import subprocess
import sys
from pathlib import Path
from statistics import median

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))
from kit.broker import ROOT, Broker, program  # noqa: E402

TESTS = Path(ROOT) / "tests"
RUNTIMES = {"bullmq6": "node", "bullmq5": "node", "bull4": "node", "bunqueue": TESTS / "sdk/npm/node_modules/.bin/bun"}
WARMUP_ADDS = 3000
ROUNDS = 60
ADDS = 200
RATIO_MAX = 1.15


def time_round(process, adds):
    print(adds, file=process.stdin, flush=True)
    return [float(number) for number in process.stdout.readline().split()]


def measure(broker, library):
    """Returns the times of each round, without and with the hook."""
    packages = os.pathsep.join(str(TESTS / suite / "npm/node_modules") for suite in ("attach", "sdk"))
    env = {**os.environ, "LIBRARY": library, "PORT": str(broker.port), "NODE_PATH": packages}
    options = {"env": env, "stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL, "text": True}
    command = [RUNTIMES[library], TESTS / "budget/hook.cjs"]
    launcher = [program(), "run", "--port", str(broker.port), "--"]
    with subprocess.Popen(command, **options) as plain, subprocess.Popen(launcher + command, **options) as hooked:
        rounds = [(time_round(plain, adds), time_round(hooked, adds)) for adds in [WARMUP_ADDS] + [ADDS] * ROUNDS]
    assert broker.rpc({"type": "adds", "limit": 1, "filter": "caller:hook.cjs"})["rows"], "the hook recorded no lines"
    return rounds[1:]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("libraries", nargs="*", help=f"any of {', '.join(RUNTIMES)}; all by default")
    args = parser.parse_args()
    is_too_slow = False
    for library in args.libraries or RUNTIMES:
        with Broker() as broker:
            rounds = measure(broker, library)
        for index, name in enumerate(["wall time", "client CPU"]):
            base = median(plain[index] for plain, _ in rounds)
            ratio = median(hooked[index] / plain[index] for plain, hooked in rounds)
            print(f"{library:9} {name:10} {base:6.1f}µs per add, {ratio - 1:+.1%} with the hook", flush=True)
            is_too_slow |= name == "wall time" and ratio > RATIO_MAX
    return int(is_too_slow)


if __name__ == "__main__":
    sys.exit(main())
