"""Generates random programs. The generator knows each library's options, and nothing about what a preview warns of."""
from dataclasses import dataclass, field, replace

from conformance.drivers import HOUR

# A key with this TTL has expired by the next step.
EXPIRED = 1
KEYS = ["k1", "k1", "k:2"]
IDS = ["id1", "id1", "order:42:ship"]
# `{}` stands for the label, which makes an ID unique.
CHILD_IDS = ["part1", "order:42:pay", "order:{}:pay", "order:{}:pack"]
PREFIXES = ["bull", "bull", "app:eu"]
QUEUES = MAIN, PARTS = "main", "parts"
FAILURE_OPTIONS = [None, None, "failParentOnFailure", "ignoreDependencyOnFailure", "continueParentOnFailure", "removeDependencyOnFailure"]


@dataclass(frozen=True)
class Add:
    """`label` names the add, and is its payload unless it has that of the add `copy_of`.

    `strategy` has the names of deduplication options, and `retention` is a value of `removeOnComplete`. With `spawns`, the job's worker adds
    a child and waits for it. With `is_schedule`, the add is the template of a schedule that is not due.
    """

    label: str
    queue: str = MAIN
    copy_of: str | None = None
    key: str | None = None
    ttl: int | None = None
    strategy: tuple = ()
    id: str | None = None
    priority: int = 0
    is_delayed: bool = False
    retention: object = False
    removes_failed: bool = False
    on_failure: str | None = None
    children: tuple = ()
    spawns: bool = False
    is_schedule: bool = False

    @property
    def payload(self):
        return self.copy_of or self.label

    def tree(self):
        return [self, *(add for child in self.children for add in child.tree())]

    def request(self):
        """Returns a value that is equal for adds that a server cannot tell apart."""
        return replace(self, label=self.payload, copy_of=None)

    def again(self, label):
        """Returns the add that the same code sends for another payload."""
        children = tuple(child.again(label + child.label.removeprefix(self.label)) for child in self.children)
        return replace(self, label=label, copy_of=None, id=self.id and self.id.replace(self.label, label), children=children)


@dataclass(frozen=True)
class Step:
    """`kind` is `take`, `complete` or `fail` for the next job in the queue `of`, `release` for the key `of`, or `work` for all ready jobs."""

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
    prefix: str = "bull"

    def adds(self):
        return {add.label: add for step in self.steps if isinstance(step, Add) for add in step.tree()}


def generate(chance, library, action):
    """Makes more of the kind of job that the action is for."""
    steps = []
    for number in range(chance.randint(1, 2) if action.endswith("flow") else chance.randint(2, 5)):
        add = random_request(chance, library, action, f"j{number}", [step for step in steps if isinstance(step, Add)])
        steps.append(add)
        if action == "copies" and chance.random() < 0.8:
            continue
        if chance.random() < (0.5 if action.endswith("flow") else 0.1):
            steps.append(Step("work"))
            if chance.random() < 0.7:
                steps.append(add.again(f"r{number}"))
        if add.children or add.spawns:
            steps += [Step(chance.choice(["complete", "complete", "fail", "fail", "fail", "take"]), PARTS) for _ in range(chance.randint(0, 2))]
        if kind := chance.choice([None, None, "take", "complete", "fail", "fail"]):
            steps.append(Step(kind))
        if chance.random() < 0.15:
            steps.append(Step("release", chance.choice(KEYS)))
    if action in ("requeue", "fail"):
        steps.append(Step("take"))
    scenario = Scenario(steps, action, chance.randrange(100), is_next_early=chance.random() < 0.5, prefix=chance.choice(PREFIXES))
    scenario.next_like = chance.randrange(100) if chance.random() < 0.25 else None
    scenario.failing = {label for label in scenario.adds() if chance.random() < 0.15}
    return scenario


def random_request(chance, library, action, label, earlier):
    plain = [add for add in earlier if not (add.children or add.is_schedule)]
    if action == "copies" and plain and chance.random() < 0.65:
        original = chance.choice(plain)
        difference = chance.choice([{}, {}, {}, {"id": f"pay-x8f{label}"}, {"priority": 9}, {"retention": True}])
        return replace(original, label=label, copy_of=original.payload, **{"id": None, **difference})
    if chance.random() < (0.5 if action.endswith("schedule") else 0.05):
        return Add(label, queue=chance.choice(QUEUES), is_schedule=True)
    if earlier and chance.random() < 0.2:
        return chance.choice(earlier).again(label)
    if library.has_flows and chance.random() < (0.8 if action.endswith("flow") else 0.3):
        return random_flow(chance, library, label)
    if action == "promote" and chance.random() < 0.5:
        return replace(random_add(chance, library, label), is_delayed=True)
    return Add(label) if action == "copies" and chance.random() < 0.5 else random_add(chance, library, label)


def random_add(chance, library, label):
    key = chance.choice([None, *KEYS, *KEYS])
    return Add(
        label, key=key, id=chance.choice([None] * 4 + IDS), is_delayed=chance.random() < 0.2, priority=chance.choice([0] * 5 + [3]),
        ttl=chance.choice([None, EXPIRED, HOUR]) if key else None,
        strategy=tuple(option for option in library.strategies if key and chance.random() < 0.2),
        retention=chance.choice([False, False, *library.retentions]), removes_failed=chance.random() < 0.15,
        spawns=library.has_spawning and chance.random() < 0.1,
    )


def random_flow(chance, library, label):
    children = []
    ids = chance.sample([""] * 4 + CHILD_IDS, 2)
    for letter in "ab"[:chance.randint(1, 2)]:
        leaves = (Add(f"{label}{letter}x", PARTS, on_failure=chance.choice(FAILURE_OPTIONS)),) if chance.random() < 0.15 else ()
        key = chance.choice([None] * 9 + KEYS) if library.has_keyed_children and not leaves else None
        children.append(Add(label + letter, PARTS, id=ids.pop().format(label + letter) or None,
                            key=key, on_failure=chance.choice(FAILURE_OPTIONS), children=leaves,
                            retention=chance.random() < 0.1))
    key = chance.choice([None, None, None, *KEYS]) if library.has_keyed_parents else None
    job_id = chance.choice([None, None, *IDS])
    # A program that reuses an ID usually removes its jobs.
    retention = chance.random() < (0.7 if job_id else 0.2)
    return Add(label, key=key, ttl=chance.choice([None, EXPIRED]) if key else None, id=job_id, retention=retention, children=tuple(children),
               spawns=library.has_spawning and chance.random() < 0.3)
