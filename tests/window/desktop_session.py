"""A private D-Bus session bus with the services that a test starts on it, and control of native windows."""

import contextlib
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from kit.assertions import PATIENCE_S, until
from window.webdriver import SILENT, Display, end

# Lists no service folders, so the bus never starts a keychain or a portal by itself.
BUS_CONFIG = """<busconfig>
  <type>session</type>
  <listen>unix:dir={folder}</listen>
  <policy context="default"><allow send_destination="*" eavesdrop="true"/><allow eavesdrop="true"/><allow own="*"/></policy>
</busconfig>"""
SECRETS = "org.freedesktop.secrets"
TRAY_HOST = "org.kde.StatusNotifierWatcher"


@contextlib.contextmanager
def running(*command: str, **options: Any) -> Iterator[subprocess.Popen]:
    """Runs a program until the end of the block."""
    process = subprocess.Popen(command, **{**SILENT, **options})
    try:
        yield process
    finally:
        end(process)


@contextlib.contextmanager
def session_bus(folder: str) -> Iterator[str]:
    """Starts a bus, and yields its address."""
    config = Path(folder, "bus.conf")
    config.write_text(BUS_CONFIG.format(folder=folder))
    with running("dbus-daemon", f"--config-file={config}", "--print-address", stdout=subprocess.PIPE, text=True) as bus:
        yield bus.stdout.readline().strip()


def call(service: str, path: str, method: str, *args: str) -> str:
    """Calls a method on the session bus, and returns the reply as text."""
    command = ["dbus-send", "--session", "--print-reply", f"--dest={service}", path, method, *args]
    return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE_S, check=False).stdout


def bus_names() -> list[str]:
    """Returns the names that have an owner."""
    return re.findall(r'string "(.+)"', call("org.freedesktop.DBus", "/", "org.freedesktop.DBus.ListNames"))


@contextlib.contextmanager
def keyring(display: Display, home: str) -> Iterator[None]:
    """Runs GNOME Keyring with a new, unlocked keychain."""
    command = ["gnome-keyring-daemon", "--foreground", "--unlock", "--components=secrets"]
    with running(*command, stdin=subprocess.PIPE, env=display.environment(home)) as daemon:
        daemon.stdin.write(b"login password")
        daemon.stdin.close()
        until("the keyring is on the bus", lambda: SECRETS in bus_names())
        yield
    until("the keyring has left the bus", lambda: SECRETS not in bus_names())


def keyring_entries() -> int:
    """Counts Onceover's entries, locked or not."""
    method = "org.freedesktop.Secret.Service.SearchItems"
    reply = call(SECRETS, "/org/freedesktop/secrets", method, "dict:string:string:service,Onceover")
    assert "array" in reply, "the keyring did not respond"
    return reply.count("object path")


def lock_keyring() -> None:
    """Locks the keychain. Nothing on this bus can show a prompt to unlock it."""
    collection = "array:objpath:/org/freedesktop/secrets/collection/login"
    call(SECRETS, "/org/freedesktop/secrets", "org.freedesktop.Secret.Service.Lock", collection)


@contextlib.contextmanager
def tray_host() -> Iterator[None]:
    """Runs a stand-in for the desktop's tray, which accepts every icon."""
    with running("dbus-test-tool", "echo", "--session", f"--name={TRAY_HOST}"):
        until("the tray is on the bus", lambda: TRAY_HOST in bus_names())
        yield


class TrayIcon:
    """The tray icon of the only running app, as a tray sees it."""

    def __init__(self) -> None:
        [self.service] = [name for name in bus_names() if name.startswith("dev.onceover.desktop")]
        folder, introspect = "/org/ayatana/NotificationItem", "org.freedesktop.DBus.Introspectable.Introspect"
        node = until("the icon exists", lambda: re.search(r'<node name="(\w+)"', call(self.service, folder, introspect)))
        self.path = f"{folder}/{node[1]}"

    def is_visible(self) -> bool:
        """Returns whether the icon asks to be shown."""
        args = ("string:org.kde.StatusNotifierItem", "string:Status")
        return '"Active"' in call(self.service, self.path, "org.freedesktop.DBus.Properties.Get", *args)

    def choose(self, label: str) -> None:
        """Clicks an item of the icon's menu."""
        menu = (self.service, f"{self.path}/Menu")

        def find() -> str | None:
            layout = call(*menu, "com.canonical.dbusmenu.GetLayout", "int32:0", "int32:-1", "array:string:label")
            return next((re.search(r"int32 (\d+)", item)[1] for item in layout.split("struct {") if f'"{label}"' in item), None)

        item = until(f"the menu has {label}", find)
        call(*menu, "com.canonical.dbusmenu.Event", f"int32:{item}", "string:clicked", "variant:int32:0", "uint32:0")


def xdotool(display: Display, *args: str) -> str:
    """Runs xdotool on the virtual display, and returns its output."""
    env = {**os.environ, "DISPLAY": display.name}
    return subprocess.run(["xdotool", *args], env=env, capture_output=True, text=True, timeout=PATIENCE_S, check=False).stdout


def visible_window(display: Display, title: str) -> str:
    """Returns the ID of the visible window with this title, or an empty string."""
    return xdotool(display, "search", "--onlyvisible", "--limit", "1", "--name", f"^{title}$").strip()


def answer_dialog(display: Display, title: str, path: str | None) -> None:
    """Types a path into a native file dialog and confirms it. Cancels the dialog if `path` is None."""
    dialog = until(f"the dialog {title} is open", lambda: visible_window(display, title))
    xdotool(display, "windowfocus", "--sync", dialog)
    if path is not None:
        xdotool(display, "key", "ctrl+l", "ctrl+a", "type", path)

    def confirm() -> bool:
        # GTK ignores Enter until it has looked up the typed path.
        if visible_window(display, title):
            xdotool(display, "windowfocus", dialog, "key", "Escape" if path is None else "Return")
        return not visible_window(display, title)

    until(f"the dialog {title} has closed", confirm)
