"""In Chromium: typed numbers keep their meaning, and the key drawer's buttons stay where the user aims."""
import os
import sys

from playwright.sync_api import sync_playwright

from kit.broker import Broker
from kit.assertions import contains, same, until
from kit.scenes import CHROMIUM, FLAGS, Stage


def add(wire, key, number):
    wire.call("PUSH", queue="mail", data={"n": number}, uniqueKey=key, dedup={"ttl": 600_000})


def test_durations(stage, wire):
    """600,000 is ten minutes and is shown as such; an ambiguous duration is rejected with its cause"""
    add(wire, "any", 1)
    stage.go("queues")
    stage.at("queues.row").click(button="right")
    stage.click("queues.menu.settings")
    stage.at("queues.settings.deadAgeMs").fill("1,500s")
    contains(stage.at("queues.settings.dialog").inner_text(), "thousands or decimals")
    same(stage.at("queues.settings.dialog.confirm").get_attribute("aria-disabled"), "true")
    stage.at("queues.settings.deadAgeMs").fill("600,000")
    same(stage.at("queues.settings.deadAgeMs.parsed").inner_text(), "= 10m")
    stage.click("queues.settings.dialog.confirm")
    stage.see("toast")
    same(wire.call("GetDlqConfig", queue="mail")["config"]["maxAge"], 600_000)


def test_filters(stage, wire):
    """a thousands separator in a filter does not split the number"""
    add(wire, "any", 1)
    totals = [stage.broker.rpc({"type": "adds", "filter": text, "limit": 1})["total"] > 0 for text in ("size:>1,000", "size:<1,000")]
    same(totals, [False, True])


def test_alert_during_click(stage, wire):
    """an alert that arrives between pointer down and up does not take the click away"""
    add(wire, "pressed", 1)
    stage.go("keys?open=mail/pressed")
    stage.at("keys.release").hover()
    stage.page.mouse.down()
    add(wire, "pressed", 2)
    until("the drawer has the new add", lambda: stage.at("keys.collapsed").inner_text().startswith("1"))
    stage.page.mouse.up()
    stage.see("keys.release.preview")
    stage.see("keys.attention")


def main():
    with Broker() as broker, broker.connect() as wire, sync_playwright() as playwright:
        stage = Stage(playwright.chromium.launch(executable_path=CHROMIUM, args=FLAGS), broker, (1280, 800), "dark")
        return broker.judge(checks.run(stage, wire))


if __name__ == "__main__":
    sys.exit(main())
