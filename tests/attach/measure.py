#!/usr/bin/env python3
"""What it takes to look at a large BullMQ queue: 100,000 jobs and 20,000 keys, 1,000 adds a second.

Prints the time until the app's window has the first stuck key and all keys, and the share of a core that Redis needs more while the
window watches the adds. Then prints the cost of idle queues, of connecting to many queues, and of very many adds, stuck keys and failed jobs.
"""
import os
import sys
import threading
import time

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from attach.servers import Program, Redis, onceoverd  # noqa: E402
from attach.idle import Ui, idle_cost, make_queues  # noqa: E402
from kit.broker import Broker  # noqa: E402

JOBS, KEYS, SECONDS = 100_000, 20_000, 10
IDLE_POLLS, MANY_QUEUES, MANY_ADDS, MANY_KEYS, BATCH = 60, 5_000, 600_000, 500_000, 5_000


def fill(redis):
    """As BullMQ leaves it: jobs that wait, every fifth with a key, and one key whose job is gone, which absorbs adds."""
    at = "bull:orders:"
    script = """
        for i = ARGV[2], ARGV[3] do
          local key = i % 5 == 0
          redis.call('HSET', ARGV[1] .. i, 'name', 'ship', 'data', '{"order":' .. i .. '}', 'opts', '{}', 'timestamp', 1)
          if key then
            redis.call('HSET', ARGV[1] .. i, 'deid', 'order-' .. i)
            redis.call('SET', ARGV[1] .. 'de:order-' .. i, i)
          end
          redis.call('LPUSH', ARGV[1] .. 'wait', i)
        end"""
    for first in range(1, JOBS, 1_000):
        redis("EVAL", script, 0, at, first, first + 999)
    redis("SET", f"{at}id", JOBS)
    redis("SET", f"{at}de:stuck", "lost")


class Window:
    """Asks what the app asks, as often as it does."""

    def __init__(self, broker, redis):
        self.broker, self.at, self.began = broker, f"127.0.0.1:{redis.port}", time.monotonic()
        broker.rpc({"type": "openPlace", "address": self.at, "password": None})

    def ask(self, what, **more):
        return self.broker.rpc({"type": what, "at": self.at, **more})

    def look(self):
        """Has the place read on; the answer is what is known of it then."""
        again = self.ask("look")["againMs"]
        known = self.ask("overview")
        time.sleep(again / 1000)
        return known

    def until(self, done):
        """Seconds since the place was opened, and what is known then."""
        while not done(known := self.look()):
            pass
        return time.monotonic() - self.began, known

    def watch(self, over):
        """With the keys on the screen."""
        while not over.is_set():
            self.look()
            self.ask("keys", filter="", chip="all", sort="attention", reverse=False, after=None, limit=100)


def busy(redis):
    """Seconds that the server has worked."""
    facts = dict(line.split(":") for line in redis("INFO", "cpu").split() if ":" in line)
    return float(facts["used_cpu_user"]) + float(facts["used_cpu_sys"])


def load(redis, bullmq):
    """The server's share of a core under 1,000 adds a second."""
    began, before = time.monotonic(), busy(redis)
    bullmq.ask("steady", "bullmq5", "bull", "steady", seconds=SECONDS, rate=1_000)
    return (busy(redis) - before) / (time.monotonic() - began)


def cpu_seconds(broker):
    with open(f"/proc/{broker.process.pid}/stat", encoding="utf-8") as file:
        fields = file.read().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def memory_mb(broker):
    with open(f"/proc/{broker.process.pid}/statm", encoding="utf-8") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1e6


def idle_queues():
    figures = {}
    for queues, goal in ((11, 5), (500, 20)):
        with Redis() as redis, Broker() as broker:
            make_queues(redis, queues)
            commands, transferred = idle_cost(Ui(broker, redis.url), redis, IDLE_POLLS)
        figures |= {f"{queues} idle queues, commands/s": (commands, goal), f"{queues} idle queues, kB/s": (transferred / 1e3, None)}
    return figures


def many_queues():
    with Redis() as redis, Broker() as broker:
        make_queues(redis, MANY_QUEUES)
        before, ui = cpu_seconds(broker), Ui(broker, redis.url)
        ui.read_everything()
        used, counts = cpu_seconds(broker) - before, ui.ask("overview")["counts"]
        assert (counts["queues"], counts["logged"]) == (MANY_QUEUES, MANY_QUEUES), counts
    return {f"connecting to {MANY_QUEUES:,} queues, s of CPU": (used, 1)}


def many_adds():
    """Each key is used by one job and one duplicate, and is free by the time that it is read."""
    script = """
        for i = 1, ARGV[1] / 2 do
          local id = redis.call('INCRBY', 'bull:org-1:id', 2) - 1
          redis.call('XADD', KEYS[1], '*', 'event', 'added', 'jobId', id, 'name', 'ship')
          redis.call('XADD', KEYS[1], 'MAXLEN', '~', 10000, '*',
            'event', 'deduplicated', 'jobId', id, 'deduplicationId', 'order-' .. id, 'deduplicatedJobId', id + 1)
        end"""
    figures = {}
    with Redis() as redis, Broker() as broker:
        make_queues(redis, 1)
        ui = Ui(broker, redis.url)
        ui.read_everything()
        for adds in range(BATCH, MANY_ADDS + 1, BATCH):
            redis("EVAL", script, 1, "bull:org-1:events", BATCH)
            ui.wait("the adds are read", lambda adds=adds: ui.ask("overview")["counts"]["adds"] >= adds)
            if adds in (MANY_ADDS // 3, MANY_ADDS):
                figures[f"memory after {adds:,} adds, MB"] = (memory_mb(broker), 120)
    return figures


def many_stuck_keys():
    script = "for i = ARGV[1], ARGV[2] do redis.call('SET', 'bull:org-1:de:order-' .. i, 'lost-' .. i) end"
    with Redis() as redis, Broker() as broker:
        make_queues(redis, 1)
        for first in range(1, MANY_KEYS, BATCH):
            redis("EVAL", script, 0, first, first + BATCH - 1)
        ui = Ui(broker, redis.url)
        ui.read_everything()
        assert ui.ask("overview")["place"]["stuck"]["keys"] == MANY_KEYS
        started = time.monotonic()
        ui.ask("keys", limit=100)
        page_ms = (time.monotonic() - started) * 1000
        return {f"{MANY_KEYS:,} stuck keys, MB": (memory_mb(broker), None), f"{MANY_KEYS:,} stuck keys, ms per page": (page_ms, 200)}


def failed_jobs():
    """Every job has a custom ID and no events, so the check must read them all. Each time is the best of three runs."""
    script = """
        for i = ARGV[1], ARGV[2] do
          redis.call('HSET', 'bull:org-1:order-' .. i, 'name', 'ship', 'data', '{}', 'timestamp', i, 'finishedOn', i)
          redis.call('ZADD', 'bull:org-1:failed', i, 'order-' .. i)
        end"""

    def check(redis, jobs):
        began, before = time.monotonic(), busy(redis)
        code, out, said = onceoverd("keys", redis.url, "--check", "--json")
        seconds = time.monotonic() - began
        assert (code, out.count("mayBeStuck")) == (1, jobs), said
        return seconds, (busy(redis) - before) / seconds

    def measure(jobs):
        with Redis() as redis:
            make_queues(redis, 1)
            for first in range(1, jobs, BATCH):
                redis("EVAL", script, 0, first, first + BATCH - 1)
            return min(check(redis, jobs) for _ in range(3))

    (few, _), (many, share) = measure(JOBS // 10), measure(JOBS)
    return {
        f"checking {JOBS // 10:,} failed jobs, s": (few, None), f"checking {JOBS:,} failed jobs, s": (many, None),
        "ratio of these times": (many / few, 12), "share of a core while checked, %": (100 * share, 20),
    }


def large_queue():
    with Redis() as redis, Broker() as broker:
        bullmq = Program(redis)
        bullmq.ask("open", "bullmq5", "bull", "orders")
        fill(redis)
        bullmq.ask("add", "bullmq5", "bull", "orders", key="stuck")
        # A queue that is created later may not be found before the measurement ends.
        bullmq.ask("add", "bullmq5", "bull", "steady", key="first")
        window = Window(broker, redis)
        first, _ = window.until(lambda known: known["place"]["stuck"])
        all_keys, known = window.until(lambda known: known["place"]["pass"]["done"])
        assert known["counts"]["keys"] == KEYS + 2, known
        alone, over = load(redis, bullmq), threading.Event()
        watcher = threading.Thread(target=window.watch, args=(over,))
        watcher.start()
        # The first period also reads the adds that were sent while nobody watched.
        watched = load(redis, bullmq)
        adds_before = window.ask("overview")["counts"]["adds"]
        caught_up = load(redis, bullmq)
        over.set()
        watcher.join()
        adds_read = window.ask("overview")["counts"]["adds"] - adds_before
        assert adds_read > SECONDS * 1_000 / 2, f"the UI read only {adds_read} adds"
        bullmq.end()
    return {
        "first stuck key, s": (first, 1), f"all {KEYS + 2:,} keys, s": (all_keys, 5), "share of a core while watched, %": (100 * (watched - alone), 5),
        "the same after catching up, %": (100 * (caught_up - alone), None),
    }


def main():
    """Runs the measurements whose name contains the first argument, or all."""
    for measure in (large_queue, idle_queues, many_queues, many_adds, many_stuck_keys, failed_jobs):
        if "".join(sys.argv[1:2]) in measure.__name__:
            for name, (value, goal) in measure().items():
                print(f"{name:<40}{value:>8.2f}" + (f"  goal {goal}" if goal else ""), flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
