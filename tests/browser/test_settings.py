"""The Start and Settings screens of the web UI: the demo, backups, the address, and read-only mode."""

import json
import os
import urllib.error

import pytest
from playwright.sync_api import expect

from browser.waits import expect_focus_within
from kit.assertions import same
from kit.page import expect_connected
from kit.ports import reserve_port


@pytest.fixture
def broker_options():
    """Keeps the port when a reset or a restore restarts the broker."""
    return {"port": reserve_port()}


def run_task(page, task, path=None):
    """Confirms a task's dialog, and returns the file that its report names."""
    page.at(f"settings.{task}").click()
    if path is not None:
        expect_focus_within(page.page, f"settings.{task}.dialog")
        page.at(f"settings.{task}.path").fill(path)
    page.at(f"settings.{task}.dialog.confirm").click()
    expect(page.at(f"settings.{task}.dialog")).to_have_count(0)
    named = page.at("settings.startAfresh.done" if task == "startAfresh" else "settings.backup.done").locator("code").inner_text()
    assert os.path.isfile(named), f"{named} does not exist"
    return named


def count_jobs(page):
    with page.broker.connect() as wire:
        return wire.call("Count", queue="q")["count"]


def logged_adds(broker):
    return [(row["idText"], row["decision"]) for row in reversed(broker.rpc({"type": "adds", "limit": 10})["rows"])]


def expect_demo_result(page):
    expect(page.at("start.add")).to_contain_text(["Created", "Deduplicated"])
    expect(page.at("start.outcome")).to_contain_text("2 adds, 1 job")


def test_demo(page):
    """the demo's result is in view at 960x600, and one click each starts and removes the sample application"""
    page.page.set_viewport_size({"width": 960, "height": 600})
    page.show("start")
    expect_demo_result(page)
    for part in (*page.at("start.add").all(), page.at("start.outcome"), page.at("start.test")):
        expect(part).to_be_in_viewport(ratio=1)
    same(logged_adds(page.broker), [])
    page.at("start.test").click()
    page.page.get_by_role("link", name="Open the key").click()
    expect(page.page.locator("[data-drawer]")).to_contain_text("Stuck")
    page.at("demo.remove").click()
    expect(page.at("demo.bar")).to_have_count(0)
    same(logged_adds(page.broker), [])
    page.show("start")
    expect(page.at("start.snippet")).to_contain_text(f"host: '127.0.0.1', port: {page.broker.port}")


def test_export(page):
    """Export saves the add log"""
    page.add("exported")
    page.show("settings")
    page.at("settings.export").click()
    with page.page.expect_download() as download:
        page.at("settings.export.ndjson").click()
    with open(download.value.path(), encoding="utf-8") as file:
        same(json.loads(file.readline())["queue"], "exported")


def test_backup_and_restore(page):
    """after a backup and a reset, both the backup and the replaced database can be restored, also by a quoted path"""
    page.add("q")
    page.show("settings")
    expect_connected(page.page)
    backup = run_task(page, "backUp")
    page.add("q")
    replaced = run_task(page, "startAfresh")
    same(count_jobs(page), 0)
    run_task(page, "restore", f' "{backup}" ')
    same(count_jobs(page), 1)
    run_task(page, "restore", replaced)
    same(count_jobs(page), 2)


def test_refusals(page):
    """Cancel changes nothing, and a backup over an existing file is refused in its dialog"""
    page.add("q")
    page.show("settings")
    expect_connected(page.page)
    for task in ("backUp", "restore", "import", "startAfresh"):
        page.at(f"settings.{task}").click()
        page.at(f"settings.{task}.dialog.cancel").click()
        expect(page.at(f"settings.{task}.dialog")).to_have_count(0)
    page.at("settings.backUp").click()
    page.at("settings.backUp.path").fill(os.path.join(page.broker.data, "onceover.db"))
    page.at("settings.backUp.path").press("Enter")
    expect(page.at("settings.backUp.dialog.error")).to_contain_text("No backup was created")
    page.at("settings.backUp.dialog.cancel").click()
    same(count_jobs(page), 1)


def test_read_only_switch(page):
    """the read-only switch hides the commands that change data, and can be turned off again"""
    page.show("settings")
    expect(page.at("settings.startAfresh")).to_be_visible()
    page.at("settings.readOnly").click()
    expect(page.at("settings.startAfresh")).to_have_count(0)
    page.at("settings.readOnly").click()
    expect(page.at("settings.startAfresh")).to_be_visible()
    expect(page.at("settings.readOnly")).not_to_be_checked()


def test_address(page):
    """a public address needs a token, and a new port takes effect"""
    port = reserve_port()
    page.show("settings")
    expect_connected(page.page)
    page.at("settings.address.open").click()
    expect_focus_within(page.page, "settings.address.dialog")
    page.at("settings.host").fill("0.0.0.0")
    page.at("settings.address.dialog.confirm").click()
    expect(page.at("settings.address.dialog.error")).to_contain_text("Add a token first")
    page.at("settings.host").fill("127.0.0.1")
    page.at("settings.port").fill(str(port))
    page.at("settings.address.dialog.confirm").click()
    expect(page.at("settings.address")).to_have_text(f"127.0.0.1:{port}")


@pytest.mark.parametrize("broker_options", [{"args": ["--read-only"]}], ids=["read-only"])
def test_read_only_broker(page, broker):
    """with --read-only the demo still runs, Settings offers no changes, and the broker refuses them"""
    page.show("start")
    expect(page.at("start.source")).to_contain_text("read-only")
    expect_demo_result(page)
    page.show("settings")
    expect(page.at("settings.export")).to_be_visible()
    expect(page.at("settings.dataFile")).to_be_visible()
    expect(page.at("settings.backUp")).to_have_count(0)
    for change in ({"setting": "backUp", "path": os.path.join(broker.data, "new.db")}, {"setting": "startAfresh"}):
        with pytest.raises(urllib.error.HTTPError) as refusal:
            broker.rpc({"type": "changeSetting", "change": change})
        same(json.load(refusal.value)["code"], "readOnly")


def test_reset_of_another_database(page):
    """a reset is refused if the database was replaced while its dialog was open"""
    page.show("settings")
    expect_connected(page.page)
    page.at("settings.startAfresh").click()
    expect(page.at("settings.startAfresh.dialog")).to_be_visible()
    same(page.broker.rpc({"type": "changeSetting", "change": {"setting": "data", "data": {"kind": "temporary"}}})["ok"], True)
    with page.broker.connect() as wire:
        same(wire.call("PUSH", queue="q", data={})["ok"], True)
    expect(page.at("settings.dataFile")).not_to_contain_text(page.broker.data)
    page.at("settings.startAfresh.dialog.confirm").click()
    expect(page.at("settings.startAfresh.dialog.error")).to_contain_text("Nothing was changed")
    same(count_jobs(page), 1)
