"""`onceoverd --ephemeral` and its /testing routes."""
import http.client
import os
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from kit.assertions import PATIENCE_S, contains, same, until
from kit.broker import Broker, program
from kit.ephemeral import EphemeralBroker
from kit.ports import reserve_port
from kit.rest import Client, Socket
from kit.wire import Gone

MINUTE, HOUR, DAY = 60_000, 3_600_000, 86_400_000
ROUTES = {"reset": {}, "clock": {"advanceMs": 1}, "idle": {}, "faults": {"queue": "q", "fault": "redeliver"}}


@pytest.fixture
def broker():
    with EphemeralBroker() as started:
        yield started
        started.assert_did_not_exit()


class Api(Client):
    """A client of a broker that has just been reset."""

    def __init__(self, broker):
        super().__init__(broker)
        self.testing("reset")

    def testing(self, route, **body):
        return self.good("POST", f"/testing/{route}", body)

    def add(self, queue="q", **fields):
        return self.good("POST", f"/queues/{queue}/jobs", {"data": 1, **fields})

    def state(self, job):
        return self.good("GET", f"/jobs/{job}/state")["state"]

    def adds(self):
        return self.good("GET", "/adds?after=0&limit=1000")["adds"]

    def labels(self):
        return [(add["decision"], add.get("fault")) for add in self.adds()]

    def job_count(self):
        return self.good("GET", "/queues/q/count")["count"]


def park_pull(wire):
    """Sends a long poll, and returns its request ID once the broker has it."""
    request = wire.send({"cmd": "PULL", "queue": "q", "owner": "w", "timeout": MINUTE})
    wire.call("Ping")
    return request


def run(broker, *args):
    command = [os.path.abspath(program()), *args]
    return subprocess.run(command, cwd=broker.data, env=broker.environment(), capture_output=True, text=True, timeout=PATIENCE_S, check=False)


@pytest.mark.parametrize(("args", "env"), [
    pytest.param(["--ephemeral"], {"DATA_PATH": "x.db"}, id="flag"),
    pytest.param(["--data", ":memory:"], {}, id="path"),
    pytest.param([], {"BUNQUEUE_DATA_PATH": ":memory:"}, id="variable"),
])
def test_starts_without_files(args, env):
    """the flag and :memory: paths print one line, use free ports, write no file and stop when stdin closes"""
    with EphemeralBroker(args, env) as broker:
        same(sorted(broker.ready), ["host", "httpUrl", "port", "uiUrl"])
        assert broker.port != 6789, broker.ready
        assert not broker.url.endswith(":6790"), broker.ready
        Api(broker).add(durable=True)
        same(broker.files(), [])
        broker.process.stdin.close()
        same((broker.process.wait(PATIENCE_S), broker.process.stdout.read(), broker.files()), (0, "", []))


def test_fixed_port():
    """--port and --no-ui apply to an ephemeral broker"""
    port = reserve_port()
    with EphemeralBroker(["--ephemeral", "--port", str(port), "--no-ui"]) as broker:
        same(broker.ready, {"host": "127.0.0.1", "port": port, "httpUrl": None, "uiUrl": None})
        same(broker.stop(), 0)


def test_maintenance(broker):
    """commands that need a database file are refused, and the UI's backup opens as a normal database"""
    api, port = Api(broker), str(broker.port)
    job = api.add()["id"]
    for args in (["reset", "--port", port], ["backup", "x.db", "--ephemeral"], ["reset", "--data", ":memory:"], ["--ephemeral", "--data", "x"]):
        result = run(broker, *args)
        same(result.returncode, 2)
        contains(result.stderr, "ephemeral broker has no data")
    contains(run(broker, "health", "--port", port).stdout, "healthy")
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "onceover.db")
        same(broker.rpc({"type": "changeSetting", "change": {"setting": "backUp", "path": path}})["ok"], True)
        changes = [
            {"setting": "restore", "path": path},
            {"setting": "data", "data": {"kind": "temporary"}},
            {"setting": "moveOut", "address": f"bunqueue://127.0.0.1:{port}", "preview": False},
        ]
        for change in changes:
            contains(broker.rpc({"type": "changeSetting", "change": change})["message"], "ephemeral")
        with Broker(data=folder) as normal:
            same(Client(normal).good("GET", f"/jobs/{job}")["job"]["data"], 1)
    same(broker.files(), [])


def test_access(broker):
    """the routes need an ephemeral broker, write permission, an allowed origin and JSON"""
    api = Api(broker)
    with (
        Broker() as normal,
        EphemeralBroker(["--ephemeral", "--read-only"]) as read_only,
        EphemeralBroker(env={"AUTH_TOKENS": "secret"}) as protected,
    ):
        for route, body in ROUTES.items():
            path = f"/testing/{route}"
            status, response = Client(normal).ask("POST", path, body)
            same(status, 409)
            contains(response["error"], "--ephemeral")
            same(Client(read_only).ask("POST", path, body)[0], 403)
            same(Client(protected).ask("POST", path, body)[0], 401)
            same(Client(protected, Authorization="Bearer secret").ask("POST", path, body)[0], 200)
            same(api.ask("POST", path, body, Origin="https://example.com")[0], 403)
            same(api.ask("POST", path, body, **{"Content-Type": "text/plain"})[0], 415)
        same(normal.rpc({"type": "skipAhead", "ms": 1})["ok"], False)


def test_invalid_input(broker):
    """invalid input and steps beyond the limits are refused, and change nothing"""
    api = Api(broker)
    api.good("POST", "/crons", {"name": "fast", "queue": "q", "repeatEvery": MINUTE})
    cases = [("clock", {"advanceMs": value}, "advanceMs must be an integer") for value in (-1, 1.5, "1h", None, 3651 * DAY)]
    cases += [
        ("clock", {}, "advanceMs is required"),
        ("clock", {"advanceMs": 3650 * DAY}, "1,000,000"),
        ("clock?advanceMs=1", {}, "query"),
        ("clock", [], "object"),
        ("reset", {"queue": "q"}, "Unknown field `queue`"),
        ("reset", {"now": "2030-01-01"}, "now must be an integer"),
        ("reset", {"frozen": 1}, "frozen must be true or false"),
        ("idle", {"timeout": 1}, "timeoutMs"),
        ("idle", {"timeoutMs": 600_001}, "600000"),
        ("faults", {"queue": "q", "fault": "slow"}, "duplicate-add, drop-response, redeliver"),
        ("faults", {"queue": "a" * 1025, "fault": "redeliver"}, "Queue name"),
        ("faults", {"fault": "redeliver"}, "queue is required"),
        ("faults", {"queue": "q", "fault": "redeliver", "count": 10_001}, "count"),
    ]
    for route, body, message in cases:
        status, response = api.ask("POST", f"/testing/{route}", body)
        same((route, status), (route, 400))
        contains(response["error"], message)
    same(api.testing("clock", advanceMs=0)["offsetMs"], 0)
    api.good("DELETE", "/crons/fast")
    for _ in range(10):
        api.testing("clock", advanceMs=3650 * DAY)
    contains(api.ask("POST", "/testing/clock", {"advanceMs": 1})[1]["error"], "100 years")


def test_reset(broker):
    """a reset deletes all data and restores real time, while workers, subscriptions and long polls continue"""
    api = Api(broker)
    with broker.connect() as wire:
        api.good("PUT", "/queues/q/deduplication-rule", {})
        api.good("POST", "/crons", {"name": "daily", "queue": "other", "repeatEvery": DAY})
        old = api.add()["id"]
        token = wire.call("PULL", queue="q", owner="w")["token"]
        wire.call("RegisterWorker", name="w", queues=["q"])
        wire.call("SubscribeEvents", queue="q")
        wait, pull = wire.send({"cmd": "WaitJob", "id": old, "timeout": 10 * MINUTE}), park_pull(wire)
        api.testing("faults", queue="q", fault="duplicate-add")
        ahead = api.testing("clock", advanceMs=30 * DAY)["now"]
        same(api.testing("reset")["offsetMs"], 0)
        assert broker.now() < ahead - 29 * DAY
        same(wire.read(wait)["completed"], False)
        same(wire.call("ACK", id=old, token=token)["ok"], False)
        counts = broker.rpc({"type": "overview"})["counts"]
        same([counts[name] for name in ("jobs", "keys", "queues", "schedules", "logged")], [0] * 5)
        same(api.good("GET", "/stats")["stats"]["totalPushed"], 0)
        same(len(wire.call("ListWorkers")["data"]["workers"]), 1)
        new = [api.add()["id"] for _ in range(2)]
        same(wire.read(pull)["job"]["id"], new[0])
        same(api.labels(), [("created", None)] * 2)
        assert any(event["jobId"] == new[0] for event in wire.events), wire.events


def test_clock(broker):
    """a step expires keys, ends delays and backoffs, and runs a schedule at each of its times"""
    api = Api(broker)
    options = {"deduplication": {"id": "k", "ttl": 2 * HOUR}, "delay": 2 * HOUR, "backoff": {"type": "fixed", "delay": HOUR}}
    job = api.add(**options)["id"]
    api.testing("clock", advanceMs=HOUR)
    same((api.state(job), api.add(**options)["id"]), ("delayed", job))
    same(api.testing("clock", advanceMs=HOUR)["offsetMs"], 2 * HOUR)
    assert api.add(**options)["id"] != job
    same(api.good("POST", "/queues/q/jobs/pull", {})["job"]["id"], job)
    api.good("POST", f"/jobs/{job}/fail", {"error": "no"})
    same(api.state(job), "delayed")
    same(broker.rpc({"type": "skipAhead", "ms": 2 * HOUR})["message"], "Skipped ahead 2h.")
    same((api.state(job), broker.rpc({"type": "overview"})["clockOffsetMs"]), ("waiting", 4 * HOUR))

    api.testing("reset")
    first = api.good("POST", "/crons", {"name": "c", "queue": "q", "schedule": "* * * * *", "preventOverlap": False})["cron"]["nextRun"]
    end = api.testing("clock", advanceMs=4 * DAY)["now"]
    runs = list(range(first, end + 1, MINUTE))
    same([add["at"] for add in api.adds()], runs[:1000])
    assert api.job_count() >= len(runs) >= 4 * 1440


def test_locks(broker):
    """connected workers keep their locks and long polls across a step, and a lock taken over HTTP expires"""
    api = Api(broker)
    with broker.connect() as wire:
        api.add(timeout=10 * MINUTE)
        held, pull = wire.call("PULL", queue="q", owner="w", lockTtl=10 * MINUTE), park_pull(wire)
        api.add(delay=DAY, timeout=10 * MINUTE)
        abandoned = api.add("other")["id"]
        api.good("POST", "/queues/other/jobs/pull", {"owner": "http"})
        api.testing("clock", advanceMs=30 * DAY)
        for pulled in (held, wire.read(pull)):
            same(wire.call("ACK", id=pulled["job"]["id"], token=pulled["token"])["ok"], True)
            same(api.state(pulled["job"]["id"]), "completed")
        same(api.state(abandoned), "waiting")


def test_idle(broker):
    """idle ignores delayed jobs and paused queues, waits for the others, and names them on a timeout"""
    api = Api(broker)
    api.add(delay=HOUR)
    api.add("paused")
    api.good("POST", "/queues/paused/pause")
    same(api.testing("idle", timeoutMs=0), {"ok": True, "idle": True})
    jobs = [api.add()["id"] for _ in range(2)]
    with broker.connect() as wire, ThreadPoolExecutor() as pool:
        wire.call("PULL", queue="q")
        status, response = api.ask("POST", "/testing/idle", {"timeoutMs": 1})
        same((status, response["error"]), (408, "Not idle after 1ms: q has 1 ready job and 1 active job."))
        same(response["queues"], [{"queue": "q", "ready": 1, "active": 1, "activeJobIds": jobs[:1]}])
        api.testing("idle", queue="paused", timeoutMs=0)
        waiting = pool.submit(api.testing, "idle", timeoutMs=600_000)
        wire.call("PULL", queue="q")
        wire.call("ACK", id=jobs[0])
        assert not waiting.done()
        wire.call("ACK", id=jobs[1])
        same(waiting.result()["idle"], True)


def test_duplicate_add(broker):
    """duplicate-add repeats single, bulk and HTTP adds, under keys and rules, and labels the copies"""
    api = Api(broker)
    same(api.testing("faults", queue="q", fault="duplicate-add", count=4)["faults"], [{"queue": "q", "fault": "duplicate-add", "count": 4}])
    created, copy, deduplicated = ("created", None), ("created", "duplicate-add"), ("existing.key", "duplicate-add")
    with broker.connect() as wire:
        api.add("other")
        response = wire.call("PUSH", queue="q", data=1, uniqueKey="k")
        assert "duplicate" not in response, response
        same(api.add()["decision"]["code"], "created")
        same(len(wire.call("PUSHB", queue="q", jobs=[{"data": 1}] * 3)["ids"]), 3)
    same(api.labels(), [created, created, deduplicated, created, copy, created, created, created, copy, copy])
    same([row.get("fault") for row in broker.rpc({"type": "adds", "limit": 3})["rows"]], ["duplicate-add", "duplicate-add", None])
    contains(str(broker.rpc({"type": "key", "queue": "q", "key": "k"})["lastAdds"]), "injected fault", "duplicate-add")
    api.good("POST", f"/adds/{api.adds()[-1]['seq']}/replay")
    same(api.labels()[-1], created)

    api.testing("reset")
    api.good("PUT", "/queues/q/deduplication-rule", {})
    api.testing("faults", queue="q", fault="duplicate-add", count=5)
    same(len(api.good("POST", "/queues/q/jobs/bulk", {"jobs": [{"data": 1}, {"data": 2}]})["decisions"]), 2)
    same((api.job_count(), len(api.adds())), (2, 4))
    same(api.testing("faults", queue="q", fault="duplicate-add", count=0)["faults"], [])


def test_drop_response(broker):
    """drop-response applies the entire request, then closes its TCP, WebSocket or HTTP connection"""
    api = Api(broker)
    batch = [{"data": 1}] * 1500
    api.testing("faults", queue="q", fault="drop-response", count=8)
    for cmd, fields in (("PUSH", {"data": 1}), ("PUSHB", {"jobs": batch})):
        with broker.connect() as wire, pytest.raises(Gone):
            wire.call(cmd, queue="q", **fields)
    socket = Socket(api)
    socket.send({"cmd": "PUSH", "queue": "q", "data": 1, "reqId": "add"})
    until("the WebSocket closes", lambda: not socket.open)
    same([message for message in socket.told if "reqId" in message], [])
    requests = {
        "/queues/q/jobs": {"data": 1}, "/queues/q/jobs/bulk": {"jobs": batch}, "/queues/q/ingest": {"id": 1},
        "/commands/PUSH": {"queue": "q", "data": 1}, f"/adds/{api.adds()[0]['seq']}/replay": None,
    }
    for path, body in requests.items():
        with pytest.raises(http.client.RemoteDisconnected):
            api.raw("POST", path, body)
    same(api.labels()[0], ("created", "drop-response"))
    api.add()
    same(api.job_count(), 2 * len(batch) + 7)


def test_redeliver(broker):
    """redeliver returns acknowledged jobs to their queue, with the same ID, key and attempts"""
    api = Api(broker)
    job = api.add(uniqueKey="k", attempts=1)["id"]
    api.testing("faults", queue="q", fault="redeliver", count=2)
    with broker.connect() as wire:
        same(wire.call("ACK", id=job, token=wire.call("PULL", queue="q", owner="w")["token"])["ok"], True)
        same((api.state(job), api.add(uniqueKey="k")["id"]), ("waiting", job))
        second = api.add()["id"]
        pulled = wire.call("PULLB", queue="q", count=2, owner="w")
        same(wire.call("ACKB", ids=[job, second], tokens=pulled["tokens"])["ok"], True)
    same((api.state(job), api.state(second)), ("waiting", "completed"))
    same(api.good("POST", "/queues/q/jobs/pull", {})["job"]["attempts"], 0)
    api.good("POST", f"/jobs/{job}/ack", {"result": 7})
    same(api.good("GET", f"/jobs/{job}/result")["result"], 7)
    life = [span["text"] for span in broker.rpc({"type": "job", "id": job})["life"]]
    same(life.count("Acknowledged, but redelivered by an injected fault"), 2)


def test_stall(broker):
    """stall expires the lock of each acknowledged job, which uses an attempt"""
    api = Api(broker)
    first, second = api.add()["id"], api.add()["id"]
    api.testing("faults", queue="q", fault="stall", count=2)
    deliveries = []
    with broker.connect() as wire:
        while (pulled := wire.call("PULL", queue="q", owner="w")).get("job"):
            deliveries.append((pulled["job"]["id"], pulled["job"]["attempts"]))
            wire.call("ACK", id=pulled["job"]["id"], token=pulled["token"])
    same(deliveries, [(first, 0), (first, 1), (second, 0), (second, 1)])
    same((api.state(first), api.state(second), api.testing("status")["faults"]), ("completed", "completed", []))
