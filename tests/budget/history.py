#!/usr/bin/env python3
"""How large the history gets, and how soon it opens: 50 queues with 1,000 adds a minute each, for two months.

Nobody can wait for that, so the rows are written straight into the table `history`. Durations are spread over 120 classes, from 10 ms to
5 minutes, which is wider than most queues have them.
"""
import contextlib
import os
import sqlite3
import statistics
import sys

from playwright.sync_api import sync_playwright

sys.path.insert(0, os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
from kit.broker import Broker  # noqa: E402
from kit.scenes import CHROMIUM, FLAGS, Stage  # noqa: E402

QUEUES, A_MINUTE, CLASSES = 50, 1_000, range(10, 130)
MB_MAX, MS_MAX = 50, 200
OPEN = """async () => {
    const frame = () => new Promise(requestAnimationFrame);
    location.hash = '#/start';
    while (document.querySelector('[data-testid="history.plot"]')) await frame();
    const began = performance.now();
    location.hash = '#/history?period=month';
    while (!document.querySelector('[data-testid="history.plot"]')) await frame();
    await frame();
    return performance.now() - began;
}"""


def leb128(number):
    return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + leb128(number >> 7)


def rows(view):
    step, points = view["stepMs"], view["before"] + view["points"]
    for point in points:
        for queue in [*(f"queue-{number}" for number in range(QUEUES)), ""]:
            jobs = A_MINUTE * step // 60_000 * (1 if queue else QUEUES)
            spread = b"".join(bytes([one]) + leb128(jobs // len(CLASSES)) for one in CLASSES)
            yield step, point["at"] // step % len(points), queue, point["at"], jobs, 0, 0, 0, jobs, 0, 300_000, spread, spread


def main():
    with Broker() as broker, sync_playwright() as playwright:
        views = [broker.rpc({"type": "history", "period": period}) for period in ("hour", "day", "week", "month")]
        broker.stop()
        path = os.path.join(broker.data, "onceover.db")
        with contextlib.closing(sqlite3.connect(path)) as file, file:
            for view in views:
                file.executemany(f"INSERT INTO history VALUES ({', '.join('?' * 13)})", rows(view))
        megabytes = os.path.getsize(path) / 1e6
        month = broker.start().rpc({"type": "history", "period": "month"})
        assert month["totalBefore"]["created"] == QUEUES * A_MINUTE * 60 * 24 * 30 and month["total"]["ranP95"], month["total"]
        stage = Stage(playwright.chromium.launch(executable_path=CHROMIUM, args=FLAGS), broker, (1280, 800), "dark")
        took = [stage.page.evaluate(OPEN) for _ in range(9)]
    print(f"{megabytes:.1f} MB of at most {MB_MAX}")
    print(f"the month is drawn after {took[0]:.0f} ms at first, {statistics.median(took):.0f} ms in the median, of at most {MS_MAX}")
    return 0 if megabytes <= MB_MAX and statistics.median(took) <= MS_MAX else 1


if __name__ == "__main__":
    sys.exit(main())
