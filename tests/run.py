#!/usr/bin/env python3
"""Runs the named stages of `stages.py`: `run.py STAGE...`. `run.py list` describes them. `JOBS` sets the number of pytest workers."""
import os
import resource
import subprocess
import sys
import threading
import time
from collections import defaultdict, deque
from pathlib import Path

from stages import BUILD, EXTENDED, GROUPS, LINT, MAIN, STAGES, Stage, select

ROOT = Path(__file__).resolve().parents[1]
PROGRESS_INTERVAL_S = 30
# The report repeats the end of a failed step's output, which later steps may have pushed off the screen.
REPEATED_LINES = 15
# The default on macOS is 256, which is too few for tests that run in parallel.
MIN_OPEN_FILES = 4096


class Runner:
    """Runs steps, and prefixes each line of output with the name of its step."""

    def __init__(self):
        self.results, self.lock = [], threading.Lock()
        self.last_lines = defaultdict(lambda: deque(maxlen=REPEATED_LINES))

    def log(self, step, text):
        with self.lock:
            print(f"[{step.name}] {text}", flush=True)

    def run(self, steps):
        """Runs the steps in order, even after one has failed."""
        for step in steps:
            self.log(step, step.about)
            start, passed = time.monotonic(), False
            try:
                passed = all(self.call(step, command, start) for command in step.commands)
            finally:
                self.results.append((step.name, passed, time.monotonic() - start))
            self.log(step, "passed" if passed else "FAILED")

    def run_in_parallel(self, background, foreground):
        # After Ctrl-C, a daemon thread does not go on to its next step.
        thread = threading.Thread(target=self.run, args=[background], daemon=True)
        thread.start()
        self.run(foreground)
        thread.join()

    def call(self, step, command, start):
        process = subprocess.Popen(command, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace")
        reader = threading.Thread(target=self.forward, args=[step, process.stdout], daemon=True)
        reader.start()
        while True:
            # A process that a test left behind can keep the output open, so the end of the output is not enough.
            has_exited = process.poll() is not None
            reader.join(PROGRESS_INTERVAL_S)
            if has_exited or not reader.is_alive():
                return process.wait() == 0
            self.log(step, f"still running after {time.monotonic() - start:.0f}s")

    def forward(self, step, output):
        for line in output:
            if line.strip():
                self.log(step, line.rstrip())
                self.last_lines[step.name].append(line.rstrip())

    def count_failures(self):
        return sum(not passed for _, passed, _ in self.results)

    def report(self):
        """Prints the results, and returns the exit code."""
        for name in [name for name, passed, _ in self.results if not passed]:
            print("\n".join(f"[{name}] {line}" for line in self.last_lines[name]))
        for name, passed, seconds in self.results:
            print(f"{'ok  ' if passed else 'FAIL'} {name:<12}{seconds:6.0f}s")
        failed = self.count_failures()
        print(f"{len(self.results) - failed} passed, {failed} failed")
        return 1 if failed or not self.results else 0


def pytest_steps(stages, *flags):
    """Returns a list with one step for the Python tests of all these stages, or an empty list."""
    names = [stage.name for stage in stages if stage.tests]
    paths = dict.fromkeys(Path("tests", path.split("::")[0]) for stage in stages for path in stage.tests)
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    # Tests spend about half of their time waiting for servers.
    workers = os.environ.get("JOBS") or str(min(2 * cores, 16))
    command = [sys.executable, "-m", "pytest", "--quiet", "--numprocesses", workers, "--dist", "worksteal", f"--stages={','.join(names)}"]
    return [Stage("pytest", f"Stages: {' '.join(names)}", commands=[[*command, *flags, *paths]])] if names else []


def run_stages(stages):
    runner = Runner()
    main, others = [stage for stage in stages if stage in MAIN], [stage for stage in stages if stage not in MAIN]
    needs_build = "ONCEOVERD" not in os.environ and any(stage.tests for stage in main)
    runner.run([stage for stage in BUILD if needs_build or stage in main])
    if not runner.count_failures():
        # Compiling the Rust tests uses the CPU time that pytest spends waiting.
        runner.run_in_parallel([stage for stage in main if stage.commands and stage not in BUILD], pytest_steps(main, "--no-build"))
        # Several extended tests call Cargo, and would time out while another step holds its lock.
        flags = [] if any(stage in EXTENDED for stage in others) else ["--no-build"]
        runner.run([stage for stage in others if stage.commands] + pytest_steps(others, *flags))
    return runner.report()


def describe_stages():
    for stage in STAGES:
        print(f"{stage.name:<18}{'main' if stage in MAIN else 'lint' if stage in LINT else 'extended':<10}{stage.about}")
    for name, members in GROUPS.items():
        print(f"{name:<18}{'group':<10}{' '.join(members)}")


def main(names):
    if names == ["list"]:
        describe_stages()
        return 0
    stages = select(names)
    for mode, members in (("test-all", EXTENDED), ("lint", LINT), ("test", MAIN)):
        if any(stage in members for stage in stages) and subprocess.call([ROOT / "scripts/setup", mode]) != 0:
            return 1
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if 0 <= soft < MIN_OPEN_FILES:
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(MIN_OPEN_FILES, hard), hard))
    return run_stages(stages)


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit(130)
