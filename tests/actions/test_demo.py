"""The sample application shows its five cases, stays quiet, and leaves without touching the user's data."""
import time

from kit.assertions import contains, same, until
from kit.broker import Broker
from kit.file_clock import FileClock
from kit.webhook_receiver import Receiver


def rows(broker, kind):
    return broker.rpc({"type": kind, "limit": 100})["rows"]


def demo(broker):
    return broker.rpc({"type": "overview"}).get("demo")


def test_shows_its_cases_quietly_and_stops(tmp_path):
    clock = FileClock(tmp_path / "clock", int(time.time() * 1000))
    with Broker(env=clock.env) as broker, broker.connect() as wire, Receiver() as receiver:
        assert wire.call("AddWebhook", url=receiver.url(), events=["job.pushed", "job.started", "job.completed", "job.failed"])["ok"]
        broker.rpc({"type": "startDemo"})
        wanted = {("digest-42", "extended"), ("search-42", "replaced"), ("doc-7", "existing.key"), ("daily-report", "existing.key")}
        until("each case has happened", lambda: wanted <= {(add["idText"], add["decision"]) for add in rows(broker, "adds")})
        same([key["key"] for key in rows(broker, "keys") if key["stuck"]], ["daily-report"])
        lost = next(add for add in rows(broker, "adds") if add["idText"] == "doc-7")
        replayed = broker.replay(lost["seq"])["jobId"]
        until("the replay has run", lambda: wire.call("GetState", id=replayed)["state"] == "completed")
        clock.set(clock.now_ms + 180_000)
        until("the demo has stopped", lambda: not demo(broker)["isRunning"])
        same((demo(broker)["error"], broker.rpc({"type": "alerts"})["active"]), (None, []))
        same(broker.rpc({"type": "removeDemo"})["message"], "Removed the demo.")
        counts = broker.rpc({"type": "overview"})["counts"]
        same([demo(broker), *(counts[name] for name in ("logged", "keys", "jobs", "queues"))], [None, 0, 0, 0, 0])
        same(broker.rpc({"type": "history", "period": "hour"})["queues"], [])
        wire.call("PUSH", queue="own", data={})
        same([body["queue"] for body in until("the user's job calls the webhook", receiver.bodies)], ["own"])


def test_removal_after_a_crash_keeps_the_users_jobs(broker):
    with broker.connect() as wire:
        own = [wire.call("PUSH", queue="sample-search", data={}, uniqueKey="search-42")["id"]]
        same(demo(broker), None)
        for _ in range(2):
            broker.rpc({"type": "startDemo"})
            until("the queues exist", lambda: len(demo(broker)["queues"]) == 4)
        own.append(wire.call("PUSH", queue="sample-docs", data={})["id"])
    count = len(rows(broker, "adds"))
    until("the worker has had time to take a job", lambda: len(rows(broker, "adds")) >= count + 4)
    broker.kill()
    broker.start()
    same(sorted(demo(broker)["queues"]), ["sample-docs", "sample-emails", "sample-sales", "sample-search-2"])
    contains(broker.rpc({"type": "removeDemo"})["message"], "Kept the queue `sample-docs`")
    broker.stop()
    broker.start()
    same({job["id"]: job["state"] for job in rows(broker, "jobs")}, dict.fromkeys(own, "waiting"))
    same([add["jobId"] for add in rows(broker, "adds")], own[::-1])
    same([queue["name"] for queue in broker.rpc({"type": "queues"})["rows"]], ["sample-docs", "sample-search"])
    same((demo(broker), [key["key"] for key in rows(broker, "keys")]), (None, ["search-42"]))


def test_removal_keeps_an_add_that_is_deferred_behind_a_sample_job(broker):
    with broker.connect() as wire:
        wire.call("PUSH", queue="sample-docs", data={}, uniqueKey="doc-7", tags=["onceover-sample"])
        wire.call("PULL", queue="sample-docs", owner="worker", lockTtl=3_600_000)
        wire.call("PUSH", queue="sample-docs", data={"own": True}, uniqueKey="doc-7", dedup={"keepLastIfActive": True})
        wire.call("PUSH", queue="sample-docs", data={}, uniqueKey="doc-7", dedup={"replace": True}, tags=["onceover-sample"])
        contains(broker.rpc({"type": "removeDemo"})["message"], "Kept the queue `sample-docs`")
        same((demo(broker), [job["data"] for job in wire.call("GetJobs", queue="sample-docs")["jobs"]]), (None, [{"own": True}]))


def test_the_demo_does_not_replace_a_users_job(broker):
    with broker.connect() as wire:
        broker.rpc({"type": "startDemo"})
        job = wire.call("PUSH", queue="sample-search", data={"own": True}, uniqueKey="search-42", dedup={"replace": True}, delay=3_600_000)
        # The second report follows the last search of the round.
        until("the searches are over", lambda: any(
            (add["idText"], add["decision"]) == ("daily-report", "existing.key") for add in rows(broker, "adds")))
        same(wire.call("GetState", id=job["id"])["state"], "delayed")
