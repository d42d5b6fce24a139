"""`onceoverd move` overwrites nothing on a bunqueue server, and removes a local job only if the server has stored that very job."""
import itertools
import json
import os
import signal
import subprocess
import threading
from urllib.parse import quote

import msgpack
import pytest

from attach.bunqueue_servers import TOKEN, Postgres, Server
from attach.servers import onceoverd, rows
from kit.assertions import PATIENCE_S, contains, same
from kit.broker import Broker, program
from kit.proxy import Disconnect, Relay


def move(broker, url, confirm=True, code=0):
    exit_code, out, err = onceoverd("move", url, "--data", broker.data, answer="y\n" if confirm else "n\n", AUTH_TOKENS=TOKEN)
    assert exit_code == (code if confirm else 1), (exit_code, out, err)
    return out + err


def result_of(output):
    return output[output.index("Moved to"):]


def job_ids(wire, queue):
    return sorted(job["id"] for job in wire.call("GetJobs", queue=queue, limit=10_000)["jobs"])


def push(wire, queue, job_id, **options):
    same(wire.call("PUSH", **{"queue": queue, "name": "n", "data": {}, "jobId": job_id, "durable": True, **options})["ok"], True)


def finish(wire, queue, command):
    pulled = wire.call("PULL", queue=queue, owner="test")
    same(wire.call(command, id=pulled["job"]["id"], token=pulled.get("token"), error="failed")["ok"], True)


def check_collisions(server, other_jobs):
    remote, colliding = server.wire, ["completed", "dead", "live", "lookalike"]
    push(remote, "theirs", "completed")
    finish(remote, "theirs", "ACK")
    push(remote, "theirs", "dead", maxAttempts=1)
    finish(remote, "theirs", "FAIL")
    push(remote, "theirs", "live", priority=3)
    push(remote, "q", "lookalike", data={"from": "server"}, timestamp=1.7e12, delay=5)
    push(remote, "q", "owner", uniqueKey="key")
    remote.call("Cron", name="nightly", queue="q", jobName="n", data={"from": "server"}, schedule="0 3 29 2 *")

    def snapshot():
        return [remote.call("GetJob", id=job_id)["job"] for job_id in [*colliding, "owner"]], remote.call("CronGet", name="nightly")["cron"]

    before = snapshot()
    with Broker() as broker, broker.connect() as local:
        for job_id in ("completed", "dead", "live"):
            push(local, "q", job_id)
        push(local, "q", "lookalike", data={"from": "local"}, timestamp=1.7e12, delay=5)
        push(local, "q", "duplicate", uniqueKey="key")
        local.call("PUSHB", queue="q", jobs=[{"name": "n", "data": number} for number in range(other_jobs)])
        for name in ("nightly", "free"):
            local.call("Cron", name=name, queue="q", jobName="n", data={"from": "local"}, schedule="0 3 29 2 *")
        listed = ["(4 jobs):", *[f'"{job_id}" in queue "q"' for job_id in colliding], 'job "owner" holds the key "key"', '"nightly" in queue "q"']
        preview = move(broker, server.url, confirm=False)
        contains(preview, f"{other_jobs} waiting or delayed jobs and 1 schedule.", *listed)
        same("only in memory" in preview, "BUNQUEUE_POSTGRES_URL" not in server.storage)
        contains(result_of(move(broker, server.url)), f": {other_jobs} jobs and 1 schedule.", *listed)
        same(job_ids(local, "q"), sorted([*colliding, "duplicate"]))
        same([schedule["name"] for schedule in local.call("CronList")["crons"]], ["nightly"])
    same(snapshot(), before)


@pytest.mark.parametrize("other_jobs", [10, 1_000])
def test_collisions(other_jobs):
    """jobs, keys and schedules that collide stay local and are listed, in a small move and in a large one"""
    with Server() as server:
        check_collisions(server, other_jobs)


def test_collisions_on_postgres():
    """the same on PostgreSQL"""
    with Postgres() as postgres, Server(postgres) as server:
        check_collisions(server, 10)


def test_settings():
    """the server keeps its own limits, settings and running state, and gets those that it lacks"""
    def configure(wire, number):
        wire.call("RateLimit", queue="q", limit=number, duration=1_000)
        wire.call("SetStallConfig", queue="q", config={"maxStalls": number})
        wire.call("SetDlqConfig", queue="q", config={"maxAutoRetries": number})
        wire.call("SetGroupConcurrency", queue="q", groupId="g", concurrency=number)
        wire.call("SetGroupRateLimit", queue="q", groupId="g", max=number, duration=1_000)

    def snapshot(wire):
        reads = ("GetStallConfig", "GetDlqConfig", "GetGroupConcurrency", "GetGroupRateLimit", "IsGroupPaused", "GetGroupRateLimitTtl", "IsPaused")
        limits = wire.call("GetQueueLimits", queue="q")["data"]["limits"]
        return limits["rateLimit"], [{**wire.call(read, queue="q", groupId="g"), "reqId": None} for read in reads]

    with Server() as server, Broker() as broker, broker.connect() as local:
        configure(server.wire, 5)
        push(server.wire, "q", "theirs", groupId="g")
        configure(local, 9)
        local.call("SetConcurrency", queue="q", limit=2)
        local.call("Pause", queue="q")
        for group in ("g", "new"):
            local.call("PauseGroup", queue="q", groupId=group)
            local.call("RateLimitGroup", queue="q", groupId=group, duration=3_600_000)
        before = snapshot(server.wire)
        output = move(broker, server.url)
        same(output.count("the server has its own setting (8 settings):"), 2)
        contains(output, 'concurrency limit of group "g" in queue "q": the server has 5', 'pause of queue "q"')
        same(snapshot(server.wire), before)
        same(server.wire.call("GetQueueLimits", queue="q")["data"]["limits"]["concurrencyLimit"], 2)
        same(server.wire.call("IsGroupPaused", queue="q", groupId="new")["data"]["paused"], True)
        assert server.wire.call("GetGroupRateLimitTtl", queue="q", groupId="new")["data"]["ttl"] > 0


def test_ok_is_not_proof():
    """a job that is dropped, altered, preempted or changed locally on its way is not counted as moved, and is on one side at most"""
    with Server() as server, Broker() as broker, broker.connect() as local:
        def interfere(command, forward):
            if command["cmd"] != "PUSHB":
                return forward(command)
            push(server.wire, "theirs", "preempted")
            local.call("Update", id="edited", data={"new": True})
            for job_id in ("canceled", "replaced"):
                local.call("Cancel", id=job_id)
            push(local, "q", "replaced")
            jobs = [{**job, "data": "other"} if job["customId"] == "altered" else job for job in command["jobs"] if job["customId"] != "dropped"]
            return {**forward({**command, "jobs": jobs}), "ids": [job["customId"] for job in command["jobs"]]}

        kept = ["altered", "dropped", "edited", "preempted", "replaced"]
        for job_id in [*kept, "canceled", "fine"]:
            push(local, "q", job_id)
        with Relay(server.port, interfere) as relay:
            result = result_of(move(broker, relay.url))
        contains(result, ": 1 job.", 'did not store it (1 job):\n  "dropped"', "during the move (3 jobs)", *kept)
        same((job_ids(local, "q"), job_ids(server.wire, "q"), job_ids(server.wire, "theirs")), (kept, ["fine"], ["preempted"]))


def test_collision_during_a_large_move():
    """a job that the server completes after the move has started is not overwritten"""
    with Server() as server, Broker() as broker, broker.connect() as local:
        def interfere(command, forward):
            if command["cmd"] == "PUSHB" and command["jobs"][0]["customId"] == "job-0":
                push(server.wire, "theirs", "job-999", removeOnComplete=False)
                finish(server.wire, "theirs", "ACK")
            return forward(command)

        local.call("PUSHB", queue="q", jobs=[{"name": "n", "data": {}, "customId": f"job-{number}"} for number in range(1_000)])
        with Relay(server.port, interfere) as relay:
            contains(result_of(move(broker, relay.url)), ": 999 jobs.")
        same((job_ids(local, "q"), server.wire.call("GetState", id="job-999")["state"]), (["job-999"], "completed"))


def test_long_lists():
    """a list of collisions is cut off and has a count"""
    with Server() as server, Broker() as broker, broker.connect() as local:
        for wire, queue in ((server.wire, "theirs"), (local, "q")):
            wire.call("PUSHB", queue=queue, jobs=[{"name": "n", "data": {}, "customId": f"job-{number}"} for number in range(50)])
        result = result_of(move(broker, server.url))
        contains(result, ": no jobs.", "(50 jobs):", "and 30 more")
        same(result.count('in queue "q"'), 20)


def test_many_keys():
    """the preview warns of more keys in a queue than bunqueue keeps"""
    with Server() as server, Broker() as broker, broker.connect() as local:
        local.call("PUSHB", queue="q", jobs=[{"name": "n", "data": {}, "uniqueKey": f"key-{number}"} for number in range(1_001)])
        contains(move(broker, server.url, confirm=False), "1 queue with more than 1,000 keys will lose keys")


def test_interrupted_schedule():
    """a repeated move recognizes the schedule that it has sent"""
    with Server() as server, Broker() as broker, broker.connect() as local, Relay(server.port, disconnect_after("Cron")) as relay:
        local.call("Cron", name="hourly", queue="q", jobName="n", data={}, repeatEvery=3_600_000)
        contains(move(broker, relay.url, code=1), "interrupted", 'leave queue "q" paused', ": no jobs.")
        relay.hook = None
        contains(result_of(move(broker, relay.url)), ": 1 schedule.")
        same((local.call("CronList")["crons"], len(server.wire.call("CronList")["crons"])), ([], 1))


def disconnect_after(name):
    def hook(command, forward):
        response = forward(command)
        if command["cmd"] == name:
            raise Disconnect
        return response

    return hook


def test_schedule_edited_after_an_interruption():
    """a repeated move does not take the server's earlier version for the local schedule"""
    with Server() as server, Broker() as broker, broker.connect() as local, Relay(server.port, disconnect_after("Cron")) as relay:
        local.call("Cron", name="hourly", queue="q", jobName="n", data={"v": 1}, repeatEvery=3_600_000)
        move(broker, relay.url, code=1)
        relay.hook = None
        local.call("Cron", name="hourly", queue="q", jobName="n", data={"v": 2}, repeatEvery=3_600_000)
        result = result_of(move(broker, relay.url))
        same(len(local.call("CronList")["crons"]), 1)
        contains(result, "sent an earlier version")
        server.wire.call("CronDelete", name="hourly")
        contains(result_of(move(broker, relay.url)), ": 1 schedule.")


def test_resumed_after_an_interruption():
    """a job that the server has run and removed is not sent again, and an edited one is reported as being on both sides"""
    with Server() as server, Broker() as broker, broker.connect() as local, Relay(server.port, disconnect_after("PUSHB")) as relay:
        for job_id in ("a-ran", "b-edited", "c-waits"):
            push(local, "q", job_id, removeOnComplete=True)
        move(broker, relay.url, code=1)
        relay.hook = None
        server.wire.call("Resume", queue="q")
        finish(server.wire, "q", "ACK")
        contains(move(broker, relay.url, code=1), "not paused there now")
        local.call("Cancel", id="a-ran")
        rows("pause", server.url, "--queue", "q", "--yes", AUTH_TOKENS=TOKEN)
        local.call("Update", id="b-edited", data={"v": 2})
        local.call("Resume", queue="q")
        contains(move(broker, relay.url), "was resumed, reset or restored", 'both sides; check before running (1 job):\n  "b-edited"')
        same((job_ids(local, "q"), job_ids(server.wire, "q")), (["b-edited"], ["b-edited", "c-waits"]))


def test_rate_limited_requests():
    """any request that the rate limit refuses is sent again, by a move and by other commands"""
    requests = itertools.count()

    def refuse_some(command, forward):
        return {"ok": False, "error": "Rate limit exceeded"} if next(requests) % 3 == 0 else forward(command)

    with Server() as server, Broker() as broker, broker.connect() as local, Relay(server.port, refuse_some) as relay:
        for queue in ("a", "b", "c"):
            push(local, queue, f"job-{queue}", uniqueKey="key")
        contains(result_of(move(broker, relay.url)), ": 3 jobs and 3 keys.")
        same([server.wire.call("IsPaused", queue=queue)["paused"] for queue in ("a", "b", "c")], [False] * 3)
        same(len(rows("keys", relay.url, AUTH_TOKENS=TOKEN)), 3)


def test_canceled():
    """Ctrl-C ends the wait for the rate limit, finishes the batch, and resumes the queue unless jobs may be on both sides"""
    def cancel_at(name, number):
        """Runs a move whose connection is rate limited from the given request on, and interrupts it then."""
        limited, first, has_started = set(), relay.requests[name], threading.Event()

        def hook(command, forward):
            if not limited and relay.requests[name] == first + number:
                limited.add(len(relay.clients))
                has_started.wait(PATIENCE_S)
                process.send_signal(signal.SIGINT)
            return {"ok": False, "error": "Rate limit exceeded"} if len(relay.clients) in limited else forward(command)

        relay.hook = hook
        command = [program(), "move", relay.url.replace("//", f"//{quote(TOKEN)}@"), "--data", broker.data, "--yes"]
        process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        has_started.set()
        try:
            output = process.communicate(timeout=PATIENCE_S)[0]
        finally:
            process.kill()
        assert process.returncode != 0, output
        return output

    def state():
        return [(len(job_ids(wire, "q")), wire.call("IsPaused", queue="q")["paused"]) for wire in (local, server.wire)]

    with Server() as server, Broker() as broker, broker.connect() as local, Relay(server.port) as relay:
        local.call("PUSHB", queue="q", jobs=[{"name": "n", "data": {}}] * 510)
        contains(cancel_at("PUSHB", 1), "canceled", "repeat the move", ": 500 jobs.")
        same(state(), [(10, False), (500, False)])
        relay.hook = disconnect_after("PUSHB")
        move(broker, relay.url, code=1)
        contains(cancel_at("Pause", 1), "canceled", 'leave queue "q" paused')
        same(state(), [(10, True), (510, True)])
        relay.hook = None
        contains(result_of(move(broker, relay.url)), ": 10 jobs.")
        same(state(), [(0, False), (510, False)])


def test_undecodable_payload():
    """a payload that the server cannot decode keeps only its own job local"""
    with Server() as server, Broker() as broker, broker.connect() as local:
        for job_id, data in (("before", 1), ("odd", msgpack.ExtType(33, b"x")), ("later", 2)):
            push(local, "q", job_id, data=data)
        contains(result_of(move(broker, server.url)), ": 2 jobs.", '"odd" in queue "q": Invalid command format')
        same((job_ids(local, "q"), job_ids(server.wire, "q")), (["odd"], ["before", "later"]))


def test_single_queue_journal():
    """a move resumes from a journal that has the fields of one queue at its top level"""
    with Server() as server, Broker() as broker, broker.connect() as local:
        push(local, "q", "job")
        for wire in (local, server.wire):
            wire.call("Pause", queue="q")
        with open(os.path.join(broker.data, "onceover.db.moving"), "w", encoding="utf-8") as file:
            json.dump({"to": f"127.0.0.1:{server.port}", "queue": "q", "paused_here": False, "paused_there": False}, file)
        contains(result_of(move(broker, server.url)), ": 1 job.")
        same([wire.call("IsPaused", queue="q")["paused"] for wire in (local, server.wire)], [False, False])


def test_bounded_reads():
    """a move takes few requests, and no round trip returns much more than 1 MB"""
    with Server() as server, Broker() as broker, broker.connect() as local, Relay(server.port) as relay:
        for number in range(3):
            push(server.wire, "q", f"theirs-{number}", data="x" * 900_000)
        for size, count in ((10, 1_000), (1_000_000, 3), (100_000, 25), (10, 1_000)):
            local.call("PUSHB", queue="q", jobs=[{"name": "n", "data": "x" * size}] * count)
        contains(result_of(move(broker, relay.url)), ": 2028 jobs.")
        assert 1_000_000 < relay.largest < 1_200_000, relay.largest
        assert relay.requests.total() < 150, relay.requests
