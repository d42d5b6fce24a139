"""The queues change while a dialog is open. The confirmation applies only what the dialog showed."""
import pytest
from playwright.sync_api import expect

from browser.waits import requests_held
from kit.assertions import same, until
from kit.page import expect_connected

HOUR = 3_600_000


def states(page, jobs):
    return [page.wire.call("GetState", id=job)["state"] for job in jobs]


def test_one_job(page):
    """a job that was previewed as delayed is not removed once it is waiting, and its parent is named"""
    job = page.add("mail", delay=HOUR)["id"]
    page.add("reports", dependsOn=[job])
    page.show("jobs", queue="mail")
    page.at("jobs.row").click()
    page.page.keyboard.press("Delete")
    expect(page.at("jobs.remove.note")).to_contain_text("leaves the job that depends on it waiting forever")
    page.wire.call("Promote", id=job)
    page.at("jobs.remove.confirm").click()
    expect(page.at("jobs.remove.dialog.error")).to_contain_text("changed after the preview")
    same(states(page, [job]), ["waiting"])
    page.at("jobs.remove.refresh").click()
    expect(page.at("jobs.remove.dialog")).to_contain_text("The waiting job")
    page.at("jobs.remove.confirm").click()
    expect(page.at("toast")).to_have_attribute("data-kind", "done")
    same(states(page, [job]), ["unknown"])


@pytest.mark.parametrize("cancel", ["keys.release.cancel", "keys.release.dialog.close"])
def test_a_dialog_shows_its_own_error_and_hides_toasts(page, cancel):
    page.add("mail", "user:42")
    page.page.route("**/rpc", lambda route: route.abort() if route.request.post_data_json["type"] in ("draft", "releaseKey") else route.fallback())
    page.show("keys", open="mail/user:42")
    page.at("keys.actions").click()
    page.at("keys.replay").click()
    earlier = page.at("toast", kind="error").text_content()
    page.at("keys.release").click()
    page.at("keys.release.confirm").click()
    expect(page.at("keys.release.dialog.error")).to_be_visible()
    expect(page.at("toast")).to_have_count(0)
    page.at(cancel).click()
    expect(page.at("toast")).to_have_text([earlier])


def test_an_add_replaces_no_job_before_its_prediction_says_so(page):
    page.add("mail", "user:42", delay=HOUR, dedup={"ttl": HOUR, "replace": True})
    page.wire.call("Drain", queue="mail")
    page.show("adds")
    page.at("adds.row").click()
    page.at("adds.replay").click()
    expect(page.at("composer.data").get_by_test_id("editor")).to_be_visible()
    expect(page.at("composer.ifSent")).to_have_attribute("data-decision", "created")
    with requests_held(page.page, "dryRun") as predictions:
        refresh = until("the prediction is refreshed", predictions.take)
        job = page.add("mail", "user:42", delay=HOUR)["id"]
        page.at("composer.send").click()
        until("the add is checked", predictions.take).fallback()
        expect(page.at("composer.ifSent")).to_contain_text("Nothing was added")
        refresh.fallback()
    same(states(page, [job]), ["delayed"])


def test_all_matching_jobs(page):
    seen = [page.add("mail")["id"] for _ in range(2)]
    page.show("jobs", queue="mail")
    expect(page.at("jobs.row")).to_have_count(2)
    page.at("jobs.table").focus()
    for _ in range(2):
        page.page.keyboard.press("Control+a")
    page.at("jobs.bulk.remove").click()
    expect(page.at("jobs.bulk.dialog.confirm")).to_have_text("Remove 2 jobs")
    later = page.add("mail")["id"]
    page.at("jobs.bulk.dialog.confirm").click()
    expect(page.page.get_by_text("Removed 2 jobs.")).to_be_visible()
    same(states(page, [*seen, later]), ["unknown", "unknown", "waiting"])


def test_a_bulk_preview_shows_what_matched(page):
    for shop in ("north", "south"):
        page.add("mail", data={"shop": shop})
    page.show("jobs", q="north")
    expect(page.at("jobs.row")).to_have_count(1)
    page.at("jobs.table").focus()
    for _ in range(2):
        page.page.keyboard.press("Control+a")
    page.at("jobs.bulk.remove").click()
    expect(page.at("jobs.bulk.match").locator("mark")).to_have_text(["north"])


@pytest.mark.parametrize(("action", "verb", "result"), [
    ("drain", "Drain 1 job", "Drained mail: 1 job removed."),
    ("obliterate", "Obliterate queue (1 job)", "The queue was kept"),
])
def test_whole_queue(page, action, verb, result):
    seen = page.add("mail")["id"]
    page.show("queues")
    page.at("queues.row", queue="mail").click(button="right")
    page.at(f"queues.menu.{action}").click()
    expect(page.at(f"queues.{action}.dialog.confirm")).to_have_text(verb)
    later = page.add("mail")["id"]
    page.at(f"queues.{action}.dialog.typed").fill("mail")
    page.at(f"queues.{action}.dialog.confirm").click()
    expect(page.page.get_by_text(result)).to_be_visible()
    same(states(page, [seen, later]), ["unknown", "waiting"])


def hold(page, key):
    """Sends the events that a keyboard repeats while `key` is held down, and then releases it."""
    for _ in range(3):
        page.page.keyboard.down(key)
    page.page.keyboard.up(key)


def sent_requests(page):
    types = []
    page.page.on("request", lambda request: request.url.endswith("/rpc") and types.append(request.post_data_json["type"]))
    return types


def test_an_add_that_was_shown_as_a_duplicate_creates_no_job(page):
    page.add("mail", "user:42")
    page.show("adds")
    expect_connected(page.page)
    page.at("adds.row").click()
    page.at("adds.replay").click()
    prediction, send, sent = page.at("composer.ifSent"), page.at("composer.send"), sent_requests(page)
    expect(page.at("composer.data").get_by_test_id("editor")).to_be_visible()
    expect(prediction).to_have_attribute("data-decision", "existing.key")
    with requests_held(page.page, "dryRun") as predictions:
        refresh = until("the prediction is refreshed", predictions.take)
        page.wire.call("RemoveDeduplicationKey", queue="mail", deduplicationId="user:42")
        page.page.keyboard.down("Control")
        page.page.keyboard.down("Enter")
        until("the add is checked", predictions.take).fallback()
        expect(prediction).to_contain_text("Nothing was added")
        refresh.fallback()
    expect(prediction).to_contain_text("This add will create a job, and both jobs will run.")
    hold(page, "Enter")
    page.page.keyboard.up("Control")
    send.dispatch_event("click", {"detail": 2})
    expect(prediction).to_contain_text("Nothing was added")
    assert "sendAdd" not in sent
    send.click()
    expect(page.at("composer")).to_have_count(0)
    same(page.wire.call("Count", queue="mail")["count"], 2)


def test_a_held_enter_key_does_not_confirm_a_dialog(page):
    owner = page.add("mail", "user:42")["id"]
    page.show("keys")
    expect_connected(page.page)
    page.at("keys.row").click()
    page.at("keys.release").focus()
    sent = sent_requests(page)
    page.page.keyboard.down("Enter")
    confirm = page.at("keys.release.confirm")
    expect(confirm).to_have_attribute("aria-disabled", "false")
    expect(page.page.locator(".modal-box .footer:focus-within")).to_be_visible()
    hold(page, "Enter")
    expect(confirm).to_have_attribute("aria-busy", "false")
    assert "releaseKey" not in sent
    same(page.owner("mail", "user:42"), owner)
    confirm.press("Enter")
    expect(page.at("keys.gone")).to_be_visible()


def test_a_double_click_opens_a_dialog_and_does_nothing_else(page):
    owner = page.add("mail", "user:42")["id"]
    page.show("keys")
    expect_connected(page.page)
    page.at("keys.row").click()
    page.at("keys.release").click()
    dialog, mouse = page.at("keys.release.dialog"), page.page.mouse
    expect(page.page.locator(".modal-box .footer:focus-within")).to_be_visible()
    close = page.at("keys.release.dialog.close").bounding_box()
    # The second click can land on the overlay or on a control.
    for x, y in ((5, 5), (close["x"] + 5, close["y"] + 5)):
        mouse.move(x, y)
        mouse.down(click_count=2)
        mouse.up(click_count=2)
        # The dialog handles a click on the overlay in a timer, which runs before this one.
        page.page.evaluate("new Promise((done) => setTimeout(done, 50))")
        expect(page.page.locator(".modal-box .footer:focus-within")).to_be_visible()
    mouse.click(5, 5)
    expect(dialog).to_have_count(0)
    same(page.owner("mail", "user:42"), owner)
