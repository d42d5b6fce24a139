"""An interrupted job returns to waiting before its lock has expired."""
import pytest

from actions.places import ALL, on
from attach.servers import Program
from kit.assertions import contains, same, until


def interrupt(place, prefix="bull", **options):
    """Returns a job whose worker has taken it and exited."""
    job = place.do("send", prefix=prefix, options=options)
    with Program(place.server) as worker:
        same(worker.ask("take", place.library, prefix, "mail"), job)
    return job


def requeue(place, job):
    until("the job can be requeued", lambda: place.refusals(job)["return"] is None)
    preview = place.ask("jobsPreview", action="return", jobs={"by": "ids", "ids": [place.id(job)]})
    contains(preview["note"], "twice", "has disconnected" if place.is_local else "Cannot tell")
    return place.ask("returnJob", id=place.id(job), plan=preview["plan"])


@ALL
def test_another_worker_finishes_the_job(place):
    job = interrupt(place, **place.key("k"))
    later = place.do("send")
    assert requeue(place, job)["ok"]
    same([place.do("take"), place.do("take")], [job, later])
    place.do("complete", id=job)
    same((place.do("state", id=job), place("EXISTS", "bull:mail:de:k")), ("completed", 0))
    if place.is_local:
        contains(str(place.ask("job", id=place.id(job))["life"]), "connection closed")


@on("redis bullmq5", "redis bullmq6")
@pytest.mark.parametrize(("options", "is_paused"), [({}, False), ({"priority": 3}, False), ({}, True)])
def test_the_result_is_that_of_move_to_wait(place, options, is_paused):
    for prefix in ("bull", "twin"):
        job = interrupt(place, prefix, **options)
        place.do("pause" if is_paused else "open", prefix=prefix)
    place("DEL", "bull:mail:marker")
    assert requeue(place, job)["ok"]
    place.do("requeue", prefix="twin", id=job)
    same(place.stored("bull", ":marker"), place.stored("twin", ":marker"))
    # The marker wakes an idle worker.
    same(place("ZCARD", "bull:mail:marker"), 0 if is_paused else 1)


@on("local bullmq6")
def test_a_connected_worker_keeps_its_job(place):
    job = place.do("send")
    contains(place.refusals(job)["return"], "Only active jobs")
    place.do("take")
    contains(place.refusals(job)["return"], "still connected")
    contains(place.ask("returnJob", id=place.id(job))["message"], "still connected")
    same(place.do("state", id=job), "active")


@on("redis bullmq6")
def test_a_job_that_restarted_after_the_preview_is_kept(place):
    job = place.do("send")
    place.do("take")
    plan = place.ask("jobsPreview", action="return", jobs={"by": "ids", "ids": [place.id(job)]})["plan"]
    place.do("requeue", id=job)
    until("the job starts at a later time", lambda: int(place("TIME")[0]) * 1000 + int(place("TIME")[1]) // 1000
          > int(place("HGET", f"bull:mail:{job}", "processedOn")) + 1)
    place.do("take")
    same((place.ask("returnJob", id=place.id(job), plan=plan)["code"], place.do("state", id=job)), ("changed", "active"))
