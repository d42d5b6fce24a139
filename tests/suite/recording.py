"""A pytest plugin. `--record FILE` appends each test's outcome, wall time and CPU time to a file, as lines of JSON."""
import os
from collections.abc import Generator
from pathlib import Path

import pytest
from processes import family, stat

from stages import stage_of
from suite import results

# Reading /proc takes a few milliseconds, so a quicker test is measured only once.
QUICK_S = 1


def cpu_seconds() -> float:
    """Returns the CPU time of this process and its descendants. Without /proc, only the descendants that have exited count."""
    if not os.path.isdir("/proc/self"):
        return sum(os.times()[:4])
    ticks = 0
    for pid in family(os.getpid()):
        if fields := stat(pid):
            # The process's own user and system time, and that of the children that it has waited for.
            ticks += sum(map(int, fields[11:15]))
    return ticks / os.sysconf("SC_CLK_TCK")


class Meter:
    """Runs in each process that runs tests."""

    def __init__(self) -> None:
        self.start = 0.0
        self.used = 0.0

    def pytest_collection_finish(self) -> None:
        self.start = cpu_seconds()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, call: pytest.CallInfo) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if call.when == "call" and call.duration > QUICK_S:
            self.used = cpu_seconds() - self.start
        if call.when == "teardown":
            end = cpu_seconds()
            # The total falls when Chromium exits, because it does not wait for its children. The earlier reading then counts.
            report.cpu = max(end - self.start, self.used)
            self.start = end
            self.used = 0.0
        return report


class Recorder:
    """Runs in the main process, which receives the reports of all workers."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.running: dict[str, results.Result] = {}

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.nodeid not in self.running:
            stage = stage_of(report.nodeid.removeprefix("tests/")) or "none"
            self.running[report.nodeid] = results.Result(stage, report.nodeid, "passed", 0)
        result = self.running[report.nodeid]
        result.wall = round(result.wall + report.duration, 3)
        if not report.passed and result.outcome != "failed":
            result.outcome = report.outcome
        # If a worker crashes, its test gets a last report that is none of the three phases.
        if report.when not in ("setup", "call"):
            result.cpu = round(report.cpu, 2) if hasattr(report, "cpu") else None
            results.append(self.path, [self.running.pop(report.nodeid)])


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--record", type=Path, metavar="FILE", help="append each test's outcome, wall time and CPU time to this file")


def pytest_configure(config: pytest.Config) -> None:
    if path := config.getoption("record"):
        config.pluginmanager.register(Meter())
        if not hasattr(config, "workerinput"):
            config.pluginmanager.register(Recorder(path))
