"""What the user does while a response is outstanding is neither lost nor applied to outdated values."""
from contextlib import contextmanager

from playwright.sync_api import expect

from browser.playground import Play
from browser.waits import requests_held
from kit.assertions import same, until


def test_an_add_is_sent_with_the_json_that_was_just_typed(page):
    page.show("adds")
    page.page.keyboard.press("n")
    page.at("composer.queue").fill("before")
    page.at("composer.tab.json").click()
    page.at("composer.json").get_by_test_id("editor").click()
    page.page.keyboard.press("ControlOrMeta+a")
    with requests_held(page.page, "readAdd"):
        page.page.keyboard.insert_text('{"cmd": "PUSH", "queue": "after", "data": {}}')
        page.page.keyboard.press("Control+Enter")
    expect(page.at("adds.row")).to_have_count(1)
    same([row["name"] for row in page.broker.rpc({"type": "queues"})["rows"]], ["after"])


def test_limits_cannot_be_confirmed_before_they_are_loaded(page):
    page.add("mails")
    page.wire.call("SetConcurrency", queue="mails", limit=2)
    page.show("queues")
    page.at("queues.row", queue="mails").click(button="right")
    with requests_held(page.page, "groups"):
        page.at("queues.menu.limits").click()
        expect(page.at("queues.limits.dialog.confirm")).to_be_disabled()
        expect(page.at("queues.limits.most")).not_to_be_editable()
    expect(page.at("queues.limits.most")).to_have_value("2")
    expect(page.at("queues.limits.dialog.confirm")).to_be_enabled()


def test_two_quick_edits_of_a_rule_both_count(page):
    page.add("mails")
    page.add("mails")
    page.show("whatif", queue="mails")
    expect(page.at("whatif.use")).to_be_enabled()
    with requests_held(page.page, "whatIf"):
        page.at("whatif.repeat", repeat="replace").check()
        page.at("whatif.ttl").fill("7m")
        expect(page.at("whatif.use")).to_be_disabled()
    page.at("whatif.use").click()
    expect(page.at("whatif.use.dialog")).to_contain_text("7 minutes")
    expect(page.at("whatif.repeat", repeat="replace")).to_be_checked()


def test_the_palette_finds_a_queue_that_is_listed_late(page):
    page.add("mails")
    with requests_held(page.page, "queues"):
        page.page.keyboard.press("Control+k")
        page.at("palette.input").fill("mail")
        expect(page.at("palette.search").first).to_contain_text("1")
    expect(page.at("palette.found", kind="Queue")).to_be_visible()


def test_edit_stays_open_when_the_chosen_scenario_arrives(page):
    Play(page).on_bunqueue()
    page.show("playground")
    expect(page.at("playground.run")).to_be_visible()
    with requests_held(page.page, "playground"):
        page.show("playground", s="replace-without-delay")
        expect(page.at("playground.title")).to_contain_text("replacing a waiting job")
        page.at("playground.edit").click()
    expect(page.at("playground.text").first).to_contain_text("saves a draft")
    expect(page.at("playground.log")).to_be_visible()


def test_a_sent_change_does_not_offer_cancel(page):
    page.add("mails", "user:42")
    page.show("keys")
    expect(page.at("keys.row")).to_be_visible()
    page.at("table.checkAll").click()
    page.at("keys.bulk.release").click()
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    page.at("keys.bulk.copy").click()
    until("the keys are copied", lambda: page.page.evaluate("navigator.clipboard.readText()") == "user:42")
    with requests_held(page.page, "releaseKeys"):
        page.at("keys.bulk.dialog.confirm").click()
        expect(page.at("keys.bulk.dialog")).to_contain_text("does not cancel the change")
        expect(page.at("keys.bulk.dialog.cancel")).to_have_text("Close")
    expect(page.at("keys.bulk.dialog")).to_have_count(0)


@contextmanager
def process_unknown(page):
    """Hides the client's PID until the end of the block, as a slow process lookup does."""
    view = page.broker.rpc({"type": "clients"})
    view["processes"][0]["pid"] = None
    page.show("adds")
    page.page.route("**/rpc", lambda route: route.fulfill(json=view) if route.request.post_data_json["type"] == "clients" else route.fallback())
    page.show("clients")
    expect(page.at("clients.row")).not_to_contain_text("PID")
    yield
    view["processes"][0]["pid"] = 42
    page.add("mails")
    expect(page.at("clients.row")).to_contain_text("PID 42")


def test_a_client_keeps_the_cursor_and_its_drawer_when_its_process_is_found(page):
    page.add("mails")
    with process_unknown(page):
        page.at("clients.table").press("Home")
    page.page.keyboard.press("Enter")
    expect(page.at("clients.drawer")).to_contain_text("PID 42")
    with process_unknown(page):
        page.at("clients.row").click()
    expect(page.at("clients.drawer")).to_contain_text("PID 42")
