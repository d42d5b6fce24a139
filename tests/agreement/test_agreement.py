"""Asks one broker the same questions through its UI, a connection to it, the command line, MCP and REST, and compares the facts.

There are no expected answers. allowed.py lists the exceptions. AGREEMENT_SEEDS=FIRST-LAST plays other programs, such as 1-500.
"""
import os
from contextlib import ExitStack
from random import Random

import pytest

from agreement.allowed import is_allowed
from agreement.facts import Facts, Item, LoggedAdd, Questions, short_queue
from agreement.interfaces import CommandLine, ask_mcp, ask_rest
from agreement.libraries import HOUR, TOKEN, Bunqueue, Library, OnRedis
from agreement.program import JOB_IDS, KEYS, LONG, play
from agreement.ui import ReleasedUi, Ui, job_of
from kit.broker import Broker
from kit.ephemeral import EphemeralBroker
from kit.mcp import Mcp
from kit.rest import Client

DEFAULT_SEEDS = {"bunqueue": "1-35", "bullmq5": "1-6", "bullmq6": "288-293", "bull4": "1-6"}
SEEDS_PER_TEST = 50
FILTERS = ["", "priority:>0", "priority:0", "-priority:>4", "key:key-a", "state:failed", "attempts:>0", "error:*stock*", "id:id-a", "stock"]


def choose_questions(random: Random, ui: Ui, library: Library) -> Questions:
    def some(rows: list, count: int) -> list:
        return random.sample(rows, min(count, len(rows)))

    # In a debug build, reading Redis is several times as expensive.
    count = 3 if library.name == "bunqueue" else 1
    adds = [LoggedAdd(position, short_queue(row["queue"]), row["seq"]) for position, row in enumerate(ui.adds)]
    new_add = {"dataText": "{}", "dedupId": random.choice(KEYS), "jobId": random.choice([None, None, *JOB_IDS])}
    if library.strategies and random.random() < 0.5:
        new_add |= {random.choice(library.strategies): True, "ttlMs": LONG}
    return Questions(
        filter=random.choice(FILTERS),
        jobs=some(list(ui.jobs), count),
        removed_jobs=some([job_of(row) for row in ui.removed_rows], 1),
        names=[Item("mail", name) for name in some([*KEYS, *JOB_IDS], count)],
        replayed_jobs=some(list(ui.jobs), 1),
        adds=some(adds, count),
        new_add=new_add,
    )


def ask_all(random: Random, broker: Broker, mcp: Mcp, library: Library) -> Facts:
    facts = Facts()
    has_plans = "plan" in broker.rpc({"type": "dryRun", "queue": "mail" + library.suffix, "dataText": "{}"})
    local, connection = ((Ui if has_plans else ReleasedUi)(facts, broker, library, is_connection) for is_connection in (False, True))
    questions = choose_questions(random, local, library)
    local.answer(questions)
    connection.answer(questions)
    CommandLine(facts, broker, library.suffix).answer(questions, random)
    ask_mcp(facts, mcp, library.suffix, questions)
    ask_rest(facts, broker, library.suffix, questions)
    return facts


def batches() -> list:
    found = []
    for name, default in DEFAULT_SEEDS.items():
        first, _, last = os.environ.get("AGREEMENT_SEEDS", default).partition("-")
        seeds = range(int(first), int(last or first) + 1)
        for start in range(0, len(seeds), SEEDS_PER_TEST):
            found.append(pytest.param(name, seeds[start:start + SEEDS_PER_TEST], id=f"{name}-{seeds[start]}"))
    return found


@pytest.mark.parametrize(("name", "seeds"), batches())
def test_front_ends_agree(name: str, seeds: range, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("AUTH_TOKENS", TOKEN)
    failures = []
    with ExitStack() as stack:
        broker = stack.enter_context(EphemeralBroker(env={"AUTH_TOKENS": TOKEN}))
        http = Client(broker, Authorization=f"Bearer {TOKEN}")
        library = Bunqueue(stack, broker.port) if name == "bunqueue" else OnRedis(stack, name, broker.port)
        for seed in seeds:
            print(f"seed {seed}")
            random = Random(f"{name} {seed}")
            http.good("POST", "/testing/reset", {})
            steps = play(random, library)
            # Both times are far from those at which a verdict changes. Locks last an hour.
            http.good("POST", "/testing/clock", {"advanceMs": random.choice([HOUR // 3, 2 * HOUR])})
            with Mcp("mcp", "--port", str(broker.port), "--allow-changes") as mcp:
                facts = ask_all(random, broker, mcp, library)
            assert facts.compared_topics() >= {"jobs", "keys", "add", "why", "add replay", "dry run"}
            found = [f"{name} seed {seed}: {difference}" for difference in facts.differences() if not is_allowed(difference, name)]
            if found:
                failures += [*found, *(f"  | {step}" for step in steps)]
    if failures:
        pytest.fail("\n".join(failures), pytrace=False)
