"""What clients send is shown as text and never run as markup: on every screen, in every drawer, in the palette and in what is copied.

Every text that a client or a worker can set holds markup that would add an element and call a function if a browser took it for such.
"""
import pytest
from playwright.sync_api import expect

from browser.waits import expect_focus_within
from kit.assertions import same
from kit.page import expect_connected

EVIL = "\"'></script></style></textarea><x-ran id=ran></x-ran><img src=x onerror=ran()><script>ran()</script><svg onload=ran()>{{ran()}}${ran()}\u202e"
LINK = "javascript:ran()"
QUEUE = "markup"
HOUR_MS = 3_600_000
COUNT_RUNS = "void (window.ran = () => { window.hasRun = (window.hasRun ?? 0) + 1 })"


def harm(page):
    """What ran, what became an element, and what would run on a click."""
    return page.page.evaluate("""() => ({
        ran: window.hasRun ?? 0,
        elements: document.querySelectorAll('x-ran, #ran, img[onerror], svg[onload]').length,
        links: [...document.querySelectorAll('a')].filter((link) => link.href.startsWith('javascript:')).length,
    })""")


NONE = {"ran": 0, "elements": 0, "links": 0}


def shows(page, where, text="<x-ran id=ran>"):
    """Waits until the element shows the markup as text, then checks that the markup did nothing."""
    expect(where).to_contain_text(text)
    same(harm(page), NONE)


@pytest.fixture(autouse=True)
def filled(page):
    """jobs, keys, workers, logs, results and errors full of markup are there"""
    page.page.evaluate(COUNT_RUNS)
    page.page.add_init_script(COUNT_RUNS)
    data = {EVIL: EVIL, "link": LINK, "deep": [[{"html": EVIL}]]}
    waits = page.wire.call("PUSH", queue=QUEUE, name=EVIL, data=data, uniqueKey=EVIL, dedup={"ttl": 600_000}, tags=[EVIL])
    assert waits["ok"], waits
    assert page.wire.call("PUSH", queue=QUEUE, name=EVIL, data=data, uniqueKey=EVIL, dedup={"ttl": 600_000})["ok"]
    assert not page.wire.call("PUSH", queue=EVIL, name="n", data=data)["ok"]
    assert not page.wire.call(EVIL)["ok"]
    assert page.wire.call("RegisterWorker", name=EVIL, queues=[QUEUE], hostname=EVIL, workerId=EVIL)["ok"]
    for ends in ("ACK", "FAIL", None):
        assert page.wire.call("PUSH", queue=f"{QUEUE}.{ends}", name=EVIL, data=data, jobId=f"{EVIL} {ends}", maxAttempts=1, stallTimeout=HOUR_MS)["ok"]
        job = page.wire.call("PULL", queue=f"{QUEUE}.{ends}", owner=EVIL, lockTtl=HOUR_MS)
        id_, token = job["job"]["id"], job["token"]
        assert page.wire.call("AddLog", id=id_, message=EVIL)["ok"]
        assert page.wire.call("Progress", id=id_, progress=5, message=EVIL)["ok"]
        if ends == "ACK":
            assert page.wire.call("ACK", id=id_, token=token, result={EVIL: EVIL})["ok"]
        elif ends == "FAIL":
            assert page.wire.call("FAIL", id=id_, token=token, error=EVIL, stack=[EVIL])["ok"]
    expect_connected(page.page)
    yield
    same(harm(page), NONE)


def test_adds(page):
    """Adds and its drawer"""
    page.show("adds", group="0")
    rows = page.at("adds.row")
    expect(rows).to_have_count(6)
    for at in range(6):
        rows.nth(at).click()
        shows(page, page.at("adds.drawer"))
        page.page.keyboard.press("Escape")
        expect(page.at("adds.drawer")).to_have_count(0)
    shows(page, page.at("adds.table"))


def test_keys(page):
    """Keys, its drawer, and the question before a release"""
    page.show("keys")
    page.at("keys.row", queue=QUEUE).click()
    # The heading shortens a long key and has all of it in its tooltip.
    heading = page.at("keys.drawer").locator("header").get_by_test_id("ident")
    shows(page, heading, "</script></style></textarea><x-ran id=")
    assert EVIL.removesuffix("\u202e") in heading.get_attribute("title")
    page.at("keys.release").click()
    expect(page.at("keys.release.preview")).to_be_visible()
    shows(page, page.at("keys.release.dialog"), "</script>")


def test_jobs(page):
    """Jobs and the drawer of one that waits, runs, is done and failed"""
    page.show("jobs")
    for state in ("waiting", "active", "completed", "failed"):
        page.at("jobs.row", state=state).click()
        shows(page, page.at("jobs.data"))
        page.page.keyboard.press("Escape")
        expect(page.at("jobs.drawer")).to_have_count(0)


def test_others(page):
    """Queues, Clients, Attention, Settings"""
    page.show("queues")
    shows(page, page.at("queues.table"), f"{QUEUE}.FAIL")
    page.show("settings")
    shows(page, page.at("settings.dataFile"), "onceover.db")
    page.show("clients")
    page.at("clients.row").click()
    shows(page, page.at("clients.drawer"))


def test_palette_and_filter(page):
    """the palette and a filter that is not understood repeat what was typed as text"""
    page.show("adds")
    page.page.keyboard.press("Control+k")
    expect(page.at("palette.input")).to_be_focused()
    page.page.keyboard.insert_text(EVIL)
    shows(page, page.at("palette.search", key="jobs"))
    shows(page, page.at("palette.found", kind="Key"))
    page.page.keyboard.press("Escape")
    expect(page.at("palette")).to_have_count(0)
    page.page.evaluate("text => { location.hash = '#/adds?q=' + encodeURIComponent(text) }", f"bogus:{EVIL}")
    expect(page.at("adds.filter")).to_have_value(f"bogus:{EVIL}")
    expect(page.at("adds.filter.problem")).to_be_visible()
    same(harm(page), NONE)


def test_replay(page):
    """the composer with an add full of markup, and the program it would be in each language"""
    page.show("adds", q=f"queue:{QUEUE}")
    page.at("adds.row", queue=QUEUE, decision="created").click()
    page.page.keyboard.press("r")
    expect_focus_within(page.page, "composer")
    shows(page, page.at("composer.data").get_by_test_id("editor"))
    shows(page, page.at("composer.why"), "deduplicated")
    page.at("composer.tab.code").click()
    shows(page, page.at("composer.code"))
    for language in page.page.get_by_role("tablist", name="Language").get_by_role("tab").all():
        language.click()
        expect(language).to_have_attribute("aria-selected", "true")
        shows(page, page.at("composer.code"))


def test_nothing_ran(page):
    """a page opened by a link that holds markup shows it as text, too"""
    page.page.goto(f"{page.broker.url}/?{LINK}#/jobs?q=%3Cimg%20src%3Dx%20onerror%3Dran()%3E")
    expect(page.at("jobs.filter")).to_have_value("<img src=x onerror=ran()>")
    shows(page, page.at("jobs.table"))
