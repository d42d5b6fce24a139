"""The work that stuck keys have blocked is recovered in a few clicks."""
from playwright.sync_api import expect

from attach.servers import rows
from browser.libraries import BullMq
from kit.assertions import same
from kit.page import Page
from redis_server.client import Client

KEYS = 3


def test_release_and_recover(page: Page) -> None:
    with BullMq(page.broker) as library, Client(page.broker.port) as redis:
        for number in range(KEYS):
            library.add("mail", f"user-{number}", {"version": 0})
            library.fail_next("mail")
            redis("PERSIST", f"bull:mail:de:user-{number}")
            for version in (1, 2):
                library.add("mail", f"user-{number}", {"version": version})
        page.show("keys")
        page.at("keys.chip.stuck").click()
        expect(page.at("keys.chip.stuck")).to_contain_text(str(KEYS))
        expect(page.at("keys.row")).not_to_have_count(0)
        page.at("table.checkAll").click()
        expect(page.at("keys.bulk.release")).to_have_text(f"Release {KEYS}…")
        page.at("keys.bulk.release").click()
        page.at("keys.bulk.dialog.confirm").click()
        expect(page.at("keys.released")).to_contain_text(f"blocked {2 * KEYS} adds")
        page.show("adds")
        page.at("adds.chip.notRun").click()
        page.at("adds.row").first.click()
        expect(page.at("adds.replay")).to_contain_class("primary")
        page.at("adds.why").get_by_role("link", name="user-").click()
        expect(page.at("keys.blocked")).to_contain_text("blocked 2 adds")
        page.at("keys.released.replay").click()
        expect(page.at("recovery.summary")).to_contain_text(f"{KEYS} older adds")
        page.at("recovery.confirm").click()
        expect(page.at("recovery")).to_have_count(0)
        expect(page.at("keys.blocked")).to_have_count(0)
        page.show("adds", chip="notRun")
        page.at("adds.notRun.superseded").click()
        page.at("adds.row", status="superseded").first.click()
        expect(page.at("adds.why")).to_contain_text("Superseded by job")
        expect(page.at("adds.replay")).not_to_contain_class("primary")
        jobs = rows("jobs", f"127.0.0.1:{page.broker.port}", "--state", "waiting", "--limit", "1000")
        same([job["data"] for job in jobs], [{"version": 2}] * KEYS)
