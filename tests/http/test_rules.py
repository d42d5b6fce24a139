"""Deduplication rules: the broker finds repeats of programs that name no key, whichever way their adds come."""
import os
import re
import subprocess

import msgpack

from kit.broker import NAMES, program
from kit.assertions import PATIENCE_S, contains, same, until
from kit.rest import Client, Socket

MINUTE_MS = 60_000
ID = re.compile(rb"[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f-]{21}")
MOMENT = re.compile(rb"\b\d{13}\b")


def rule_of(queue, **fields):
    return {"queue": queue, "same": None, "ttl": None, "extend": False, "replace": False, "mark": False, **fields}


def test_by_http(broker):
    """a rule is set, read, listed and removed over HTTP; a wrong one is refused by the name of its field"""
    client, path = Client(broker), "/queues/by-http/deduplication-rule"
    same(client.good("GET", path)["data"], {"rule": None})
    rule = rule_of("by-http", same=["customer.id", "invoice"], ttl=MINUTE_MS)
    same(client.good("PUT", path, {"same": ["invoice", "customer.id"], "ttl": MINUTE_MS})["data"], {"rule": rule})
    same(client.good("GET", "/deduplication-rules")["data"], {"rules": [rule]})
    for body, error in (({"same": []}, "same must list at least one payload field"), ({"ttl": 0}, "ttl must be at least 1"), ({"extend": True}, "extend requires a ttl")):
        status, answer = client.ask("PUT", path, body)
        same((status, answer["ok"]), (400, False))
        contains(answer["error"], error)
    same(client.good("GET", path)["data"], {"rule": rule})
    same([client.good("DELETE", path)["data"] for _ in range(2)], [{"removed": True}, {"removed": False}])


def test_every_way(broker):
    """an add meets the first one whether it comes alone or in a batch, by TCP, over HTTP or through a WebSocket"""
    client, queue = Client(broker), "every-way"
    client.good("PUT", f"/queues/{queue}/deduplication-rule", {"same": ["invoice"], "ttl": MINUTE_MS})
    # Long data is looked into elsewhere.
    adds = [{"name": "pay", "data": {"pad": "x" * size, "invoice": 7}} for size in (1, 100_000)]
    first = client.good("POST", f"/queues/{queue}/jobs", adds[0])["id"]
    socket = Socket(client)
    with broker.connect() as wire:
        for add in adds:
            same(wire.call("PUSH", queue=queue, **add)["id"], first)
            same(wire.call("PUSHB", queue=queue, jobs=[add, add])["ids"], [first, first])
            again = client.good("POST", f"/queues/{queue}/jobs", add)
            same(again["id"], first)
            contains(again["decision"]["why"], "Deduplicated by the `every-way` rule", "holds the key, which expires in")
            same(client.good("POST", f"/queues/{queue}/jobs/bulk", {"jobs": [add, add]})["ids"], [first, first])
        same(socket.ask("PUSH", queue=queue, **adds[0])["id"], first)
        socket.close()
        same(wire.call("Count", queue=queue)["count"], 1)
        # What follows a command on its connection follows the rule that it sets.
        numbers = [wire.send({"cmd": "RemoveDeduplicationRule", "queue": queue}), wire.send({"cmd": "PUSH", "queue": queue, **adds[0]})]
        same([wire.read(number).get("id") == first for number in numbers], [False, False])
        same(wire.call("ListDeduplicationKeys", queue=queue)["data"]["total"], 0)


def test_left_alone(broker):
    """adds with a key or an id, children, parents and runs of schedules make their own jobs"""
    queue, data = "left-alone", {"invoice": 7}
    with broker.connect() as wire:
        wire.call("SetDeduplicationRule", queue=queue)
        first = wire.call("PUSH", queue=queue, data=data)["id"]
        ids = [wire.call("PUSH", queue=queue, data=data, **own)["id"] for own in ({"jobId": "own"}, {"uniqueKey": "own"}, {"dependsOn": [first]})]
        up, down = {"__parentId": "top", "__parentQueue": queue}, ["left", "right"]
        children = [{"id": id_, "queue": queue, "input": {"name": "n", "data": {**data, **up}, "parentId": "top"}} for id_ in down]
        of_top = {"name": "n", "data": {**data, "__childrenIds": down}, "dependsOn": down, "childrenIds": down}
        top = {"id": "top", "queue": queue, "input": of_top}
        same(wire.call("PUSHF", jobs=[*children, top])["ok"], True)
        wire.call("Cron", name="left-alone", queue=queue, data=data, repeatEvery=20, preventOverlap=False, immediately=True)
        until("the schedule has run", lambda: wire.call("CronGet", name="left-alone")["cron"]["executions"] > 2, PATIENCE_S)
        wire.call("CronDelete", name="left-alone")
        counts = wire.call("GetJobCounts", queue=queue)["counts"]
        # The parent and the job that depends on the first one wait for others.
        same((len({first, *ids}), counts["waiting-children"], counts["waiting"] >= 3 + 2 + 3), (4, 2, True))
        same(wire.call("PUSH", queue=queue, data=data)["id"], first)


def answers(broker, queue):
    """What a client reads as bytes, without what differs from one moment to the next."""
    client, said = Client(broker), []
    with broker.connect() as wire:
        for command in ({"cmd": "PUSH", "data": {"n": 1}}, {"cmd": "PUSHB", "jobs": [{"name": "n", "data": {"n": 1}}] * 3}, {"cmd": "GetJobCounts"}):
            said.append(msgpack.packb({**wire.call(queue=queue, **command), "reqId": 0}))
        same(wire.call("ListDeduplicationKeys", queue=queue)["data"]["total"], 0)
    for path, body in (("", {"data": {"n": 1}}), ("/bulk", {"jobs": [{"name": "n", "data": {"n": 1}}] * 2})):
        said.append(client.raw("POST", f"/queues/{queue}/jobs{path}", body)[2])
    said.append(client.raw("GET", f"/queues/{queue}/jobs/list")[2])
    return [MOMENT.sub(b"MOMENT", ID.sub(b"ID", text)).replace(queue.encode(), b"QUEUE") for text in said]


def test_marks(broker):
    """a rule that only marks changes no answer, and the log of adds says what it would have done"""
    with broker.connect() as wire:
        wire.call("SetDeduplicationRule", queue="marked", mark=True)
    same(answers(broker, "marked"), answers(broker, "simple"))
    rows = [row for row in broker.rpc({"type": "adds", "limit": 100})["rows"] if row["queue"] == "marked"]
    same([row["decision"] for row in rows], ["created.marked"] * 5 + ["created"] * 2)
    contains(rows[0]["why"], "Created (dry run): the `marked` rule would treat this add as a duplicate")


def test_by_terminal(broker):
    """a rule is set, shown and stopped in a terminal"""
    environment = {name: value for name, value in os.environ.items() if name not in NAMES}

    def rule(*args, code=0):
        command = [program(), "rule", "--port", str(broker.port), *args]
        done = subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        same((args, done.returncode), (args, code))
        return done.stdout + done.stderr

    text = "In the `mails` queue, an add is a duplicate if a job created in the last 10 minutes has the same job name and the same values for `kind` and `user`. Duplicates are discarded."
    contains(rule("mails", "--same", "user,kind", "--within", "10m"), text)
    contains(rule(), text)
    contains(rule("mails", "--json"), '"ttl":600000')
    contains(rule("mails", "--same", "a;b", code=1), "same[0] must be one field")
    contains(rule("mails", "--stop"), "released its keys. Jobs were kept")
    contains(rule("mails", "--stop", code=3), "has no rule")
