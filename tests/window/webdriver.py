"""The W3C WebDriver protocol, as far as the window test needs it, spoken to WebKitGTK's own driver.

The driver starts the program and attaches to its web view; nothing else is installed for it. Driver, program and virtual
display live in process groups of their own, which are killed as a whole: a program that outlived its driver would go on
holding files and ports of the test.
"""
import atexit
import base64
import json
import os
import shutil
import signal
import subprocess
import tempfile
import time
import urllib.error
import urllib.request
from pathlib import Path

from kit.assertions import PATIENCE_S, until
from kit.ports import reserve_port
from processes import family, stat

ELEMENT = "element-6066-11e4-a52e-4f735466cecf"
# What the protocol calls keys that write no character.
KEYS = {
    "Escape": "\ue00c", "Enter": "\ue007", "Tab": "\ue004", "Delete": "\ue017", "Home": "\ue011", "End": "\ue010",
    "ArrowUp": "\ue013", "ArrowDown": "\ue015", "ArrowLeft": "\ue012", "ArrowRight": "\ue014",
    "Shift": "\ue008", "Control": "\ue009", "F10": "\ue03a",
}
# The driver's own check reports text with `overflow: hidden` as invisible.
IS_DRAWN = "return arguments[0].offsetWidth > 0 && getComputedStyle(arguments[0]).visibility === 'visible'"
SILENT = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL, "start_new_session": True}


class Refused(Exception):
    """The driver answered with an error; `args[0]` is its short name."""


def end(process):
    """Kills the whole group, once: a number that was waited for may belong to somebody else."""
    if process.returncode is None:
        started = family(process.pid)
        os.killpg(process.pid, signal.SIGKILL)
        process.wait(PATIENCE_S)
        # Until they have exited, the others hold their ports and file locks.
        until("the process group has exited", lambda: all(one[0] == "Z" or int(one[2]) != process.pid for one in map(stat, started) if one))


class Display:
    """A virtual display. Xvfb picks a free number itself and tells it."""

    def __enter__(self):
        reader, writer = os.pipe()
        # Without -noreset, Xvfb restarts when its last client leaves, and drops a client that connects meanwhile.
        command = ["Xvfb", "-displayfd", str(writer), "-screen", "0", "1440x900x24", "-nolisten", "tcp", "-noreset"]
        self.process = subprocess.Popen(command, pass_fds=[writer], **SILENT)
        atexit.register(end, self.process)
        os.close(writer)
        with os.fdopen(reader) as pipe:
            number = pipe.readline().strip()
        assert number, "Xvfb did not start"
        self.name = f":{number}"
        return self

    def __exit__(self, *_):
        end(self.process)

    def environment(self, home):
        """What a program needs to show its window here, with `home` in place of the account's own folders."""
        return {
            **os.environ, "DISPLAY": self.name, "WEBKIT_DISABLE_DMABUF_RENDERER": "1",
            "HOME": home, "XDG_DATA_HOME": home, "XDG_CONFIG_HOME": home, "XDG_CACHE_HOME": home, "XDG_RUNTIME_DIR": home,
        }


class Window:
    """The program's window, from its start to its end."""

    def __init__(self, display, binary, args):
        self.display, self.binary, self.args = display, binary, args

    def __enter__(self):
        self.url = f"http://127.0.0.1:{reserve_port()}"
        self.home = tempfile.mkdtemp(prefix="onceover-window-")
        env = {**self.display.environment(self.home), "TAURI_WEBVIEW_AUTOMATION": "true"}
        log = Path(self.home, "stderr.log")
        with log.open("w") as stderr:
            self.driver = subprocess.Popen(["WebKitWebDriver", f"--port={self.url.rsplit(':', 1)[1]}"], env=env, **SILENT | {"stderr": stderr})
        atexit.register(end, self.driver)
        try:
            self._wait_for_driver()
            options = {"webkitgtk:browserOptions": {"binary": self.binary, "args": self.args}}
            answer = self._ask("POST", "/session", {"capabilities": {"alwaysMatch": options}})
            self.session = "/session/" + answer["sessionId"]
        except BaseException:
            print(f"The window did not start. Output of the driver and the program:\n{log.read_text(errors='replace')}")
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        if hasattr(self, "session"):
            try:
                self._ask("DELETE", self.session)
            except (OSError, Refused):
                pass
        end(self.driver)
        shutil.rmtree(self.home, ignore_errors=True)

    def _wait_for_driver(self):
        limit = time.monotonic() + PATIENCE_S
        while True:
            try:
                self._ask("GET", "/status")
                return
            except OSError:
                assert time.monotonic() < limit, "WebKitWebDriver did not start"
                time.sleep(0.05)

    def _ask(self, method, path, body=None, timeout=PATIENCE_S):
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.url + path, data, {"Content-Type": "application/json"}, method=method)
        try:
            with urllib.request.urlopen(request, timeout=timeout) as answer:
                return json.load(answer)["value"]
        except urllib.error.HTTPError as error:
            value = json.load(error)["value"]
            raise Refused(value["error"], value["message"]) from error

    def run(self, script, *args):
        """Runs the body of a function in the page and returns its value."""
        return self._ask("POST", self.session + "/execute/sync", {"script": script, "args": list(args)})

    def start(self, command, request):
        """Sends a request to the app as the UI does, and returns a function that waits for `{"reply": …}` or `{"error": …}`."""
        self.run("""
            window.outcome = null;
            __TAURI_INTERNALS__.invoke(arguments[0], { request: arguments[1] })
                .then((reply) => (window.outcome = { reply }), (error) => (window.outcome = { error }));
        """, command, request)
        return lambda: until(f"the app responds to {request['type']}", lambda: self.run("return window.outcome"))

    def invoke(self, command, request):
        """Sends a request to the app and returns its reply."""
        outcome = self.start(command, request)()
        assert "reply" in outcome, outcome
        return outcome["reply"]

    def fill(self, selector, text):
        """Types into a field."""
        self.click(selector)
        self._ask("POST", f"{self.session}/element/{self.find(selector)}/value", {"text": text})

    def find(self, selector, seconds=PATIENCE_S):
        """The first element that matches and has been drawn."""
        limit = time.monotonic() + seconds
        while True:
            try:
                found = self._ask("POST", self.session + "/element", {"using": "css selector", "value": selector})[ELEMENT]
                if self.run(IS_DRAWN, {ELEMENT: found}):
                    return found
            except Refused as error:
                if error.args[0] not in ("no such element", "stale element reference"):
                    raise
            assert time.monotonic() < limit, f"{selector} did not appear in {seconds} s; the page says: {self.says()}"
            time.sleep(0.02)

    def click(self, selector, seconds=PATIENCE_S):
        """Clicks an element once it is there, stands still and nothing lies over it."""
        limit = time.monotonic() + seconds
        while True:
            try:
                self._ask("POST", f"{self.session}/element/{self.find(selector, seconds)}/click", {})
                return
            except Refused as error:
                if error.args[0] not in ("element click intercepted", "element not interactable", "stale element reference"):
                    raise
                assert time.monotonic() < limit, f"{selector} cannot be clicked: {error.args[1]}"
                time.sleep(0.05)

    def press(self, keys):
        """Presses one key, or several at once: `Escape`, `g`, `Shift+F10`."""
        keys = [KEYS.get(key, key) for key in (keys.split("+") if len(keys) > 1 else [keys])]
        actions = [{"type": "keyDown", "value": key} for key in keys] + [{"type": "keyUp", "value": key} for key in reversed(keys)]
        self._ask("POST", self.session + "/actions", {"actions": [{"type": "key", "id": "keyboard", "actions": actions}]})

    def drag(self, start, end):
        """Drags the mouse between two points of the window."""
        moves = [{"type": "pointerMove", "x": round(x), "y": round(y), "duration": 100} for x, y in (start, end)]
        actions = [moves[0], {"type": "pointerDown", "button": 0}, moves[1], {"type": "pointerUp", "button": 0}]
        self._ask("POST", self.session + "/actions", {"actions": [{"type": "pointer", "id": "mouse", "actions": actions}]})

    def text(self, selector, seconds=PATIENCE_S):
        return self.run("return arguments[0].innerText.trim()", {ELEMENT: self.find(selector, seconds)})

    def expect_text(self, selector, *parts, exact=False):
        """Waits until the element's text contains each part, ignoring case, or with `exact` until it equals the only part."""
        limit = time.monotonic() + PATIENCE_S
        while True:
            self.find(selector)
            text = self.run("return document.querySelector(arguments[0])?.innerText.trim() ?? ''", selector)
            if (text,) == parts if exact else all(part.lower() in text.lower() for part in parts):
                return
            assert time.monotonic() < limit, f"{selector} shows {text!r}, wanted {parts!r}"
            time.sleep(0.05)

    def says(self):
        return self.run("return document.body.innerText.slice(0, 400)")

    def title(self):
        return self._ask("GET", self.session + "/title")

    def picture(self, path):
        # The driver waits for the next frame, which never comes while the page stands still; so let it draw some.
        self.run("""
            const end = performance.now() + 1500;
            const draw = (now) => {
                document.documentElement.style.opacity = now < end ? 0.999 + (now % 2) / 4000 : '';
                if (now < end) requestAnimationFrame(draw);
            };
            requestAnimationFrame(draw);
        """)
        time.sleep(0.2)
        with open(path, "wb") as file:
            file.write(base64.b64decode(self._ask("GET", self.session + "/screenshot")))
