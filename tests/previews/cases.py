"""Which actions are played on each server, and which of Onceover's changes they cover."""
import re
from pathlib import Path

from kit.broker import ROOT
from previews.command_line import CommandLine
from previews.ui import Ui

# "onceover" is the local broker with bunqueue's protocol. BullMQ 5.13 still allows a key on a child.
SERVERS = ["bullmq513", "bullmq5", "bullmq6", "bull4", "bunqueue", "onceover", "local-bullmq6", "local-bull4"]

# Each action, with the commands or requests that it must confirm.
ACTIONS = {
    CommandLine: {
        "retry": "retry", "retry_all": "retry", "promote": "promote", "promote_all": "promote", "remove": "remove", "remove_all": "remove",
        "copies": "remove", "remove_lookalike": "", "clean": "clean", "release": "release", "fix": "", "add": "add", "replay": "replay",
        "replay_add": "replay", "pause": "pause resume",
    },
    Ui: {
        "retry": "retryJob", "retry_all": "bulkJobs", "promote": "promoteJob", "remove": "removeJob", "remove_all": "bulkJobs",
        "requeue": "returnJob", "fail": "failJob", "edit": "editJobData", "remove_flow": "removeFlow", "replay_flow": "replayFlow",
        "release": "releaseKey", "release_keys": "releaseKeys", "restore": "restoreKeys", "expire": "setKeyWindow",
        "add": "sendAdd", "replay": "sendAdd", "replay_add": "sendAdd", "edited_replay": "sendAdd",
        "run_schedule": "runSchedule", "delete_schedule": "actOnSchedule",
        "clean": "cleanQueue", "drain": "drainQueue", "obliterate": "obliterateQueue", "pause": "pauseQueue resumeQueue",
    },
}
# These depend on the most links between jobs, so they get more seeds.
WEIGHTS = {"retry": 2, "copies": 2, "remove_flow": 5, "replay_flow": 3}

# The changes that no scenario plays, by reason.
UNJUDGED = {
    "changes no job or key": [
        "muteAlarm", "muteQueue", "clearLog", "addWebhook", "actOnWebhook", "usePort", "retryPort", "stopRun", "look", "watch", "allowChanges",
    ],
    "changes a setting, and selects no jobs": ["configureQueue", "changeLimits", "pauseGroup", "skipAhead"],
    "tests/status judges it on random programs": ["replayAdds"],
    "changes only the sample application's queues": ["startDemo", "removeDemo"],
    "tests/status checks what it sends": ["replayAdds"],
    "erases only saved copies": ["jobs"],
    "has no preview of its own": ["startRun"],
    "tests/conformance/test_rule_plans.py checks its preview": ["useRule", "rule"],
    "concerns a whole database; see tests/maintenance and tests/attach/test_move_plan.py": ["changeSetting", "move"],
}


def unavailable(server):
    """Returns the actions that the manual does not offer on a server."""
    kinds = set()
    if server != "onceover":
        kinds |= {"fail"}
    if server != "onceover" and not server.startswith("local-"):
        kinds |= {"replay_add", "replay_flow", "expire", "delete_schedule", "drain", "obliterate"}
    if server in ("bunqueue", "onceover"):
        kinds |= {"remove_lookalike"}
    if server == "bunqueue":
        kinds |= {"requeue", "remove_flow", "run_schedule", "restore"}
    if server.endswith("bull4"):
        kinds |= {"remove_flow", "replay_flow"}
    return kinds


def cases_of(server):
    """Returns pairs of a front end and an action. The seeds take them in turn."""
    excluded = unavailable(server)
    return [(front_end, kind) for front_end, kinds in ACTIONS.items() for kind in kinds if kind not in excluded for _ in range(WEIGHTS.get(kind, 1))]


def case_of(server, seed):
    cases = cases_of(server)
    return cases[seed % len(cases)]


def confirmed_by(front_end, kind):
    return set(ACTIONS[front_end][kind].split())


def changes_of_the_product():
    """Reads the UI's actions, and the commands that ask for a confirmation, from the files that are generated from the source."""
    changes = set()
    for group in ("QueueAction", "BrokerAction", "ConnectionRequest"):
        changes.update(re.findall(r'"type": "(\w+)"', Path(ROOT, f"ui/src/bindings/{group}.ts").read_text(encoding="utf-8")))
    sections = Path(ROOT, "docs/cli-reference.md").read_text(encoding="utf-8").split("\n## ")
    return changes | {section.split()[0] for section in sections if "| `--yes` |" in section}
