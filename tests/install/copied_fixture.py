"""The `broker` fixture: an in-memory Onceover broker that is reset before each test. Copy this file into your tests.

It runs the executable that the ONCEOVERD environment variable names, or else `onceoverd` from the PATH.
"""
import json
import os
import shutil
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator
from datetime import timedelta
from typing import Any

import pytest

# Other variables, such as HOST and HTTP_PORT, are meant for the program under test and would reconfigure the broker.
INHERITED = ("PATH", "TZ", "TZDIR", "LD_LIBRARY_PATH", "SYSTEMROOT")
MILLISECOND = timedelta(milliseconds=1)


class Broker:
    """Controls a broker through its HTTP API."""

    def __init__(self, ready: dict[str, Any]) -> None:
        # Keyword arguments for bunqueue's Queue and Worker.
        self.connection: dict[str, Any] = {"host": ready["host"], "port": ready["port"]}
        # The `connection` option for BullMQ.
        self.redis_url: str = ready["redisUrl"]
        self.skipped = timedelta()
        self.http_url: str = ready["httpUrl"]
        self.ui_url: str = ready["uiUrl"]
        self._opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def reset(self) -> None:
        self.skipped = timedelta()
        self._call("/testing/reset", {})

    def advance(self, duration: timedelta) -> None:
        """Moves the broker's clock forward. Does not wait for workers, so call `idle` next."""
        # `shift_time` must move first, because the broker wakes the workers before it responds.
        self.skipped += duration
        try:
            self._call("/testing/clock", {"advanceMs": duration // MILLISECOND})
        except RuntimeError:
            self.skipped -= duration
            raise

    def run_for(self, duration: timedelta, timeout: timedelta = timedelta(minutes=1)) -> None:
        """Moves the clock forward, but stops whenever a job is due and waits for the workers."""
        while True:
            next_due = self._call("/testing/next-due", {"timeoutMs": timeout // MILLISECOND})["nextDueMs"]
            if not duration:
                return
            step = duration if next_due is None else min(duration, next_due * MILLISECOND)
            self.advance(step)
            duration -= step

    def idle(self, timeout: timedelta = timedelta(minutes=1)) -> None:
        """Waits until no job is ready or active."""
        self._call("/testing/idle", {"timeoutMs": timeout // MILLISECOND})

    def fault(self, queue: str, fault: str, count: int = 1) -> None:
        """Injects "duplicate-add", "drop-response" or "redeliver" into a queue."""
        self._call("/testing/faults", {"queue": queue, "fault": fault, "count": count})

    def adds(self, queue: str) -> list[dict[str, Any]]:
        """Returns a queue's logged adds, oldest first."""
        adds: list[dict[str, Any]] = []
        while True:
            page = self._call("/adds?" + urllib.parse.urlencode({"queue": queue, "after": adds[-1]["seq"] if adds else 0}))
            adds += page["adds"]
            if not page["hasMore"]:
                return adds + self._call("/testing/redis/adds", {"queue": queue})["rows"]

    def jobs(self, queue: str) -> list[dict[str, Any]]:
        """Returns a queue's jobs, oldest first, each with its state, result and error."""
        return self._call("/testing/jobs", {"queue": queue})["rows"]

    def _call(self, path: str, body: dict[str, Any] | None = None) -> dict[str, Any]:
        data = None if body is None else json.dumps(body).encode()
        try:
            with self._opener.open(urllib.request.Request(self.http_url + path, data, {"Content-Type": "application/json"})) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            raise RuntimeError(json.load(error)["error"]) from None


@pytest.fixture(scope="session")
def session_broker() -> Iterator[Broker]:
    wanted = os.environ.get("ONCEOVERD") or "onceoverd"
    program = shutil.which(wanted)
    if program is None:
        raise RuntimeError(f"Cannot find {wanted}. Put onceoverd on the PATH, or set ONCEOVERD to its path.")
    command = [program, "--ephemeral", "--json", "--exit-on-stdin-close", "--redis-port", "0"]
    env = {"RUST_LOG": "warn", **{name: os.environ[name] for name in INHERITED if name in os.environ}}
    # The broker exits when its stdin closes: at the end of this block, or when pytest is killed.
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=env) as process:
        assert process.stdout is not None
        ready = process.stdout.readline()
        if not ready:
            raise RuntimeError(f"{program} exited with code {process.wait()}. See the captured stderr.")
        yield Broker(json.loads(ready))


@pytest.fixture
def broker(session_broker: Broker) -> Broker:
    session_broker.reset()
    return session_broker


@pytest.fixture
def shift_time(broker: Broker, monkeypatch: pytest.MonkeyPatch) -> None:
    """Makes `time.time()` follow the broker's clock, as BullMQ needs in order to skip time. Timers and `datetime.now()` stay real."""
    real_time = time.time
    monkeypatch.setattr(time, "time", lambda: real_time() + broker.skipped.total_seconds())
