"""A replay can edit its add, advice can be tried, and every front end can replay a discarded add."""
import json
import re
import shlex

import pytest

from actions.places import ALL, HOUR, on
from attach.servers import onceoverd, rows
from kit.assertions import contains, same
from kit.mcp import Mcp


def draft(place, job, add=None):
    return place.ask("draft", id=place.id(job), seq=add)["add"]


def replay(place, job, add=None, **edits):
    edited = draft(place, job, add) | edits
    prediction = place.ask("dryRun", **edited)
    return prediction, place.ask("sendAdd", **edited, plan=prediction["plan"])


@ALL
def test_edits_keep_the_other_options(place):
    others = {"attempts": 4, "removeOnComplete": {"age": 60, "count": 5}, "stackTraceLimit": 2}
    for prefix in ("bull", "twin"):
        place.do("send", prefix=prefix, options={"jobId": "first", "delay": HOUR, **place.key("a", ttl=HOUR), **others})
    original = draft(place, "first")
    same([original[name] for name in ("name", "jobId", "delayMs", "dedupId", "ttlMs")], ["ship", "first", HOUR, "a", HOUR])
    _, result = replay(place, "first", name="pack", jobId="second", delayMs=None, dedupId="b", ttlMs=None, priority=3)
    assert result["ok"], result
    place.do("send", prefix="twin", name="pack", options={"jobId": "second", "priority": 3, **place.key("b"), **others})
    same(place.stored("bull"), place.stored("twin"))


@on("local bullmq6", "redis bullmq6")
@pytest.mark.parametrize("option", ["keepLastIfActive", "reschedule"])
def test_newer_options(place, option):
    for prefix in ("bull", "twin"):
        job = place.do("send", prefix=prefix, options={"delay": HOUR if option == "reschedule" else 0, **place.key("a")})
        place.do("take", prefix=prefix)
    prediction, _ = replay(place, job, delayMs=2 * HOUR, **{option: True})
    contains(prediction["headline"], "restart the delay" if option == "reschedule" else "deferred")
    place.do("send", prefix="twin", options={"delay": 2 * HOUR, **place.key("a", **{option: True})})
    same(place.stored("bull"), place.stored("twin"))


@on("redis bullmq5", "redis bull4")
def test_an_option_that_the_library_lacks_is_refused(place):
    job = place.do("send", options=place.key("a"))
    original = draft(place, job)
    contains(place.ask("dryRun", **original | {"reschedule": True})["why"], "`reschedule`")
    contains(place.ask("dryRun", **original | {"dedupId": None, "ttlMs": 5})["why"], "without a deduplication key")


@on("local bullmq6")
def test_advice_can_be_tried(place):
    job = place.do("send", options={"jobId": "user-1"})
    place.do("take")
    place.do("send", data={"v": 2}, options={"jobId": "user-1"})
    add = place.ask("add", seq=2)
    contains(add["advice"], "keepLastIfActive")
    same(add["trial"], {"prefersKey": True, "ttlMs": 0, "extend": False, "keepLastIfActive": True})
    prediction, result = replay(place, job, add=2, jobId=None, dedupId="user-1", keepLastIfActive=True)
    same((prediction["chip"], result["ok"]), ("created", True))


def discard(place, is_bunqueue):
    """Adds a job and two duplicates, and returns a function that lists the payloads of the waiting jobs."""
    with place.broker.connect() as wire:
        for version in (1, 2, 3):
            if is_bunqueue:
                wire.call("PUSH", queue="mail", name="ship", data={"v": version}, uniqueKey="k", priority=0, maxAttempts=7)
            else:
                place.do("send", data={"v": version}, options=place.key("k") | {"attempts": 7})
    return lambda: sorted(row["data"]["v"] for row in rows("jobs", f"127.0.0.1:{place.broker.port}", "--queue", "mail"))


@on("local bullmq6")
@pytest.mark.parametrize("is_bunqueue", [False, True])
def test_the_command_line_replays_a_discarded_add(place, is_bunqueue):
    payloads = discard(place, is_bunqueue)
    address = f"127.0.0.1:{place.broker.port}"
    assert re.search(r"  #3  mail\S*  ship  k  Deduplicated", onceoverd("adds", address)[1])
    code, _, said = onceoverd("replay", address, "--queue", "mail", "--add", "2", "--yes")
    same(code, 3)
    contains(said, '{"v":2}', "will be deduplicated")
    offer = onceoverd("release", address, "--queue", "mail", "k", "--yes")[2].splitlines()[-1]
    contains(offer, "--add 3")
    same(onceoverd(*shlex.split(offer)[1:], "--yes")[0], 0)
    same(payloads(), [1, 3])
    same([row["seq"] for row in rows("adds", address)], [1, 2, 3, 4, 5])
    contains(json.dumps(place.ask("add", seq=5)["asked"]), '"7"')
    for queue, number in (("mail", "99"), ("other", "2")):
        code, _, said = onceoverd("replay", address, "--queue", queue, "--add", number, "--yes")
        same(code, 3)
        contains(said, f"no add #{number}")


@on("local bullmq6")
@pytest.mark.parametrize("is_bunqueue", [False, True])
def test_mcp_replays_a_discarded_add(place, is_bunqueue):
    payloads = discard(place, is_bunqueue)
    with Mcp("mcp", f"127.0.0.1:{place.broker.port}", "--allow-changes") as mcp:
        contains(mcp.call("list_adds", queue="mail")[1], "add: 3")
        [job] = rows("jobs", f"127.0.0.1:{place.broker.port}", "--queue", "mail")
        tool, arguments = mcp.call("remove_job", queue="mail", id=job["id"])[1].splitlines()[-1].split(maxsplit=1)
        contains(mcp.call(tool, **json.loads(arguments), preview=True)[1], "will create a job", '{"v":3}')
        assert mcp.call(tool, **json.loads(arguments))[0]
        contains(mcp.call(tool, queue="mail")[1], "either id")
    same(payloads(), [3])


@on("redis bullmq6")
def test_redis_has_no_add_log(place):
    place.do("send")
    code, _, said = onceoverd("replay", place.server.url, "--queue", "mail", "--add", "1", "--yes")
    same(code, 1)
    contains(said, "has no add log")
