"""The playground as a user meets it: scenarios, the run by hand, files, and all of it without a mouse.

It runs in Chromium on the page that the broker serves. The broker itself must not notice: after each test its log of adds is empty.
"""
import json
import re
from xml.etree import ElementTree

import pytest
from playwright.sync_api import expect

from browser.playground import Play
from kit.assertions import contains, same, until
from kit.axe import COLOURS, WCAG, finish_animations, grave, set_theme
from kit.controls import choose
from kit.scenes import SIZES, THEMES

# So many ticks of a run's clock are looked at. Each may touch so many nodes: the clock's text and a few edges in each lane.
TICKS, TOUCHED_MAX = 10, 20
# The same for something that happens in each of three lanes: a job, its figures and a line of the log.
CHANGED_MAX = 100

# The least that a scenario's file says.
FILE = {"title": "A file", "queue": "q", "key": "k", "worker": {"auto": True, "durationMs": 500, "leaseMs": 5000}}


@pytest.fixture
def play(page):
    """Fails the test if the broker logged an add."""
    yield Play(page).on_bunqueue()
    same(page.broker.rpc({"type": "overview"})["counts"]["adds"], 0)


def shows(element, *parts):
    for part in parts:
        expect(element).to_contain_text(part, ignore_case=True, use_inner_text=True)


def test_newest_wins(play):
    """"Latest settings win" by keys alone: replace ends with the newest data, the plain key with the oldest, in words"""
    play.all.show("adds")
    play.press("g", "p")
    expect(play.lane(0, "options")).to_contain_text("bunqueue on Onceover")
    # The URL names a scenario once the list of scenarios has loaded.
    expect(play.page).to_have_url(re.compile(r"\?s="))
    play.tab_to("playground.scenario")
    play.pick("scenario", "latest-settings-win")
    play.loaded("latest-settings-win")
    expect(play.at("text")).to_contain_text("A user changes their theme")
    expect(play.at("lane")).to_have_count(3)
    play.tab_to("playground.edit")
    play.press("Enter")
    play.tab_to("playground.reset")
    play.press("Enter")
    expect(play.at("explanation")).to_have_count(0)
    play.tab_to("playground.speed")
    play.pick("speed", "5")
    play.tab_to("playground.run")
    play.press("Enter")
    play.ended()
    expect(play.page).to_have_url(f"{play.all.broker.url}/#/playground?s=latest-settings-win")
    expect(play.at("ran")).to_have_text(["Ran once: light", "Ran twice: light, auto", "Ran twice: light, auto"])
    expect(play.at("explanation").first).to_contain_text("the theme stays light")
    expect(play.at("counts")).to_have_text(["1 job, 3 deduplicated", "4 jobs, 2 removed", "2 jobs, 2 deduplicated, 1 deferred"])


def test_rule_sets(play):
    """a lane offers its system's strategies, and lanes with the same options say why they diverged"""
    play.finish("replace-without-delay")
    expect(play.at("ran")).to_have_text([f"Ran twice: backup, {payload}" for payload in ("draft", "final", "final")])
    shows(play.at("explanation").first, "BullMQ replaces only delayed jobs")
    play.choose(2, "remove")
    shows(play.at("explanation").first, "BullMQ and bunqueue on Onceover diverged", "delayed")
    expect(play.at("unsaved")).to_be_visible()
    play.at("restore").click()
    expect(play.at("lane")).to_have_count(3)
    for at, count in enumerate([1, 1, 0]):
        expect(play.lane(at, "diverged")).to_have_count(count)
    play.lane(0, "rules").click()
    play.at("rules.options").locator('[data-option="conveyor"]').click()
    expect(play.lane(0, "strategy")).to_have_attribute("data-value", "plain")
    play.lane(0, "strategy").click()
    options = play.at("strategy.options").get_by_role("option")
    expect(options).to_have_count(4)
    for at, strategy in enumerate(["none", "jobId", "plain", "hash"]):
        expect(options.nth(at)).to_have_attribute("data-option", strategy)
    play.press("Escape")
    shows(play.at("explanation").first, "Conveyor", "A key without a TTL")
    play.choose(0, "code")
    shows(play.at("code"), "@conveyor/core", "deduplication: { key:")
    choose(play.page, "playground.code.lane", "2")
    shows(play.at("code"), "from 'bullmq'", "replace: true", "delay: 1000")
    play.press("Escape")
    play.at("restore").click()
    expect(play.lane(0, "rules")).to_have_attribute("data-value", "bullmq")


def test_connected_to_bullmq(redis, bullmq, play):
    """on a BullMQ connection, the chosen library stays, jobs and adds give BullMQ code, and Add job sends a lane's add"""
    page, at = play.page, play.page.get_by_test_id
    options = {"deduplication": {"id": "order-7", "ttl": 600_000}, "removeOnComplete": {"age": 60}}
    bullmq.ask("send", "bullmq5", "shop", "orders", options=options)
    play.show("double-click")
    expect(play.lane(1, "options")).to_have_text("bunqueue on Onceover")
    at("header.places").wait_for()
    play.press("Control+o")
    at("connect.address").fill(redis.url)
    at("connect.look").click()
    at("header.changes").wait_for()
    for screen in ("adds", "jobs"):
        at(f"nav.{screen}").click()
        at(f"{screen}.row").click()
        at(f"{screen}.actions").click()
        page.get_by_role("menuitem", name="Copy as code…").click()
        shows(at("code.text"), f"port: {redis.port}", 'prefix: "shop"', "{ order: 42 }", 'id: "order-7"', "{ age: 60 }")
        at("code.dialog").get_by_role("button", name="Close").click()
    at("nav.playground").click()
    expect(play.lane(1, "options")).to_have_text("bunqueue on Onceover")
    choose(page, "playground.library", "bullmq")
    expect(play.lane(1, "options")).to_have_text("BullMQ")
    play.at("edit").click()
    play.choose(1, "use")
    at("composer.tab.code").click()
    shows(at("composer.code"), "from 'bullmq'", f"port: {redis.port}", 'jobId: "order-123"')
    at("composer.tab.form").click()
    at("composer.queue").fill("shop:orders")
    expect(at("composer.ifSent")).to_have_attribute("data-decision", "created")
    expect(at("composer").get_by_test_id("dialog.connection")).to_contain_text(str(redis.port))
    for part, count in {"dedup.key": 1, "key.hash": 0, "durable": 0, "times": 0}.items():
        expect(at(f"composer.{part}")).to_have_count(count)
    at("composer.send").click()
    at("allow.confirm").click()
    expect(at("composer")).to_have_count(0)
    play.press("n")
    expect(at("composer.ifSent")).to_have_attribute("data-decision", "existing.job_id")


def test_saves_svg(play):
    """a finished run is saved as a self-contained SVG, in which markup from the scenario is text"""
    markup = '<a href="x">&amp;</a>'
    lanes = [{"strategy": "jobId", "rules": rules} for rules in ("bullmq", "onceover")]
    script = [{"atMs": 700 * at, "act": {"do": "add", "v": at + 1}} for at in range(2)]
    play.open("custom")
    play.load({**FILE, "id": "slide", "title": markup, "payloads": ["]]><b>", "b"], "lanes": lanes, "script": script, "lengthMs": 1500})
    play.at("share").click()
    with play.page.expect_download() as download:
        play.at("share.svg").click()
    same(download.value.suggested_filename, "slide.svg")
    root = ElementTree.parse(download.value.path()).getroot()
    same({node.tag.split("}")[1] for node in root.iter()}, {"svg", "title", "rect", "text", "line", "g", "path"})
    texts = [node.text for node in root.iter()]
    assert {markup, "]]><b>", "BullMQ"} <= set(texts), texts
    contains(" ".join(filter(None, texts)), "BullMQ and bunqueue on Onceover diverged", "Ran twice: ]]><b>, b")
    expect(play.at("title")).to_have_text(markup)


def test_by_hand(play):
    """a run by hand without a mouse: adds, lanes, pick up, complete, fail, step and reset"""
    play.open("custom", "1")
    play.pause()
    play.tab_to("playground.auto")
    play.press("Space")
    expect(play.at("auto")).not_to_be_checked()
    play.page.evaluate("document.activeElement.blur()")
    play.press("Space", "Space")
    play.expect_jobs(2, 2)
    expect(play.lane(0, "counts")).to_have_text("1 job, 1 deduplicated")
    play.press("1")
    expect(play.at("where")).to_have_text("Lane 1:")
    play.press("w")
    expect(play.lane(0, "ran")).to_have_text("Ran once: v1")
    expect(play.lane(1, "ran")).to_have_text("No job has run")
    play.press("c")
    expect(play.at("log")).to_contain_text("completed.")
    play.press("1", "3", "w", "f")
    expect(play.at("line").last).to_contain_text("failed (attempt 1 of 3). Retrying in")
    play.press("s")
    expect(play.at("clock")).to_have_attribute("data-clock", "paused")
    play.press("0")
    expect(play.at("clock")).to_have_text("t=0.0s")
    expect(play.at("line")).to_have_count(0)


def test_pointing(play):
    """arrow keys and the pointer tell the same sentence that the log has; the table has it too"""
    play.finish("double-click")
    play.at("picture").nth(1).focus()
    for _ in range(10):
        play.press("ArrowRight")
        if "deduplicated" in play.at("said").inner_text():
            break
    sentence = "Deduplicated: an active job already has the ID order-123."
    shows(play.at("said"), "t=0.75s", "job ID", sentence)
    shows(play.at("log"), sentence)
    play.press("Escape")
    expect(play.at("said")).not_to_contain_text(sentence)
    play.at("picture").nth(1).locator('[data-decision="existing.job_id"] path').hover(force=True)
    shows(play.at("said"), sentence)
    play.at("tables").click()
    shows(play.at("table").nth(1), "deduplicated", "An active job already has the ID order-123.", "completed at 1.6s")


def test_a_dead_worker(play):
    """a killed worker's job stays active until its lease runs out, then it waits again"""
    play.open("custom", "5")
    play.at("auto").uncheck()
    play.pause()
    play.at("add").click()
    play.at("pickUp").click()
    play.at("kill").click()
    expect(play.at("kill")).to_be_disabled()
    expect(play.at("log")).to_contain_text("crashed. Its lock expires in")
    play.press("r")
    expect(play.at("log")).to_contain_text("expired. The job is waiting again.")


def test_files(play, tmp_path):
    """a run by hand is saved, opened in another window and plays there the same; it can be pasted as text; a broken file is refused by its field"""
    play.open("custom", "1")
    play.at("auto").uncheck()
    play.pause()
    for _ in range(3):
        play.at("add").click()
    play.at("pickUp").click()
    expect(play.at("complete")).to_be_enabled()
    play.at("share").click()
    play.at("share.file.tab").click()
    with play.page.expect_download() as download:
        play.at("share.save").click()
    same(download.value.suggested_filename, "my-custom.json")
    path = tmp_path / download.value.suggested_filename
    download.value.save_as(path)
    text = path.read_text(encoding="utf-8")
    same([step["act"]["do"] for step in json.loads(text)["script"]], ["add", "add", "add", "work"])
    play.press("Escape")
    wanted = {part: play.at(part).all_inner_texts() for part in ("ran", "counts")}
    other = play.page.context.new_page()
    other.goto(f"{play.all.broker.url}/#/playground")
    there = Play(play.all)
    there.page = other
    expect(other).to_have_url(re.compile(r"\?s="))
    there.at("share").click()
    there.at("share.file").set_input_files(path)
    expect(there.at("scenario")).to_have_attribute("data-value", "my-custom")
    for part, texts in wanted.items():
        expect(there.at(part)).to_have_text(texts)
    there.at("share").click()
    there.at("share.file.tab").click()
    there.at("share.text").get_by_test_id("editor").press("Control+a")
    pasted = json.dumps({**json.loads(text), "id": "pasted", "text": ["Was it pasted?"]}, indent=2)
    other.keyboard.insert_text("```json\r\n" + pasted.replace("\n", "\r\n") + "```")
    there.at("share.take").click()
    expect(there.at("scenario")).to_have_attribute("data-value", "pasted")
    # A run that arrived later would replace the editor's text, and so hide the error below.
    expect(there.at("text")).to_have_text("Was it pasted?")
    there.at("share").click()
    there.at("share.file.tab").click()
    there.at("share.file").set_input_files({"name": "x.json", "mimeType": "application/json", "buffer": b'{"title": 7}'})
    expect(there.at("share.error")).to_contain_text("Cannot open x.json. Invalid scenario: title: expected text in double quotes.")
    expect(other.get_by_test_id("toast")).to_have_count(0)
    other.close()


def test_own_scenario(play):
    """manual adds survive a lane change; an edited copy of a built-in scenario is saved, listed and restored as edited"""
    play.open("custom")
    play.pause()
    play.press("Space", "Space", "End")
    play.expect_jobs(2, 2)
    play.lane(0, "strategy").click()
    play.at("strategy.options").locator('[data-option="none"]').click()
    play.ended()
    play.expect_jobs(0, 2)
    expect(play.at("legend")).to_contain_text("created")
    play.at("restore").click()
    expect(play.at("ran")).to_have_text(["No adds yet"] * 3)
    text = json.dumps({**FILE, "id": "custom", "lanes": [{"strategy": "hash"}]})
    play.at("share").click()
    play.at("share.file.tab").click()
    play.at("share.text").get_by_test_id("editor").press("Control+a")
    play.page.keyboard.insert_text(text)
    expect(play.at("share.take")).to_be_visible()
    with play.page.expect_download() as download:
        play.at("share.save").click()
    same(download.value.path().read_text(), text)
    play.at("share.take").click()
    expect(play.at("scenario")).to_have_attribute("data-value", "my-custom")
    expect(play.at("restore")).to_be_disabled()
    choose(play.page, "playground.scenario", "custom")
    expect(play.at("lane")).to_have_count(3)
    # After a choice with the mouse, Space adds a job instead of reopening the list.
    play.press("Space")
    play.expect_jobs(2, 1)
    play.page.reload()
    play.loaded("custom")
    choose(play.page, "playground.scenario", "my-custom")
    expect(play.at("lane")).to_have_count(1)
    play.at("more").click()
    play.at("restore").click()
    expect(play.at("lane")).to_have_count(1)
    expect(play.at("title")).to_have_text("A file")


def test_code(play):
    """the add of a lane is there as a program of each client, with the lane's options"""
    play.open("webhook-storm")
    play.at("share").click()
    play.at("share.code.tab").click()
    choose(play.page, "playground.code.lane", "2")
    for language, parts in {"typescript": ["evt-8812", "8000", "webhooks"], "python": ["evt-8812", "8000"], "rust": ["evt-8812", "8"]}.items():
        choose(play.page, "playground.code.language", language)
        shows(play.at("code"), *parts)
    play.press("Escape")


def test_windows(play):
    """two windows have runs of their own, and a reload keeps a window's run"""
    play.open("custom", "1")
    other = play.page.context.new_page()
    other.goto(f"{play.all.broker.url}/#/playground?s=custom")
    there = Play(play.all)
    there.page = other
    there.loaded("custom")
    play.at("add").click()
    play.expect_jobs(0, 1)
    there.page.reload()
    there.loaded("custom")
    there.expect_jobs(0, 0)
    other.close()
    play.page.reload()
    play.expect_jobs(0, 1)


def test_takes_over(play):
    """"Use this strategy" opens the composer with the lane's options"""
    play.open("webhook-storm")
    play.choose(2, "use")
    sheet = play.page.get_by_role("dialog")
    expect(sheet).to_be_visible()
    inputs = sheet.locator("input")
    until("the form has the key and the queue", lambda: {"evt-8812", "webhooks"} <= set(inputs.evaluate_all("all => all.map(input => input.value)")))
    play.press("Escape")
    expect(sheet).to_have_count(0)


def test_presenting(play):
    """at 960x600 the title, all lanes and the answer are in view, also when presenting; Escape exits"""
    play.page.set_viewport_size({"width": 960, "height": 600})
    play.show("extend-after-finish")
    for is_presenting in (False, True):
        if is_presenting:
            play.at("present").click()
            expect(play.page.get_by_test_id("nav.adds")).to_have_count(0)
            until("full screen begins", lambda: play.page.evaluate("!!document.fullscreenElement"))
            for _ in range(30):
                play.press("PageDown")
        finish_animations(play.page)
        for part in (play.at("title"), *play.at("lane").all(), *play.at("caption").all()):
            expect(part).to_be_in_viewport(ratio=0.99)
    play.press("Escape")
    expect(play.page.get_by_test_id("nav.adds")).to_be_visible()
    until("full screen ends", lambda: play.page.evaluate("!document.fullscreenElement"))


def test_tables(play):
    """the tables are not cut at either size, and have no serious accessibility fault in either theme"""
    # test_looks.py covers the timelines.
    play.finish("retained-job-id")
    play.at("tables").click()
    expect(play.at("table")).not_to_have_count(0)
    for size, theme, rules in zip(SIZES, THEMES, (WCAG, COLOURS)):
        play.page.set_viewport_size({"width": size[0], "height": size[1]})
        set_theme(play.page, theme)
        finish_animations(play.page)
        same((size, play.page.evaluate(CUT)), (size, []))
        same(grave(play.page, rules), [])


# Texts that do not fit where they stand, unless they are meant to be cut with an ellipsis.
CUT = """() => [...document.querySelectorAll('[data-testid="playground"] *')].filter((it) => {
    if (!it.clientWidth || it.closest('.cut, .sr, svg, select, textarea') || it.matches('input')) return false;
    const style = getComputedStyle(it), box = it.getBoundingClientRect();
    const hidden = style.overflowX !== 'visible' && style.overflowX !== 'auto';
    return (hidden && it.scrollWidth > it.clientWidth + 1) || box.right > innerWidth + 1;
}).map((it) => it.className + ': ' + it.textContent.slice(0, 60))"""


def test_calm(play):
    """a run holds 200 steps and says so; with all of them in three lanes a tick of the clock, or one more event, touches a few nodes"""
    script = [{"atMs": 10 * at, "act": {"do": "add", "v": at + 1}} for at in range(199)]
    lanes = [{"strategy": "none"}, {"strategy": "replace"}, {"strategy": "extend", "ttlMs": 3_600_000}]
    # Nobody works, so nothing happens by itself after the last add.
    worker = {**FILE["worker"], "auto": False, "leaseMs": 600_000}
    full = {**FILE, "id": "full", "lanes": lanes, "script": script, "lengthMs": 60_000, "worker": worker}
    play.open("custom", "1")
    play.load(full)
    play.expect_jobs(0, 199)
    play.at("edit").click()
    play.at("reset").click()
    play.expect_jobs(0, 0)
    play.at("run").click()
    play.expect_jobs(0, 199)
    play.page.evaluate(COUNT)
    (ticks, nodes), began = passed(play, TICKS), passed(play, 0)
    play.press("w")
    expect(play.lane(2, "ran")).to_have_text("Ran once: v1")
    more = [after - before for before, after in zip(began, passed(play, 1))]
    each = nodes / ticks
    print(f"     {each:.1f} nodes a tick, {more[1] - each * more[0]:.0f} for a job taken in each lane")
    assert each <= TOUCHED_MAX, f"{nodes} nodes in {ticks} ticks"
    assert more[1] <= each * more[0] + CHANGED_MAX, f"{more[1]} nodes in {more[0]} ticks"
    play.press("Space")
    expect(play.page.get_by_test_id("toast")).to_contain_text("must have at most 200 steps")


# Counts the ticks of the first lane's clock, and every node that is touched in the playground.
COUNT = """() => {
    const line = document.querySelector('[data-testid="playground.picture"] .now');
    window.counted = [0, 0];
    new MutationObserver((changes) => {
        counted[0] += changes.some((change) => change.target === line);
        counted[1] += changes.length;
    }).observe(document.querySelector('[data-testid="playground"]'), { subtree: true, childList: true, attributes: true, characterData: true });
}"""


def passed(play, ticks):
    """Lets so many ticks pass. How many there were and how many nodes were touched, since the count began."""
    end = play.page.evaluate("counted[0]") + ticks
    until("the clock ticks", lambda: play.page.evaluate("counted[0]") >= end)
    return play.page.evaluate("counted")
