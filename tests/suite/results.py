"""The results of single tests, from pytest's records and from the output of Cargo and Vitest."""
import json
import re
from dataclasses import asdict, dataclass, field
from pathlib import Path

RUST_TEST = re.compile(r"^test (.+?) \.\.\. (ok|FAILED) <([\d.]+)s>$", re.MULTILINE)
RUST_TOTAL = re.compile(r"^test result: \w+\. (\d+) passed; (\d+) failed", re.MULTILINE)
VITEST_TEST = re.compile(r"^ ([✓×]) (?:\|\w+\| )?(.+) (\d+)ms$", re.MULTILINE)
VITEST_TOTAL = re.compile(r"^ +Tests +(?:(\d+) failed)?(?: \| )?(?:(\d+) passed)?", re.MULTILINE)


@dataclass
class Result:
    """Times are in seconds, and include the fixtures. Rust and Vitest tests share a process, so their CPU time is unknown."""

    stage: str
    test: str
    outcome: str
    wall: float
    cpu: float | None = None


@dataclass
class Totals:
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    results: list[Result] = field(default_factory=list)


def count(results: list[Result]) -> Totals:
    outcomes = [result.outcome for result in results]
    return Totals(outcomes.count("passed"), outcomes.count("failed"), outcomes.count("skipped"), results)


def append(path: Path, results: list[Result]) -> None:
    with path.open("a", encoding="utf-8") as file:
        for result in results:
            file.write(json.dumps(asdict(result)) + "\n")


def read(path: Path) -> list[Result]:
    """Ignores a last line that is still being written."""
    if not path.exists():
        return []
    lines = path.read_text(encoding="utf-8").split("\n")[:-1]
    return [Result(**json.loads(line)) for line in lines]


def parse(stage: str, output: str) -> Totals:
    """Takes the counts from the closing lines, because a test's own output can split the line with its result."""
    totals = Totals()
    for passed, failed in RUST_TOTAL.findall(output):
        totals.passed += int(passed)
        totals.failed += int(failed)
    for failed, passed in VITEST_TOTAL.findall(output):
        totals.passed += int(passed or 0)
        totals.failed += int(failed or 0)
    for test, outcome, seconds in RUST_TEST.findall(output):
        totals.results.append(Result(stage, test, "passed" if outcome == "ok" else "failed", float(seconds)))
    for mark, test, milliseconds in VITEST_TEST.findall(output):
        totals.results.append(Result(stage, test, "passed" if mark == "✓" else "failed", int(milliseconds) / 1000))
    return totals


def without_passed_tests(output: str) -> list[str]:
    """Returns the lines that can explain a failure."""
    noise = re.compile(r"test .* \.\.\. ok\b| ✓ | +(Compiling|Checking|Documenting) |\s*$")
    return [line for line in output.splitlines() if not noise.match(line)]
