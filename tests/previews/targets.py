"""Chooses what an action is applied to, and states its targets. Both come from the scenario, before Onceover is asked anything."""
from dataclasses import dataclass, field, replace

from conformance.drivers import HOUR
from previews.scenario import Add
from previews.world import QUEUED, SENT, UNFINISHED, repeat_of

# The states in which a job is worth trying an action on. Onceover may still refuse.
STATES = {
    "retry": {"failed", "completed"},
    "promote": {"delayed"},
    "clean": {"completed", "failed", "waiting", "delayed"},
    "requeue": {"active"},
    "fail": {"active"},
    "edit": QUEUED | {"failed"},
    "drain": QUEUED,
}
REMOVALS = {"remove", "clean", "copies", "remove_flow", "drain", "obliterate", "delete_schedule"}
RELEASES = {"release", "release_keys", "expire"}
# These send one add with a new payload, and those repeat the program's own payloads.
SENDS = {"add", "replay", "replay_add", "edited_replay"}
REPEATS = {"replay_flow", "run_schedule"}


@dataclass
class Action:
    """`chosen` is the add that the operator has in mind. The action may change only its `targets`, and must change those in `required`."""

    kind: str
    chosen: str
    is_all: bool
    targets: set
    required: set
    # The rest is what Onceover said.
    preview: str = ""
    # The whole preview, with its list of jobs, and the Flow section.
    listing: str = ""
    flow_section: str | None = None
    is_applied: bool = False
    # The reason for a refusal that came only after the confirmation.
    late_refusal: str | None = None
    # The number of jobs that the preview promised to change.
    count: int | None = None
    # The decisions that the preview allows for an add, and the reported one.
    predicted: set | None = None
    decision: str | None = None
    # The fix that `why` suggested.
    fix: dict | None = None
    # The paused queues after a pause, and the UI's requests or the commands that were confirmed.
    paused: set | None = None
    sent: set = field(default_factory=set)


def choose(world):
    """Returns None if the scenario leaves nothing to apply its action to."""
    scenario = world.scenario
    kind = scenario.action
    labels = sorted(candidates(world, kind))
    if not labels:
        return None
    chosen = labels[scenario.pick % len(labels)]
    is_all = scenario.is_all and kind in ("retry", "promote", "remove")
    if kind in SENDS:
        world.adds[SENT] = sent_add(world, kind, world.adds[chosen])
    return Action(kind, chosen, is_all, *targets(world, kind, chosen, is_all))


def candidates(world, kind):
    before = world.before
    if kind in RELEASES | {"restore", "fix"}:
        owners = {label for label in list(world.ids) if world.owner(world.adds[label]) == label}
        return owners | {label for label in before if kind == "fix" and world.adds[label].id}
    if kind == "remove_flow":
        return {label for pair in world.links | world.adoptions for label in pair if label in before}
    if kind == "replay_flow":
        return {label for pair in world.links for label in pair}
    if kind == "replay_add":
        return [label for label, add in world.scenario.adds().items() if not add.is_schedule]
    if kind.endswith("schedule"):
        return world.schedules
    if kind == "copies":
        return [label for label, state in before.items() if state in QUEUED and world.adds[label].copy_of]
    labels = [label for label, state in before.items() if state in STATES.get(kind, {state})]
    return labels + [label for label in labels if kind == "retry" and before[label] == "failed"] * 2


def targets(world, kind, chosen, is_all):
    """Returns the labels that the action may change, and those that it must change unless it is refused."""
    in_queue = {label: state for label, state in world.before.items() if world.queue(label) == world.queue(chosen)}
    queued = {label for label, state in in_queue.items() if state in QUEUED}
    if is_all or kind == "clean":
        states = {"waiting", "prioritized"} if kind == "clean" and in_queue[chosen] == "waiting" else {in_queue[chosen]}
        return {label for label, state in in_queue.items() if state in states}, set()
    if kind == "copies":
        requests = [world.adds[label].request() for label in queued]
        return {label for label in queued if requests.count(world.adds[label].request()) > 1}, set()
    if kind == "drain":
        return queued, set()
    if kind == "obliterate":
        return set(in_queue), set()
    if kind == "remove_flow":
        return flow_targets(world, chosen)
    labels = {chosen}
    if kind in SENDS:
        labels = {SENT}
    elif kind == "run_schedule":
        labels = {repeat_of(chosen)}
    elif kind == "replay_flow":
        labels = {repeat_of(add.label) for add in sent_together(world, chosen)}
    elif kind in ("pause", "restore", "remove_lookalike"):
        labels = set()
    elif kind == "delete_schedule":
        labels &= set(world.before)
    return labels, labels


def sent_together(world, label):
    trees = [add.tree() for add in world.library.flows]
    return next((tree for tree in trees if world.adds[label] in tree), [])


def flow_targets(world, chosen):
    """A library may forget a link once a job has finished or has been adopted, so only the other links must be followed."""
    adopted = {label for pair in world.adoptions for label in pair}
    firm = set()
    for child, parent in world.links:
        state = world.before.get(child)
        is_remembered = state == "completed" and world.library.knows_parent(world.queue(child), world.ids[child])
        if (state in UNFINISHED or is_remembered) and parent in world.before and child not in adopted:
            firm.add((child, parent))
    return connected(chosen, world.links | world.adoptions) & set(world.before), connected(chosen, firm)


def connected(label, pairs):
    found = {label}
    while more := {other for pair in pairs if found.intersection(pair) for other in pair} - found:
        found |= more
    return found


def sent_add(world, kind, original):
    add = replace(original, label=SENT, copy_of=None, children=(), spawns=False, is_schedule=False)
    if kind == "edited_replay":
        options = [(), *((name,) for name in world.library.strategies)]
        return replace(add, id=None, key="k1", ttl=HOUR, strategy=options[world.scenario.pick % len(options)])
    if kind == "add":
        strategy = tuple(name for name in add.strategy if name == "replace" or (name == "extend" and add.ttl))
        return Add(SENT, add.queue, key=add.key, ttl=add.ttl, strategy=strategy, id=add.id)
    return add
