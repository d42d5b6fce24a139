"""One run of a scenario, which records what happens to each add."""
from collections import Counter
from dataclasses import replace

from previews.scenario import MAIN, PARTS, QUEUES, Add

# The labels of the program's next add, and of an add that the operator sends with a payload of its own.
NEXT, SENT = "next", "sent"
QUEUED = {"waiting", "prioritized", "delayed"}
UNFINISHED = QUEUED | {"active", "waiting-children"}


def repeat_of(label):
    """Returns the label of a further job with this add's payload, which the program did not add."""
    return f"{label}'"


class World:
    """Jobs are known by their labels, because IDs are reused, and differ between runs."""

    def __init__(self, library, scenario):
        self.library = library
        self.scenario = scenario
        self.adds = scenario.adds()
        self.ids = {}
        self.active = []
        self.outcomes = {}
        self.runs = Counter()
        self.started = []
        # Pairs of a child and its parent. In `adoptions`, one of the two adds was a duplicate, so the pair has the existing job.
        self.links = set()
        self.adoptions = set()
        # The parent of each child that a worker added, and the server's name for each schedule.
        self.spawners = {}
        self.schedules = {}
        # The IDs of jobs that a worker received without a payload.
        self.ghosts = []
        # The job that kept the next add from creating one.
        self.blocker = None
        self.gone = set()
        library.reset(scenario)
        for step in scenario.steps:
            self._apply(step)
        for label in list(self.adds):
            self._find_deferred(label)
        self.before = self.states()
        self.gone = set(self.ids) - set(self.before)
        self.runs = Counter(self.active)
        self.started = []

    def queue(self, label):
        return self.adds[label].queue

    def data(self, label):
        """Returns None if the job does not exist."""
        if label in self.gone or label not in self.ids:
            return None
        data = self.library.data(self.queue(label), self.ids[label])
        return data if data.get("label") == self.adds[label].payload else None

    def state(self, label):
        return self.data(label) and self.library.state(self.queue(label), self.ids[label])

    def states(self):
        return {label: state for label in self.ids if (state := self.state(label))}

    def label_of(self, queue, job):
        """Returns the label of the last job that had this ID, and records the ID if the job is new."""
        known = [label for label, other in self.ids.items() if other == job and self.queue(label) == queue]
        payload = self.library.data(queue, job).get("label")
        if not payload:
            return known[-1] if known else None
        if same := [label for label in known if self.adds[label].payload == payload and label not in self.gone]:
            return same[-1]
        label = self._label_for_new_job(payload)
        self.ids[label] = job
        return label

    def _label_for_new_job(self, payload):
        for label, add in reversed(self.adds.items()):
            if add.payload == payload and label not in self.ids and (label == SENT or "keepLastIfActive" in add.strategy):
                return label
        label = repeat_of(payload)
        while label in self.ids:
            label = repeat_of(label)
        self.adds[label] = replace(self.adds[payload], label=label, copy_of=payload, is_schedule=False)
        return label

    def owner(self, add):
        job = add.key and self.library.owner(add.queue, add.key)
        return job and self.label_of(add.queue, job)

    def _find_deferred(self, label):
        """A deferred add becomes a job with an ID that the program has not seen."""
        if label not in self.ids and self.adds[label].strategy:
            self.owner(self.adds[label])

    def _apply(self, step):
        if isinstance(step, Add):
            self._add(step)
        elif step.kind == "release":
            self.library.release(MAIN, step.of)
        elif step.kind == "work":
            while label := self._take(MAIN) or self._take(PARTS):
                self._finish(label, False)
        elif (label := self._take(step.of)) and step.kind != "take":
            self._finish(label, step.kind == "fail")

    def _add(self, add):
        ids = self.library.add(add)
        if add.is_schedule:
            [self.schedules[add.label]] = self.library.schedules() - set(self.schedules.values())
        jobs = {node.label: self._record(node, ids[node.label]) for node in add.tree()}
        for parent in add.tree():
            for child in parent.children:
                pair = (jobs[child.label], jobs[parent.label])
                if all(pair):
                    (self.links if pair == (child.label, parent.label) else self.adoptions).add(pair)
        return jobs[add.label]

    def _record(self, add, job):
        """Returns the label of the job that an add created or found."""
        if not job:
            return self.owner(add)
        is_known = any(other == job and self.adds[label].payload == add.payload for label, other in self.ids.items())
        if is_known or self.library.data(add.queue, job).get("label") != add.payload:
            return self.label_of(add.queue, job)
        self.ids[add.label] = job
        return add.label

    def _take(self, queue):
        while (job := self.library.take(queue)) and not self.library.data(queue, job):
            self.ghosts.append(job)
        if not job:
            return None
        label = self.label_of(queue, job)
        self.active.append(label)
        self.started.append(label)
        self.runs[label] += 1
        return label

    def _finish(self, label, fails):
        self.active.remove(label)
        if not fails and self._spawn(label):
            # The run goes on once the child has finished.
            self.runs[label] -= 1
            return
        self.outcomes[label] = self.library.finish(self.queue(label), self.ids[label], fails)
        self.runs[label] -= self.outcomes[label] in ("unrun", None)

    def _spawn(self, parent):
        child = Add(f"{parent}w", PARTS)
        if not self.adds[parent].spawns or child.label in self.adds:
            return False
        if job := self.library.spawn(self.queue(parent), self.ids[parent], child):
            self.adds[child.label] = child
            self.ids[child.label] = job
            self.spawners[child.label] = parent
            self.links.add((child.label, parent))
        return bool(job)

    def add_next(self, like):
        self.adds[NEXT] = replace(like, label=NEXT, copy_of=None, children=(), on_failure=None, spawns=False, is_schedule=False)
        if (job := self._add(self.adds[NEXT])) != NEXT:
            self.blocker = job

    def play_to_the_end(self):
        """Parents go first, which is the worst order for a child that has been retried. Delays end when nothing else is left."""
        while True:
            if self.active:
                self._finish(self.active[0], self.active[0] in self.scenario.failing)
            elif not any(self._take(queue) for queue in QUEUES) and not self._promote_one():
                return

    def _promote_one(self):
        for label, add in list(self.adds.items()):
            if add.is_delayed and label not in self.outcomes:
                self._find_deferred(label)
                if self.state(label) == "delayed":
                    self.library.promote(add.queue, self.ids[label])
                    return True
        return False

    def fates(self):
        """Returns how often each add's job ran after the action, and how it ended."""
        return {label: (self.runs[label], self.outcomes.get(label) or self.state(label)) for label in self.adds}
