"""The runner shows each step's output, and fails if any step fails."""
import pytest

from run import Runner
from stages import Stage


@pytest.mark.parametrize("failing", [None, "background", "foreground"])
def test_a_failure_fails_the_run_but_stops_no_other_step(failing, capsys):
    def step(name):
        return Stage(name, "A step", commands=[["sh", "-c", f"echo output >&2; exit {int(name == failing)}"]])

    runner = Runner()
    runner.run_in_parallel([step("background"), step("next")], [step("foreground")])
    assert runner.report() == (1 if failing else 0)
    lines = capsys.readouterr().out.splitlines()
    assert {"[background] output", "[next] output", "[foreground] output"} <= set(lines)
    assert lines[-1] == ("2 passed, 1 failed" if failing else "3 passed, 0 failed")
