"""`onceoverd import` imports what a real bunqueue has written: jobs in all states, keys, schedules, settings."""
import contextlib
import hashlib
import os
import shutil
import sqlite3
import subprocess
import tempfile

from attach.bunqueue_servers import Server
from kit.broker import Broker, program
from kit.assertions import PATIENCE_S, contains, same, until

ALL = "2 waiting jobs, 1 delayed job, 1 failed job, 1 completed job, 1 key, 1 schedule and 2 queues with settings"


def fill(push):
    """Leaves something of every kind, and returns the ids by the names of the jobs."""
    ids = {name: push("PUSH", queue="mail", name=name, data={"name": name, "at": 1.5}, **options)["id"] for name, options in {
        "held": {"uniqueKey": "user-1", "dedup": {"ttl": 600_000}, "priority": 5, "tags": ["a"]},
        "plain": {"maxAttempts": 7},
        "later": {"delay": 600_000, "jobId": "mine", "backoff": {"type": "fixed", "delay": 5_000}},
    }.items()}
    for name in ("failed", "done"):
        ids[name] = push("PUSH", queue=name, name=name, data={"name": name}, maxAttempts=1)["id"]
        token = push("PULL", queue=name).get("token")
        end = {"error": "no template", "stack": ["at render"]} if name == "failed" else {"result": {"sent": 3}}
        same(push("FAIL" if name == "failed" else "ACK", id=ids[name], token=token, **end)["ok"], True)
    push("Cron", name="every-night", queue="reports", jobName="nightly", data={"x": 1}, schedule="0 3 * * *", timezone="Europe/Berlin")
    push("RateLimit", queue="mail", limit=10, duration=1_000)
    push("SetConcurrency", queue="mail", limit=3)
    push("Pause", queue="done")
    return ids


def wait_for_rows(server, **counts):
    """bunqueue writes to its tables after it has answered."""
    with contextlib.closing(sqlite3.connect(f"file:{server.file}?mode=ro", uri=True)) as file:
        until(f"the file has {counts}", lambda: counts == {table: file.execute(f"SELECT count(*) FROM {table}").fetchone()[0] for table in counts})


def written(folder, ends):
    """A file of bunqueue, with its log if it was killed."""
    with Server() as server:
        ids = fill(server.wire.call)
        wait_for_rows(server, jobs=4, dlq=1, job_results=1, cron_jobs=1)
        ends(server.process)
        server.process.wait(PATIENCE_S)
        shutil.copytree(server.folder.name, folder, dirs_exist_ok=True)
    return os.path.join(folder, "data.db"), ids


def sums(file):
    folder = os.path.dirname(file)
    return {name: hashlib.sha256(open(os.path.join(folder, name), "rb").read()).hexdigest() for name in os.listdir(folder)}


def imported(file, data, code=0):
    done = subprocess.run([program(), "import", file, "--data", data], capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    same((done.returncode, done.stderr if done.returncode != code else None), (code, None))
    return done.stdout + done.stderr


def is_all_there(broker, ids):
    with broker.connect() as wire:
        call = wire.call
        states = {name: call("GetState", id=one)["state"] for name, one in ids.items()}
        same(states, {"held": "prioritized", "plain": "waiting", "later": "delayed", "failed": "failed", "done": "completed"})
        held = call("GetJob", id=ids["held"])["job"]
        same((held["data"], held["priority"], held["tags"]), ({"name": "held", "at": 1.5}, 5, ["a"]))
        same(call("GetJob", id="mine")["job"]["backoffConfig"], {"type": "fixed", "delay": 5_000})
        same(call("GetJob", id=ids["plain"])["job"]["maxAttempts"], 7)
        same(call("GetResult", id=ids["done"])["result"], {"sent": 3})
        [dead] = call("Dlq", queue="failed")["entries"]
        same((dead["error"], dead["reason"], len(dead["attempts"])), ("no template", "max_attempts_exceeded", 1))
        [key] = call("ListDeduplicationKeys")["data"]["keys"]
        # The tolerance covers the difference between the clocks of the two programs.
        assert held["createdAt"] + 600_000 - broker.now() - 5_000 < key["remainingMs"] < 600_000, key
        same(call("PUSH", queue="mail", name="again", data={}, uniqueKey="user-1", dedup={"ttl": 600_000})["id"], ids["held"])
        [cron] = call("CronList")["crons"]
        same((cron["schedule"], cron["timezone"], cron["queue"]), ("0 3 * * *", "Europe/Berlin", "reports"))
        same(call("IsPaused", queue="done")["paused"], True)
        same(call("PULL", queue="mail")["job"]["id"], ids["held"])


def test_beside_no_broker(tmp_path):
    """while no broker runs; twice brings nothing new, and bunqueue's file stays as it is"""
    file, ids = written(tmp_path, lambda process: process.terminate())
    before = sums(file)
    with tempfile.TemporaryDirectory() as data:
        contains(imported(file, data), f"Imported {ALL}.")
        contains(imported(file, data), "Nothing new was imported", "Already imported earlier: 5 jobs, 1 schedule and 2 queues")
        same(sums(file), before)
        with Broker(data=data) as broker:
            is_all_there(broker, ids)


def test_into_a_running_broker(tmp_path):
    """a running broker takes it in, also from a bunqueue that was killed"""
    file, ids = written(tmp_path, lambda process: process.kill())
    assert os.path.getsize(file + "-wal"), "a killed bunqueue leaves its log"
    before = sums(file)
    with Broker() as broker:
        contains(imported(file, broker.data), f"Imported {ALL}.")
        same(sums(file), before)
        is_all_there(broker, ids)


def test_refused():
    """a file that does not fit says why"""
    with tempfile.TemporaryDirectory() as data:
        text = os.path.join(data, "notes.txt")
        with open(text, "w", encoding="utf-8") as out:
            out.write("milk, bread\n" * 100)
        contains(imported(text, data, code=1), "notes.txt")
        contains(imported(os.path.join(data, "missing.db"), data, code=1), "missing.db")


def test_given_up():
    """while another program keeps the file, a long import ends with the reason"""
    with Server() as server:
        for _ in range(5):
            same(server.wire.call("PUSHB", queue="many", jobs=[{"name": "x", "data": {}}] * 500)["ok"], True)
        wait_for_rows(server, jobs=2_500)
        server.process.terminate()
        server.process.wait(PATIENCE_S)
        with Broker() as broker, contextlib.closing(sqlite3.connect(os.path.join(broker.data, "onceover.db"), isolation_level=None)) as tool:
            tool.execute("BEGIN IMMEDIATE")
            contains(imported(server.file, broker.data, code=1), "the database is locked by another program")
            tool.execute("ROLLBACK")
