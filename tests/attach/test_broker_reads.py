"""Reads of a bunqueue server and of a remote Onceover are bounded in bytes. A proxy counts what the servers send."""
import contextlib
import urllib.parse

import pytest

from attach.bunqueue_servers import TOKEN, Server
from attach.servers import onceoverd, rows
from kit.assertions import same, until
from kit.broker import Broker
from kit.proxy import Proxy

MB = 1_000_000
LARGE = "x" * MB
MEDIUM = "x" * 100_000
ONE_JOB = 1.1 * MB


class Remote:
    """A server behind a proxy. `call` goes to the server directly; `large_jobs` is the length of its longest list of 1 MB jobs."""

    def __init__(self, name, wire, proxy, address, large_jobs):
        self.name, self.wire, self.proxy, self.address, self.large_jobs = name, wire, proxy, address, large_jobs
        self.is_bunqueue = name == "bunqueue"

    def call(self, command, **fields):
        response = self.wire.call(command, **fields)
        assert response["ok"], response
        return response

    def push(self, queue, data, **options):
        return self.call("PUSH", queue=f"{self.name}-{queue}", name="n", data=data, durable=True, **options)["id"]

    def finish(self, queue, command, **fields):
        """Takes the next job and acknowledges or fails it."""
        pulled = self.call("PULL", queue=f"{self.name}-{queue}")
        self.call(command, id=pulled["job"]["id"], token=pulled.get("token"), **fields)
        return pulled["job"]["id"]

    def rows(self, command, queue, *words):
        self.proxy.reset()
        return rows(command, self.address, "--queue", f"{self.name}-{queue}", *words, AUTH_TOKENS=TOKEN)

    def table(self, queue, *words):
        """Returns the rows that `onceoverd jobs` prints for people."""
        self.proxy.reset()
        code, out, err = onceoverd("jobs", self.address, "--queue", f"{self.name}-{queue}", *words, AUTH_TOKENS=TOKEN)
        assert code == 0, err
        return out.splitlines()[1:]

    def assert_bounded(self, limit=ONE_JOB):
        assert self.proxy.largest < limit, f"one response had {self.proxy.largest} bytes"


@pytest.fixture(params=["bunqueue", "onceover", "link"])
def remote(request):
    with contextlib.ExitStack() as stack:
        if request.param == "bunqueue":
            server = stack.enter_context(Server())
            # 70 jobs of 1 MB exceed the largest page (50 jobs), the job cache (32 MiB) and the largest frame (64 MiB).
            wire, large_jobs = server.wire, 70
        else:
            server = stack.enter_context(Broker(env={"AUTH_TOKENS": TOKEN}))
            wire, large_jobs = stack.enter_context(server.connect()), 4
            wire.call("Auth", token=TOKEN)
        is_link = request.param == "link"
        proxy = stack.enter_context(Proxy(urllib.parse.urlsplit(server.url).port if is_link else server.port))
        address = f"http://127.0.0.1:{proxy.port}/#token={server.token}" if is_link else f"bunqueue://127.0.0.1:{proxy.port}"
        yield Remote(request.param, wire, proxy, address, large_jobs)


@contextlib.contextmanager
def window(remote, **env):
    """Yields a function that sends a request of the UI about the remote server."""
    with Broker(env=env) as broker:
        at = broker.rpc({"type": "openPlace", "address": remote.address, "password": TOKEN})["address"]
        yield lambda **request: broker.rpc({**request, "at": at})


def test_long_list(remote):
    """a list of 1 MB jobs is read one job at a time, only as far as needed, and without keeping the payloads"""
    jobs = [remote.push("long", LARGE) for _ in range(remote.large_jobs)]
    listed = remote.table("long", "--limit", "1000")
    same(sorted(line.split()[0] for line in listed), sorted(jobs))
    remote.assert_bounded()
    remote.table("long", "--limit", "1")
    assert remote.proxy.total < 2 * ONE_JOB, remote.proxy.total
    assert [row["data"] for row in remote.rows("jobs", "long", "--limit", "2")] == [LARGE] * 2, "--json lacks the payloads"
    remote.assert_bounded()


def test_keys(remote):
    """listing keys downloads each large owner at most once"""
    jobs = [remote.push("keyed", LARGE, uniqueKey=f"key-{number}", delay=number * 3_600_000) for number in range(3)]
    same(sorted(key["owner"] for key in remote.rows("keys", "keyed")), sorted(jobs))
    remote.assert_bounded()
    assert remote.proxy.total < len(jobs) * ONE_JOB, remote.proxy.total


def test_large_after_small(remote):
    """a page that turns out large is abandoned and read again one job at a time; a search still covers whole payloads"""
    jobs = [remote.push("mixed", number) for number in range(30)]
    jobs += [remote.push("mixed", f"{LARGE} needle-{number:02}") for number in range(5)]
    same(sorted(row["id"] for row in remote.rows("jobs", "mixed", "--limit", "100")), sorted(jobs))
    remote.assert_bounded(3 * MB)
    same([row["id"] for row in remote.rows("jobs", "mixed", "--find", "needle-03")], [jobs[33]])


def test_results_and_dead_letters(remote):
    """completed jobs with large results and dead letters with large payloads are read one at a time"""
    for _ in range(2):
        remote.push("finished", 1)
        remote.finish("finished", "ACK", result=LARGE)
        remote.push("finished", LARGE, maxAttempts=1)
        remote.finish("finished", "FAIL", error="no stock")
    for state in ("completed", "failed"):
        until(f"two jobs are {state}", lambda state=state: len(remote.rows("jobs", "finished", "--state", state)) == 2)
        remote.assert_bounded()


def test_logs(remote):
    """a long log is read in pages, newest lines included and in order"""
    job = remote.push("logged", 1)
    lines = [f"{number:03}{'l' * 16_000}" for number in range(70)]
    for line in lines:
        remote.call("AddLog", id=job, message=line)
    [shown] = remote.rows("jobs", "logged", "--id", job)
    same(shown["logsTotal"], 70)
    assert len(shown["logs"]) > 10 and shown["logs"] == lines[-len(shown["logs"]):], [line[:3] for line in shown["logs"]]
    remote.assert_bounded()


def test_refresh(remote):
    """refreshing a list or a job does not download unchanged large jobs again, and shows every change"""
    queue = f"{remote.name}-refreshed"
    jobs = [remote.push("refreshed", MEDIUM) for _ in range(12)]
    with window(remote, ONCEOVER_TEST_TIME_FACTOR="1") as ask:
        def listed():
            page = ask(type="jobs", queue=queue, state="waiting", filter="", limit=50)
            return page["next"] is None and sorted(row["id"].split("/")[-1] for row in page["rows"])

        def assert_refreshed(downloads):
            remote.proxy.reset()
            until("the list is read again", lambda: listed() == sorted(jobs) and remote.proxy.total > 0)
            assert remote.proxy.total < downloads * 1.1 * len(MEDIUM), remote.proxy.total

        until("all jobs are listed", lambda: listed() == sorted(jobs))
        assert_refreshed(downloads=2)
        jobs.remove(remote.finish("refreshed", "ACK"))
        remote.call("Cancel", id=jobs.pop(5))
        jobs.append(remote.push("refreshed", MEDIUM))
        assert_refreshed(downloads=4)
        ask(type="job", id=f"{queue}/{jobs[0]}")
        remote.proxy.reset()
        same(ask(type="job", id=f"{queue}/{jobs[0]}")["row"]["state"], "waiting")
        assert remote.proxy.total < len(MEDIUM) / 2, remote.proxy.total
        remote.call("MoveToDelayed", id=(taken := remote.call("PULL", queue=queue))["job"]["id"], token=taken.get("token"), delay=3_600_000)
        jobs.remove(delayed := taken["job"]["id"])
        same(ask(type="job", id=f"{queue}/{delayed}")["row"]["state"], "delayed")
        assert_refreshed(downloads=3)
        # It returns to the front of the list.
        remote.call("Promote", id=delayed)
        jobs.append(delayed)
        # Reading the list now takes several requests of the UI, and must not start over with each of them.
        remote.proxy.latency = 0.1
        assert_refreshed(downloads=6)


def test_adds(remote):
    """the add log of Onceover comes in bounded pages; the events of bunqueue are read as they come, so large results lose no add"""
    if not remote.is_bunqueue:
        jobs = [remote.push("followed", MEDIUM) for _ in range(15)]
        same(sorted(row["job"] for row in remote.rows("adds", "followed")), sorted(jobs))
        remote.assert_bounded()
        return
    remote.push("followed", 0)
    with window(remote) as ask:
        until("the first read is complete", lambda: ask(type="look")["againMs"] >= 1000)
        # The results exceed the socket buffers, and the UI requests nothing meanwhile.
        jobs = []
        for number in range(3):
            jobs.append(remote.push("followed", number))
            remote.proxy.reset()
            remote.finish("followed", "ACK", result=LARGE * 9)
            until("the event is read", lambda: remote.proxy.total > 9 * MB)

        def all_adds():
            ask(type="look")
            adds = ask(type="adds", queue=f"{remote.name}-followed", filter="", limit=50)["rows"]
            return len(adds) >= len(jobs) and adds

        shown = until("the adds are listed", all_adds)
        same(sorted(row["jobId"].split("/")[-1] for row in shown), sorted(jobs))
