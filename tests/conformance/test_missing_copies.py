"""A search that finds no copy says where the copies are, or that none remains."""
from types import SimpleNamespace

import pytest

from attach.servers import Program
from conformance.test_saved_jobs import in_queue, on, rows, run, undo
from kit.assertions import contains
from kit.mcp import Mcp

pytestmark = pytest.mark.usefixtures("shared_files")


def explanations(broker, address, queue, change, at=None):
    """Returns what two commands, MCP and the Removed tab say about a change."""
    selection = ["--queue", queue, "--change", change]
    page = broker.rpc({"type": "jobs", "removed": "only", "change": change, "queue": queue, "limit": 10, "at": at})
    with Mcp("mcp", address, "--allow-changes") as mcp:
        tool = mcp.call("replay_add", queue=queue, change=change)[1]
    listed = run("jobs", address, *selection, "--removed").stderr
    return [run("replay", address, *selection, "--yes", code=3).stderr, listed, tool, page["missingCopies"]]


@on("bullmq", "bunqueue")
def test_the_queue_of_a_change_is_named_until_its_copies_are_erased(t, broker):
    t.server.add("other")
    job = t.server.add("q")
    change = run(*in_queue(t, "remove", job, "--yes")).stderr.split()[-1]
    t.connect()
    for text in explanations(broker, t.address, "other", change, t.at):
        contains(text, "The change removed jobs from `q`")
    assert "`q`" not in run("replay", t.address, "--queue", "other", "--removed", job, "--yes", code=3).stderr
    contains(run(*in_queue(t, "jobs", "--removed", "--change", change, "--find", "absent")).stderr, "No removed jobs found.")
    run("jobs", t.address, "--removed", "--erase", "--yes")
    for text in explanations(broker, t.address, "q", change, t.at):
        contains(text, "The change has no saved copies")


def test_a_change_at_another_address_leads_to_the_activity_log(broker):
    redis = f"redis://127.0.0.1:{broker.port}"
    with Program(SimpleNamespace(url=redis)) as node:
        node.ask("send", "bullmq6", "bull", "q", options={"jobId": "a"})
    output = run("remove", redis, "--queue", "q", "a", "--yes").stderr
    for text in explanations(broker, f"bunqueue://127.0.0.1:{broker.port}", "q", output.split()[-1]):
        contains(text, "another address or database", "`onceoverd activity`")
    contains(run("activity").stdout, redis)
    assert len(undo(output)) == len(rows("jobs", redis)) == 1
