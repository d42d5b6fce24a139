"""Jobs with values of 1 MB in a Redis that is nearly full: no screen or command evicts a key or makes another client fail."""
import contextlib
import json
import os
import subprocess
import urllib.error

import pytest

from attach.follower import Follower, wait_until_followed
from attach.servers import HERE, Redis, Refused, keys, onceoverd, rows
from attach.traffic import Meter, nearly_full
from kit.assertions import PATIENCE_S, contains, same, until
from kit.broker import program

MB = 1_000_000
ROUND_TRIP_MAX = 1.1 * MB
POLICIES = ("allkeys-lru", "noeviction")
USERS = {
    "no-scripts": "-@all +@read +@connection +@transaction +info +time",
    "no-sizes": "-@all +ping +info +time +scan +type +exists +get +pttl +hmget +hgetall +llen +lrange +lpos +zcard +zscore +zrange +zrevrange"
                " +xrange +xrevrange +multi +exec +sscan +hscan +zscan",
    "no-info": "+@all -info",
}


@pytest.fixture(scope="module")
def dump_folder():
    """A folder with the RDB file of the jobs that large.js adds."""
    with Redis() as server:
        subprocess.run(["node", os.path.join(HERE, "large.js"), server.url], check=True, timeout=4 * PATIENCE_S)
        server("SAVE")
        server.stop()
        yield server.folder


@pytest.fixture
def redis(dump_folder):
    with Redis(dir=dump_folder) as server:
        # Redis 7 allocates a latency histogram on the first use of each command, which would count as memory that Onceover used.
        with contextlib.suppress(Refused):
            server("CONFIG", "SET", "latency-tracking", "no")
        for user, permissions in USERS.items():
            server("ACL", "SETUSER", user, "on", ">secret", "allkeys", *permissions.split())
        yield server


@pytest.fixture
def meter(redis):
    with Meter(redis) as proxy:
        yield proxy


class Screens:
    """Sends the requests that the UI sends for one server."""

    def __init__(self, broker, url):
        self.broker, self.address = broker, broker.rpc({"type": "openPlace", "address": url, "password": None})["address"]

    def ask(self, kind, **fields):
        return self.broker.rpc({"type": kind, "at": self.address, **fields})

    def refusal(self, kind, **fields):
        try:
            return f"not refused: {str(self.ask(kind, **fields))[:200]}"
        except urllib.error.HTTPError as error:
            return error.read().decode()

    def read_all(self):
        until("everything is read", lambda: self.ask("look")["againMs"] >= 500)

    def jobs(self, queue, **query):
        """Returns the last page of a list, once it is complete."""
        return until("the list is complete", lambda: (page := self.ask("jobs", queue=queue, limit=200, **query))["next"] is None and page)

    def job_id(self, queue, job):
        return self.jobs(queue, filter=f"id:={job}")["rows"][0]["id"]


class Assistant:
    """An MCP client."""

    def __init__(self, url):
        self.process = subprocess.Popen([program(), "mcp", url, "--allow-changes"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        stderr=subprocess.DEVNULL, text=True)
        client = {"name": "test", "version": "1"}
        self._send(id=0, method="initialize", params={"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": client})
        self._send(method="notifications/initialized")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.stdin.close()
        self.process.wait(PATIENCE_S)

    def __call__(self, tool, **arguments):
        result = self._send(id=1, method="tools/call", params={"name": tool, "arguments": arguments})["result"]
        text = result["content"][0]["text"]
        assert not result.get("isError") and len(text) < 50_000, f"{tool}: {len(text)} characters: {text[:300]}"
        return text

    def _send(self, **message):
        print(json.dumps({"jsonrpc": "2.0", **message}), file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline()) if "id" in message else None


def run(*words):
    code, out, said = onceoverd(*words)
    assert code == 0 and len(said) < 5_000, f"{words[0]}: exit {code}: {said[:300]}"
    return out, said


def read_by_commands(url):
    same([key["key"] for key in keys(url, "--stray")], ["stuck"])
    adds = rows("adds", url)
    same([add["name"] for add in adds if add["queue"] == "render"], ["small"] * 40 + ["page"] * 10 + ["small"] * 40)
    same([(add["data"], add["notLoaded"]) for add in adds if add["job"] == "later"], [(None, {"data": MB + 11})])
    jobs = {job["id"]: job for job in rows("jobs", url, "--queue", "files")}
    same((len(jobs["broken"]["error"]), len(jobs["broken"]["data"]["file"]), "notLoaded" in jobs["broken"]), (MB, MB, False))
    contains(run("jobs", url, "--queue", "files")[0], "976.6 KiB")
    same((jobs["done"]["data"], "notLoaded" in jobs["done"]), ({"small": True}, False))
    [failed] = rows("jobs", url, "--queue", "files", "--id", "broken")
    values = (failed["data"]["file"], failed["error"], failed["progress"]["note"], *failed["logs"])
    same([len(value) for value in values], [MB, MB, MB, 5, MB, MB, MB, 4])
    assert rows("jobs", url, "--queue", "wholes", "--id", "parent")[0]["children"]


def read_by_screens(screens):
    screens.read_all()
    same(screens.ask("overview")["place"]["trouble"], None)
    same(len(screens.ask("keys", limit=100)["rows"]), 10)
    same([row["key"] for row in screens.ask("keys", chip="jobIds", limit=100)["rows"]], ["broken"])
    same(screens.ask("schedules", limit=100)["all"], 3)
    screens.ask("key", queue="files", key="deferring")
    screens.ask("releasePreview", queue="files", key="file-0")
    screens.ask("queues")
    screens.ask("history", period="hour")
    screens.ask("hotspots", **{"from": 0, "to": 2**50})
    screens.ask("flow", id=screens.job_id("wholes", "parent"))
    screens.ask("jobsPreview", action="remove", jobs={"by": "matching", "queue": "files", "state": None, "filter": "needle"})
    [add] = screens.ask("adds", filter="id:=later", limit=100)["rows"]
    same((add["sizeBytes"], screens.ask("add", seq=add["seq"])["data"]), (MB + 11, {"text": "", "bytes": MB + 11, "complete": False}))
    failed = screens.job_id("files", "broken")
    parts = [value["part"] for value in screens.ask("job", id=failed)["notLoaded"]]
    same(parts, ["data", "progress", "errors", "logs"])
    for part in [*parts, "record"]:
        assert len(screens.ask("jobData", id=failed, part=part)["text"]) > MB, part


@pytest.mark.parametrize("policy", POLICIES)
def test_reads(redis, meter, broker, policy):
    """at 90% of maxmemory every screen and command reads about 1 MB per round trip at most, under both policies"""
    with nearly_full(redis, policy), Assistant(meter.url()) as assistant:
        read_by_commands(meter.url())
        read_by_screens(Screens(broker, meter.url()))
        contains(run("jobs", meter.url(), "--queue", "files")[0], "(976.6 KiB, not loaded)")
        same([job["id"] for job in rows("jobs", meter.url(), "--queue", "files", "--find", "needle-5")], ["waiting-5"])
        for tool in ("list_keys", "list_queues", "list_adds"):
            assistant(tool)
        contains(assistant("list_adds", queue="letters", limit=500), "48.8 KiB, truncated")
        contains(assistant("list_jobs", queue="files"), "payload: 976.6 KiB")
        contains(assistant("show_job", queue="files", id="broken"), "not loaded", "prints them in full")
        assistant("explain_key", queue="files", key="deferring")
    assert meter.largest < ROUND_TRIP_MAX, meter.largest


@pytest.mark.parametrize("user, policy", list(zip(USERS, POLICIES * 2, strict=False)))
def test_restricted_users(redis, meter, broker, user, policy):
    """the same holds for users who may not run scripts, check sizes, or call INFO"""
    with nearly_full(redis, policy):
        read_by_commands(meter.url(user))
        screens = Screens(broker, meter.url(user))
        if user == "no-sizes":
            read_by_screens(screens)
            contains(" ".join(screens.ask("overview")["place"]["warnings"]), "+hstrlen", "+eval_ro")
    # One `HSCAN` step returns a whole hash bucket, which can hold all four results.
    assert meter.largest < (4 if user == "no-sizes" else 1) * ROUND_TRIP_MAX, (user, meter.largest)


def test_no_room(redis, meter, broker):
    """with less than 1 MB free, lists still work, and loading a large value, a replay and live capture are refused with the reason"""
    url = meter.url()
    with nearly_full(redis, "allkeys-lru", free=800_000):
        screens = Screens(broker, url)
        screens.read_all()
        same(len(rows("jobs", url, "--queue", "letters")), 50)
        delayed = screens.job_id("files", "later")
        contains(screens.refusal("jobData", id=delayed, part="data"), "Cannot load the job's payload (976.6 KiB)", "of memory free")
        out, said = run("jobs", url, "--queue", "files", "--id", "later", "--json")
        same(json.loads(out)["notLoaded"], {"data": MB + 11})
        contains(said, "Cannot load the job's payload")
        [listed] = rows("jobs", url, "--queue", "files", "--state", "failed")
        same((listed["data"], listed["error"], listed["notLoaded"]), (None, None, {"data": MB + 11, "error": MB}))
        code, _, said = onceoverd("jobs", url, "--queue", "files", "--find", "needle")
        same((code, "Skipped 11 jobs with values too large to search" in said), (1, True))
        contains(screens.jobs("files", filter="-needle")["note"], "Skipped 11 jobs")
        code, _, said = onceoverd("replay", url, "--queue", "files", "later", "--yes")
        same((code, "of memory free" in said), (1, True))
        screens.ask("allowChanges", allowed=True)
        screens.ask("watch", forMs=60_000)
        error = until("live capture ends", lambda: screens.ask("look") and screens.ask("overview")["place"]["closely"]["trouble"])
        contains(error, "MONITOR", "free memory")
        same(len(keys(meter.url("no-sizes"))), 10)
        contains(onceoverd("jobs", meter.url("no-sizes"))[2], "Grant +hstrlen")
    assert meter.largest < 200_000, meter.largest


def test_unchanged_rows(redis, meter, broker):
    """a list fetches no data, and a search does not fetch the same data twice"""
    screens = Screens(broker, meter.url("no-info"))
    # A new connection first reads the adds with their data. Change that data, so that the list cannot take it from a cache.
    screens.read_all()
    for job in range(1, 51):
        redis("HSET", f"bull:letters:{job}", "data", json.dumps({"text": "y" * 49_000}))
    meter.reset()
    screens.jobs("letters")
    assert meter.total < 50_000, meter.total
    same(len(screens.jobs("letters", filter="yyy")["rows"]), 50)
    meter.reset()
    redis("HSET", "bull:letters:7", "data", json.dumps({"text": "changed" + "y" * 50_000}))
    same(len(screens.jobs("letters", filter="changed")["rows"]), 1)
    assert meter.total < 100_000, meter.total


@pytest.mark.parametrize("user", [None, "no-scripts"], ids=["default", "no-scripts"])
def test_follow(redis, meter, user):
    """following adds passes over large events that arrive after small ones"""
    redis("HSET", "bull:live:meta", "version", "bullmq:5.81.6")
    redis("CONFIG", "RESETSTAT")
    with Follower(meter.url(user), "--queue", "live") as follower:
        wait_until_followed(redis)
        redis("MULTI")
        for value in ["1"] * 30 + ["x" * MB] * 5:
            redis("XADD", "bull:live:events", "*", "event", "progress", "jobId", "other", "data", value)
        redis("INCR", "bull:live:id")
        redis("XADD", "bull:live:events", "*", "event", "added", "jobId", "last", "name", "after")
        redis("EXEC")
        same(follower.newest(1)["name"], "after")
    assert meter.largest < ROUND_TRIP_MAX, meter.largest


def test_changes(redis, meter, broker):
    """at 90% of maxmemory every change works on large jobs, and a replay sends the complete data"""
    url, options = meter.url(), ("--queue", "files", "--yes")
    with nearly_full(redis, "allkeys-lru"):
        run("retry", url, "--all", *options)
        run("promote", url, "later", *options)
        run("release", url, "file-0", *options)
        run("remove", url, "waiting-1", *options)
        run("replay", url, "1", "--queue", "letters", "--yes")
    redis("HSET", "bull:files:waiting-4", "opts", "{}")
    redis("HDEL", "bull:files:waiting-4", "deid")
    with nearly_full(redis, "noeviction"), Assistant(url) as assistant:
        [replayed] = rows("replay", url, "waiting-4", *options)
        assistant("release_key", queue="files", key="file-2", owner="waiting-2")
        assistant("remove_job", queue="files", id="waiting-3")
        contains(assistant("replay_add", queue="files", id="waiting-4", data="{}"), "Created")
        screens = Screens(broker, url)
        screens.ask("allowChanges", allowed=True, forMs=None)
        same(screens.ask("removeJob", id=screens.job_id("files", "waiting-5"))["ok"], True)
    assert redis("HGET", f"bull:files:{replayed['job']}", "data") == redis("HGET", "bull:files:waiting-4", "data")
    assert meter.largest < ROUND_TRIP_MAX, meter.largest
