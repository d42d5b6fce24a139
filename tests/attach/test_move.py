"""`onceoverd move` brings queues to a real bunqueue, each job once. `MOVED_JOBS=100000` tries the kills with more jobs."""
import contextlib
import itertools
import os
import sqlite3

import msgpack
from playwright.sync_api import expect

from attach.bunqueue_servers import TOKEN, Postgres, Server
from attach.servers import onceoverd
from kit.broker import Broker, closed_port
from kit.assertions import contains, same, until
from kit.proxy import Disconnect, Relay

JOBS, HOUR = int(os.environ.get("MOVED_JOBS", 2_000)), 3_600_000
KEPT = ["name", "data", "state", "runAt", "priority", "lifo", "backoff", "backoffConfig", "timeout", "ttl", "tags", "groupId", "uniqueKey", "removeOnComplete"]


def move(broker, url, *words, code=0, answer="y\n"):
    ended, out, said = onceoverd("move", url, "--data", broker.data, *words, answer=answer, AUTH_TOKENS=TOKEN)
    assert ended == code, (ended, out, said)
    return out + said


def fill(call):
    """Leaves something of every kind. Returns the ids of the jobs that can move."""
    def push(queue="mail", **options):
        return call("PUSH", queue=queue, name="send", **{"data": {"to": "注文"}, **options})["id"]

    done = push(uniqueKey="done", dedup={"ttl": HOUR})
    call("ACK", id=done, token=call("PULL", queue="mail").get("token"))
    retried = push(jobId="retried", maxAttempts=5, backoff={"type": "fixed", "delay": HOUR})
    call("FAIL", id=retried, token=call("PULL", queue="mail").get("token"), error="no")
    push("books", dependsOn=[push("books")])
    call("Cron", name="nightly", queue="reports", jobName="report", data={"x": 1}, schedule="0 3 29 2 *", timezone="Europe/Berlin", maxLimit=9)
    call("RateLimit", queue="mail", limit=10, duration=2_000)
    call("SetConcurrency", queue="mail", limit=3)
    call("SetGroupConcurrency", queue="mail", groupId="acme", concurrency=2)
    call("SetStallConfig", queue="mail", config={"maxStalls": 7})
    call("SetDlqConfig", queue="mail", config={"autoRetry": True})
    call("SetDeduplicationRule", queue="held")
    call("Pause", queue="held")
    return [
        retried,
        push(uniqueKey="user-1", dedup={"ttl": HOUR, "replace": True}, priority=5, tags=["a"], timeout=9_000, ttl=HOUR),
        push(delay=HOUR, removeOnComplete=True, data={"bytes": b"\0\xff", "at": msgpack.Timestamp(1_800_000_000)}),
        push(groupId="acme"),
    ]


def settings(call):
    limits = call("GetQueueLimits", queue="mail")["data"]["limits"]
    others = [{**call(name, queue="mail", groupId="acme"), "reqId": None} for name in ("GetGroupConcurrency", "GetStallConfig", "GetDlqConfig")]
    return limits["rateLimit"], limits["concurrencyLimit"], others


def arrives(url, there, is_postgres=False):
    """Moves what `fill` leaves, and compares."""
    def record(call, id_):
        job = until("the job is known", lambda: call("GetJob", id=id_).get("job"))
        return {name: job[name] for name in KEPT}

    with Broker() as broker, broker.connect() as here:
        before = {id_: record(here.call, id_) for id_ in fill(here.call)}
        told = move(broker, url, answer="n\n", code=1)
        contains(told, "4 queues, 4 waiting or delayed jobs, 1 key and 1 schedule.", "1 key with a finished job cannot be moved",
                 "2 jobs with a parent, children or dependencies will stay", "1 deduplication rule will stay", "Nothing was changed")
        same("only in memory" in told, not is_postgres)
        same(there("ListQueues")["queues"], [])
        contains(move(broker, url), ": 4 jobs, 1 key and 1 schedule.")
        # Another broker of a fleet learns of it a moment later.
        until("the jobs are the same", lambda: {id_: record(there, id_) for id_ in before} == before)
        until("only what was paused is paused", lambda: [there("IsPaused", queue=queue)["paused"] for queue in ("mail", "held")] == [False, True])
        same(there("GetJob", id="retried")["job"]["maxAttempts"], 4)
        same(there("PUSH", queue="mail", name="send", data={}, uniqueKey="user-1")["id"], list(before)[1])
        same([(one["schedule"], one["timezone"], one["maxLimit"]) for one in until("the schedule is there", lambda: there("CronList")["crons"])], [("0 3 29 2 *", "Europe/Berlin", 9)])
        until("the settings are the same", lambda: settings(there) == settings(here.call))
        same([here.call("GetJob", id=id_)["ok"] for id_ in before], [False] * 4)
        same((here.call("CronList")["crons"], here.call("GetJobCounts", queue="books")["counts"]["waiting"]), ([], 1))


def test_everything():
    """what would stay is said first; then jobs, keys, schedules and limits are there as they were here"""
    with Server() as server:
        arrives(server.url, server.wire.call)


def test_to_a_fleet():
    """the same on PostgreSQL, seen by another broker of the fleet"""
    with Postgres() as postgres, Server(postgres) as server, Server(postgres) as other:
        arrives(server.url, other.wire.call, is_postgres=True)


def interrupt_second_batch(side):
    """Returns a relay hook. The server writes the second batch, but `side` is killed instead of the response being passed on."""
    batches = itertools.count(1)

    def hook(command, forward):
        response = forward(command)
        if command["cmd"] == "PUSHB" and next(batches) == 2:
            side.kill()
            raise Disconnect
        return response
    return hook


def stored(broker):
    with contextlib.closing(sqlite3.connect(os.path.join(broker.data, "onceover.db"))) as file:
        questions = ["SELECT id, name, state, run_at FROM job_overview", "SELECT key, owner_id FROM key_overview"]
        return [sorted(file.execute(question)) for question in questions]


def test_killed():
    """jobs move out and come back, none lost and none twice, though each side is killed while both have some"""
    def job(number):
        key = {"uniqueKey": f"key-{number}", "dedup": {"ttl": HOUR}} if number % 10 == 0 else {}
        return {"name": f"job-{number}", "data": {}, "delay": HOUR * (number % 7 == 0), **key}

    with Server() as server, Broker() as broker, Relay(server.port) as relay:
        with broker.connect() as here:
            for first in range(0, JOBS, 1_000):
                here.call("PUSHB", queue="q", jobs=[job(number) for number in range(first, first + 1_000)])
        before = stored(broker)
        same([len(rows) for rows in before], [JOBS, JOBS // 10])
        for side in (server, broker):
            relay.hook = interrupt_second_batch(side)
            contains(move(broker, relay.url, "--yes", code=1), "repeat", *(['leave queue "q" paused', ": 500 jobs"] if side is server else []))
            side.start()
            with broker.connect() as here:
                same([wire.call("PULL", queue="q")["job"] for wire in (here, server.wire)], [None, None])
        contains(move(broker, server.url, code=1), "was interrupted. Repeat it first")
        relay.hook = None
        broker.stop()
        contains(move(broker, relay.url), f"{JOBS - 1_500} jobs")
        same((stored(broker), server.wire.call("IsPaused", queue="q")["paused"]), ([[], []], False))
        server.kill()
        same(onceoverd("import", server.file, "--data", broker.data)[0], 0)
        assert stored(broker) == before, "they came back otherwise"


def test_refused():
    """a job that the server does not take stays and is named; a wrong address or queue changes nothing"""
    with Server() as server, Broker() as broker, broker.connect() as here, closed_port() as nobody:
        server.wire.call("PUSH", queue="q", name="n", data={}, uniqueKey="taken")
        for id_, options in {"twin": {"uniqueKey": "taken"}, "big": {"data": 2**63}, "fine": {}, "apart": {"queue": "other"}}.items():
            here.call("PUSH", **{"queue": "q", "name": "n", "data": {}, "jobId": id_, **options})
        contains(move(broker, f"bunqueue://127.0.0.1:{broker.port}", code=1), "is an Onceover")
        contains(move(broker, f"bunqueue://127.0.0.1:{nobody}", code=1), f"Cannot connect to 127.0.0.1:{nobody}: connection refused")
        contains(move(broker, f"127.0.0.1:{nobody}", code=1), "must be bunqueue://")
        contains(move(broker, server.url, "--queue", "nope", code=1), 'no queue "nope"')
        contains(move(broker, server.url, "--queue", "q"), ": 1 job.", '"twin" in queue "q"', 'holds the key "taken"', 'refused the job (1 job):\n  "big"')
        same([row[0] for row in stored(broker)[0]], ["apart", "big", "twin"])


def test_by_button(broker, stage):
    """the page moves only after it has shown what would move"""
    with Server() as server, broker.connect() as here:
        fill(here.call)
        stage.go("settings")
        stage.click("settings.export")
        stage.click("settings.move")
        stage.at("settings.move.address").fill(server.url.replace("//", "//a%20token@"))
        expect(stage.at("settings.move.dialog.confirm")).to_have_attribute("aria-disabled", "true")
        stage.click("settings.move.look")
        for text in ("4 waiting or delayed jobs", "cannot be moved", "only in memory"):
            expect(stage.at("settings.move.preview")).to_contain_text(text, ignore_case=True)
        stage.click("settings.move.dialog.confirm")
        for text in ("Moved to bunqueue", "4 jobs"):
            expect(stage.at("settings.backup.done")).to_contain_text(text, ignore_case=True)
        same(server.wire.call("GetState", id="retried")["state"], "delayed")
