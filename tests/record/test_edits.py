"""A payload edit is recorded, and each run shows the payload that it received."""
import json

import pytest

from attach.servers import onceoverd, rows
from kit.assertions import contains, same
from kit.broker import Broker
from record.programs import address, play_steps

PLANS = {
    "late": ["add:a", "take", "edit:b", "complete:ok"],
    "buried": ["add:a", "take", "edit:b", *(f"save:{step}" for step in range(25)), "complete:ok"],
    "early": ["add:a", "edit:b", "take", "complete:ok"],
    "own": ["add:a", "take", "save:b", "complete:ok"],
    "equal": ["add:a", "take", "edit:a", "complete:ok"],
    "retried": ["add:a", "take", "edit:b", "fail", "retry", "take", "complete:ok"],
}
LOST = {"late", "buried"}


@pytest.mark.parametrize("library", ["bullmq6", "bull3", "bunqueue"])
def test_only_an_edit_that_no_run_received_is_a_lost_change(library):
    with Broker() as broker:
        with broker.connect() as producer, broker.connect() as worker:
            received = play_steps(broker, library, PLANS, (producer, worker))
        broker.stop()
        broker.start()
        for queue in PLANS:
            words = ("jobs", address(broker), "--queue", queue, "--id", queue if library == "bunqueue" else "task")
            [job] = rows(*words)
            same([json.loads(run["payload"])["text"] for run in job["runs"]], received[queue])
            same((queue, job["edits"][0]["isLate"], job["edits"][0]["isByWorker"]), (queue, queue in LOST, queue == "own"))
        contains(onceoverd(*words)[1], 'received {"text":"a"}', "Payload edited by")
        findings = [json.loads(line) for line in onceoverd("check", address(broker), "--json")[1].splitlines()]
        same({finding["queue"] for finding in findings if finding["code"] == "lost-change"}, LOST)
        [row] = broker.rpc({"type": "jobs", "queue": "late" if library == "bunqueue" else "late@bullmq", "limit": 1})["rows"]
        drawer = broker.rpc({"type": "job", "id": row["id"]})
        same(drawer["life"][-1]["payload"], '{"text":"a"}')
        contains(drawer["edits"][0]["text"], "No run received the change")
