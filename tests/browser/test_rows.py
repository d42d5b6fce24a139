"""The rows of lists, with adds as programs send them: long ids that differ in their last letter, German and Japanese texts.

Boxes are measured in the page, in windows as wide as people have them, with a drawer and without one.
"""
import os
import re

import pytest
from playwright.sync_api import Error, expect

from kit.assertions import same, until
from kit.axe import finish_animations

WIDTHS = [960, 1280, 1920]
# So high that every row is drawn.
HEIGHT = 2400
HOUR = {"ttl": 3_600_000}
PRODUCT = "product:7f3a1c22-90de-4f11-8a55-0c2b6b9e41d{}:reindex"
# Two ids each, which differ in their last letter.
KEYS = ["welcome-mail-user-00006{}", "注文-2026年12月21日-東京都千代田区丸の内一丁目-{}", "daily-digest-Übersicht-für-München-und-Köln-2026-12-{}"]
INVOICE = "Ihre Rechnung über 1.249,00 € ist fällig"
THANKS = "ご登録ありがとうございます。メールアドレスを確認してください"
DECISIONS = {
    "created", "created.freed", "created.twin", "created.again", "existing.key", "existing.job_id", "existing.elsewhere",
    "extended", "replaced", "moved", "next.held", "rejected.extend",
}

# Of each row: its decision, its key, and whether a letter of its sentence or the end of its id lies outside of what is shown.
MEASURE = """() => [...document.querySelectorAll('[data-testid="adds.row"]')].map((row) => {
    const outside = (element, frame) => {
        const range = document.createRange();
        range.selectNodeContents(element);
        const edge = frame.getBoundingClientRect();
        return [...range.getClientRects()].some((box) => box.right > edge.right + 1 || box.bottom > edge.bottom + 1.5);
    };
    const sentence = row.querySelector('[data-testid="adds.sentence"]');
    const id = row.querySelector('[data-testid="ident"]');
    return {
        decision: row.dataset.decision, text: sentence.textContent.trim(),
        cut: outside(sentence, sentence) || outside(sentence, sentence.parentElement) || sentence.parentElement.getBoundingClientRect().bottom > row.getBoundingClientRect().bottom,
        idCut: id !== null && outside(id, id.closest('[role=gridcell]')),
    };
})"""


def push(wire, queue, data, name="task", **fields):
    return wire.call("PUSH", queue=queue, name=name, data=data, **fields)


def started(wire, queue):
    job = wire.call("PULL", queue=queue, owner="worker", lockTtl=600_000)
    assert job["job"], f"no job in {queue}"
    return job


def finished(wire, queue):
    job = started(wire, queue)
    wire.call("ACK", id=job["job"]["id"], token=job["token"])


def add_traffic(wire):
    for key in KEYS:
        for last in "67":
            push(wire, "notifications", {"user": 67, "subject": THANKS}, "welcome-mail", uniqueKey=key.format(last), dedup=HOUR)
    push(wire, "notifications", {"user": 67, "subject": INVOICE}, "welcome-mail", uniqueKey=KEYS[0].format(7), dedup=HOUR)
    push(wire, "imports", {"file": "scan-031337.pdf", "kind": "Rechnung", "city": "München"}, "import-document")
    for amount in (19.9, 24.9):
        push(wire, "orders", {"order": 10559, "amount": amount, "currency": "EUR"}, "charge", jobId="order-2026-12-00010559")
    push(wire, "emails", {"order": 10559}, "receipt", jobId="order-2026-12-00010559")
    push(wire, "charges", {"order": 10560, "amount": 24.9}, "charge", jobId="order-2026-12-00010560")
    finished(wire, "charges")
    push(wire, "charges", {"order": 10560, "amount": 24.9}, "charge", jobId="order-2026-12-00010560")

    extend = {"ttl": 30_000, "extend": True}
    push(wire, "search-index", {"rev": 112}, "reindex", uniqueKey=PRODUCT.format(7), dedup=extend)
    push(wire, "search-index", {"rev": 118}, "reindex", uniqueKey=PRODUCT.format(7), dedup=extend)
    replace = {"ttl": 600_000, "replace": True}
    push(wire, "profiles", {"theme": "hell"}, "settings", uniqueKey="settings-user-8c1e64b2-33f0-4d27-9a1b-5d0f7a4c90e2", delay=600_000, dedup=replace)
    push(wire, "profiles", {"theme": "dunkel"}, "settings", uniqueKey="settings-user-8c1e64b2-33f0-4d27-9a1b-5d0f7a4c90e2", delay=600_000, dedup=replace)

    push(wire, "sync", {"account": 4711}, "sync-crm", uniqueKey="sync-crm-account-004711", dedup=HOUR)
    started(wire, "sync")
    assert not push(wire, "sync", {"account": 4711, "full": True}, "sync-crm", uniqueKey="sync-crm-account-004711", dedup=extend)["ok"]
    push(wire, "sync", {"account": 4711, "full": True}, "sync-crm", uniqueKey="sync-crm-account-004711", dedup=replace)
    push(wire, "held", {"rev": 118}, "reindex", uniqueKey=PRODUCT.format(8), dedup={"keepLastIfActive": True})
    started(wire, "held")
    push(wire, "held", {"rev": 119}, "reindex", uniqueKey=PRODUCT.format(8), dedup={"keepLastIfActive": True})

    push(wire, "digests", {"items": 0}, "digest", uniqueKey="daily-digest-Übersicht-München", dedup={"ttl": 50})
    key = {"queue": "digests", "deduplicationId": "daily-digest-Übersicht-München"}
    until("its TTL ended", lambda: wire.call("GetDeduplicationJobId", **key)["data"]["jobId"] is None)
    push(wire, "digests", {"items": 8}, "digest", uniqueKey="daily-digest-Übersicht-München", dedup=HOUR)
    push(wire, "freed", {"items": 1}, "digest", uniqueKey="daily-digest-Übersicht-Köln", dedup={"ttl": 41_000})
    finished(wire, "freed")
    push(wire, "freed", {"items": 2}, "digest", uniqueKey="daily-digest-Übersicht-Köln", dedup=HOUR)


@pytest.fixture
def broker_options():
    # With this setting a key can be free before its TTL has ended, which is the longest sentence.
    return {"args": ["--dedup-window", "until-done"]}


@pytest.fixture
def broker(broker):
    with broker.connect() as wire:
        add_traffic(wire)
        yield broker


def test_traffic(broker):
    """each decision is there"""
    rows = broker.rpc({"type": "adds", "limit": 100})["rows"]
    same(sorted({row["decision"] for row in rows}), sorted(DECISIONS))


def wide(page, width, height=HEIGHT):
    page.page.set_viewport_size({"width": width, "height": height})
    finish_animations(page.page)


def open_drawer(page, screen):
    """Opens the top row's drawer."""
    page.at(f"{screen}.row").first.click()
    expect(page.at(f"{screen}.drawer")).to_be_visible()
    finish_animations(page.page)


def picture(element):
    """A screenshot of an element. Resizing the window or toggling a drawer can replace the element while it is being captured."""
    def capture():
        try:
            return element.screenshot()
        except Error as error:
            if "not attached" not in error.message:
                raise
            return None

    return until("the element is captured", capture)


def test_sentences_are_whole(page):
    """in windows of 960, 1280 and 1920 px, with a drawer and without, no sentence or warning is cut and each id has its end"""
    page.show("adds", group="0")
    expect(page.at("adds.row").first).to_be_visible()
    total = page.broker.rpc({"type": "adds", "limit": 0})["total"]
    for width in WIDTHS:
        for drawer in (False, True):
            wide(page, width)
            if drawer:
                open_drawer(page, "adds")
            expect(page.at("adds.row")).to_have_count(total)
            rows = page.page.evaluate(MEASURE)
            same((len(rows), {row["decision"] for row in rows}), (total, DECISIONS))
            cut = [row["text"] for row in rows if row["cut"] or row["idCut"]]
            assert not cut, f"{width} px, {'with' if drawer else 'without'} a drawer: {len(cut)} of {len(rows)} are cut: {cut}"
            overflowing = "(all) => all.filter((p) => p.scrollWidth > p.clientWidth || p.scrollHeight > p.clientHeight).map((p) => p.title)"
            same(page.at("adds.lost").evaluate_all(overflowing), [])
            if drawer:
                page.page.keyboard.press("Escape")
                expect(page.at("adds.drawer")).to_have_count(0)


def test_ids_look_different(page):
    """two keys that differ in their last letter do not look the same, in any list and beside a drawer"""
    for screen in ("adds", "keys", "jobs"):
        page.show(screen, q="queue:notifications")
        expect(page.at(f"{screen}.row", queue="notifications").first).to_be_visible()
        expect(page.page.locator(f'[data-testid="{screen}.row"]:not([data-queue="notifications"])')).to_have_count(0)
        for width in WIDTHS:
            # Each screenshot redraws the whole window, and these few rows fit into a low one.
            wide(page, width, 800)
            for drawer in (False, True):
                if drawer and width < 1920 and screen == "jobs":
                    # The key column is dropped.
                    continue
                if drawer:
                    open_drawer(page, screen)
                for key in KEYS:
                    idents = [page.at(f"{screen}.row", key=key.format(last)).last.get_by_test_id("ident").last for last in "67"]
                    # The pointer would colour its row.
                    page.page.mouse.move(0, 0)
                    one, other = map(picture, idents)
                    assert one != other, f"{screen}, {width} px: {key}"
                if drawer:
                    page.page.keyboard.press("Escape")
                    expect(page.at(f"{screen}.drawer")).to_have_count(0)


def test_nothing_scrolls_sideways(page):
    """no table is wider than its place, with a drawer and without"""
    page.wire.call("Cron", name="täglicher-Bericht-an-alle-Niederlassungen", queue="reports", schedule="30 2 * * *", timezone="Europe/Berlin")
    page.wire.call("RegisterWorker", name="メール送信-1", queues=["notifications"], hostname="localhost", pid=os.getpid())
    wider = """() => [...document.querySelectorAll('[data-testid$=".table"]')]
        .filter((table) => table.scrollWidth > table.clientWidth).map((table) => `${table.scrollWidth} px in ${table.clientWidth}`)"""

    def fits(screen, width):
        """The columns follow a little after the window."""
        until(f"{screen} fits into {width} px", lambda: page.page.evaluate(wider) == [])

    for screen in ("adds", "keys", "jobs", "queues", "schedules", "clients"):
        page.show(screen)
        expect(page.at(f"{screen}.row").first).to_be_visible()
        for width in WIDTHS:
            wide(page, width)
            fits(screen, width)
            if screen in ("adds", "keys", "jobs"):
                open_drawer(page, screen)
                fits(screen, width)
                page.page.keyboard.press("Escape")
                expect(page.at(f"{screen}.drawer")).to_have_count(0)


def test_what_was_lost(page):
    """a row names the data that was lost, and says what may run twice"""
    wide(page, 1280)
    page.show("adds", group="0")
    told = {
        "existing.key": f'Payload discarded: subject="{INVOICE}"',
        "existing.job_id": "Payload discarded: amount=24.9 (job will use 19.9)",
        "extended": "Payload discarded: rev=118 (job will use 112)",
        "existing.elsewhere": "No job was created",
        "created.again": "May run twice",
        "created.twin": "May run twice",
    }
    for decision, text in told.items():
        expect(page.at("adds.row", decision=decision).get_by_test_id("adds.lost")).to_have_text(text)
    expect(page.at("adds.row", decision="replaced")).to_be_visible()
    expect(page.at("adds.row", decision="replaced").get_by_test_id("adds.lost")).to_have_count(0)


def test_ordinary_rows(page):
    """an add that simply created a job has one line, and no tooltip shows the backticks that mark code"""
    wide(page, 1280)
    page.show("adds", group="0", q="queue:imports")
    expect(page.at("adds.row")).to_have_count(1)
    expect(page.at("adds.sentence")).to_have_text(re.compile(r"^\s*Created job …[0-9a-f]{6}\.?\s*$"))
    expect(page.at("adds.row")).to_have_js_property("offsetHeight", 34)
    for screen in ("adds", "keys", "jobs"):
        page.show(screen)
        expect(page.at(f"{screen}.row").nth(10)).to_be_visible()
        expect(page.page.locator('[title*="`"]')).to_have_count(0)


def test_narrow_lists(page):
    """beside a drawer in a small window, the list stays visible and the quick filters that do not fit are in a menu"""
    wide(page, 960, 600)
    page.show("jobs")
    open_drawer(page, "jobs")
    for _ in range(4):
        page.page.get_by_role("separator", name="Drawer width").press("ArrowLeft")
    table, drawer = (page.at(f"jobs.{part}").bounding_box() for part in ("table", "drawer"))
    assert table["x"] + table["width"] <= drawer["x"] + 1, (table, drawer)
    page.at("jobs.chips").click()
    page.at("jobs.chips.failed").click()
    expect(page.at("jobs.chip.failed")).to_have_attribute("aria-pressed", "true")
    wide(page, 1280, 800)
    page.show("jobs")
    expect(page.at("jobs.chip.failed")).to_have_attribute("aria-pressed", "false")
    expect(page.at("jobs.chips")).to_have_count(0)


def test_compact_rows(page):
    """compact rows have one line, even with a warning"""
    wide(page, 1280)
    page.show("adds", group="0")
    row = page.at("adds.row", decision="existing.job_id")
    until("the row has two lines", lambda: row.evaluate("row => row.offsetHeight") >= 52)
    page.show("settings")
    page.at("settings.density.compact").click()
    page.show("adds", group="0")
    expect(row.get_by_test_id("adds.lost")).to_have_text("Payload discarded: amount=24.9 (job will use 19.9)")
    expect(row).to_have_js_property("offsetHeight", 28)
