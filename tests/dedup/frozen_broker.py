"""A real broker with a database file, whose time passes only while a scenario waits."""
from kit.assertions import same
from kit.broker import Broker
from kit.file_clock import FileClock

# 2027-01-15T08:00:00Z
START_MS = 1_800_000_000_000
# Time passes in steps that are shorter than any schedule's interval, so no run is missed.
STEP_MS = 25
LONG_POLLS = ("PULL", "PULLB", "WaitJob")


class FrozenBroker(Broker):
    """Serves as both the server and the clock of a `replay.Run`."""

    host = "127.0.0.1"

    def __init__(self, clock_file):
        self.clock, self.wire = FileClock(clock_file, START_MS), None
        super().__init__(args=["--no-ui"], env=self.clock.env)

    def start(self):
        super().start()
        self.wire = self.connect()
        self.ping()
        return self

    def remove(self):
        if self.wire:
            self.wire.close()
        super().remove()

    def down(self, how):
        if how == "kill":
            self.kill()
        else:
            same(self.stop(), 0)

    def restart(self, how):
        self.assert_did_not_exit()
        self.wire.close()
        self.down(how)
        self.start()

    def time(self):
        return self.clock.now_ms / 1000

    def monotonic(self):
        return (self.clock.now_ms - START_MS) / 1000

    def sleep(self, seconds):
        end = self.clock.now_ms + round(seconds * 1000)
        while self.clock.now_ms < end:
            self.clock.set(min(self.clock.now_ms + STEP_MS, end))
            self.ping()

    def ping(self):
        """Makes the broker process what is due."""
        assert self.wire.call("Ping")["data"]["time"] == self.clock.now_ms, "the broker ignores ONCEOVER_TEST_CLOCK, which needs a debug build"

    def connected(self, conn):
        """Waits until the broker has accepted the connection."""
        conn.call({"cmd": "Ping"})

    def call(self, conn, cmd):
        """Sends a command and returns its response. Time passes for as long as a long poll waits."""
        request = conn.write(cmd)
        if cmd.get("cmd") in LONG_POLLS and cmd.get("timeout"):
            end = self.clock.now_ms + cmd["timeout"]
            # The response to a ping overtakes only a request that is waiting.
            while conn.call({"cmd": "Ping"}) and request not in conn.answers and self.clock.now_ms <= end:
                self.sleep(STEP_MS / 1000)
        return conn.wait(request)
