"""The composer in a real browser: Chromium, driven by Playwright and mostly by keyboard, against a broker of its own.

What is foreseen is compared with what then happens, what is replayed with what was logged, and a payload of ten megabytes is
shown, copied, edited and sent.
"""
import json
import os
import re
import tempfile

import pytest
from playwright.sync_api import expect

from browser.waits import expect_focus_within, requests_held
from kit.assertions import same, until
from kit.page import expect_connected


@pytest.fixture(autouse=True)
def adds_screen(page):
    page.show("adds")
    expect_connected(page.page)


def newest(page, text=""):
    return page.broker.rpc({"type": "adds", "filter": text, "limit": 1})["rows"][0]


def open_with(page, key):
    page.page.keyboard.press(key)
    expect_focus_within(page.page, "composer")


def write(page, text):
    """Replaces the text of the editor, as a paste does."""
    editor = page.at("composer.data").get_by_test_id("editor")
    editor.click()
    page.page.keyboard.press("Control+a")
    page.page.keyboard.insert_text(text)


def close(page):
    page.page.keyboard.press("Escape")
    expect(page.at("composer")).to_have_count(0)


def test_foreseen(page):
    """N opens it, what is said of an add happens when Ctrl Enter sends it, and again for its repetition"""
    for decision in ("created", "existing.key"):
        open_with(page, "n")
        page.at("composer.queue").fill("mail")
        expect(page.at("composer.ifSent")).to_have_attribute("aria-busy", "false")
        with requests_held(page.page, "dryRun"):
            page.at("composer.dedup.key").fill("user-4")
            expect(page.at("composer.ifSent")).to_have_attribute("aria-busy", "true")
            expect(page.at("composer.ifSent")).not_to_have_attribute("data-decision", re.compile(".*"))
        page.at("composer.dedup.key").fill("user-42")
        page.at("composer.dedup.ttl").fill("1 h")
        write(page, '{"n": 9007199254740993}')
        expect(page.at("composer.ifSent")).to_have_attribute("data-decision", decision)
        chip = page.at("composer.why").inner_text()
        page.page.keyboard.press("Control+Enter")
        expect(page.at("composer")).to_have_count(0)
        row = newest(page)
        same(row["decision"], decision)
        same(row["dataPreview"], '{"n": 9007199254740993}')
        assert row["why"].split(": ", 1)[1].replace("`", "").replace(" was not ", " is not ")[:20].lower() in chip.lower(), (row["why"], chip)
        same(page.broker.rpc({"type": "draft", "seq": row["seq"]})["add"]["ttlMs"], 3_600_000)


def test_named(page):
    """a mistake is named at its field, nothing is sent, and the draft is there again after closing"""
    page.add("first")
    before = newest(page)["seq"]
    open_with(page, "n")
    page.at("composer.queue").fill("not a queue")
    expect(page.at("composer.queue")).to_have_attribute("aria-invalid", "true")
    page.at("composer.more").click()
    page.at("composer.delay").fill("soon")
    expect(page.at("composer.problem")).to_contain_text("Delay")
    page.page.keyboard.press("Control+Enter")
    close(page)
    open_with(page, "n")
    expect(page.at("composer.queue")).to_have_value("not a queue")
    expect(page.at("composer.problem")).to_have_count(0)
    close(page)
    same(newest(page)["seq"], before)


def test_as_text(page):
    """the command can be written as JSON, and the form shows what was written"""
    open_with(page, "n")
    page.at("composer.tab.json").click()
    page.at("composer.json").get_by_test_id("editor").click()
    page.page.keyboard.press("Control+a")
    page.page.keyboard.insert_text('{"cmd": "PUSH", "queue": "json", "priority": 4, "tags": ["a"], "prio": 1}')
    expect(page.at("composer.ignored")).to_contain_text("prio")
    page.at("composer.tab.form").click()
    expect(page.at("composer.queue")).to_have_value("json")
    expect(page.at("composer.priority")).to_have_value("4")
    close(page)


def test_replayed(page):
    """Shift+R opens a logged add; its edit points to it, and a run of a thousand over sixteen connections makes one job"""
    page.wire.call("PUSH", queue="runs", name="task", data={"n": 1}, uniqueKey="once", delay=60_000)
    page.wire.call("RemoveDeduplicationKey", queue="runs", deduplicationId="once")
    page.wire.call("Drain", queue="runs")
    seq = newest(page, "queue:runs")["seq"]
    page.at("adds.row", seq=seq).click()
    open_with(page, "Shift+R")
    expect(page.page.get_by_role("heading", name="Replay add")).to_be_visible()
    page.at("composer.times").fill("1000")
    page.at("composer.connections").fill("16")
    page.at("composer.send").click()
    expect(page.at("composer.data").get_by_test_id("editor")).to_be_visible()
    expect(page.at("composer.ifSent")).to_have_attribute("data-decision", "created")
    page.at("composer.confirm.confirm").click()
    expect(page.at("composer.run")).to_contain_text("1,000 adds: 1 created, 999 deduplicated, 0 rejected in")
    page.at("composer.run.show").click()
    row = newest(page, "run:1")
    same((row["replayOf"], page.broker.rpc({"type": "adds", "filter": "run:1", "limit": 0})["total"]), (seq, 1000))


@pytest.mark.parametrize("width, height", [(1280, 800), (960, 600)], ids=["1280x800", "960x600"])
def test_send_button_stays_in_place(page, width, height):
    """the last button keeps its corner when the payload, a short or long prediction, or an error arrives"""
    page.page.set_viewport_size({"width": width, "height": height})
    page.add("mail", "user-42")
    page.at("adds.row").click()
    send = page.at("composer.send").or_(page.at("replay.release")).last
    prediction = page.at("composer.ifSent")

    def corner():
        found = send.bounding_box()
        return round(found["x"] + found["width"]), found["y"]

    with requests_held(page.page, "dryRun") as predictions:
        page.at("adds.replay").click()
        # The dialog waits for its first prediction, and opens without one only after an error.
        until("the first prediction is requested", predictions.take).abort()
        expect(prediction).to_contain_text("Checking…")
        box = corner()
        expect(page.at("composer.data").get_by_test_id("editor")).to_be_visible()
        same(corner(), box)

        route = until("a prediction is requested", predictions.take)
        real = page.broker.rpc(route.request.post_data_json)
        route.fulfill(json=real)
        expect(prediction).to_contain_text("This add will be deduplicated.")
        same(corner(), box)

        for status, response, text in (
            (200, {**real, "notes": ["A long note. " * 100]}, "A long note."),
            (500, {"code": "internal", "message": "A long error. " * 100}, "Cannot predict the decision."),
        ):
            until("the prediction is refreshed", predictions.take).fulfill(status=status, json=response)
            expect(prediction).to_contain_text(text)
            same(corner(), box)
    expect(send).to_be_in_viewport(ratio=1)


def test_exported(page):
    """the filtered log is saved as a file, every matching add in it"""
    for n in range(450):
        page.wire.call("PUSH", queue="kept", name="task", data={"n": n})
    page.show("adds", q="queue:kept")
    expect(page.at("adds.filter")).to_have_value("queue:kept")
    page.at("adds.more").click()
    with page.page.expect_download() as download:
        page.at("adds.more.ndjson").click()
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "adds")
        download.value.save_as(path)
        with open(path, encoding="utf-8") as file:
            lines = [json.loads(line) for line in file]
    same([json.loads(line["data"]) for line in lines], [{"n": n} for n in reversed(range(450))])


def test_large(page):
    """ten megabytes are loaded, copied, edited and sent whole"""
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    text = "x" * 1000
    data = {"list": [{"n": n, "text": text} for n in range(9_500)], "exact": 2**53 + 1}
    page.wire.call("PUSH", queue="large", name="task", data=data)
    seq = newest(page, "queue:large")["seq"]
    page.show("adds", open=seq)
    page.at("adds.details").click()
    page.at("adds.data.copy").click()
    until("the whole is copied", lambda: page.page.evaluate("async () => (await navigator.clipboard.readText()).length") > 9_000_000)
    same(json.loads(page.page.evaluate("() => navigator.clipboard.readText()")), data)
    page.at("adds.replay").click()
    page.at("composer.takeData").click()
    editor = page.at("composer.data").get_by_test_id("editor")
    expect(editor).to_be_visible()
    editor.focus()
    page.page.keyboard.press("Control+Home")
    page.page.keyboard.press("ArrowRight")
    page.page.keyboard.insert_text('"first": true,')
    expect(page.at("composer.ifSent")).to_have_attribute("data-decision", "created")
    page.page.keyboard.press("Control+Enter")
    expect(page.at("composer")).to_have_count(0)
    got = json.loads(page.broker.rpc({"type": "addData", "seq": newest(page, "queue:large")["seq"]})["text"])
    same(got, {"first": True, **data})
