#!/usr/bin/env python3
"""Runs the named stages of `stages.py`: `run.py STAGE...`. `run.py list` describes them.

Commands run one after another, and then one pytest run covers the Python tests of all stages. `JOBS` sets its number of workers.
"""
import os
import subprocess
import sys
import time
from pathlib import Path

from stages import EXTENDED, GROUPS, STAGES, select

ROOT = Path(__file__).resolve().parents[1]


def pytest_command(paths):
    # Tests spend about half of their time waiting for servers.
    workers = os.environ.get("JOBS") or str(min(2 * len(os.sched_getaffinity(0)), 16))
    return [sys.executable, "-m", "pytest", "--quiet", "--numprocesses", workers, "--dist", "worksteal", *(f"tests/{path}" for path in paths)]


def run(name, commands):
    """Returns the name, whether all commands succeeded, and their duration in seconds."""
    print(f"=== {name}", flush=True)
    start = time.monotonic()
    passed = all(subprocess.call(command, cwd=ROOT, stdin=subprocess.DEVNULL) == 0 for command in commands)
    return name, passed, time.monotonic() - start


def main(names):
    if names == ["list"]:
        for stage in STAGES:
            print(f"{stage.name:<14}{'extended' if stage in EXTENDED else 'main':<10}{stage.about}")
        for name, members in GROUPS.items():
            print(f"{name:<14}{'group':<10}{' '.join(members)}")
        return 0
    stages = select(names)
    if any(stage in EXTENDED for stage in stages) and subprocess.call([ROOT / "scripts/setup", "test-all"]) != 0:
        return 1
    steps = [(stage.name, stage.commands) for stage in stages if stage.commands]
    if paths := dict.fromkeys(path.split("::")[0] for stage in stages for path in stage.tests):
        steps.append(("pytest", [[*pytest_command(paths), "--stages=" + ",".join(stage.name for stage in stages)]]))
    results = [run(*step) for step in steps]
    for name, passed, seconds in results:
        print(f"{'ok  ' if passed else 'FAIL'} {name:<12}{seconds:6.0f}s")
    failed = sum(not passed for _, passed, _ in results)
    print(f"{len(results) - failed} passed, {failed} failed")
    return 1 if failed or not results else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
