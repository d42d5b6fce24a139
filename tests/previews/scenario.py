"""Generates random programs. The generator knows each library's options, and nothing about what a preview warns of."""
import random
from dataclasses import dataclass, field

from conformance.drivers import HOUR

# A key with this TTL has expired by the next step.
EXPIRED = 1
KEYS, IDS = ["k1", "k1", "k2"], ["id1", "id2"]
QUEUES = MAIN, PARTS = "main", "parts"
FAILURE_OPTIONS = [None, None, "failParentOnFailure", "ignoreDependencyOnFailure", "continueParentOnFailure", "removeDependencyOnFailure"]
ACTIONS = ["retry", "retry", "retry", "remove", "replay", "release", "fix", "promote", "clean"]
# Only the UI has these.
UI_ACTIONS = ["requeue", "remove_flow", "edited_replay"]


@dataclass(frozen=True)
class Add:
    """`label` is the payload. `strategy` has the names of deduplication options, and `retention` is a value of `removeOnComplete`."""

    label: str
    queue: str = MAIN
    key: str | None = None
    ttl: int | None = None
    strategy: tuple = ()
    id: str | None = None
    is_delayed: bool = False
    retention: object = False
    removes_failed: bool = False
    on_failure: str | None = None
    children: tuple = ()

    def tree(self):
        return [self, *(add for child in self.children for add in child.tree())]


@dataclass(frozen=True)
class Step:
    """`kind` is `take`, `complete` or `fail` for the next job in the queue `of`, or `release` for the key `of`."""

    kind: str
    of: str = MAIN


@dataclass
class Scenario:
    """`pick` chooses among the action's possible targets. The next add repeats the target's, unless `next_like` chooses another."""

    steps: list
    action: str
    pick: int = 0
    is_all: bool = False
    is_next_early: bool = True
    next_like: int | None = None
    failing: set = field(default_factory=set)

    def adds(self):
        return {add.label: add for step in self.steps if isinstance(step, Add) for add in step.tree()}


def generate(seed, library):
    chance = random.Random(seed)
    steps = []
    for number in range(chance.randint(2, 5)):
        if library.has_flows and chance.random() < 0.3:
            steps.append(random_flow(chance, library, f"j{number}"))
            steps += [Step(chance.choice(["complete", "fail", "fail"]), PARTS) for _ in range(chance.randint(0, 2))]
        else:
            steps.append(random_add(chance, library, f"j{number}"))
        if kind := chance.choice([None, None, "take", "complete", "fail", "fail"]):
            steps.append(Step(kind))
        if chance.random() < 0.15:
            steps.append(Step("release", chance.choice(KEYS)))
    scenario = Scenario(steps, chance.choice(ACTIONS), chance.randrange(100), chance.random() < 0.4, chance.random() < 0.5)
    scenario.next_like = chance.randrange(100) if chance.random() < 0.25 else None
    scenario.failing = {label for label in scenario.adds() if chance.random() < 0.15}
    return scenario


def random_add(chance, library, label):
    key = chance.choice([None, *KEYS, *KEYS])
    return Add(
        label, key=key, id=chance.choice([None, None, None, *IDS]), is_delayed=chance.random() < 0.2,
        ttl=chance.choice([None, EXPIRED, HOUR]) if key else None,
        strategy=tuple(option for option in library.strategies if key and chance.random() < 0.2),
        retention=chance.choice([False, False, *library.retentions]), removes_failed=chance.random() < 0.15,
    )


def random_flow(chance, library, label):
    children = []
    for letter in "ab"[:chance.randint(1, 2)]:
        leaves = (Add(f"{label}{letter}x", PARTS, on_failure=chance.choice(FAILURE_OPTIONS)),) if chance.random() < 0.15 else ()
        children.append(Add(label + letter, PARTS, on_failure=chance.choice(FAILURE_OPTIONS), children=leaves))
    key = chance.choice([None, *KEYS]) if library.has_keyed_parents else None
    return Add(label, key=key, ttl=chance.choice([None, EXPIRED]) if key else None, id=chance.choice([None, None, *IDS]), children=tuple(children))
