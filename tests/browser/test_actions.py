"""Triggers every action that the UI offers, from every entry point, and cancels. The server's data must not change.

The actions are read from the menus, drawers and palette, so a new action is tested without a change to this file.
"""
import re
from pathlib import Path
from urllib.parse import quote

import pytest
from playwright.sync_api import expect

from kit.assertions import same, until
from kit.broker import ROOT
from kit.connections import connect

HOUR = 3_600_000
UI = Path(ROOT, "ui", "src")
# The requests that the server's API defines as changes.
CHANGES = {
    name
    for group in ("QueueAction", "BrokerAction", "ConnectionRequest")
    for name in re.findall(r'"type": "(\w+)"', (UI / "bindings" / f"{group}.ts").read_text())
}
# Polling a connection, and the window's own write permission.
HARMLESS = {"look", "allowChanges"}
MENU_ITEMS = '[role="menuitem"]:not([data-testid*="unavailable"])'
IS_PLAIN_SCREEN = """hash => location.hash === hash && !document.querySelector('.drawer, [data-testid$=".bulk"]')"""
STATES = ("completed", "failed", "active", "delayed")


class Tour:
    """Visits the entry points of one server. `triggered` has the entry point and label of each action so far."""

    def __init__(self, stage, snapshot, address=None):
        self.stage, self.page, self.snapshot, self.is_local = stage, stage.page, snapshot, address is None
        self.prefix = "#/" if self.is_local else f"#/at/{quote(address, safe='')}/"
        self.before, self.sent, self.triggered = snapshot(), set(), set()
        # The palette, the shortcuts and the drawer's menu run the context menu's actions. On a connection, two tests cover them.
        self.is_thorough = self.is_local
        self.page.on("request", lambda request: request.url.endswith("/rpc") and self.sent.add(request.post_data_json["type"]))

    def show(self, route):
        """Opens a screen without a drawer or selection. A reload would end the write permission, which could hide a change."""
        # Most canceled actions leave the screen as it was, and mounting two screens costs more than the action itself.
        if self.page.evaluate(IS_PLAIN_SCREEN, self.prefix + route):
            return
        for step in ("queues" if route == "schedules" else "schedules", route):
            self.page.evaluate("hash => { location.hash = hash }", self.prefix + step)
            self.stage.see("screen", screen=step.split("?")[0])

    def cancel(self, entry, label):
        if label.endswith("…"):
            expect(self.page.locator('.modal-box:focus-within, [aria-label="Payload editor"]'), f"{entry}: {label}").to_be_visible()
        self.stage.settle()
        self.close_popups()
        assert self.sent & CHANGES <= HARMLESS, f"{entry}: {label}"
        self.triggered.add((entry, label))

    def close_popups(self):
        popups = self.page.locator('.popup:is([role="dialog"], [role="menu"])')
        until("the dialog has closed", lambda: popups.count() == 0 or self.stage.press("Escape"))

    def click_each(self, entry, reveal, selector):
        """Clicks each control that `reveal` shows, and returns their shortcuts by label."""
        reveal()
        self.stage.settle()
        found = self.page.locator(selector).evaluate_all("""controls => controls.map(control => [
            control.innerText.split(/[\\n·]/)[0].trim(),
            control.dataset.key ? `[data-key="${control.dataset.key}"]` : `[data-testid="${control.dataset.testid}"]`,
            control.querySelector('kbd')?.innerText,
        ])""")
        is_revealed = True
        for label, identity, _ in found:
            if self.is_covered(entry, label):
                continue
            if not is_revealed:
                reveal()
            self.page.locator(selector).and_(self.page.locator(identity)).filter(has_text=label).first.click()
            self.cancel(entry, label)
            is_revealed = False
        self.close_popups()
        return {label: key for label, _, key in found if key}

    def is_covered(self, entry, label):
        """An action can depend on its row's state, so the context menu repeats everything but links on each row."""
        return (entry, label) in self.triggered and (entry != "context menu" or label.startswith(("Show", "View", "Copy")))

    def activate(self, row):
        """Puts the cursor on a row. If the list is sorted again between finding and focusing its element, that element has another row."""
        active = row.and_(self.page.locator(".active"))
        until("the row is active", lambda: row.focus() or active.count() == 1)

    def visit_row(self, screen, row, query=""):
        stage = self.stage

        def after_focus(*steps):
            def reveal():
                self.show(screen + query)
                self.activate(row)
                for step in steps:
                    step()
            return reveal

        def press(key, opens):
            return lambda: (stage.press(key), stage.see(opens))

        shortcuts = self.click_each("context menu", after_focus(press("Shift+F10", f"{screen}.menu")), MENU_ITEMS)
        if self.is_thorough:
            self.click_each("palette", after_focus(press("Control+k", "palette")), '[data-testid="palette.item"][data-key^="row."]')
            for label, key in shortcuts.items():
                if not self.is_covered("shortcut", label):
                    after_focus()()
                    stage.press(key.lower() if len(key) == 1 else key.replace(" ", "+"))
                    self.cancel("shortcut", label)
        more = f"{screen}.actions"
        if screen in ("queues", "schedules"):
            self.click_each("row menu", after_focus(row.get_by_test_id(more).click), MENU_ITEMS)
            return
        drawer = press("Enter", more)
        areas = '[aria-label="Actions"], [data-testid="keys.fixes"], [data-testid="keys.attention"]'
        self.click_each("drawer", after_focus(drawer), f".drawer :is({areas}) button:not([aria-haspopup])")
        if self.is_thorough:
            self.click_each("drawer menu", after_focus(drawer, stage.settle, stage.at(more).click), MENU_ITEMS)

    def visit_selection(self, screen, query=""):
        def select():
            self.show(screen + query)
            self.stage.focus(screen)
            self.stage.press("Control+a")
            self.stage.see(f"{screen}.bulk")

        self.click_each("selection bar", select, f'[data-testid="{screen}.bulk"] .btn:not(.ghost)')
        self.click_each("selection menu", lambda: (select(), self.stage.press("Shift+F10")), MENU_ITEMS)

    def labels(self, *entries):
        """Returns the labels that were triggered from all of these entry points, as far as this tour visits them."""
        visited = [entry for entry in entries if self.is_thorough or entry not in ("palette", "shortcut", "drawer menu")]
        return set.intersection(*({label for entry, label in self.triggered if entry == wanted} for wanted in visited))


def local_tour(stage):
    wire = stage.broker.connect()

    def add(queue, **fields):
        return wire.call("PUSH", queue=queue, name="task", data={"n": 1}, maxAttempts=1, **fields)["id"]

    for state in STATES:
        wire.call("SetStallConfig", queue=state, config={"enabled": False})
        for fields in ({"uniqueKey": state, "dedup": {"ttl": HOUR}}, {"jobId": f"id-{state}"}):
            job = add(state, delay=HOUR if state == "delayed" else 0, **fields)
            if state == "delayed":
                continue
            worker = stage.broker.connect()
            token = worker.call("PULL", queue=state, owner="worker", lockTtl=HOUR, detach=True)["token"]
            if state == "active":
                # A job whose lock was renewed on another connection stays active when its worker disconnects.
                wire.call("JobHeartbeat", id=job, token=token, duration=HOUR)
            else:
                worker.call("ACK" if state == "completed" else "FAIL", id=job, token=token)
            worker.close()
    for _ in range(2):
        add("paused", uniqueKey="waiting", dedup={"ttl": HOUR})
    wire.call("Pause", queue="paused")
    wire.call("Cron", name="nightly", queue="paused", data={}, repeatEvery=24 * HOUR)
    for queue, is_dry_run in (("paused", True), ("delayed", False)):
        stage.broker.rpc({"type": "useRule", "queue": queue, "mark": is_dry_run, "rule": {"ttlMs": HOUR, "extend": False, "replace": False}})
    wire.close()
    fields = {
        "jobs": ("id", "state"), "keys": ("key", "ownerId", "ttlMs"), "queues": ("name", "paused", "rule"), "adds": ("seq",), "schedules": ("name",),
    }

    def snapshot():
        rows = {name: stage.broker.rpc({"type": name, "limit": 100})["rows"] for name in fields}
        return {name: sorted(str([row[field] for field in fields[name]]) for row in rows[name]) for name in fields}

    return Tour(stage, snapshot)


def bullmq_tour(stage, redis, bullmq):
    def call(action, queue, **fields):
        return bullmq.ask(action, "bullmq5", "bull", queue, **fields)

    for state in STATES:
        for options in ({"deduplication": {"id": state, "ttl": HOUR}}, {"jobId": f"id-{state}"}):
            job = call("send", state, options={"delay": HOUR if state == "delayed" else 0, **options})
            if state != "delayed":
                call("take", state)
            if state in ("completed", "failed"):
                call("complete" if state == "completed" else "fail", state, id=job)
    for _ in range(2):
        call("send", "paused", options={"deduplication": {"id": "waiting"}})
    # A job ID is listed once it has blocked an add.
    call("send", "failed", options={"jobId": "id-failed"})
    call("pause", "paused")
    call("schedule", "reports", id="nightly", repeat={"every": 24 * HOUR})
    connect(stage, redis.url, environment="development")
    stage.click("header.changes")
    stage.click("allow.confirm")
    stage.settle()
    # Redis counts every write.
    return Tour(stage, lambda: re.search(r"rdb_changes_since_last_save:(\d+)", redis("INFO", "persistence"))[1], redis.url)


@pytest.fixture(params=["local", "bullmq"])
def tour(request, stage):
    started = local_tour(stage) if request.param == "local" else bullmq_tour(stage, *map(request.getfixturevalue, ("redis", "bullmq")))
    yield started
    same(started.snapshot(), started.before)


EVERYWHERE = ("context menu", "palette", "shortcut")


def test_jobs(tour):
    for state in STATES:
        tour.visit_row("jobs", tour.stage.at("jobs.row", key=state, state=state))
    tour.visit_selection("jobs")
    tour.click_each("toolbar", lambda: (tour.show("jobs?state=failed"), tour.stage.see("jobs.retryAll")), '[data-testid="jobs.retryAll"]')
    assert {"Retry job…", "Run now…"} <= tour.labels(*EVERYWHERE, "drawer")
    assert "Requeue job…" in tour.labels("context menu", "drawer")
    same(len(tour.labels("selection bar", "selection menu")), 3)


def test_keys(tour):
    tour.visit_row("keys", tour.stage.at("keys.row", key="completed"))
    assert not any(label.startswith("Retry") for _, label in tour.triggered)
    for key in ("failed", "active", "waiting"):
        tour.visit_row("keys", tour.stage.at("keys.row", key=key))
    tour.visit_selection("keys")
    assert "Release key…" in tour.labels(*EVERYWHERE, "drawer")
    assert "Retry job…" in tour.labels("context menu", "palette")
    assert "Resume queue…" in tour.labels("drawer")


def test_job_ids(tour):
    tour.is_thorough = True
    tour.visit_row("keys", tour.stage.at("keys.row", key="id-delayed" if tour.is_local else "id-failed"), "?chip=jobIds")
    tour.visit_selection("keys", "?chip=jobIds")
    assert "Remove job…" in tour.labels(*EVERYWHERE)


def test_adds(tour):
    tour.visit_row("adds", tour.stage.at("adds.row", key="waiting", decision="existing.key"))
    tour.visit_row("adds", tour.stage.at("adds.row", queue="completed").first)
    assert "Replay…" in tour.labels("drawer")
    assert "Release key…" in tour.labels("context menu", "palette", "drawer menu")


def test_queues(tour):
    for queue in ("paused", "completed"):
        tour.visit_row("queues", tour.stage.at("queues.row", queue=queue))
        tour.click_each("queue bar", lambda queue=queue: (tour.show(f"jobs?queue={queue}"), tour.stage.click("queues.actions")), MENU_ITEMS)
    assert {"Pause queue…", "Resume queue…", "Clean queue…"} <= tour.labels("context menu", "palette", "row menu", "queue bar")


def test_schedules(tour):
    tour.is_thorough = True
    tour.visit_row("schedules", tour.stage.at("schedules.row"))
    same(tour.labels(*EVERYWHERE, "row menu"), {"Run now…", "Delete…"} if tour.is_local else {"Run now…"})


@pytest.mark.parametrize("tour", ["local"], indirect=True)
def test_rules_and_settings(tour):
    stage = tour.stage
    tour.click_each("rules", lambda: (tour.show("whatif"), stage.see("whatif.use")), '[data-testid="whatif.rule"] button, [data-testid="whatif.use"]')
    buttons = '.btn[data-testid^="settings."]:not([aria-haspopup])'
    tour.click_each("settings", lambda: (tour.show("settings"), stage.see("settings.startAfresh")), buttons)
    assert {"Enforce rule…", "Remove…"} <= tour.labels("rules")
    assert {"Delete queues…", "Reset data…", "Restore…"} <= tour.labels("settings")
