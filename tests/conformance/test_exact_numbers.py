"""No front end rounds a long number in a JSON payload."""
import json

import pytest

from conformance.drivers import Onceover
from conformance.test_consequences import local
from conformance.test_saved_jobs import EXACT, in_queue, on, rows, run
from kit.assertions import contains
from kit.mcp import Mcp

pytestmark = pytest.mark.usefixtures("shared_files")
DIGITS = "12345678901234567890123"


@on("bullmq")
@pytest.mark.parametrize("template", ["{}", "[{}]"], ids=["single", "batch"])
def test_mcp_sends_an_object_as_it_was_written(t, template):
    params = {"name": "replay_add", "arguments": {"queue": "q", "id": t.server.add("q"), "data": "DATA"}}
    call = json.dumps({"jsonrpc": "2.0", "id": 9, "method": "tools/call", "params": params}).replace('"DATA"', EXACT)
    with Mcp("mcp", t.address, "--allow-changes") as mcp:
        print(template.format(call), file=mcp.process.stdin, flush=True)
        contains(mcp.process.stdout.readline(), "Created job `2`")
    assert t.server.redis("HGET", "bull:q:2", "data") == EXACT


@on("bullmq")
@pytest.mark.parametrize("number", [DIGITS, f"0.{DIGITS}"], ids=["integer", "decimal"])
def test_the_drawer_shows_every_digit(t, number):
    job = t.server.add("q")
    payload = EXACT.replace(DIGITS, number)
    t.server.redis("HSET", f"bull:q:{job}", "data", payload)
    t.connect()
    detail = t.rpc("job", id=f"q/{job}")
    texts = [detail["data"], detail["raw"], t.rpc("jobData", id=f"q/{job}", part="record", plain=True)]
    run(*in_queue(t, "remove", job, "--yes"))
    [row] = t.rpc("jobs", removed="only", limit=1)["rows"]
    copy = t.rpc("savedCopy", id=row["removed"]["copy"]["id"])
    for text in [*texts, copy["data"], copy["raw"]]:
        contains(text["text"], number)
    assert json.loads(texts[2]["text"])["data"] == json.loads(payload)


@on("bunqueue", "onceover")
def test_a_long_decimal_is_not_rounded_silently(t):
    payload = f'{{"rate": 0.{DIGITS}}}'
    job = t.server.add("q", {"rate": 1})
    contains(run("add", t.address, "q", "--data", payload, "--yes").stderr, "rounds the number")
    with Mcp("mcp", t.address, "--allow-changes") as mcp:
        contains(mcp.call("replay_add", queue="q", id=job, data=payload, state="waiting")[1], "Created job", "rounds the number")
    assert "rounds" not in run("add", t.address, "q", "--data", '{"rate": 0.10000000000000001}', "--yes").stderr
    t.connect(allow_changes=True)
    for ui in [t, local(t)] if isinstance(t.server, Onceover) else [t]:
        target = t.id(job) if ui is t else job
        detail = ui.rpc("job", id=target)
        request = {"id": target, "generation": detail["generation"], "dataMark": detail["dataMark"]}
        contains(ui.rpc("editJobData", **request, dataText=payload)["message"], "would be rounded")
        assert t.server.data("q", job) == {"rate": 1}
    ui.change("editJobData", **request, dataText='{"rate": 0.10000000000000001}')
    assert t.server.data("q", job) == {"rate": 0.1}


def test_the_last_digit_counts_for_the_status_of_an_add(broker):
    def statuses(key, first, second):
        """Removes a job, and adds another with its key."""
        local = ["--port", broker.port, "--yes"]
        [added] = rows("add", *local, "mail@bullmq", "--data", f'{{"id":{first}}}', "--key", key)
        run("remove", *local, "--queue", "mail@bullmq", added["job"])
        run("add", *local, "mail@bullmq", "--data", f'{{"id":{second}}}', "--key", key)
        return [add["status"] for add in rows("adds", "--port", broker.port) if add["key"] == key]

    assert statuses("user:42", DIGITS, DIGITS[:-1] + "4") == statuses("short", 1, 2) != statuses("same", DIGITS, DIGITS)
