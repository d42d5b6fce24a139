"""Counts what an open UI sends to a Redis server whose queues are idle."""
import time

from kit.assertions import until

# Writes queues as BullMQ leaves them after one add, because creating thousands of them through the library is slow.
MAKE_QUEUES = """
    for i = ARGV[1], ARGV[2] do
      local at = 'bull:org-' .. i .. ':'
      redis.call('HSET', at .. 'meta', 'opts.maxLenEvents', 10000, 'version', 'bullmq:5.81.6')
      redis.call('SET', at .. 'id', 1)
      redis.call('HSET', at .. 1, 'name', 'hook', 'data', '{}', 'opts', '{"attempts":0}', 'timestamp', 1700000000000)
      redis.call('LPUSH', at .. 'wait', 1)
      redis.call('ZADD', at .. 'marker', 0, 0)
      redis.call('XADD', at .. 'events', '1700000000000-0', 'event', 'added', 'jobId', 1, 'name', 'hook')
      redis.call('XADD', at .. 'events', '1700000000000-1', 'event', 'waiting', 'jobId', 1)
    end"""
# The request that each list screen repeats.
SCREENS = {
    "keys": {"limit": 100}, "adds": {"limit": 100}, "jobs": {"limit": 100}, "queues": {}, "schedules": {"limit": 100},
}


def make_queues(redis, count):
    for first in range(1, count + 1, 1_000):
        redis("EVAL", MAKE_QUEUES, 0, first, min(first + 999, count))


class Ui:
    """Sends the requests that the UI sends, as often as it does."""

    def __init__(self, broker, address):
        self.broker, self.started = broker, time.monotonic()
        self.at = broker.rpc({"type": "openPlace", "address": address, "password": None})["address"]

    def ask(self, kind, **fields):
        return self.broker.rpc({"type": kind, "at": self.at, **fields})

    def poll(self, screens=()):
        """Polls once, refreshes the screens, and waits for as long as the product asks. Returns the overview."""
        again = self.ask("look")["againMs"]
        for screen in screens:
            self.ask(screen, **SCREENS[screen])
        overview = self.ask("overview")
        time.sleep(again / 1000)
        return overview

    def wait(self, what, condition):
        """Polls quickly until a condition holds, and returns its value."""
        return until(what, lambda: self.ask("look") and (condition() or time.sleep(0.1)))

    def read_everything(self):
        while self.ask("look")["againMs"] < 1000:
            pass


def traffic(redis):
    """Returns the commands that Redis has run, including those in scripts, and the bytes that it has received and sent."""
    stats = dict(line.split(":") for line in redis("INFO", "stats").split() if ":" in line)
    return int(stats["total_commands_processed"]), int(stats["total_net_input_bytes"]) + int(stats["total_net_output_bytes"])


def idle_cost(ui, redis, polls):
    """Returns the commands and bytes per second while every list screen is refreshed after every poll."""
    ui.read_everything()

    def is_loaded():
        """A job list that spans many queues takes several requests to fill."""
        ui.ask("look")
        commands, _ = traffic(redis)
        for screen, query in SCREENS.items():
            ui.ask(screen, **query)
        return traffic(redis)[0] <= commands + 1

    until("the screens are loaded", is_loaded)
    started, before = time.monotonic(), traffic(redis)
    for _ in range(polls):
        ui.poll(SCREENS)
    return [(after - before) / (time.monotonic() - started) for after, before in zip(traffic(redis), before, strict=True)]
