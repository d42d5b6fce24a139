"""A rule is the one that was typed, or it is refused."""
import json
import os
import subprocess

from kit.assertions import PATIENCE_S, contains, same
from kit.broker import NAMES, program
from kit.rest import Client, Socket


def terminal(broker, *args):
    environment = {name: value for name, value in os.environ.items() if name not in NAMES}
    command = [program(), *args, "--port", str(broker.port)]
    return subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE_S, check=False)


def test_misspelled_fields(broker):
    """a misspelled field of a rule is refused with a suggestion, and so are an empty body and a wrapped rule"""
    client, path = Client(broker), "/queues/typos/deduplication-rule"
    typos = {"marks": "mark", "dry_run": "mark", "within": "ttl", "tll": "ttl", "ttlMs": "ttl", "TTL": "ttl", "parts": "same", "repalce": "replace"}
    with broker.connect() as wire:
        for typo, field in typos.items():
            error = f"Unknown rule field `{typo}`. Did you mean `{field}`?"
            same(client.ask("PUT", path, {typo: True}), (400, {"ok": False, "error": error}))
            same(wire.call("SetDeduplicationRule", queue="typos", **{typo: True})["error"], error)
    for body, error in ((b"", "empty"), ({"rule": {"same": ["id"]}}, "top level"), ({"same": ["a;b"]}, "one field"), ({"same": ["a.*"]}, "wildcard")):
        status, response = client.ask("PUT", path, body)
        same(status, 400)
        contains(response["error"], error)
    same(client.good("GET", path)["data"]["rule"], None)


def test_unknown_fields(broker):
    """other unknown fields of a rule and of an add's deduplication option are named, and a rule that was read can be set again"""
    client, path = Client(broker), "/queues/unknown/deduplication-rule"
    same(client.good("PUT", path, {"same": ["id"], "name": "n", "comment": "c"})["ignored"], ["comment", "name"])
    rule = client.good("GET", path)["data"]["rule"]
    same(client.good("PUT", path, rule), {"ok": True, "data": {"rule": rule}})
    same(client.good("PUT", path, {})["data"]["rule"]["same"], None)
    socket = Socket(client)
    for option in ("dedup", "deduplication"):
        add, ignored = {"data": {}, option: {"id": "a", "tll": 5000}}, [f"{option}.tll"]
        same(client.good("POST", "/queues/unknown/jobs", add)["ignored"], ignored)
        same(client.good("POST", "/queues/unknown/jobs/bulk", {"jobs": [add]})["ignored"], ignored)
        same(client.good("POST", "/commands/PUSH", {"queue": "unknown", **add})["ignored"], ignored)
        same(socket.ask("PUSH", queue="unknown", **add)["ignored"], ignored)
    socket.close()
    same(client.good("POST", "/queues/unknown/jobs", {"dedup": {"id": "a"}, "deduplication": {"id": "b"}})["ignored"], ["deduplication"])


def test_missing_field(broker):
    """an add that lacks a field of the rule says so; under a dry run only its row does"""
    client, why = Client(broker), "Created. The rule was not applied: the payload has no `invoiceId`."
    for mark in (False, True):
        client.good("PUT", "/queues/missing/deduplication-rule", {"same": ["invoiceId"], "mark": mark})
        decision = client.good("POST", "/queues/missing/jobs", {"data": {"invoice_id": 1}})["decision"]
        same(decision["why"] == why, not mark)
        row = broker.rpc({"type": "adds", "limit": 1})["rows"][0]
        same(row["why"], why)
        contains(row["short"], "no `invoiceId`")
    client.good("DELETE", "/queues/missing/deduplication-rule")
    same("rule" in broker.replay(row["seq"])["message"], False)


def test_repeated_flags(broker):
    """--same, --state and --find add up; another flag with two values is a usage error"""
    rule = json.loads(terminal(broker, "rule", "flags", "--same", "invoice", "--same", "event", "--json").stdout)
    same(rule["same"], ["event", "invoice"])
    for job, delay in (("red-fox", 0), ("grey-fox", 600_000)):
        Client(broker).good("POST", "/queues/flags/jobs", {"jobId": job, "delay": delay})
    for flags, jobs in ((("--state", "waiting", "--state", "delayed"), 2), (("--find", "grey", "--find", "fox"), 1)):
        same(len(terminal(broker, "jobs", "--queue", "flags", "--json", *flags).stdout.splitlines()), jobs)
    for flag, *args in (("--queue", "jobs", "--queue", "a", "--queue", "b"), ("--within", "rule", "flags", "--all", "--within", "1s", "--within=1h")):
        done = terminal(broker, *args)
        same(done.returncode, 2)
        contains(done.stderr, flag, "cannot be used multiple times")
