"""Cases for past and live adds."""
import json
import subprocess
import threading

from conformance.drivers import HOUR
from conformance.session import case, needs
from kit.assertions import contains, same, until
from kit.broker import BARE_ENV


def add_duplicate(t):
    """Adds a job and a duplicate with another payload, and returns the job's ID."""
    job = t.server.add(t.queue, data={"n": "first"}, key="order")
    same(t.server.add(t.queue, data={"n": "second"}, key="order"), job)
    return job


def require_past_adds(t):
    t.require("pastAdds", lambda: t.cli("adds", code=1))


def duplicate_row(t):
    return t.wait("the duplicate is listed", lambda: next((row for row in t.rows("adds") if row["decision"] == "existing.key"), None))


@case
@needs("pastAdds")
def past_adds(t):
    """adds from before the connection are listed with their decisions"""
    job = add_duplicate(t)
    t.connect()
    require_past_adds(t)
    same([(add["decision"], add["job"], add["key"]) for add in t.cli("adds")], [("created", job, "order"), ("existing.key", job, "order")])
    row = duplicate_row(t)
    same((row["jobId"], row["idText"]), (t.id(job), "order"))
    same(t.rpc("add", seq=row["seq"])["row"]["decision"], "existing.key")
    with t.mcp() as mcp:
        contains(mcp.call("list_adds", queue=t.queue, key="order")[1], "created", "deduplicated")


@case
@needs("pastAdds", "replace")
def past_replace(t):
    """an add that replaced a job names both jobs"""
    first, second = (t.server.add(t.queue, key="order", delay=HOUR, ttl=HOUR, replace=True) for _ in range(2))
    t.connect()
    require_past_adds(t)
    same([(add["decision"], add["job"], add["removed"]) for add in t.cli("adds")], [("created", first, None), ("replaced", second, first)])


@case
@needs("liveAdds")
def live_adds(t):
    """adds appear in the UI as they arrive"""
    t.server.add(t.queue)
    t.connect()
    t.require_list("liveAdds", "adds")
    t.wait("adds are reported", lambda: t.server.add(t.queue) and t.rows("adds"))
    job = add_duplicate(t)
    same(duplicate_row(t)["jobId"], t.id(job))
    same([row["decision"] for row in t.rows("adds") if row["jobId"] == t.id(job)], ["existing.key", "created"])


@case
@needs("liveAdds")
def follow_adds(t):
    """`adds --follow` prints each add once, with the client and the duplicate's payload only where the backend declares them"""
    t.server.add(t.queue)
    t.connect()
    t.require("liveAdds", lambda: t.cli("adds", "--follow", code=1))
    adds = []
    with subprocess.Popen(t.command("adds", "--follow"), env=BARE_ENV, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as follower:
        reader = threading.Thread(target=lambda: adds.extend(map(json.loads, follower.stdout)))
        reader.start()
        try:
            until("adds are printed", lambda: adds or not t.server.add(t.queue))
            job = add_duplicate(t)
            last = t.server.add(t.queue)
            until("the last add is printed", lambda: any(add["job"] == last for add in adds))
        finally:
            follower.terminate()
            reader.join()
    created, duplicate = (add for add in adds if add["job"] == job)
    same((created["decision"], created["data"], duplicate["decision"], duplicate["key"]), ("created", {"n": "first"}, "existing.key", "order"))
    same(duplicate["data"], None if t.lacks("duplicatePayloads") else {"n": "second"})
    same(duplicate["client"] is None, bool(t.lacks("addClient")))


@case
@needs("liveCapture")
def live_capture(t):
    """live capture shows the client and payload of a duplicate"""
    add_duplicate(t)
    t.connect()
    t.require("liveCapture", lambda: same(t.status()["closely"], None))
    t.change("allowChanges", allowed=True)
    t.change("watch", forMs=HOUR)

    def captured():
        t.server.add(t.queue, data={"n": "captured"}, key="order")
        return next((row for row in t.rows("adds") if "captured" in row["dataPreview"]), None)

    row = t.wait("a duplicate is captured", captured)
    t.change("watch", forMs=None)
    same(row["decision"], "existing.key")
    contains(row["client"], "127.0.0.1")
