"""Each add of a replayed flow counts as a replay of its own original."""
from types import SimpleNamespace

import pytest

from actions.test_original_add import ui
from attach.servers import Program
from conformance.test_saved_jobs import rows, run
from kit.assertions import contains

pytestmark = pytest.mark.usefixtures("shared_files")


def add_flow(broker, library, node):
    if library == "bullmq":
        node.ask("flow", "bullmq6", "bull", "q", tree={"name": "parent", "queueName": "q", "children": [{"name": "child", "queueName": "q"}]})
        return
    inputs = {
        "p": {"name": "parent", "data": {"__childrenIds": ["c"]}, "childrenIds": ["c"], "dependsOn": ["c"]},
        "c": {"name": "child", "data": {"__parentId": "p", "__parentQueue": "q"}, "parentId": "p"},
    }
    with broker.connect() as wire:
        assert wire.call("PUSHF", jobs=[{"id": job, "queue": "q", "input": fields} for job, fields in inputs.items()])["ok"]


def complete_next(broker, library, node):
    if library == "bullmq":
        node.ask("complete", "bullmq6", "bull", "q", id=node.ask("take", "bullmq6", "bull", "q"))
        return
    with broker.connect() as wire:
        assert wire.call("ACK", id=wire.call("PULL", queue="q")["job"]["id"])["ok"]


@pytest.mark.parametrize(("library", "scheme"), [("bullmq", None), ("bullmq", "redis"), ("bunqueue", None), ("bunqueue", "bunqueue")])
def test_a_removed_flow_is_replayed_as_advised(broker, library, scheme):
    local = ["--port", broker.port, "--queue", "q"]

    def statuses():
        return [row["status"] for row in sorted(rows("adds", "--port", broker.port), key=lambda row: row["seq"])][:2]

    with Program(SimpleNamespace(url=f"redis://127.0.0.1:{broker.port}")) as node:
        add_flow(broker, library, node)
        job = broker.rpc({"type": "jobs", "limit": 1})["rows"][0]["id"]
        change = broker.rpc({"type": "removeFlow", "id": job})["savedChange"]
        contains(run("replay", *local, "--change", change, "--yes", code=3).stderr, "use Replay flow on add #")
        assert statuses() == ["not-run", "not-run"]

        ask = ui(broker, scheme)
        seq = next(row["seq"] for row in ask("adds", limit=9)["rows"] if row["name"] == "child")
        preview = ask("replayFlowPreview", seq=seq)
        assert "root" not in preview["warning"]
        assert ask("replayFlow", seq=seq, plan=preview["plan"])["ok"]
        assert {row["name"]: row["replayedBy"] for row in rows("jobs", *local, "--removed")} == {"parent": 3, "child": 4}
        contains(ask("replayFlowPreview", seq=seq)["warning"], "root is already pending")
        assert "use Replay flow" not in run("replay", *local, "--change", change, "--yes", code=3).stderr

        complete_next(broker, library, node)
        assert statuses() == ["pending", "completed"]
        complete_next(broker, library, node)
    broker.stop()
    broker.start()
    assert statuses() == ["completed", "completed"]
    contains(broker.rpc({"type": "replayFlowPreview", "seq": 1})["warning"], "root has already completed")


def test_the_list_of_adds_shows_a_failed_replay(broker):
    local = ["--port", broker.port, "--queue", "q"]
    with broker.connect() as wire:
        job = wire.call("PUSH", queue="q", data={}, maxAttempts=1)["id"]
        run("remove", *local, job, "--yes")
        run("replay", *local, "--add", 1, "--yes")
        assert wire.call("FAIL", id=wire.call("PULL", queue="q")["job"]["id"], error="no")["ok"]
    assert run("adds", *local).stdout.count("Status: failed.") == 1
