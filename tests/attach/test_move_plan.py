"""A move loses nothing, applies only what its preview has shown, and is recorded as it happened. `SEED=100` tries other histories."""
import contextlib
import os
import random
import signal
import sqlite3
import subprocess
from pathlib import Path
from urllib.parse import quote

import pytest

from attach.bunqueue_servers import TOKEN, Server
from attach.servers import onceoverd, rows
from kit.assertions import PATIENCE_S, contains, same, until
from kit.broker import Broker, program
from kit.ports import reserve_port
from kit.proxy import Disconnect, Relay

HOUR, INTERRUPTED = 3_600_000, 130
FIRST_SEED = int(os.environ.get("SEED", "1"))
NEVER = "0 3 29 2 *"


@pytest.fixture
def server():
    with Server() as bunqueue:
        yield bunqueue


@pytest.fixture
def local(broker):
    with broker.connect() as wire:
        yield wire


def with_token(url):
    return url.replace("//", f"//{quote(TOKEN)}@")


class Prompt:
    """A `move` command that has printed its preview, and waits for an answer."""

    def __init__(self, broker, url, *selector):
        command = [program(), "move", with_token(url), *map(str, selector or ("--data", broker.data))]
        self.process = subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env={**os.environ, **broker.activity_env},
            # A background job ignores SIGINT, and so would the command.
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
        )

    def __enter__(self):
        printed = b""
        while b"[y/N]" not in printed:
            chunk = os.read(self.process.stdout.fileno(), 65_536)
            assert chunk, printed
            printed += chunk
        self.preview = printed.decode()
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate(timeout=PATIENCE_S)

    def answer(self):
        os.write(self.process.stdin.fileno(), b"y\n")

    def result(self, code):
        output = self.process.stdout.read().decode()
        same((self.process.wait(PATIENCE_S), output), (code, output))
        return output

    def confirm(self, code=0):
        self.answer()
        return self.result(code)


class Dialog:
    """The same through the requests of the UI."""

    def __init__(self, broker, url, plan="one"):
        self.broker, self.change = broker, {"setting": "moveOut", "address": with_token(url), "plan": plan}

    def __enter__(self):
        self.preview = self._send(True, preview=True)
        return self

    def __exit__(self, *_):
        pass

    def confirm(self, code=0, **fields):
        return self._send(code == 0, preview=False, **fields)

    def _send(self, is_ok, **fields):
        result = self.broker.rpc({"type": "changeSetting", "change": {**self.change, **fields}})
        same((result["ok"], result["message"]), (is_ok, result["message"]))
        return result["message"]


both_front_ends = pytest.mark.parametrize("front_end", [Prompt, Dialog])


def ok(response):
    assert response["ok"], response
    return response


def push(wire, job_id, queue="q", **options):
    return ok(wire.call("PUSH", **{"queue": queue, "name": "n", "data": {}, "jobId": job_id, "durable": True, **options}))["id"]


def jobs(wire):
    queues = wire.call("ListQueues")["queues"]
    return {job["id"]: job for queue in queues for job in wire.call("GetJobs", queue=queue, limit=10_000)["jobs"]}


def last_entry(broker):
    entry = rows("activity", **broker.activity_env)[0]
    return entry["outcome"], entry["summary"], entry["detail"]


def defer(wire, queue, key, data):
    """Starts the next job, defers an add behind it if it holds `key(job)`, and fails the attempt. Returns the job."""
    pulled = wire.call("PULL", queue=queue, owner="test")
    if job := pulled["job"]:
        if key(job):
            ok(wire.call("PUSH", queue=queue, name="n", data=data, uniqueKey=key(job), dedup={"keepLastIfActive": True}))
        ok(wire.call("FAIL", id=job["id"], token=pulled["token"], error="later"))
    return job


@both_front_ends
def test_what_cannot_be_copied_stays(server, broker, local, front_end):
    """a deferred add, a repeating job, log lines and an option that bunqueue drops stay with their jobs, and are listed twice"""
    push(local, "owner", data=1, uniqueKey="k", backoff=HOUR)
    defer(local, "q", lambda _: "k", 2)
    repeating = ok(local.call("PUSH", queue="q", name="n", data={}, delay=HOUR, repeat={"every": HOUR}))["id"]
    ok(local.call("AddLog", id=push(local, "logged", delay=HOUR), message="step 1"))
    capped = {"backoff": {"type": "exponential", "delay": 5, "maxDelay": 50}}
    push(local, "capped", delay=HOUR, **capped)
    ok(local.call("Cron", name="capped-cron", queue="q", jobName="n", data={}, schedule=NEVER, jobOptions=capped))
    push(local, "plain", stackTraceLimit=3, keepLogs=5, sizeLimit=900, debounceId="d", debounceTtl=70)
    with front_end(broker, server.url) as move:
        for text in (move.preview, move.confirm()):
            contains(text, 'deferred add, which bunqueue cannot store (1 job):\n  "owner"', f'remove it here (1 job):\n  "{repeating}"',
                     'cannot be moved (1 job):\n  "logged"', '"capped" in queue "q": backoff.maxDelay', '"capped-cron" in queue "q": backoff')
            assert "refused" not in text, text
    same((set(jobs(local)), set(jobs(server.wire))), ({"owner", repeating, "logged", "capped"}, {"plain"}))
    same(last_entry(broker), ("partial", "Moved 1 job to a bunqueue server", "Not moved: 4 jobs and 1 schedule. Still local: 4 unfinished jobs."))
    ok(local.call("Promote", id="owner"))
    for version in (1, 2):
        pulled = local.call("PULL", queue="q", owner="test")
        same(pulled["job"]["data"], version)
        ok(local.call("ACK", id=pulled["job"]["id"], token=pulled["token"]))


def test_deferred_add_of_a_stopped_broker(server, broker, local):
    """a job that was active when its broker stopped keeps its deferred add, and the other jobs move"""
    push(local, "owner", uniqueKey="k")
    push(local, "active")
    for _ in range(2):
        ok(local.call("PULL", queue="q", owner="test"))
    ok(local.call("PUSH", queue="q", name="n", data=2, uniqueKey="k", dedup={"keepLastIfActive": True}))
    broker.stop()
    with Prompt(broker, server.url) as move:
        contains(move.confirm(), ": 1 job.", 'deferred add, which bunqueue cannot store (1 job):\n  "owner"')
    same(set(jobs(server.wire)), {"active"})


def test_change_while_the_copy_is_sent(server, broker, local):
    """a job or a schedule that gains something while it is being copied is not removed"""
    def interfere(command, forward):
        if command["cmd"] == "PUSHB":
            ok(local.call("AddLog", id="logged", message="late"))
            ok(local.call("ChangePriority", id="lifo", priority=0, lifo=True))
            ok(local.call("PUSH", queue="q", name="n", data={}, uniqueKey="k", dedup={"ttl": 2 * HOUR, "extend": True}))
        if command["cmd"] == "Cron":
            ok(local.call("Cron", name="edited", queue="q", jobName="n", data=2, schedule=NEVER))
        return forward(command)

    kept = {push(local, "logged"), push(local, "lifo"), push(local, "extended", uniqueKey="k", dedup={"ttl": HOUR})}
    ok(local.call("Cron", name="edited", queue="q", jobName="n", data=1, schedule=NEVER))
    with Relay(server.port, interfere) as relay, Prompt(broker, relay.url) as move:
        contains(move.confirm(), "during the move (3 jobs)", "during the move (1 schedule)")
    same((set(jobs(local)), jobs(server.wire)), (kept, {}))
    same([len(wire.call("CronList")["crons"]) for wire in (local, server.wire)], [1, 0])


@both_front_ends
def test_other_server(broker, local, front_end):
    """a confirmation is refused if the address now leads to another server, or the server has restarted"""
    push(local, "job")
    with Server() as server, Server() as other:
        other.kill()
        other.port = server.port
        for successor in (server, other):
            with front_end(broker, server.url) as move:
                server.kill()
                successor.start()
                contains(move.confirm(code=1), "another server", "Nothing was changed")
            same((set(jobs(local)), jobs(successor.wire), last_entry(broker)[0]), ({"job"}, {}, "failed"))


@both_front_ends
def test_other_database(server, broker, front_end, tmp_path):
    """a confirmation is refused after a restore, even of the same jobs"""
    with broker.connect() as local:
        push(local, "job")
    with front_end(broker, server.url) as move:
        for command in ("backup", "restore"):
            same(onceoverd(command, str(tmp_path / "copy.db"), "--data", broker.data)[0], 0)
        contains(move.confirm(code=1), "was replaced after the preview", "Nothing was changed")
    same(jobs(server.wire), {})


def test_other_broker(server):
    """a confirmation is refused if another broker has taken the port, or has opened the database of a stopped one"""
    port = reserve_port()
    with Broker(port=port) as broker:
        with broker.connect() as local:
            push(local, "job")
        with Prompt(broker, server.url, "--port", port) as move:
            broker.stop()
            with Broker(port=port) as other, other.connect() as wire:
                push(wire, "job")
                contains(move.confirm(code=1), "was stopped after the preview. Nothing was changed")
        same(last_entry(broker)[0], "failed")
        with Prompt(broker, server.url) as move:
            broker.start()
            contains(move.confirm(code=1), "by another program after the preview. Nothing was changed")
    same(jobs(server.wire), {})


def test_confirmation_needs_its_plan(server, broker, local):
    """the UI applies a plan once, only to the previewed address and queue, and never that of another tab"""
    push(local, "first")
    contains(Dialog(broker, server.url).confirm(code=1), "Preview the move again")
    for fields in ({"address": with_token(server.url).replace("127.0.0.1", "localhost")}, {"queue": "q"}):
        with Dialog(broker, server.url) as move:
            contains(move.confirm(code=1, **fields), "not the one that was previewed")
    with Dialog(broker, server.url) as move:
        push(local, "second")
        with Dialog(broker, server.url, plan="other tab"):
            move.confirm()
        move.confirm(code=1)
    same(set(jobs(server.wire)), {"first"})


@both_front_ends
def test_interruption_is_recorded(server, broker, local, front_end):
    """a move whose connection is cut is unconfirmed or partial, with counts, and the one that finishes it is done"""
    def cut_at(batch):
        def hook(command, forward):
            response = forward(command)
            if command["cmd"] == "PUSHB" and relay.requests["PUSHB"] == batch:
                raise Disconnect
            return response
        return hook

    ok(local.call("PUSHB", queue="q", jobs=[{"name": "n", "data": {}}] * 600))
    with Relay(server.port) as relay:
        entries = [("unconfirmed", "Move all queues to a bunqueue server"), ("partial", "Moved 500 jobs to a bunqueue server")]
        for batch, expected in enumerate(entries, 1):
            relay.hook = cut_at(batch)
            with front_end(broker, relay.url) as move:
                move.confirm(code=1)
            outcome, summary, detail = last_entry(broker)
            same((outcome, summary), expected)
            contains(detail, "interrupted", 'leave queue "q" paused')
            assert "127.0.0.1" not in detail, detail
        with front_end(broker, relay.url) as move:
            move.confirm()
    same(last_entry(broker), ("done", "Moved 100 jobs to a bunqueue server", None))


def test_change_after_an_interruption(server, broker, local):
    """a job that was sent before an interruption and can no longer be removed is reported as being on both sides"""
    def disconnect(command, forward):
        response = forward(command)
        if command["cmd"] == "PUSHB":
            raise Disconnect
        return response

    for job_id in ("logged", "edited", "unchanged"):
        push(local, job_id)
    with Relay(server.port, disconnect) as relay:
        with Prompt(broker, relay.url) as move:
            move.confirm(code=1)
        ok(local.call("AddLog", id="logged", message="late"))
        with Prompt(broker, relay.url) as move:
            ok(local.call("Update", id="edited", data=2))
            contains(move.confirm(), ": 1 job.", 'both sides; check before running (2 jobs):\n  "logged" in queue "q"\n  "edited"')
    same(set(jobs(local)), {"logged", "edited"})


@pytest.mark.parametrize("ending", ["ctrl-c", "broker killed"])
def test_stop_is_reported(server, broker, local, ending):
    """Ctrl-C and a killed broker both print and record how far the move got"""
    def stop_at_second_batch(command, forward):
        if command["cmd"] == "PUSHB" and relay.requests["PUSHB"] == 2:
            if ending == "ctrl-c":
                move.process.send_signal(signal.SIGINT)
                until("the broker cancels the move", lambda: "move is being canceled" in "".join(broker.output))
            else:
                broker.kill()
        return forward(command)

    ok(local.call("PUSHB", queue="q", jobs=[{"name": "n", "data": {}}] * 1_100))
    with Relay(server.port, stop_at_second_batch) as relay, Prompt(broker, relay.url) as move:
        output = move.confirm(INTERRUPTED if ending == "ctrl-c" else 1)
    outcome, summary, detail = last_entry(broker)
    if ending == "ctrl-c":
        contains(output, "canceled", ": 1000 jobs.")
        same((outcome, summary), ("partial", "Moved 1000 jobs to a bunqueue server"))
    else:
        same(outcome, "unconfirmed")
        for text in (output, detail):
            contains(text, "stopped before it reported", "of 1100 jobs had been processed")


class History:
    """Makes random changes on both sides. `kept` has the jobs that cannot move, and `touched` whatever has changed."""

    def __init__(self, seed, local, remote):
        self.random, self.local, self.remote = random.Random(seed), local, remote
        self.queues, self.ids, self.kept, self.touched, self.collisions = ["a", "b", "c"], [], set(), set(), set()

    def run(self, steps):
        changes = [*[self.add] * 6, self.edit, self.edit, self.log, self.retry, self.start, self.repeat, self.depend, self.schedule, self.limit,
                   self.collide, self.free]
        for _ in range(steps):
            self.random.choice(changes)(self.random.choice(self.queues), self.random.randrange(1_000, 1_000_000))

    def add(self, queue, number):
        key = {"uniqueKey": f"k{number}"}
        options = self.random.choice([{}, {"delay": HOUR}, {"priority": 2}, key, {**key, "dedup": {"ttl": HOUR}}])
        self.ids.append(push(self.local, f"j{number}", queue, data=number, backoff=HOUR, maxAttempts=9, **options))

    def pick(self):
        return self.random.choice(self.ids or ["none"])

    def edit(self, _, number):
        command, fields = self.random.choice([("Update", {"data": number}), ("ChangePriority", {"priority": number}),
                                              ("ChangeDelay", {"delay": HOUR + number}), ("Cancel", {})])
        if self.local.call(command, id=(job_id := self.pick()), **fields)["ok"]:
            self.touched.add(job_id)

    def log(self, _, number):
        if self.local.call("AddLog", id=(job_id := self.pick()), message=str(number))["ok"]:
            self.kept.add(job_id)

    def retry(self, queue, number):
        if job := defer(self.local, queue, lambda job: job["uniqueKey"], number):
            (self.kept if job["uniqueKey"] else self.touched).add(job["id"])

    def start(self, queue, _):
        if job := self.local.call("PULL", queue=queue, owner="test", lockTtl=HOUR)["job"]:
            self.kept.add(job["id"])

    def repeat(self, queue, number):
        self.kept.add(ok(self.local.call("PUSH", queue=queue, name="n", data=number, delay=HOUR, repeat={"every": HOUR}))["id"])

    def depend(self, queue, number):
        child = push(self.local, f"child{number}", queue, delay=HOUR)
        self.kept |= {child, push(self.local, f"parent{number}", queue, dependsOn=[child])}

    def schedule(self, queue, number):
        name = f"s{number % 5}"
        self.local.call(self.random.choice(["Cron", "Cron", "CronDelete"]), name=name, queue=queue, jobName=f"n{number}", data={}, schedule=NEVER)
        self.touched.add(name)

    def limit(self, queue, number):
        ok(self.local.call("SetConcurrency", queue=queue, limit=number))
        self.touched.add(queue)

    def collide(self, *_):
        self.collisions.add(push(self.remote, self.pick(), "theirs", data="theirs"))

    def free(self, *_):
        if self.collisions:
            self.collisions.remove(job_id := min(self.collisions))
            ok(self.remote.call("Cancel", id=job_id))


def dump(wire, queues):
    limit = {queue: wire.call("GetQueueLimits", queue=queue)["data"]["limits"]["concurrencyLimit"] for queue in queues}
    return {
        "jobs": jobs(wire),
        "schedules": {one["name"]: (one["queue"], one["jobName"], one["schedule"]) for one in wire.call("CronList")["crons"]},
        "limits": {queue: value for queue, value in limit.items() if value},
        "paused": {queue for queue in queues if wire.call("IsPaused", queue=queue)["paused"]},
    }


def stored(broker):
    """Returns each job's rows, which include its deferred add and log, with its key."""
    with contextlib.closing(sqlite3.connect(Path(broker.data, "onceover.db"))) as file:
        keys = dict(file.execute("SELECT owner_id, key FROM key_overview"))
        return {row[0]: (row, keys.get(row[0])) for row in file.execute("SELECT id, * FROM jobs LEFT JOIN job_states USING (generation)")}


def without(items, names):
    return {name: item for name, item in items.items() if name not in names}


@pytest.mark.parametrize("seed", range(FIRST_SEED, FIRST_SEED + 8))
def test_random_changes(server, broker, local, seed):
    """whatever changes between preview and confirmation, exactly the planned and unchanged items move, and the rest is untouched"""
    history, remote, queues = History(seed, local, server.wire), server.wire, ["a", "b", "c", "new", "theirs"]
    history.run(70)
    previewed = dump(local, queues)
    planned = set(previewed["jobs"]) - history.kept - history.collisions
    history.touched.clear()
    with (Prompt, Dialog)[seed % 2](broker, server.url) as move:
        contains(move.preview, f" {len(planned)} waiting or delayed job")
        history.queues.append("new")
        history.run(25)
        paused = set(history.random.sample(["a", "b", "c"], history.random.randrange(2)))
        for queue in paused:
            ok(local.call("Pause", queue=queue))
        here, there, rows_before = dump(local, queues), dump(remote, queues), stored(broker)
        report = move.confirm()

    moved = {job for job in planned - history.touched - history.kept - history.collisions if here["jobs"][job]["queue"] not in paused}
    schedules = {name: one for name, one in without(previewed["schedules"], history.touched).items() if one[0] not in paused}
    assert moved, "the history left nothing to move"
    same(dump(local, queues), {**here, "jobs": without(here["jobs"], moved), "schedules": without(here["schedules"], schedules)})
    same(stored(broker), without(rows_before, moved))
    after = dump(remote, queues)
    limits = without(previewed["limits"], history.touched | paused)
    same({**after, "jobs": without(after["jobs"], moved)}, {**there, "schedules": schedules, "limits": limits})
    for field in ("queue", "name", "data", "priority", "uniqueKey", "runAt"):
        same({job: after["jobs"][job][field] for job in moved}, {job: here["jobs"][job][field] for job in moved})
    left = [job for job, found in without(here["jobs"], moved).items() if found["state"] != "active" and found["queue"] not in paused]
    contains(report, f": {len(moved)} job", *[f'"{name}"' for name in [*left, *paused]])
    same(last_entry(broker)[0], "partial")
