"""The two clients of every hostile check, each in a process of its own: who attacks, and who behaves well meanwhile."""
import json
import os
import subprocess
import sys
import threading

from hostile import attacks
from hostile.attacks import SECONDS_MAX

HERE = os.path.dirname(os.path.abspath(__file__))
# Names in `docs/limits.md`: inbox 64, long frames 64, unfinished 256 and unsent 256 MiB; the rest is what jobs themselves take.
ATTACKS = [
    (attacks.cut_frames, 64), (attacks.length_lies, 64), (attacks.deep_and_wide, 384), (attacks.collision_keys, 384),
    (attacks.large_frames, 512), (attacks.large_batches, 512), (attacks.taken_jobs, 256), (attacks.large_acks, 256), (attacks.large_answers, 384),
    (attacks.silent, 64),
    (attacks.never_reads, 320), (attacks.slowloris, 64), (attacks.unfinished, 320), (attacks.parked_pulls, 192),
]


def _started(*command):
    return subprocess.Popen([*command], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


class Attack:
    """`begun` is set once the attack is under way, `full` once all that it does has been done."""

    def __init__(self, function, broker, nice=0):
        script = os.path.join(HERE, "attacks.py")
        self.process = _started("nice", "-n", str(nice), sys.executable, script, function.__name__, str(broker.port))
        self.begun, self.full = threading.Event(), threading.Event()
        threading.Thread(target=self._listen, daemon=True).start()

    def _listen(self):
        for line in self.process.stdout:
            self.begun.set()
            if line == "full\n":
                self.full.set()

    def __enter__(self):
        assert self.begun.wait(SECONDS_MAX), "the attack did not begin"
        return self

    def __exit__(self, *_):
        self.process.stdin.close()
        self.process.wait(SECONDS_MAX)

    def goes_on(self):
        return self.process.poll() is None


class Probe:
    """The well-behaved client."""

    def __init__(self, port):
        self.process = _started(sys.executable, os.path.join(HERE, "probe.py"), str(port))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.stdin.close()
        self.process.wait(SECONDS_MAX)

    def ask(self, commands):
        """How long each of so many commands took, in milliseconds."""
        print(commands, file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        assert line, "the well-behaved client was not served"
        return json.loads(line)
