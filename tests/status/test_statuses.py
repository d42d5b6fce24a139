"""Compares each add's status with what workers received, and then recovers the missing work. STATUS_SEEDS=FIRST-LAST plays other programs."""
import os
from pathlib import Path

import pytest

from kit.assertions import same
from kit.broker import program
from kit.ports import reserve_port
from redis_server import node

FIRST, _, LAST = os.environ.get("STATUS_SEEDS", "1-50").partition("-")
SEEDS = range(int(FIRST), int(LAST or FIRST) + 1)
SEEDS_PER_TEST = 50


@pytest.mark.parametrize("first", SEEDS[::SEEDS_PER_TEST])
def test_random_programs(first: int, tmp_path: Path) -> None:
    count = min(SEEDS_PER_TEST, SEEDS.stop - first)
    result = node.run("node", Path(__file__).with_name("play.js"), program(), str(tmp_path), str(reserve_port()), str(first), str(count))
    print(result["statuses"], "recovered:", result["recovered"])
    if result["wrong"]:
        pytest.fail("\n".join(result["wrong"]), pytrace=False)
    if count == SEEDS_PER_TEST:
        same({"completed", "pending", "failed", "repeated", "superseded", "not-run"} - set(result["statuses"]), set())
        assert result["recovered"] > 0
