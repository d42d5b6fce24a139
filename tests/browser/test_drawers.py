"""Drawers of the local broker: they describe the past correctly, and offer a way out of every dead end."""
import re

from playwright.sync_api import expect

from kit.assertions import same
from kit.axe import finish_animations, grave

STACK = ["Error: tax service is down", "    at fetchTax (/srv/shop/" + "deep/" * 30 + "tax.js:10:5)", "    at run (/srv/shop/worker.js:3:1)"]


def state(page, job):
    return page.wire.call("GetState", id=job)["state"]


def open_duplicate(page):
    """Opens an add that was deduplicated, and returns the ID of the key's owner."""
    owner = page.add("mail", "user-42", {"to": "old"})["id"]
    page.add("mail", "user-42", {"to": "new"})
    page.show("adds")
    page.at("adds.row", decision="existing.key").click()
    expect(page.at("adds.why")).to_contain_text("(waiting) held the key user-42, with")
    return owner


def add_blocked_parent(page):
    child = page.wire.call("PUSH", queue="tax", name="fetch-tax", data={}, maxAttempts=1)["id"]
    parent = page.wire.call("PUSH", queue="invoices", name="send-invoice", data={}, dependsOn=[child], uniqueKey="statement")["id"]
    page.wire.call("PULL", queue="tax")
    page.wire.call("FAIL", id=child, error="tax service is down", stack=STACK)
    return parent, child


def expect_accessible(page):
    finish_animations(page.page)
    same(grave(page.page), [])


def test_release_and_replay_takes_three_clicks(page):
    owner = open_duplicate(page)
    page.at("adds.replay").click()
    expect(page.at("replay.release")).to_be_visible()
    expect(page.at("composer.times")).to_have_count(0)
    expect_accessible(page)
    page.at("replay.release").click()
    expect(page.at("keys.release.preview")).to_contain_text("both will run")
    page.at("keys.release.confirm").click()
    expect(page.page.get_by_text(re.compile(r"^Created job …\w{6}\.$")).first).to_be_visible()
    expect(page.at("composer")).to_have_count(0)
    created = page.owner("mail", "user-42")
    same((page.wire.call("GetJob", id=created)["job"]["data"]["to"], state(page, owner)), ("new", "waiting"))
    expect(page.at("adds.since")).to_have_text(f"The key is now held by job …{created[-6:]}.")
    expect(page.at("adds.why").locator("h2")).to_have_text("Deduplicated, and later replayed")
    expect(page.at("timeline")).to_contain_text("A replay created job")
    page.at("adds.close").click()
    expect(page.at("adds.drawer")).to_have_count(0)


def test_replace_the_job(page):
    owner = open_duplicate(page)
    for testid in ("adds.replay", "replay.replace", "replay.replace.dialog.confirm"):
        page.at(testid).click()
    expect(page.at("adds.row", decision="replaced")).to_be_visible()
    same(state(page, owner), "unknown")
    expect(page.at("adds.since")).to_contain_text("The job no longer exists.")
    expect(page.at("adds.why").get_by_role("link")).to_have_text(["user-42"])


def test_replace_spares_a_job_that_the_dialog_did_not_name(page):
    owner = open_duplicate(page)
    page.at("adds.replay").click()
    page.at("replay.replace").click()
    expect(page.at("replay.replace.dialog")).to_contain_text(owner[-6:])
    later = page.add("mail", "user-42", dedup={"replace": True})["id"]
    page.at("replay.replace.dialog.confirm").click()
    expect(page.page.get_by_text("Nothing was added.").first).to_be_visible()
    same(page.owner("mail", "user-42"), later)


def test_release_spares_an_owner_that_the_dialog_did_not_name(page):
    open_duplicate(page)
    page.at("adds.replay").click()
    page.at("replay.release").click()
    expect(page.at("keys.release.preview")).to_be_visible()
    later = page.add("mail", "user-42", dedup={"replace": True})["id"]
    expect(page.at("keys.release.changed")).to_be_visible()
    expect(page.at("keys.release.confirm")).to_have_attribute("aria-disabled", "true")
    same(page.owner("mail", "user-42"), later)


def test_an_old_add_says_what_has_changed(page):
    owner = open_duplicate(page)
    expect(page.at("adds.since")).to_have_count(0)
    expect(page.at("adds.why").locator("h2")).to_have_text("Deduplicated, payload discarded")
    expect(page.page.get_by_role("columnheader", name="Job name")).to_have_count(0)
    page.wire.call("PULL", queue="mail")
    page.wire.call("ACK", id=owner)
    expect(page.at("adds.since")).to_have_text("The job has since completed.")
    page.at("adds.replay").click()
    expect(page.at("replay.release")).to_be_visible()
    expect(page.at("replay.replace")).to_have_count(0)
    page.at("composer").get_by_role("button", name="Cancel").click()
    page.wire.call("RemoveDeduplicationKey", queue="mail", deduplicationId="user-42")
    expect(page.at("adds.since")).to_have_text("The job has since completed. The key has since been released.")
    page.at("adds.replay").click()
    expect(page.at("composer.ifSent")).to_contain_text("This add will create a job.")
    expect(page.at("replay.release")).to_have_count(0)


def test_a_blocked_parent_offers_to_retry_its_child(page):
    parent, child = add_blocked_parent(page)
    page.show("jobs", open=parent)
    expect(page.at("jobs.answer").locator("h2")).to_have_text("Blocked: fetch-tax failed")
    expect(page.at("jobs.failure")).to_have_text("tax service is down")
    expect_accessible(page)
    page.at("jobs.retryChild").click()
    page.at("jobs.retryChild.confirm").click()
    expect(page.at("jobs.answer").locator("h2")).to_have_text("Waiting for children")
    same(state(page, child), "waiting")


def test_the_key_of_a_blocked_parent_names_its_jobs(page):
    parent, child = add_blocked_parent(page)
    page.show("keys", open="invoices/statement")
    expect(page.at("keys.answer").get_by_role("link")).to_have_text(["send-invoice", "fetch-tax"])
    expect(page.at("jobs.failure")).to_have_text("tax service is down")
    expect(page.at("keys.fixes").get_by_role("button").first).to_have_text("Retry child…")
    expect(page.at("keys.drawer")).not_to_contain_text(re.compile(f"{parent}|{child}"))


def test_a_key_says_once_that_it_waits_for_its_ttl(page):
    owner = open_duplicate(page)
    page.wire.call("PULL", queue="mail")
    page.wire.call("ACK", id=owner)
    page.show("keys", open="mail/user-42")
    expect(page.at("keys.row")).to_contain_text("Payload discarded")
    expect(page.at("keys.answer")).to_contain_text("has completed")
    expect(page.at("keys.drawer").get_by_text("TTL expires")).to_have_count(1)


def test_removed_key_tabs_still_work_as_links_and_filters(page):
    page.add("mail", "with-ttl")
    page.add("mail", "without-ttl", dedup={})
    page.show("keys")
    expect(page.at("keys.row")).to_have_count(2)
    expect(page.at("keys.chip.noTtl")).to_have_count(0)
    for params in ({"chip": "noTtl"}, {"q": "-left:>0"}):
        page.show("keys")
        expect(page.at("keys.row")).to_have_count(2)
        page.show("keys", **params)
        expect(page.at("keys.row")).to_contain_text(["without-ttl"])
        expect(page.at("keys.row")).to_have_count(1)


def test_the_drawer_resizes_and_a_stack_has_one_frame_per_line(page):
    _, child = add_blocked_parent(page)
    page.show("jobs", open=child)
    page.at("jobs.answer").get_by_text("Stack trace").click()
    expect(page.at("jobs.stack")).to_have_js_property("clientHeight", 19 * len(STACK))
    assert page.at("jobs.stack").evaluate("stack => stack.scrollWidth <= stack.clientWidth"), "a line number is out of view"
    drawer, edge = page.at("jobs.drawer"), page.page.get_by_role("separator", name="Drawer width")
    edge.press("ArrowLeft")
    expect(drawer).to_have_js_property("offsetWidth", 416)
    box = edge.bounding_box()
    page.page.mouse.move(box["x"], 400)
    page.page.mouse.down()
    page.page.mouse.move(box["x"] - 200, 400)
    page.page.mouse.up()
    expect(drawer).to_have_js_property("offsetWidth", 616)
    page.page.reload()
    expect(drawer).to_have_js_property("offsetWidth", 616)
