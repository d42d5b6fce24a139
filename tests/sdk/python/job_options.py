"""What the options of an add do to its job, seen through the Python client's worker."""
import threading
import time

from sdk.python.client import broker, connect, refused, same, until, work


def fail(job):
    raise RuntimeError(f"no {job.name}")


def test_removed_at_the_end():
    """remove_on_complete and remove_on_fail leave nothing behind"""
    with connect() as queue:
        done = queue.add("x", {}, remove_on_complete=True)
        with work(queue, lambda job: "gone"):
            until("it is removed", lambda: queue.get_state(done.id) == "unknown")
        dead = queue.add("x", {}, attempts=1, remove_on_fail=True)
        with work(queue, fail):
            until("it is removed", lambda: queue.get_state(dead.id) == "unknown")
        same((queue.get_job(done.id), queue.get_job(dead.id), queue.get_dlq()), (None, None, []))
        same(sum(queue.get_job_counts().values()), 0)


def test_too_long():
    """timeout: a job that runs longer has failed at that moment, and its late result does not count"""
    with connect() as queue:
        began, has_failed = time.monotonic(), threading.Event()
        job = queue.add("slow", {}, timeout=400, attempts=1)
        with work(queue, lambda job: has_failed.wait(60) and "late"):
            until("it fails", lambda: queue.get_state(job.id) == "failed")
            assert time.monotonic() - began >= 0.4, "failed before its time was over"
            has_failed.set()
        same((queue.get_state(job.id), queue.get_job(job.id).raw["failedReason"]), ("failed", "Job timeout exceeded"))


def test_too_old():
    """ttl: a job that was not started in time is gone"""
    with connect() as queue:
        young, before = queue.add("young", {}, ttl=3_600_000), broker.now()
        job = queue.add("old", {}, ttl=200)
        until("it is gone", lambda: queue.get_state(job.id) == "unknown")
        assert broker.now() >= before + 200, "gone before its time was over"
        same((queue.get_state(young.id), queue.count()), ("waiting", 1))


def test_repeated():
    """repeat: a job comes again as often as its limit says, each time with an id of its own"""
    with connect() as queue:
        ran = []
        with work(queue, lambda job: ran.append((job.id, job.data["n"]))):
            queue.add("again", {"n": 7}, repeat={"every": 100, "limit": 2})
            until("it ran three times", lambda: len(ran) == 3)
            time.sleep(0.4)
        same((len(set(ran)), {n for _, n in ran}, queue.count()), (3, {7}, 0))


def test_stacks():
    """stack_trace_limit: so many lines of the stack are kept, the last ones of this client's"""
    with connect() as queue:
        short, none = queue.add("short", {}, attempts=1, stack_trace_limit=2), queue.add("none", {}, attempts=1, stack_trace_limit=0)
        with work(queue, fail):
            until("both fail", lambda: queue.get_failed_count() == 2)
        same((len(queue.get_job(short.id).stacktrace), queue.get_job(none.id).stacktrace), (2, None))
        same(queue.get_job(short.id).stacktrace[-1], "RuntimeError: no short")


def test_groups():
    """group_id: groups take turns, each in its own order"""
    with connect() as queue:
        queue.add_bulk([{"name": name, "group_id": name[0]} for name in ("a1", "a2", "a3", "b1", "b2")])
        ran = []
        with work(queue, lambda job: ran.append(job.name), batch_size=1):
            until("all have run", lambda: len(ran) == 5)
        same(sorted(ran[:2]), ["a1", "b1"])
        same(([name for name in ran if name[0] == "a"], [name for name in ran if name[0] == "b"]), (["a1", "a2", "a3"], ["b1", "b2"]))


def test_backoff():
    """backoff: no pause is shorter than a fixed one less a fifth; zero is a pause, too"""
    with connect() as queue:
        for delay, shortest in ((300, 0.24), (0, 0.0)):
            tries = []

            def flaky(_, tries=tries):
                tries.append(time.monotonic())
                if len(tries) < 3:
                    raise RuntimeError("again")

            job = queue.add("x", {}, attempts=3, backoff={"type": "fixed", "delay": delay})
            with work(queue, flaky):
                queue.wait_for_job(job.id, 60_000)
            pauses = [after - before for before, after in zip(tries, tries[1:])]
            assert len(pauses) == 2 and min(pauses) >= shortest, f"backoff {delay}: pauses {pauses}"
        refused("backoff.delay must be at least 0", lambda: queue.add("x", {}, backoff={"type": "fixed", "delay": -1}))
