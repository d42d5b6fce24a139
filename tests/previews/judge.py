"""Plays a scenario with its action and without it, and compares the difference with the preview.

The purpose of an action is what happens to its targets: they run or do not run, they take or free their own keys and IDs, and a parent that
waited for a retried job can go on. The preview must name every other difference, and each of its promises must come true.
"""
import itertools
import re
from dataclasses import replace

from previews.front_ends import choose
from previews.world import NEXT, REPLAY, UNFINISHED, World

# The decisions that each prediction promises. The first match counts.
PREDICTIONS = {
    "will be rejected": {None},
    "will be deferred": {"next.held", "next.updated"},
    "will replace": {"replaced"},
    "will create a job": {"created"},
    "will reset the key's TTL": {"extended"},
    "will be deduplicated": {"existing.key", "existing.job_id"},
}


def play(world, next_add):
    if world.scenario.is_next_early:
        world.add_next(next_add)
    world.play_to_the_end()
    if not world.scenario.is_next_early:
        world.add_next(next_add)
        world.play_to_the_end()
    return world.fates()


class Trial:
    """`action` is None if the scenario leaves nothing to act on."""

    def __init__(self, library, front_end, scenario):
        self.scenario, self.world = scenario, World(library, scenario)
        self.action = choose(self.world)
        if not self.action:
            return
        front_end(self.world, self.action).apply()
        self.kept_keys = {label for label in self.action.changed if self.world.owner(self.world.adds[label]) == label}
        self.next_add = self._choose_next_add()
        self.fates = play(self.world, self.next_add)
        self.control = World(library, scenario)
        self.control_fates = play(self.control, self.next_add)

    def _choose_next_add(self):
        adds, scenario = self.world.adds, self.scenario
        if self.action.fix or self.action.kind == "release":
            # The promise about the next add is for a plain repeat.
            return replace(adds[self.action.chosen], strategy=()) if scenario.is_next_early else adds[self.action.chosen]
        if scenario.next_like is None or self.action.kind == "promote":
            return adds[self.action.chosen]
        return list(scenario.adds().values())[scenario.next_like % len(scenario.adds())]

    def faults(self):
        """Returns a sentence for each thing that the preview got wrong."""
        return [*self._unnamed_differences(), *self._unnamed_repeats(), *self._broken_promises()] if self.action else []

    def _says(self, pattern):
        """A change of all matching jobs skips those that it warns of, so its warnings excuse nothing."""
        return bool(re.search(pattern, self.action.preview)) and not self.action.is_all

    def _names(self, label):
        return label in self.world.ids and self._says(f"`{re.escape(self.world.ids[label])}`")

    def _ancestors(self):
        trees = {label: {child.label for child in add.tree()[1:]} for label, add in self.world.adds.items()}
        return {self.world.adopters.get(label, label) for label, below in trees.items() if below & self.action.changed}

    def _purpose(self):
        if self.action.kind == "promote":
            return set()
        unblocked = {label for label in self._ancestors() if self.action.kind == "retry" and self._is_held_back(label)}
        return self.action.changed | unblocked

    def _is_held_back(self, parent):
        """A delayed job that has adopted children does not wait for them, and fails instead."""
        has_adopted = parent in self.world.adopters.values()
        return not self.control_fates[parent][0] or (has_adopted and self.control_fates[parent][1] == "failed")

    def _unnamed_differences(self):
        for label, fate in self.fates.items():
            if fate != self.control_fates.get(label, (0, None)) and not self._is_explained(label):
                yield f"{label} ended as {fate} instead of {self.control_fates.get(label)}, and the preview does not say so"

    def _is_explained(self, label):
        if label in self._purpose() or self._names(label):
            return True
        if self.action.kind == "promote" and label in self.action.changed and self._says("unfinished children"):
            return True
        if self.action.kind == "promote":
            return label in {NEXT, *self.action.changed} and "`replace` are discarded" in self.action.preview
        if label == NEXT and self._says("or outlast it"):
            return True
        if label == NEXT:
            return any(self._explains_next_add(blocker) for blocker in {self.world.blocker, self.control.blocker} - {None})
        if label in self._ancestors():
            return self._says("parent|depends on it")
        # A payload without a job is a deferred add. Like the next add, it creates a job if its key has become free.
        is_unblocked = self.fates[label][0] and any(self.world.adds[label].key == self.world.adds[other].key for other in self._purpose())
        return label not in self.world.before and (is_unblocked or self._says("deferred add"))

    def _explains_next_add(self, blocker):
        # Any job that completes applies its `removeOnComplete` count to the whole queue.
        is_trimmed = self.next_add.id and self.world.outcomes.get(blocker) == "completed" and any(add.retention == 1 and add.retention is not True
                                                                                                for add in self.world.adds.values())
        return is_trimmed or self._is_explained(blocker)

    def _unnamed_repeats(self):
        """Finds two jobs with one key that were unfinished at the same time because of the action, and both ran."""
        started = {label for label in self._purpose() if self.fates[label][0] > self.control_fates.get(label, (0,))[0]}
        unfinished = {label for label, state in self.world.before.items() if state in UNFINISHED and self.fates[label][0]}
        for first, second in itertools.product(started, started | unfinished):
            key = self.world.adds[first].key
            if first != second and key and key == self.world.adds[second].key and not self._says("twice|[Bb]oth|deferred until|add has no key"):
                yield f"{first} and {second} have the same key and both ran, and the preview does not say so"

    def _broken_promises(self):
        action, world = self.action, self.world
        for job, key in re.findall(r"Job `([^`]+)` has the same key, `([^`]+)`", action.preview):
            twins = [label for label in world.before if world.ids[label] == job and world.adds[label].key == key]
            if not any(world.before[twin] in UNFINISHED or twin in action.changed for twin in twins):
                yield f"the preview calls job {job} a twin, which it is not"
        for label in action.changed:
            if action.kind in ("remove", "clean") and self.fates[label][0] > (world.before[label] == "active"):
                yield f"{label} ran after its removal"
            if action.kind == "requeue" and self.fates[label][0] < 2 and self.fates[label][1] != "unrun" and "replace" not in self.next_add.strategy:
                yield f"{label} did not run again"
            if action.kind in ("retry", "promote") and not self.fates[label][0] and not self._may_not_run(label):
                yield f"{label} did not run"
        if self.kept_keys and (action.kind == "release" or (action.kind == "remove" and "release any key" in action.preview)):
            yield f"{self.kept_keys} kept a key"
        if action.kind == "replay":
            yield from self._broken_prediction()
        if action.changed and (action.fix or action.kind == "release") and self.scenario.is_next_early:
            is_promised = action.fix["unblocks"] if action.fix else "still dropped" not in action.preview
            if is_promised != (NEXT in world.ids):
                yield f"the next add was {'blocked' if is_promised else 'not blocked'}, against the preview"

    def _may_not_run(self, label):
        """The next add may replace a job, and a parent waits for its children."""
        return "replace" in self.next_add.strategy or self.world.adds[label].children or label in self.world.adopters.values()

    def _broken_prediction(self):
        action = self.action
        promised = next((decisions for text, decisions in PREDICTIONS.items() if text in action.preview), {None})
        if action.decision not in promised:
            yield f"the replay was {action.decision}, against the preview"
        if (REPLAY in self.world.ids) != (action.decision in ("created", "replaced")) and not str(action.decision).startswith("next"):
            yield f"the replay reported {action.decision}, which is not what happened"

    def describe(self):
        steps = [f"  {describe(step)}" for step in self.scenario.steps]
        timing = "at once" if self.scenario.is_next_early else "at the end"
        return "\n".join([*steps, f"  states {self.world.before}", f"  {self.action}", f"  next add, {timing}: {describe(self.next_add)}",
                          f"  with:    {self.fates}, blocked by {self.world.blocker}",
                          f"  without: {self.control_fates}, blocked by {self.control.blocker}"])


def describe(step):
    return {name: [describe(child) for child in value] if name == "children" else value for name, value in vars(step).items() if value}
