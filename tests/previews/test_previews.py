"""Checks previews against what really happens; see judge.py. PREVIEW_SEEDS=FIRST-LAST plays other scenarios, such as 1-2000."""
import os
from collections import Counter
from dataclasses import replace
from functools import partial

import pytest

from conformance.driver_bull import Bull
from conformance.drivers import HOUR, BullMq, Bunqueue, Onceover
from kit.assertions import contains
from previews.front_ends import CommandLine, ConnectionUi, LocalUi
from previews.judge import Trial
from previews.libraries import OnBroker, OnRedis
from previews.scenario import EXPIRED, PARTS, UI_ACTIONS, Add, Scenario, Step, generate

SERVERS = {
    "bullmq5": (CommandLine, OnRedis, BullMq, "bullmq5"),
    "bullmq6": (CommandLine, OnRedis, BullMq, "bullmq6"),
    "bull4": (CommandLine, OnRedis, Bull, "bull4"),
    "bunqueue": (CommandLine, OnBroker, Bunqueue),
    "onceover": (CommandLine, OnBroker, Onceover),
    "onceover-ui": (LocalUi, OnBroker, Onceover),
}
FIRST, _, LAST = os.environ.get("PREVIEW_SEEDS", "1-50").partition("-")
SEEDS, SEEDS_PER_TEST = range(int(FIRST), int(LAST or FIRST) + 1), 100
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
    "replay has a twin": (["bullmq6", "bull4", "bunqueue", "onceover"], [Add("a", key="k"), Step("fail"), Add("b", key="k", ttl=EXPIRED)],
                          "replay", "twice"),
    "owner has a job ID": (list(SERVERS), [Add("a", key="k", id="id1")], "release", "still dropped"),
    "parent needs the result": (["bullmq6", "bunqueue"], [Add("p", children=(Add("a", PARTS), Add("b", PARTS))), Step("complete", PARTS)],
                                "retry", "loses this job's result"),
    "delayed job has children": (["bullmq5", "bullmq6"], [Add("a", id="id1", is_delayed=True), flow("p", id="id1")],
                                 "promote", "unfinished children"),
    "debounced job": (["bullmq5", "bullmq6"], [Add("a", key="k", strategy=("replace",), is_delayed=True)], "promote", "`replace` are discarded"),
}


@pytest.fixture(scope="module")
def try_on(running):
    """Returns a function that plays a scenario, or the one of a seed, on a server."""
    libraries = {}

    def run(server, scenario):
        front_end, library, *driver = SERVERS[server]
        library = libraries.setdefault(tuple(driver), library(running(*driver)))
        return Trial(library, front_end, generate(scenario, library) if isinstance(scenario, int) else scenario)

    return run


@pytest.mark.parametrize("first", SEEDS[::SEEDS_PER_TEST])
@pytest.mark.parametrize("server", SERVERS)
def test_random_scenarios(try_on, server, first):
    seeds = range(first, min(first + SEEDS_PER_TEST, SEEDS.stop))
    failures, applied = [], Counter()
    for seed in seeds:
        trial = try_on(server, seed)
        if faults := trial.faults():
            failures.append(f"seed {seed}: {'; '.join(faults)}\n{trial.describe()}")
        if trial.action and trial.action.changed:
            applied[trial.action.kind] += 1
    if failures:
        pytest.fail("\n".join(failures), pytrace=False)
    assert applied.total() >= len(seeds) // 2, f"most actions were refused: {applied}"


@pytest.mark.parametrize(("server", "case"), [(server, case) for case, (servers, *_) in RARE.items() for server in servers])
def test_rare_scenarios(try_on, server, case):
    _, steps, action, warning = RARE[case]
    for is_all in (False, True):
        trial = try_on(server, Scenario(steps, action, is_all=is_all, is_next_early=action != "retry"))
        assert not trial.faults(), trial.describe()
        contains(trial.action.preview, warning)


@pytest.mark.parametrize("server", ["bullmq5", "bullmq6", "bull4"])
def test_actions_of_the_ui(running, broker, server):
    library = OnRedis(running(*SERVERS[server][2:]))
    failures, applied = [], Counter()
    for seed in SEEDS:
        scenario = replace(generate(seed, library), action=UI_ACTIONS[seed % len(UI_ACTIONS)])
        trial = Trial(library, partial(ConnectionUi, broker), scenario)
        if faults := trial.faults():
            failures.append(f"seed {seed}: {'; '.join(faults)}\n{trial.describe()}")
        if trial.action and trial.action.changed:
            applied[trial.action.kind] += 1
    if failures:
        pytest.fail("\n".join(failures), pytrace=False)
    assert len(applied) == 2 + library.has_flows, applied
