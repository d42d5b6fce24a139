"""An ephemeral broker for one test, started as a test runner would start it."""
import json
import os
import subprocess
import tempfile
from pathlib import Path

from .assertions import PATIENCE_S
from .broker import NAMES, Broker, program

FOLDER_VARIABLES = ["HOME", "TMPDIR", "XDG_DATA_HOME", "XDG_CONFIG_HOME", "XDG_CACHE_HOME", "XDG_RUNTIME_DIR"]


class EphemeralBroker(Broker):
    """Runs with `data` as its working, home and temporary folder, so `files` lists everything that it writes."""

    def __init__(self, args=("--ephemeral",), env=None):
        super().__init__(args=args, env=env)
        self.ready = None

    def environment(self):
        inherited = {name: value for name, value in os.environ.items() if name not in NAMES}
        return {**inherited, **dict.fromkeys(FOLDER_VARIABLES, self.data), **self.env}

    def start(self):
        command = [os.path.abspath(program()), "--json", "--exit-on-stdin-close", *self.args]
        with tempfile.TemporaryFile("w+") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True, cwd=self.data, env=self.environment(),
            )
            line = self.process.stdout.readline()
            if not line:
                log.seek(0)
                raise AssertionError(f"exited with {self.process.wait(PATIENCE_S)}: {log.read()}")
        self.ready = json.loads(line)
        self.port, self.url = self.ready["port"], self.ready["httpUrl"]
        self.token = self.ready["uiUrl"] and self.ready["uiUrl"].split("#token=")[1]
        return self

    def files(self):
        return sorted(Path(self.data).rglob("*"))
