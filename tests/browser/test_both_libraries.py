"""The main flows of Adds, Keys and Jobs are the same for bunqueue and BullMQ."""
import re

import pytest
from playwright.sync_api import expect

from browser.libraries import HOUR, BullMq, Bunqueue
from browser.waits import expect_parts
from kit.assertions import same, until


@pytest.fixture(params=["bunqueue", "bullmq"])
def library(request, page):
    if request.param == "bunqueue":
        yield Bunqueue(page.wire)
    else:
        with BullMq(page.broker) as program:
            yield program
    expect(page.page.locator("body")).not_to_contain_text("@bullmq")
    expect(page.at("library")).to_have_count(0)


def open_duplicate(page, library):
    page.show("adds")
    owner = library.add("mail", "user-42", {"plan": "free"})
    same(library.add("mail", "user-42", {"plan": "pro"}), owner)
    page.at("adds.row", decision="existing.key").click()
    return owner


def test_a_duplicate_is_explained_and_leads_to_its_key_and_job(page, library):
    owner = open_duplicate(page, library)
    expect_parts(page.at("adds.why"), "Deduplicated", owner[-6:], "user-42")
    expect_parts(page.at("adds.drawer"), "payload discarded", '"free"', '"pro"')
    page.at("adds.why").get_by_role("link", name="user-42").click()
    expect(page.at("keys.collapsed")).to_have_text("1 add, 1 with a different payload")
    page.at("keys.details").click()
    page.at("keys.ownerLink").click()
    expect(page.at("jobs.id")).to_contain_text(owner[-6:])
    expect(page.at("jobs.data")).to_contain_text("free")
    page.at("jobs.details").click()
    page.at("jobs.showAdds").click()
    expect(page.at("adds.row")).to_have_count(2)
    page.at("adds.chip.notRun").click()
    expect(page.at("adds.row")).to_have_count(1)


def test_a_duplicate_has_advice_and_a_response(page, library):
    owner = open_duplicate(page, library)
    expect(page.at("adds.advice")).to_contain_text("replace: true")
    page.at("adds.details").click()
    expect(page.at("adds.answered")).to_contain_text(owner)


def test_an_add_is_copied_as_code(page, library):
    open_duplicate(page, library)
    expect(page.at("adds.why")).to_be_visible()
    page.page.keyboard.press("c")
    expect_parts(page.page.get_by_role("dialog"), f"from '{library.package}'", str(page.broker.port), '"pro"', "user-42")


def test_an_add_is_replayed(page, library):
    open_duplicate(page, library)
    page.at("adds.replay").click()
    page.at("composer.send").click()
    expect(page.at("adds.row", decision="existing.key")).to_have_count(2)


def test_a_job_is_added_to_an_existing_queue(page, library):
    library.add("mail", "user-42")
    page.show("adds")
    expect(page.at("adds.row")).to_have_count(1)
    page.at("adds.add").click()
    page.at("composer.queue").fill("mail")
    page.at("composer.dedup.key").fill("user-42")
    expect(page.at("composer.ifSent")).to_have_attribute("data-decision", "existing.key")
    expect(page.at("composer.library")).to_have_count(0)
    page.at("composer.send").click()
    expect(page.at("adds.row", decision="existing.key")).to_be_visible()


def test_lists_are_filtered_by_queue_and_key(page, library):
    for queue, key in (("mail", "user-1"), ("mail", "user-2"), ("sync", "order-1")):
        library.add(queue, key)
    for screen in ("adds", "keys", "jobs"):
        page.show(screen)
        expect(page.at(f"{screen}.row")).to_have_count(3)
        expect(page.at(f"nav.{screen}")).to_contain_text("3")
        page.at("nav.queue").filter(has_text="mail").click()
        expect(page.at(f"{screen}.row")).to_have_count(2)
        expect(page.at(f"{screen}.filter")).not_to_have_value(re.compile("@"))
        page.at(f"{screen}.filter").fill("queue:mail key:*-1")
        expect(page.at(f"{screen}.row")).to_have_count(1)


def test_a_key_is_released_after_a_preview(page, library):
    first = library.add("mail", "user-42")
    page.show("keys")
    page.at("keys.row").click()
    page.at("keys.release").click()
    expect_parts(page.at("keys.release.preview"), "next add")
    same(library.add("mail", "user-42"), first)
    page.at("keys.release.confirm").click()
    expect(page.at("keys.gone")).to_be_visible()
    same(library.state("mail", first), "waiting")
    assert library.add("mail", "user-42") != first


def test_a_failed_job_shows_its_error_and_is_retried(page, library):
    job = library.add("mail", "user-42", {"invoice": "R-77"})
    library.fail_next("mail")
    page.show("jobs")
    page.at("jobs.row", state="failed").click()
    expect(page.at("jobs.failure")).to_be_in_viewport()
    expect(page.at("jobs.failure")).to_contain_text("no stock")
    expect(page.at("jobs.data")).to_be_in_viewport()
    expect(page.at("jobs.data")).to_contain_text("R-77")
    expect(page.at("jobs.drawer").locator(".btn.primary")).to_have_text(["Retry job…"])
    expect(page.at("jobs.drawer").locator(":disabled, [aria-disabled=true]")).to_have_count(0)
    page.at("jobs.retry").click()
    page.at("jobs.retry.confirm").click()
    until("the job waits again", lambda: library.state("mail", job) == "waiting")


def test_a_job_is_found_by_its_id_promoted_and_removed(page, library):
    job = library.add("mail", "user", delay=HOUR)
    expect(page.at("nav.jobs")).to_contain_text("1")
    page.at("header.search").click()
    page.at("palette.input").fill(job)
    page.at("palette.found", kind="Job").click()
    page.at("jobs.promote").click()
    page.at("jobs.promote.confirm").click()
    expect(page.at("jobs.answer")).to_contain_text("Waiting")
    same(library.state("mail", job), "waiting")
    for testid in ("jobs.actions", "jobs.remove", "jobs.remove.confirm"):
        page.at(testid).click()
    until("the job is removed", lambda: library.state("mail", job) is None)
