"""The page of `onceoverd` in a real browser: Chromium, driven by Playwright, against a broker of its own.

Jobs are added through raw frames, as any client would; the checks read what the page says about them and act as a user would.
A failed check leaves a picture of the page in the target folder.
"""
import re
from contextlib import nullcontext

import pytest
from playwright.sync_api import expect

from browser.waits import expect_focus_within, expect_parts, requests_held
from kit.assertions import same, until
from kit.page import WINDOW, expect_connected
from kit.ports import reserve_port


@pytest.fixture
def broker_options():
    """Keeps the page's address valid when the broker restarts."""
    return {"ui_port": reserve_port()}


def test_sentence_of_an_add(page):
    """an add and its repetition appear, the second with the sentence that names the first and the time left"""
    page.show("adds")
    first = page.add("emails", "order-1", {"order": 1})["id"]
    second = page.add("emails", "order-1", {"order": 2})["id"]
    same(second, first)
    returned = page.at("adds.row", key="order-1", decision="existing.key")
    expect(returned).to_be_visible()
    expect(page.at("adds.row", key="order-1", decision="created")).to_be_visible()
    returned.click()
    expect_parts(page.at("adds.why"), "Deduplicated", first[-6:], "waiting", "order-1")
    expect(page.at("adds.why")).to_contain_text(re.compile(r"with (9m|10m|59\ds)"))
    expect(page.at("adds.drawer").get_by_text("payload discarded")).to_have_count(1)
    expect(page.at("adds.keyBefore")).to_have_count(0)
    page.at("adds.details").click()
    expect(page.at("adds.data")).to_contain_text('"order": 2')
    expect_parts(page.at("adds.asked"), "uniqueKey", "order-1", "ttl")
    expect(page.at("adds.answered")).to_contain_text(first)
    page.page.keyboard.press("Escape")
    expect(page.at("adds.drawer")).to_have_count(0)


def test_rows_come_by_themselves(page):
    """each add has its row on the screen without anything being pressed, and the rows before it stay"""
    page.show("adds", q="queue:coming")
    expect(page.at("adds.empty")).to_be_visible()
    for number in range(5):
        page.add("coming", f"next-{number}")
        expect(page.at("adds.row", key=f"next-{number}")).to_be_visible()
    expect(page.at("adds.row")).to_have_count(5)


def test_decisions(page):
    """each decision of an add shows under its own word"""
    page.show("adds", q="queue:decisions")
    page.add("decisions", "a")
    page.add("decisions", "a")
    page.add("decisions", "a", dedup={**WINDOW, "extend": True})
    page.add("decisions", "a", dedup={**WINDOW, "replace": True})
    taken = page.wire.call("PULL", queue="decisions", owner="w")
    same(taken["job"]["uniqueKey"], "a")
    page.add("decisions", "a", dedup={**WINDOW, "extend": True})
    page.add("decisions", "a", dedup={**WINDOW, "replace": True})
    page.add("decisions", jobId="browser-id")
    page.add("decisions", jobId="browser-id")
    page.add("elsewhere", jobId="browser-id")
    page.add("decisions", "bad", dedup={"ttl": -1})
    expect(page.at("adds.row", decision="created").filter(visible=True)).to_have_count(2)
    for decision in ("existing.key", "extended", "replaced", "rejected.extend", "moved", "existing.job_id", "rejected.invalid"):
        expect(page.at("adds.row", decision=decision), decision).to_be_visible()
    page.show("adds", q="queue:elsewhere")
    expect(page.at("adds.row", decision="existing.elsewhere")).to_be_visible()


@pytest.mark.parametrize("noticed_by", ["dialog", "broker"])
def test_release_of_a_changed_key(page, noticed_by):
    """a key that changed while its preview was open is not released"""
    page.add("changed", "k")
    page.show("keys", q="queue:changed")
    page.at("keys.row", key="k").click()
    # Without a new preview, the dialog cannot notice the change and lets the user confirm.
    with requests_held(page.page, "releasePreview") if noticed_by == "broker" else nullcontext():
        page.at("keys.release").click()
        expect(page.at("keys.release.preview")).to_be_visible()
        second = page.add("changed", "k", dedup={**WINDOW, "replace": True})["id"]
        if noticed_by == "broker":
            page.at("keys.release.confirm").click()
        expect(page.at("keys.release.changed")).to_be_visible()
    same(page.owner("changed", "k"), second)


def test_replay_an_add(page):
    """a logged add is sent again with the same options and leaves a row that points to its origin"""
    page.add("again", "k", {"big": 2**53 + 1, "text": "ä"})
    page.show("adds", q="queue:again")
    page.at("adds.row", key="k", decision="created").click()
    page.at("adds.replay").click()
    page.at("composer.send").click()
    expect(page.at("adds.row", key="k", decision="existing.key")).to_be_visible()
    page.wire.call("RemoveDeduplicationKey", queue="again", deduplicationId="k")
    page.at("adds.replay").click()
    page.at("composer.send").click()
    until("a second job is there", lambda: page.wire.call("Count", queue="again")["count"] == 2)
    jobs = page.wire.call("GetJobs", queue="again", limit=10)["jobs"]
    for field in ("data", "name", "uniqueKey", "priority", "maxAttempts", "deduplicationTtl"):
        same((field, jobs[0].get(field)), (field, jobs[1].get(field)))
    same(jobs[1]["data"]["big"], 2**53 + 1)


def test_filter_and_chips(page):
    """the filter and the chips are answered by the broker; a wrong filter is marked, not followed"""
    for number in range(3):
        page.add("filtered", f"user-{number}")
    page.add("other", "order-1")
    page.show("keys", q="key:user-*")
    expect(page.at("keys.row")).to_have_count(3)
    page.show("keys", q="key:user-1")
    expect(page.at("keys.row")).to_have_count(1)
    expect(page.at("keys.chip.all")).to_have_text(re.compile(r"All\s+1 of \d+"))
    page.show("keys", q="queue%3Dfiltered")
    expect(page.at("filter.hint")).to_be_visible()
    page.at("filter.fix").click()
    expect(page.at("keys.row")).to_have_count(3)
    page.show("adds", q="queue:nothing-here")
    expect(page.at("adds.empty")).to_contain_text("No matching adds")


def show_adds(page, count):
    """Sends so many adds while Adds is open, and waits until the list has them all, ungrouped."""
    page.show("adds", group="0")
    page.wire.many(({"cmd": "PUSH", "queue": "many", "name": "n", "data": {"n": n}} for n in range(count)), window=500)
    # The header is a row, too.
    expect(page.at("adds.table")).to_have_attribute("aria-rowcount", str(count + 1))
    expect(page.at("adds.row", index=0)).to_be_visible()


def test_many_rows(page):
    """ten thousand adds are listed without being drawn"""
    show_adds(page, 10_000)
    expect(page.at("adds.row").nth(199), "fewer than 200 rows are drawn").to_have_count(0)


SEEN = """() => {
    const table = document.querySelector('[data-testid="adds.table"]').getBoundingClientRect();
    return [...document.querySelectorAll('[data-testid="adds.row"]')].map((row) => row.getBoundingClientRect())
        .filter((box) => box.top >= table.top && box.bottom <= table.bottom).length;
}"""
TOO_WIDE = "document.documentElement.scrollWidth > innerWidth || document.documentElement.scrollHeight > innerHeight"


def test_sizes(page):
    """at 1280x800 and 960x600 there are at least 14 and 10 rows of adds, and nothing wider than the window"""
    show_adds(page, 50)
    for width, height, rows in ((1280, 800, 14), (960, 600, 10)):
        page.page.set_viewport_size({"width": width, "height": height})
        until(f"{rows} rows are seen at {width}x{height}", lambda: page.page.evaluate(SEEN) >= rows)
        until("nothing is wider than the window", lambda: not page.page.evaluate(TOO_WIDE))


def test_without_mouse(page):
    """an add is opened and replayed with the keyboard alone"""
    page.add("keyboard", "k")
    page.show("adds", q="queue:keyboard")
    expect_connected(page.page)
    expect(page.at("adds.row")).to_have_count(1)
    page.at("adds.table").press("Home")
    page.page.keyboard.press("Enter")
    expect_focus_within(page.page, "adds.drawer")
    page.page.keyboard.press("Escape")
    expect(page.at("adds.table")).to_be_focused()
    page.page.keyboard.press("r")
    for testid in ("replay.release", "keys.release.confirm"):
        expect(page.at(testid)).to_be_focused()
        page.page.keyboard.press("Enter")
    expect(page.at("adds.row", key="k")).to_have_count(2)
    same(page.wire.call("Count", queue="keyboard")["count"], 2)


def started_again(page):
    token = page.broker.token
    page.broker.start()
    same(page.broker.token, token)
    page.wire.close()
    page.wire = page.broker.connect()
    # Opening the link in the same tab changes only the fragment; the page takes the token and loads itself again.
    with page.page.expect_event("load"):
        page.page.goto(f"{page.broker.url}/#token={page.broker.token}")
    expect_connected(page.page)


def test_restart_of_the_broker(page):
    """while the broker is down the page says so; afterwards it is live again, with the same keys and time left"""
    page.add("restart", "kept")
    page.show("keys", q="queue:restart")
    expect(page.at("keys.row", key="kept")).to_be_visible()
    page.broker.kill()
    announcements = page.page.get_by_role("alert").or_(page.page.get_by_role("status"))
    expect(page.at("banner.lost").and_(announcements)).to_contain_text("Not connected to the broker")
    started_again(page)
    page.show("keys", q="queue:restart")
    expect(page.at("keys.row", key="kept")).to_be_visible()
    page.show("adds")
    page.add("restart", "after")
    expect(page.at("adds.row", key="after")).to_be_visible()


def test_log_after_a_restart(page):
    """the log of adds is there again after the broker was ended, and its adds can be sent again"""
    page.add("log", "earlier")
    page.show("adds", q="queue:log")
    expect(page.at("adds.row", key="earlier")).to_be_visible()
    same(page.broker.stop(), 0)
    started_again(page)
    page.show("adds", q="queue:log")
    page.at("adds.row", key="earlier").click()
    page.page.keyboard.press("r")
    page.at("composer.send").click()
    expect(page.at("adds.row", key="earlier", decision="existing.key")).to_be_visible()
