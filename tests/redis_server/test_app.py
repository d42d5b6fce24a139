"""The UI shows BullMQ and bunqueue queues together, and tells them apart."""
import subprocess
from pathlib import Path
from types import SimpleNamespace
from urllib.parse import quote

import pytest
from playwright.sync_api import expect

from attach.servers import Program
from browser.libraries import HOUR, BullMq, Bunqueue
from browser.waits import expect_parts
from kit.assertions import contains, same
from kit.page import Page
from redis_server.client import Client, error_text

QUEUES = {"mail": "mail bunqueue", "mail@bullmq": "mail BullMQ", "shop:mail@bullmq": "shop:mail BullMQ", "mail@bullmq-3": "mail BullMQ, db 3"}


@pytest.fixture
def mixed(page):
    """Adds one job to each of `QUEUES`. Yields the BullMQ program of database 0."""
    with BullMq(page.broker) as first, BullMq(page.broker, 3) as third:
        for library, queue in ((Bunqueue(page.wire), "mail"), (first, "mail"), (first, "shop:mail"), (third, "mail")):
            library.add(queue, "user:42")
        expect(page.at("nav.queues")).to_contain_text("4")
        yield first


def run_program(source):
    subprocess.run(["node", "--input-type=module", "--eval", source], cwd=Path(__file__).parents[1] / "attach" / "npm", check=True, timeout=120)


def open_link(page, address, route):
    page.page.goto("about:blank")
    page.page.goto(f"{page.broker.url}/#/at/{quote(address, safe='')}/{route}")


def test_the_samples_duplicate_is_one_click_away_and_the_app_reopens_there(stage):
    expect(stage.at("start.snippet")).to_contain_text("from 'bullmq'")
    run_program(stage.at("start.snippet").inner_text().replace("'bullmq'", "'bullmq6'"))
    stage.at("start.duplicate").click()
    expect_parts(stage.at("adds.why"), "Deduplicated", "user-42")
    stage.at("adds.why").get_by_role("link", name="user-42").click()
    expect(stage.at("keys.drawer")).to_be_visible()
    stage.page.goto(stage.broker.url)
    expect(stage.at("keys.row", key="user-42")).to_be_visible()


def test_queues_with_one_name_are_told_apart(page, mixed):
    for screen in ("adds", "keys", "jobs", "queues"):
        page.show(screen)
        for queue, label in QUEUES.items():
            expect(page.at(f"{screen}.row", queue=queue)).to_contain_text(label)
        expect(page.page.locator("body")).not_to_contain_text("@bullmq")
        for queue in QUEUES if screen != "queues" else ():
            page.at("nav.queue", queue=queue).click()
            expect(page.at(f"{screen}.row", queue=queue)).to_be_visible()
            expect(page.at(f"{screen}.row")).to_have_count(1)


def test_menus_follow_the_rows_library(page, mixed):
    page.show("queues")
    for queue, count in (("mail", 1), ("mail@bullmq", 0)):
        page.at("queues.row", queue=queue).get_by_test_id("queues.actions").click()
        expect(page.at("queues.obliterate")).to_be_visible()
        for action in ("whatif", "limits", "settings"):
            expect(page.at(f"queues.{action}")).to_have_count(count)
        page.page.keyboard.press("Escape")
    for queue in ("mail", "shop:mail"):
        mixed.call("schedule", queue, id="nightly", repeat={"every": HOUR})
    page.show("schedules")
    page.at("schedules.row", queue="shop:mail@bullmq").get_by_test_id("schedules.actions").click()
    expect(page.at("schedules.delete")).to_be_visible()
    expect(page.at("schedules.run")).to_be_visible()
    page.at("schedules.delete").click()
    page.at("schedules.delete.dialog.confirm").click()
    expect(page.at("schedules.row")).to_have_count(1)
    expect(page.at("schedules.row", queue="mail@bullmq")).to_be_visible()


def test_the_composer_asks_for_the_library_of_a_new_or_ambiguous_name(page, mixed):
    page.show("adds")
    for name, library, queue in (("mail", "BullMQ, db 3", "mail@bullmq-3"), ("new", "BullMQ", "new@bullmq")):
        page.at("adds.add").click()
        page.at("composer.queue").fill(name)
        page.at("composer.library").click()
        page.page.get_by_role("option", name=library, exact=True).click()
        page.at("composer.dedup.key").fill("typed")
        expect(page.at("composer.key.hash")).to_have_count(0)
        expect(page.at("composer.ifSent")).to_have_attribute("data-decision", "created")
        page.at("composer.send").click()
        expect(page.at("adds.row", queue=queue, key="typed")).to_be_visible()


def test_links_to_the_brokers_redis_address_lead_to_local_rows(page, mixed):
    address = f"redis://127.0.0.1:{page.broker.port}"
    open_link(page, f"{address}/3", "jobs?queue=mail&open=mail%2F1")
    expect(page.at("jobs.drawer")).to_contain_text("mail BullMQ, db 3")
    expect(page.at("jobs.row")).to_have_count(1)
    open_link(page, address, "keys?open=shop%253Amail%2Fuser%253A42")
    expect(page.at("keys.holds")).to_have_attribute("data-owner", "shop:mail@bullmq/1")
    expect(page.at("header.place")).to_have_count(0)


def test_previews_count_both_libraries_and_all_queues_are_deleted(page, mixed):
    page.show("settings")
    page.at("settings.startAfresh").click()
    expect_parts(page.at("settings.startAfresh.dialog"), "4 queues with 4 jobs (3 in BullMQ", "3 connected clients")
    page.at("settings.startAfresh.dialog.cancel").click()
    page.at("settings.data.empty").click()
    page.at("settings.empty.dialog.typed").fill("delete")
    page.at("settings.empty.dialog.confirm").click()
    expect(page.page.get_by_text("The local broker has no queues.")).to_be_visible()
    same(mixed.state("shop:mail", "1"), None)


def test_read_only_mode_blocks_only_changes(page, mixed, redis):
    page.show("settings")
    page.at("settings.readOnly").click()
    expect(page.at("header.readOnly")).to_be_visible()
    page.show("keys")
    expect(page.at("keys.row")).to_have_count(4)
    open_link(page, redis.url, "keys")
    page.at("closed.connect").click()
    expect(page.at("footer.place")).to_contain_text("Connected to")
    expect(page.at("header.readOnly")).to_be_visible()


def test_the_extra_port_is_closed_in_settings_and_unsupported_commands_are_named(server, browser):
    page = Page(browser, server)
    with server.client() as client:
        client("SET", "session", "ada")
        client("PFADD", "visitors", "ada")
        page.show("clients")
        expect(page.at("clients.row").get_by_test_id("unknown")).to_be_visible()
    expect(page.at("banner.redis")).to_contain_text("unsupported Redis commands: PFADD")
    page.show("settings")
    page.at("settings.redis").click()
    expect(page.at("settings.redis.port")).to_have_count(0)
    with pytest.raises(ConnectionRefusedError):
        server.client()
    page.at("settings.redis").click()
    with Client(int(page.at("settings.redis.port").inner_text())) as client:
        same(client("GET", "session"), b"ada")
    page.wire.close()


def test_a_new_token_disconnects_redis_clients(server):
    with server.client() as client:
        client("SET", "session", "ada")
        same(server.rpc({"type": "changeSetting", "change": {"setting": "tokens", "tokens": ["s3cret"]}})["ok"], True)
        same(client.socket.recv(1), b"")
    with server.client() as client:
        contains(error_text(client("GET", "session")), "NOAUTH")
        client("AUTH", "s3cret")
        same(client("GET", "session"), b"ada")


def test_a_bull_add_is_copied_as_a_bull_program(page):
    with BullMq(page.broker, 3) as program:
        program.ask("send", "bull4", "shop", "mail", options={"debounce": {"id": "user:42"}})
    page.show("adds")
    for testid in ("adds.row", "adds.actions", "adds.code"):
        page.at(testid).click()
    run_program(page.at("code.text").inner_text().replace("from 'bull'", "from 'bull4'"))
    page.page.keyboard.press("Escape")
    expect(page.at("adds.row", queue="shop:mail@bullmq-3", decision="existing.key")).to_be_visible()


def test_a_blocked_parents_id_is_not_listed_as_released_automatically(page):
    page.show("keys")
    with Program(SimpleNamespace(url=f"redis://127.0.0.1:{page.broker.port}")) as program:
        children = [{"name": "bad", "queueName": "parts", "opts": {"jobId": "part-1"}}]
        tree = {"name": "report", "queueName": "mail", "opts": {"jobId": "rep-1"}, "children": children}
        program.ask("flow", "bullmq6", "bull", "parts", tree=tree)
        program.ask("drain", "bullmq6", "bull", "parts")
    for text in ("is waiting for a failed job", "Never"):
        expect(page.at("keys.row", key="rep-1")).to_contain_text(text)
    expect(page.page.get_by_text("Blocked by a flow")).to_be_visible()
    expect(page.page.get_by_text("not known to be stuck")).to_have_count(0)


def test_a_connection_also_writes_bull_programs(page, redis, bullmq):
    bullmq.ask("send", "bull4", "shop", "mail")
    page.at("header.places").wait_for()
    page.page.keyboard.press("Control+o")
    page.at("connect.address").fill(redis.url)
    page.at("connect.look").click()
    page.at("header.changes").wait_for()
    for testid in ("nav.jobs", "jobs.row", "jobs.actions", "jobs.code"):
        page.at(testid).click()
    run_program(page.at("code.text").inner_text().replace("from 'bull'", "from 'bull4'"))
    same(bullmq.ask("state", "bull4", "shop", "mail", id="2"), "waiting")
    page.at("code.dialog").get_by_role("button", name="Close").click()
    for testid in ("jobs.actions", "jobs.replay", "composer.tab.code"):
        page.at(testid).click()
    expect(page.at("composer.code")).to_contain_text("from 'bull'")
