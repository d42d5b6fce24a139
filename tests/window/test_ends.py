"""However one ends a program, a job that a worker holds loses no attempt: with `attempts: 1` it waits at the next start.

Both programs, each in a terminal of its own, the app's window under a virtual display.
"""
import atexit
import fcntl
import os
import pty
import resource
import select
import shutil
import signal
import subprocess
import tempfile
import termios
import threading

import pytest

from kit.broker import NAMES, Broker, program
from kit.ports import reserve_port
from kit.assertions import contains, same, until
from kit.wire import Wire
from window.app import takes_job, waits

PROGRAMS = ("onceoverd", "onceover")
# Longer than anything takes that does not hang.
HANGS_AFTER_S = 120


class Terminal:
    """A program in a terminal of its own, and a client of its broker."""

    def __init__(self, display, name, data, setup=None):
        self.port, self.data, self.setup = reserve_port(), data, setup
        self.command = [program(name), "--port", str(self.port), "--data", data, "--no-ui"]
        self.home = tempfile.mkdtemp(prefix="onceover-home-")
        self.env = {key: value for key, value in display.environment(self.home).items() if key not in NAMES}

    def __enter__(self):
        self.master, inside = pty.openpty()
        self.is_open = True
        self.process = subprocess.Popen(
            self.command, stdin=inside, stdout=inside, stderr=inside, env=self.env, start_new_session=True, preexec_fn=self._settle,
        )
        os.close(inside)
        atexit.register(self._kill)
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()
        try:
            self.wire = until("it listens", self._connect, HANGS_AFTER_S)
        except BaseException:
            self._remove()
            raise
        return self

    def __exit__(self, *_):
        self.wire.close()
        self._remove()

    def _remove(self):
        self._kill()
        self.close()
        shutil.rmtree(self.home, ignore_errors=True)

    def _settle(self):
        fcntl.ioctl(0, termios.TIOCSCTTY, 0)
        if self.setup is not None:
            self.setup()

    def _connect(self):
        assert self.process.poll() is None, f"{self.command[0]} ended with {self.process.returncode}"
        try:
            return Wire(self.port, timeout=HANGS_AFTER_S)
        except OSError:
            return None

    def _read(self):
        """Reads what it prints, as a terminal does. Never waits in a read: that would keep the terminal open."""
        while self.is_open:
            if select.select([self.master], [], [], 0.02)[0]:
                try:
                    os.read(self.master, 4096)
                except OSError:
                    return

    def _kill(self):
        # Its whole group: the web view has processes of its own.
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait(HANGS_AFTER_S)

    def press_ctrl_c(self):
        os.write(self.master, b"\x03")

    def close(self):
        if self.is_open:
            self.is_open = False
            self.reader.join()
            os.close(self.master)


WAYS = {
    "Ctrl-C": Terminal.press_ctrl_c,
    "a closed terminal": Terminal.close,
    "SIGTERM": lambda terminal: terminal.process.send_signal(signal.SIGTERM),
    "SIGHUP": lambda terminal: terminal.process.send_signal(signal.SIGHUP),
}


def default_sighup():
    # Whoever started the tests may ignore it, and programs inherit that.
    signal.signal(signal.SIGHUP, signal.SIG_DFL)


@pytest.mark.parametrize("way", WAYS)
@pytest.mark.parametrize("name", PROGRAMS)
def test_ends(display, data, name, way):
    """after each way to end a program, a held job waits with its one attempt"""
    with Terminal(display, name, data, default_sighup) as terminal:
        id_ = takes_job(terminal.wire)
        WAYS[way](terminal)
        same(terminal.process.wait(HANGS_AFTER_S), 0)
    waits(data, id_)


def test_without_terminal(data):
    """a service without a certificate ends in order by SIGHUP, too"""
    with Broker(data=data, setup=default_sighup) as broker, broker.connect() as wire:
        id_ = takes_job(wire)
        same(broker.stop(signal.SIGHUP, HANGS_AFTER_S), 0)
    waits(data, id_)


@pytest.mark.parametrize("name", PROGRAMS)
def test_outlives_its_terminal(display, data, name):
    """nohup: both programs go on when their terminal is closed"""
    with Terminal(display, name, data, lambda: signal.signal(signal.SIGHUP, signal.SIG_IGN)) as terminal:
        terminal.close()
        terminal.process.send_signal(signal.SIGHUP)
        assert terminal.wire.call("Ping")["ok"]
        terminal.process.send_signal(signal.SIGTERM)
        same(terminal.process.wait(HANGS_AFTER_S), 0)


@pytest.mark.parametrize("name", PROGRAMS)
def test_full_file(display, data, name):
    """a data file at the limit of file sizes refuses adds and ends neither program"""
    with Terminal(display, name, data, small_files) as terminal:
        error = until("an add is refused", lambda: terminal.wire.call("PUSH", queue="q", data={"pad": "x" * 50_000}).get("error"), HANGS_AFTER_S)
        contains(error, "storage error")
        with Wire(terminal.port) as wire:
            response = wire.call("Ping")
        assert response["ok"], response


def small_files():
    resource.setrlimit(resource.RLIMIT_FSIZE, (3_000_000, 3_000_000))
