"""What the page does, counted: questions, touched nodes, drawn frames, reachable memory. None of it depends on how quick the
machine is, because the test holds the page's clock: timers only run when it lets time pass.

What only a clock can tell (stalls, clicks, shares of the processor) is measured by `make bench-window`.
"""
import os
import time
from pathlib import Path

import pytest
from playwright.sync_api import expect

from budget.viewers import MB, Chromium
from kit.assertions import PATIENCE_S, same, until

HERE = os.path.dirname(os.path.abspath(__file__))
# These tell how long ago something was, in minutes.
WITH_AGES = ["jobs", "queues", "settings"]
SCREENS = ["adds", "keys", "jobs", "queues", "schedules", "clients", "playground", "start", "settings"]
LAST_TO_LOAD = {"playground": "playground.lane", "start": "start.outcome"}


class Counted(Chromium):
    """A page whose clock stands still, but for `pass_time`."""

    def open(self, broker, screen="adds"):
        # At midnight, every time on the page gains a date. So the page is in the time zone where it is noon.
        zone = f"Etc/GMT{time.gmtime().tm_hour - 12:+d}"
        self.context = self.browser.new_context(viewport={"width": 1280, "height": 800}, timezone_id=zone)
        self.context.clock.install()
        self.context.add_init_script(path=Path(HERE, "counter.js"))
        self.page = self.context.new_page()
        self.page.goto(f"{broker.url}/#token={broker.token}")
        self.page.get_by_test_id("screen").wait_for()
        self.cdp = self.context.new_cdp_session(self.page)
        self.cdp.send("Performance.enable")
        self.stop_clock()
        self.run("await counter.hint(0)")
        self.go(screen)

    def stop_clock(self):
        """At a moment that is still to come when the page hears of it, however busy the machine is."""
        self.page.clock.pause_at(time.time() + PATIENCE_S)

    def go(self, screen):
        self.run(f"location.hash = '#/{screen}'")
        self.page.locator(f'[data-testid="screen"][data-screen="{screen.partition("?")[0]}"]').wait_for()
        # Some screens load lazily.
        self.page.get_by_test_id("screen").locator("h1").wait_for()
        if screen in LAST_TO_LOAD:
            self.page.get_by_test_id(LAST_TO_LOAD[screen]).first.wait_for()
        self.pass_time(2_000, 500)

    def pass_time(self, ms, step):
        """Lets the page's time pass. What it asks for has come before the next timer runs."""
        for _ in range(0, ms, step):
            self.page.clock.run_for(step)
            self.run("await counter.settled()")

    def counts(self):
        return self.run("return JSON.parse(JSON.stringify(counter.counts))")

    def look(self):
        """The page is brought to the front: it looks at what has changed at once."""
        self.run("document.dispatchEvent(new Event('visibilitychange')); await counter.settled()")

    def frames(self):
        """Frames for which anything had to be laid out."""
        return next(one["value"] for one in self.cdp.send("Performance.getMetrics")["metrics"] if one["name"] == "LayoutCount")

    def nodes(self):
        return self.cdp.send("Memory.getDOMCounters")["nodes"]

    def newest(self):
        return self.page.locator('[data-testid="adds.row"][data-index="0"]')


@pytest.fixture
def broker(broker):
    # Nobody works here, and an alarm would be something that happens.
    for alarm in broker.rpc({"type": "overview"})["alarms"]:
        broker.rpc({"type": "muteAlarm", "cause": alarm["cause"], "muted": True})
    return broker


@pytest.fixture
def page(broker, browser):
    return Counted(browser)


@pytest.fixture
def idle_broker(broker):
    """A broker with jobs, whose rates are zero."""
    with broker.connect() as client:
        add(client, 500)
    # The rates would otherwise take a minute to decay.
    broker.stop()
    broker.start()
    until("the rates have come to rest", lambda: broker.rpc({"type": "overview"})["staleAt"] is None)
    return broker


def since(before, after):
    """What was counted in between."""
    asked = {name: number - before["asked"].get(name, 0) for name, number in after["asked"].items()}
    return {**{name: after[name] - before[name] for name in after if name != "asked"}, "asked": {name: n for name, n in asked.items() if n}}


def add(client, number):
    """Adds that have nothing in common, so that no row of the list stays what it was."""
    answer = client.call("PUSHB", queue="q", jobs=[{"name": f"task-{n}", "data": {"n": n}} for n in range(number)])
    assert answer["ok"], answer


def test_steps(page, broker):
    """however many hints come, the page looks at what has changed four times a second at most, with two questions"""
    with broker.connect() as client:
        add(client, 200)
        page.open(broker, "adds?group=0")
        before, frames, seconds = page.counts(), page.frames(), 4
        for _ in range(10 * seconds):
            seen = page.counts()["hints"]
            add(client, 5)
            page.run(f"await counter.hint({seen})")
            page.pass_time(100, 100)
        did = since(before, page.counts())
        drawn, looks = page.frames() - frames, 4 * seconds + 1
        print(f"     {drawn} frames, {did}")
        assert did["hints"] >= 10 * seconds
        assert did["asked"].keys() <= {"adds", "overview"} and max(did["asked"].values()) <= looks, did
        assert drawn <= looks + 2, drawn
        page.pass_time(1_000, 250)
        expect(page.newest()).to_have_attribute("data-seq", str(broker.rpc({"type": "adds", "limit": 1})["rows"][0]["seq"]))


def test_rows(page, broker):
    """a list draws the rows that can be seen, and fills them anew instead of making new ones"""
    with broker.connect() as client:
        add(client, 500)
        page.open(broker, "adds?group=0")
        rows = page.page.get_by_test_id("adds.row")
        expect(page.newest()).to_be_visible()
        drawn = rows.count()
        before, rounds = page.counts(), 10
        for _ in range(rounds):
            add(client, 100)
            page.look()
        did = since(before, page.counts())
        print(f"     {drawn} rows, {did}")
        assert 15 <= drawn <= 50, drawn
        same(did["rows"], 0)
        expect(rows).to_have_count(drawn)
        assert did["created"] <= rounds * drawn, did


def test_memory(page, broker):
    """what a page has shown is forgotten: after 6,000 more adds it holds as much memory and as many nodes as before"""
    with broker.connect() as client:
        page.open(broker, "adds?group=0")
        held = []
        for rounds in (20, 60):
            for _ in range(rounds):
                add(client, 100)
                page.look()
            held.append((page.heap_bytes(), page.nodes()))
        (bytes_before, nodes_before), (bytes_after, nodes_after) = held
        grown = (bytes_after - bytes_before) / MB
        print(f"     {grown:.2f} MB more of {bytes_before / MB:.1f}, {nodes_after} nodes after {nodes_before}")
        assert grown <= 1 and nodes_after <= nodes_before + 200


def test_idle(page, idle_broker):
    """where nothing happens the page asks nothing, draws nothing and touches nothing, on any screen"""
    page.open(idle_broker)
    for screen in SCREENS:
        page.go(screen)
        # Only the first minute of an age is told in seconds.
        page.pass_time(60_000, 60_000)
        before = page.counts()
        page.pass_time(600_000, 200_000)
        did = since(before, page.counts())
        # CSS animations follow the real clock. One that never ends is counted.
        page.run("await Promise.allSettled(document.getAnimations().filter((one) => isFinite(one.effect.getComputedTiming().endTime)).map((one) => one.finished))")
        moving = page.run("return document.getAnimations().length")
        print(f"     {screen}: {did['timers']} timers, {did['mutations']} changes")
        assert not did["asked"] and not moving and did["timers"] <= 40, (screen, did, moving)
        assert did["mutations"] == 0 or screen in WITH_AGES, (screen, did)


def sleeps(process):
    """How often the threads of a process have gone to sleep so far."""
    counts = []
    for thread in os.listdir(f"/proc/{process}/task"):
        with open(f"/proc/{process}/task/{thread}/status", encoding="ascii") as file:
            counts += [int(line.split()[1]) for line in file if line.startswith("voluntary_ctxt_switches:")]
    return sum(counts)


def test_asleep(page, idle_broker):
    """with a page open and nothing to do the broker wakes up a few times a second, to look at its clock and its file"""
    page.open(idle_broker, "keys")
    before, began = sleeps(idle_broker.process.pid), time.monotonic()
    time.sleep(5)
    per_s = (sleeps(idle_broker.process.pid) - before) / (time.monotonic() - began)
    print(f"     {per_s:.1f} times a second")
    assert per_s <= 15, per_s
