"""Runs each deduplication scenario once, on a new broker with a frozen clock. `replay.py` describes the format."""
import json
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest

from dedup.frozen_broker import FrozenBroker
from dedup.replay import Run
from kit.assertions import PATIENCE_S, contains, same

HERE = Path(__file__).parent
SCENARIOS = [scenario for name in ("cases.json", "field-cases.json") for scenario in json.loads((HERE / name).read_bytes())]
# pytest shows the frames only if the scenario fails.
OPTIONS = SimpleNamespace(time_scale=1, baseline=False, verbose=True)


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario["name"])
def test_scenario(scenario, tmp_path):
    with FrozenBroker(tmp_path / "clock") as broker:
        Run(broker, scenario, OPTIONS, clock=broker).run()
        broker.assert_did_not_exit()


def test_names_are_unique():
    same(len({scenario["name"] for scenario in SCENARIOS}), len(SCENARIOS))


def test_command_line_does_not_repeat_a_wrong_answer(broker, tmp_path):
    def scenario(name, is_ok):
        return {"name": name, "steps": [{"sleep_ms": 1}, {"send": {"cmd": "PUSH", "queue": name, "data": {}}, "expect": {"ok": is_ok}}]}

    file = tmp_path / "cases.json"
    file.write_text(json.dumps([scenario("right", True), scenario("wrong", False)]))
    done = subprocess.run([sys.executable, HERE / "replay.py", "--port", str(broker.port), file], capture_output=True, text=True, timeout=PATIENCE_S)
    contains(done.stdout, "FAIL wrong", "1 passed, 1 failed")
    with broker.connect() as wire:
        same((done.returncode, wire.call("GetJobCounts", queue="wrong")["counts"]["waiting"]), (1, 1))
