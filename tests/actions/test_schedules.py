"""Schedules show their job name and their runs, and can be run out of turn."""
import json

from actions.places import ALL, BULLMQ, HOUR, on
from kit.assertions import contains, same, until
from kit.ephemeral import EphemeralBroker

YEARLY = {"pattern": "0 0 1 1 *"}


def schedules(place, text=""):
    if place.at:
        place.ask("look")
    return place.ask("schedules", filter=text, limit=9)["rows"]


def run_now(place):
    [row] = until("the schedule is listed", lambda: schedules(place))
    schedule = {"queue": row["queue"], "name": row["name"]}
    preview = place.ask("runSchedulePreview", **schedule)
    contains(preview["text"], "`nightly`")
    result = place.ask("runSchedule", **schedule, plan=preview["plan"])
    assert result["ok"], result
    return result["jobId"].rsplit("/", 1)[1]


@ALL
def test_run_now_leaves_the_timetable(place):
    next_job = place.do("schedule", id="report", repeat=YEARLY)
    timetable = [place("ZRANGE", f"bull:mail:{name}", 0, -1, "WITHSCORES") for name in ("repeat", "delayed")]
    contains(place.refusals(next_job)["promote"], "Run now on the Schedules screen")
    job = run_now(place)
    same((place.do("take"), json.loads(place("HGET", f"bull:mail:{job}", "data"))), (job, {"all": True}))
    place.do("complete", id=job)
    same([place("ZRANGE", f"bull:mail:{name}", 0, -1, "WITHSCORES") for name in ("repeat", "delayed")], timetable)
    [row] = schedules(place, "NIGHT")
    same((row["jobName"], row["executions"], row["words"]), ("nightly", 0, "At 00:00 on the 1st of January"))
    same((row["last"], row["lastJob"].rsplit("/", 1)[1]), ("completed" if place.is_local else "added", job))
    assert row["lastAt"]


@BULLMQ
def test_run_now_is_an_add_of_the_template(place):
    options = {"attempts": 3, "priority": 2, "removeOnComplete": {"count": 5}, "keepLogs": 4}
    for prefix in ("bull", "twin"):
        place.do("call", prefix=prefix, method="upsertJobScheduler", args=["report", YEARLY, {"name": "nightly", "data": {"n": 1}, "opts": options}])
    place.ask("look")
    row = until("the schedule is listed", lambda: [row for row in schedules(place) if not row["queue"].startswith("twin")])[0]
    assert place.ask("runSchedule", queue=row["queue"], name="report")["ok"]
    place.do("send", prefix="twin", name="nightly", data={"n": 1}, options=options)
    ours, theirs = (place.stored(prefix) for prefix in ("bull", "twin"))
    same([ours[name] for name in ("mail:2", "mail:prioritized")], [theirs[name] for name in ("mail:2", "mail:prioritized")])


@on("redis bullmq5")
def test_a_repeatable_job_is_copied_from_its_next_run(place):
    place.do("send", name="nightly", data={"n": 1}, options={"repeat": YEARLY, "attempts": 2})
    job = run_now(place)
    same([json.loads(value) for value in place("HMGET", f"bull:mail:{job}", "data", "opts")], [{"n": 1}, {"attempts": 2}])
    same(len(schedules(place, "nightly")), 1)


@on("local bullmq6", "redis bullmq5")
def test_runs_are_counted(place):
    place.do("schedule", id="report", repeat={"every": 20, "limit": 9})
    for _ in range(3):
        job = until("a run is due", lambda: place.do("take"))
        place.do("complete", id=job)
    [row] = until("the runs are shown", lambda: [row for row in schedules(place) if row["executions"] == 3])
    assert abs(row["lastAt"] - int(place("HGET", f"bull:mail:{job}", "processedOn"))) < HOUR / 3600, row
    same(row["limit"], 9)
    if place.is_local:
        same((row["last"], row["lastJob"]), ("completed", place.id(job)))
    place.do("send")
    until("all adds are listed", lambda: schedules(place) and place.ask("adds", limit=0)["total"] == 5)
    page = place.ask("adds", limit=9, groupTicks=True)
    same(([row["group"] and row["group"]["count"] for row in page["rows"]], page["total"], page["hidden"]), ([None, 4], 2, 0))
    same(len(place.ask("adds", limit=9, within=page["rows"][1]["group"]["firstSeq"])["rows"]), 4)


def test_bunqueue_ticks_are_grouped_by_decision():
    with EphemeralBroker() as broker, broker.connect() as wire:
        for name, prevents_overlap in (("report", False), ("sync", True)):
            assert wire.call("Cron", name=name, queue=name, data={}, repeatEvery=HOUR, preventOverlap=prevents_overlap)["ok"]
        for _ in range(3):
            broker.rpc({"type": "skipAhead", "ms": HOUR})
        for at in (None, broker.rpc({"type": "openPlace", "address": f"bunqueue://127.0.0.1:{broker.port}"})["address"]):
            rows = broker.rpc({"type": "adds", "at": at, "limit": 9, "groupTicks": True})["rows"]
            groups = sorted((row["queue"], row["decision"], row["group"]["count"]) for row in rows)
            same(groups, [("report", "created", 3), ("sync", "created", 1), ("sync", "existing.key", 2)])
            for row in rows:
                same(broker.rpc({"type": "adds", "at": at, "limit": 9, "within": row["seq"]})["total"], row["group"]["count"])


@on("local bullmq6")
def test_a_failed_run_keeps_its_row(place):
    place.do("schedule", id="report", repeat={"every": 20, "limit": 9})
    for ending in ("complete", "fail", "complete"):
        place.do(ending, id=until("a run is due", lambda: place.do("take")))
    page = place.ask("adds", limit=9, groupTicks=True)
    same(([row["group"] and row["group"]["count"] for row in page["rows"]], page["total"]), ([4, None], 2))
