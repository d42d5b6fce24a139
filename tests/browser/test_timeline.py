"""The history of a key in the drawers: live, after its jobs and the key are gone, with many adds, and on a connection."""
import re

import pytest
from playwright.sync_api import expect

from browser.libraries import BullMq
from kit.connections import connect

OPTIONS = {"deduplication": {"id": "doc-7"}, "removeOnComplete": True}


@pytest.fixture
def local(broker):
    with BullMq(broker) as program:
        yield program


def test_a_lost_edit(page, local):
    """the history follows a job live, outlasts it and its key, and leads to the option that runs the last edit"""
    local.call("send", "docs", data={"text": "draft"}, options=OPTIONS)
    page.show("keys")
    page.at("keys.row").click()
    expect(page.at("timeline.result")).to_have_text("No job has run. The job is waiting.")
    job = local.call("take", "docs")
    local.call("send", "docs", data={"text": "final"}, options=OPTIONS)
    expect(page.at("timeline.result")).to_have_text("Ran once: draft. “draft” is running. “final” was discarded.")
    local.call("complete", "docs", id=job)
    page.page.reload()
    expect(page.at("keys.gone")).to_be_visible()
    expect(page.at("timeline.result")).to_have_text("Ran once: draft. “final” was discarded.")
    for key in ("End", "Enter"):
        page.at("playground.picture").press(key)
    expect(page.at("adds.why")).to_contain_text("Deduplicated")
    expect(page.at("playground.picture")).to_be_in_viewport(ratio=1)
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
    expect(page.at("timeline.result")).to_contain_text("Ran once. The job is waiting to run again.")
    local.call("complete", "docs", id=local.call("take", "docs"))
    expect(page.at("timeline.result")).to_have_text("Ran twice. 1 run was a retry of a failed or interrupted attempt.")
    expect(page.at("playground.legend")).to_contain_text("waiting to retry")
    expect(page.at("playground.legend")).to_contain_text("not to scale")
    page.page.get_by_role("button", name="Compare in Playground").click()
    expect(page.at("playground.ran")).to_have_text(["Ran twice"] * 3)


def test_countdowns_tick(page, local):
    local.add("docs", "doc-7")
    for screen, params, testid in [("adds", {"open": 1}, "timeline.counts"), ("keys", {"q": "doc-7"}, "keys.why")]:
        page.show(screen, **params)
        # The first changes could come from the refreshes that follow an add.
        for _ in range(3):
            expect(page.at(testid)).to_contain_text(re.compile(r"5\dm"))
            expect(page.at(testid)).not_to_have_text(page.at(testid).text_content())


def test_the_countdown_ticks_on_a_connection(redis, bullmq, stage):
    bullmq.ask("send", "bullmq6", "bull", "docs", options={"deduplication": {"id": "doc-7", "ttl": 3_000_000}})
    connect(stage, redis.url)
    stage.click("nav.keys")
    stage.at("keys.filter").fill("doc-7")
    for _ in range(3):
        expect(stage.at("keys.why")).not_to_have_text(stage.at("keys.why").text_content())


def test_a_thousand_adds(page):
    """the picture stays small, and still names the newest payload"""
    for v in range(1, 1001):
        page.add("docs", "doc-7", {"v": v}, dedup={"replace": True})
    page.show("keys")
    page.at("keys.row").click()
    expect(page.at("timeline.counts")).to_contain_text("1,000 adds, 1,000 jobs")
    expect(page.at("playground.add-mark").last).to_have_text("v1000")
    expect(page.at("playground.add-mark").nth(149)).to_have_count(0)
    expect(page.at("playground.job").nth(249)).to_have_count(0)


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
    expect(stage.at("timeline.result")).to_have_text("Ran once: add 1. Add 2 was discarded.")
    expect(stage.at("timeline.notes")).to_contain_text("The payload of 2 adds is unknown")
