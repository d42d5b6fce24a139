"""The history of a key in the drawers: live, after its jobs and the key are gone, with many adds, and on a connection."""
import re

import pytest
from playwright.sync_api import expect

from browser.libraries import BullMq
from kit.connections import connect
from record.programs import play

OPTIONS = {"deduplication": {"id": "doc-7"}, "removeOnComplete": True}


@pytest.fixture
def local(broker):
    with BullMq(broker) as program:
        yield program


def expect_short_story(page, outcome, action):
    """Checks that the outcome, the action and the latest event need no scrolling, and that little text precedes the history."""
    for part in (page.at(outcome), page.at(action), page.at("timeline.event").last):
        expect(part).to_be_in_viewport(ratio=0.99)
    above = page.page.locator("[data-drawer]").inner_text().partition("\nHistory\n")[0]
    assert len([word for word in above.split() if re.search(r"\w", word)]) <= 70, above
    size = page.page.viewport_size
    page.page.set_viewport_size({"width": 960, "height": 600})
    for part in (outcome, action):
        expect(page.at(part)).to_be_in_viewport(ratio=0.99)
    page.page.set_viewport_size(size)


def test_a_stuck_job_id(page, local):
    """the drawer is short, keeps a section open, and describes the new state after the fix"""
    for _ in range(4):
        local.call("send", "invoices", data={}, options={"jobId": "invoice-1"})
        if local.state("invoices", "invoice-1") == "waiting":
            local.fail_next("invoices")
    page.show("keys")
    page.at("keys.row").click()
    expect(page.at("timeline.event")).to_contain_text(["Created the job", "started", "The job failed", "3 adds deduplicated", "The ID is in use"])
    expect(page.at("jobs.failure")).to_be_visible()
    expect_short_story(page, "keys.answer", "keys.removeJob")
    page.at("keys.details").click()
    page.page.reload()
    expect(page.at("keys.holds")).to_be_visible()
    local.call("remove", "invoices", id="invoice-1")
    expect(page.at("keys.gone")).to_contain_text("Not held")
    expect(page.at("keys.drawer")).not_to_contain_text("Stuck")


def test_an_interrupted_job(page):
    play(page.broker, "crash", "bullmq6")
    page.show("jobs")
    expect(page.at("jobs.row")).to_contain_text("Worker disconnected")
    page.at("jobs.row").click()
    expect(page.at("jobs.answer")).to_contain_text("The worker disconnected")
    expect_short_story(page, "jobs.answer", "jobs.return")


def test_a_lost_edit(page, local):
    """the history follows a job live, outlasts it and its key, and leads to the option that runs the last edit"""
    local.call("send", "docs", data={"text": "draft"}, options=OPTIONS)
    page.show("keys")
    page.at("keys.row").click()
    expect(page.at("timeline.event")).to_contain_text(["Created job 1", "Job 1 is waiting, and the key is held"])
    job = local.call("take", "docs")
    local.call("send", "docs", data={"text": "final"}, options=OPTIONS)
    expect(page.at("timeline.event")).to_contain_text(['text: "draft"', "Job 1 started", 'An add was discarded text: "final"', "Job 1 is active"])
    local.call("complete", "docs", id=job)
    page.page.reload()
    expect(page.at("keys.gone")).to_be_visible()
    expect(page.at("timeline.counts")).to_have_text("2 adds, 1 run, 1 discarded")
    page.at("timeline").get_by_role("link", name="An add was discarded").click()
    expect(page.at("adds.why")).to_contain_text("Deduplicated, payload discarded")
    expect(page.at("timeline.event").last).to_contain_text("Job 1 completed, which released the key")
    expect_short_story(page, "adds.why", "adds.replay")
    page.page.get_by_role("button", name="Compare in Playground").click()
    expect(page.at("playground.ran").nth(0)).to_have_text("Ran once: draft")
    expect(page.at("playground.ran").nth(1)).to_have_text("Ran twice: draft, final")
    page.at("playground.lane.showCode").nth(1).click()
    expect(page.at("playground.code")).to_contain_text("keepLastIfActive: true")
    expect(page.at("playground.code")).to_contain_text('"demo-docs"')


def test_a_retry(page, local):
    """a second attempt is shown as a retry, which no option prevents"""
    local.call("send", "docs", data={}, options={**OPTIONS, "attempts": 2})
    local.fail_next("docs")
    page.show("adds", open=1)
    expect(page.at("timeline.event", kind="failed")).to_contain_text("A run of job 1 failed")
    local.call("complete", "docs", id=local.call("take", "docs"))
    page.at("timeline").get_by_role("button", name="Job 1 ran 2 times").click()
    expect(page.at("timeline.event", kind="started")).to_have_count(2)
    page.page.get_by_role("button", name="Compare in Playground").click()
    expect(page.at("playground.ran")).to_have_text(["Ran twice"] * 3)
    # After the click, the pointer can be on a job, whose description then replaces the legend.
    page.at("playground.title").hover()
    expect(page.at("playground.legend")).to_contain_text("failed run")


def test_countdowns_tick(page, local):
    local.add("docs", "doc-7")
    for screen, params, testid in [("adds", {"open": 1}, "timeline"), ("keys", {"q": "bull:docs:de:doc-7"}, "keys.why")]:
        page.show(screen, **params)
        # The first changes could come from the refreshes that follow an add.
        for _ in range(3):
            expect(page.at(testid)).to_contain_text(re.compile(r"5\dm"))
            expect(page.at(testid)).not_to_have_text(page.at(testid).text_content())


def test_the_countdown_ticks_on_a_connection(redis, bullmq, stage):
    bullmq.ask("send", "bullmq6", "bull", "docs", options={"deduplication": {"id": "doc-7", "ttl": 3_000_000}})
    connect(stage, redis.url)
    stage.click("nav.keys")
    stage.at("keys.filter").fill("bull:docs:de:doc-7")
    for _ in range(3):
        expect(stage.at("keys.why")).not_to_have_text(stage.at("keys.why").text_content())


def test_a_thousand_adds(page):
    """the list stays short, and still names the newest payload"""
    for v in range(1, 1001):
        page.add("docs", "doc-7", {"v": v}, dedup={"replace": True})
    page.show("keys")
    page.at("keys.row").click()
    expect(page.at("timeline.counts")).to_contain_text("1,000 adds, 0 runs, 999 replaced")
    expect(page.at("timeline.event")).to_contain_text(["v: 1", "Last: v: 1000", "is waiting"])
    page.at("timeline").get_by_role("button", name="Replaced the job 999 times").click()
    expect(page.at("timeline.event")).to_have_count(3 + 25)


def test_a_connection(redis, bullmq, stage):
    """the event stream says that a removed job ran, and what it lacks is marked"""
    def call(action, **fields):
        return bullmq.ask(action, "bullmq6", "bull", "docs", **fields)

    call("send", options=OPTIONS)
    job = call("take")
    call("send", options=OPTIONS)
    call("complete", id=job)
    connect(stage, redis.url)
    stage.click("nav.adds")
    stage.at("adds.row").filter(has_text="Deduplicated").click()
    expect(stage.at("timeline.event")).to_contain_text(["Created job 1", "Job 1 started", "This add was deduplicated", "Job 1 completed"])
    expect(stage.at("timeline.notes")).to_contain_text("The payload of 2 adds is unknown")


def test_stuck_rows_with_lost_payloads_stay_short(page, local):
    for options, end in [({"jobId": "invoice-1"}, "fail"), ({"deduplication": {"id": "doc-7"}}, "lose")]:
        local.ask("send", "bullmq5", "bull", end, data={"v": 1}, options=options)
        local.ask(end, "bullmq5", "bull", end, id=local.ask("take", "bullmq5", "bull", end))
        local.ask("send", "bullmq5", "bull", end, data={"v": 2}, options=options)
    children = [{"name": "cover", "queueName": "art"}]
    local.call("flow", "books", tree={"name": "book", "queueName": "books", "opts": {"jobId": "book-1"}, "children": children})
    local.fail_next("art")
    local.call("send", "books", data={}, options={"jobId": "book-1"})
    for text, action in [("invoice-1", "keys.removeJob"), ("book-1", "keys.retryChild"), ("doc-7", "keys.release")]:
        page.show("keys")
        page.at("keys.row").filter(has_text=text).click()
        expect(page.at("keys.answer")).to_contain_text("Stuck")
        expect_short_story(page, "keys.answer", action)
