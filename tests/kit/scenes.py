"""Every screen, drawer, dialog and state of the page with something in it: for pictures, and for checks that hold everywhere.

`traffic.py` fills a broker with made-up but real adds. A scene is a function that brings a fresh page into its state; each begins
with a page of its own, so that no scene depends on another.
"""
import os
from urllib.parse import quote

from .axe import drawn
from .assertions import PATIENCE_S, until
from .connections import show_editor, show_switcher
from .history_scenes import HISTORY_SCENES
from .page import expect_connected
from .programs import find_program
from .traffic import LONG_QUEUE

CHROMIUM = find_program("browser")
# Do not add --in-process-gpu. Its thread calls setenv while other threads call getenv, which can crash Chromium at launch.
FLAGS = [
    "--no-sandbox", "--disable-gpu", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync",
    # Makes text as wide as in the full browser.
    "--font-render-hinting=none",
    # Each test has a new page, which discards optimized code before it has paid for its compilation.
    "--js-flags=--no-opt --no-maglev --no-flush-bytecode --min-semi-space-size=32",
]
SIZES = [(1280, 800), (960, 600)]
THEMES = ["dark", "light"]
# Marks an element whose request has not ended, or has not started yet.
LOADING = '[aria-busy="true"]'


class Stage:
    """A page in one size and theme, and short ways to bring it somewhere."""

    def __init__(self, browser, broker, size, theme):
        self.broker, self.size, self.theme = broker, size, theme
        self.context = browser.new_context(viewport={"width": size[0], "height": size[1]}, color_scheme=theme, reduced_motion="reduce")
        self.context.set_default_timeout(PATIENCE_S * 1000)
        self.page, self.asking = self.context.new_page(), set()
        # The stream of hints has no end.
        self.page.on("request", lambda request: not request.url.endswith("/changes") and self.asking.add(request))
        for end in ("requestfinished", "requestfailed"):
            self.page.on(end, lambda request: self.asking.discard(request))
        self.sign_in()

    def sign_in(self):
        self.page.goto(f"{self.broker.url}/#token={self.broker.token}")
        # The first answer: the token has become a session, which the pages after this one need.
        expect_connected(self.page)

    def close(self):
        self.context.close()

    def resize(self, size):
        """Gives the window another size, and waits until the page has drawn itself in it."""
        if size != self.size:
            self.size = size
            self.page.set_viewport_size({"width": size[0], "height": size[1]})
            drawn(self.page)

    def go(self, route):
        self.page.goto("about:blank")
        # Chromium does not always report the end of a request that a navigation canceled.
        self.asking.clear()
        self.page.goto(f"{self.broker.url}/#/{route}")
        self.page.get_by_test_id("screen").wait_for()

    def at(self, testid, **attributes):
        selector = f'[data-testid="{testid}"]' + "".join(f'[data-{name}="{value}"]' for name, value in attributes.items())
        return self.page.locator(selector)

    def click(self, testid, **attributes):
        self.at(testid, **attributes).click()

    def press(self, *keys):
        for key in keys:
            self.page.keyboard.press(key)

    def see(self, testid, **attributes):
        """Waits until at least one such element is visible."""
        self.at(testid, **attributes).filter(visible=True).first.wait_for()

    def focus(self, screen):
        """Puts the keyboard into the screen's table, on its first row."""
        self.see(f"{screen}.row")
        self.at(f"{screen}.table").press("Home")

    def settle(self):
        """Waits for a frame with no request in flight and no loading indicator.

        This cannot foresee a request that a timer will start, such as a filter's. Wait for that request's result first.
        """
        def has_requests():
            return self.page.evaluate("window.delayedRequests") or self.asking

        def is_idle():
            was_idle = not has_requests()
            # A response can cause further requests. They have started by the time that it is drawn.
            drawn(self.page)
            return was_idle and self.page.locator(LOADING).count() == 0 and not has_requests()

        until("the page has finished loading", is_idle)


def newest(broker, filter_):
    return broker.rpc({"type": "adds", "filter": filter_, "limit": 1})["rows"][0]["seq"]


def job(broker, **query):
    return broker.rpc({"type": "jobs", "limit": 1, **query})["rows"][0]["id"]


def adds_open(stage):
    stage.go(f"adds?open={newest(stage.broker, 'decision:rejected.extend')}")
    stage.see("adds.why")


def adds_compared(stage):
    stage.go(f"adds?open={newest(stage.broker, 'queue:profiles key:user-43 decision:existing')}")
    stage.see("adds.diff")


def adds_selected(stage):
    stage.go("adds")
    stage.focus("adds")
    stage.press("Space", "Shift+ArrowDown", "Shift+ArrowDown")
    stage.see("adds.bulk")


def adds_menu(stage):
    stage.go("adds")
    stage.focus("adds")
    stage.press("Shift+F10")
    stage.see("adds.menu")


def adds_columns(stage):
    stage.go("adds")
    stage.click("adds.more")
    stage.see("adds.more.menu")


def adds_hidden(stage):
    stage.go("adds?q=key:nobody-has-this")
    stage.see("adds.empty")


def adds_mistake(stage):
    stage.go("adds?q=age:soon")
    stage.see("adds.filter.problem")


def keys_release(stage):
    stage.go("keys?open=sync/sync-task")
    stage.click("keys.release")
    stage.see("keys.release.preview")


def keys_window(stage):
    stage.go("keys?open=sync/sync-task")
    stage.click("keys.actions")
    stage.click("keys.window")
    stage.see("keys.window.dialog")


def keys_bulk(stage):
    stage.go("keys")
    stage.focus("keys")
    stage.press("Space", "Shift+ArrowDown", "Shift+ArrowDown")
    stage.click("keys.bulk.release")
    stage.see("keys.bulk.dialog")


def job_drawer(*clicks):
    def scene(stage):
        stage.go(f"jobs?open={job(stage.broker, queue='reports', state='failed')}")
        stage.see("jobs.answer")
        for testid in clicks:
            stage.click(testid)
    return scene


def jobs_actions(item, shown):
    def scene(stage):
        job_drawer()(stage)
        stage.click("jobs.actions")
        stage.click(item)
        stage.see(shown)
    return scene


def jobs_editor(stage):
    stage.go(f"jobs?open={job(stage.broker, queue='billing', state='waiting')}")
    stage.click("jobs.edit")
    stage.see("jobs.editor")


def jobs_bulk(stage):
    stage.go("jobs")
    stage.focus("jobs")
    stage.press("Space", "Shift+ArrowDown", "Shift+ArrowDown")
    stage.click("jobs.bulk.remove")
    stage.see("jobs.bulk.dialog")


def queues_obliterate(stage):
    stage.go("queues")
    stage.focus("queues")
    stage.press("Shift+F10")
    stage.click("queues.menu.obliterate")
    stage.see("queues.obliterate.dialog")


def queues_clean(stage):
    stage.go("queues?q=mail")
    stage.click("queues.actions")
    stage.click("queues.clean")
    stage.see("queues.clean.state.failed")


def queues_dialog(name, queue, field, text):
    """A dialog from a queue's menu, with something in it that cannot be."""
    def scene(stage):
        stage.go(f"queues?q={queue}")
        stage.focus("queues")
        stage.press("Shift+F10")
        stage.click(f"queues.menu.{name}")
        stage.see(f"queues.{name}.dialog")
        stage.at(f"queues.{name}.{field}").fill(text)
    return scene


def schedules_delete(stage):
    stage.go("schedules?q=very-long")
    stage.focus("schedules")
    stage.press("Delete")
    stage.see("schedules.delete.dialog")


def clients_workers(stage):
    """Registers its own worker, because one that sends no heartbeats is soon removed."""
    with stage.broker.connect() as worker:
        worker.call("RegisterWorker", name="billing-1", queues=["billing", LONG_QUEUE], concurrency=4, hostname="localhost", pid=os.getpid())
        stage.go("clients?chip=workers")
        stage.page.get_by_test_id("clients.row").filter(has_text="billing-1").wait_for()
        stage.click("header.live")


def clients_open(stage):
    stage.go("clients")
    stage.at("clients.row").first.click()
    stage.see("clients.drawer")


def composer(stage):
    stage.go("adds")
    stage.see("adds.row")
    stage.press("n")
    stage.see("composer")


def composer_tab(name):
    """A logged add as a draft, on one of the composer's tabs."""
    def scene(stage):
        stage.go("adds?q=key:user-42")
        stage.focus("adds")
        stage.press("r")
        stage.see("composer.ifSent")
        stage.click(f"composer.tab.{name}")
    return scene


def replay_many(stage):
    stage.go("adds?q=key:user-42")
    stage.focus("adds")
    stage.press("Shift+R")
    stage.see("composer.ifSent")
    stage.click("composer.more")


def palette(stage):
    stage.go("adds")
    stage.see("adds.row")
    stage.press("Control+k")
    stage.see("palette.input")


def shortcuts(stage):
    stage.go("adds")
    stage.see("adds.row")
    stage.press("?")
    stage.see("shortcuts")


def toast(stage):
    stage.go("adds")
    stage.focus("adds")
    stage.press("r")
    stage.click("composer.send")
    # A toast stays while the pointer is on it.
    stage.at("toast").hover()


def paused(stage):
    stage.go("adds")
    stage.see("adds.row")
    stage.press("l")


def played(stage):
    """A comparison of systems, with all controls."""
    stage.go("playground?s=replace-without-delay")
    stage.at("playground.title").filter(has_text="replacing a waiting job").wait_for()
    stage.click("playground.edit")
    stage.see("playground.log")


def shared(stage):
    stage.go("playground")
    stage.click("playground.share")
    stage.see("playground.share.image")


def whatif(*clicks, **attributes):
    """The answer for adds without keys, with something pressed in it. Of the groups, the top one is pressed."""
    def scene(stage):
        stage.go("whatif?queue=invoices&rule=" + quote('{"same": ["invoice", "event"], "ttlMs": 600000}'))
        stage.see("whatif.group")
        for testid in clicks:
            stage.at(testid, **attributes).first.click()
        stage.see("whatif.answer")
    return scene


def webhook_form(stage):
    stage.go("settings")
    stage.click("settings.webhooks.open")
    stage.click("webhooks.add")
    stage.at("webhooks.url").fill("ftp://127.0.0.1/")
    stage.click("webhooks.save")
    stage.see("webhooks.problem")


def settings_backup(stage):
    """The backup dialog with an error."""
    stage.go("settings")
    stage.click("settings.backUp")
    stage.at("settings.backUp.path").fill(os.path.join(stage.broker.data, "onceover.db"))
    stage.click("settings.backUp.dialog.confirm")
    stage.see("settings.backUp.dialog.error")


def plain(route, testid):
    def scene(stage):
        stage.go(route)
        stage.see(testid)
    return scene


SCENES = {
    "start": plain("start", "start.outcome"),
    "adds": plain("adds", "adds.row"),
    "adds-open": adds_open,
    "adds-compared": adds_compared,
    "adds-selected": adds_selected,
    "adds-menu": adds_menu,
    "adds-columns": adds_columns,
    "adds-nothing-matches": adds_hidden,
    "adds-filter-mistake": adds_mistake,
    "adds-paused": paused,
    "keys": plain("keys", "keys.row"),
    "keys-open": plain("keys?open=sync/sync-task", "timeline.event"),
    "keys-release": keys_release,
    "keys-window": keys_window,
    "keys-bulk": keys_bulk,
    "keys-job-ids": plain("keys?chip=jobIds", "keys.row"),
    **HISTORY_SCENES,
    "jobs": plain("jobs", "jobs.row"),
    "jobs-failed": plain("jobs?state=failed", "jobs.row"),
    "jobs-open": job_drawer(),
    "jobs-actions": job_drawer("jobs.actions"),
    "jobs-remove": jobs_actions("jobs.remove", "jobs.remove.dialog"),
    "jobs-details": job_drawer("jobs.details"),
    "jobs-logs": job_drawer("jobs.logLines"),
    "jobs-raw": job_drawer("jobs.rawData"),
    "jobs-editor": jobs_editor,
    "jobs-bulk": jobs_bulk,
    "jobs-flow": plain("jobs?open=page-1&tab=Flow", "jobs.flow.why"),
    "history": plain("history", "history.error"),
    "jobs-queue": plain(f"jobs?queue={LONG_QUEUE}", "jobs.queueStrip"),
    "jobs-none": plain("jobs?state=waiting-children&q=key:nobody-has-this", "jobs.empty"),
    "queues": plain("queues", "queues.row"),
    "schedules": plain("schedules", "schedules.row"),
    "schedules-delete": schedules_delete,
    "switcher": show_switcher,
    "connections": show_editor,
    "queues-clean": queues_clean,
    "queues-obliterate": queues_obliterate,
    "queues-limits": queues_dialog("limits", "tenants", "most", "two"),
    "queues-settings": queues_dialog("settings", LONG_QUEUE, "stallIntervalMs", "soon"),
    "clients": plain("clients", "clients.row"),
    "clients-workers": clients_workers,
    "clients-errors": plain("clients?chip=errors", "clients.problem"),
    "clients-open": clients_open,
    "whatif": whatif("whatif.group"),
    "whatif-use": whatif("whatif.use"),
    "whatif-code": whatif("whatif.code"),
    "playground": plain("playground", "playground.explanation"),
    "playground-edit": played,
    "playground-share": shared,
    "settings": plain("settings", "settings.backUp"),
    "settings-backup": settings_backup,
    "settings-webhooks": webhook_form,
    "composer": composer,
    "composer-form": composer_tab("form"),
    "composer-json": composer_tab("json"),
    "composer-code": composer_tab("code"),
    "composer-many": replay_many,
    "palette": palette,
    "shortcuts": shortcuts,
    "toast": toast,
}

# What a broker shows to which nobody has added anything yet.
EMPTY = {
    "empty-start": plain("start", "start.outcome"),
    "empty-adds": plain("adds", "adds.empty"),
    "empty-keys": plain("keys", "keys.empty"),
    "empty-jobs": plain("jobs", "jobs.empty"),
    "empty-queues": plain("queues", "queues.empty"),
    "empty-schedules": plain("schedules", "schedules.empty"),
    "empty-history": plain("history", "history.plot"),
    "empty-whatif": plain("whatif", "whatif.empty"),
    "empty-clients": plain("clients", "clients.empty"),
}
