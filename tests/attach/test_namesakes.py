"""A short queue name, the data of other libraries, and a queue's workers get the same answer in every front end."""
from types import SimpleNamespace

import pytest

from attach.follower import Follower
from attach.servers import Program, onceoverd, rows
from conformance.session import Session
from kit import rest
from kit.assertions import contains, until
from kit.mcp import Mcp
from redis_server.client import Client

CONVEYOR = "Conveyor keys, which Onceover does not inspect"


def connect(broker, redis):
    session = Session(broker, SimpleNamespace(address=lambda port: redis.url), redis, "orders")
    session.connect()
    return session


@pytest.mark.parametrize("first", ["bull", "app"])
def test_a_read_covers_every_prefix(broker, redis, bullmq, first):
    bullmq.ask("add", "bullmq5", first, "orders", key="other")
    bullmq.ask("add", "bullmq5", "shop:eu", "orders", key="cart")
    bullmq.ask("send", "bull4", "bull", "old:orders")
    for command in ("queues", "jobs", "keys", "adds"):
        assert sorted(row["prefix"] for row in rows(command, redis.url, "--queue", "orders")) == [first, "shop:eu"], command
    assert [row["prefix"] for row in rows("jobs", redis.url, "--queue", f"{first}:orders")] == [first]
    [why] = rows("why", redis.url, "--queue", "orders", "cart")
    assert [(answer["prefix"], answer["blocked"]) for answer in [why, *why["otherQueues"]]] == [("shop:eu", True), (first, False)]
    with Mcp("mcp", redis.url) as mcp:
        contains(mcp.call("list_jobs", queue="orders")[1], "shop:eu:orders")
    ui = connect(broker, redis)
    ui.wait("all queues are listed", lambda: len(ui.rpc("queues")["rows"]) == 3)
    assert [answer["blocked"] for answer in ui.rpc("why", queue="orders", key="cart")["answers"]] == [True, False]
    bullmq.ask("lose", "bullmq5", "shop:eu", "orders", id="1")
    assert onceoverd("check", redis.url, "--queue", "orders")[0] == 3


def test_following_covers_every_prefix(redis, bullmq):
    def add_to_both():
        return [bullmq.ask("send", "bullmq5", prefix, "orders") for prefix in ("bull", "shop")]

    add_to_both()
    with Follower(redis.url, "--queue", "orders") as follower:
        until("both have new adds", lambda: add_to_both() and {row["prefix"] for row in follower.rows if row["job"] != "1"} == {"bull", "shop"})


def test_a_change_keeps_its_target_and_names_the_others_first(redis, bullmq):
    for prefix in ("bull", "shop", "app"):
        bullmq.ask("send", "bullmq5", prefix, "orders")
    message = onceoverd("remove", redis.url, "--queue", "orders", "1", answer="y\n")[2]
    contains(message.partition("[y/N]")[0], "only to the queue `bull:orders`", "`app:orders` or `shop:orders`")
    redis("DEL", *redis("KEYS", "bull:orders:[a-z]*"))
    contains(onceoverd("remove", redis.url, "--queue", "orders", "1", "--yes")[2], "More than one queue")
    assert sorted(redis("KEYS", "*:orders:1")) == ["app:orders:1", "shop:orders:1"]


def test_an_incomplete_search_gives_no_certain_answer(redis, bullmq):
    bullmq.ask("send", "bullmq5", "bull", "orders")
    redis("ACL", "SETUSER", "default", "-scan")
    assert [rows("why", redis.url, "--queue", name, "cart")[0]["certain"] for name in ("orders", "bull:orders")] == [False, True]


def test_rest_names_the_queue_that_it_leaves_out(broker):
    api = rest.Client(broker)
    with Program(SimpleNamespace(url=f"redis://127.0.0.1:{broker.port}")) as program:
        program.ask("send", "bullmq5", "bull", "mail")
    requests = ["POST /queues/{}/pause", "GET /queues/{}/counts", "GET /queues/{}/dlq", "GET /queues/{}/deduplication-keys", "GET /jobs?queue={}",
                "GET /adds?queue={}"]
    for request in requests:
        contains(api.good(*request.format("mail").split())["note"], "`mail@bullmq`")
        assert not api.good(*request.format("other").split()).get("note")
    contains(api.good("POST", "/commands/Resume", {"queue": "mail"})["note"], "`mail@bullmq`")
    for path in ("/queues/mail/why/k", "/jobs?queue=mail&system=all", "/adds?queue=mail&system=all"):
        assert not api.good("GET", path).get("note")


@pytest.mark.parametrize("is_local", [False, True])
def test_other_libraries_and_workers_are_named(broker, redis, is_local):
    port = broker.port if is_local else redis.port
    address = f"127.0.0.1:{port}"
    with Program(SimpleNamespace(url=f"redis://{address}")) as program, Client(port, 2) as client:
        # Laravel's keys have this prefix too.
        program.ask("send", "bullmq5", "queues", "mail")
        assert "does not inspect" not in onceoverd("queues", address)[2]
        assert "otherLibraries" not in broker.rpc({"type": "overview"})
        client("RPUSH", "{conveyor:invoices}:waiting", "a1")
        client("CLIENT", "SETNAME", "queues:bWFpbA==:w:staging")
        [worker] = [worker for worker in rows("queues", address)[0]["workerConnections"] if worker["name"] == "staging"]
        contains(client("CLIENT", "INFO").decode(), f" addr={worker['address']} ")
        contains(onceoverd("queues", address, "--queue", "mail")[2], f"{worker['address']}, named staging")
        for command in (["queues"], ["check", "--strict"]):
            code, *output = onceoverd(*command, address)
            assert code == 0
            contains("".join(output), CONVEYOR)
        with Mcp("mcp", address) as mcp:
            contains(mcp.call("list_queues")[1], CONVEYOR, worker["address"])
        for path in ("/queues", "/jobs", "/deduplication-keys") if is_local else ():
            contains(rest.Client(broker).good("GET", f"{path}?system=all")["note"], CONVEYOR)
        ui = SimpleNamespace(rpc=lambda kind: broker.rpc({"type": kind}), wait=until) if is_local else connect(broker, redis)
        ui.wait("the library is named", lambda: CONVEYOR in ui.rpc("overview").get("otherLibraries", ""))
        ui.wait("the worker is listed", lambda: worker["address"] in str(ui.rpc("queues")["rows"]))
