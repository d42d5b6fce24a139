"""Times the UI's preview and drain of a local bunqueue queue, with and without saved copies.

    drain.py [BASELINE]    BASELINE is another onceoverd to compare with, such as an earlier release
"""
import os
import statistics
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[1]))

from kit.broker import Broker, program

JOBS = 100_000
BATCH = 1_000
ROUNDS = 7
RATIO_MAX = 2


def measure(executable: str, env: dict[str, str]) -> float:
    os.environ["ONCEOVERD"] = executable
    with Broker(env=env) as broker, broker.connect() as wire:
        for first in range(0, JOBS, BATCH):
            assert wire.call("PUSHB", queue="q", jobs=[{"data": {"n": first + n}} for n in range(BATCH)])["ok"]
        # The broker saves its add log in the background.
        time.sleep(3)
        start = time.monotonic()
        plan = broker.rpc({"type": "jobsPreview", "action": "drain", "jobs": {"by": "matching", "queue": "q", "filter": ""}})["plan"]
        message = broker.rpc({"type": "drainQueue", "queue": "q", "plan": plan})["message"]
        elapsed = time.monotonic() - start
        assert f"{JOBS:,} jobs removed" in message, message
        return elapsed


def main() -> int:
    current = program()
    baseline = sys.argv[1] if len(sys.argv) > 1 else current
    ratios = []
    for _ in range(ROUNDS):
        without = measure(baseline, {"ONCEOVER_SAVED_JOBS": "off"})
        saving = measure(current, {})
        ratios.append(saving / without)
        print(f"{without:.2f}s without copies, {saving:.2f}s with copies", flush=True)
    ratio = statistics.median(ratios)
    print(f"Median ratio: {ratio:.2f} (limit {RATIO_MAX})")
    return int(ratio > RATIO_MAX)


if __name__ == "__main__":
    sys.exit(main())
