"""In Chromium: typed numbers keep their meaning, and the key drawer's buttons stay where the user aims."""
import re

import pytest
from playwright.sync_api import expect

from browser.waits import expect_focus_within, expect_parts
from kit.assertions import same


@pytest.fixture
def wire(broker):
    with broker.connect() as connection:
        yield connection


def add(wire, key, number):
    wire.call("PUSH", queue="mail", data={"n": number}, uniqueKey=key, dedup={"ttl": 600_000})


def test_durations(stage, wire):
    """600,000 is ten minutes and is shown as such; an ambiguous duration is rejected with its cause"""
    add(wire, "any", 1)
    stage.go("queues")
    stage.at("queues.row").click(button="right")
    stage.click("queues.menu.settings")
    expect_focus_within(stage.page, "queues.settings.dialog")
    stage.at("queues.settings.deadAgeMs").fill("1,500s")
    expect_parts(stage.at("queues.settings.dialog"), "thousands or decimals")
    expect(stage.at("queues.settings.dialog.confirm")).to_have_attribute("aria-disabled", "true")
    stage.at("queues.settings.deadAgeMs").fill("600,000")
    expect(stage.at("queues.settings.deadAgeMs.parsed")).to_have_text("= 10m")
    stage.click("queues.settings.dialog.confirm")
    stage.see("toast")
    same(wire.call("GetDlqConfig", queue="mail")["config"]["maxAge"], 600_000)


def test_filters(broker, wire):
    """a thousands separator in a filter does not split the number"""
    add(wire, "any", 1)
    totals = [broker.rpc({"type": "adds", "filter": text, "limit": 1})["total"] > 0 for text in ("size:>1,000", "size:<1,000")]
    same(totals, [False, True])


def test_alert_during_click(stage, wire):
    """an alert that arrives between pointer down and up does not take the click away"""
    add(wire, "pressed", 1)
    stage.go("keys?open=mail/pressed")
    expect(stage.at("keys.release")).to_be_enabled()
    stage.at("keys.release").hover()
    stage.page.mouse.down()
    add(wire, "pressed", 2)
    expect(stage.at("keys.collapsed")).to_have_text(re.compile(r"^\s*1"))
    stage.page.mouse.up()
    stage.see("keys.release.preview")
    stage.see("keys.attention")
