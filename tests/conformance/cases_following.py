"""Cases for a view that follows the server: new queues, limits, and evidence that is lost before it is read."""
import contextlib
import itertools
import json
import subprocess
import threading

from conformance.drivers import HOUR
from conformance.session import case, needs
from kit.assertions import contains, same, until
from kit.broker import BARE_ENV, program


@contextlib.contextmanager
def following(t, queue):
    """Runs `adds --follow` on all queues, and yields the printed adds once it is following `queue`."""
    adds, command = [], [program(), "adds", t.address, "--follow", "--json"]
    with subprocess.Popen(command, env=BARE_ENV, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as follower:
        reader = threading.Thread(target=lambda: adds.extend(map(json.loads, follower.stdout)))
        reader.start()
        try:
            t.wait("adds are printed", lambda: adds or not t.server.add(queue))
            yield adds
        finally:
            follower.terminate()
            reader.join()


def finish_first_scan(t, adds):
    """Waits until the command reports a new queue's first add."""
    numbers = itertools.count()

    def reports_first_add():
        probe = f"{t.queue}-probe{next(numbers)}"
        first = t.server.add(probe)
        t.wait("the probe is followed", lambda: any(add["queue"] == probe for add in adds) or not t.server.add(probe))
        return any((add["queue"], add["job"]) == (probe, first) for add in adds)

    until("the first scan has ended", reports_first_add)


@case
@needs("liveAdds")
def new_queue(t):
    """a queue that is created after connecting appears in Queues, Adds, Keys and `adds --follow`, with its first add"""
    older = f"{t.queue}-older"
    t.server.add(older)
    t.connect()
    with following(t, older) as adds:
        finish_first_scan(t, adds)
        job = t.server.add(t.queue, key="order")
        same(t.queue_row()["waiting"], 1)
        same([(row["jobId"], row["decision"]) for row in t.wait("the add is listed", lambda: t.rows("adds"))], [(t.id(job), "created")])
        same([row["key"] for row in t.wait("the key is listed", lambda: t.rows("keys"))], ["order"])
        printed = until("the add is printed", lambda: [add for add in adds if add["queue"] == t.queue])
        same([add["job"] for add in printed], [job])


@case
@needs("limits")
def limits_that_hold_jobs_back(t):
    """a queue's limits are shown, and the one that keeps its jobs waiting is named in the queue, the job and MCP"""
    t.server.set_limits(t.queue, concurrency=1, rate=5, duration=HOUR)
    t.server.add_in_state(t.queue, "active")
    job = t.server.add(t.queue)
    t.connect()
    row = t.queue_row()
    same((row["limits"]["concurrency"], row["limits"]["rate"], row["note"]), (1, {"max": 5, "durationMs": HOUR}, "at concurrency limit"))
    contains(t.rpc("job", id=t.id(job))["note"], "concurrency limit of 1")
    with t.mcp() as mcp:
        contains(mcp.call("list_queues")[1], "rate limit: 5 jobs per 1h", "concurrency limit of 1")
        t.server.set_limits(t.queue, concurrency=9, rate=1, duration=HOUR)
        t.server.exhaust_rate_limit(t.queue)
        contains(mcp.call("show_job", queue=t.queue, id=t.server.add(t.queue))[1], "rate-limited")


@case
@needs("liveAdds")
def adds_are_listed_or_reported_as_missed(t):
    """adds without a key are never reported as deduplicated, even if the server discards its record of them"""
    t.server.add(t.queue)
    t.connect()
    t.wait("adds are reported", lambda: t.server.add(t.queue) and t.rows("adds"))
    jobs = [t.server.add(t.queue, jobId=custom) for custom in ("004711", "1234567890123456789")] + [t.server.add(t.queue)]
    is_discarded = t.server.discard_add_history(t.queue)
    last = t.server.add(t.queue)
    t.wait("the last add is listed", lambda: t.id(last) in [row["jobId"] for row in t.rows("adds")])
    same({row["decision"] for row in t.rows("adds")}, {"created"})
    same([t.id(job) in [row["jobId"] for row in t.rows("adds")] for job in jobs], [not is_discarded] * 3)
    notes = [note["text"] for note in t.status().get("incomplete", []) if note["list"] == "adds"]
    same(["Missed" in note for note in notes], [True] * is_discarded)


@case
def rows_match_counts(t):
    """every counted job has a row and can be removed, even if the server has lost its data"""
    jobs = [t.server.add_in_state(t.queue, state) for state in ("failed", "delayed", "waiting", "waiting")]
    lost = [job for job in jobs[:3] if t.server.lose_job(t.queue, job)]
    t.connect(allow_changes=True)
    t.queue_row()
    rows = t.rows("jobs")
    same((len(rows), t.rpc("jobs", queue=t.queue, limit=0)["total"]), (4, 4))
    same({row["id"] for row in rows if row["state"] == "gone"}, {t.id(job) for job in lost})
    t.change("removeJob", id=t.id(jobs[1]))
    t.cli("remove", jobs[2], "--yes")
    t.cli("remove", jobs[0], "--yes")
    same([job["id"] for job in t.cli("jobs")], jobs[3:])
