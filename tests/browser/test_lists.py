"""The lists of adds and keys in a real browser: many keys at once, windows set by hand, what deserves a look, repeats.

Jobs are added through raw frames, as any client would; the worker that is killed is a process of its own.
"""
import os
import re
import subprocess
import sys

from playwright.sync_api import expect

from browser.waits import expect_focus_within, expect_parts, requests_held
from kit.assertions import same, until
from kit.broker import closed_port
from kit.page import WINDOW, expect_connected

HERE = os.path.dirname(os.path.abspath(__file__))

# Takes one job, renews its lock on a second connection and then waits to be killed: a job whose lock was renewed elsewhere
# stays with its worker until the lease ends.
WORKER = """
import sys, time
from kit.wire import Wire
one, two = Wire(int(sys.argv[1])), Wire(int(sys.argv[1]))
taken = one.call("PULL", queue="killed", owner="mailer-1", lockTtl=600000, detach=True)
two.call("JobHeartbeat", id=taken["job"]["id"], token=taken["token"], duration=600000)
print("taken", flush=True)
time.sleep(600)
"""


def attention_of(page, key):
    return page.page.evaluate("key => document.querySelector(`[data-testid='keys.row'][data-key='${key}']`)?.dataset.attention", key)


def test_many_keys(page):
    """of 1,000 keys that match 990 are released, the 10 that changed are left alone and listed, and an undo puts all back"""
    page.wire.many([{"cmd": "PUSH", "queue": "bulk", "name": "n", "data": {"n": n}, "uniqueKey": f"b-{n:04}", "dedup": WINDOW} for n in range(1000)], window=200)
    page.show("keys", q="queue:bulk")
    expect(page.at("keys.row", index=0)).to_be_visible()
    expect(page.at("keys.chip.all")).to_contain_text("1,000 of")
    page.at("table.checkAll").click()
    expect(page.at("keys.bulk")).to_contain_text("All 1,000 matches")
    page.at("keys.bulk.release").click()
    expect(page.at("keys.bulk.groups")).to_contain_text("1,000 keys held by waiting jobs")
    for n in range(10):
        page.add("bulk", f"b-{n * 90:04}", {"n": "other"}, dedup={**WINDOW, "replace": True})
    expect(page.at("keys.bulk.changed")).to_contain_text("10 of the selected keys changed")
    page.at("keys.bulk.dialog.confirm").click()
    toast = page.at("toast").filter(has_text="Released 990 keys. 10 had changed and were skipped.")
    expect(toast).to_be_visible()
    same(page.broker.rpc({"type": "keys", "filter": "queue:bulk", "limit": 0})["total"], 10)
    toast.get_by_test_id("toast.offer").filter(has_text="Undo").click()
    expect(page.at("toast").filter(has_text="990 keys are held again.")).to_be_visible()
    same(page.broker.rpc({"type": "keys", "filter": "queue:bulk", "limit": 0})["total"], 1000)


def test_schedules_page(page):
    """of 450 schedules all can be reached by scrolling, in the order of a column"""
    for at in range(450):
        page.wire.call("Cron", name=f"many-{at:03}", queue="timed", repeatEvery=3_600_000 + at)
    page.show("schedules", q="many-")
    expect(page.at("schedules.row", schedule="many-000")).to_be_visible()
    page.at("schedules.table").press("Home")
    # End goes to the last loaded row, which loads the next 100.
    for first_of_next in range(100, 450, 100):
        page.page.keyboard.press("End")
        expect(page.at("schedules.row", schedule=f"many-{first_of_next}")).to_be_attached()
    page.page.keyboard.press("End")
    expect(page.at("schedules.row", schedule="many-449")).to_be_visible()
    page.show("schedules", q="many-", rev="1")
    expect(page.at("schedules.row", index=0)).to_have_attribute("data-schedule", "many-449")


def test_webhooks(page):
    """a webhook is added with the texts of a client's command, shows what came of its calls, is switched off and removed"""
    with closed_port() as port:
        webhook(page, f"http://127.0.0.1:{port}/hook")


def webhook(page, url):
    """The life of a webhook whose receiver is not there."""
    page.show("settings")
    page.at("settings.webhooks.open").click()
    page.at("webhooks.add").click()
    page.at("webhooks.url").fill("ftp://127.0.0.1/")
    page.at("webhooks.save").click()
    expect(page.at("webhooks.problem")).to_have_text("The webhook URL must start with http:// or https://.")
    page.at("webhooks.url").fill(url)
    page.at("webhooks.queue").fill("hooked")
    page.at("webhooks.secret").fill("hidden in plain sight")
    page.page.get_by_role("checkbox", name="completed", exact=True).click()
    page.page.get_by_role("checkbox", name="progress", exact=True).press("Space")
    page.at("webhooks.save").click()
    expect(page.at("webhooks")).to_contain_text("Events: failed, progress · Queue: hooked")
    page.wire.call("PUSH", queue="hooked", name="n", data=1, maxAttempts=1)
    page.wire.call("FAIL", id=page.wire.call("PULL", queue="hooked")["job"]["id"], error="no luck")
    expect(page.at("webhooks.failed")).to_have_text("1 failed")
    expect(page.at("webhooks.lastError")).not_to_be_empty()
    assert "in plain sight" not in page.page.content()
    page.at("webhooks.enabled").click()
    expect(page.page.locator("[data-webhook]")).to_have_attribute("data-enabled", "false")
    same([one["enabled"] for one in page.wire.call("ListWebhooks")["data"]["webhooks"]], [False])
    page.at("webhooks.remove").click()
    page.at("webhooks.dialog.confirm").click()
    expect(page.at("webhooks.none")).to_be_visible()
    expect(page.at("webhooks.dialog")).to_have_count(0)
    page.page.keyboard.press("Escape")
    expect(page.page.get_by_role("dialog")).to_have_count(0)


def test_a_toast_stays_above_the_bulk_bar(page):
    for key in ("released", "selected"):
        page.add("mail", key)
    page.show("keys")
    page.at("keys.row", key="released").click(button="right")
    page.at("keys.menu.release").click()
    page.at("keys.release.confirm").click()
    # A toast does not expire while the pointer is on it.
    page.at("toast").dispatch_event("pointerenter")
    page.at("keys.row", key="selected").get_by_test_id("keys.check").click()

    def gap():
        toast = page.at("toast").bounding_box()
        return page.at("keys.bulk").bounding_box()["y"] - toast["y"] - toast["height"]

    until("the toast is above the bar", lambda: gap() >= 0)


def test_left_out(page):
    """keys whose owner is active can be left out of a release of many"""
    page.add("out", "active", dedup=WINDOW, stallTimeout=3_600_000)
    page.wire.call("PULL", queue="out", owner="w", lockTtl=3_600_000)
    page.add("out", "waits")
    page.show("keys", q="queue:out")
    for key in ("active", "waits"):
        expect(page.at("keys.row", key=key)).to_be_visible()
    for box in page.at("keys.check").all():
        box.click()
    page.at("keys.bulk.release").click()
    expect_parts(page.at("keys.bulk.groups"), "1 key held by a waiting job", "1 key held by an active job", "two copies of the job could run at the same time")
    page.at("keys.bulk.leaveOut").check()
    expect(page.at("keys.bulk.dialog.confirm")).to_have_text("Release 1 key")
    page.at("keys.bulk.dialog.confirm").click()
    until("the waiting one is free", lambda: page.owner("out", "waits") is None)
    assert page.owner("out", "active") is not None


def test_window_by_hand(page):
    """a key's window is extended from the keyboard, and Z puts the old one back"""
    page.add("window", "w")
    page.show("keys", q="queue:window")
    expect_connected(page.page)
    expect(page.at("keys.row", key="w")).to_be_visible()
    page.at("keys.table").press("Home")
    page.page.keyboard.press("t")
    expect(page.at("keys.window.text")).to_be_focused()
    page.at("keys.window.text").fill("30")
    expect(page.at("keys.window.dialog")).to_contain_text("add a unit")
    expect(page.at("keys.window.set")).to_be_disabled()
    page.at("keys.window.text").fill("2 h")
    page.page.keyboard.press("Enter")
    ttl = lambda: page.broker.rpc({"type": "key", "queue": "window", "key": "w"})["row"]["ttlMs"]  # noqa: E731
    until("the window is two hours", lambda: ttl() == 7_200_000)
    page.at("keys.window.dialog").wait_for(state="detached")
    expect(page.at("toast.offer").filter(has_text="Undo")).to_be_visible()
    page.page.keyboard.press("z")
    until("the window is as it was", lambda: ttl() == WINDOW["ttl"])


def test_ended_row(page):
    """a key whose window ends stays on the screen for a moment with its reason, then leaves"""
    page.show("keys", q="queue:ends")
    page.page.evaluate(NOTE_ENDS)
    row = page.at("keys.row", key="short")
    page.add("ends", "short")
    expect(row).to_be_visible()
    # The broker reports the reason for only three seconds, which a busy browser could miss. So the test forwards the page's request.
    with requests_held(page.page, "keys") as held:
        page.add("ends", "short")
        route = until("the list is requested again", held.take)
        request = route.request.post_data_json
        page.add("ends", "short", dedup={"ttl": 1, "extend": True})
        route.fulfill(json=until("the key has expired", lambda: (keys := page.broker.rpc(request))["ended"] and keys))
    expect(row).to_have_count(0)
    same(page.page.evaluate("ends"), ["TTL expired"])


# Notes the reasons that are shown, because each is there for two seconds only.
NOTE_ENDS = """() => {
    window.ends = [];
    new MutationObserver(() => {
        for (const it of document.querySelectorAll('[data-testid="keys.ended"]')) ends.includes(it.textContent) || ends.push(it.textContent);
    }).observe(document.body, { subtree: true, childList: true, characterData: true });
}"""


def test_killed_worker(page, tmp_path):
    """a killed worker's key is marked before its lock ends, says when it heals, and the job comes back to waiting"""
    id_ = page.add("killed", "sync", dedup={"ttl": 600_000}, stallTimeout=3_600_000)["id"]
    command = [sys.executable, "-c", WORKER, str(page.broker.port)]
    # The killed worker cannot remove its temporary files.
    env = {**os.environ, "PYTHONPATH": os.path.dirname(HERE), "TMPDIR": str(tmp_path)}
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=env) as worker:
        try:
            same(worker.stdout.readline().strip(), "taken")
            page.show("keys", q="queue:killed")
            expect(page.at("keys.row", state="active")).to_be_visible()
        finally:
            worker.kill()
    until("the mark", lambda: "worker_gone" in (attention_of(page, "sync") or ""))
    page.at("keys.row", key="sync").click()
    panel = page.at("keys.attention", code="worker_gone")
    expect(panel).to_contain_text("The worker has disconnected")
    expect(panel.get_by_test_id("keys.heals")).to_contain_text("The broker will requeue the job in")
    panel.get_by_test_id("attention.return").click()
    expect(page.at("jobs.return.warning")).to_contain_text("will run twice")
    page.at("jobs.return.confirm").click()
    until("the job waits again", lambda: page.wire.call("GetState", id=id_)["state"] == "waiting")
    expect(page.at("keys.row", key="sync", state="waiting")).to_be_visible()
    until("nothing is wrong any more", lambda: not attention_of(page, "sync"))


def test_twins(page):
    """two live jobs with one key have an alert in the key's drawer, which shows both and asks about the one without the key"""
    first = page.add("twins", "t")["id"]
    page.wire.call("RemoveDeduplicationKey", queue="twins", deduplicationId="t")
    page.add("twins", "t")
    page.show("keys", open="twins/t")
    panel = page.at("keys.attention", code="twin")
    expect(panel).to_contain_text("2 unfinished jobs share this key")
    panel.get_by_test_id("attention.twins").click()
    expect(page.at("jobs.row")).to_have_count(2)
    page.show("keys", open="twins/t")
    panel.get_by_test_id("attention.removeTwin").click()
    expect(page.at("jobs.id")).to_contain_text(first[-6:])
    page.at("jobs.remove.confirm").click()
    expect(page.at("jobs.row")).to_have_count(1)
    # From a row's menu the question is about that row, whatever the drawer shows.
    page.add("twins", "other")
    page.show("jobs", queue="twins")
    expect(page.at("jobs.row")).to_have_count(2)
    page.at("jobs.row").nth(0).click()
    expect(page.at("jobs.drawer")).to_be_visible()
    second = page.at("jobs.row").nth(1).get_attribute("data-id")
    page.at("jobs.row", id=second).click(button="right")
    page.at("jobs.menu.remove").click()
    page.at("jobs.remove.confirm").click()
    expect(page.at("jobs.row", id=second)).to_have_count(0)
    expect(page.at("jobs.row")).to_have_count(1)


def send_repeats(page, count):
    page.wire.many(({"cmd": "PUSH", "queue": "storm", "name": "n", "data": {"n": n}, "uniqueKey": "hot", "dedup": WINDOW} for n in range(count)), window=200)


def add_counts(page):
    """The number of adds in each row, by the row's `seq`. Read at one moment, because rows come and go while the list is refreshed."""
    return page.at("adds.row").evaluate_all("rows => Object.fromEntries(rows.map(row => [row.dataset.seq, Number(row.dataset.count || 1)]))")


def test_storm(page):
    """in a storm repeats are one row with their number"""
    page.show("adds")

    def is_grouped():
        # The list groups only while the rate is high, so the storm lasts until the page has seen it.
        send_repeats(page, 200)
        return any(count > 100 for count in add_counts(page).values())

    until("the repeats are counted", is_grouped)


def test_repeats(page):
    """grouped repeats are all counted, and their row opens to the single adds"""
    send_repeats(page, 2000)
    page.show("adds", group="1", q="queue:storm")
    groups = page.at("adds.row", key="hot", decision="existing.key").and_(page.page.locator("[data-count]"))
    expect(groups).not_to_have_count(0)
    until("all are counted", lambda: sum(add_counts(page).values()) == 2000)
    # A group spans ten seconds at most, so there can be several.
    counts = add_counts(page)
    page.at("adds.row", seq=max(counts, key=counts.get)).click()
    expect(page.at("adds.short").filter(visible=True)).not_to_have_count(0)
    page.at("adds.group.list").click()
    expect(page.at("adds.row").nth(10)).to_be_visible()
    page.at("adds.within").click()
    expect(groups).not_to_have_count(0)
    page.at("adds.more").click()
    page.at("adds.more.group").click()
    expect(page.at("adds.row").nth(10)).to_be_visible()
    expect(groups).to_have_count(0)


def test_compare(page):
    """an absorbed add shows first what was lost, line by line beside its owner's data"""
    page.add("differs", "d", {"plan": "old", "same": 1})
    page.add("differs", "d", {"plan": "new", "same": 1}, priority=5)
    page.show("adds", q="queue:differs", group="0")
    expect(page.at("adds.row", key="d", decision="existing.key")).to_be_visible()
    page.at("adds.table").press("Home")
    page.page.keyboard.press("Home")
    page.page.keyboard.press("Enter")
    expect(page.at("adds.diff")).to_have_text(re.compile(r'"plan": "old",\s*Kept.*"plan": "new",\s*Discarded', re.S))
    for fact in ("Options discarded", "priority 5"):
        expect(page.at("adds.fact").filter(has_text=fact)).to_be_visible()


def test_filter_help(page):
    """the filter offers fields and values while one types; a mistake is underlined and shows no rows"""
    page.add("help", "me")
    page.show("keys", q="queue:help")
    expect(page.at("keys.row", key="me")).to_be_visible()
    box = page.at("keys.filter")
    box.click()
    box.press("End")
    box.type(" sta")
    expect(page.at("keys.filter.offer")).to_have_text(["state:owner state"])
    box.press("ArrowDown")
    box.press("Enter")
    box.type("w")
    box.press("ArrowDown")
    box.press("Enter")
    expect(box).to_have_value("queue:help state:waiting ")
    # The filter has been carried out, and the next word goes on behind the space.
    expect(page.page).to_have_url(re.compile("waiting"))
    expect(page.at("keys.row", key="me")).to_be_visible()
    # Inserted at once: after a pause between two letters, "le" would be a valid filter that hides the row.
    page.page.keyboard.insert_text("left:soon")
    expect(page.at("keys.filter.problem")).to_contain_text("left")
    expect(page.at("keys.filter.wrong")).to_have_text("left:soon")
    expect(page.at("keys.row")).to_have_count(0)
    box.press("Escape")
    expect(page.at("keys.row", key="me")).to_be_visible()
    expect(page.at("keys.filter.problem")).to_have_count(0)


def test_long_key(page):
    """a long key does not push the Queue column out of Adds beside the drawer; a day can be named in the filter"""
    for _ in range(2):
        page.add("long-keys", "student-" + "x" * 120)
    page.show("adds", q="queue:long-keys added:today,yesterday")
    expect(page.at("adds.row")).to_have_count(2)
    page.at("adds.row", index=0).click()
    expect(page.at("adds.drawer")).to_be_visible()
    expect(page.page.get_by_role("columnheader", name="Payload")).to_have_count(0)
    expect(page.page.get_by_role("columnheader", name="Queue")).to_be_visible()
    page.show("adds", q="queue:long-keys added:<yesterday")
    expect(page.at("adds.empty")).to_be_visible()
    expect(page.at("adds.row")).to_have_count(0)
    expect(page.at("adds.filter.problem")).to_have_count(0)


def test_columns_and_menu(page):
    """a column is switched on, widened and remembered; Shift F10 has the row's actions"""
    page.add("help", "me")
    page.show("keys", q="queue:help")
    expect(page.at("keys.row", key="me")).to_be_visible()
    page.at("keys.more").click()
    page.at("keys.column", column="strategy").click()
    page.page.keyboard.press("Escape")
    head = page.page.get_by_role("columnheader", name="Strategy")
    expect(head).to_be_visible()
    page.at("table.edge", column="key").hover()
    edge = page.at("table.edge", column="key").bounding_box()
    width = lambda: page.page.get_by_role("columnheader", name="Key or job ID").bounding_box()["width"]  # noqa: E731
    before = width()
    page.page.mouse.move(edge["x"] + 4, edge["y"] + 10)
    page.page.mouse.down()
    page.page.mouse.move(edge["x"] - 96, edge["y"] + 10)
    page.page.mouse.up()
    until("the column is 100px narrower", lambda: abs(before - width() - 100) < 3)
    page.page.reload()
    expect(page.page.get_by_role("columnheader", name="Strategy")).to_be_visible()
    expect(page.at("keys.row", key="me")).to_be_visible()
    until("the width is remembered", lambda: abs(before - width() - 100) < 3)
    page.at("keys.table").press("Home")
    page.page.keyboard.press("Shift+F10")
    expect(page.at("keys.menu.release")).to_be_visible()
    expect_focus_within(page.page, "keys.menu")
    page.page.keyboard.press("Escape")
    expect(page.at("keys.menu")).to_have_count(0)


def test_schedules(page):
    """schedules count down, run by key, are found by name, and go after a question"""
    cron = lambda name, **fields: page.wire.call("Cron", name=name, queue="planned", **fields)["cron"]  # noqa: E731
    cron("nightly", schedule="0 3 * * *", timezone="Europe/Berlin", maxLimit=7)
    cron("tick", repeatEvery=3_600_000)
    page.show("schedules")
    expect_connected(page.page)
    row = page.at("schedules.row", schedule="nightly")
    expect(row).to_be_visible()
    expect_parts(row, "0 3 * * *", "Daily at 03:00", "Europe/Berlin", "0 of 7", "in ")
    expect_parts(page.at("schedules.row", schedule="tick"), "Every hour", "in ")
    row.focus()
    page.page.keyboard.press("r")
    expect(page.at("schedules.run.dialog.confirm")).to_be_focused()
    page.page.keyboard.press("Enter")
    until("it has run", lambda: page.wire.call("Count", queue="planned")["count"] == 1)
    expect(row).to_contain_text("added")
    expect(page.at("schedules.run.dialog")).to_have_count(0)
    same(page.wire.call("CronGet", name="nightly")["cron"]["executions"], 0)
    page.show("schedules", q="tic")
    expect(row).to_have_count(0)
    tick = page.at("schedules.row", schedule="tick")
    tick.focus()
    page.page.keyboard.press("Delete")
    page.at("schedules.delete.dialog.confirm").click()
    until("it is gone", lambda: not page.wire.call("CronGet", name="tick")["ok"])
    expect(page.at("schedules.empty")).to_contain_text("No matching schedules")


def test_limits_of_a_queue(page):
    """a queue's limits are set and removed from its menu, its row shows them, and a group is paused and resumed"""
    limits = lambda: page.wire.call("GetQueueLimits", queue="mails")["data"]["limits"]  # noqa: E731
    for tenant in ("acme", "globex"):
        page.add("mails", groupId=tenant)
    page.show("queues", q="mails")
    page.at("queues.row", queue="mails").click(button="right")
    page.at("queues.menu.limits").click()
    expect(page.at("queues.limits.groups")).to_contain_text("globex")
    expect_focus_within(page.page, "queues.limits.dialog")
    page.at("queues.limits.most").fill("2")
    page.at("queues.limits.max").fill("5")
    page.page.get_by_role("button", name="Pause group acme").click()
    expect(page.page.get_by_role("button", name="Resume group acme")).to_be_visible()
    same(page.wire.call("IsGroupPaused", queue="mails", groupId="acme")["data"], {"paused": True})
    page.page.get_by_role("button", name="Resume group acme").click()
    expect(page.page.get_by_role("button", name="Pause group acme")).to_be_visible()
    page.at("queues.limits.dialog.confirm").click()
    expect(page.at("toast").filter(has_text="is limited to 2 jobs at a time and 5 jobs per second")).to_be_visible()
    same((limits()["concurrencyLimit"], limits()["rateLimit"]), (2, {"max": 5, "duration": 1000}))
    expect(page.at("queues.row", queue="mails")).to_contain_text("5/s")
    expect_parts(page.at("queues.row", queue="mails"), "0 / 2")
    page.at("queues.row", queue="mails").click(button="right")
    page.at("queues.menu.limits").click()
    expect(page.at("queues.limits.most")).to_have_value("2")
    expect_focus_within(page.page, "queues.limits.dialog")
    page.at("queues.limits.most").fill("")
    page.at("queues.limits.max").fill("")
    page.at("queues.limits.dialog.confirm").click()
    expect(page.at("toast").filter(has_text="has no limits")).to_be_visible()
    same((limits()["concurrencyLimit"], limits()["rateLimit"]), (None, None))
