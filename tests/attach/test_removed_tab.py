"""The Removed tab of a connection, in Chromium."""
from playwright.sync_api import expect

from kit.connections import connect


def test_the_wrong_queue_is_cleaned_and_brought_back(stage, redis, bullmq):
    for n in range(3):
        bullmq.ask("send", "bullmq6", "bull", "mail", name="welcome", data={"to": f"user{n}"}, options={"timestamp": 1_700_000_000_000 + n})
    stage.go("queues")
    connect(stage, redis.url)
    stage.click("nav.queues")
    stage.click("queues.actions")
    stage.click("queues.clean")
    stage.click("queues.clean.state.waiting")
    expect(stage.at("saved.note")).to_contain_text("Copies of 3 jobs will be kept")
    expect(stage.at("queues.clean.state.prioritized")).to_have_count(0)
    stage.click("queues.clean.dialog.confirm")
    stage.at("queues.clean.dialog").wait_for(state="detached")
    stage.click("nav.jobs")
    stage.click("jobs.chip.removed")
    expect(stage.at("jobs.row")).to_have_count(3)
    stage.click("jobs.bringBackLast")
    expect(stage.at("saved.bringBack")).to_contain_text("3 jobs will be added again")
    stage.click("saved.bringBack.confirm")
    expect(stage.at("jobs.row").filter(has_text="Brought back")).to_have_count(3)
    expect(stage.at("jobs.bringBackLast")).to_have_count(0)
    assert redis("LLEN", "bull:mail:wait") == 3
    stage.page.goto(stage.page.url.replace("state=removed", "open=mail%2F1"))
    stage.click("jobs.savedCopy")
    expect(stage.at("jobs.data")).to_contain_text("user0")
    stage.click("jobs.actions")
    stage.click("jobs.replayLocally")
    expect(stage.at("saved.replayLocally")).to_contain_text("real data")
    stage.click("saved.replayLocally.confirm")
    stage.at("saved.replayLocally").wait_for(state="detached")
    assert [row["queue"] for row in stage.broker.rpc({"type": "jobs", "limit": 5})["rows"]] == ["mail@bullmq"]
    stage.press("Escape")
    stage.click("jobs.eraseCopies")
    stage.click("saved.erase.confirm")
    expect(stage.at("jobs.row")).to_have_count(0)
