"""The Alerts panel opens after connecting to a server with findings, and leads to their fixes."""
from playwright.sync_api import expect

from attach.servers import Program, Redis


def test_queued_copies_lead_to_their_jobs(browser, broker):
    with Redis() as redis, Program(redis) as program:
        for _ in range(3):
            program.ask("send", "bullmq6", "bull", "mail")
        program.ask("send", "bullmq6", "bull", "docs", options={"jobId": "doc-undefined"})
        page = browser.new_context(opens_alerts=True).new_page()
        page.goto(f"{broker.url}/#token={broker.token}")
        page.get_by_test_id("header.alerts").wait_for()
        page.keyboard.press("Control+o")
        at = page.get_by_test_id
        at("connect.address").fill(redis.url)
        at("connect.look").click()
        expect(page.locator('[data-kind="missing_value"]')).to_contain_text("doc-undefined")
        page.keyboard.press("/")
        expect(page.locator("[data-filter]")).to_be_focused()
        expect(at("alerts.panel")).to_have_count(0)
        at("header.alerts").click()
        page.locator('[data-kind="queued_copies"]').get_by_test_id("alerts.fix").click()
        expect(at("jobs.row")).to_have_count(3)
        expect(at("jobs.bulk.dialog")).to_have_count(0)
