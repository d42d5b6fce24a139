"""Compares `check`, `queues --check` and `keys --check` with what happens next; see judge.js. VERDICT_SEEDS=FIRST-LAST plays other scenarios."""
import os
from pathlib import Path

import pytest

from kit.assertions import same
from kit.broker import program
from kit.ephemeral import EphemeralBroker
from redis_server import node

FIRST, _, LAST = os.environ.get("VERDICT_SEEDS", "1-50").partition("-")
SEEDS, SEEDS_PER_TEST = range(int(FIRST), int(LAST or FIRST) + 1), 50
UNJUDGED_MAX = 0.15
# The first seeds must show each of these in a queue whose work is stuck.
CODES = {"no-workers", "not-moving", "no-completions", "stalling", "long-running", "overtaken", "stopped-schedule", "long-pause",
         "stuck-key", "stuck-job-id", "blocked-flow", "starved-key", "postponed-job"}


def play(first, count):
    with EphemeralBroker() as broker:
        return node.run("node", Path(__file__).with_name("play.js"), program(), str(broker.port), broker.url, str(first), str(count))


def describe(result):
    fault = "the printed fix did not help" if result["isRight"] else f"exit code {result['code']}"
    return f"seed {result['seed']}, {result['command']}: {result['truth']}, but {fault}\n  {result['said'].strip()}\n  {result['scenario']}"


@pytest.fixture(scope="module")
def truths():
    """Collects the truth about each queue. The share that is unclear varies between batches, so its limit applies to a whole run."""
    collected = []
    yield collected
    unjudged = collected.count("unclear")
    print(f"Left {unjudged} of {len(collected)} queues unjudged.")
    if SEEDS.start == 1:
        assert unjudged <= UNJUDGED_MAX * len(SEEDS), "too many scenarios had no clear outcome"


@pytest.mark.parametrize("first", SEEDS[::SEEDS_PER_TEST])
def test_random_scenarios(first, truths):
    count = min(SEEDS_PER_TEST, SEEDS.stop - first)
    results = play(first, count)
    truths.extend(result["truth"] for result in results if result["command"] == "check")
    wrong = [describe(result) for result in results if not result["isRight"] or result.get("isFixed") is False]
    if wrong:
        pytest.fail("\n".join(wrong), pytrace=False)
    judged = [result for result in results if result["command"] == "check" and result["truth"] != "unclear"]
    if first == 1 and count == SEEDS_PER_TEST:
        same(CODES - {code for result in judged if result["truth"] == "stuck" for code in result["found"]}, set())
    assert len(judged) >= count // 2, "most scenarios had no clear outcome"
