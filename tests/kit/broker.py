"""A broker process of its own for one test: started, stopped or killed, started again on the same data.

The program is `$ONCEOVERD`, or `onceoverd` in the debug folder of the target directory. It chooses its own ports, the data
folder is temporary unless given, and nothing of it outlives the test.
"""
import atexit
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import tomllib
import urllib.error
import urllib.request
from contextlib import contextmanager

from . import ACTIVITY_FOLDER
from .assertions import PATIENCE_S
from .wire import Wire

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
with open(os.path.join(ROOT, "Cargo.toml"), "rb") as _manifest:
    VERSION = tomllib.load(_manifest)["workspace"]["package"]["version"]
# Where cargo builds, and where tests leave pictures.
TARGET = os.path.abspath(os.environ.get("CARGO_TARGET_DIR", os.path.join(ROOT, "target")))
# The default data folder, relative to the home folder.
DATA_FOLDER = "Library/Application Support/onceover" if sys.platform == "darwin" else ".local/share/onceover"
# Names the broker reads from the environment; a test sets them itself or not at all.
NAMES = ["TCP_PORT", "HTTP_PORT", "HOST", "BUNQUEUE_DATA_PATH", "DATA_PATH", "AUTH_TOKENS", "TLS_CERT_FILE", "TLS_KEY_FILE", "BEHIND_PROXY", "MAX_CONNECTIONS",
         "MAX_COMPLETED_JOBS", "TCP_IDLE_TIMEOUT_MS", "RATE_LIMIT_MAX_REQUESTS", "RATE_LIMIT_WINDOW_MS", "CORS_ALLOW_ORIGIN", "WEBHOOK_STRICT",
         "WEBHOOK_MAX_RETRIES", "WEBHOOK_RETRY_DELAY_MS", "ONCEOVER_REDIS_HOST", "ONCEOVER_REDIS_PORT"]
# Even a program that inherits no environment needs this: a busy machine must not make a search stop early, or an add count as slow.
BARE_ENV = {"ONCEOVER_TEST_TIME_FACTOR": os.environ.get("ONCEOVER_TEST_TIME_FACTOR", "100")}


def program(name="onceoverd"):
    return os.environ.get(name.upper(), os.path.join(TARGET, "debug", name))


@contextmanager
def closed_port():
    """A port at which nobody listens, and nobody else can begin to until the end of the block."""
    with socket.create_server(("127.0.0.1", 0)) as peer, socket.socket() as held:
        held.bind(("127.0.0.1", 0))
        # If the socket were only bound, macOS would let connections time out instead of refusing them.
        held.connect(peer.getsockname())
        yield held.getsockname()[1]


class Broker:
    """`start` returns when the broker listens, or raises with what it printed.

    `port` changes with each start. If clients must find the broker again after a restart, pass `port=reserve_port()`.
    """

    def __init__(self, data=None, port=None, ui_port=0, args=(), env=None, setup=None):
        self.own_data = data is None
        self.data = data or tempfile.mkdtemp(prefix="onceover-test-")
        self.fixed_port, self.port, self.ui_port = port, port, ui_port
        self.was_stopped, self.readers = False, []
        self.args, self.env, self.setup = list(args), dict(env or {}), setup
        # A command's entries appear in this broker's web UI if the command gets `activity_env`.
        self.activity_env = {**BARE_ENV, "ONCEOVER_ACTIVITY_LOG": os.path.join(tempfile.mkdtemp(dir=ACTIVITY_FOLDER), "activity.jsonl")}
        self.activity_env["ONCEOVER_SAVED_JOBS"] = os.path.join(os.path.dirname(self.activity_env["ONCEOVER_ACTIVITY_LOG"]), "saved-jobs.db")
        self.process, self.url, self.token, self.output = None, None, None, []

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.remove()

    def start(self, timeout=PATIENCE_S):
        self.spawn()
        end = time.monotonic() + timeout
        while not self._listening():
            assert self.process.poll() is None, f"ended with {self.process.returncode}: {self.tail()}"
            assert time.monotonic() < end, f"not listening in time: {self.tail()}"
            time.sleep(0.005)
        return self

    def spawn(self):
        """Starts the process and returns at once."""
        env = {key: value for key, value in os.environ.items() if key not in NAMES}
        command = [program(), "--port", str(self.fixed_port or 0), "--ui-port", str(self.ui_port), "--data", self.data, *self.args]
        self.output, self.was_stopped = [], False
        self.process = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
            env={**env, **self.activity_env, **self.env}, start_new_session=True, preexec_fn=self.setup,
        )
        atexit.register(self._kill, self.process)
        streams = (self.process.stdout, self.process.stderr)
        self.readers = [threading.Thread(target=self._collect, args=(stream, self.output), daemon=True) for stream in streams]
        for reader in self.readers:
            reader.start()

    def stop(self, how=signal.SIGTERM, timeout=PATIENCE_S):
        """Ends the process and returns its exit code. `output` is then complete."""
        # Another thread may start the broker again as soon as this process has ended.
        process, readers = self.process, self.readers
        if process.poll() is None:
            self.was_stopped = True
            process.send_signal(how)
        code = process.wait(timeout)
        for reader in readers:
            reader.join(timeout)
        return code

    def kill(self):
        return self.stop(signal.SIGKILL)

    def remove(self):
        if self.process is not None:
            self._kill(self.process)
        if self.own_data:
            shutil.rmtree(self.data, ignore_errors=True)

    def alive(self):
        return self.process is not None and self.process.poll() is None

    def memory_mib(self, peak=False):
        """What the process holds of the machine's memory now, or held at most, in MiB."""
        name = "VmHWM:" if peak else "VmRSS:"
        with open(f"/proc/{self.process.pid}/status", encoding="ascii") as file:
            return next(int(line.split()[1]) for line in file if line.startswith(name)) / 1024

    def connect(self, **options):
        return Wire(self.port, **options)

    def now(self):
        """Its own time in milliseconds, which follows the machine's but may be a little off."""
        with self.connect() as wire:
            return wire.call("Ping")["data"]["time"]

    def rpc(self, request):
        """Asks through the door of the window and returns the view."""
        headers = {"Content-Type": "application/json", "Authorization": f"Bearer {self.token}"}
        body = json.dumps(request).encode()
        with urllib.request.urlopen(urllib.request.Request(self.url + "/rpc", body, headers), timeout=PATIENCE_S) as answer:
            return json.load(answer)

    def replay(self, seq):
        """Sends a logged add again, as the UI does."""
        return self.rpc({"type": "sendAdd", **self.rpc({"type": "draft", "seq": seq})["add"]})

    def assert_did_not_exit(self):
        """Fails if the process has exited without a call of `stop` or `kill`."""
        assert self.alive() or self.was_stopped, f"the broker exited with {self.process.returncode}: {self.tail()}"

    def tail(self):
        return " | ".join(line.strip() for line in self.output[-12:])

    def _listening(self):
        text = "".join(self.output)
        door = re.search(r"window at (http://[^/\s]+)/#token=(\S+)", text)
        if door:
            self.url, self.token = door[1], door[2]
        no_door = "--no-ui" in self.args
        address = re.search(r"onceoverd listening on \S+:(\d+)\n", text)
        if address:
            self.port = int(address[1])
        return address is not None and (door is not None or no_door)

    @staticmethod
    def _collect(stream, lines):
        with stream:
            for line in stream:
                lines.append(line)

    @staticmethod
    def _kill(process):
        if process.poll() is None:
            process.kill()
            process.wait(PATIENCE_S)
