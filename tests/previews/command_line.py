"""Applies an action with the command line."""
import json
import shlex
import subprocess

from conformance.drivers import TOKEN
from kit.assertions import PATIENCE_S
from kit.broker import program
from previews.scenario import QUEUES
from previews.world import SENT

# The decisions that each prediction promises. The first match counts.
PREDICTIONS = {
    "will be rejected": {None},
    "will be deferred": {"next.held", "next.updated"},
    "will replace": {"replaced"},
    "will create a job": {"created"},
    "will reset the key's TTL": {"extended"},
    "will be deduplicated": {"existing.key", "existing.job_id"},
}
PAYLOAD = json.dumps({"label": SENT})


class FrontEnd:
    """A subclass has a method for each kind of action. `host` is the broker that serves the UI."""

    def __init__(self, host, world, action):
        self.host = host
        self.world = world
        self.library = world.library
        self.action = action
        self.chosen = world.adds[action.chosen]
        self.queue = self.library.queue_id(self.chosen.queue)
        self.job = world.ids.get(action.chosen)
        self.state = world.before.get(action.chosen)

    def apply(self):
        getattr(self, self.action.kind)()

    def _logged_add(self):
        """Returns the chosen add's newest row in the add log."""
        query = {"type": "adds", "filter": "", "chip": "all", "limit": 40, "grouped": False}
        return next(row for row in self.host.rpc(query)["rows"] if f'"{self.chosen.payload}"' in row["dataPreview"])

    def _read_paused(self):
        self.action.paused = {queue for queue in QUEUES if self.library.is_paused(queue)}


class CommandLine(FrontEnd):
    def _run(self, *args):
        """Confirms the command, keeps what it printed before it asked, and returns its rows."""
        env = {**self.host.activity_env, "AUTH_TOKENS": TOKEN, "REDISCLI_AUTH": TOKEN, "ONCEOVER_ACTIVITY_LOG": "off"}
        done = subprocess.run([program(), *args], input="y\n", env=env, capture_output=True, text=True, timeout=PATIENCE_S)
        assert done.returncode in (0, 1, 3), f"{args} exited with {done.returncode}: {done.stderr}"
        preview, prompt, result = done.stderr.partition("[y/N]")
        rows = [json.loads(line) for line in done.stdout.splitlines() if "--json" in args]
        self.action.preview += preview
        if prompt:
            self.action.listing += preview
            self.action.sent.add(args[0])
            self.action.is_applied = done.returncode == 0 or any(is_changed(row) or "decision" in row for row in rows)
            self.action.late_refusal = None if self.action.is_applied else result
        return rows

    def _command(self, name, *args):
        return self._run(name, self.library.driver.address(), "--queue", self.queue, "--json", *args)

    def _change(self):
        rows = self._command(self.action.kind, "--state", self.state, "--all" if self.action.is_all else self.job)
        self.action.count = sum(map(is_changed, rows))

    retry = promote = remove = _change

    def copies(self):
        self.action.count = sum(map(is_changed, self._command("remove", "--copies", "job")))

    def remove_lookalike(self):
        for queue, job in self.library.lookalikes():
            self._run("remove", self.library.driver.address(), "--queue", queue, job)

    def clean(self):
        self.action.count = sum(row["removed"] for row in self._command("clean", "--state", self.state, "--older-than", "0"))

    def release(self):
        self._command("release", self.chosen.key)

    def pause(self):
        self._command("pause")
        self._read_paused()
        self._command("resume")

    def _send(self, *args):
        for row in self._command(*args, "--data", PAYLOAD):
            self.action.decision = row["decision"]
            self.world.label_of(self.chosen.queue, row["job"])
        self.action.predicted = next((decisions for text, decisions in PREDICTIONS.items() if text in self.action.preview), {None})

    def add(self):
        add = self.world.adds[SENT]
        options = {"--job-id": self.library.custom_id(add.id), "--key": add.key, "--ttl": add.ttl and f"{add.ttl}ms"}
        self._send("add", *(f"{flag}={value}" for flag, value in options.items() if value), *(f"--{name}" for name in add.strategy))

    def replay(self):
        self._send("replay", self.job)

    def replay_add(self):
        self._send("replay", "--add", str(self._logged_add()["seq"]))

    def fix(self):
        """Runs the first command that `why` prints."""
        holds_key = self.world.owner(self.chosen) == self.action.chosen
        answers = self._command("why", self.chosen.key if holds_key else self.job)
        if fixes := [fix for answer in answers for fix in answer["fixes"] if fix["action"] in ("release", "remove")]:
            self._run(*shlex.split(fixes[0]["command"])[1:])
            self.action.fix = fixes[0]
            self.action.kind = fixes[0]["action"]
            self.action.preview += fixes[0]["effect"]


def is_changed(row):
    return bool(row.get("retried") or row.get("promoted") or row.get("removed"))
