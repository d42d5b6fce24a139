"""The real window under a virtual display: the program as built, its own broker inside, driven by WebKitWebDriver.

Adds come through a socket, as from any client. A failed check leaves a picture of the window in the target folder.
"""
import json
import os
import re
import socket
import urllib.error
import urllib.request

from kit.broker import Broker
from kit.ports import reserve_port
from kit.assertions import PATIENCE_S, same, until
from window.app import PICTURES, App, at


def test_whole_slice(display, data):
    """an add through a socket is explained in the window, its key released and the add replayed"""
    with App(display, data, reserve_port()) as app:
        wire = app.connect()
        until("the window has its title", lambda: "Onceover" in app.window.title())
        # Without a worker, an alert appears above the release button after 30 s, possibly while the driver aims at it.
        wire.call("RegisterWorker", name="mailer", queues=["emails"])
        app.show("adds")
        first = app.add("emails", "order-1")
        same(app.add("emails", "order-1", {"n": 2}), first)
        app.window.click(at("adds.row", key="order-1", decision="existing.key"))
        app.window.expect_text(at("adds.why"), "Deduplicated", first[-6:], "order-1", "held the key")
        owner = {"queue": "emails", "deduplicationId": "order-1"}

        app.show("keys", "queue:emails")
        app.window.click(at("keys.row", key="order-1"))
        app.window.click(at("keys.release"))
        app.window.expect_text(at("keys.release.preview"), "next add")
        app.window.click(at("keys.release.confirm"))
        until("the key is free", lambda: wire.call("GetDeduplicationJobId", **owner)["data"]["jobId"] is None)
        same(wire.call("GetState", id=first)["state"], "waiting")

        app.show("adds", "queue:emails")
        app.window.click(at("adds.row", key="order-1", decision="existing.key"))
        app.window.click(at("adds.replay"))
        app.window.click(at("composer.send"))
        until("the replay made a job", lambda: wire.call("Count", queue="emails")["count"] == 2)
        second = wire.call("GetDeduplicationJobId", **owner)["data"]["jobId"]
        same(wire.call("GetJob", id=second)["job"]["data"], {"n": 2})
        until("the replay has its row", lambda: app.window.run("return document.querySelectorAll(arguments[0]).length", at("adds.row")) == 3)
        os.makedirs(PICTURES, exist_ok=True)
        app.window.picture(os.path.join(PICTURES, "adds.png"))


def test_copying_a_payload(display, data):
    """WebKit allows a write to the clipboard only during a click, and the payload arrives later"""
    with App(display, data, reserve_port()) as app:
        app.connect()
        app.add("emails", "order-1", {"to": "ada"})
        app.show("jobs")
        app.window.click(at("jobs.row"))
        app.window.click(at("jobs.data.copy"))
        app.window.expect_text(at("toast"), "Copied the payload")
        app.window.run("addEventListener('paste', (event) => (window.pasted = event.clipboardData.getData('text')))")
        app.window.click('input[type="search"], input[type="text"]')
        app.window.press("Control+v")
        same(json.loads(until("the text is pasted", lambda: app.window.run("return window.pasted"))), {"to": "ada"})


def test_remote_connection(display, data):
    """a remote Onceover is saved, refuses changes until they are allowed, and its changes are in the activity log"""
    with Broker(env={"AUTH_TOKENS": "t0ken"}) as remote, remote.connect() as wire:
        wire.call("Auth", token="t0ken")
        wire.call("PUSH", queue="orders", data={})
        link = f"{remote.url}/#token={remote.token}"
        with App(display, data, reserve_port()) as app:
            window = app.window
            window.click(at("header.places"))
            window.click(at("places.other"))
            window.fill(at("connect.address"), link)
            window.fill(at("connect.name"), "Billing")
            window.click(at("connect.test"))
            window.expect_text(at("connect.success"), "Onceover, 1 queue")
            os.makedirs(PICTURES, exist_ok=True)
            window.picture(os.path.join(PICTURES, "connections.png"))
            window.click(at("connect.look"))
            window.find(at("header.changes", allowed="no"))
            window.expect_text(at("header.place"), "Billing", exact=True)
            window.expect_text(at("header.environment"), "Production", exact=True)

            def open_pause_dialog():
                window.click(at("nav.queues"))
                window.click(f'{at("queues.row", queue="orders")} {at("queues.actions")}')
                window.click(at("queues.pause"))

            open_pause_dialog()
            window.expect_text(at("allow.note"), "read-only")
            window.click(at("queues.pause.dialog.cancel"))
            refused = window.start("rpc", {"type": "pauseQueue", "queue": "orders", "at": f"{remote.url}/"})()
            same((refused["error"]["code"], wire.call("IsPaused", queue="orders")["paused"]), ("lookingOnly", False))
            window.click(at("header.changes", allowed="no"))
            window.click(at("allow.confirm"))
            window.find(at("header.changes", allowed="yes"))
            open_pause_dialog()
            window.click(at("queues.pause.dialog.confirm"))
            until("the queue is paused", lambda: wire.call("IsPaused", queue="orders")["paused"])
            window.click(at("header.alerts"))
            window.click(at("alerts.tab.activity"))
            window.expect_text(at("activity.row", action="pause", outcome="done"), "orders", "Billing")
            window.find(at("activity.row", action="pause", outcome="readOnly"))
            window.picture(os.path.join(PICTURES, "activity.png"))
        # After a restart, a link on the command line opens the saved connection, read-only again.
        with App(display, data, reserve_port(), link) as app:
            app.window.find(at("header.changes", allowed="no"))
            app.window.expect_text(at("header.place"), "Billing", exact=True)


def test_rows_come_by_themselves(display, data):
    """each add has its row in the window without anything being pressed"""
    with App(display, data, reserve_port()) as app:
        app.connect()
        app.show("adds")
        for number in range(5):
            app.add("coming", f"next-{number}")
            app.window.find(f'[data-testid="adds.row"][data-key="next-{number}"]')


def test_second_start_keeps_everything(display, data):
    """closed and opened again, the window shows the same keys"""
    with App(display, data, reserve_port()) as app:
        app.connect()
        id_ = app.add("kept", "k")
    with App(display, data, reserve_port()) as app:
        app.connect()
        app.show("keys", "queue:kept")
        app.window.find(at("keys.row", key="k", owner=id_))


def test_http_interface(display, data):
    """the address in Settings takes an add from any program; the settings close it and open it again"""
    with App(display, data, reserve_port(), ui_port=reserve_port()) as app:
        app.connect()
        app.show("settings")
        url = app.window.text(at("settings.http"))

        def add():
            body = json.dumps({"data": 1, "deduplication": {"id": "by-http", "ttl": 60000}}).encode()
            request = urllib.request.Request(f"{url}/queues/http/jobs", body, {"Content-Type": "application/json"})
            try:
                with urllib.request.urlopen(request, timeout=PATIENCE_S) as answer:
                    return json.load(answer)["decision"]["code"]
            except (urllib.error.URLError, ConnectionError):
                return None

        same([add(), add()], ["created", "existing.key"])
        app.window.click(at("settings.http.on"))
        until("it is closed", lambda: add() is None)
        app.window.find(at("settings.http.closed"))
        app.window.click(at("settings.http.on"))
        app.window.find(at("settings.http"))
        url = app.window.text(at("settings.http"))
        same(add(), "existing.key")


def test_port_taken(display, data):
    """when the port is taken the window opens, says so, and offers another one that works"""
    # The app offers a nearby port, which no other test uses if this one is reserved.
    with socket.create_server(("127.0.0.1", reserve_port())) as taken:
        port = taken.getsockname()[1]
        with App(display, data, port) as app:
            app.window.click(at("port.use"))
            app.port = until("the broker listens elsewhere", lambda: other_port(app, port))
            assert app.connect().call("Ping")["ok"]


def other_port(app, taken):
    """The port that the window names now, if it is not the taken one."""
    found = [int(text) for text in re.findall(r"(?<!/)127\.0\.0\.1:(\d+)", app.window.run("return document.body.innerText"))]
    return next((port for port in found if port != taken), None)
