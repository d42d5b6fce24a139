"""Checks `queues --check` and `keys --check` against what happens next; see judge.js. VERDICT_SEEDS=FIRST-LAST plays other scenarios."""
import os
from pathlib import Path

import pytest

from kit.broker import program
from kit.ephemeral import EphemeralBroker
from redis_server import node

FIRST, _, LAST = os.environ.get("VERDICT_SEEDS", "1-50").partition("-")
SEEDS, SEEDS_PER_TEST = range(int(FIRST), int(LAST or FIRST) + 1), 25


def play(first, count):
    with EphemeralBroker() as broker:
        return node.run("node", Path(__file__).with_name("play.js"), program(), str(broker.port), broker.url, str(first), str(count))


def describe(result):
    fault = "the printed fix did not help" if result["isRight"] else f"exit code {result['code']}"
    return f"seed {result['seed']}, {result['command']}: {result['truth']}, but {fault}\n  {result['said'].strip()}\n  {result['scenario']}"


@pytest.mark.parametrize("first", SEEDS[::SEEDS_PER_TEST])
def test_random_scenarios(first):
    count = min(SEEDS_PER_TEST, SEEDS.stop - first)
    results = play(first, count)
    wrong = [describe(result) for result in results if not result["isRight"] or result.get("isFixed") is False]
    if wrong:
        pytest.fail("\n".join(wrong), pytrace=False)
    assert sum(result["truth"] != "unclear" for result in results) >= count // 2, "most scenarios had no clear outcome"
