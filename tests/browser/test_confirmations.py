"""The queues change while a dialog is open. The confirmation applies only what the dialog showed."""
import pytest
from playwright.sync_api import expect

from kit.assertions import same

HOUR = 3_600_000


def states(page, jobs):
    return [page.wire.call("GetState", id=job)["state"] for job in jobs]


def test_one_job(page):
    """a job that was previewed as delayed is not removed once it is waiting, and its parent is named"""
    job = page.add("mail", delay=HOUR)["id"]
    page.add("reports", dependsOn=[job])
    page.show("jobs", queue="mail")
    page.at("jobs.row").click()
    page.page.keyboard.press("Delete")
    expect(page.at("jobs.remove.note")).to_contain_text("leaves the job that depends on it waiting forever")
    page.wire.call("Promote", id=job)
    page.at("jobs.remove.confirm").click()
    expect(page.page.get_by_text("changed after the preview")).to_be_visible()
    same(states(page, [job]), ["waiting"])


def test_all_matching_jobs(page):
    seen = [page.add("mail")["id"] for _ in range(2)]
    page.show("jobs", queue="mail")
    expect(page.at("jobs.row")).to_have_count(2)
    page.at("jobs.table").focus()
    for _ in range(2):
        page.page.keyboard.press("Control+a")
    page.at("jobs.bulk.remove").click()
    expect(page.at("jobs.bulk.dialog.confirm")).to_have_text("Remove 2 jobs")
    later = page.add("mail")["id"]
    page.at("jobs.bulk.dialog.confirm").click()
    expect(page.page.get_by_text("Removed 2 jobs.")).to_be_visible()
    same(states(page, [*seen, later]), ["unknown", "unknown", "waiting"])


@pytest.mark.parametrize(("action", "verb", "result"), [
    ("drain", "Drain 1 job", "Drained mail: 1 job removed."),
    ("obliterate", "Obliterate queue (1 job)", "The queue was kept"),
])
def test_whole_queue(page, action, verb, result):
    seen = page.add("mail")["id"]
    page.show("queues")
    page.at("queues.row", queue="mail").click(button="right")
    page.at(f"queues.menu.{action}").click()
    expect(page.at(f"queues.{action}.dialog.confirm")).to_have_text(verb)
    later = page.add("mail")["id"]
    page.at(f"queues.{action}.dialog.typed").fill("mail")
    page.at(f"queues.{action}.dialog.confirm").click()
    expect(page.page.get_by_text(result)).to_be_visible()
    same(states(page, [seen, later]), ["unknown", "waiting"])
