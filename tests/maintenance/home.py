"""Runs maintenance commands as a user does, from a home folder or a terminal."""
import contextlib
import os
import pty
import shutil
import subprocess
import tempfile
import threading
from pathlib import Path

from kit.assertions import PATIENCE_S, same, until
from kit.broker import NAMES, program

USAGE, DATA_NOT_USABLE, INTERRUPTED = 2, 5, 130


class Home:
    """A user's home folder, with a working directory and the default data folder in it."""

    def __enter__(self):
        self.path = Path(tempfile.mkdtemp(prefix="onceover-home-"))
        self.cwd, self.default_data = self.path / "work", str(self.path / ".local/share/onceover")
        self.cwd.mkdir()
        self.processes = []
        return self

    def __exit__(self, *_):
        for process in self.processes:
            process.kill()
            process.wait(PATIENCE_S)
        shutil.rmtree(self.path)

    def start(self, *args, env=None, name="onceoverd", stderr=subprocess.STDOUT):
        clean = {key: value for key, value in os.environ.items() if key not in [*NAMES, "XDG_DATA_HOME"]}
        self.processes.append(subprocess.Popen(
            [program(name), *map(str, args)], cwd=self.cwd, env={**clean, "HOME": str(self.path), **(env or {})},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=stderr, text=True,
        ))
        return self.processes[-1]

    def run(self, *args, code=0, **options):
        return finish(self.start(*args, **options), code)


def finish(process, code):
    output = process.communicate(timeout=PATIENCE_S)[0]
    assert process.returncode == code, f"{process.args[1:]} exited with {process.returncode}, not {code}: {output}"
    return output


def add(broker, queue, count=1):
    with broker.connect() as wire:
        same(wire.call("PUSHB", queue=queue, jobs=[{"name": "n", "data": {}}] * count)["ok"], True)


def queues(broker):
    with broker.connect() as wire:
        return sorted(wire.call("ListQueues")["queues"])


def waiting(broker, queue):
    with broker.connect() as wire:
        return wire.call("Count", queue=queue)["count"]


class Terminal:
    """A pseudo-terminal that records what is written to it."""

    def __init__(self):
        self.text, (reader, self.fd) = "", pty.openpty()
        threading.Thread(target=self._read, args=(reader,), daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.close(self.fd)

    def _read(self, reader):
        # Linux reports the end of a terminal's output as an error.
        with contextlib.suppress(OSError), open(reader, "rb", buffering=0) as stream:
            while chunk := stream.read(4096):
                self.text += chunk.decode()

    def shows(self, text):
        until(f"the terminal shows {text!r}", lambda: text in self.text)
