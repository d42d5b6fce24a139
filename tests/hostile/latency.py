#!/usr/bin/env python3
"""How long a well-behaved client waits while others attack: `latency.py [ATTACK...]`.

For each attack the client's latency is taken three times in one run: when nothing else happens; while the attack goes on against
another broker, which shows what it takes of the machine as such; and while it goes on against the same broker. The middle one of
several windows counts each time. The last column compares the 99th percentiles: under the attack, and the larger one of the others.
"""
import os
import shutil
import sys
import tempfile

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from hostile.clients import ATTACKS, Attack, Probe  # noqa: E402
from kit.broker import Broker  # noqa: E402

WINDOWS_BEFORE, WINDOWS, COMMANDS = 3, 7, 125
# What an attack takes of the processor on its own machine is not the broker's to bound.
NICE = 19
# The 99th percentile may grow to this many times that before the attack or beside it,
TIMES_MAX = 3
# or to this many milliseconds: two ticks of the system's clock, at which it takes the processor from one thread for another.
FLOOR_MS = 10


def latency(probe, windows):
    """p50 and p99 in milliseconds, the middle window's of each."""
    taken = [sorted(probe.ask(COMMANDS)) for _ in range(windows)]
    return [sorted(took[len(took) * part // 100] for took in taken)[windows // 2] for part in (50, 99)]


def compare(attack, folder):
    """Prints a row of the table. Whether the client waited longer than it should."""
    with Broker(data=os.path.join(folder, "own")) as broker, Probe(broker.port) as probe:
        quiet = latency(probe, WINDOWS_BEFORE)
        with Broker(data=os.path.join(folder, "other")) as other, Attack(attack, other, nice=NICE):
            beside = latency(probe, WINDOWS_BEFORE)
        with Attack(attack, broker, nice=NICE):
            under = latency(probe, WINDOWS)
    base = max(quiet[1], beside[1])
    is_long = under[1] > max(TIMES_MAX * base, FLOOR_MS)
    pairs = "".join(f"{p50:8.2f}{p99:8.2f}" for p50, p99 in (quiet, beside, under))
    print(f"{attack.__name__:<15}{pairs}{under[1] / base:8.1f}{'  LONG' if is_long else ''}", flush=True)
    return is_long


def main():
    wanted = sys.argv[1:]
    # The disk of the machine is no part of what is measured.
    memory = "/dev/shm" if os.path.isdir("/dev/shm") else None
    print(f"{'':<15}" + "".join(f"{when:>16}" for when in ("quiet", "beside", "under")))
    print(f"{'ms':<15}" + f"{'p50':>8}{'p99':>8}" * 3 + f"{'times':>8}")
    long = 0
    for attack in (attack for attack, _ in ATTACKS if not wanted or attack.__name__ in wanted):
        folder = tempfile.mkdtemp(prefix="onceover-hostile-", dir=memory)
        try:
            long += compare(attack, folder)
        finally:
            shutil.rmtree(folder, ignore_errors=True)
    return 1 if long else 0


if __name__ == "__main__":
    sys.exit(main())
