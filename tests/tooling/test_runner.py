"""The runner counts tests, shows only the output of failed steps, and records each test's times."""
import os
import subprocess
import sys

import pytest

from stages import select
from suite import results
from suite.builds import BUILD_UI, ROOT, build_commands
from suite.order import read_slow_tests, slowest_first
from suite.steps import Runner, Step
from suite.summary import summarize

CARGO_OUTPUT = """test keys::expire ... ok <1.250s>
test keys::release ... a line of the test's own
ok <0.001s>
test keys::extend ... FAILED <0.002s>
test result: FAILED. 2 passed; 1 failed; 0 ignored; 0 measured; 0 filtered out; finished in 1.25s
test result: ok. 40 passed; 0 failed; 0 ignored; 0 measured; 0 filtered out; finished in 0.01s
"""
VITEST_OUTPUT = """ ✓ |logic| src/lib/hex.test.ts > hex > formats bytes 3ms
 × |pages| src/test/keys.test.ts > releases a key 1500ms
 Test Files  1 failed | 1 passed (2)
      Tests  1 failed | 7 passed (8)
"""
PYTHON_TESTS = """
import subprocess, sys, pytest

@pytest.fixture
def broken_cleanup():
    yield
    assert False

def test_child():
    subprocess.run([sys.executable, "-c", "import time\\nwhile time.process_time() < 0.3: pass"])

def test_fails():
    assert False

def test_cleanup(broken_cleanup):
    pass
"""


@pytest.mark.parametrize("failing", [None, "background", "foreground"])
def test_a_failure_is_shown_and_counted_but_stops_no_other_step(failing, tmp_path, capsys):
    def step(name):
        script = f"echo output of {name} >&2; echo 'test result: ok. 10 passed; 0 failed'; exit {int(name == failing)}"
        return Step(name, tmp_path, [["sh", "-c", script]])

    runner = Runner()
    runner.run([step("background"), step("next")], [step("foreground")])
    shown = [line for line in capsys.readouterr().out.splitlines() if line.startswith("output")]
    assert shown == ([f"output of {failing}"] if failing else [])
    assert summarize(runner.steps, 1, tmp_path)[-1] == f"30 passed, {1 if failing else 0} failed"


def test_a_missing_program_fails_its_step(tmp_path):
    step = Step("missing", tmp_path, [[str(tmp_path / "missing")]])
    step.run()
    assert not step.has_passed
    assert "Cannot run" in step.output()


def test_rust_and_ui_tests_are_counted_and_timed():
    totals = results.parse("unit", CARGO_OUTPUT + VITEST_OUTPUT)
    assert (totals.passed, totals.failed) == (49, 2)
    assert [(result.test, result.wall) for result in totals.results if result.outcome == "failed"] == [
        ("keys::extend", 0.002), ("src/test/keys.test.ts > releases a key", 1.5),
    ]


@pytest.mark.parametrize("workers", [0, 1])
def test_python_tests_are_recorded_with_the_cpu_time_of_their_children(tmp_path, workers):
    (tmp_path / "test_sample.py").write_text(PYTHON_TESTS)
    command = [sys.executable, "-m", "pytest", "-p", "xdist", "-p", "suite.recording", f"--numprocesses={workers}", "--record=times.jsonl"]
    env = {**os.environ, "PYTHONPATH": str(ROOT / "tests"), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    subprocess.run(command, cwd=tmp_path, env=env, check=False)
    recorded = results.read(tmp_path / "times.jsonl")
    assert [result.outcome for result in recorded] == ["passed", "failed", "failed"]
    assert min(recorded[0].cpu, recorded[0].wall) >= 0.25


def test_each_worker_starts_with_slow_tests():
    tests = list("abcdefghij")
    # xdist gives three workers 3, 3 and 4 of these tests.
    assert "".join(slowest_first(tests, {"j": 90, "a": 30, "e": 60, "f": 20, "removed": 500}, 3)) == "jbc" + "edg" + "afhi"
    assert slowest_first(["a"], {"a": 30}, 4) == ["a"]


def test_the_slow_tests_exist():
    for test in read_slow_tests():
        file, _, function = test.partition("[")[0].partition("::")
        assert f"def {function}(" in (ROOT / file).read_text(), f"remove {test} from tests/suite/slow_tests.json"


def test_only_the_programs_of_the_selected_stages_are_built(monkeypatch):
    monkeypatch.delenv("ONCEOVERD", raising=False)
    assert build_commands(select(["lint"])) == []
    assert build_commands(select(["http", "browser"])) == [BUILD_UI, ["cargo", "build", "--bin=onceoverd"]]
    monkeypatch.setenv("ONCEOVERD", "/usr/bin/onceoverd")
    assert build_commands(select(["http"])) == []
    assert build_commands(select(["http", "growth"])) == [BUILD_UI, ["cargo", "build", "--example=growth"]]
