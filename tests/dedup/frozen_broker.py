"""A real broker with a database file, whose time passes only while a scenario waits."""
import ctypes
import mmap
import subprocess
from pathlib import Path

from kit.assertions import same, until
from kit.broker import Broker

# 2027-01-15T08:00:00Z
START_MS = 1_800_000_000_000
# Time passes in steps that are shorter than any schedule's interval, so no run is missed.
STEP_MS = 25
LONG_POLLS = ("PULL", "PULLB", "WaitJob")
# The broker pauses for 1ms each time it has accepted this many connections.
ACCEPT_BATCH_MAX = 16


def build_library(folder):
    library = folder / "frozen_clock.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-O1", "-o", library, Path(__file__).with_name("frozen_clock.c")], check=True)
    return library


class FrozenBroker(Broker):
    """Serves as both the server and the clock of a `replay.Run`."""

    host = "127.0.0.1"

    def __init__(self, library, clock_file):
        super().__init__(args=["--no-ui"], env={"LD_PRELOAD": str(library), "CLOCK_FILE": str(clock_file)})
        clock_file.write_bytes(bytes(8))
        with open(clock_file, "r+b") as file:
            # One aligned store changes the time, so the broker never reads half of a value.
            self.now_ms = ctypes.c_int64.from_buffer(mmap.mmap(file.fileno(), 8))
        self.now_ms.value = START_MS
        self.wire, self.accepted = None, 0

    def start(self):
        super().start()
        self.wire, self.accepted = self.connect(), 1
        return self

    def remove(self):
        if self.wire:
            self.wire.close()
        super().remove()

    def down(self, how):
        if how == "kill":
            self.kill()
            return

        def has_exited():
            # A clean shutdown waits about 20ms for connections to end. No scenario has a short TTL running across one.
            self.now_ms.value += 5
            return not self.alive()

        self.process.terminate()
        until("the broker exits", has_exited)
        same(self.process.returncode, 0)

    def restart(self, how):
        self.assert_did_not_exit()
        self.wire.close()
        self.down(how)
        self.start()

    def time(self):
        return self.now_ms.value / 1000

    def monotonic(self):
        return (self.now_ms.value - START_MS) / 1000

    def sleep(self, seconds):
        end = self.now_ms.value + round(seconds * 1000)
        # Waits for the current turn to end. If time passed during a turn of bulk work, the broker would pause for as long.
        self.ping()
        while self.now_ms.value < end:
            self.now_ms.value = min(self.now_ms.value + STEP_MS, end)
            self.ping()

    def ping(self):
        """Makes the broker process what is due, because its own timers do not fire."""
        same(self.wire.call("Ping")["data"]["time"], self.now_ms.value)

    def connected(self, conn):
        """Waits until the broker has accepted the connection. Only races open enough connections for time to pass here."""
        self.accepted += 1
        request = conn.write({"cmd": "Ping"})
        if self.accepted > ACCEPT_BATCH_MAX:
            until("the connection is accepted", lambda: request in conn.answers or self.sleep(0.001))
        conn.wait(request)

    def call(self, conn, cmd):
        """Sends a command and returns its response. Time passes for as long as a long poll waits."""
        request = conn.write(cmd)
        if cmd.get("cmd") in LONG_POLLS and cmd.get("timeout"):
            end = self.now_ms.value + cmd["timeout"]
            # The response to a ping overtakes only a request that is waiting.
            while conn.call({"cmd": "Ping"}) and request not in conn.answers and self.now_ms.value <= end:
                self.sleep(STEP_MS / 1000)
        return conn.wait(request)
