"""Runs steps, saves their output, and prints their progress. A step's output is shown only if it fails."""
import os
import subprocess
import threading
import time
from dataclasses import dataclass, field
from pathlib import Path

from suite import results
from suite.builds import ROOT

PROGRESS_INTERVAL_S = 30
PROGRESS_WIDTH = 60


@dataclass
class Step:
    """Commands that run in order, until one fails. A pytest command must get `--record` with the step's `records`."""

    name: str
    folder: Path
    commands: list[list[str]] = field(default_factory=list)
    is_running: bool = False
    has_passed: bool = False
    wall: float = 0
    cpu: float = 0

    @property
    def log(self) -> Path:
        return self.folder / f"{self.name}.log"

    @property
    def records(self) -> Path:
        return self.folder / f"{self.name}.jsonl"

    def output(self) -> str:
        return self.log.read_text(encoding="utf-8", errors="replace")

    def totals(self) -> results.Totals:
        if any("pytest" in command for command in self.commands):
            return results.count(results.read(self.records))
        return results.parse(self.name, self.output())

    def progress(self) -> str:
        totals = self.totals()
        if totals.results:
            return f"{len(totals.results):,} tests done" + (f", {totals.failed} failed" if totals.failed else "")
        last_line = self.output().strip().rpartition("\n")[2].strip()
        return last_line.partition(" (")[0][:PROGRESS_WIDTH] or "running"

    def run(self) -> None:
        start = time.monotonic()
        self.records.unlink(missing_ok=True)
        with self.log.open("wb") as log:
            self.is_running = True
            self.has_passed = all(self.call(command, log.fileno()) for command in self.commands)
        self.is_running = False
        self.wall = time.monotonic() - start
        if not self.records.exists():
            results.append(self.records, self.totals().results)

    def call(self, command: list[str], log: int) -> bool:
        try:
            process = subprocess.Popen(command, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        except OSError as error:
            os.write(log, f"Cannot run {command[0]}: {error.strerror}.\n".encode())
            return False
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        self.cpu += usage.ru_utime + usage.ru_stime
        return process.returncode == 0


def duration(seconds: float) -> str:
    minutes, rest = divmod(round(seconds), 60)
    return f"{minutes}m {rest:02}s" if minutes else f"{rest}s"


class Runner:
    def __init__(self) -> None:
        self.start = time.monotonic()
        self.steps: list[Step] = []
        self.lock = threading.Lock()

    def elapsed(self) -> float:
        return time.monotonic() - self.start

    def say(self, text: str) -> None:
        with self.lock:
            print(f"[{duration(self.elapsed()):>7}] {text}", flush=True)

    def run(self, *lanes: list[Step]) -> None:
        """Runs the lanes in parallel, and the steps of each lane in order, even after one has failed."""
        for lane in lanes:
            self.steps += lane
        # After Ctrl-C, a daemon thread does not go on to its next step.
        threads = [threading.Thread(target=self.run_lane, args=[lane], daemon=True) for lane in lanes]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join(PROGRESS_INTERVAL_S)
            while thread.is_alive():
                self.say("; ".join(f"{step.name}: {step.progress()}" for step in self.steps if step.is_running))
                thread.join(PROGRESS_INTERVAL_S)

    def run_lane(self, lane: list[Step]) -> None:
        for step in lane:
            step.run()
            if step.has_passed:
                self.say(f"{step.name} passed")
            else:
                self.say("\n".join([f"{step.name} FAILED", *results.without_passed_tests(step.output())]))
