"""The options and exit codes of `check`."""
import json
import shlex
from types import SimpleNamespace

from actions.places import HOUR, on
from attach.servers import Program, onceoverd, rows
from kit.assertions import contains, same, until


def check(address, *flags):
    code, output, said = onceoverd("check", address, "--json", "--ignore", "no-workers", *flags)
    return code, [json.loads(line) for line in output.splitlines()], said


def add_copies(place):
    return [place.do("send", name=name, data=data) for name, data in [("ship", {"a": 1, "b": 2}), ("ship", {"b": 2, "a": 1}), ("ship", {"a": 2}),
                                                                      ("ship", {"a": 2}), ("pack", {}), ("pack", {})]]


@on("redis bullmq6")
def test_exit_codes(place):
    url = place.server.url
    same(onceoverd("check", url)[0], 0)
    add_copies(place)
    contains(onceoverd("check", url, "--max-wait", "1ms")[1], "error: not-moving in bull:mail", "warning: queued-copies in bull:mail (ship)")
    flags = ["", "--strict", "--strict --ignore queued-copies", "--strict --ignore queued-copies:mail", "--strict --ignore queued-copies:bull:mail",
             "--strict --ignore queued-copies:other", "--ignore copies", "--ignore queued-copies:", "--queue mial"]
    same([check(url, *text.split())[0] for text in flags], [0, 3, 0, 0, 0, 3, 2, 2, 1])
    place("ACL", "SETUSER", "default", "-lrange")
    same(check(url)[0], 1)


@on("redis bullmq6")
def test_rows_are_grouped_by_pattern(place):
    for name in ("user-1-undefined", "user-2-undefined", "page:NaN"):
        place.do("send", data={"of": name}, options=place.key(name) | {"delay": HOUR})
    same([(row["pattern"], row["count"], row["category"]) for row in check(place.server.url)[1]],
         [("user-*", 2, "pattern"), ("page:*", 1, "pattern")])
    for name in "abcdef":
        place.do("send", data={"of": name}, options=place.key(f"{name}-NaN"))
    same([(row["pattern"], row["count"]) for row in check(place.server.url)[1]], [("*", 9)])


@on("redis bullmq6")
def test_a_partial_count_says_so(place):
    place.do("many", count=700, options=[{}])
    place.do("send", data={"text": "x" * 100_000})
    code, [row], said = check(place.server.url)
    same((code, row["count"], row["countIsMinimum"], row["problem"][:12]), (0, 700, True, "At least 700"))
    contains(said, "too large to compare")
    until("the first check has ended", lambda: place.ask("look") and (view := place.ask("alerts"))["active"] and not view["checking"])
    contains(json.dumps(place.ask("alerts")), "At least 500", "run `onceoverd check`")


@on("redis bullmq6", "local bullmq5", "redis bull4")
def test_the_printed_command_lists_the_copies(place):
    jobs = add_copies(place)
    [command] = [row["command"] for row in check(place.server.url)[1] if row["pattern"] == "ship"]
    assert [row["id"] for row in rows(*shlex.split(command)[1:])] == jobs[:4]
    assert len(rows("jobs", place.server.url)) == 6


def test_bunqueue_queues(broker):
    address = f"127.0.0.1:{broker.port}"
    with broker.connect() as wire:
        for trace in "abc":
            wire.call("PUSH", queue="mail", data={"to": "ada", "traceId": trace})
        children = [wire.call("PUSH", queue="parts", data={}, groupId=group)["id"] for group in "ab"]
        wire.call("PUSH", queue="parts", data={"n": 1}, uniqueKey="doc-None", dependsOn=children)
        for text, trace in (("a", "1"), ("a", "2"), ("b", "3")):
            wire.call("PUSH", queue="docs", data={"text": text, "traceId": trace}, uniqueKey="doc-1")
            wire.call("PULL", queue="docs")
        expected = {("parts", "missing-value"), ("docs", "lost-change"), ("mail", "queued-copies")}
        same({(row["queue"], row["code"], row["count"]) for row in check(address)[1]}, {(*row, 3 if row[0] == "mail" else 1) for row in expected})
        same({(alert["queue"], alert["kind"].replace("_", "-")) for alert in broker.rpc({"type": "alerts"})["active"]}, expected)
        same([row["warn"] for row in broker.rpc({"type": "adds", "filter": "queue:docs", "limit": 9})["rows"]], [True, False, False])
        assert broker.rpc({"type": "muteQueue", "queue": "docs", "kind": "lost_change", "muted": True})["ok"]
        same([alert["kind"] for alert in broker.rpc({"type": "alerts"})["active"] if alert["muted"]], ["lost_change"])


def test_a_worker_that_disconnects_during_a_run(broker):
    address = f"127.0.0.1:{broker.port}"
    with Program(SimpleNamespace(url=f"redis://{address}")) as program:
        program.ask("send", "bullmq6", "bull", "mail")
        program.ask("take", "bullmq6", "bull", "mail")
    same([row["code"] for row in until("the worker is gone", lambda: check(address)[1])], ["worker-disconnected"])


@on("redis bullmq6", "local bullmq6")
def test_successful_retries_end_the_failure_rate(place):
    url = place.server.url
    for order in range(5):
        place.do("send", data={"order": order})
        place.do("fail", id=place.do("take"))
    same([row["code"] for row in check(url)[1]], ["failure-rate"])
    rows("retry", url, "--queue", "mail", "--all", "--yes")
    for _ in range(5):
        place.do("complete", id=place.do("take"))
    same(check(url)[1], [])
