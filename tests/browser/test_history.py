"""The past of a broker whose clock the test sets: curves, what hurt, a job's life, flows, alarms."""
import collections
import contextlib
import math
import os
import random
import re
import sqlite3
import time

import pytest
from playwright.sync_api import expect

from kit.assertions import contains, same, until
from kit.clock import Clock
from kit.night import check_alerts
from kit.scenes import Stage
from kit.webhook_receiver import Receiver

PERIODS = ["hour", "day", "week", "month"]
COUNTS = ["created", "absorbed", "replaced", "rejected", "completed", "failed"]
KINDS = {"existing": "absorbed"}
DAY_S = 86_400


@pytest.fixture
def clock(tmp_path):
    return Clock(tmp_path)


class World:
    """A broker with a client, at so many seconds from now."""

    def __init__(self, clock, browser=None, ahead=0):
        self.clock, self.browser, self.ahead, self.broker = clock, browser, ahead, clock.broker(ahead)

    def __enter__(self):
        self.call = self.broker.start().connect().call
        return self

    def __exit__(self, *_):
        self.broker.remove()

    def restart(self, end):
        end()
        self.call = self.broker.start().connect().call

    def jump(self, seconds):
        self.ahead += seconds
        self.clock.set(self.ahead)
        until("the broker has the new time", lambda: abs(self.call("Ping")["data"]["time"] / 1000 - time.time() - self.ahead) < 5)

    def add(self, queue="q", **options):
        return self.call("PUSH", **{"queue": queue, "name": "send", "data": {}, "maxAttempts": 1, **options}).get("id")

    def work(self, queue="q", error=None, seconds=0, owner="w"):
        """Runs the next job, and returns its record."""
        taken = self.call("PULL", queue=queue, owner=owner, lockTtl=3_600_000)
        self.jump(seconds)
        same(self.call("FAIL" if error else "ACK", id=taken["job"]["id"], token=taken["token"], error=error)["ok"], True)
        return self.call("GetJob", id=taken["job"]["id"])["job"]

    def history(self, period, queue=None):
        return self.broker.rpc({"type": "history", "period": period, "queue": queue})

    def page(self, route):
        stage = Stage(self.browser, self.broker, (1280, 800), "dark")
        stage.go(route)
        return stage

    def stored(self, question):
        with contextlib.closing(sqlite3.connect(os.path.join(self.broker.data, "onceover.db"))) as file:
            return file.execute(question).fetchall()


def compare(point, step, adds, jobs):
    """A point says what the records of its time say."""
    adds = [add["decision"].split(".")[0] for add in adds if 0 <= add["at"] - point["at"] < step]
    jobs = [job for job in jobs if 0 <= job["timeline"][-1]["timestamp"] - point["at"] < step]
    counted = collections.Counter([KINDS.get(add, add) for add in adds] + [job["state"] for job in jobs])
    same([point[name] for name in COUNTS], [counted[name] for name in COUNTS])
    times = {"waited": [job["startedAt"] - job["runAt"] for job in jobs], "ran": [job["timeline"][-1]["timestamp"] - job["startedAt"] for job in jobs]}
    for name, all_ in times.items():
        for suffix, percent in (("Median", 50), ("P95", 95)):
            exact = sorted(all_)[math.ceil(len(all_) * percent / 100) - 1] if all_ else None
            assert point[name + suffix] == exact or abs(point[name + suffix] - exact) <= exact / 16, (name, point, exact)


def test_curves_equal_counts(clock):
    """each point of each curve equals a count of the same adds and jobs, over restarts, a clock that jumps, and midnight in Nepal"""
    dice, jobs = random.Random(1), []
    # Midnight is at 18:15 UTC there.
    world = World(clock, ahead=(17 * 3600 + 45 * 60 - int(time.time())) % DAY_S)
    world.broker.env["TZ"] = "Asia/Kathmandu"
    with world:
        for round_ in range(24):
            queue = dice.choice("ab")
            for _ in range(dice.randrange(1, 9)):
                world.add(queue, uniqueKey=f"key-{dice.randrange(4)}", dedup={"replace": dice.random() < 0.3})
            world.add(queue, priority="high")
            jobs.append(world.work(queue, error=dice.choice([None, None, "no"]), seconds=dice.randrange(20, 400)))
            if round_ % 10 == 9:
                world.restart(world.broker.stop)
        adds = world.call("ListAdds", limit=1_000)["data"]["adds"]
        for period in PERIODS:
            for queue in (None, "a", "b"):
                view = world.history(period, queue)
                its = [[row for row in rows if queue in (None, row["queue"])] for rows in (adds, jobs)]
                for point in view["before"] + view["points"]:
                    compare(point, view["stepMs"], *its)
                compare(view["total"], view["stepMs"] * len(view["points"]), *its)
                same(view["queues"], ["a", "b"])
        assert all(world.history("day")["total"][name] for name in COUNTS), "a kind did not come up"


def test_clock_put_right(clock):
    """what was counted while the clock was three days ahead is of today afterwards, and outlives a kill; so does the longest wait"""
    with World(clock, ahead=3 * DAY_S) as world:
        due = world.call("GetJob", id=world.add())["job"]["runAt"]
        world.jump(600)
        view = world.history("hour")
        assert 595_000 <= view["total"]["oldestWait"] <= view["now"] - due, view["total"]
        world.add()
        world.jump(-3 * DAY_S)
        world.add()
        same([world.history(period)["total"]["created"] for period in PERIODS], [3] * 4)
        world.jump(120)
        until("it is written", lambda: world.stored("SELECT sum(created) FROM history WHERE queue = ''") == [(12,)])
        world.restart(world.broker.kill)
        same([world.history(period)["total"]["created"] for period in PERIODS], [3] * 4)


def test_drag_and_hotspots(clock, browser):
    """a drag over a curve leads to the adds and jobs of that time; errors, names and keys lead to their rows"""
    with World(clock, browser) as world:
        for error in ('no user 17, "sorry"', 'no user 4711, "sorry"', "disk full\nat write"):
            world.add(name="mail")
            world.work(error=error)
        world.jump(11 * 3600)
        for _ in range(5):
            world.add(name="report", uniqueKey="daily")
        world.work(seconds=900)
        stage = world.page("history?period=day")
        expect(stage.at("history.created")).to_have_text("4")
        for ranking, parts in {"slow": ["report"], "key": ["daily", "4"], "error": ["no user", "mail", "2 failed"]}.items():
            for part in parts:
                expect(stage.at(f"history.{ranking}").first).to_contain_text(part)
        stage.at("history.error").filter(has_text="no user").get_by_role("button").click()
        expect(stage.page.get_by_test_id("jobs.row")).to_have_count(2)
        stage.page.go_back()
        expect(stage.at("history.created")).to_have_text("4")
        stage.see("history.key")
        plot = stage.at("history.queueDepth").get_by_test_id("history.plot")
        width = plot.bounding_box()["width"]
        plot.drag_to(plot, source_position={"x": width * 0.7, "y": 9}, target_position={"x": 1, "y": 9})
        stage.see("history.chosen")
        stage.settle()
        expect(stage.at("history.error")).to_have_count(2)
        expect(stage.at("history.key")).to_have_count(0)
        stage.click("history.show.ended")
        expect(stage.page.get_by_test_id("jobs.row")).to_have_count(3)
        stage.page.go_back()
        stage.see("history.error")
        stage.settle()
        plot.focus()
        stage.press("End", *["Shift+ArrowLeft"] * 5)
        expect(stage.at("history.tooltip")).to_contain_text("Waiting jobs")
        stage.click("history.showAdds")
        expect(stage.at("adds.row").first).to_contain_text("daily")
        expect(stage.at("adds.table")).not_to_contain_text("mail")


def test_first_visit(clock, browser):
    """a job of the demo in 0.5.0 raises no alert, but a real job in its queue does; the charts start with the data"""
    with World(clock, browser) as world:
        stage = world.page("start")
        stage.see("start.outcome")
        world.broker.rpc({"type": "sendAdd", "queue": "test", "name": "welcome", "dataText": "{}", "tags": ["onceover-demo"]})

        def alerts_after_minutes():
            for _ in range(4):
                check_alerts(world.broker)
                world.jump(59)
            return [alert["text"].partition(".")[0] for alert in check_alerts(world.broker)["active"]]

        same(alerts_after_minutes(), [])
        stage.go("history")
        expect(stage.at("history.depth")).to_contain_text("peak 1")
        plot = stage.at("history.queueDepth").get_by_test_id("history.plot")
        plot.press("Home")
        expect(plot).to_have_attribute("aria-valuenow", "0")
        expect(plot).to_have_attribute("aria-valuetext", re.compile(r"Created \d"))
        world.add("test")
        same(alerts_after_minutes(), ["No workers, with 1 job to run"])


def test_failing_again(clock):
    """jobs that are retried and fail again are counted once"""
    with World(clock) as world:
        check_alerts(world.broker)
        jobs = [world.add() for _ in range(6)]
        for _ in range(2):
            for _ in jobs:
                world.work(error="no", seconds=1)
            # A background search that began before the last failure can answer the first check.
            check_alerts(world.broker)
            [alert] = check_alerts(world.broker)["active"]
            contains(alert["text"], "6 jobs failed permanently")
            same(world.call("RetryDlq", queue="q")["count"], 6)


def test_life(clock, browser):
    """a job's life has each wait, attempt and pause with its reason and worker, also after a restart"""
    with World(clock, browser) as world:
        id_ = world.add(delay=60_000, maxAttempts=3, backoff={"type": "fixed", "delay": 600_000})
        world.jump(100)
        # Real time passes during a run too, and hours are shown without seconds.
        world.work(error="no route", seconds=3601, owner="first")
        world.jump(900)
        world.work(seconds=7201, owner="second")
        world.restart(world.broker.stop)
        pieces = ["Delayed", "Waited for a worker", "Failed: no route Run 1, 1h, worker first", "Backoff before attempt 2", "Waited for a worker", "Completed Run 2, 2h, worker second"]
        expect(world.page(f"jobs?open={id_}").page.get_by_test_id("timeline.event")).to_contain_text(pieces)
        spans = world.broker.rpc({"type": "job", "id": id_})["life"]
        same([span["from"] for span in spans[1:]], [span["to"] for span in spans[:-1]])


def test_flow(clock, browser):
    """from any of 1,000 children the tree says in a few rows why its root does not run"""
    def job(id_, parent, children):
        above = {"__parentId": parent, "__parentQueue": "q"} if parent else {}
        below = {"childrenIds": children, "dependsOn": children} if children else {}
        data = {**above, **({"__childrenIds": children} if children else {})}
        return {"id": id_, "queue": "q", "input": {"name": id_.split("-")[0], "data": data, "maxAttempts": 1, "parentId": parent, **below}}

    with World(clock, browser) as world:
        pages = [f"page-{number}" for number in range(1_000)]
        jobs = [*(job(page, "book", []) for page in pages), job("book", "shelf", pages), job("shelf", None, ["book"])]
        same(world.call("PUSHF", jobs=jobs).get("error"), None)
        failed = [world.work(error="no ink" if number == 20 else None) for number in range(21)][-1]["id"]
        stage = world.page("jobs?open=page-777&tab=Flow")
        whys = ["Waiting for 1 of 1 job. This job will not run until the failed job page is retried.", "Waiting for 980 of 1,000 jobs.", "no ink"]
        expect(stage.page.get_by_test_id("jobs.flow.why")).to_contain_text(whys)
        rows = stage.page.get_by_test_id("jobs.flow.job")
        expect(rows).to_have_count(9)
        for index, id_ in {0: "shelf", 1: "book", 2: failed, 8: "page-777"}.items():
            expect(rows.nth(index)).to_have_attribute("data-id", id_)
        expect(stage.at("jobs.flow.more")).to_have_text("More: 973 waiting, 20 completed")
        stage.click("jobs.flow.more")
        expect(rows).to_have_count(109)


def test_last_night(clock, browser):
    """after a restart the next morning, the Alerts panel leads to an outage's band, its queue depth and its jobs"""
    with World(clock, browser) as world:
        # An alert's start is known only if a check came before it.
        check_alerts(world.broker)
        world.jump(10)
        for number in range(7):
            world.add("mail", data={"number": number})
        for _ in range(6):
            check_alerts(world.broker)
            world.jump(240)
        same([alert["kind"] for alert in check_alerts(world.broker)["active"]], ["no_worker"])
        for _ in range(7):
            world.work("mail")
        same(check_alerts(world.broker)["active"], [])
        world.broker.stop()
        world.ahead += 9 * 3600
        clock.set(world.ahead)
        world.restart(lambda: None)

        stage = world.page("adds")
        stage.click("header.alerts")
        resolved = stage.at("alerts.resolved", kind="no_worker", queue="mail")
        expect(resolved).to_contain_text(re.compile(r'No workers on queue "mail".*lasted \d+m · peak backlog: 7 jobs', re.S))
        resolved.get_by_test_id("alerts.history").click()
        expect(stage.at("history.bandLabel")).to_contain_text(re.compile(r"No workers.* for \d"))
        expect(stage.at("history.queue")).to_have_attribute("data-value", "mail")
        expect(stage.at("history.period")).to_have_attribute("data-value", "day")
        expect(stage.at("history.depth")).to_have_text("0 now · peak 7")
        stage.settle()
        plot, band = stage.at("history.queueDepth").get_by_test_id("history.plot").bounding_box(), stage.at("history.queueDepth").get_by_test_id("history.band").bounding_box()
        stage.page.mouse.move(band["x"] + band["width"] / 2, band["y"] + 50)
        expect(stage.at("history.tooltip")).to_contain_text(re.compile(r'Waiting jobs\s*7.*No workers on queue "mail"', re.S))
        stage.page.mouse.move(plot["x"] + plot["width"] * 0.85, plot["y"] + 50)
        expect(stage.at("history.tooltip")).to_contain_text(re.compile(r"Waiting jobs\s*No data"))

        canvas = stage.at("history.queueDepth").locator("canvas")
        dark = canvas.evaluate("canvas => canvas.toDataURL()")
        stage.page.emulate_media(color_scheme="light")
        until("the chart has the new theme", lambda: canvas.evaluate("canvas => canvas.toDataURL()") != dark)
        wide = canvas.bounding_box()["width"]
        stage.resize((960, 600))
        until("the chart has the new size", lambda: canvas.bounding_box()["width"] < wide)


def test_alarms(clock, browser):
    """webhooks and the page hear of each cause once, for all its queues; muted queues and alert types stay muted"""
    with World(clock, browser) as world, Receiver() as receiver:
        def told():
            return {body["cause"]: body["queues"] for body in receiver.bodies()}

        world.call("AddWebhook", url=receiver.url(), events=["alarm.raised"])
        world.call("PUSHF", jobs=[{"id": queue, "queue": queue, "input": {"name": "n", "data": {}}} for queue in "ab"])
        for _ in range(60):
            world.add("search", uniqueKey="box", delay=3_600_000, dedup={"replace": True})
        until("the debouncing is noticed", lambda: world.broker.rpc({"type": "keys", "filter": "alert:starving", "limit": 1})["rows"])
        check_alerts(world.broker)
        world.jump(125)
        for _ in range(5):
            world.add()
            world.work(error="no")
        until("all are told", lambda: len(told()) == 3)
        same(told(), {"postponed_jobs": ["search"], "no_worker": ["a", "b"], "failures_rise": ["q"]})
        stage = world.page("adds")
        stage.click("header.alerts")
        unstaffed = stage.page.locator('[data-testid="alerts.active"][data-kind="no_worker"]')
        expect(unstaffed).to_have_count(2)

        def mute(queue, choice):
            stage.at("alerts.active", kind="no_worker", queue=queue).get_by_test_id("alerts.mute").click()
            stage.click(f"alerts.mute.{choice}")

        mute("a", "hour")
        # A toast stays while the pointer is on it.
        stage.at("toast.offer").hover()
        expect(stage.at("alerts.muted", queue="a")).to_contain_text("1 active alert hidden")
        expect(unstaffed).to_have_count(1)
        stage.click("toast.offer")
        expect(unstaffed).to_have_count(2)
        mute("a", "forever")
        mute("b", "type")
        expect(unstaffed).to_have_count(0)
        expect(stage.at("header.alerts")).to_have_attribute("data-count", "2")
        stage.at("alerts.active", kind="failures_rise").get_by_test_id("alerts.fix").click()
        expect(stage.page.get_by_test_id("jobs.row")).to_have_count(5)
        same(len(receiver.calls), 3)
        world.restart(world.broker.kill)
        view = world.broker.rpc({"type": "alerts"})
        same((view["mutedQueues"], [one["cause"] for one in view["mutedCauses"]]), ([{"queue": "a", "until": None}], ["no_worker"]))
