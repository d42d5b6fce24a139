#!/usr/bin/env python3
"""Mixed traffic against one broker: its memory stays flat, its files bounded, and it leaks no handle.

`soak.py [--minutes N] [--rate N] [--kept N] [--every SECONDS]`. First the traffic runs until everything that is kept up to a bound
is full: N completed jobs, the log of adds, windows. Then it goes on for many adds more, and the first quarter of them is compared
with the last. Clients add in every way that dedup knows, work, fail, leave without a word and come back; a page watches all the
time.
"""
import argparse
import contextlib
import http.client
import json
import os
import random
import sqlite3
import statistics
import sys
import threading
import time
import urllib.request
from pathlib import Path

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from kit.broker import Broker  # noqa: E402
from kit.assertions import PATIENCE_S, until  # noqa: E402

# So many adds are kept in the window's log, and so many ids of removed jobs.
KEPT = 50_000
QUEUES = 20
KEYS = 2_000
# Jobs that wait at most, so that their number is the same all the time.
WAITING_MAX = 5_000
# Of a short run.
ADDS, SAMPLES = 30_000, 50
# Growth from the first to the last quarter of the run. The second one is for a short run, during which memory still settles: it is
# what some 400 bytes an add would make.
MEMORY_GROWTH_MAX, SHORT_GROWTH_MAX = 1.05, 1.15
TABLES_GROWTH_MAX = 1.2
# The space that WAITING_MAX jobs take. A sample can catch any number of them.
WAITING_MB_MAX = 3
# A log of changes of 64 MiB is merged by the next commit, whatever else goes on; a turn adds some MB at most.
WAL_MB_MAX = 80
# A connection may be between its end and its close when handles are counted.
HANDLES_MORE_MAX = 5
# The network runtime has two workers, and adds a thread whenever more of its few blocking tasks overlap than before.
NET_THREAD, NET_THREADS_MAX = "onceover-net", 8
# A busy broker postpones saving the add log, so that table's size depends on the machine's speed. It has fixed limits instead.
TABLE_BYTES = """SELECT sum((SELECT sum(pgsize) FROM dbstat WHERE dbstat.name = tables.name))
    FROM sqlite_master AS tables WHERE tbl_name != 'last_adds'"""
STORED_ADDS = "SELECT count(*) FROM last_adds"
# The rest of the file: the add log and free pages. It levels off at about 100 MB.
ADD_LOG_MB_MAX = 150
VIEWS = [{"type": "overview"}, {"type": "adds", "limit": 50}, {"type": "queues"}, {"type": "clients"}]


class Soak:
    """`window_ms` is the longest window of a key."""

    def __init__(self, broker, window_ms):
        self.broker, self.rate, self.over = broker, float("inf"), threading.Event()
        self.windows = [window_ms // 60, window_ms // 6, window_ms]
        self.adds, self.done, self.waiting, self.troubles = 0, 0, 0, []

    def add(self, dice):
        """One add, of any kind."""
        fields = {"cmd": "PUSH", "queue": f"q{dice.randrange(QUEUES)}", "name": "task", "data": {"n": dice.random(), "text": "y" * dice.randrange(200)}}
        kind, key = dice.randrange(10), f"key-{dice.randrange(KEYS)}"
        if kind < 2:
            fields |= {"uniqueKey": key}
        elif kind < 6:
            fields |= {"uniqueKey": key, "dedup": {"ttl": dice.choice(self.windows), "extend": kind == 4, "replace": kind == 5}}
        elif kind == 6:
            fields |= {"jobId": f"id-{dice.randrange(KEYS)}"}
        elif kind == 7:
            fields |= {"delay": dice.randrange(3_000), "priority": dice.randrange(5)}
        if dice.random() < 0.3:
            fields |= {"removeOnComplete": True, "removeOnFail": True}
        return {**fields, "maxAttempts": 2, "backoff": 50}

    def adder(self, seed):
        """Adds at its share of the rate; now and then it comes back on another connection."""
        dice = random.Random(seed)
        while not self.over.is_set():
            with self.broker.connect() as wire:
                for _ in range(200):
                    began = time.monotonic()
                    for answer in wire.many((self.add(dice) for _ in range(20)), window=20):
                        if not answer["ok"] and "extended TTL" not in answer["error"]:
                            self.troubles.append(answer["error"])
                    self.adds += 20
                    self.over.wait(max(0.0, 40 / self.rate - (time.monotonic() - began)))
                    while self.waiting > WAITING_MAX and not self.over.wait(0.01):
                        pass

    def worker(self, seed):
        """Takes, completes most, fails some, logs a little, and at times leaves with jobs in its hands."""
        dice = random.Random(seed)
        while not self.over.is_set():
            with self.broker.connect() as wire:
                me = f"soak-{seed}-{dice.randrange(10**9)}"
                wire.call("RegisterWorker", name="soak", queues=[f"q{n}" for n in range(QUEUES)], workerId=me)
                for _ in range(400):
                    queue = f"q{dice.randrange(QUEUES)}"
                    taken = wire.call("PULLB", queue=queue, count=50, owner=me)
                    jobs = list(zip((job["id"] for job in taken["jobs"]), taken["tokens"]))
                    if jobs and dice.random() < 0.01:
                        break
                    fail = [job for job in jobs if dice.random() < 0.1]
                    good = [job for job in jobs if job not in fail]
                    for id_, token in fail:
                        wire.call("AddLog", id=id_, message="it did not work")
                        wire.call("FAIL", id=id_, token=token, error="no luck")
                    if good:
                        wire.call("ACKB", ids=[id_ for id_, _ in good], tokens=[token for _, token in good])
                    self.done += len(good)
                    self.over.wait(0.0 if jobs else 0.02)
                wire.call("UnregisterWorker", workerId=me)

    def sweeper(self, seed):
        """What an operator does: looks, purges dead letters, releases keys, listens for a while."""
        dice = random.Random(seed)
        while not self.over.is_set():
            with self.broker.connect() as wire:
                wire.call("SubscribeEvents", queue=f"q{dice.randrange(QUEUES)}")
                for queue in (f"q{n}" for n in range(QUEUES)):
                    wire.call("GetJobs", queue=queue, limit=20)
                    wire.call("PurgeDlq", queue=queue)
                    wire.call("RemoveDeduplicationKey", queue=queue, deduplicationId=f"key-{dice.randrange(KEYS)}")
                    wire.call("PULL", queue=f"never-{dice.randrange(10**9)}", owner="w", timeout=1)
                self.over.wait(1)

    def watcher(self, _):
        """A page: asks for what it shows ten times a second, and has its stream of hints open."""
        headers = {"Content-Type": "application/json", "Authorization": f"Bearer {self.broker.token}"}
        stream = urllib.request.urlopen(urllib.request.Request(self.broker.url + "/changes", headers=headers), timeout=PATIENCE_S)
        threading.Thread(target=self.listen, args=(stream,), daemon=True).start()
        while not self.over.wait(0.1):
            for view in VIEWS:
                body = json.dumps(view).encode()
                with urllib.request.urlopen(urllib.request.Request(self.broker.url + "/rpc", body, headers), timeout=PATIENCE_S) as answer:
                    told = json.load(answer)
                if view["type"] == "queues":
                    self.waiting = sum(row["waiting"] for row in told["rows"])

    def listen(self, stream):
        # The stream is cut when the broker ends.
        with stream, contextlib.suppress(OSError, http.client.IncompleteRead):
            while not self.over.is_set() and stream.read(1):
                pass

    def guarded(self, part, seed):
        try:
            part(seed)
        except Exception as error:  # the others would wait for this part for ever
            self.troubles.append(f"{part.__name__}: {type(error).__name__}: {error}")

    def start(self):
        parts = [(self.adder, 1), (self.adder, 2), (self.worker, 3), (self.worker, 4), (self.sweeper, 5), (self.watcher, 6)]
        threads = [threading.Thread(target=self.guarded, args=part, daemon=True) for part in parts]
        for thread in threads:
            thread.start()
        return threads

    def prepare(self):
        """As many adds and removed jobs as are kept, in large batches: one by one they would take minutes."""
        dice = random.Random(0)
        with self.broker.connect() as wire:
            for number in range(KEPT // 1_000):
                adds, queue = (self.add(dice) for _ in range(1_000)), f"q{number % QUEUES}"
                # An entry of a batch has no command and queue of its own, and another name for its id.
                jobs = [{"customId" if name == "jobId" else name: value for name, value in add.items() if name not in ("cmd", "queue")} for add in adds]
                # An add cannot extend the key of a completed job, and that would fail the whole batch.
                for job in jobs:
                    job.get("dedup", {}).pop("extend", None)
                response = wire.call("PUSHB", queue=queue, jobs=jobs)
                assert response["ok"], response["error"]
                taken = wire.call("PULLB", queue=queue, count=1_000, owner="first")
                assert wire.call("ACKB", ids=[job["id"] for job in taken["jobs"]], tokens=taken["tokens"])["ok"]
        # Saving the backlog takes memory once, which must not count as growth.
        until("the add log is saved", lambda: self.query(STORED_ADDS) == KEPT)

    def fill(self, kept):
        """Lets the traffic run until all completed jobs that are kept are its own."""
        while self.goes_on() and self.done < kept:
            time.sleep(0.05)

    def slow_down(self, rate):
        """From now on adds come at this rate; what came faster is worked off, and its windows end."""
        self.rate = rate
        while self.goes_on() and self.waiting > rate:
            time.sleep(0.5)
        time.sleep(max(self.windows) / 1000 + 5)

    def goes_on(self):
        return self.broker.alive() and not self.troubles

    def samples(self, adds, step):
        """What the process holds, every so many of so many adds."""
        first = self.adds
        for at in range(0, adds, step):
            yield self.sample()
            while self.goes_on() and self.adds - first < at + step:
                time.sleep(0.01)
            if not self.goes_on():
                return

    def sample(self):
        """What the process holds now: MB of memory, handles, threads, MB of the database file, of its tables and of the WAL file."""
        proc = f"/proc/{self.broker.process.pid}"
        sizes = {name: os.path.getsize(os.path.join(self.broker.data, name)) / 1e6 for name in os.listdir(self.broker.data)}
        threads = until("the checkpoint thread ends", lambda: thread_names(proc))
        return {
            "rss": self.broker.memory_mib(),
            "handles": len(os.listdir(f"{proc}/fd")),
            "threads": len(threads) - threads.count(NET_THREAD),
            "net threads": threads.count(NET_THREAD),
            "file": sum(size for name, size in sizes.items() if name.endswith(".db")),
            "tables": self.query(TABLE_BYTES) / 1e6,
            "wal": sum(size for name, size in sizes.items() if name.endswith("-wal")),
        }

    def query(self, sql):
        uri = Path(self.broker.data, "onceover.db").as_uri() + "?mode=ro"
        with contextlib.closing(sqlite3.connect(uri, uri=True, timeout=PATIENCE_S)) as file:
            return file.execute(sql).fetchone()[0]


def thread_names(proc):
    """Returns None during a checkpoint, which has a thread of its own, or if a thread has just ended."""
    try:
        names = [file.read_text().strip() for file in Path(proc).glob("task/*/comm")]
    except OSError:
        return None
    return None if "onceover-merge" in names else names


def judge(samples, stored_adds, troubles, growth_max):
    """Prints the first and the last quarter, and returns how many bounds are broken."""
    quarter = max(1, len(samples) // 4)
    first, last = samples[:quarter], samples[-quarter:]

    def middle(part, name):
        return statistics.median(sample[name] for sample in part)

    def highest(part, name):
        return max(sample[name] for sample in part)

    def add_log_mb(part):
        return max(sample["file"] - sample["tables"] for sample in part)

    bounds = [
        ("memory in MB", middle(first, "rss"), middle(last, "rss"), middle(first, "rss") * growth_max),
        ("tables in MB", highest(first, "tables"), highest(last, "tables"), highest(first, "tables") * TABLES_GROWTH_MAX + WAITING_MB_MAX),
        ("stored adds", *stored_adds, KEPT),
        ("add log in MB, highest", add_log_mb(first), add_log_mb(samples), ADD_LOG_MB_MAX),
        ("log of changes in MB, highest", highest(first, "wal"), highest(samples, "wal"), WAL_MB_MAX),
        ("handles", highest(first, "handles"), highest(last, "handles"), highest(first, "handles") + HANDLES_MORE_MAX),
        ("threads", highest(first, "threads"), highest(last, "threads"), highest(first, "threads") + 1),
        ("network threads, highest", highest(first, "net threads"), highest(samples, "net threads"), NET_THREADS_MAX),
        ("troubles", 0, len(troubles), 0),
    ]
    broken = 0
    for name, before, after, most in bounds:
        broken += after > most
        print(f"{'ok  ' if after <= most else 'FAIL'} {name}: {before:.1f} in the first quarter, {after:.1f} in the last (at most {most:.1f})")
    print("\n".join(sorted(set(troubles))[:10]))
    return broken


def main(args=None):
    parser = argparse.ArgumentParser()
    parser.add_argument("--minutes", type=float, help="so long at the rate; without it 30,000 adds, as fast as the workers follow")
    parser.add_argument("--rate", type=int, default=1_000, help="adds a second")
    parser.add_argument("--kept", type=int, default=10_000, help="completed jobs that the broker keeps")
    parser.add_argument("--every", type=float, default=1.0, help="seconds between two samples")
    asked = parser.parse_args(args)
    adds, step, window_ms = ADDS, ADDS // SAMPLES, 1_000
    if asked.minutes:
        adds, step, window_ms = int(asked.minutes * 60 * asked.rate), int(asked.every * asked.rate), 30_000
    # glibc's arenas do not share free memory. Timing decides which ones the log's entries use, and a short run ends before that settles.
    env = {} if asked.minutes else {"MALLOC_ARENA_MAX": "1"}
    with Broker(args=["--max-completed-jobs", str(asked.kept)], env=env) as broker, contextlib.ExitStack() as cleanup:
        soak, began = Soak(broker, window_ms), time.monotonic()
        cleanup.callback(soak.over.set)
        soak.prepare()
        threads = soak.start()
        soak.fill(asked.kept)
        print(f"full after {soak.adds:,} adds and {soak.done:,} completed jobs in {time.monotonic() - began:.0f} s", flush=True)
        if asked.minutes:
            soak.slow_down(asked.rate)
        samples = []
        stored_adds = [soak.query(STORED_ADDS)]
        for sample in soak.samples(adds, step):
            samples.append(sample)
            if len(samples) % max(1, adds // step // 10) == 0:
                print({name: round(value, 1) for name, value in sample.items()}, f"{soak.adds:,} adds, {soak.done:,} completed", flush=True)
        soak.over.set()
        for thread in threads:
            thread.join(PATIENCE_S)
        print(f"{soak.adds:,} adds and {soak.done:,} completed jobs in {time.monotonic() - began:.0f} s, {len(samples)} samples")
        stored_adds.append(soak.query(STORED_ADDS))
        broken = judge(samples, stored_adds, soak.troubles, MEMORY_GROWTH_MAX if asked.minutes else SHORT_GROWTH_MAX)
        print(f"{broken} bounds broken")
        broker.assert_did_not_exit()
        return 1 if broken else 0


if __name__ == "__main__":
    sys.exit(main())
