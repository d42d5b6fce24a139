"""One run of a scenario, which records what happens to each payload."""
from collections import Counter
from dataclasses import replace

from previews.scenario import QUEUES, Add

NEXT, REPLAY = "next", "replay"
UNFINISHED = {"waiting", "prioritized", "delayed", "active", "waiting-children"}


class World:
    """Jobs are known by their labels, because their IDs differ between runs."""

    def __init__(self, library, scenario):
        self.library, self.driver, self.scenario = library, library.driver, scenario
        self.adds = scenario.adds()
        self.ids, self.active, self.outcomes = {}, [], {}
        # The existing job that got the children of a flow whose root was a duplicate.
        self.adopters = {}
        self.runs = Counter()
        # The job that kept the next add from creating one.
        self.blocker = None
        library.reset()
        for step in scenario.steps:
            self._apply(step)
        self.before = {label: state for label in self.ids if (state := self.state(label))}
        self.runs = Counter(self.active)

    def queue(self, label):
        return self.library.name(self.adds[label].queue)

    def state(self, label):
        """Returns None if the job does not exist."""
        queue, job = self.queue(label), self.ids.get(label)
        return self.driver.state(queue, job) if job and self.library.label(queue, job) == label else None

    def label_of(self, queue, job):
        """Returns the label of the last job that had this ID."""
        known = [label for label, other in self.ids.items() if other == job and self.queue(label) == queue]
        return self.library.label(queue, job) or (known[-1] if known else None)

    def owner(self, add):
        queue = self.library.name(add.queue)
        job = add.key and self.driver.owner(queue, add.key)
        return job and self.label_of(queue, job)

    def _apply(self, step):
        if isinstance(step, Add):
            self._add(step)
        elif step.kind == "release":
            self.driver.release(self.library.name(QUEUES[0]), step.of)
        elif (label := self._take(step.of)) and step.kind != "take":
            self._finish(label, step.kind == "fail")

    def _add(self, add):
        ids = self.library.add(add)
        for label, job in ids.items():
            if job and self.library.label(self.queue(label), job) == label:
                self.ids[label] = job
        if add.children and add.label not in self.ids and ids[add.label]:
            self.adopters[add.label] = self.label_of(self.queue(add.label), ids[add.label])
        return ids[add.label]

    def _take(self, queue):
        queue = self.library.name(queue)
        if not (job := self.library.take(queue)):
            return None
        label = self.library.label(queue, job)
        self.ids[label] = job
        self.active.append(label)
        self.runs[label] += 1
        return label

    def _finish(self, label, fails):
        self.active.remove(label)
        self.outcomes[label] = self.library.finish(self.queue(label), self.ids[label], fails)
        self.runs[label] -= self.outcomes[label] == "unrun"

    def add_next(self, like):
        add = self.adds[NEXT] = replace(like, label=NEXT, children=(), on_failure=None)
        job = self._add(add)
        if NEXT not in self.ids:
            self.blocker = self.label_of(self.queue(NEXT), job) if job else self.owner(add)

    def play_to_the_end(self):
        """Parents go first, which is the worst order for a child that has been retried. Delays end when nothing else is left."""
        while True:
            if self.active:
                self._finish(self.active[0], self.active[0] in self.scenario.failing)
            elif not any(self._take(queue) for queue in QUEUES) and not self._promote_one():
                return

    def _promote_one(self):
        for label, add in self.adds.items():
            if add.is_delayed and label not in self.outcomes and (job := self._delayed_job(label)):
                self.driver.promote(self.queue(label), job)
                return True
        return False

    def _delayed_job(self, label):
        # A deferred add becomes a job with an ID that the program has not seen.
        if label not in self.ids and self.owner(self.adds[label]) == label:
            self.ids[label] = self.driver.owner(self.queue(label), self.adds[label].key)
        return self.ids[label] if self.state(label) == "delayed" else None

    def fates(self):
        """Returns how often each payload ran after the action, and how its job ended."""
        return {label: (self.runs[label], self.outcomes.get(label) or self.state(label)) for label in self.adds}
