"""Plays a scenario with its action and without it, and compares the difference with the preview.

The purpose of an action is what happens to its targets: they run or do not run, they take or free their own keys and IDs, and a parent that
waited for a retried job can go on. The preview must name every other difference, and each of its promises must come true.
"""
import itertools
import re
from collections import defaultdict
from dataclasses import replace

from previews.libraries import let_key_expire
from previews.saved import SavedCopies
from previews.scenario import QUEUES
from previews.targets import RELEASES, REMOVALS, REPEATS, SENDS, choose
from previews.world import NEXT, SENT, UNFINISHED, World

NEVER_ADDED = (0, None)


def play(world, next_add):
    if world.scenario.is_next_early:
        world.add_next(next_add)
    world.play_to_the_end()
    if not world.scenario.is_next_early:
        world.add_next(next_add)
        world.play_to_the_end()
    return world.fates()


def stored(world):
    """Returns what an action could change, apart from the states of jobs."""
    library = world.library
    keys = {(add.queue, add.key) for add in world.adds.values() if add.key}
    return {
        "payloads": {label: world.data(label) for label in world.before},
        "keys": {key: library.owner(*key) for key in keys},
        "schedules": library.schedules(),
        "unrelated data": library.unrelated_data(),
    }


class Trial:
    """`action` is None if the scenario leaves nothing to act on. `changed` has the targets that the library shows as changed."""

    def __init__(self, library, front_end, scenario):
        self.scenario = scenario
        self.world = world = World(library, scenario)
        self.action = choose(world)
        self.control = None
        if not self.action:
            return
        self.stored_before = stored(world)
        operator = front_end(world, self.action)
        copies = SavedCopies(operator.host)
        operator.apply()
        if SENT in world.adds:
            let_key_expire(world.adds[SENT])
        self.stored_after = stored(world)
        self.after = world.states()
        self.wrong_copies = copies.faults(world, self.stored_before["payloads"], self.after)
        if not self.action.is_applied:
            return
        self.changed = {label for label in self.action.targets if self._is_changed(label)}
        self.kept_keys = {label for label in self.changed & set(world.before) if world.owner(world.adds[label]) == label}
        world.active = [label for label in world.active if self.after.get(label) == "active"]
        self.next_add = self._choose_next_add()
        self.fates = defaultdict(lambda: NEVER_ADDED, play(world, self.next_add))
        self.control = World(library, scenario)
        self.control_fates = defaultdict(lambda: NEVER_ADDED, play(self.control, self.next_add))

    def _is_changed(self, label):
        kind = self.action.kind
        if kind in SENDS | REPEATS:
            return True
        if kind in RELEASES:
            return self.world.owner(self.world.adds[label]) != label
        if kind in REMOVALS:
            return label not in self.after
        if kind == "edit":
            return "edited" in self.stored_after["payloads"][label]
        return self.after.get(label) != self.world.before[label]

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
        if not self.action:
            return []
        if self.wrong_copies:
            return self.wrong_copies
        if not self.action.is_applied:
            return list(self._wrong_refusal())
        return [*self._wrong_targets(), *self._wrong_data(), *self._unnamed_differences(), *self._unnamed_repeats(), *self._broken_promises()]

    def _wrong_refusal(self):
        action = self.action
        # A bunqueue server keeps a completed job that another job depends on, without reporting that beforehand.
        may_be_kept = action.kind == "clean" and self.world.library.is_bunqueue_server and self.world.before[action.chosen] == "completed"
        if action.late_refusal is not None and action.predicted != {None} and not may_be_kept:
            yield "the action was refused only after its confirmation"
        if (self.after, self.stored_after) != (self.world.before, self.stored_before):
            yield f"the action was refused, but changed {self.stored_before} to {self.stored_after}"

    def _wrong_targets(self):
        action = self.action
        for label in sorted(self.world.before.keys() - self.after.keys() - action.targets):
            if action.kind in REMOVALS or not self._is_explained(label):
                yield f"{label} was deleted, but is not a target"
        if action.kind in REMOVALS - {"delete_schedule"}:
            for label in sorted(self.changed):
                pattern = rf'["/` ]{re.escape(self.world.ids[label])}["` ]'
                if not re.search(pattern, action.listing):
                    yield f"{label} was deleted, but the preview does not list it"
                if action.flow_section and not re.search(pattern, action.flow_section):
                    yield f"{label} was deleted, but the Flow section does not show it"
        if missed := action.required - self.changed:
            yield f"the targets {sorted(missed)} were not changed"
        if action.count not in (None, len(self.changed)):
            yield f"Onceover counted {action.count} jobs, but changed the targets {sorted(self.changed)}"
        if len(self.world.ghosts) > len(self.control.ghosts):
            yield f"a worker received the jobs {self.world.ghosts} without a payload"
        if action.paused not in (None, {self.world.queue(action.chosen)}):
            yield f"the paused queues were {action.paused}"

    def _wrong_data(self):
        action = self.action
        before, after = self.stored_before, self.stored_after
        if before["unrelated data"] != after["unrelated data"]:
            yield f"the application's own data was changed to {after['unrelated data']}"
        for label, data in after["payloads"].items():
            if data and data != before["payloads"][label] and not (action.kind == "edit" and label in action.targets):
                yield f"the payload of {label} was changed to {data}"
        deleted = {label for label, name in self.world.schedules.items() if name not in after["schedules"]}
        expected = {action.chosen} if action.kind == "delete_schedule" else set()
        if self._says("schedules? will also be deleted"):
            expected = {label for label in self.world.schedules if self.world.queue(label) == self.world.queue(action.chosen)}
        if deleted != expected:
            yield f"the schedules {sorted(deleted)} were deleted instead of {sorted(expected)}"

    def _says(self, pattern):
        """A change of all matching jobs skips those that it warns of, so its warnings excuse nothing."""
        return bool(re.search(pattern, self.action.preview)) and not self.action.is_all

    def _names(self, label):
        """A removal lists whatever it deletes, which does not make that a target."""
        if label not in self.world.ids or (self.action.kind in REMOVALS and label not in self.after):
            return False
        job = self.world.ids[label]
        return self._says(f"`{re.escape(job)}`|…{re.escape(job[-6:])}")

    def _ancestors(self):
        links = self.world.links | self.world.adoptions
        # An add can take the ID of a job, and with it the job's place in a flow.
        changed = self.changed | (self.world.before.keys() - self.after.keys())
        found = set()
        while more := {parent for child, parent in links if child in found | changed} - found:
            found |= more
        return found

    def _purpose(self):
        if self.action.kind in ("promote", "edit"):
            return set()
        unblocked = {label for label in self._ancestors() if self.action.kind == "retry" and self._is_held_back(label)}
        return self.changed | unblocked

    def _is_held_back(self, parent):
        """A delayed job that has adopted children does not wait for them, and fails instead."""
        has_adopted = any(parent == adopter for _, adopter in self.world.adoptions)
        return not self.control_fates[parent][0] or (has_adopted and self.control_fates[parent][1] == "failed")

    def _unnamed_differences(self):
        for label in sorted({*self.fates, *self.control_fates}):
            if self.fates[label] != self.control_fates[label] and not self._is_explained(label):
                yield f"{label} ended as {self.fates[label]} instead of {self.control_fates[label]}, and the preview does not say so"

    def _is_explained(self, label):
        if label in self._purpose() or self._names(label):
            return True
        if spawner := (self.world.spawners | self.control.spawners).get(label):
            return label not in self.world.before and self._is_explained(spawner)
        if self.action.kind == "promote" and label in self.changed and self._says("unfinished children"):
            return True
        if label == NEXT and any(self._may_be_trimmed(world.blocker) for world in (self.world, self.control)):
            return True
        if self._waits_for_next_add(label):
            return self._is_explained(NEXT)
        if self.action.kind == "promote":
            return label in {NEXT, *self.changed} and "`replace` are discarded" in self.action.preview
        is_key_in_queue = self.next_add.key and self.next_add.queue == self.world.queue(self.action.chosen)
        if label == NEXT and is_key_in_queue and self._says("queue's keys will be deleted"):
            return True
        if label == NEXT and self._says("or outlast it|hold the key without its TTL"):
            return True
        if label == NEXT:
            return any(self._is_explained(blocker) for blocker in {self.world.blocker, self.control.blocker} - {None})
        if label in self._ancestors():
            return self._says("parent|depends on (it|this job)")
        # A payload without a job is a deferred add. Like the next add, it creates a job if its key has become free.
        add = self.world.adds.get(label)
        if not add or label in self.world.before or "keepLastIfActive" not in add.strategy:
            return False
        is_unblocked = self.fates[label][0] and any(add.key == self.world.adds[other].key for other in self._purpose() & set(self.world.adds))
        return is_unblocked or self._says("deferred add")

    def _may_be_trimmed(self, blocker):
        """Any job that completes applies its `removeOnComplete` count to the whole queue."""
        has_count = any(add.retention == 1 and add.retention is not True for add in self.world.adds.values())
        return has_count and self.next_add.id and self.world.outcomes.get(blocker) == "completed"

    def _waits_for_next_add(self, parent):
        """Returns whether the next add took the ID of this parent's failed child, but only without the action."""
        control = self.control
        if NEXT in self.world.ids or NEXT not in control.ids or not self.next_add.id or parent == self.world.blocker:
            return False
        children = [child for child, other in control.links if other == parent and control.before.get(child) == "failed"]
        return any(control.ids[child] == control.ids[NEXT] for child in children)

    def _unnamed_repeats(self):
        """Finds two jobs with one key that were unfinished at the same time because of the action, and both ran."""
        if self.action.decision == "replaced" or self.action.kind == "requeue":
            # The replaced or active job would have run beside the same jobs.
            return
        started = {label for label in self._purpose() if self.fates[label][0] > self.control_fates[label][0]}
        unfinished = {label for label, state in self.world.before.items() if state in UNFINISHED and self.fates[label][0]}
        for first, second in itertools.product(started, started | unfinished):
            key = self.world.adds[first].key
            is_twin = first != second and key and key == self.world.adds[second].key and self.world.queue(first) == self.world.queue(second)
            if is_twin and not self._says("twice|runs again|[Bb]oth|deferred until|add has no key"):
                yield f"{first} and {second} have the same key and both ran, and the preview does not say so"

    def _broken_promises(self):
        action, world = self.action, self.world
        for job, key in re.findall(r"Job `([^`]+)` has the same key, `([^`]+)`", action.preview):
            twins = [label for label in world.before if world.ids[label] == job and world.adds[label].key == key]
            if not any(world.before[twin] in UNFINISHED or twin in self.changed for twin in twins):
                yield f"the preview calls job {job} a twin, which it is not"
        for label in self.changed:
            if action.kind in REMOVALS and self.fates[label][0] > (world.before[label] == "active"):
                yield f"{label} ran after its removal"
            if action.kind == "requeue" and self.fates[label][0] < 2 and self.fates[label][1] != "unrun" and "replace" not in self.next_add.strategy:
                yield f"{label} did not run again"
            if action.kind in ("retry", "promote") and not self.fates[label][0] and not self._may_not_run(label):
                yield f"{label} did not run"
            if action.kind in REPEATS and self.fates[label] != (1, "completed") and "replace" not in self.next_add.strategy:
                yield f"{label} ended as {self.fates[label]} instead of running once"
        if action.kind == "copies" and work_order(world) != work_order(self.control):
            yield f"the jobs ran as {world.started} instead of {self.control.started}, which is not the same work"
        if self.kept_keys and action.kind in REMOVALS and re.search("release any key|will be released", action.preview):
            yield f"{self.kept_keys} kept a key"
        if action.kind in SENDS:
            yield from self._broken_prediction()
        if self.changed and (action.fix or action.kind == "release") and self.scenario.is_next_early:
            is_promised = action.fix["unblocks"] if action.fix else "still dropped" not in action.preview
            if is_promised != (NEXT in world.ids):
                yield f"the next add was {'blocked' if is_promised else 'not blocked'}, against the preview"

    def _may_not_run(self, label):
        """The next add may replace a job, and a parent waits for its children."""
        return "replace" in self.next_add.strategy or any(label == parent for _, parent in self.world.links | self.world.adoptions)

    def _broken_prediction(self):
        action = self.action
        if action.decision not in action.predicted:
            yield f"the add was {action.decision}, against the preview"
        if (SENT in self.world.ids) != (action.decision in ("created", "replaced")) and not str(action.decision).startswith("next"):
            yield f"the add reported {action.decision}, which is not what happened"

    def describe(self):
        lines = [*map(describe, self.scenario.steps), f"IDs {self.world.ids} under {self.scenario.prefix}", f"before {self.world.before}",
                 describe(self.action), f"after {self.after}"]
        if self.control:
            timing = "at once" if self.scenario.is_next_early else "at the end"
            lines += [f"next add, {timing}: {describe(self.next_add)}", f"with:    {dict(self.fates)}, blocked by {self.world.blocker}",
                      f"without: {dict(self.control_fates)}, blocked by {self.control.blocker}"]
        return "\n".join(f"  {line}" for line in lines)


def work_order(world):
    """Returns the order in which each queue started its existing jobs. Equal jobs in a row count as one."""
    labels = [label for label in dict.fromkeys(world.started) if label in world.before]
    requests = [world.adds[label].request() for queue in QUEUES for label in labels if world.queue(label) == queue]
    return [request for request, _ in itertools.groupby(requests)]


def describe(step):
    return {name: [describe(child) for child in value] if name == "children" else value for name, value in vars(step).items() if value}
