"""The UI shows how each add's job ended, and the records of removed jobs."""
from playwright.sync_api import expect

from kit.assertions import until
from record.programs import play


def test_a_removed_job_can_be_found_and_replayed(page):
    play(page.broker, "removed", "bullmq6")
    page.show("adds")
    expect(page.at("adds.row", seq=2)).to_contain_text("Completed, then removed.")
    expect(page.at("adds.row", seq=1)).to_contain_text("Failed after 3 runs, then removed: card declined 3")
    page.show("jobs")
    page.at("jobs.chip.removed").click()
    expect(page.at("jobs.row")).to_have_count(3)
    page.at("jobs.row", state="failed").click()
    expect(page.at("jobs.answer")).to_contain_text("Failed, removed")
    expect(page.at("timeline.stack")).to_have_count(3)
    expect(page.at("jobs.retry")).to_have_count(0)
    page.at("jobs.replay").click()
    page.at("composer.send").click()
    until("the job is added again", lambda: [row["name"] for row in page.broker.rpc({"type": "jobs", "limit": 9})["rows"]] == ["refund"])
