"""The local broker's alert log, mutes and queue depth across a crash, a long stop and a reset."""
import json
import re
import subprocess
import urllib.error
import urllib.request

import pytest

from kit.assertions import PATIENCE_S, same, until
from kit.broker import program

OUTAGE_S, STOP_S = 125, 1_200


@pytest.fixture
def broker(clock):
    with clock.broker() as started:
        yield started


def alerts(broker):
    return broker.rpc({"type": "alerts"})


def history(broker):
    return broker.rpc({"type": "history", "period": "hour", "queue": "reports"})


def through_read_only_link(broker, request):
    token = until("the link is printed", lambda: re.search(r"only to look at \S+#token=(\S+)", "".join(broker.output)))[1]
    headers = {"Content-Type": "application/json", "Authorization": f"Bearer {token}"}
    try:
        response = urllib.request.urlopen(urllib.request.Request(broker.url + "/rpc", json.dumps(request).encode(), headers), timeout=PATIENCE_S)
    except urllib.error.HTTPError as error:
        response = error
    with response:
        return json.load(response)


def raise_alert(clock, broker):
    """Leaves three jobs without a worker. Returns the alert, and a time at which the broker had already seen the jobs."""
    with broker.connect() as wire:
        for number in range(3):
            wire.call("PUSH", queue="reports", data={"number": number})
    until("a check has seen the jobs", lambda: history(broker)["depthNow"] == 3)
    seen_at = broker.now()
    clock.set(OUTAGE_S)
    [alert] = until("the alert is raised", lambda: alerts(broker)["active"])
    return alert, seen_at


def stop_for_long(clock, broker):
    broker.stop()
    clock.set(OUTAGE_S + STOP_S)
    broker.start()


def test_outage(clock, broker):
    """an outage starts before its grace period ends, and the read-only link sees it but cannot mute it"""
    alert, seen_at = raise_alert(clock, broker)
    same((alert["title"], alert["code"]), ('No workers on queue "reports"', "no-workers"))
    assert alert["startedAt"] <= seen_at, alert
    same(through_read_only_link(broker, {"type": "overview"})["alerts"], {"count": 1, "severity": "error"})
    same(through_read_only_link(broker, {"type": "muteQueue", "queue": "reports", "muted": True})["code"], "readOnly")


def test_crash(clock, broker):
    """an active alert keeps its start, and its queue stays muted, across kill -9"""
    raise_alert(clock, broker)
    same(broker.rpc({"type": "muteQueue", "queue": "reports", "muted": True})["ok"], True)
    before = alerts(broker)
    broker.kill()
    after = alerts(broker.start())
    same((after["active"], after["resolved"], after["mutedQueues"]), (before["active"], [], [{"queue": "reports", "until": None}]))


def test_long_stop(clock, broker):
    """after a long stop, jobs that still wait are the same alert, and the charts have a gap"""
    alert, _ = raise_alert(clock, broker)
    stopped_at = broker.now()
    stop_for_long(clock, broker)
    same(alerts(broker)["resolved"], [])
    view = history(broker)
    same([(band["startedAt"], band["end"], band["peak"]) for band in view["alerts"]], [(alert["startedAt"], "active", "peak backlog: 3 jobs")])
    stopped = [point for point in view["points"] if 120_000 < point["at"] - stopped_at < (STOP_S - 120) * 1000]
    same({(point["gap"], point["depth"]) for point in stopped}, {(True, None)})


def test_reset(clock, broker):
    """a reset keeps the alert log, and deletes the queue depth with the charts"""
    raise_alert(clock, broker)
    stop_for_long(clock, broker)
    same(history(broker)["total"]["depth"], 3)
    subprocess.run([program(), "reset", "--data", broker.data], check=True, capture_output=True, timeout=PATIENCE_S)
    until("the depth is deleted", lambda: history(broker)["total"]["depth"] == 0)
    same(len(alerts(broker)["resolved"]), 1)
