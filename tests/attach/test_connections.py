"""Saved connections in Chromium: every type of server goes through the same steps, from connecting to reading the activity log."""
import contextlib
import json
from pathlib import Path
from urllib.parse import quote

import pytest
from playwright.sync_api import expect

from attach.servers import Redis
from conformance.driver_bull import Bull
from conformance.drivers import BullMq, Bunqueue, Onceover, OnceoverLink
from kit.assertions import contains, same, until
from kit.axe import grave
from kit.broker import Broker, closed_port
from kit.certificates import authority
from kit.connections import connect
from kit.controls import choose
from kit.ports import reserve_port
from kit.scenes import Stage

QUEUE = "orders"


@pytest.fixture
def stage(broker, browser):
    return Stage(browser, broker, (1280, 800), "light")


@pytest.fixture
def stack():
    with contextlib.ExitStack() as servers:
        yield servers


def expect_header(stage, **texts):
    for part, text in texts.items():
        expect(stage.at(f"header.{part}")).to_have_text(text)


def saved(stage):
    return {one["name"]: one for one in stage.broker.rpc({"type": "savedConnections"})["connections"]}


def queue_action(stage, action):
    stage.at("queues.row", queue=QUEUE).get_by_test_id("queues.actions").click()
    stage.click(f"queues.{action}")


def write_json(stage, testid, value):
    stage.at(testid).get_by_test_id("editor").click()
    stage.press("Control+a")
    stage.page.keyboard.insert_text(json.dumps(value))


def is_paused(server):
    if isinstance(server, BullMq):
        return bool(server.redis("HEXISTS", f"bull:{QUEUE}:meta", "paused") or server.redis("EXISTS", f"bull:{QUEUE}:meta-paused"))
    return server.wire.call("IsPaused", queue=QUEUE)["paused"]


def is_refused(stage, server, name):
    """Declining the prompt changes nothing, and the host refuses a request that skips it."""
    queue_action(stage, "pause")
    expect(stage.at("allow.note")).to_contain_text("This connection is read-only")
    expect(stage.at("dialog.connection")).to_have_text(name)
    stage.click("queues.pause.dialog.cancel")
    with stage.page.expect_request(lambda request: '"at"' in (request.post_data or "")) as sent:
        stage.click("nav.keys")
    pause = {"type": "pauseQueue", "queue": QUEUE, "at": saved(stage)[name]["address"]}
    response = stage.page.request.post(sent.value.url, headers=sent.value.headers, data=pause)
    same((response.json()["code"], is_paused(server)), ("lookingOnly", False))
    stage.click("nav.queues")


def pause_and_resume(stage, server):
    queue_action(stage, "pause")
    stage.click("queues.pause.dialog.confirm")
    stage.see("queues.row", queue=QUEUE, state="paused")
    same(is_paused(server), True)
    queue_action(stage, "resume")
    stage.click("queues.resume.dialog.confirm")
    stage.see("queues.row", queue=QUEUE, state="running")
    same(is_paused(server), False)


def clean(stage, server, completed, failed):
    queue_action(stage, "clean")
    expect(stage.at("queues.clean.dialog.confirm")).to_have_text("Delete 0 jobs")
    choose(stage.page, "queues.clean.age", 0)
    expect(stage.at("queues.clean.dialog.confirm")).to_have_text("Delete 2 jobs")
    stage.click("queues.clean.dialog.confirm")
    until("the completed jobs are deleted", lambda: not any(server.state(QUEUE, job) for job in completed))
    same(server.state(QUEUE, failed), "failed")
    stage.at("queues.clean.dialog").wait_for(state="detached")


def add_and_edit(stage, server):
    queue_action(stage, "add")
    write_json(stage, "composer.data", {"order": 7})
    with stage.page.expect_response(lambda response: '"sendAdd"' in (response.request.post_data or "")) as added:
        stage.click("composer.send")
    job = added.value.json()["jobId"].split("/")[-1]
    same((server.state(QUEUE, job), server.data(QUEUE, job)), ("waiting", {"order": 7}))
    stage.at("composer").wait_for(state="detached")
    stage.click("nav.jobs")
    stage.click("jobs.row", state="waiting")
    stage.click("jobs.edit")
    write_json(stage, "jobs.editor", {"order": 8})
    stage.click("jobs.editor.review")
    stage.click("jobs.editor.save")
    until("the payload is changed", lambda: server.data(QUEUE, job) == {"order": 8})
    stage.at("jobs.editor.save").wait_for(state="detached")


def read_activity(stage, name):
    stage.click("header.alerts")
    stage.click("alerts.tab.activity")
    expect(stage.at("activity.row", action="edit")).to_contain_text(name)
    expected = [("pause", "readOnly"), *((action, "done") for action in ("allow-changes", "pause", "resume", "clean", "add", "edit"))]
    rows = stage.at("activity.row")
    expect(rows).to_have_count(len(expected))
    for index, (action, outcome) in enumerate(reversed(expected)):
        expect(rows.nth(index)).to_have_attribute("data-action", action)
        expect(rows.nth(index)).to_have_attribute("data-outcome", outcome)
    stage.click("alerts.close")


def walk_through(stage, server, label):
    name = f"Shop on {type(server).__name__}"
    completed = [server.add_in_state(QUEUE, "completed") for _ in range(2)]
    failed = server.add_in_state(QUEUE, "failed")
    connect(stage, server.address(), name=name)
    expect_header(stage, place=name, environment="Production")
    same(saved(stage)[name]["label"], label)
    stage.click("nav.queues")
    is_refused(stage, server, name)
    stage.click("header.changes", allowed="no")
    stage.click("allow.confirm")
    expect(stage.at("header.changes")).to_contain_text("Changes allowed · 1")
    pause_and_resume(stage, server)
    clean(stage, server, completed, failed)
    add_and_edit(stage, server)
    read_activity(stage, name)
    stored = stage.page.evaluate("JSON.stringify([localStorage, sessionStorage, location.href])").encode()
    stored += b"".join(file.read_bytes() for file in Path(stage.broker.data).rglob("*") if file.is_file())
    same([form for form in (server.secret, quote(server.secret)) if form.encode() in stored], [])


def test_bullmq(stage, stack):
    """BullMQ: connect, be refused, allow changes, act, and read the activity log"""
    walk_through(stage, BullMq(stack, "bullmq5"), "BullMQ")


def test_bull(stage, stack):
    """Bull: the same steps"""
    walk_through(stage, Bull(stack, "bull4"), "Bull")


def test_bunqueue(stage, stack):
    """bunqueue: the same steps"""
    walk_through(stage, Bunqueue(stack), "bunqueue")


def test_onceover_address(stage, stack):
    """Onceover by its TCP address: the same steps"""
    walk_through(stage, Onceover(stack), "Onceover")


def test_onceover_link(stage, stack):
    """Onceover by its link: the same steps, and no local screen or command is offered"""
    walk_through(stage, OnceoverLink(stack), "Onceover")
    stage.see("nav.queues")
    for screen in ("start", "clients", "whatif"):
        expect(stage.at(f"nav.{screen}")).to_have_count(0)
    stage.press("Control+k")
    stage.see("palette.item", key="home")
    for key in ("start", "clients", "whatif", "copy"):
        expect(stage.at("palette.item", key=key)).to_have_count(0)
    stage.at("palette.input").fill("Rules")
    expect(stage.at("palette.unavailable", key="whatif")).to_contain_text("local broker")
    stage.press("Escape")
    stage.page.evaluate("location.hash = location.hash.replace(/jobs.*$/, 'whatif')")
    expect(stage.at("screen.unavailable")).to_contain_text("local broker")


def test_test_connection(stage, stack, tmp_path):
    """Test connection names what is wrong, host:port is detected, and the current connection stays open meanwhile"""
    ca, certificate, key = authority(tmp_path, "redis")
    tls_port = reserve_port()
    tls = {"tls_port": tls_port, "tls_cert_file": certificate, "tls_key_file": key, "tls_auth_clients": "no"}
    redis = stack.enter_context(Redis(requirepass="s3cret", **tls))
    redis("HSET", f"bull:{QUEUE}:meta", "version", "bullmq:5.0.0")
    redis("SET", f"bull:{QUEUE}:id", "1")
    connect(stage, redis.url, password="s3cret")
    route = stage.page.url
    stage.press("Control+o")

    def fails(field, word):
        stage.click("connect.test")
        expect(stage.at("connect.test")).to_have_attribute("aria-disabled", "false")
        expect(stage.at("connect.error", field=field)).to_contain_text(word, ignore_case=True)

    stage.at("connect.address").fill("redis+tls://shop")
    fails("url", "scheme")
    stage.at("connect.address").fill(f"127.0.0.1:{stack.enter_context(closed_port())}")
    fails("url", "refused")
    stage.at("connect.address").fill(f"127.0.0.1:{stack.enter_context(Broker()).port}")
    stage.press("Tab")
    stage.see("connect.type", value="onceover")
    stage.at("connect.address").fill(f"rediss://localhost:{tls_port}")
    fails("caFile", "trusted")
    choose(stage.page, "connect.trust", "custom")
    stage.at("connect.caFile").fill(ca)
    fails("password", "password")
    stage.at("connect.password").fill("s3cret")
    stage.click("connect.test")
    expect(stage.at("connect.success")).to_contain_text("1 BullMQ queue")
    stage.click("connect.cancel")
    expect(stage.at("connect.dialog")).to_have_count(0)
    expect(stage.page).to_have_url(route)
    expect_header(stage, place=f"127.0.0.1:{redis.port}")


def test_edit_restart_delete(stage, stack):
    """a connection is renamed, survives a restart, then asks only for its password, and is deleted"""
    redis = stack.enter_context(Redis(requirepass="s3cret"))
    connect(stage, f"redis://:s3cret@127.0.0.1:{redis.port}", name="Mailer")
    stage.click("header.places")
    stage.click("places.manage")
    stage.at("connect.name").fill("Mailer staging")
    stage.click("connect.environment.staging")
    stage.click("connect.save")
    expect(stage.at("header.environment")).to_have_text("Staging")
    expect(stage.page).to_have_title("Mailer staging · Onceover")

    # The page must not poll a port that another test's server can get.
    stage.page.goto("about:blank")
    stage.broker.stop()
    stage.broker.start()
    stage.page.goto(f"{stage.broker.url}/#token={stage.broker.token}")
    stage.see("header.places")
    stage.go(f"at/{quote(redis.url, safe='')}/queues")
    stage.at("password.input").fill("wrong")
    stage.press("Enter")
    stage.see("password.error")
    same(grave(stage.page), [])
    stage.at("password.input").fill("s3cret")
    stage.press("Enter")
    stage.see("queues.empty")
    expect_header(stage, place="Mailer staging", changes="Read-only")

    stage.click("header.places")
    stage.click("places.manage")
    for testid in ("connect.actions", "connect.delete", "connect.delete.confirm"):
        stage.click(testid)
    stage.see("header.address")
    stage.click("connect.cancel")
    same("Mailer staging" in saved(stage), False)


def test_migration(stage, redis):
    """the browser's old list becomes saved connections, without passwords, and an unsaved link needs a click"""
    old = [
        {"address": f"{redis.url}/1", "title": "Redis 7", "production": False},
        {"address": f"{redis.url}/2?password=s3cret", "title": "Redis 7", "production": True},
        {"address": f"{redis.url}/3", "title": "Redis 7", "production": None},
    ]
    stage.page.evaluate("old => localStorage.setItem('onceover.places', JSON.stringify(old))", old)
    stage.go("connect")
    stage.see("connect.recent", address=f"{redis.url}/3")
    environments = {one["address"]: one["environment"] for one in saved(stage).values()}
    same([environments[f"{redis.url}/{database}"] == "production" for database in (1, 2, 3)], [False, True, True])
    until("the old list is removed", lambda: stage.page.evaluate("localStorage.getItem('onceover.places')") is None)

    before = redis("INFO", "stats").split("total_connections_received:")[1].split()[0]
    stage.go(f"at/{quote(f'{redis.url}/4', safe='')}/queues")
    stage.see("closed.connect")
    contains(redis("INFO", "stats"), f"total_connections_received:{before}\r")
    stage.click("closed.connect")
    stage.see("queues.empty")
    expect_header(stage, environment="Production")
