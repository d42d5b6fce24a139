"""The summary at the end of a run: the totals of each stage, the slowest tests, the failures, and the number of tests."""
from pathlib import Path

from suite import results
from suite.steps import Step, duration

# The step that runs the Python tests of all stages together.
PYTEST = "pytest"
SLOWEST_TESTS = 5


def row(name: str, totals: results.Totals, wall: float, cpu: float, has_passed: bool) -> str:
    tests = totals.passed + totals.failed + totals.skipped
    return f"{name:<20}{f'{tests:,}' if tests else '':>6}{duration(wall):>10}{duration(cpu):>10}  {'ok' if has_passed else 'FAILED'}"


def stage_rows(tests: list[results.Result]) -> list[str]:
    """The wall time of a stage is the sum over its tests, which run in parallel."""
    rows = []
    for stage in sorted({result.stage for result in tests}):
        own = [result for result in tests if result.stage == stage]
        totals = results.count(own)
        wall = sum(result.wall for result in own)
        cpu = sum(result.cpu or 0 for result in own)
        rows.append(row(f"  {stage}", totals, wall, cpu, not totals.failed))
    return rows


def summarize(steps: list[Step], elapsed: float, logs: Path) -> list[str]:
    """A step that fails without a failed test, as in a compile error, counts as one failure."""
    lines = ["", f"{'Stage':<20}{'Tests':>6}{'Wall':>10}{'CPU':>10}"]
    failures = []
    overall = results.Totals()
    for step in steps:
        totals = step.totals()
        # The step's own total lacks the processes that nobody waited for, such as Chromium's.
        cpu = max(step.cpu, sum(result.cpu or 0 for result in totals.results))
        lines.append(row(step.name, totals, step.wall, cpu, step.has_passed))
        if step.name == PYTEST:
            lines += stage_rows(totals.results)
        overall.passed += totals.passed
        overall.failed += max(totals.failed, not step.has_passed)
        overall.skipped += totals.skipped
        overall.results += totals.results
        if not step.has_passed:
            failures.append(f"  {step.name}: see the output above, or {step.log}")
            failures += [f"    {result.test}" for result in totals.results if result.outcome == "failed"]
    if overall.results:
        lines += ["", "Slowest tests:"]
        for result in sorted(overall.results, key=lambda result: -result.wall)[:SLOWEST_TESTS]:
            lines.append(f"{duration(result.wall):>9}  {result.test}")
    if failures:
        lines += ["", "Failed:", *failures]
    lines += ["", f"Finished in {duration(elapsed)}. The output and each test's times are in {logs}."]
    lines.append(f"{overall.passed} passed, {overall.failed} failed" + (f", {overall.skipped} skipped" if overall.skipped else ""))
    return lines
