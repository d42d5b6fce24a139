"""Runs a command of onceoverd up to its confirmation prompt, so that a test can change the server before it answers."""
import contextlib
import os
import pty
import select
import subprocess

from kit.assertions import PATIENCE_S
from kit.broker import program


class Prompt:
    """`preview` is what the command printed before it asked. If it ended without asking, `is_open` is false.

    With `on_terminal`, stdin and stderr are a terminal instead of pipes.
    """

    def __init__(self, *args, on_terminal=False, timeout=PATIENCE_S):
        self.timeout = timeout
        env = {name: value for name, value in os.environ.items() if name.startswith("ONCEOVER_")}
        self.terminal, stream = pty.openpty() if on_terminal else (None, subprocess.PIPE)
        self.process = subprocess.Popen([program(), *args], env=env, stdin=stream, stdout=subprocess.PIPE, stderr=stream)
        if on_terminal:
            os.close(stream)
        self.preview = self.read_until("[y/N]")
        self.is_open = "[y/N]" in self.preview

    def read_until(self, marker):
        """Reads stderr up to the marker, or to its end."""
        text, stderr = b"", self.terminal or self.process.stderr.fileno()
        # Linux reports the end of a terminal's output as an error.
        with contextlib.suppress(OSError):
            while marker is None or marker.encode() not in text:
                assert select.select([stderr], [], [], self.timeout)[0], f"the command printed only {text}"
                if not (chunk := os.read(stderr, 4096)):
                    break
                text += chunk
        return text.decode()

    def send_yes(self):
        self.process.stdin.write(b"y\n")
        self.process.stdin.flush()

    def finish(self, answer=b""):
        """Returns the exit code, stdout and the rest of stderr."""
        if self.terminal:
            os.write(self.terminal, answer)
            rest = self.read_until(None)
            os.close(self.terminal)
            out, _ = self.process.communicate(timeout=self.timeout)
            return self.process.returncode, out.decode(), rest
        out, err = self.process.communicate(answer, timeout=self.timeout)
        return self.process.returncode, out.decode(), err.decode()

    def confirm(self):
        return self.finish(b"y\n")
