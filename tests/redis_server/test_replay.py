"""The replay dialog on the local broker, for bunqueue and BullMQ. test_replay_requests.py covers the other libraries without a browser."""
import json

import pytest
from playwright.sync_api import expect

from browser.libraries import HOUR, BullMq
from browser.waits import requests_held
from kit.assertions import contains, same, until
from redis_server.client import Client


@pytest.fixture(params=["bunqueue", "bullmq6"])
def add(request, page):
    """Returns a function that adds a job to `mail`."""
    with BullMq(page.broker) as program:
        def send(version, key=None, **options):
            if request.param == "bunqueue":
                return page.add("mail", key, {"v": version}, **options)
            keyed = {"deduplication": {"id": key}} if key else {}
            return program.ask("send", request.param, "bull", "mail", data={"v": version}, options={**options, **keyed})
        yield send


def jobs(page):
    return [row["id"] for row in page.broker.rpc({"type": "jobs", "limit": 9})["rows"]]


def versions(page):
    return sorted(json.loads(page.broker.rpc({"type": "jobData", "id": job})["text"])["v"] for job in jobs(page))


def replay_newest(page, payload=None):
    page.show("adds")
    page.at("adds.row", seq=page.broker.rpc({"type": "adds", "limit": 0})["newestSeq"]).click()
    page.page.keyboard.press("r")
    if payload:
        page.at("composer.data").get_by_test_id("editor").press("ControlOrMeta+a")
        page.page.keyboard.insert_text(payload)


def test_remove_job_and_replay_spares_a_job_that_has_changed(page, add):
    page.page.set_viewport_size({"width": 960, "height": 600})
    for version in (1, 2):
        add(version, jobId="order-2", delay=HOUR)
    replay_newest(page, '{"v": 3}')
    way_out = page.at("replay.remove")
    expect(way_out).to_have_text("Remove job and replay…")
    expect(way_out).to_be_in_viewport(ratio=1)
    way_out.click()
    expect(page.at("jobs.remove.dialog")).to_contain_text("The delayed job")
    assert page.broker.rpc({"type": "promoteJob", "id": jobs(page)[0]})["ok"]
    page.at("jobs.remove.confirm").click()
    page.at("jobs.remove.refresh").click()
    expect(page.at("jobs.remove.dialog")).to_contain_text("The waiting job")
    same(versions(page), [1])
    page.at("jobs.remove.confirm").click()
    expect(page.page.get_by_role("dialog")).to_have_count(0)
    same((versions(page), page.broker.rpc({"type": "add", "seq": 3})["row"]["replayOf"]), ([3], 2))


def test_a_job_id_and_a_key_are_cleared_in_turn(page, add):
    add(1, jobId="order-2")
    add(2, "user:42")
    add(3, "user:42", jobId="order-2")
    replay_newest(page, '{"v": 4}')
    for testid in ("replay.remove", "jobs.remove.confirm", "replay.release", "keys.release.confirm"):
        page.at(testid).click()
    expect(page.page.get_by_role("dialog")).to_have_count(0)
    same(versions(page), [2, 4])


def test_a_keys_menu_replays_its_last_add(page, add):
    for version in (1, 2):
        add(version, "user:42")
    page.show("keys")
    page.at("keys.row").click(button="right")
    page.page.get_by_role("menuitem", name="Replay last add").click()
    for testid in ("replay.release", "keys.release.confirm"):
        page.at(testid).click()
    expect(page.page.get_by_role("dialog")).to_have_count(0)
    same(versions(page), [1, 2])


def test_a_replay_has_the_name_and_options_of_the_add_and_needs_no_queue(page):
    with BullMq(page.broker) as program, Client(page.broker.port) as client:
        program.add("mail", "user:42")
        program.call("send", "mail", name="receipt", data={"v": 2}, options={"deduplication": {"id": "user:42"}, "attempts": 5})
        program.call("call", "mail", method="obliterate")
        replay_newest(page)
        expect(page.at("composer.dedup.key")).to_have_value("user:42")
        expect(page.at("composer.send")).to_be_focused()
        page.page.keyboard.press("Enter")
        expect(page.at("adds.row")).to_have_count(3)
        name, data, options = client("HMGET", "bull:mail:1", "name", "data", "opts")
        same((name, data, json.loads(options)), (b"receipt", b'{"v":2}', {"attempts": 5, "de": {"id": "user:42"}}))


def test_a_replay_that_deletes_a_job_needs_its_button(page):
    with BullMq(page.broker) as program:
        program.call("send", "mail", options={"deduplication": {"id": "user:42", "replace": True}, "delay": HOUR})
    replay_newest(page)
    expect(page.at("replay.warning")).to_contain_text("deletes job 1")
    page.page.keyboard.press("Control+Enter")
    page.at("composer.data").get_by_test_id("editor").click()
    same(jobs(page), ["mail@bullmq/1"])
    page.at("composer.send").click()
    expect(page.at("adds.row").first).to_contain_text("Replaced")


def test_a_replay_that_becomes_blocked_opens_no_release(page, add):
    """the click was meant for Replay, so it must not lead to the release of another job's key"""
    add(1, "user:42")
    assert page.broker.rpc({"type": "removeJob", "id": jobs(page)[0]})["ok"]
    replay_newest(page)
    expect(page.at("composer.ifSent")).to_contain_text("create")
    with requests_held(page.page, "dryRun") as held:
        # The dialog must not see the new job before the click.
        until("the next refresh is held", lambda: page.page.evaluate("0") or held.routes)
        add(2, "user:42")
        page.at("composer.send").click()
    expect(page.at("composer.ifSent")).to_contain_text("Nothing was added")
    expect(page.at("replay.release")).to_be_visible()
    expect(page.page.get_by_role("dialog")).to_have_count(1)
    same(versions(page), [2])


def test_escape_warns_before_it_discards_an_edited_payload(page, add):
    add(1, "user:42")
    replay_newest(page, '{"v": 2}')
    page.at("composer.close").press("Escape")
    expect(page.at("composer.edits")).to_be_visible()
    expect(page.at("composer.data")).to_contain_text('"v": 2')
    page.page.keyboard.press("Escape")
    expect(page.at("composer")).to_have_count(0)
    same(versions(page), [1])


def test_an_edited_payload_is_mentioned(page, add):
    add(1, "user:42")
    add(2, "user:42")
    page.show("adds", open=2)
    expect(page.at("timeline.counts")).to_have_text("2 adds, 0 runs, 1 discarded")
    [job] = jobs(page)
    detail = page.broker.rpc({"type": "job", "id": job})
    edit = {"type": "editJobData", "id": job, "generation": detail["generation"], "dataMark": detail["dataMark"], "dataText": '{"v": 2}'}
    assert page.broker.rpc(edit)["ok"]
    page.page.reload()
    expect(page.at("timeline.notes")).to_contain_text("payload was edited after its add")
    contains(page.broker.rpc({"type": "draft", "seq": 1})["notes"][0], "edited later")


def test_a_payload_edit_survives_a_click_on_another_row(page):
    for version in (1, 2):
        page.add("mail", None, {"v": version})
    page.show("jobs")
    page.at("jobs.row").first.click()
    page.page.keyboard.press("e")
    page.at("jobs.editor").get_by_test_id("editor").press("ControlOrMeta+a")
    page.page.keyboard.insert_text('{"v": 3}')
    page.at("jobs.row").last.click(position={"x": 120, "y": 10})
    page.page.get_by_role("button", name="Continue editing").click()
    for testid in ("jobs.editor.review", "jobs.editor.save"):
        page.at(testid).click()
    until("the edit is saved", lambda: versions(page) == [1, 3])
