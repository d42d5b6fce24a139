"""No client waits for a window: while adds come a page is frozen, thawed and closed, and every add is answered.

A frozen page is a browser whose processes are stopped: it keeps its connections and reads nothing from them. What the broker
has sent by then lies in the kernel's buffers, where it can be counted.
"""
import os
import re
import signal
import subprocess
from contextlib import contextmanager, suppress

import pytest
from playwright.sync_api import expect

from budget.viewers import Chromium
from kit.assertions import same

ADDS = 20_000
# A page of rows that it had asked for, and ten hints a second however slowly the adds come. One for each add would be more than a MB.
UNREAD_MAX = 400_000


@pytest.fixture
def viewer(browser):
    return Chromium(browser)


def family(pid):
    """The process and all below it."""
    found = subprocess.run(["ps", "-e", "-o", "pid=,ppid="], capture_output=True, text=True, check=True).stdout
    children = {}
    for line in found.splitlines():
        child, parent = map(int, line.split())
        children.setdefault(parent, []).append(child)
    all_, at = [pid], 0
    while at < len(all_):
        all_ += children.get(all_[at], [])
        at += 1
    return all_


@contextmanager
def freeze(chromium):
    """Stops the browser until the end of the block."""
    mark = chromium.new_browser_cdp_session()
    processes = mark.send("SystemInfo.getProcessInfo")["processInfo"]
    pids = family(next(one["id"] for one in processes if one["type"] == "browser"))
    mark.detach()

    def send(number):
        for pid in pids:
            # The processes of an earlier test's page may still be exiting.
            with suppress(ProcessLookupError):
                os.kill(pid, number)

    try:
        send(signal.SIGSTOP)
        yield
    finally:
        send(signal.SIGCONT)


def unread(broker):
    """Bytes on their way between the page's door and whoever does not read them."""
    port = int(re.search(r":(\d+)$", broker.url)[1])
    with open("/proc/net/tcp", encoding="ascii") as table:
        lines = [line.split() for line in list(table)[1:]]
    ends = lambda line: {int(place.split(":")[1], 16) for place in line[1:3]}  # noqa: E731
    return sum(int(waiting, 16) for line in lines if port in ends(line) for waiting in line[4].split(":"))


def add(broker, number):
    """So many adds over one connection; each of them is answered."""
    with broker.connect() as client:
        answers = client.many({"cmd": "PUSH", "queue": "q", "name": "task", "data": {"n": n}} for n in range(number))
    assert all(answer["ok"] for answer in answers)
    return len(answers)


def test_frozen(broker, viewer, chromium):
    """a page that is frozen costs clients no answer, holds up next to nothing, and shows the newest add once it is thawed"""
    viewer.open(broker, "adds?group=0")
    viewer.page.wait_for_selector('[data-testid="adds.empty"]')
    with freeze(chromium):
        same(add(broker, ADDS), ADDS)
        held = unread(broker)
        print(f"     {held:,} bytes for the page")
        assert held <= UNREAD_MAX, f"{held:,} bytes wait for a page that does not read"
        newest = broker.rpc({"type": "adds", "limit": 1})["rows"][0]["seq"]
    expect(viewer.page.locator('[data-testid="adds.row"][data-index="0"]')).to_have_attribute("data-seq", str(newest))


def test_closed(broker, viewer):
    """a page that is closed while adds come costs clients no answer"""
    viewer.open(broker)
    viewer.page.wait_for_selector('[data-testid="adds.empty"]')
    with broker.connect() as client:
        sent = [client.send({"cmd": "PUSH", "queue": "q", "name": "task", "data": {}}) for _ in range(500)]
        viewer.close()
        sent += [client.send({"cmd": "PUSH", "queue": "q", "name": "task", "data": {}}) for _ in range(500)]
        assert all(client.read(number)["ok"] for number in sent)
