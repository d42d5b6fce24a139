#!/usr/bin/env python3
"""The app on a desktop with a session bus: a second start finds the first, and an alarm becomes a notification."""
import contextlib
import json
import os
import pathlib
import subprocess
import sys
import tempfile

from test_window import App
from kit.broker import free_port, program
from kit.checks import PATIENCE_S, Checks, contains, same, until
from webdriver import SILENT, Display, end

checks = Checks("desktop")
NO_DISPLAY = {"DISPLAY": "", "GDK_BACKEND": "x11"}


@contextlib.contextmanager
def running(*command, **options):
    process = subprocess.Popen(command, **{**SILENT, **options})
    try:
        yield process
    finally:
        end(process)


def run_to_its_end(display, data, *args, **env):
    command = [program("onceover"), "--data", data, *args]
    return subprocess.run(command, env={**display.environment(data), **env}, capture_output=True, text=True, timeout=PATIENCE_S, check=False)


@checks
def second_start(display, data):
    """a second start ends, and the first window goes to the address that it was given"""
    with App(display, data, free_port()) as app:
        app.show("adds")
        same(run_to_its_end(display, data).returncode, 0)
        same(run_to_its_end(display, data, f"bunqueue://127.0.0.1:{app.port}").returncode, 0)
        until("the window looks there", lambda: "read-only" in app.window.says())


@checks
def hands_over_first(display, data):
    """a second start ends before it touches the display, whose threads an exit can crash"""
    with App(display, data, free_port()) as app:
        app.show("adds")
        same(run_to_its_end(display, data, **NO_DISPLAY).returncode, 0)


@checks
def without_a_display(display, data):
    """a start without a display names the program that needs none, and makes no data"""
    folder = os.path.join(data, "unseen")
    refused = run_to_its_end(display, folder, **NO_DISPLAY)
    same((refused.returncode, os.path.exists(folder)), (1, False))
    contains(refused.stderr, "DISPLAY", "onceoverd")


@checks
def other_data(display, data):
    """other data get a window of their own"""
    with App(display, data, free_port()) as first, App(display, os.path.join(data, "other"), free_port()) as second:
        same([app.connect().call("Ping")["ok"] for app in (first, second)], [True, True])


@checks
def ephemeral(display, data):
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


@checks
def without_a_bus(display, data):
    """a second start that finds no bus is refused by the data file"""
    with App(display, data, free_port()) as app:
        app.connect()
        second = run_to_its_end(display, data, DBUS_SESSION_BUS_ADDRESS=f"unix:path={data}/no-bus")
        same(second.returncode, 4)
        contains(second.stderr, "already running")


@checks
def notification(display, data):
    """the desktop is told of an alarm"""
    log = pathlib.Path(data, "bus.log")
    calls = "interface=org.freedesktop.Notifications,member=Notify"
    with log.open("w") as out, running("dbus-monitor", "--session", calls, stdout=out), App(display, data, free_port()) as app:
        until("the bus is watched", lambda: "NameLost" in log.read_text())
        app.connect()
        for _ in range(60):
            app.add("search", "box", delay=3_600_000, dedup={"replace": True})
        until("the call's last argument has come", lambda: "int32 -1" in log.read_text())
    contains(log.read_text(), 'string "Onceover"', 'string "New adds keep postponing 1 job in search')


def main():
    with Display() as display, tempfile.TemporaryDirectory(prefix="onceover-desktop-") as data:
        with running("dbus-daemon", "--session", "--print-address", stdout=subprocess.PIPE, text=True, env=display.environment(data)) as bus:
            os.environ["DBUS_SESSION_BUS_ADDRESS"] = bus.stdout.readline().strip()
            return checks.run(display, data)


if __name__ == "__main__":
    sys.exit(main())
