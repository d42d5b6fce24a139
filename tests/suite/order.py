"""Starts the slowest Python tests first, so that no worker is left with one at the end of a run."""
import json
from pathlib import Path

from suite.results import Result

# The wall time in seconds of each slow test, by its pytest node ID. It is committed, because a clean clone has no records.
SLOW_TESTS = Path(__file__).with_name("slow_tests.json")
# A quicker test gains less from an early start than it loses by not sharing its module's fixtures.
SLOW_S = 30


def read_slow_tests() -> dict[str, int]:
    return json.loads(SLOW_TESTS.read_text(encoding="utf-8"))


def update_slow_tests(results: list[Result]) -> None:
    """Keeps the entries of the tests that did not run."""
    seconds = read_slow_tests() | {result.test: round(result.wall) for result in results}
    slow = {test: seconds[test] for test in sorted(seconds) if seconds[test] >= SLOW_S}
    SLOW_TESTS.write_text(json.dumps(slow, indent=2) + "\n", encoding="utf-8")


def slowest_first(tests: list[str], seconds: dict[str, int], workers: int) -> list[str]:
    """Orders the tests for xdist's `worksteal` scheduler, which gives each worker one of several equal, consecutive slices.

    Each slice starts with its share of the slow tests. The others keep their order.
    """
    sizes = [(len(tests) + worker) // workers for worker in range(workers)]
    slices: list[list[str]] = [[] for _ in sizes]
    loads = [0] * workers
    for test in sorted((test for test in tests if test in seconds), key=lambda test: -seconds[test]):
        with_room = [worker for worker in range(workers) if len(slices[worker]) < sizes[worker]]
        worker = min(with_room, key=lambda worker: loads[worker])
        slices[worker].append(test)
        loads[worker] += seconds[test]
    others = iter(test for test in tests if test not in seconds)
    for own, size in zip(slices, sizes, strict=True):
        while len(own) < size:
            own.append(next(others))
    return [test for own in slices for test in own]
