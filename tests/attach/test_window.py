"""The window on queues of BullMQ, in Chromium: connecting, stuck keys, their release and its undo, and a server that goes away."""
import json
import os

import pytest
from playwright.sync_api import expect

from attach.servers import HERE, Redis, make
from kit.assertions import contains, same, until
from kit.connections import connect
from kit.scenes import Stage

with open(os.path.join(HERE, "scenarios.json"), encoding="utf-8") as file:
    SCENARIOS = json.load(file)["scenarios"]
STUCK = {scenario["queue"] for scenario in SCENARIOS if scenario["verdict"] == "stray"}


class Window(Stage):
    """A page that looks at a Redis server."""

    def connect(self, redis, login="", environment=None):
        connect(self, f"redis://{login}127.0.0.1:{redis.port}", environment=environment)
        expect(self.at("keys.row")).to_have_count(len(SCENARIOS))
        # The banner comes from a separate request, so it can briefly lag behind the list.
        self.see("keys.stuck", keys=str(len(STUCK)))

    def shows(self, testid, *parts, **attributes):
        for part in parts:
            expect(self.at(testid, **attributes)).to_contain_text(part, ignore_case=True, use_inner_text=True)

    def queues(self):
        return set(self.page.get_by_test_id("keys.row").evaluate_all("rows => rows.map(row => row.dataset.queue)"))

    def gone(self, testid):
        self.at(testid).wait_for(state="detached")


@pytest.fixture(scope="module")
def scenario_data():
    with Redis() as server:
        make(server)
        return server.saved("")


@pytest.fixture
def window(redis, scenario_data, broker, browser):
    redis.restore("", scenario_data)
    # Tall and wide enough for the tables to draw every row and column.
    return Window(browser, broker, (1600, 1200), "dark")


def test_connects(window, redis):
    """one address leads there; the page says where it is, and keeps the password nowhere"""
    redis("ACL", "SETUSER", "ada", "on", ">s3cret/word", "~*", "&*", "+@all")
    window.connect(redis, login="ada:s3cret%2Fword@")
    window.shows("header.place", str(redis.port))
    window.shows("footer.place", "Connected to Redis 7")
    expect(window.at("header.environment")).to_have_text("Production")
    expect(window.at("header.changes")).to_have_attribute("data-allowed", "no")
    kept = window.page.evaluate("JSON.stringify(localStorage) + location.href") + json.dumps(window.broker.rpc({"type": "savedConnections"}))
    contains(kept, f"ada@127.0.0.1:{redis.port}")
    assert "s3cret" not in kept + "".join(window.broker.output), kept


def test_shows_stuck_keys(window, redis):
    """the keys that nothing will ever end stand first, with the reason, under a sentence for all of them"""
    window.connect(redis)
    expect(window.at("keys.stuck")).to_have_attribute("data-keys", str(len(STUCK)))
    window.shows("keys.stuck", f"{len(STUCK)} stuck keys are blocking new jobs and will never expire")
    window.click("keys.chip.attention")
    until("only they are listed", lambda: window.queues() == STUCK)
    window.shows("keys.row", "Job 1 no longer exists", "Never", queue="at-stray-owner-lost")


def test_releases_and_undoes(window, redis, bullmq):
    """a release does what its preview said, for a real program, and an undo gives the key back"""
    window.connect(redis)
    window.click("keys.row", queue="at-delayed")
    window.click("keys.release")
    window.shows("keys.release.preview", "stays delayed", "creates a second job")
    window.shows("allow.note", "This connection is read-only")
    window.click("keys.release.confirm")
    # The pointer keeps the toast open.
    window.at("toast.offer").hover()
    same(redis("EXISTS", "bull:at-delayed:de:order-42"), 0)
    window.click("toast.offer")
    until("the key is back", lambda: redis("GET", "bull:at-delayed:de:order-42") == "1")
    same(bullmq.ask("add", "bullmq5", "bull", "at-delayed", key="order-42")["created"], False)


def test_watches_closely(window, redis, bullmq):
    """only where it is no production: who adds, and the data of absorbed adds, until somebody ends it"""
    window.connect(redis)
    window.click("nav.adds")
    window.see("adds.row")
    expect(window.at("adds.closely.ask")).to_have_count(0)
    for testid in ("header.places", "places.manage", "connect.environment.staging", "connect.save", "adds.closely.ask"):
        window.click(testid)
    window.click("adds.closely.dialog.confirm")
    window.see("adds.closely")
    until("the server is watched", lambda: "cmd=monitor" in redis("CLIENT", "LIST"))
    bullmq.ask("send", "bullmq6", "bull", "at-waiting", name="late", data={"order": 4711}, options={"deduplication": {"id": "order-42"}})
    # The newest add is at the top.
    newest = window.at("adds.row").first
    for part in ('{"order": 4711}', "Deduplicated", "late"):
        expect(newest).to_contain_text(part, use_inner_text=True)
    newest.click()
    window.click("adds.details")
    window.shows("adds.drawer", "127.0.0.1:")
    window.click("adds.closely.stop")
    until("it has ended", lambda: "cmd=monitor" not in redis("CLIENT", "LIST"))


def test_permission_ends(window, redis):
    """write permission belongs to one tab, and ends when the tab reloads or leaves the connection"""
    window.connect(redis, environment="development")
    other = window.page.context.new_page()

    def visit_local_broker():
        window.click("header.places")
        window.click("places.home")
        window.see("header.address")
        window.page.go_back()

    for leave in (window.page.reload, visit_local_broker):
        window.click("header.changes")
        window.click("allow.confirm")
        window.see("header.changes", allowed="yes")
        # Going to the current URL would not load the page again.
        other.goto("about:blank")
        other.goto(window.page.url)
        expect(other.get_by_test_id("footer.place")).to_contain_text("Connected to Redis")
        expect(other.get_by_test_id("header.changes")).to_have_attribute("data-allowed", "no")
        leave()
        window.see("header.changes", allowed="no")
    other.close()


def test_denied_scan(window, redis):
    """lists that cannot be read say so, instead of looking empty"""
    redis("ACL", "SETUSER", "ada", "on", ">word", "~*", "+@all", "-scan")
    connect(window, f"redis://ada:word@127.0.0.1:{redis.port}")
    for screen, noun in (("keys", "key"), ("queues", "queue"), ("adds", "add")):
        window.click(f"nav.{screen}")
        banner = window.at("banner.incomplete").filter(has_text=f"The {noun} list is incomplete")
        expect(banner).to_contain_text("scan", ignore_case=True)


def test_goes_on(window, redis):
    """while the server is away the last rows stay, and the page goes on by itself"""
    window.connect(redis)
    saved = redis.saved("")
    redis.stop()
    window.see("banner.away")
    window.shows("banner.away", f"Not connected to 127.0.0.1:{redis.port} since", "Showing the last known state", "connection refused")
    expect(window.at("keys.row")).to_have_count(len(SCENARIOS))
    redis.start()
    redis.restore("", saved)
    window.gone("banner.away")
    window.click("footer.home")
    window.shows("header.address", str(window.broker.port))


def test_releases_many(window, redis, bullmq):
    """all stuck keys are released in two presses, and the next add of a real program makes a job again"""
    window.connect(redis)
    same(bullmq.ask("add", "bullmq5", "bull", "at-stray-completed", key="order-42")["created"], False)
    window.click("keys.stuck.release")
    window.see("keys.bulk.groups")
    window.shows("keys.bulk.dialog", "The keys cannot be restored", "allow changes and release")
    window.click("keys.bulk.dialog.confirm")
    window.gone("keys.stuck")
    same({queue for queue in STUCK if redis("EXISTS", f"bull:{queue}:de:order-42")}, set())
    same(bullmq.ask("add", "bullmq5", "bull", "at-stray-completed", key="order-42")["created"], True)
