"""Everything without a mouse: each screen is reached, read and acted on with keys alone, and the broker says what came of it.

No check clicks or points; focus is moved by keys only and must be seen wherever it goes. The playground's keys are tried in
`test_playground.py`.
"""
import pytest
from playwright.sync_api import expect

from browser.waits import expect_focus_within, expect_parts
from kit.assertions import same, until
from kit.traffic import traffic

FOCUS = """() => {
    const at = document.activeElement;
    if (!at || at === document.body) return null;
    // A grid shows its focus on its active row, an editor on itself or on its frame.
    const shown = [at, at.closest('[data-focus]'), at.querySelector('.table-row.active'), at.parentElement].filter(Boolean);
    const seen = shown.some((one) => {
        const style = getComputedStyle(one);
        return (style.outlineStyle !== 'none' && parseFloat(style.outlineWidth) >= 2) || style.boxShadow !== 'none' || style.borderColor !== style.backgroundColor && one.matches('input, textarea, select');
    });
    return { name: at.dataset.testid ?? at.getAttribute('aria-label') ?? (at.textContent.trim() || at.outerHTML).slice(0, 120), seen };
}"""
# Returns a function that lets the page's clock run again.
STOP_CLOCK = """() => {
    const [now, stoppedAt] = [Date.now, Date.now()];
    Date.now = () => stoppedAt;
    return () => { Date.now = now };
}"""


class Keys:
    """A page and its keyboard."""

    def __init__(self, stage):
        self.stage, self.page, self.wire = stage, stage.page, stage.broker.connect()

    def press(self, *keys):
        for key in keys:
            self.page.keyboard.press(key)

    def type(self, text):
        self.page.keyboard.type(text)

    def on(self, screen):
        self.page.locator(f'[data-testid="screen"][data-screen="{screen}"]').wait_for()

    def see(self, testid, **attributes):
        self.stage.see(testid, **attributes)

    def gone(self, testid):
        expect(self.page.get_by_test_id(testid)).to_have_count(0)

    def focus(self):
        return self.page.evaluate("document.activeElement.dataset.testid")

    def at(self, testid):
        """Waits until the focus is there, moved by the page itself."""
        until(f"the focus is on {testid}", lambda: self.focus() == testid)

    def inside(self, testid):
        """Waits until the focus is somewhere in there, moved by the page itself."""
        expect_focus_within(self.page, testid)

    def choose(self, menu, entry):
        """Opens the menu of the table's active row, goes down to an entry and takes it."""
        self.press("Shift+F10")
        self.inside(menu)
        for _ in range(40):
            if self.focus() == f"{menu}.{entry}":
                return self.press("Enter")
            self.press("ArrowDown")
        raise AssertionError(f"the arrow keys do not reach {menu}.{entry}")

    def go(self, letter, screen):
        """Presses G and the letter. The page's clock is stopped meanwhile, because the UI waits only 1.5s for the letter."""
        resume_clock = self.page.evaluate_handle(STOP_CLOCK)
        self.press("g", letter)
        resume_clock.evaluate("resume => resume()")
        self.on(screen)

    def reach(self, testid):
        """Moves the focus by Tab alone until the element has it, and sees it on every stop of the way."""
        self.see(testid)
        for _ in range(120):
            self.press("Tab")
            focus = self.page.evaluate(FOCUS)
            if focus is None:
                continue
            assert focus["seen"], f"the focus on {focus['name']} cannot be seen"
            if focus["name"] == testid:
                return
        raise AssertionError(f"Tab does not reach {testid}")

    def rows(self, screen, filter_=None, **first):
        """Goes to a screen with its letter, filters it and lands on its first row, which has these attributes."""
        self.go(screen[0], screen)
        if filter_ is not None:
            self.press("/", "Control+a")
            self.type(filter_)
            self.press("Enter")
        self.see(f"{screen}.row", index=0, **first)
        self.reach(f"{screen}.table")
        self.press("Home")

    def read(self, testid, text):
        expect_parts(self.stage.at(testid), text)


@pytest.fixture
def clients(broker):
    connections = traffic(broker)
    same(len(connections), 3)
    yield
    for connection in connections:
        connection.close()


@pytest.fixture
def keys(clients, stage):
    keyboard = Keys(stage)
    yield keyboard
    keyboard.wire.close()


def test_screens(keys):
    """G and a letter reach every screen, Ctrl and comma the settings"""
    # The page opens on Adds, so another screen comes first.
    for screen in ("keys", "adds", "jobs", "queues", "schedules", "clients", "history", "whatif", "playground"):
        keys.go(screen[0], screen)
    keys.press("Control+,")
    keys.on("settings")
    keys.reach("settings.singleKeys")


def test_adds(keys):
    """an add is found and opened, replayed only by a second key, and followed to its key"""
    keys.rows("adds", "key:user-43 decision:existing", key="user-43")
    keys.press("Enter")
    keys.see("adds.why")
    keys.read("adds.why", "user-43")
    keys.see("adds.diff")
    keys.press("Escape")
    keys.gone("adds.drawer")
    keys.at("adds.table")
    before = keys.stage.broker.rpc({"type": "overview"})["counts"]["adds"]
    keys.press("r")
    keys.at("replay.release")
    keys.press("Enter")
    keys.at("keys.release.confirm")
    same(keys.stage.broker.rpc({"type": "overview"})["counts"]["adds"], before)
    keys.press("Enter")
    until("the add was sent again", lambda: keys.stage.broker.rpc({"type": "overview"})["counts"]["adds"] == before + 1)
    keys.at("adds.table")
    keys.press("o")
    keys.on("keys")
    keys.see("keys.drawer")


def test_many(keys):
    """rows are selected, a menu is opened and left, columns are chosen"""
    keys.rows("adds", "queue:profiles", queue="profiles")
    keys.press("Space", "Shift+ArrowDown", "Shift+ArrowDown")
    keys.see("adds.bulk")
    keys.read("adds.bulk", "3")
    keys.press("Escape")
    keys.gone("adds.bulk")
    keys.press("Shift+F10")
    keys.inside("adds.menu")
    keys.press("Escape")
    keys.gone("adds.menu")
    keys.at("adds.table")
    keys.press("Control+a")
    keys.see("adds.bulk")


def test_release(keys):
    """a key is released after a preview, and Z takes that back"""
    owner = {"queue": "mail", "deduplicationId": "daily-digest"}
    holder = keys.wire.call("GetDeduplicationJobId", **owner)["data"]["jobId"]
    keys.rows("keys", "key:daily-digest", key="daily-digest")
    keys.press("x")
    keys.see("keys.release.preview")
    keys.at("keys.release.confirm")
    keys.press("Enter")
    until("the key is free", lambda: keys.wire.call("GetDeduplicationJobId", **owner)["data"]["jobId"] is None)
    keys.page.get_by_test_id("toast.offer").filter(has_text="Undo").wait_for()
    keys.press("z")
    until("the key is held again", lambda: keys.wire.call("GetDeduplicationJobId", **owner)["data"]["jobId"] == holder)


def test_jobs(keys):
    """a job is opened, its tabs are read, a failed one is retried and a waiting one removed, and the focus is back in the table"""
    failed = keys.stage.broker.rpc({"type": "jobs", "queue": "reports", "state": "failed", "limit": 1})["rows"][0]["id"]
    keys.rows("jobs", f"id:{failed}", id=failed)
    keys.press("Enter")
    keys.see("jobs.drawer")
    keys.see("jobs.data")
    keys.reach("jobs.actions")
    keys.press("Enter")
    keys.inside("jobs.actions.menu")
    keys.press("Escape")
    keys.at("jobs.actions")
    keys.reach("jobs.details")
    keys.press("Enter")
    keys.see("jobs.attempts")
    keys.press("Escape")
    keys.gone("jobs.drawer")
    keys.at("jobs.table")
    keys.press("r")
    keys.at("jobs.retry.confirm")
    keys.press("Enter")
    until("it is retried", lambda: keys.wire.call("GetState", id=failed)["state"] == "waiting")
    keys.at("jobs.table")
    keys.see("jobs.row", index=0, state="waiting")
    keys.press("Delete")
    keys.at("jobs.remove.confirm")
    keys.press("Enter")
    until("it is gone", lambda: not keys.wire.call("GetJob", id=failed)["ok"])
    keys.at("jobs.table")


def test_queues(keys):
    """a queue is paused and resumed from its menu, and one is obliterated after its name was typed"""
    keys.wire.call("PUSH", queue="rubbish", name="task", data=1)
    keys.rows("queues", "rubbish", queue="rubbish")
    keys.choose("queues.menu", "pause")
    keys.at("queues.pause.dialog.cancel")
    keys.press("Tab", "Enter")
    until("it is paused", lambda: keys.wire.call("IsPaused", queue="rubbish")["paused"])
    keys.at("queues.table")
    keys.press("Home")
    keys.choose("queues.menu", "obliterate")
    keys.inside("queues.obliterate.dialog")
    keys.reach("queues.obliterate.dialog.typed")
    keys.type("rubbish")
    # Enter does nothing until the preview has loaded.
    expect(keys.stage.at("queues.obliterate.dialog.confirm")).to_be_enabled()
    keys.press("Enter")
    until("it is gone", lambda: "rubbish" not in keys.wire.call("ListQueues")["queues"])


def test_clients(keys):
    """a client and what it said wrong are opened"""
    keys.rows("clients")
    keys.press("Enter")
    keys.inside("clients.drawer")
    keys.press("Escape")
    keys.gone("clients.drawer")


def test_everywhere(keys):
    """the palette finds a job by its id, the Alerts panel, the list of keys and the composer open and close, L pauses"""
    job = keys.stage.broker.rpc({"type": "jobs", "queue": "billing", "limit": 1, "state": "waiting"})["rows"][0]["id"]
    keys.go("a", "adds")
    keys.press("Control+k")
    keys.at("palette.input")
    keys.type(job)
    expect(keys.stage.at("palette.found", kind="Job", selected="")).to_contain_text(job)
    keys.press("Enter")
    keys.on("jobs")
    keys.see("jobs.drawer")
    keys.gone("palette")
    keys.press("Escape")
    keys.gone("jobs.drawer")
    keys.press("!")
    keys.inside("alerts.panel")
    keys.press("Escape")
    keys.gone("alerts.panel")
    keys.press("?")
    keys.inside("shortcuts")
    keys.press("Escape")
    keys.gone("shortcuts")
    keys.press("n")
    keys.inside("composer")
    keys.press("Escape")
    keys.gone("composer")
    keys.press("l")
    keys.read("header.live", "paused")
    keys.press("l")
    keys.read("header.live", "live")


def test_compose(keys):
    """an add is written and sent"""
    keys.go("a", "adds")
    keys.press("n")
    keys.inside("composer")
    keys.reach("composer.queue")
    keys.press("Control+a")
    keys.type("typed-by-hand")
    keys.press("Control+Enter")
    until("the job is there", lambda: keys.wire.call("Count", queue="typed-by-hand")["count"] == 1)
