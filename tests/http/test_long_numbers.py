"""Integers beyond 2^53: keys, job IDs, hashes and rules use the digits that were sent, and rounding is reported."""
import hashlib
import json
import os
import subprocess

from kit.assertions import PATIENCE_S, contains, same
from kit.broker import NAMES, program
from kit.rest import Client, Socket

ID = 820982911946154508
STORED = 820982911946154496
# Each of these rounds to the same double as the next integer.
LONG = (2**53, ID, -ID, 2**64 - 2, 2**64, 10**30 + 1)
IDENTITIES = {
    "rule": lambda number: {"data": {"order": {"id": number}}},
    "all": lambda number: {"data": [number]},
    "hash": lambda number: {"data": {"id": number}, "dedup": {"hash": True}},
    "key": lambda number: {"data": {}, "deduplication": {"id": number}},
    "unique": lambda number: {"data": {}, "uniqueKey": number},
}


def rows(broker, queue):
    """Returns the queue's rows in the add log, newest first."""
    return [row for row in broker.rpc({"type": "adds", "limit": 200})["rows"] if row["queue"] == queue]


def fact(row, label):
    return next(fact["text"] for fact in row["facts"] if fact["label"] == label)


def set_rule(broker, queue, **rule):
    Client(broker).good("PUT", f"/queues/{queue}/deduplication-rule", rule)


def test_every_way_in(broker):
    """neighboring long integers are different jobs, and the same integer is one job whichever way it arrives"""
    client = Client(broker)
    socket = Socket(client)
    set_rule(broker, "rule", same=["order.id"])
    set_rule(broker, "all")
    with broker.connect() as wire:
        for queue, make in IDENTITIES.items():
            ids = set()
            for number in (number + step for number in LONG for step in (0, 1)):
                add = {"name": "n", **make(number)}
                first = client.good("POST", f"/queues/{queue}/jobs", add)["id"]
                again = [
                    client.good("POST", f"/queues/{queue}/jobs/bulk", {"jobs": [add]})["ids"][0],
                    client.good("POST", "/commands/PUSH", {"queue": queue, **add})["id"],
                    socket.ask("PUSH", queue=queue, **add)["id"],
                    *([wire.call("PUSH", queue=queue, **add)["id"]] if number < 2**64 else []),
                ]
                same((queue, number, set(again)), (queue, number, {first}))
                ids.add(first)
            same((queue, len(ids)), (queue, 2 * len(LONG)))
    socket.close()


def test_digits(broker):
    """a job ID, a dependency and a hash have the digits that were sent"""
    client = Client(broker)
    for number in LONG:
        added = client.good("POST", "/queues/digits/jobs", {"jobId": number + 1})
        same((added["id"], "rounded" in added), (str(number + 1), False))
        same(client.good("POST", "/commands/GetJob", {"id": number + 1})["job"]["id"], str(number + 1))
    child = client.good("POST", "/queues/digits/jobs", {"dependsOn": [ID + 1]})["id"]
    same(client.good("GET", f"/jobs/{child}")["job"]["dependsOn"], [str(ID + 1)])
    hashed = client.good("POST", "/queues/digits/jobs", {"data": {"id": ID}, "dedup": {"hash": True}})["id"]
    same(client.good("GET", f"/jobs/{hashed}")["job"]["uniqueKey"], hashlib.sha256(b'{"id":%d}' % ID).hexdigest())


def test_lost_digits(broker):
    """a float beyond 2^53 is refused as a key, ID or hash input; under a rule it creates a job, and the add says why"""
    lost = float(ID)
    set_rule(broker, "floats", same=["id"])
    with broker.connect() as wire:
        for field, add in (
            ("jobId", {"jobId": lost}),
            ("uniqueKey", {"uniqueKey": float(2**53)}),
            ("deduplication.id", {"deduplication": {"id": -1e30}}),
            ("dependsOn", {"dependsOn": [lost]}),
            ("hashed", {"data": {"id": lost}, "dedup": {"hash": True}}),
        ):
            contains(wire.call("PUSH", queue="refused", **add)["error"], field, "send it as a string")
            contains(Client(broker).ask("POST", "/queues/refused/jobs", add)[1]["error"], field, "send it as a string")
        same(wire.call("PUSH", queue="safe", jobId=float(2**53 - 1))["id"], str(2**53 - 1))
        same(len({wire.call("PUSH", queue="floats", data={"id": lost})["id"] for _ in range(2)}), 2)
    contains(rows(broker, "floats")[0]["why"], "The rule was not applied: `id`", "lost digits")
    what_if = broker.rpc({"type": "whatIf", "queue": "floats", "rule": None, "withOwn": False, "after": 0, "limit": 10})
    contains(" ".join(what_if["notes"]), "2 adds have a float")


def test_rounding_is_reported(broker):
    """the response and the add's row name rounded numbers, and workers get a double"""
    client, add = Client(broker), {"name": "n", "data": {"items": [{"id": ID}], "exact": 2**60}}
    socket = Socket(client)
    added = client.good("POST", "/queues/rounded/jobs", add)
    same(added["rounded"], ["data.items[0].id"])
    contains(added["warning"], "as strings")
    same(socket.ask("PUSH", queue="rounded", **add)["rounded"], ["data.items[0].id"])
    same("rounded" in socket.ask("PUSH", queue="not a queue", **add), False)
    socket.close()
    same(client.good("POST", "/queues/rounded/jobs/bulk", {"jobs": [{"data": 1}, add]})["rounded"], ["jobs[1].data.items[0].id"])
    flow = {"jobs": [{"id": "top", "queue": "rounded", "input": add}]}
    same(client.good("POST", "/commands/PUSHF", flow)["rounded"], ["jobs[0].input.data.items[0].id"])
    texts = [fact(row, "number rounded") for row in rows(broker, "rounded") if row["dataPreview"] != "1"]
    same(len(texts), 4)
    for text in texts:
        contains(text, f"`items[0].id` was rounded from {ID} to {STORED}.")
    same(client.good("PUT", "/jobs/top/data", {"data": ID})["rounded"], ["data"])
    with broker.connect() as wire:
        stored = [wire.call("GetJob", id=added["id"])["job"]["data"]["items"][0]["id"], wire.call("GetJob", id="top")["job"]["data"]]
    same([(type(number), number) for number in stored], [(float, STORED)] * 2)


def test_in_the_app(broker):
    """replay, the composer, its dry run and What if use the digits that were sent, also after a restart"""
    client, queue = Client(broker), "app"
    set_rule(broker, queue, same=["a.b.n"], ttl=600_000)
    numbers = (ID, ID + 1, 10**30 + 1, 10**30 + 2)
    ids = [client.good("POST", f"/queues/{queue}/jobs", {"data": {"a": {"b": {"n": number}}}})["id"] for number in numbers]
    broker.stop()
    broker.start()
    for row, number, job in zip(reversed(rows(broker, queue)), numbers, ids, strict=True):
        same(broker.replay(row["seq"])["jobId"], job)
        text = broker.rpc({"type": "addData", "seq": row["seq"], "plain": False})["text"]
        same(json.loads(text)["a"]["b"]["n"], number)
        draft = broker.rpc({"type": "draft", "seq": row["seq"]})["add"]
        for add in (draft, {**draft, "dataText": text}, {**draft, "dataText": text, "origin": None}):
            same(broker.rpc({"type": "dryRun", **add})["decision"], "existing.key")
            same(broker.rpc({"type": "sendAdd", **add})["jobId"], job)
    sent = broker.rpc({"type": "sendAdd", **draft, "origin": None, "dataText": json.dumps({"a": {"b": {"n": 10**30 + 3}}})})
    contains(sent["message"], "Created", "was rounded")
    rule = {"same": ["a.b.n"], "ttlMs": 600_000, "extend": False, "replace": False}
    what_if = broker.rpc({"type": "whatIf", "queue": queue, "rule": rule, "withOwn": False, "after": 0, "limit": 10})
    same({group["title"] for group in what_if["groups"]}, {str(number) for number in (*numbers, 10**30 + 3)})


def test_terminal_replay(broker):
    """a replay from the terminal keeps 64-bit integers and the key of a rounded payload, and refuses data that it would round"""
    set_rule(broker, "terminal", same=["id"])
    environment = {name: value for name, value in os.environ.items() if name not in NAMES}

    def replay(job, number=None):
        data = [] if number is None else ["--data", json.dumps({"id": number})]
        command = [program(), "replay", "--port", str(broker.port), "--queue", "terminal", job, "--yes", "--json", *data]
        done = subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        return json.loads(done.stdout)["job"] if done.stdout else done.stderr

    with broker.connect() as wire:
        exact = wire.call("PUSH", queue="terminal", name="n", data={"id": ID})["id"]
    rounded = Client(broker).good("POST", "/queues/terminal/jobs", {"name": "n", "data": {"id": ID + 1}})["id"]
    same([replay(exact), replay(rounded), replay(exact, ID + 1)], [exact, rounded, rounded])
    same(replay(rounded, float(ID)) in (exact, rounded), False)
    contains(replay(exact, 10**30 + 1), "Send it as a string instead")
