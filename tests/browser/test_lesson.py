"""The Playground as a lesson: what a newcomer sees first, full screen, the image, and a user's own add."""
import json
import re
import time
from xml.etree import ElementTree

import pytest
from playwright.sync_api import expect

from browser.libraries import BullMq
from browser.playground import Play
from kit.assertions import same, until
from kit.connections import connect
from kit.controls import choose

TITLES = ["TTL", "TTL + extend", "TTL + replace"]
RESULTS = ["Ran twice: v1, v4", "Ran once: v1", "Ran once: v5"]
CONTROLS = 'button, a, input, [tabindex="0"]'


@pytest.fixture
def play(page):
    opened = Play(page).on_bunqueue()
    page.show("playground")
    opened.loaded("ttl-extend-replace")
    return opened


def controls(play):
    return play.page.get_by_test_id("playground").locator(CONTROLS).filter(visible=True)


def expect_lesson_in_view(play):
    parts = [play.at("text"), *play.at("lane").all(), play.at("legend"), *play.at("explanation").all()]
    for part in (play.at("run"), *parts):
        expect(part).to_be_in_viewport(ratio=0.99)
    tops = play.page.get_by_test_id("playground").evaluate(
        "(root, ids) => ids.map((id) => root.querySelector(`[data-testid='playground.${id}']`).getBoundingClientRect().top)",
        ["text", "lane", "legend", "explanation"],
    )
    same(tops, sorted(tops))


def test_opens_with_the_answer(play):
    """without a click, the question, the lanes and the answer are in view, with few controls and only the symbols in use"""
    expect(play.at("name")).to_have_text(TITLES)
    expect(play.at("ran")).to_have_text(RESULTS)
    expect(play.at("explanation")).to_contain_text(["A TTL", "With extend", "With replace", "BullMQ differs"])
    expect(controls(play)).to_have_count(24)
    expect_lesson_in_view(play)
    play.show("double-click")
    expect(play.at("name")).to_have_text(["No deduplication", "Job ID"])
    expect(play.at("ran")).to_have_text(["Ran twice", "Ran once"])
    expect(play.at("legend").locator("> *")).to_have_text(["created", "deduplicated", "waiting", "active", "key held"])


def test_controls_on_request(play):
    """Edit and Space reveal the controls, and a changed lane shows its result at once"""
    remove_ttl(play)
    play.at("edit").click()
    expect(play.lane(0, "name")).to_have_text("Key without TTL")
    expect(play.at("add")).to_have_count(0)
    play.press("Space")
    expect(play.at("v")).to_have_attribute("placeholder", "7")


def test_full_screen(play):
    """full screen asks the question at nearly twice the size, steps with a clicker, and reveals the answer last"""
    play.page.set_viewport_size({"width": 1920, "height": 1080})
    play.at("edit").click()
    play.at("present").click()
    expect(play.at("name")).to_have_text(TITLES)
    until("the lesson is enlarged", lambda: play.lane(0, "ran").bounding_box()["height"] >= 42)
    expect(play.at("ran")).to_have_text(["No adds yet"] * 3)
    expect(controls(play)).to_have_count(22)
    for key, adds in [("PageDown", 1), ("ArrowRight", 2), ("ArrowRight", 3), ("PageUp", 2)]:
        play.page.keyboard.press(key)
        expect(play.lane(1, "add-mark")).to_have_count(adds)
        expect(play.lane(1, "ttlReset")).to_have_count(adds - 1)
    expect(play.lane(1, "caption")).to_have_text("v2 was discarded, but reset the TTL.")
    expect(play.at("explanation")).to_have_count(0)
    for _ in range(30):
        play.page.keyboard.press("PageDown")
    expect(play.at("ran")).to_have_text(RESULTS)
    # The results are final a few steps before the answer appears.
    expect(play.at("explanation").first).to_be_visible()
    expect_lesson_in_view(play)


def test_edits_in_full_screen(play):
    """the lanes follow a drag, a click inserts, the keyboard does the same, and each gesture is one Undo"""
    mouse = play.page.mouse
    play.at("present").click()
    play.press("End")
    play.ended()
    play.handle("v3").hover()
    mouse.down()
    mouse.move(*play.point_at(3_500), steps=5)
    expect(play.lane(2, "caption")).to_have_text("The last add, v3, ran: it replaced v5.")
    mouse.up()
    expect(play.at("selected")).to_have_text("v3 at 3.5s")
    mouse.click(*play.point_at(6_000))
    expect(play.at("caption")).to_have_text(["The last add, v6, ran: the TTL had expired."] * 3)
    play.press("Delete")
    expect(play.at("handle")).to_have_text(["v1", "v2", "v4", "v5", "v3"])
    play.at("slider.ttl").click(position={"x": 3, "y": 12})
    expect(play.at("ran")).to_contain_text(["Ran 5 times"] * 3)
    play.press(*["Control+z"] * 4)
    expect(play.at("ran")).to_have_text(RESULTS)
    expect(play.at("undo")).to_be_disabled()
    play.tab_to("playground.handle")
    play.press("ArrowDown", "Shift+ArrowRight", "ArrowLeft")
    expect(play.at("selected")).to_have_text("v2 at 1.8s")
    play.press("Enter", "ArrowUp", "Delete")
    expect(play.at("handle")).to_have_text(["v1", "v3", "v2", "v6", "v5"])
    expect(play.at("present")).to_have_text("Exit")


def test_an_edit_survives_another_library(play):
    """so do the position and the hidden answer, also through a library that lacks the options"""
    play.at("present").click()
    play.press("PageDown", "PageDown")
    expect(play.at("clock")).to_have_text("t=0.9s")
    play.handle("v5").press("Delete")
    play.at("slider.ttl").press("ArrowLeft")
    for library, options in [("conveyor", "Conveyor"), ("bullmq", "BullMQ")]:
        choose(play.page, "playground.library", library)
        expect(play.lane(1, "options")).to_have_text(f"{options}, TTL 1.4s, delay 3s")
    expect(play.lane(2, "caption")).to_have_text("v2 replaced v1, but did not reset the TTL.")
    expect(play.at("handle")).to_have_count(4)
    expect(play.at("explanation")).to_have_count(0)
    play.press("ArrowLeft")
    expect(play.at("clock")).to_have_text("t=0.3s")


def test_a_new_user_gets_the_lesson_for_bullmq_even_after_the_demo(page):
    page.show("start")
    page.at("start.test").click()
    expect(page.at("demo.tour").get_by_role("link")).to_have_count(4)
    page.show("playground")
    expect(page.at("playground.library")).to_have_attribute("data-value", "bullmq")
    expect(Play(page).lane(2, "ran")).to_have_text("Ran twice: v3, v5")


def test_the_library_changes_only_when_chosen(play, broker):
    with BullMq(broker) as program:
        program.add("mail", "user-42")
    play.page.reload()
    expect(play.at("ran")).to_have_text(RESULTS)
    choose(play.page, "playground.library", "bullmq")
    for _ in range(2):
        expect(play.lane(2, "ran")).to_have_text("Ran twice: v3, v5")
        # BullMQ's `replace` keeps the TTL.
        expect(play.lane(2, "ttlReset")).to_have_count(0)
        play.page.reload()


def test_space_runs_in_full_screen(play):
    """Space plays the lesson instead of adding a job, also if the keyboard opened full screen"""
    play.at("present").press("Enter")
    expect(play.at("present")).to_have_text("Exit")
    play.page.keyboard.press("Space")
    expect(play.at("clock")).to_have_attribute("data-clock", "done")
    expect(play.at("ran")).to_have_text(RESULTS)
    expect(play.at("present")).to_have_text("Exit")


def test_shares_the_image(play):
    """Share opens on the image, which has the same titles and results"""
    play.at("share").click()
    expect(play.at("share.image")).to_be_visible()
    with play.page.expect_download() as download:
        play.at("share.svg").click()
    texts = {node.text for node in ElementTree.parse(download.value.path()).iter()}
    same({*TITLES, *RESULTS} - texts, set())


def test_share_tabs_stay_in_place(play):
    play.at("share").click()
    tops = set()
    for tab, content in {"image": "share.image", "file": "share.text", "code": "code"}.items():
        play.at(f"share.{tab}.tab").click()
        expect(play.at(content)).to_be_visible()
        tops.add(play.at("share.image.tab").bounding_box()["y"])
    same(len(tops), 1)


def test_code_uses_no_real_queue_or_job_id(play):
    play.show("two-queues")
    play.at("share").click()
    play.at("share.code.tab").click()
    for text in ('Queue("demo-emails"', 'jobId: "demo-order-123"'):
        expect(play.at("code")).to_contain_text(text)


def remove_ttl(play):
    play.at("edit").click()
    play.lane(0, "ttl").click()
    play.at("ttl.options").locator('[data-option="0"]').click()
    expect(play.lane(0, "ran")).to_have_text("Ran once: v1")


def saved_file(play):
    play.at("share").click()
    play.at("share.file.tab").click()
    with play.page.expect_download() as download:
        play.at("share.save").click()
    play.at("share.dialog.close").click()
    return json.loads(download.value.path().read_text())


def test_keeps_a_users_explanation(play):
    """changes drop a built-in explanation, but never one from a file"""
    own = {**saved_file(play), "id": "mine", "explanation": ["My answer."]}
    remove_ttl(play)
    same(saved_file(play)["explanation"], [])
    play.load(own)
    expect(play.at("ran")).to_have_text(RESULTS)
    remove_ttl(play)
    expect(play.at("explanation")).to_have_text("My answer.")
    expect(play.at("outdated")).to_be_visible()
    play.at("share").click()
    expect(play.at("share.outdated")).to_be_visible()
    play.at("share.dialog.close").click()
    play.at("auto").uncheck()
    play.at("add").click()
    expect(play.at("v")).to_have_attribute("placeholder", "7")
    expect(play.lane(0, "add-mark")).to_have_count(6)
    saved = saved_file(play)
    same((saved["explanation"], saved["lanes"][0]["ttlMs"], saved["worker"]["auto"]), (["My answer."], None, False))


def test_keeps_a_users_scenario(play):
    """an opened scenario and its edits outlast another scenario and the window, until they are restored or removed"""
    play.load({**saved_file(play), "id": "mine"})
    remove_ttl(play)
    for is_restart in (False, True):
        play.show("double-click")
        if is_restart:
            play.page.evaluate("sessionStorage.clear()")
            play.page.reload()
            play.loaded("double-click")
        choose(play.page, "playground.scenario", "mine")
        expect(play.lane(0, "name")).to_have_text("Key without TTL")
    play.at("restore").click()
    expect(play.at("name")).to_have_text(TITLES)
    for part in ("share", "share.file.tab", "share.remove", "share.dialog.close"):
        play.at(part).click()
    play.show("double-click")
    play.at("scenario").click()
    expect(play.at("scenario.options").get_by_role("option")).to_have_count(12)


def test_keeps_the_custom_lanes(play):
    play.open("custom")
    play.choose(2, "remove")
    expect(play.at("lane")).to_have_count(2)
    play.show("ttl-extend-replace")
    play.show("custom")
    expect(play.at("lane")).to_have_count(2)


def test_keeps_manual_adds(play):
    play.open("custom")
    for _ in range(2):
        play.at("add").click()
    expect(play.lane(0, "add-mark")).to_have_count(2)
    play.show("ttl-extend-replace")
    choose(play.page, "playground.scenario", "custom")
    expect(play.lane(0, "add-mark")).to_have_count(2)
    play.at("restore").click()
    expect(play.lane(0, "add-mark")).to_have_count(0)


def test_keeps_two_scenarios_with_one_id(play):
    """only a scenario with the same title is replaced"""
    base = {**saved_file(play), "id": "mine"}
    for title, listed in [("Monday", "mine"), ("Tuesday", "mine-2"), ("Monday", "mine"), ("Tuesday", "mine-2")]:
        play.at("share").click()
        content = json.dumps({**base, "title": title}).encode()
        play.at("share.file").set_input_files({"name": "x.json", "mimeType": "application/json", "buffer": content})
        expect(play.at("scenario")).to_have_attribute("data-value", listed)
    play.at("scenario").click()
    expect(play.at("scenario.options").get_by_role("option").filter(has_text=re.compile("Monday|Tuesday"))).to_have_count(2)


def test_a_long_rule_ttl_keeps_adds_apart(broker):
    """scaling a rule's TTL down does not move a burst of adds to one instant"""
    with broker.connect() as wire:
        wire.call("PUSH", queue="docs", data={})
        time.sleep(0.03)
        wire.call("PUSH", queue="docs", data={})
    rule = {"same": None, "ttlMs": 600_000, "extend": False, "replace": False}
    assert broker.rpc({"type": "whatIfScenario", "queue": "docs", "rule": rule})["script"][1]["atMs"] >= 29


def compare_newest_add(at, page):
    at("nav.adds").click()
    at("adds.row").filter(has_text="final").click()
    page.get_by_role("button", name="Compare in Playground").click()
    expect(at("playground.title")).to_have_text("Your adds")
    expect(at("playground.text")).to_contain_text("The key doc-7 had 2 adds.")


def test_compares_a_local_add(page):
    """Compare in Playground plays the add's key, payloads and TTL"""
    for version in ("draft", "final"):
        page.add("docs", "doc-7", {"doc": 7, "version": version}, dedup={"ttl": 1_800_000})
    compare_newest_add(page.at, page.page)
    expect(page.at("playground.options").first).to_have_text("bunqueue on Onceover, TTL 30m")
    expect(page.at("playground.name")).to_have_text(["TTL", "TTL + replace", "TTL + replace, delay 2s"])
    expect(page.at("playground.ran")).to_have_text(["Ran once: draft", "Ran once: final", "Ran once: final"])


def test_a_compared_add_stays_with_its_server(redis, broker, stage):
    """the playground of another server does not show the local add"""
    with broker.connect() as wire:
        for version in ("draft", "final"):
            wire.call("PUSH", queue="docs", data={"version": version}, uniqueKey="doc-7")
    compare_newest_add(stage.at, stage.page)
    stage.page.reload()
    expect(stage.at("playground.title")).to_have_text("Your adds")
    connect(stage, redis.url)
    stage.click("nav.playground")
    expect(stage.at("playground.name")).to_have_text(TITLES)
    expect(stage.at("playground.title")).not_to_have_text("Your adds")


def test_compares_a_bullmq_add(redis, bullmq, stage):
    """a captured BullMQ duplicate is played with BullMQ's rules and the options of the existing job"""
    def send(version):
        options = {"deduplication": {"id": "doc-7", "ttl": 1_800_000}}
        bullmq.ask("send", "bullmq6", "shop", "docs", data={"version": version}, options=options)

    send("draft")
    connect(stage, redis.url, name="Shop", environment="staging")
    for testid in ("nav.adds", "adds.closely.ask", "adds.closely.dialog.confirm"):
        stage.click(testid)
    until("the capture has started", lambda: "cmd=monitor" in redis("CLIENT", "LIST"))
    send("final")
    compare_newest_add(stage.at, stage.page)
    expect(stage.at("playground.options").first).to_have_text("BullMQ, TTL 30m")
    expect(stage.at("playground.name")).to_have_text(["TTL", "Replace + keepLastIfActive", "TTL + extend + replace"])
    expect(stage.at("playground.ran")).to_have_text(["Ran once: draft", re.compile("final$"), re.compile("final$")])
