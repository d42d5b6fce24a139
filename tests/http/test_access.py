"""What read-only visitors and browsers can do over HTTP, and pulling a job with GET."""
import contextlib
import http.client
import json
import resource
import socket

import pytest
import websocket

from kit.assertions import PATIENCE_S, contains, same, until
from kit.broker import Broker, closed_port
from kit.rest import Client, Socket, Stream

TOKEN, ORIGIN = "worker-token", "https://dashboard.example"


@pytest.fixture
def broker_options():
    # With --no-redis, a Redis login is reported as a protocol error.
    return {"args": ["--no-redis"], "env": {"AUTH_TOKENS": TOKEN, "CORS_ALLOW_ORIGIN": ORIGIN, "WEBHOOK_MAX_RETRIES": "1"}}


def clients(broker):
    """Returns a client with write permission and one with the read-only token."""
    line = until("the read-only link is printed", lambda: next((line for line in broker.output if line.startswith("only to look at")), None))
    return [Client(broker, Authorization=f"Bearer {token}") for token in (TOKEN, line.strip().split("#token=")[1])]


def test_pull_with_get(broker):
    """GET pulls a job for a worker, but not for a read-only token or a request that a browser may have sent"""
    worker, visitor = clients(broker)
    job = worker.good("POST", "/queues/get/jobs", {"data": 1})["id"]
    refused = [{"Sec-Fetch-Site": site} for site in ("cross-site", "same-site", "none")]
    refused += [{"Origin": ORIGIN}, {"Origin": "null"}, {"Sec-Purpose": "prefetch"}, {"Purpose": "prefetch", "Sec-Fetch-Site": "same-origin"}]
    same([worker.ask("GET", "/queues/get/jobs", **headers)[0] for headers in refused], [403] * len(refused))
    same((visitor.ask("GET", "/queues/get/jobs")[0], worker.raw("HEAD", "/queues/get/jobs")[0]), (403, 405))
    contains(worker.ask("GET", "/queues/get/jobs?timeout=60001")[1]["error"], "timeout must be at most 60000")
    # Node's fetch sends Sec-Fetch-Mode.
    same(worker.ask("GET", "/queues/get/jobs?timeout=5000", **{"Sec-Fetch-Mode": "cors"})[1]["job"]["id"], job)
    worker.good("POST", f"/jobs/{job}/ack", {})
    same(worker.good("GET", "/queues/get/jobs")["job"], None)


def test_pull_from_an_old_browser():
    """without tokens, an image request from a browser that sends no Sec-Fetch-Site pulls nothing"""
    with Broker() as broker:
        client = Client(broker)
        job = client.good("POST", "/queues/get/jobs", {"data": 1})["id"]
        same([client.ask("GET", "/queues/get/jobs", **headers)[0] for headers in ({"User-Agent": "Mozilla/5.0"}, {"Referer": ORIGIN})], [403, 403])
        same(client.good("GET", "/queues/get/jobs")["job"]["id"], job)
        until("the link has its caveat", lambda: "Set AUTH_TOKENS" in "".join(broker.output))


def test_keys_and_adds(broker):
    """the read-only token reads keys and adds, but cannot release or replay, and unauthorized adds are not logged"""
    worker, visitor = clients(broker)
    worker.good("POST", "/queues/keys/jobs", {"data": 1, "uniqueKey": "k"})
    seq = visitor.good("GET", "/adds?queue=keys")["adds"][0]["seq"]
    same([visitor.ask(*request)[0] for request in (("DELETE", "/queues/keys/deduplication-keys/k"), ("POST", f"/adds/{seq}/replay"))], [403, 403])
    same(visitor.good("GET", "/queues/keys/deduplication-keys/k")["key"], visitor.good("GET", "/deduplication-keys?queue=keys")["keys"][0]["key"])
    bad = {"queue": "keys", "data": 1, "lifo": "false"}
    for path in ("/queues/keys/jobs", "/queues/keys/jobs/bulk", "/queues/keys/ingest?token=wrong", "/commands/PUSH"):
        for body, headers in ((bad, {}), (b"{", {}), (bad, {"Idempotency-Key": ""})):
            for client in (Client(broker), visitor):
                response = client.ask("POST", path, body, **headers)[1]
                same((response.pop("code", "readOnly"), sorted(response)), ("readOnly", ["error", "ok"]))
    same(visitor.ask("POST", "/queues/keys/jobs", bad)[1]["code"], "readOnly")
    same(worker.ask("POST", "/queues/keys/jobs", bad, Origin="https://other.example")[0], 403)
    same(visitor.good("GET", "/adds")["newest"], seq)


def test_secrets(broker):
    """a read-only visitor sees neither a webhook's path nor what a client sent to the wrong port"""
    worker, visitor = clients(broker)
    stream, subscriber = Stream(visitor), Socket(visitor)
    subscriber.ask("Subscribe", events=["webhook:*"])
    with closed_port() as port:
        origin = f"http://127.0.0.1:{port}"
        worker.good("POST", "/webhooks", {"url": f"{origin}/hooks/s3cret?token=s3cret", "events": ["job.pushed"], "queue": "hooked"})
        worker.good("POST", "/queues/hooked/jobs", {"data": 1})
        until("the webhook has failed", lambda: stream.named("webhook:failed") and len(subscriber.events()) > 1)
    for sent in (b"*2\r\n$4\r\nAUTH\r\n$6\r\ns3cret\r\n", b"GET /s3cret HTTP/1.1\r\n\r\n", b"\0\0\0\x07\xc1s3cret"):
        with socket.create_connection(("127.0.0.1", broker.port), PATIENCE_S) as wrong:
            wrong.sendall(sent)
            wrong.recv(1)
    until("the problems are listed", lambda: len(broker.rpc({"type": "clients"})["problems"]) >= 3)
    seen = [visitor.good("GET", "/webhooks"), visitor.good("POST", "/commands/ListWebhooks", {}), stream.frames, subscriber.events(),
            visitor.ask("POST", "/rpc", {"type": "webhooks"})[1],
            visitor.raw("POST", "/commands/ListWebhooks", b"\x80", **{"Content-Type": "application/msgpack"})[2].decode("latin-1")]
    for text in map(json.dumps, seen):
        assert origin in text and "s3cret" not in text, text
    problems = json.dumps([visitor.ask("POST", "/rpc", {"type": "clients"})[1], broker.rpc({"type": "clients"})])
    assert "Redis" in problems and "s3cret" not in problems, problems
    contains(json.dumps(worker.good("GET", "/webhooks")), "/hooks/s3cret")
    stream.close()
    subscriber.close()


def test_connections():
    """read-only visitors get only a share of the connections, so workers still connect"""
    def few_files():
        resource.setrlimit(resource.RLIMIT_NOFILE, (512, 512))

    with Broker(env={"AUTH_TOKENS": TOKEN}, setup=few_files) as broker, contextlib.ExitStack() as stack:
        worker, visitor = clients(broker)

        def open_stream(path):
            connection = stack.enter_context(contextlib.closing(http.client.HTTPConnection(*visitor.place, timeout=PATIENCE_S)))
            connection.request("GET", path, headers=visitor.headers)
            return stack.enter_context(connection.getresponse())

        refusal = next(response for response in map(open_stream, ["/events", "/changes"] * 100) if response.status != 200)
        same(refusal.status, 503)
        contains(refusal.read().decode(), "Too many read-only connections")
        same(visitor.ask("GET", "/ws")[0], 503)
        working = stack.enter_context(contextlib.closing(Socket(worker)))
        assert working.ask("PUSH", queue="q", data=1)["ok"]
        worker.good("GET", "/queues/q/jobs")


def test_large_message(broker):
    """a WebSocket message above the limit closes the connection with a reason"""
    url = broker.url.replace("http", "ws") + "/ws"
    with contextlib.closing(websocket.create_connection(url, PATIENCE_S, header=[f"Authorization: Bearer {TOKEN}"])) as connection:
        connection.send("x" * (2**20 + 1))
        frame = until("a close frame", lambda: (frame := connection.recv_frame()).opcode == websocket.ABNF.OPCODE_CLOSE and frame)
    same((int.from_bytes(frame.data[:2]), frame.data[2:]), (1009, b"The message is too large (max 1 MiB)"))
