"""Reading BullMQ queues in unusual states: a full Redis, refused reads, old versions, misplaced data, and the cost of idle queues."""
import os
import subprocess
import sys

import pytest

from attach.idle import Ui, idle_cost, make_queues
from attach.servers import HERE, onceoverd, rows
from kit.assertions import PATIENCE_S, contains, same
from kit.clock import NOT_DUE

# Enough polls to include every periodic check at least once.
IDLE_POLLS = 10


def open_ui(broker, redis):
    ui = Ui(broker, redis.url)
    ui.read_everything()
    return ui


def test_full_redis(redis, bullmq):
    """a Redis at maxmemory can be read with and without scripts, and says that it is full"""
    job = bullmq.ask("add", "bullmq5", "bull", "full", key="held")["id"]
    redis("SET", "bull:full:de:stuck", "lost")
    redis("ACL", "SETUSER", "plain", "on", ">secret", "~*", "+@all", "-@scripting", "-info")
    redis("CONFIG", "SET", "maxmemory", 1)
    for url in (redis.url, f"redis://plain:secret@127.0.0.1:{redis.port}"):
        same({row["key"]: row["verdict"] for row in rows("keys", url)}, {"held": "rightful", "stuck": "stray"})
        same([add["job"] for add in rows("adds", url)], [job])
        same(rows("jobs", url, "--queue", "full", "--id", job)[0]["state"], "waiting")
    contains(onceoverd("keys", redis.url)[2], "is full", "--state completed --all")
    redis("CONFIG", "SET", "maxmemory", 0)
    assert "is full" not in onceoverd("keys", redis.url)[2]


def test_refused_reads_recover(redis, bullmq, broker):
    """lists that the server refuses say so, and are read once it allows them"""
    bullmq.ask("add", "bullmq5", "bull", "refused", key="held")
    redis("ACL", "SETUSER", "refused", "on", ">secret", "~*", "+@all", "-scan")
    ui = Ui(broker, f"redis://refused:secret@127.0.0.1:{redis.port}")
    ui.read_everything()
    same({note["list"] for note in ui.ask("overview")["place"]["incomplete"]}, {"keys", "adds", "queues"})
    redis("ACL", "SETUSER", "refused", "+scan")
    ui.wait("all lists are complete", lambda: "incomplete" not in ui.ask("overview")["place"])
    ui.wait("all lists have a row", lambda: all(ui.ask(name, **query)["rows"] for name, query in (
        ("keys", {"limit": 5}), ("adds", {"limit": 5}), ("queues", {}))))


def test_forbidden_queue(redis):
    """a queue that the user may not read is not reported as missing"""
    make_queues(redis, 1)
    redis("ACL", "SETUSER", "other", "on", ">secret", "~other:*", "+@all")
    for args in (["keys"], ["jobs", "--queue", "org-1"]):
        code, _, message = onceoverd(*args, f"redis://other:secret@127.0.0.1:{redis.port}")
        same(code, 1)
        contains(message, "permission", "bull:org-1:*")


def test_forbidden_prefix(redis, bullmq, broker):
    """lists name the queues that the user may not read, and a check does not pass without them"""
    bullmq.ask("add", "bullmq5", "bull", "orders", key="held")
    redis("MSET", "user:7:meta", "x", "user:8:id", "x", "i18n:app:de:title", "x")
    redis("ACL", "SETUSER", "tenant", "on", ">secret", "~bull:*", "+@all")
    url = f"redis://tenant:secret@127.0.0.1:{redis.port}"
    same(onceoverd("keys", url, "--check", "--json")[::2], (0, ""))

    for queue in ("orders", "carts"):
        bullmq.ask("add", "bullmq5", "shop", queue, key="held")
    redis("SET", "shop:carts:de:stuck", "lost")
    for args, expected in ((["keys", "--check"], 1), (["keys"], 0), (["queues"], 0), (["jobs"], 0), (["adds"], 0)):
        code, out, message = onceoverd(*args, url)
        same((args, code), (args, expected))
        contains(out, "orders")
        contains(message, "incomplete", "Skipped 2 queues", "`shop:carts:*`")
    contains(onceoverd("keys", url, "--queue", "orders")[2], "Skipped 1 queue", "`shop:orders`")
    same(onceoverd("keys", url, "--queue", "bull:orders", "--check")[0], 0)

    ui = Ui(broker, url)
    ui.wait("all lists are incomplete", lambda: {note["list"] for note in ui.ask("overview")["place"].get("incomplete", [])
                                                 if "shop:carts" in note["text"]} == {"keys", "adds", "queues"})
    redis("ACL", "SETUSER", "tenant", "~shop:*")
    same(onceoverd("keys", url, "--check")[0], 3)


def test_without_exec(redis, bullmq):
    """a user who may not run EXEC can read, with and without scripts, and a release names the permission"""
    bullmq.ask("add", "bullmq5", "bull", "exec", key="held")
    url = f"redis://noexec:secret@127.0.0.1:{redis.port}"
    for denied in ("-exec", "-@scripting"):
        redis("ACL", "SETUSER", "noexec", "on", ">secret", "~*", "+@all", "-exec", denied)
        same([(row["key"], row["ownerState"]) for row in rows("keys", url)], [("held", "waiting")])
    code, _, message = onceoverd("release", url, "--queue", "exec", "held", "--yes")
    same((code, redis("EXISTS", "bull:exec:de:held")), (1, 1))
    contains(message, "`+exec`")


def test_same_name_under_two_prefixes(redis, bullmq):
    """a change that finds nothing under the default prefix names the other queue"""
    bullmq.ask("add", "bullmq5", "bull", "orders", key="other")
    bullmq.ask("add", "bullmq5", "shop", "orders", key="cart")
    for command in ("release", "remove", "replay"):
        code, _, message = onceoverd(command, redis.url, "--queue", "orders", "cart", "--yes")
        same(code, 3)
        contains(message, "`shop:orders`")
    [entry] = [row for row in rows("activity", redis.url, "--queue", "orders") if row["action"] == "release"]
    contains(entry["detail"], "Key cart is not held")
    assert "shop" not in rows("why", redis.url, "--queue", "bull:orders", "cart")[0]["explanation"]
    contains(onceoverd("remove", redis.url, "--queue", "orders", "1")[2], "in bull:orders")


def test_owner_that_cannot_start(redis, broker):
    """`why` and a key's details say that the owner's queue has no workers or is paused"""
    # The test program would connect a worker.
    redis("HSET", "bull:idle:meta", "opts.maxLenEvents", 10000)
    redis("HSET", "bull:idle:1", "deid", "held", "timestamp", 1)
    redis("RPUSH", "bull:idle:wait", 1)
    redis("SET", "bull:idle:de:held", 1)
    ui = open_ui(broker, redis)

    def expect(code, sentence):
        contains(rows("why", redis.url, "--queue", "idle", "held")[0]["explanation"], sentence)
        ui.wait(code, lambda: [alert["code"] for alert in ui.ask("key", queue="idle", key="held")["row"]["attention"]] == [code])

    expect("no_worker", "found no worker")
    contains(onceoverd("queues", redis.url)[1], "no workers")
    same(onceoverd("pause", redis.url, "idle", "--yes")[0], 0)
    expect("paused", "The queue is paused")


def test_changes_without_events(redis, broker):
    """a release, a drain and a deleted queue reach the UI although they write no event"""
    make_queues(redis, 3)
    redis("SET", "bull:org-1:de:stuck", "lost")
    ui = open_ui(broker, redis)
    same(ui.ask("overview")["place"]["stuck"]["keys"], 1)
    redis("DEL", "bull:org-1:de:stuck", "bull:org-2:wait", *redis("KEYS", "bull:org-3:*"))
    ui.wait("the queues are current", lambda: [(row["name"], row["waiting"]) for row in ui.ask("queues")["rows"]] == [("org-1", 1), ("org-2", 0)])
    ui.wait("no key is stuck", lambda: not ui.ask("overview")["place"]["stuck"])


def test_empty_stream(redis):
    """adds whose events are all gone are reported as missed"""
    make_queues(redis, 30)
    redis("XTRIM", "bull:org-7:events", "MAXLEN", 0)
    redis("HSET", "bull:org-7:meta", "opts.maxLenEvents", 0)
    code, out, message = onceoverd("adds", redis.url, "--json")
    same((code, len(out.splitlines())), (1, 29))
    contains(message, "Missed 1 add in bull:org-7", "maxLenEvents")


def test_misplaced_keys(redis):
    """keys under an empty prefix are listed, and those under a keyPrefix or with invalid names are reported"""
    for base, queue in ((":empty", ":empty"), ("bull:prefixed", "abcbull:prefixed"), ("bull:binary", "bull:binary")):
        redis("HSET", f"{queue}:meta", "opts.maxLenEvents", 10_000)
        redis("SET", f"{base}:de:order".encode() + (b"\xff" if "binary" in base else b""), 1)
    same([(key["prefix"], key["key"]) for key in rows("keys", redis.url, "--queue", "empty")], [("", "order")])
    for queue, reason in (("prefixed", "keyPrefix: 'abc'"), ("binary", "not valid UTF-8")):
        for args in ([], ["--queue", queue]):
            code, _, message = onceoverd("keys", redis.url, *args)
            same(code, 1)
            contains(message, "Skipped 1 key", reason)


def test_older_versions(redis, broker):
    """BullMQ 4's names with a colon, markers and repeatable jobs are understood"""
    redis("HSET", "bull:jobs:daily:meta", "opts.maxLenEvents", 10_000)
    redis("LPUSH", "bull:jobs:daily:wait", "0:1700000000000")
    redis("ZADD", "bull:jobs:daily:repeat", 1, "report:::Europe/Berlin:25 * * * *", 2, "ping::::5000")
    redis("SET", "bull:jobs:daily:de:order", 1)
    same([(key["prefix"], key["queue"]) for key in rows("keys", redis.url, "--queue", "jobs:daily")], [("bull", "jobs:daily")])
    same(rows("jobs", redis.url, "--queue", "jobs:daily"), [])
    ui = open_ui(broker, redis)
    same([(row["name"], row["waiting"]) for row in ui.ask("queues")["rows"]], [("bull:jobs:daily", 0)])
    schedules = [(row["jobName"], row["pattern"], row["zone"], row["words"]) for row in ui.ask("schedules", limit=5)["rows"]]
    same(schedules, [("ping", None, "", "Every 5 seconds"), ("report", "25 * * * *", "Europe/Berlin", "Every hour at :25")])


def test_stopped_schedule_and_stalls(redis, bullmq, broker):
    """a schedule whose next job is lost is shown as stopped, and a job shows its stalls"""
    jobs = [bullmq.ask("schedule", "bullmq5", "bull", "nightly", id=name, repeat={"pattern": NOT_DUE}) for name in ("lost", "working")]
    redis("DEL", f"bull:nightly:{jobs[0]}")
    redis("HSET", f"bull:nightly:{jobs[1]}", "stc", 2)
    ui = open_ui(broker, redis)
    same([row["last"] for row in ui.ask("schedules", limit=5)["rows"]], ["stopped", ""])
    same(ui.ask("job", id=f"nightly/{jobs[1]}")["row"]["stalls"], 2)


@pytest.mark.parametrize("queues, commands_max, bytes_max", [(11, 5, 10_000), (500, 20, 100_000)], ids=["11-queues", "500-queues"])
def test_idle_queues(redis, broker, queues, commands_max, bytes_max):
    """an open UI sends at most 5 commands per second for 11 idle queues, and 20 for 500"""
    make_queues(redis, queues)
    for number in range(1, 11):
        redis("SET", f"bull:org-{number}:de:stuck", "lost")
    commands, transferred = idle_cost(Ui(broker, redis.url), redis, IDLE_POLLS)
    assert commands <= commands_max and transferred <= bytes_max, f"{commands:.1f} commands and {transferred:.0f} bytes per second"


def test_measure_script_starts():
    """measure.py can import its modules without pytest"""
    subprocess.run([sys.executable, os.path.join(HERE, "measure.py"), "no-measurement"], check=True, timeout=PATIENCE_S)
