"""History, flows and alarms of BullMQ's queues, as the window is told them."""
from attach.servers import make
from kit.broker import Broker
from kit.assertions import contains, same, until


def opened(broker, redis, *queues):
    """A way to ask the place, once these queues have been found."""
    at = broker.rpc({"type": "openPlace", "address": redis.url})["address"]

    def ask(type_, **fields):
        broker.rpc({"type": "look", "at": at})
        return broker.rpc({"type": type_, "at": at, **fields})

    until("the queues are known", lambda: {row["name"] for row in ask("queues")["rows"]} >= set(queues))
    return ask


def test_metrics(redis, bullmq):
    """jobs that are gone count in the minute in which they ended where workers have `metrics`; where not, that is said"""
    versions = ["bullmq5", "bullmq6"]
    ended = {version: bullmq.ask("counted", version, "bull", version, minutes=[[2_500, 4], [30, 7], [29, 1], [2, 3]]) for version in versions}
    make(redis, "window-completed")
    with Broker() as broker:
        ask = opened(broker, redis, *versions, "at-window-completed")
        for queue, jobs in ended.items():
            for period in ("hour", "week"):
                view = ask("history", queue=queue, period=period)
                for point in view["points"]:
                    its = [job["failed"] for job in jobs if 0 <= job["at"] - point["at"] < view["stepMs"]]
                    same((point["completed"], point["failed"]), (its.count(False), its.count(True)))
            same([error["jobs"] for error in ask("hotspots", queue=queue, **{"from": 0, "to": view["now"]})["errors"]], [4])
        view = until("the adds are read", lambda: (view := ask("history", period="week"))["total"]["created"] == 31 and view)
        same((view["total"]["completed"], view["total"]["failed"]), (23, 8))
        contains(" ".join(view["notes"]), "Job metrics are not enabled for 1 queue, so the charts only include jobs that are still stored",
             "does not report how many adds it rejected")


def test_flow_and_alarm(redis, bullmq):
    """a child leads to its whole tree, with the job that holds it up; stuck keys raise an alarm"""
    options = {"cover": {"ignoreDependencyOnFailure": True}, "index": {}, "text": {}}
    children = [{"name": name, "queueName": "parts", "opts": {"jobId": name, **more}} for name, more in options.items()]
    bullmq.ask("flow", "bullmq6", "bull", "books", tree={"name": "book", "queueName": "books", "children": children})
    for _ in range(2):
        bullmq.ask("fail", "bullmq6", "bull", "parts", id=bullmq.ask("take", "bullmq6", "bull", "parts"))
    make(redis, "stray-owner-lost")
    with Broker() as broker:
        ask = opened(broker, redis, "parts")
        jobs = ask("flow", id="parts/text")["jobs"]
        same(jobs[0]["why"], "Waiting for 2 of 3 jobs. This job will not run until the failed job `index` is retried.")
        same([jobs[child]["id"] for child in jobs[0]["children"]], ["parts/index", "parts/text", "parts/cover"])
        same([span["text"] for span in ask("job", id="parts/index")["life"]], ["Waited for a worker", "Failed: `no stock`"])
        stuck = until("the alarm is raised", lambda: ask("overview")["alarms"][0]["queues"])
        same([one["queue"] for one in stuck], ["at-stray-owner-lost"])
