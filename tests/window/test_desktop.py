"""The app on a desktop with a session bus: a second start, notifications, the keychain, file dialogs and the tray icon."""
import json
import os
import pathlib
import subprocess
import tempfile
from unittest import mock

import pytest

from window import desktop_session as session
from window.app import App, at, takes_job, waits
from window.desktop_session import running
from kit.broker import Broker, program
from kit.ports import reserve_port
from kit.assertions import PATIENCE_S, contains, same, until
from kit.drafts import draft

NO_DISPLAY = {"DISPLAY": "", "GDK_BACKEND": "x11"}


@pytest.fixture(autouse=True)
def bus(tmp_path_factory, monkeypatch):
    with session.session_bus(tmp_path_factory.mktemp("bus")) as address:
        monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", address)
        yield


def run_to_its_end(display, data, *args, **env):
    command = [program("onceover"), "--data", data, *args]
    return subprocess.run(command, env={**display.environment(data), **env}, capture_output=True, text=True, timeout=PATIENCE_S, check=False)


def test_second_start(display, data):
    """a second start ends, and the first window goes to the address that it was given"""
    with App(display, data, reserve_port()) as app:
        app.show("adds")
        same(run_to_its_end(display, data).returncode, 0)
        same(run_to_its_end(display, data, f"bunqueue://127.0.0.1:{app.port}").returncode, 0)
        app.window.find(at("header.changes", allowed="no"))


def test_hands_over_first(display, data):
    """a second start ends before it touches the display, whose threads an exit can crash"""
    with App(display, data, reserve_port()) as app:
        app.show("adds")
        same(run_to_its_end(display, data, **NO_DISPLAY).returncode, 0)


def test_without_a_display(display, data):
    """a start without a display names the program that needs none, and makes no data"""
    folder = os.path.join(data, "unseen")
    refused = run_to_its_end(display, folder, **NO_DISPLAY)
    same((refused.returncode, os.path.exists(folder)), (1, False))
    contains(refused.stderr, "DISPLAY", "onceoverd")


def test_other_data(display, data):
    """other data get a window of their own"""
    with App(display, data, reserve_port()) as first, App(display, os.path.join(data, "other"), reserve_port()) as second:
        same([app.connect().call("Ping")["ok"] for app in (first, second)], [True, True])


def test_ephemeral(display, data):
    """ephemeral apps run side by side, and leave no file of their own"""
    home = pathlib.Path(data, "ephemeral")
    home.mkdir()
    command = [os.path.abspath(program("onceover")), "--ephemeral", "--json"]
    options = {"stdout": subprocess.PIPE, "cwd": home, "env": display.environment(str(home))}
    with running(*command, **options) as first, running(*command, **options) as second:
        ports = {json.loads(app.stdout.readline())["port"] for app in (first, second)}
        same(len(ports), 2)
        for app in (first, second):
            app.terminate()
            same(app.wait(PATIENCE_S), 0)
    # System libraries may write caches for fonts and graphics.
    same([path for path in home.rglob("*") if any(word in path.name for word in ("onceover", "memory", "settings.json"))], [])


def test_without_a_bus(display, data):
    """a second start that finds no bus is refused by the data file"""
    with App(display, data, reserve_port()) as app:
        app.connect()
        second = run_to_its_end(display, data, DBUS_SESSION_BUS_ADDRESS=f"unix:path={data}/no-bus")
        same(second.returncode, 4)
        contains(second.stderr, "already running")


def test_notification(display, data):
    """an alert becomes a desktop notification"""
    log = pathlib.Path(data, "bus.log")
    calls = "interface=org.freedesktop.Notifications,member=Notify"
    with log.open("w") as out, running("dbus-monitor", "--session", calls, stdout=out), App(display, data, reserve_port()) as app:
        until("the bus is watched", lambda: "NameLost" in log.read_text())
        wire = app.connect()
        for _ in range(5):
            job = wire.call("PUSH", queue="search", data={}, maxAttempts=1)["id"]
            token = wire.call("PULL", queue="search", owner="worker")["token"]
            same(wire.call("FAIL", id=job, token=token, error="timeout")["ok"], True)
        until("the call's last argument has come", lambda: "int32 -1" in log.read_text())
    contains(log.read_text(), 'string "Onceover"', 'string "Queue search: 5 jobs failed permanently')


def test_keychain(display, data):
    """a password is stored on request, used only by the window and for its own server, and deleted with its connection"""
    token, folder = "s3cret-token", os.path.join(data, "keychain")
    with Broker(env={"AUTH_TOKENS": token}) as remote, tempfile.TemporaryDirectory() as home, App(display, folder, reserve_port()) as app:
        url = f"bunqueue://127.0.0.1:{remote.port}"

        def rpc(kind, **fields):
            reply = app.window.invoke("rpc", {"type": kind, **fields})
            assert token not in json.dumps(reply), reply
            return reply

        def save(address=url, **fields):
            return rpc("saveConnection", draft=draft(address, **{"useKeychain": True, **fields}))

        def open_error():
            return app.window.start("rpc", {"type": "openPlace", "address": url})()["error"]

        app.show("adds")
        contains(rpc("keychainStatus")["reason"], "No system keychain")
        first = save(password=token)
        contains(first["warning"], "password was not saved", "No system keychain")
        id_ = first["connection"]["id"]
        with session.keyring(display, home):
            same(rpc("keychainStatus"), {"supported": True, "available": True, "reason": None})
            same((save(id=id_, password=token)["connection"]["inKeychain"], session.keyring_entries()), (True, 1))
            file = pathlib.Path(folder, "connections.json")
            assert token not in file.read_text()
            same(rpc("testConnection", draft=draft(url, id=id_))["problem"], None)
            # The same broker under another name would accept the token.
            moved = url.replace("127.0.0.1", "localhost")
            contains(rpc("testConnection", draft=draft(moved, id=id_))["problem"]["message"], "requires a token")
            contents = file.read_text()
            file.write_text(contents.replace(url, moved))
            contains(rpc("testConnection", draft=draft(moved, id=id_))["problem"]["message"], "requires a token")
            file.write_text(contents)
            web_ui = Broker(data=folder)
            web_ui.url, web_ui.token = rpc("settings")["pageLink"].split("/#token=")
            contains(web_ui.rpc({"type": "testConnection", "draft": draft(url, id=id_)})["problem"]["message"], "requires a token")
            contains(save(moved, id=id_)["warning"], "stored password was removed")
            same(session.keyring_entries(), 0)

            save(id=id_, password=token)
            same(rpc("openPlace", address=url)["address"], url)
            same((save(id=id_, useKeychain=False)["connection"]["inKeychain"], session.keyring_entries()), (False, 0))
            same((save(id=id_)["connection"]["inKeychain"], session.keyring_entries()), (True, 1))
            same((rpc("deleteConnection", id=id_)["warning"], session.keyring_entries()), (None, 0))

            save(password=token)
            session.lock_keyring()
            contains(rpc("keychainStatus")["reason"], "locked")
            error = open_error()
            same(error["code"], "password")
            contains(error["message"], "stored password", "locked")
            same(rpc("openPlace", address=url, password=token)["address"], url)


def test_dialogs_and_tray(display, data):
    """native dialogs choose files or are canceled, and the tray icon shows the hidden window and quits cleanly"""
    with session.tray_host(), tempfile.TemporaryDirectory() as folder:
        with App(display, folder, reserve_port()) as app:
            app.connect()
            app.show("adds")

            def choose(kind, answer):
                outcome = app.window.start("shell", {"type": kind, "title": "Choose", "name": "a.csv", "start": folder})
                session.answer_dialog(display, "Choose", answer)
                return outcome()["reply"]["path"]

            path = os.path.join(folder, "export.csv")
            write = {"type": "save", "name": "a.csv", "text": "seq", "first": True, "last": True, "path": path}
            same(choose("chooseSavePath", None), None)
            contains(app.window.start("shell", write)()["error"], "not chosen")
            same(choose("chooseSavePath", path), path)
            same((app.window.invoke("shell", write)["saved"], pathlib.Path(path).read_text()), (path, "seq"))
            same(choose("chooseFile", path), path)
            app.show("settings")
            app.window.click(at("settings.backUp"))
            backup = pathlib.Path(folder, "my backup.db")
            session.answer_dialog(display, "Back up the database", str(backup))
            app.window.expect_text(at("settings.backup.done"), backup.name)
            same(backup.read_bytes()[:15], b"SQLite format 3")

            same(app.window.invoke("shell", {"type": "closing"})["hasTray"], True)
            icon = session.TrayIcon()
            # The job's lock expires after 30s, and the dialogs can take longer on a busy machine.
            job = takes_job(app.wire)
            for label, is_shown in (("Show Onceover", True), ("Quit", False)):
                app.window.invoke("shell", {"type": "leave", "keep": True})
                until("the icon replaces the window", lambda: icon.is_visible() and not session.visible_window(display, "Onceover"))
                icon.choose(label)
                if is_shown:
                    until("the window replaces the icon", lambda: session.visible_window(display, "Onceover") and not icon.is_visible())
            until("the app has exited", lambda: icon.service not in session.bus_names())
        waits(folder, job)


def test_without_a_tray(display, data):
    """without a tray or its library, the broker keeps running when the window is hidden, and a second start shows it"""
    with tempfile.TemporaryDirectory() as libraries:
        for name in ("libayatana-appindicator3.so", "libappindicator3.so"):
            for suffix in ("", ".1"):
                pathlib.Path(libraries, name + suffix).touch()
        with mock.patch.dict(os.environ, LD_LIBRARY_PATH=libraries), App(display, data, reserve_port()) as app:
            app.show("adds")
            same(app.window.invoke("shell", {"type": "closing"})["hasTray"], False)
            with session.tray_host():
                reply = app.window.invoke("shell", {"type": "closing"})
            same((reply["hasTray"], reply["canKeep"]), (False, True))
            app.window.invoke("shell", {"type": "leave", "keep": True})
            until("the window is hidden", lambda: not session.visible_window(display, "Onceover"))
            same(app.connect().call("Ping")["ok"], True)
            same(run_to_its_end(display, data).returncode, 0)
            until("the window is back", lambda: session.visible_window(display, "Onceover"))
