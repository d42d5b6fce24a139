"""In Chromium: a dialog, popover, palette action or undo changes only the server that it was opened for."""
import urllib.error
from urllib.parse import quote

import pytest
from playwright.sync_api import expect

from kit.assertions import contains, same, until
from kit.connections import connect

KEY = "bull:mail:de:order-1"


class Servers:
    """A local broker and a Redis server that hold the same key, and a page that has been connected to both."""

    def __init__(self, stage, redis, wire):
        self.stage, self.redis, self.wire = stage, redis, wire
        self.remote = f"#/at/{quote(redis.url, safe='')}/"
        redis("HSET", "bull:mail:meta", "version", "bullmq:5.0.0")
        redis("SET", "bull:mail:id", "1")
        redis("SET", KEY, "1")
        wire.call("PUSH", queue="mail", data={}, uniqueKey="order-1", dedup={"ttl": 3_600_000})
        connect(stage, redis.url)

    def open(self, prefix, screen):
        """Loads a screen in a fresh page."""
        self.stage.go(prefix.removeprefix("#/") + screen)

    def switch(self, prefix, screen):
        """Changes the hash without reloading, as the Back button does."""
        self.stage.page.evaluate("hash => { location.hash = hash }", prefix + screen)
        self.stage.see("header.place" if prefix == self.remote else "header.address")

    def local_key(self):
        return self.wire.call("GetDeduplicationJobId", queue="mail", deduplicationId="order-1")["data"]["jobId"]


@pytest.fixture
def both(redis, stage):
    with stage.broker.connect() as wire:
        yield Servers(stage, redis, wire)


def test_settings(both):
    """Settings of a remote connection only links to the local broker's, and the server refuses local requests addressed to it"""
    stage = both.stage
    both.open(both.remote, "settings")
    stage.see("settings.theme.dark")
    stage.see("footer.place")
    stage.see("settings.local")
    expect(stage.at("settings.data.empty")).to_have_count(0)
    for request in ({"type": "changeSetting", "change": {"setting": "empty"}}, {"type": "settings"}, {"type": "obliterateQueue", "queue": "mail"}):
        try:
            stage.broker.rpc({**request, "at": both.redis.url})
        except urllib.error.HTTPError as error:
            contains(error.read().decode(), "refused")
        else:
            raise AssertionError(f"{request} was accepted")
    assert both.local_key()
    stage.click("settings.connection.edit")
    expect(stage.at("connect.address")).to_have_value(both.redis.url)
    stage.press("Escape")
    stage.click("settings.local")
    stage.see("settings.data.empty")


def test_switch_closes(both):
    """a switch in either direction closes what is open, and the page remains usable"""
    stage = both.stage

    def bulk():
        stage.focus("keys")
        stage.press("Space")
        stage.click("keys.bulk.release")
        stage.see("keys.bulk.groups")

    def popover():
        stage.click("keys.row")
        stage.click("keys.release")
        stage.see("keys.release.preview")

    def palette():
        stage.focus("keys")
        stage.press("Control+k")
        stage.see("palette")

    def composer():
        stage.focus("keys")
        stage.press("n")
        stage.see("composer")

    def permission():
        stage.click("header.changes")
        stage.see("allow")

    for start, end, openers in (("#/", both.remote, (bulk, palette, composer)), (both.remote, "#/", (bulk, popover, permission))):
        both.open(start, "keys")
        for opener in openers:
            opener()
            for prefix in (end, start):
                both.switch(prefix, "keys")
                stage.see("keys.row")
                expect(stage.page.locator('[role="dialog"], .popup.ask'), opener.__name__).to_have_count(0)
    stage.click("nav.jobs")
    same((bool(both.local_key()), both.redis("EXISTS", KEY)), (True, 1))


def test_switch_while_confirming(both):
    """a switch between the permission request and the release cancels the release"""
    stage, held, sent = both.stage, [], []
    both.open(both.remote, "keys")
    stage.click("keys.row")
    stage.click("keys.release")
    stage.see("keys.release.preview")

    def hold_permission(route):
        sent.append(route.request.post_data_json["type"])
        return held.append(route) if sent[-1] == "allowChanges" else route.continue_()

    stage.page.route("**/rpc", hold_permission)
    stage.click("keys.release.confirm")
    # Playwright runs route handlers only during a call into the page.
    until("the permission is requested", lambda: stage.page.evaluate("null") or held)
    both.switch("#/", "keys")
    held[0].continue_()
    expect(stage.at("toast")).to_contain_text("Canceled")
    stage.page.unroute("**/rpc")
    same("releaseKey" in sent, False)


def test_undo_keeps_its_server(both):
    """undoing a local release from a remote connection restores the local key, and the toast says so"""
    stage = both.stage
    both.open("#/", "keys")
    stage.click("keys.row")
    stage.click("keys.release")
    stage.see("keys.release.preview")
    stage.click("keys.release.confirm")
    # The pointer keeps the toast open.
    stage.at("toast.offer").hover()
    same(both.local_key(), None)
    both.switch(both.remote, "keys")
    expect(stage.at("toast")).to_contain_text("Local broker")
    stage.click("toast.offer")
    until("the local key is back", both.local_key)
