"""The desktop app under WebDriver, and steps that its tests share."""
import os
import re

from kit.assertions import same, until
from kit.broker import TARGET, Broker, program
from kit.wire import Wire
from window.webdriver import Refused, Window

PICTURES = os.path.join(TARGET, "window")
WINDOW = {"ttl": 600_000}


class App:
    """The desktop app on a data folder, and a client of its broker. A failed test leaves a screenshot in target/window."""

    def __init__(self, display, data, port, *args, ui_port=0):
        self.port = port
        self.window = Window(display, program("onceover"), ["--port", str(port), "--ui-port", str(ui_port), "--data", data, *args])

    def __enter__(self):
        self.window.__enter__()
        self.wire = None
        return self

    def __exit__(self, kind, error, _):
        try:
            if error is not None:
                os.makedirs(PICTURES, exist_ok=True)
                path = os.path.join(PICTURES, re.sub(r"\W+", "-", os.environ["PYTEST_CURRENT_TEST"]) + "failed.png")
                self.window.picture(path)
                print(f"Screenshot: {path}")
        except (OSError, Refused):
            print("Cannot take a screenshot: the window does not respond")
        finally:
            if self.wire is not None:
                self.wire.close()
            self.window.__exit__()

    def connect(self):
        self.wire = until("the broker listens", self._try)
        return self.wire

    def _try(self):
        try:
            return Wire(self.port)
        except OSError:
            return None

    def show(self, screen, query=""):
        self.window.find(at("screen"))
        self.window.run("location.hash = arguments[0]", f"#/{screen}?q={query}")
        self.window.find(f'[data-testid="screen"][data-screen="{screen}"]')

    def add(self, queue, key, data=None, **fields):
        return self.wire.call("PUSH", queue=queue, name="task", data=data or {"n": 1}, **{"uniqueKey": key, "dedup": WINDOW, **fields})["id"]


def at(testid, **attributes):
    return f'[data-testid="{testid}"]' + "".join(f'[data-{name}="{value}"]' for name, value in attributes.items())


def takes_job(wire):
    """Adds a job with only one attempt, pulls it, and returns its ID."""
    id_ = wire.call("PUSH", queue="q", data={}, maxAttempts=1)["id"]
    same(wire.call("PULL", queue="q", owner="worker")["job"]["id"], id_)
    return id_


def waits(data, id_):
    """Asserts that the job is waiting after a restart, and has used no attempt."""
    with Broker(data=data) as broker, broker.connect() as wire:
        job = wire.call("GetJob", id=id_)["job"]
        same((wire.call("GetState", id=id_)["state"], job["attempts"]), ("waiting", 0))
