"""Runs a command of onceoverd up to its confirmation prompt, so that a test can change the server before it answers."""
import os
import select
import subprocess

from kit.assertions import PATIENCE_S
from kit.broker import program


class Prompt:
    """`preview` is what the command printed before it asked. If it ended without asking, `is_open` is false."""

    def __init__(self, *args):
        env = {name: value for name, value in os.environ.items() if name.startswith("ONCEOVER_")}
        self.process = subprocess.Popen([program(), *args], env=env, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.preview = self.read_until("[y/N]")
        self.is_open = "[y/N]" in self.preview

    def read_until(self, marker):
        text = b""
        while marker.encode() not in text:
            assert select.select([self.process.stderr], [], [], PATIENCE_S)[0], f"the command printed only {text}"
            if not (chunk := os.read(self.process.stderr.fileno(), 4096)):
                break
            text += chunk
        return text.decode()

    def send_yes(self):
        self.process.stdin.write(b"y\n")
        self.process.stdin.flush()

    def finish(self, answer=b""):
        """Returns the exit code, stdout and the rest of stderr."""
        out, err = self.process.communicate(answer, timeout=PATIENCE_S)
        return self.process.returncode, out.decode(), err.decode()

    def confirm(self):
        return self.finish(b"y\n")
