"""Runs `onceoverd adds --follow` in the background."""
import json
import os
import re
import subprocess
import threading

from kit.assertions import PATIENCE_S, same, until
from kit.broker import program


class Follower:
    """Collects the printed adds in `rows`, and the lines of stderr in `messages`."""

    def __init__(self, *args, **env):
        command = [program(), "adds", *args, "--follow", "--json"]
        self.process = subprocess.Popen(command, env={**os.environ, **env}, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.rows, self.messages = [], []
        threading.Thread(target=lambda: self.rows.extend(json.loads(line) for line in self.process.stdout), daemon=True).start()
        threading.Thread(target=lambda: self.messages.extend(self.process.stderr), daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait(PATIENCE_S)

    def newest(self, count):
        """Waits for exactly `count` adds in total, and returns the last."""
        until(f"{count} adds are printed", lambda: len(self.rows) >= count)
        same(len(self.rows), count)
        return self.rows[-1]

    def wait_for_message(self, text):
        return until(f"{text!r} is printed", lambda: next((line for line in self.messages if text in line), None))


def wait_until_followed(redis):
    """Waits until a follower has taken its start time. Run `CONFIG RESETSTAT` before starting the follower."""
    def counter_reads():
        return sum(map(int, re.findall(r"cmdstat_m?get:calls=(\d+)", redis("INFO", "commandstats"))))

    # The follower reads the ID counters a few times before its start time, and then with every poll.
    until("the follower polls", lambda: counter_reads() >= 8)
