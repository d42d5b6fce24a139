"""Chooses the target of a scenario's action, and applies it with the command line or the UI's requests."""
import json
import shlex
import subprocess
from dataclasses import dataclass, field, replace
from urllib.error import HTTPError

from conformance.drivers import HOUR, TOKEN
from kit.assertions import PATIENCE_S
from kit.broker import program
from previews.scenario import ACTIONS, PARTS, UI_ACTIONS
from previews.world import REPLAY

# The states in which a job is worth trying an action on. Onceover may still refuse.
STATES = {"retry": {"failed", "completed"}, "promote": {"delayed"}, "clean": {"completed", "failed", "waiting", "delayed"}}
STATES["requeue"] = {"active"}
# The decision that each result of a replay reports. The first match counts.
RESULTS = {"which replaced": "replaced", "Created": "created", "Deferred": "next.held", "TTL was reset": "extended", "Deduplicated": "existing.key"}


@dataclass
class Action:
    """`chosen` is the job that the operator had in mind, and `changed` has the jobs that were changed, or whose key was released."""

    kind: str
    chosen: str
    is_all: bool
    preview: str = ""
    changed: set = field(default_factory=set)
    # The result of a replay, and the fix that `why` suggested.
    decision: str | None = None
    fix: dict | None = None


def choose(world):
    """Returns the scenario's action, or else the next kind of action that has a target."""
    scenario = world.scenario
    kinds = UI_ACTIONS if scenario.action in UI_ACTIONS else ACTIONS
    start = kinds.index(scenario.action)
    for kind in kinds[start:] + kinds[:start]:
        jobs = sorted(label for label, state in world.before.items() if state in STATES.get(kind, {state}))
        if kind == "retry":
            jobs += [label for label in jobs if world.before[label] == "failed"] * 2
        if kind == "remove_flow":
            jobs = [label for label in jobs if world.adds[label].children or world.adds[label].queue == PARTS]
        if kind in ("release", "fix"):
            jobs = sorted(label for label in world.ids if world.owner(world.adds[label]) == label
                          or (kind == "fix" and world.adds[label].id and label in world.before))
        if jobs:
            return Action(kind, jobs[scenario.pick % len(jobs)], scenario.is_all and kind in ("retry", "promote", "remove"))
    return None


class CommandLine:
    def __init__(self, world, action):
        self.world, self.action, self.add = world, action, world.adds[action.chosen]
        self.queue, self.job, self.state = world.queue(action.chosen), world.ids[action.chosen], world.before.get(action.chosen)

    def apply(self):
        getattr(self, self.action.kind, self.change)()

    def _run(self, *args):
        """Confirms the command. Keeps what it printed before it asked, and returns its exit code and output."""
        env = {self.world.library.secret: TOKEN}
        done = subprocess.run([program(), *args], input="y\n", env=env, capture_output=True, text=True, timeout=PATIENCE_S)
        assert done.returncode in (0, 1, 3), f"{args} exited with {done.returncode}: {done.stderr}"
        self.action.preview += done.stderr.partition("[y/N]")[0]
        return done.returncode, [json.loads(line) for line in done.stdout.splitlines() if "--json" in args]

    def _command(self, name, *args):
        return self._run(name, self.world.driver.address(), "--queue", self.queue, "--json", *args)

    def _labels(self, jobs):
        return {label for label in self.world.before if self.world.ids[label] in jobs and self.world.queue(label) == self.queue}

    def change(self):
        _, rows = self._command(self.action.kind, "--state", self.state, "--all" if self.action.is_all else self.job)
        self.action.changed = self._labels({row["id"] for row in rows if row.get("retried") or row.get("promoted") or row.get("removed")})

    def clean(self):
        self._command("clean", "--state", self.state, "--older-than", "0")
        self.action.changed = {label for label, state in self.world.before.items() if state == self.state and not self.world.state(label)}

    def release(self):
        if self._command("release", self.add.key)[0] == 0:
            self.action.changed = {self.action.chosen}

    def replay(self):
        self.world.adds[REPLAY] = replace(self.add, label=REPLAY)
        for row in self._command("replay", self.job, "--data", json.dumps({"label": REPLAY}))[1]:
            self.action.decision = row["decision"]
            if self.world.library.label(self.queue, row["job"]) == REPLAY:
                self.world.ids[REPLAY] = row["job"]
        self.action.changed = {REPLAY}

    def fix(self):
        """Runs the first command that `why` prints."""
        holds_key = self.world.owner(self.add) == self.action.chosen
        _, answers = self._command("why", self.add.key if holds_key else self.job)
        fixes = [fix for answer in answers for fix in answer["fixes"] if fix["action"] in ("release", "remove")]
        if fixes and self._run(*shlex.split(fixes[0]["command"])[1:])[0] == 0:
            self.action.fix, self.action.kind, self.action.changed = fixes[0], fixes[0]["action"], {self.action.chosen}
            self.action.preview += fixes[0]["effect"]


class LocalUi(CommandLine):
    """The UI of the local broker, which reads its own facts, and allows more than the command line."""

    def _rpc(self, kind, **fields):
        return self.world.driver.broker.rpc({"type": kind, **fields})

    def change(self):
        kind = self.action.kind
        jobs = {"by": "matching", "queue": self.queue, "state": self.state, "filter": ""} if self.action.is_all else {"by": "ids", "ids": [self.job]}
        preview = self._rpc("jobsPreview", action=kind, jobs=jobs)
        self.action.preview = (preview["note"] or "") + (" This will release any key that it holds." if preview["keys"] else "")
        self._rpc("bulkJobs", action=kind, jobs=jobs, plan=preview["plan"])
        self.action.changed = {label for label, state in self.world.before.items() if state == self.state and self.world.state(label) != state
                               and (label == self.action.chosen or (self.action.is_all and self.world.queue(label) == self.queue))}

    def release(self):
        preview = self._rpc("releasePreview", queue=self.queue, key=self.add.key)
        self.action.preview = preview["text"]
        if self._rpc("releaseKey", **{name: preview[name] for name in ("queue", "key", "ownerId", "generation")})["ok"]:
            self.action.changed = {self.action.chosen}


class ConnectionUi(CommandLine):
    """The UI on a connection to Redis. `host` is the broker that serves the UI."""

    def __init__(self, host, world, action):
        super().__init__(world, action)
        self.host, self.id = host, f"bull:{self.queue}/{self.job}"
        self.at = host.rpc({"type": "openPlace", "address": world.driver.address()})["address"]
        self._rpc("allowChanges", allowed=True)

    def _rpc(self, kind, **fields):
        """Returns None if the request is refused."""
        try:
            return self.host.rpc({"type": kind, "at": self.at, **fields})
        except HTTPError as error:
            refusal = json.load(error)
        assert refusal["code"] == "refused", refusal
        self.action.preview += refusal["message"]
        return None

    def _preview(self, action, **fields):
        return self._rpc("jobsPreview", action=action, jobs={"by": "ids", "ids": [self.id]}, **fields)

    def requeue(self):
        preview = self._preview("return")
        self.action.preview = preview["note"]
        if self._rpc("returnJob", id=self.id, plan=preview["plan"])["ok"]:
            self.world.active.remove(self.action.chosen)
            self.action.changed = {self.action.chosen}

    def remove_flow(self):
        if preview := self._rpc("removeFlowPreview", id=self.id):
            self.action.kind, self.action.preview = "remove", f"{preview['text']} {preview['warning']}"
            self._rpc("removeFlow", id=self.id, plan=preview["plan"])
            self.action.changed = {label for label in self.world.before if not self.world.state(label)}
            assert f"has {len(self.action.changed)} job" in preview["text"], (preview, self.action.changed)

    def edited_replay(self):
        """Gives the add the key `k1` instead of its job ID, and one of the library's options."""
        if not (original := self._preview("replay")):
            return
        options = [(), *((name,) for name in self.world.library.strategies)]
        strategy = options[self.world.scenario.pick % len(options)]
        edits = {"jobId": None, "dedupId": "k1", "ttlMs": HOUR} | {name: name in strategy for name in self.world.library.strategies}
        fields = {"edited": original["prediction"]["original"] | edits, "dataText": json.dumps({"label": REPLAY})}
        preview = self._preview("replay", **fields)
        self.action.kind, self.action.preview = "replay", f"{preview['prediction']['why']} {preview['note']}"
        self.world.adds[REPLAY] = replace(self.add, label=REPLAY, id=None, key="k1", ttl=HOUR, strategy=strategy)
        result = self._rpc("replayJob", id=self.id, plan=preview["plan"], **fields)
        self.action.decision = next(decision for text, decision in RESULTS.items() if text in result["message"])
        if result["ok"]:
            self.world.ids[REPLAY] = result["jobId"].rsplit("/", 1)[1]
        self.action.changed = {REPLAY}
