"""Checks previews against what really happens; see judge.py.

PREVIEW_SEEDS=FIRST-LAST plays other scenarios, such as 1-2000. PREVIEW_ACTION=TEXT plays only the seeds whose action contains the text.
"""
import functools
import os
import random

import pytest

from conformance.drivers import HOUR, BullMq, Bunqueue, Onceover
from kit.assertions import contains
from previews.cases import SERVERS, UNJUDGED, case_of, cases_of, changes_of_the_product, confirmed_by
from previews.command_line import CommandLine
from previews.judge import Trial, describe
from previews.libraries import LocalRedis, OnBroker, OnRedis
from previews.scenario import EXPIRED, PARTS, Add, Scenario, Step, generate
from previews.ui import Ui

SEEDS_PER_TEST = 100
SCENARIOS_PER_SEED_MAX = 200
BROKERS = ["onceover", "onceover-ui"]


def flow(label, on_failure=None, **options):
    return Add(label, children=(Add(f"{label}a", PARTS, on_failure=on_failure),), **options)


# States that are too rare for a few seeds: the servers, the steps, the action, and what the preview must say.
RARE = {
    "parent is running": (["bullmq5", "bullmq6"], [flow("p", "ignoreDependencyOnFailure"), Step("fail", PARTS), Step("take")],
                          "retry", "the parent fails"),
    "parent has a twin": (["bullmq5", "bunqueue", *BROKERS], [flow("p", key="k"), Step("fail", PARTS), Step("release", "k"), flow("q", key="k")],
                          "retry", "lets its parent"),
    "removed job holds the key": (BROKERS, [Add("a", key="k", ttl=EXPIRED), Step("fail"), Add("b", key="k", ttl=HOUR, retention=True),
                                            Step("complete")], "retry", "ends that TTL"),
    "replay has a twin": (["bullmq6", "bull4", "bunqueue", *BROKERS], [Add("a", key="k"), Step("fail"), Add("b", key="k", ttl=EXPIRED)],
                          "replay", "twice"),
    "owner has a job ID": (["bullmq5", "bullmq6", "bull4", "bunqueue", *BROKERS], [Add("a", key="k", id="id1")], "release", "still dropped"),
    "parent needs the result": (["bullmq6", "bunqueue"], [Add("p", children=(Add("a", PARTS), Add("b", PARTS))), Step("complete", PARTS)],
                                "retry", "loses this job's result"),
    "delayed job has children": (["bullmq5", "bullmq6"], [Add("a", id="id1", is_delayed=True), flow("p", id="id1")],
                                 "promote", "unfinished children"),
    "result is needed": (["onceover"], [Add("p", children=(Add("a", PARTS), Add("b", PARTS), Add("c", PARTS))), Step("complete", PARTS),
                                   Add("d", PARTS, priority=3), Step("complete", PARTS)], "clean", "will be kept"),
    "dependency is not a child": (["onceover"], [Add("p", key="k", children=(Add("a", PARTS), Add("b", PARTS))), Step("complete", PARTS)],
                                  "clean", "1 completed job will be removed"),
    "failed job has a parent": (["onceover-ui"], [flow("p"), Step("take", PARTS)], "fail", "depends on this job"),
    "add takes a child's ID": (BROKERS, [Add("p", children=(Add("a", PARTS, id="part1"),)), Step("fail", PARTS)], "add", "can unblock it"),
    "debounced job": (["bullmq5", "bullmq6"], [Add("a", key="k", strategy=("replace",), is_delayed=True)], "promote", "`replace` are discarded"),
}


@pytest.fixture(scope="module")
def library_on(running):
    """Returns a function from a server's name to its library. The versions of BullMQ and Bull share their processes."""

    @functools.cache
    def start(server):
        if server in ("bunqueue", "onceover"):
            return OnBroker(running(Bunqueue if server == "bunqueue" else Onceover))
        return OnRedis(running(LocalRedis if server.startswith("local-") else BullMq, None), server.removeprefix("local-"))

    return start


def batches():
    """By default, a server gets one seed for each of its cases."""
    for server in SERVERS:
        first, _, last = os.environ.get("PREVIEW_SEEDS", f"1-{len(cases_of(server))}").partition("-")
        action = os.environ.get("PREVIEW_ACTION", "")
        seeds = [seed for seed in range(int(first), int(last or first) + 1) if action in case_of(server, seed)[1]]
        for start in range(0, len(seeds), SEEDS_PER_TEST):
            yield pytest.param(server, seeds[start:start + SEEDS_PER_TEST], id=f"{server}-{seeds[start]}")


def play_seed(server, library, host, seed):
    """Judges scenarios until the seed's action has been applied to one. Returns a description of what went wrong, if anything."""
    front_end, kind = case_of(server, seed)
    title = f"seed {seed}, {kind} with {front_end.__name__}"
    chance = random.Random(f"{server} {seed}")
    for _ in range(SCENARIOS_PER_SEED_MAX):
        scenario = generate(chance, library, kind.removesuffix("_all"))
        scenario.is_all = kind.endswith("_all")
        try:
            trial = Trial(library, functools.partial(front_end, host), scenario)
        except AssertionError as error:
            return f"{title}: {error}\n  {[describe(step) for step in scenario.steps]}"
        if faults := trial.faults():
            return f"{title}: {'; '.join(faults)}\n{trial.describe()}"
        if trial.action and (trial.action.is_applied or kind == "remove_lookalike") and confirmed_by(front_end, kind) <= trial.action.sent:
            return None
    return f"{title}: the action was never applied"


@pytest.mark.parametrize(("server", "seeds"), list(batches()))
def test_random_scenarios(library_on, server, seeds):
    library = library_on(server)
    host = library.broker or library_on("onceover").broker
    if failures := [failure for seed in seeds if (failure := play_seed(server, library, host, seed))]:
        pytest.fail("\n".join(failures), pytrace=False)


def test_every_kind_of_change_is_judged():
    judged = {change for server in SERVERS for case in cases_of(server) for change in confirmed_by(*case)}
    assert changes_of_the_product() - judged == {change for changes in UNJUDGED.values() for change in changes}


@pytest.mark.parametrize(("server", "case"), [(server, case) for case, (servers, *_) in RARE.items() for server in servers])
def test_rare_scenarios(library_on, server, case):
    _, steps, action, warning = RARE[case]
    library = library_on(server.removesuffix("-ui"))
    front_end = functools.partial(Ui if server.endswith("-ui") else CommandLine, library.broker or library_on("onceover").broker)
    for is_all in (False, True) if action in ("retry", "promote") else (False,):
        trial = Trial(library, front_end, Scenario(steps, action, is_all=is_all, is_next_early=action != "retry"))
        assert not trial.faults(), trial.describe()
        contains(trial.action.preview, warning)
