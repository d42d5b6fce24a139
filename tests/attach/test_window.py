"""The window on queues of BullMQ, in Chromium: connecting, stuck keys, their release and its undo, and a server that goes away."""
import contextlib
import json
import os
import sys

from playwright.sync_api import sync_playwright

from attach.servers import HERE, Program, Redis, make
from kit.broker import Broker
from kit.assertions import contains, same, until
from kit.connections import connect
from kit.scenes import CHROMIUM, FLAGS, Stage

with open(os.path.join(HERE, "scenarios.json"), encoding="utf-8") as file:
    SCENARIOS = json.load(file)["scenarios"]
STUCK = {scenario["queue"] for scenario in SCENARIOS if scenario["verdict"] == "stray"}


class Window(Stage):
    """A page that looks at a Redis server."""

    def connect(self, redis, login="", environment=None):
        connect(self, f"redis://{login}127.0.0.1:{redis.port}", environment=environment)
        until("all keys are there", lambda: self.page.get_by_test_id("keys.row").count() == len(SCENARIOS))
        # The banner comes from a separate request, so it can briefly lag behind the list.
        self.see("keys.stuck", keys=str(len(STUCK)))

    def text(self, testid, **attributes):
        return self.at(testid, **attributes).inner_text()

    def queues(self):
        return set(self.page.get_by_test_id("keys.row").evaluate_all("rows => rows.map(row => row.dataset.queue)"))

    def gone(self, testid):
        self.at(testid).wait_for(state="detached")


def test_connects(fresh):
    """one address leads there; the page says where it is, and keeps the password nowhere"""
    window, redis, _ = fresh()
    redis("ACL", "SETUSER", "ada", "on", ">s3cret/word", "~*", "&*", "+@all")
    window.connect(redis, login="ada:s3cret%2Fword@")
    contains(window.text("header.place"), str(redis.port))
    contains(window.text("footer.place"), "Connected to Redis 7")
    same(window.text("header.environment"), "Production")
    same(window.at("header.changes").get_attribute("data-allowed"), "no")
    kept = window.page.evaluate("JSON.stringify(localStorage) + location.href") + json.dumps(window.broker.rpc({"type": "savedConnections"}))
    contains(kept, f"ada@127.0.0.1:{redis.port}")
    assert "s3cret" not in kept + "".join(window.broker.output), kept


def test_shows_stuck_keys(fresh):
    """the keys that nothing will ever end stand first, with the reason, under a sentence for all of them"""
    window, redis, _ = fresh()
    window.connect(redis)
    same(window.at("keys.stuck").get_attribute("data-keys"), str(len(STUCK)))
    contains(window.text("keys.stuck"), f"{len(STUCK)} stuck keys are blocking new jobs and will never expire")
    window.click("keys.chip.attention")
    until("only they are listed", lambda: window.queues() == STUCK)
    contains(window.text("keys.row", queue="at-stray-owner-lost"), "Job 1 no longer exists", "Never")


def test_releases_and_undoes(fresh):
    """a release does what its preview said, for a real program, and an undo gives the key back"""
    window, redis, program = fresh()
    window.connect(redis)
    window.click("keys.row", queue="at-delayed")
    window.click("keys.release")
    contains(window.text("keys.release.preview"), "stays delayed", "creates a second job")
    contains(window.text("allow.note"), "This connection is read-only")
    window.click("keys.release.confirm")
    window.see("toast.offer")
    same(redis("EXISTS", "bull:at-delayed:de:order-42"), 0)
    window.click("toast.offer")
    until("the key is back", lambda: redis("GET", "bull:at-delayed:de:order-42") == "1")
    same(program.ask("add", "bullmq5", "bull", "at-delayed", key="order-42")["created"], False)


def test_watches_closely(fresh):
    """only where it is no production: who adds, and the data of absorbed adds, until somebody ends it"""
    window, redis, program = fresh()
    window.connect(redis)
    window.click("nav.adds")
    same(window.at("adds.closely.ask").get_attribute("aria-disabled"), "true")
    for testid in ("header.places", "places.manage", "connect.environment.staging", "connect.save", "adds.closely.ask"):
        window.click(testid)
    window.click("adds.closely.dialog.confirm")
    window.see("adds.closely")
    until("the server is watched", lambda: "cmd=monitor" in redis("CLIENT", "LIST"))
    program.ask("send", "bullmq6", "bull", "at-waiting", name="late", data={"order": 4711}, options={"deduplication": {"id": "order-42"}})
    until("its data is there", lambda: '{"order": 4711}' in window.text("adds.row"))
    contains(window.text("adds.row"), "Deduplicated", "127.0.0.1:")
    window.click("adds.row")
    until("the drawer names the job", lambda: "late" in window.text("adds.drawer"))
    window.click("adds.closely.stop")
    until("it has ended", lambda: "cmd=monitor" not in redis("CLIENT", "LIST"))


def test_permission_ends(fresh):
    """write permission belongs to one tab, and ends when the tab reloads or leaves the connection"""
    window, redis, _ = fresh()
    window.connect(redis, environment="development")
    other = window.page.context.new_page()
    for leave in (window.page.reload, lambda: (window.click("header.places"), window.click("places.home"), window.page.go_back())):
        window.click("header.changes")
        window.click("allow.confirm")
        window.see("header.changes", allowed="yes")
        other.goto(window.page.url)
        same(other.get_by_test_id("header.changes").get_attribute("data-allowed"), "no")
        leave()
        window.see("header.changes", allowed="no")
    other.close()


def test_denied_scan(fresh):
    """lists that cannot be read say so, instead of looking empty"""
    window, redis, _ = fresh()
    redis("ACL", "SETUSER", "ada", "on", ">word", "~*", "+@all", "-scan")
    connect(window, f"redis://ada:word@127.0.0.1:{redis.port}")
    for screen, noun in (("keys", "key"), ("queues", "queue"), ("adds", "add")):
        window.click(f"nav.{screen}")
        window.page.get_by_test_id("banner.incomplete").filter(has_text=f"The {noun} list is incomplete").wait_for()
        contains(window.text("banner.incomplete"), "scan")


def test_goes_on(fresh):
    """while the server is away the last rows stay, and the page goes on by itself"""
    window, redis, _ = fresh()
    window.connect(redis)
    saved = redis.saved("")
    redis.stop()
    window.see("banner.away")
    contains(window.text("banner.away"), f"Not connected to 127.0.0.1:{redis.port} since", "Showing the last known state", "connection refused")
    same(window.page.get_by_test_id("keys.row").count(), len(SCENARIOS))
    redis.start()
    redis.restore("", saved)
    window.gone("banner.away")
    window.click("footer.home")
    contains(window.text("header.address"), str(window.broker.port))


def test_releases_many(fresh):
    """all stuck keys are released in two presses, and the next add of a real program makes a job again"""
    window, redis, program = fresh()
    window.connect(redis)
    same(program.ask("add", "bullmq5", "bull", "at-stray-completed", key="order-42")["created"], False)
    window.click("keys.stuck.release")
    window.see("keys.bulk.groups")
    contains(window.text("keys.bulk.dialog"), "This action cannot be undone", "allow changes and release")
    window.click("keys.bulk.dialog.confirm")
    window.gone("keys.stuck")
    same({queue for queue in STUCK if redis("EXISTS", f"bull:{queue}:de:order-42")}, set())
    same(program.ask("add", "bullmq5", "bull", "at-stray-completed", key="order-42")["created"], True)


def main():
    with Redis() as redis, sync_playwright() as playwright:
        make(redis)
        program, saved = Program(redis), redis.saved("")
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=FLAGS)
        opened, verdicts = contextlib.ExitStack(), []

        def fresh():
            """The page before is closed first: it would see the keys go while they are put back."""
            opened.close()
            redis.restore("", saved)
            broker = opened.enter_context(Broker())
            opened.callback(lambda: verdicts.append(broker.judge(0)))
            # Tall and wide enough for the tables to draw every row and column.
            window = Window(browser, broker, (1600, 1200), "dark")
            opened.callback(window.close)
            return window, redis, program

        with opened:
            code = checks.run(fresh)
        browser.close()
        program.end()
        return max([code, *verdicts])


if __name__ == "__main__":
    sys.exit(main())
