"""The queues of the Redis port appear in the UI by themselves."""
import json
from types import SimpleNamespace

import pytest
from playwright.sync_api import expect

from attach.servers import Program
from kit.assertions import contains, same, until
from kit.scenes import SIZES, THEMES, Stage
from redis_server.client import Client, RedisBroker, error_text

KEY = {"deduplication": {"id": "user:42"}}


@pytest.fixture
def app(server, browser):
    stage = Stage(browser, server, SIZES[0], THEMES[0])
    stage.go("start")
    return stage


@pytest.mark.parametrize("database", [0, 3])
def test_from_the_first_add_to_its_replay(server, app, database):
    expect(app.at("start.redis.address")).to_have_text(server.redis_url)
    expect(app.at("start.redis.status")).to_contain_text("Waiting for an add")
    with Program(SimpleNamespace(url=f"{server.redis_url}/{database}")) as program:
        # The payload is longer than what the list keeps of it.
        for plan in ("free", "pro"):
            program.ask("send", "bullmq6", "bull", "mail", name="welcome", data={"text": "x" * 2_000, "plan": plan}, options=KEY)
    app.page.get_by_role("button", name="Show adds").click()
    expect(app.at("adds.row")).to_have_count(2)
    expect(app.at("header.place")).to_contain_text("Local BullMQ")
    app.at("adds.row").first.click()
    for text in ("Deduplicated", "Payload discarded", '"pro"', '"free"', 'deduplication: {"id":"user:42"}', "127.0.0.1:"):
        expect(app.at("adds.drawer")).to_contain_text(text)

    app.press("g", "k")
    app.click("keys.row", key="user:42")
    app.click("keys.release")
    app.click("keys.release.confirm")
    app.click("keys.showAdds")
    app.at("adds.row").first.click()
    app.click("adds.remoteReplay")
    expect(app.at("jobs.replay.dialog")).to_contain_text("with key user:42", use_inner_text=True)
    app.at("jobs.replay.dialog.cancel").press("Control+Enter")
    expect(app.at("adds.row")).to_have_count(3)
    expect(app.at("adds.row").first).to_contain_text("Created job")
    same(server.rpc({"type": "overview"})["redis"]["warning"], None)


def test_a_replay_has_the_name_and_options_of_the_add_and_needs_no_job(server, app):
    with Program(SimpleNamespace(url=server.redis_url)) as program, server.client() as client:
        program.ask("send", "bullmq6", "bull", "mail", name="welcome", data={"v": 1}, options=KEY)
        program.ask("send", "bullmq6", "bull", "mail", name="receipt", data={"v": 2}, options={**KEY, "attempts": 5})
        client("DEL", "bull:mail:1", "bull:mail:wait", "bull:mail:de:user:42")
        app.page.get_by_role("button", name="Show adds").click()
        expect(app.at("adds.row")).to_have_count(2)
        app.at("adds.row").first.click()
        app.click("adds.remoteReplay")
        expect(app.at("jobs.replay.dialog")).to_contain_text("its original name and options, with key user:42")
        app.click("jobs.replay.dialog.confirm")
        expect(app.at("adds.row")).to_have_count(3)
        name, data, options = client("HMGET", "bull:mail:3", "name", "data", "opts")
        same((name, data, json.loads(options)), (b"receipt", b'{"v":2}', {"attempts": 5, "de": {"id": "user:42"}}))


def test_the_add_that_created_a_custom_job_id_shows_it(server, app):
    with Program(SimpleNamespace(url=server.redis_url)) as program:
        program.ask("send", "bullmq6", "bull", "mail", options={"jobId": "invoice-7"})
    app.page.get_by_role("button", name="Show adds").click()
    app.see("adds.row", key="invoice-7")


def test_a_replay_that_deletes_a_job_needs_its_button(server, app):
    with Program(SimpleNamespace(url=server.redis_url)) as program:
        options = {"deduplication": {"id": "user:42", "replace": True}, "delay": 3_600_000}
        program.ask("send", "bullmq6", "bull", "mail", name="welcome", data={}, options=options)
    app.page.get_by_role("button", name="Show adds").click()
    app.click("adds.row")
    app.click("adds.remoteReplay")
    expect(app.at("jobs.replay.warning")).to_contain_text("deletes job 1")
    app.at("jobs.replay.dialog.cancel").press("Control+Enter")
    app.settle()
    with server.client() as client:
        same(client("GET", "bull:mail:de:user:42"), b"1")
    app.click("jobs.replay.dialog.confirm")
    expect(app.at("adds.row").first).to_contain_text("Replaced")


def test_the_switch_keeps_the_data_and_the_card_names_unsupported_commands(server, app):
    with server.client() as client:
        client("SET", "session", "ada")
        client("PFADD", "visitors", "ada")
    expect(app.at("start.redis.warning")).to_contain_text("unsupported Redis commands: PFADD")
    app.page.get_by_role("button", name="Show queues").click()
    app.see("header.place")
    app.page.get_by_role("link", name="Keys").click()
    expect(app.page.get_by_text("unsupported Redis commands")).to_be_visible()
    app.go("start")
    app.click("start.redis")
    expect(app.at("start.redis.address")).to_have_count(0)
    with pytest.raises(ConnectionRefusedError):
        server.client()
    app.click("start.redis")
    port = int(app.at("start.redis.address").inner_text().rsplit(":", 1)[1])
    app.page.get_by_role("button", name="Show queues").click()
    expect(app.page.get_by_role("button", name="Changes allowed")).to_be_visible()
    with Client(port) as client:
        same(client("GET", "session"), b"ada")
        until("only the program counts as a client", lambda: server.rpc({"type": "overview"})["redis"]["clients"] == 1)


def test_the_built_in_connection_sends_the_brokers_token():
    with RedisBroker(env={"AUTH_TOKENS": "s3cret"}) as server:
        opened = server.rpc({"type": "openPlace", "address": server.redis_url})
        same(opened["mayChange"], True)
        contains(opened["title"], "Onceover")
        assert "s3cret" not in str(server.rpc({"type": "overview"}))


def test_a_new_token_disconnects_redis_clients(server):
    server.rpc({"type": "openPlace", "address": server.redis_url})
    with server.client() as client:
        client("SET", "session", "ada")
        same(server.rpc({"type": "changeSetting", "change": {"setting": "tokens", "tokens": ["s3cret"]}})["ok"], True)
        same(client.socket.recv(1), b"")
    with server.client() as client:
        contains(error_text(client("GET", "session")), "NOAUTH")
        client("AUTH", "s3cret")
        same(client("GET", "session"), b"ada")
    same(server.rpc({"type": "openPlace", "address": server.redis_url})["mayChange"], True)
