"""A copy has the deleted payload, even if the job has another one while it is copied."""
import itertools
import json

import pytest

from conformance.drivers import HOUR, BullMq
from conformance.test_copy_fates import race_with_saving
from conformance.test_replace_races import ADD_MARKERS
from conformance.test_saved_jobs import in_queue, on, run
from conformance.test_saved_local import DEFERRING, push, saved
from kit.prompt import Prompt
from redis_server.client import Client

pytestmark = pytest.mark.usefixtures("own_activity_log")


def replace_during_edit(t, edited_at):
    """Edits the owner before request number `edited_at`, and reverts that before the add. Returns the exit code."""
    def set_payload(value):
        if isinstance(t.server, BullMq):
            t.server.redis("HSET", f"bull:q:{job}", "data", json.dumps({"v": value}))
        else:
            t.server.wire.call("Update", id=job, data={"v": value})

    def on_request(chunk):
        if any(marker in chunk for marker in ADD_MARKERS):
            t.proxy.on_request = None
            set_payload("deleted")
        elif next(numbers) == edited_at:
            set_payload("passing")

    numbers = itertools.count()
    key = f"k{edited_at}"
    job = t.server.add("q", key=key, delay=HOUR)
    set_payload("deleted")
    t.proxy.on_request = None
    prompt = Prompt(*in_queue(t, "add", "--key", key, "--replace", "--data", "{}"))
    t.proxy.on_request = on_request
    return prompt.confirm()[0]


@on("bullmq", "onceover")
def test_an_add(t, monkeypatch):
    monkeypatch.setenv("ONCEOVER_SAVED_JOBS", t.host.activity_env["ONCEOVER_SAVED_JOBS"])
    refusals = next(number for number in range(100) if replace_during_edit(t, number) == 0)
    assert (refusals > 0, saved(t.host)) == (True, ["deleted"])


@pytest.mark.parametrize("victim", ["job", "deferred", "bullmq"])
def test_an_obliteration(broker, victim):
    def set_payload(value):
        if victim == "bullmq":
            redis("HSET", "bull:q:1", "data", json.dumps({"v": value}))
        elif victim == "deferred":
            push(wire, value, **DEFERRING)
        else:
            wire.call("Update", id=job, data={"v": value})

    queue = "q@bullmq" if victim == "bullmq" else "q"
    with broker.connect() as wire, Client(broker.port) as redis:
        push(wire, "creates the file")
        broker.rpc({"type": "drainQueue", "queue": "q"})
        run("add", "--port", broker.port, "--queue", "q@bullmq", "--data", "{}", "--yes")
        job = push(wire, "owner", **DEFERRING)
        if victim == "deferred":
            wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)
        set_payload("previewed")
        plan = broker.rpc({"type": "jobsPreview", "action": "obliterate", "jobs": {"by": "matching", "queue": queue, "filter": ""}})["plan"]
        set_payload("passing")
        race_with_saving(broker, {"type": "obliterateQueue", "queue": queue, "plan": plan}, lambda: set_payload("previewed"))
    assert saved(broker)[1:] in ([], ["previewed"])
