"""A plan and the permission to write belong to a server, not to its address."""
import contextlib
from urllib.parse import quote

import pytest
from playwright.sync_api import expect

from attach.follower import Follower
from attach.servers import Redis
from conformance.drivers import BullMq, Bunqueue, Onceover
from conformance.networks import BullMqCluster, BullMqSentinel
from conformance.session import Session
from kit.assertions import contains, same, until
from kit.broker import Broker
from kit.ports import reserve_port
from kit.prompt import Prompt
from kit.proxy import Proxy

CHANGED = "restarted or replaced"
SERVERS = [pytest.param(args, id=args[0].__name__) for args in ((BullMq, "bullmq5"), (Bunqueue,), (Onceover,))]


class Tunnel(Proxy):
    """A forwarded port whose far end can change."""

    def __init__(self, port, **options):
        self.targets = {}
        super().__init__(port, **options)

    def move(self, targets):
        self.targets = targets
        with self.outage():
            pass

    def _connect(self, client, port):
        super()._connect(client, self.targets.get(port, port))


@pytest.fixture
def pair(server, broker):
    """A session with one server, and a function that moves its address to a second one. Both have a waiting job."""
    with contextlib.ExitStack() as stack:
        first, second = [server[0](stack, *server[1:]) for _ in range(2)]
        tunnel = stack.enter_context(Tunnel(first.port, announced=first.announced))
        t = Session(broker, first, tunnel, first.queue_template.format("orders"))
        t.other, t.jobs = second, [driver.add(t.queue, jobId="order-1") for driver in (first, second)]
        yield t, lambda: tunnel.move(dict(zip([first.port, *first.announced], [second.port, *second.announced], strict=True)))


def is_untouched(t):
    return t.other.take(t.queue) == t.jobs[1]


@pytest.mark.parametrize("server", [
    *SERVERS, pytest.param((BullMqCluster, "bullmq5"), id="cluster"), pytest.param((BullMqSentinel, "bullmq5"), id="sentinel"),
])
def test_command_line(pair):
    t, move = pair
    commands = [("pause",), ("remove", "order-1"), ("replay", "order-1"), ("add", "--data={}", "--job-id=new")]
    commands += [] if isinstance(t.server, Bunqueue) else [("clean", "--state=waiting")]
    prompts = [Prompt(*t.command(*command)[1:]) for command in commands]
    move()
    for prompt in prompts:
        code, _, message = prompt.confirm()
        contains(message, CHANGED)
        same(code, 1)
    same((is_untouched(t), t.other.state(t.queue, "new")), (True, None))


@pytest.mark.parametrize("server", SERVERS)
def test_reconnect_to_the_same_server(pair):
    t, _ = pair
    prompt = Prompt(*t.command("remove", "order-1")[1:])
    t.proxy.move({})
    same((prompt.confirm()[0], t.server.state(t.queue, "order-1")), (0, None))


@pytest.mark.parametrize("server", SERVERS)
def test_ui_requests(pair):
    """the connection becomes read-only, says so, reads the new server's keys, and refuses earlier confirmations"""
    t, move = pair
    t.server.add("keys", key="first")
    t.other.add("keys", key="second")
    t.connect(allow_changes=True)
    plan = t.rpc("jobsPreview", action="remove", jobs={"by": "ids", "ids": [t.id("order-1")]})["plan"]
    move()
    t.refusal("pauseQueue", queue=t.queue, epoch=0)
    t.wait("the new server's keys are listed", lambda: [row["key"] for row in t.rpc("keys", limit=10)["rows"]] == ["second"])
    status = t.status()
    same((status["mayChange"], status["epoch"], CHANGED in status["warnings"][0]), (False, 1, True))
    t.refusal("allowChanges", allowed=True, epoch=0)
    t.change("allowChanges", allowed=True, epoch=1)
    t.refusal("removeJob", id=t.id("order-1"), plan=plan)
    assert is_untouched(t)


@pytest.mark.parametrize("server", SERVERS[:1])
def test_open_dialog(pair, page):
    t, move = pair
    for driver in (t.server, t.other):
        driver.redis("CONFIG", "SET", "requirepass", "")
    at = page.broker.rpc({"type": "openPlace", "address": f"redis://127.0.0.1:{t.proxy.port}"})["address"]
    page.page.evaluate("hash => { location.hash = hash }", f"#/at/{quote(at, safe='')}/jobs")
    page.at("jobs.row").click()
    page.page.keyboard.press("Delete")
    expect(page.at("jobs.remove.confirm")).to_have_text("Allow changes and remove job")
    move()
    expect(page.page.get_by_text(CHANGED).first).to_be_visible()
    expect(page.at("jobs.row")).to_have_count(1)
    expect(page.at("jobs.remove.dialog")).to_have_count(0)
    assert is_untouched(t)


@pytest.mark.parametrize("server", SERVERS[:1])
def test_mcp(pair):
    """reads go on with a warning, and changes are refused"""
    t, move = pair
    with t.mcp("--allow-changes") as mcp:
        same(mcp.call("list_jobs", queue=t.queue)[0], True)
        move()
        for tool, is_done in (("remove_job", False), ("list_jobs", True), ("remove_job", False)):
            result = mcp.call(tool, queue=t.queue, **({} if is_done else {"id": "order-1"}))
            same((result[0], CHANGED in result[1], result[1].count("until the MCP server is restarted")), (is_done, True, 1))
    assert is_untouched(t)


@pytest.mark.parametrize("server", SERVERS[:1])
def test_follow(pair):
    """the new server's past is not reported as new adds"""
    t, move = pair
    for _ in range(5):
        t.other.add(t.queue, key="old")
    with Follower(t.address) as follower:
        until("the first server is followed", lambda: t.server.add(t.queue) and follower.rows)
        move()
        follower.wait_for_message(CHANGED)
        until("the second server is followed", lambda: t.other.add(t.queue, key="new") and "new" in [row["key"] for row in follower.rows])
        same({row["key"] for row in follower.rows if row["key"] or row["count"] > 1}, {"new"})


def test_restart_of_onceover():
    """a broker with the same database is the same server"""
    with Broker(port=reserve_port()) as broker:
        with broker.connect() as wire:
            job = wire.call("PUSH", queue="q", data={})["id"]
        prompt = Prompt("remove", f"bunqueue://127.0.0.1:{broker.port}", "--queue", "q", job)
        broker.stop()
        broker.start()
        same(prompt.confirm()[0], 0)


def test_server_without_identity():
    """a reconnect cancels the plan if the server does not say who it is"""
    with Redis(disabled=["INFO"]) as redis, Tunnel(redis.port) as tunnel:
        redis("HSET", "bull:q:meta", "version", "bullmq:5.81.6")
        prompt = Prompt("pause", f"127.0.0.1:{tunnel.port}", "q")
        tunnel.move({})
        contains(prompt.confirm()[2], "does not report its identity")
        same(redis("HEXISTS", "bull:q:meta", "paused"), 0)
