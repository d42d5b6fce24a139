"""Libraries that are built on BullMQ run on Onceover's Redis port."""
import json
import subprocess
import urllib.request
from pathlib import Path

import pytest

from kit.assertions import PATIENCE_S, same
from redis_server.client import RedisBroker

NPM = Path(__file__).parent / "npm"


@pytest.fixture
def url():
    """The address of a broker that must receive no unsupported command."""
    with RedisBroker() as broker:
        yield broker.redis_url
        same(broker.unsupported_commands(), "")


@pytest.fixture
def board(url):
    """Returns a function that sends a request to Bull Board's API and returns the response's JSON."""
    with subprocess.Popen(["node", NPM / "board.mjs", url], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
        port = process.stdout.readline().strip()
        assert port, "Bull Board did not start"

        def call(method, path, **fields):
            body = None if method == "GET" else json.dumps(fields).encode()
            request = urllib.request.Request(f"http://127.0.0.1:{port}/api/{path}", body, {"Content-Type": "application/json"}, method=method)
            with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
                return json.loads(response.read() or "null")

        yield call


def test_nestjs(url):
    done = subprocess.run(["node", NPM / "nest.mjs", url], capture_output=True, text=True, timeout=4 * PATIENCE_S)
    assert done.returncode == 0, done.stdout + done.stderr
    same(json.loads(done.stdout), {"ids": ["1", "1"], "results": ["sent to ada", "sent to eve", ["sent to eve"]]})


def test_bull_board(board):
    def queue():
        return board("GET", "queues?activeQueue=mail&status=failed")["queues"][0]

    def counts():
        return {state: count for state, count in queue()["counts"].items() if count}

    same(counts(), {"waiting": 1, "waiting-children": 1, "delayed": 2, "failed": 1})
    same([(job["id"], job["data"], job["failedReason"]) for job in queue()["jobs"]], [("bounced", {"to": "ada"}, "mailbox full")])
    same(board("GET", "queues/mail/bounced/logs"), ["connecting"])
    root = board("GET", "queues/mail/part/flow")["flowRoot"]
    same((root["id"], [child["id"] for child in root["children"]]), ("digest", ["part"]))
    same([worker["name"] for worker in board("GET", "queues/mail/workers")["workers"]], ["sender"])
    same([schedule["id"] for schedule in board("GET", "job-schedulers")["schedulers"]], ["yearly"])
    stats = board("GET", "redis/stats")
    assert stats["mode"] == "standalone" and 0 < stats["memory"]["used"] < stats["memory"]["total"] and stats["clients"]["connected"] > 1, stats

    for action in ("bounced/retry", "later/promote", "job-schedulers/yearly/remove"):
        board("PUT", f"queues/mail/{action}")
    board("POST", "queues/mail/add", name="typed", data={}, options={"priority": 3})
    same(counts(), {"waiting": 3, "waiting-children": 1, "prioritized": 1})
    board("PATCH", "queues/mail/later/update-data", jobData={"to": "bob"})
    same(board("GET", "queues/mail/later")["job"]["data"], {"to": "bob"})
    board("PUT", "queues/mail/pause")
    same(queue()["isPaused"], True)
    board("PUT", "queues/mail/obliterate")
    same(counts(), {})
    # Bull Board's Redis dialog throws an error if the peak is not a number.
    memory = board("GET", "redis/stats")["memory"]
    assert memory["peak"] >= stats["memory"]["used"] > memory["used"], memory
