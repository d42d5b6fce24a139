"""The alerts, mutes and recorded history of a BullMQ connection."""
from attach.servers import Program, make, onceoverd
from kit.assertions import contains, same, until

STUCK = "at-stray-owner-lost"


def connect(broker, redis):
    """Opens a read-only connection, and returns a function that polls it and sends a request."""
    at = broker.rpc({"type": "openPlace", "address": redis.url})["address"]

    def request(kind, **fields):
        broker.rpc({"type": "look", "at": at})
        return broker.rpc({"type": kind, "at": at, **fields})

    return request


def fail_jobs(program, queue, count):
    for _ in range(count):
        program.ask("send", "bullmq5", "bull", queue)
    ids = [program.ask("take", "bullmq5", "bull", queue) for _ in range(count)]
    for job in ids:
        program.ask("fail", "bullmq5", "bull", queue, id=job)
    return ids


def test_stuck_key(broker, redis):
    """a stuck key is muted while read-only, stays the same alert across kill -9, and is resolved by its fix"""
    make(redis, "stray-owner-lost")
    request = connect(broker, redis)
    [alert] = until("the alert is raised", lambda: request("alerts")["active"])
    same((alert["title"], request("overview")["alerts"]), (f'1 stuck key in queue "{STUCK}"', {"count": 1, "severity": "error"}))
    contains(" ".join(entry["title"] for entry in request("alerts")["undetected"]), "Lost changes")
    same(request("muteQueue", queue=STUCK, muted=True, forMs=3_600_000)["ok"], True)

    broker.kill()
    request = connect(broker.start(), redis)
    same(until("the alert is back", lambda: request("alerts")["active"]), [{**alert, "muted": True}])
    same((request("overview")["alerts"]["count"], broker.rpc({"type": "alerts"})["mutedQueues"]), (0, []))

    request("allowChanges", allowed=True)
    keys = request("keysPreview", keys={"by": "matching", "chip": "all", "filter": alert["fix"]["filter"]})["keys"]
    same(request("releaseKeys", keys=keys, leaveOutActive=False)["ok"], True)
    view = request("alerts")
    same((view["active"], [(past["startedAt"], past["end"]) for past in view["resolved"]]), ([], [(alert["startedAt"], "resolved")]))


def test_removing_jobs_does_not_resolve_missing_workers(broker, redis):
    # The program's worker leaves with it.
    with Program(redis) as program:
        for job in ("a", "b"):
            program.ask("send", "bullmq5", "bull", "mail", options={"jobId": job})
    request = connect(broker, redis)
    [alert] = until("the alert is raised", lambda: request("alerts")["active"])
    # BullMQ trims the events of a long queue, so they no longer show that no job has run.
    redis("XTRIM", "bull:mail:events", "MAXLEN", 1)
    request("allowChanges", allowed=True)
    same(request("removeJob", id="mail/a")["ok"], True)
    until("the alert counts the remaining job", lambda: "with 1 job" in str(request("alerts")["active"]))
    same((alert["code"], request("alerts")["resolved"]), ("no-workers", []))
    contains(onceoverd("check", redis.url)[2], "The check will fail if this lasts")


def test_retried_jobs(broker, redis, bullmq):
    """failed jobs stay in the chart after they are retried here or elsewhere, also across a restart"""
    earlier = fail_jobs(bullmq, "payments", 4)
    request = connect(broker, redis)

    def failed_now():
        return [row["failed"] for row in request("queues")["rows"] if row["name"] == "payments"]

    def chart(period):
        return request("history", queue="payments", period=period)

    until("the queue is known", lambda: failed_now() == [4])
    request("allowChanges", allowed=True)
    same(request("bulkJobs", action="remove", jobs={"by": "ids", "ids": [f"payments/{job}" for job in earlier[:3]]})["ok"], True)
    same([chart(period)["total"]["failed"] for period in ("hour", "month")], [4, 4])

    bullmq.ask("retry", "bullmq5", "bull", "payments", id=earlier[3], state="failed")
    until("a check has seen the waiting job", lambda: chart("hour")["depthNow"] == 1)
    broker.stop()
    request = connect(broker.start(), redis)
    until("the queue is known again", lambda: failed_now() == [0])
    view = chart("hour")
    same((view["total"]["failed"], view["total"]["depth"], view["points"][0]["gap"]), (4, 1, True))


def test_counted_jobs(broker, redis, bullmq):
    """jobs that failed while the connection was open are charted, even if they were removed before the chart was opened"""
    bullmq.ask("send", "bullmq5", "bull", "refunds", options={"delay": 3_600_000})
    request = connect(broker, redis)
    until("the queue is known", lambda: "refunds" in [row["name"] for row in request("queues")["rows"]])
    request("alerts")
    fail_jobs(bullmq, "refunds", 5)
    until("the failures raise an alert", lambda: 'High failure rate on queue "refunds"' in [alert["title"] for alert in request("alerts")["active"]])
    bullmq.ask("clean", "bullmq5", "bull", "refunds", state="failed", limit=100)
    same(request("history", queue="refunds", period="day")["total"]["failed"], 5)
