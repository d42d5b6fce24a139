"""Every read request gets the same response as the first request on a new connection as it does after the server has been polled."""
import re
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from conformance.driver_bull import Bull
from conformance.drivers import HOUR, BullMq, Bunqueue, Onceover
from conformance.session import Refused, Session
from kit.assertions import same
from kit.broker import ROOT
from kit.clock import NOT_DUE
from kit.proxy import Proxy

QUEUE = "orders"
# These fields depend on when, and how often, the server was read. A broker looks up the name of a client in the background.
VOLATILE = {"now", "revision", "staleAt", "plan", "token", "until", "addsPerS", "idle", "life", "client", "connectedAt"}
DURATION = re.compile(r"\b\d[\d.]*(ms|s|m|h)\b( \d+[sm]\b)?( ago)?|just now")


def stable(value):
    if isinstance(value, dict):
        return {name: stable(field) for name, field in value.items() if name not in VOLATILE}
    if isinstance(value, list):
        return [stable(item) for item in value]
    return DURATION.sub("DURATION", value) if isinstance(value, str) else value


def read(t, kind, fields):
    try:
        response = t.rpc(kind, **fields)
    except Refused as refused:
        return {"refused": refused.code}
    if kind == "jobs" and response["next"]:
        # A page ends early on a busy machine.
        response = {**response, "rows": response["rows"] + read(t, kind, {**fields, "after": response["next"]})["rows"], "next": None}
    if kind == "keyScenario":
        # The rest depends on how long the job has waited.
        return response["lanes"][0], response["script"], response["payloads"]
    if kind == "history":
        # The intervals move with the clock.
        return response["queues"], {**response["total"], "at": None}
    return stable(response)


def read_requests(t, job):
    adds, key, now = t.rpc("adds", limit=1)["rows"], {"queue": QUEUE, "key": "held"}, round(time.time() * 1000)
    return {
        "overview": {}, "queues": {}, "alerts": {},
        "adds": {"limit": 10}, "keys": {"limit": 10}, "jobs": {"limit": 10}, "schedules": {"limit": 10},
        "add": {"seq": adds[0]["seq"] if adds else 1},
        "key": key, "releasePreview": key, "why": {**key, "queue": None},
        "keyHistory": {**key, "jobId": False}, "keyScenario": {**key, "jobId": False},
        "keysPreview": {"keys": {"by": "matching", "filter": f"queue:{QUEUE}", "chip": "all"}},
        "job": {"id": job}, "jobData": {"id": job}, "flow": {"id": job},
        "jobsPreview": {"action": "remove", "jobs": {"by": "ids", "ids": [job]}},
        "history": {"queue": QUEUE, "period": "hour"},
        "hotspots": {"queue": QUEUE, "from": now - HOUR, "to": now + HOUR},
        "readAdd": {"text": '{"cmd": "PUSH", "queue": "orders", "data": {}}', "origin": None},
        "removeFlowPreview": {"id": job}, "runSchedulePreview": {"queue": QUEUE, "name": "yearly"},
        "draft": {"id": job}, "replayFlowPreview": {"seq": adds[0]["seq"] if adds else 1},
        "replayAddsPreview": {"adds": {"chip": "notRun"}},
        "dryRun": {**key, "dataText": "{}"},
        "cleanPreview": {"queue": QUEUE, "state": "failed", "olderThanMs": 0},
    }


@pytest.mark.parametrize("server", [(BullMq, "bullmq5"), (Bull, "bull4"), (Bunqueue,), (Onceover,)], ids=lambda args: args[0].__name__)
def test_first_request(server, running, broker):
    driver = running(*server)
    driver.clear()
    driver.add_in_state(QUEUE, "failed")
    # A waiting job would raise an alert after some time.
    job = driver.add_in_state(QUEUE, "delayed", key="held")
    driver.add(QUEUE, key="held")
    driver.add_schedule(QUEUE, "yearly", NOT_DUE)
    with Proxy(driver.port) as proxy:
        t = Session(broker, driver, proxy, QUEUE)
        t.connect()
        t.wait("everything is read", lambda: t.rpc("look")["againMs"] >= 1000)
        requests = read_requests(t, t.id(job))
        expected = {kind: read(t, kind, fields) for kind, fields in requests.items()}
        same(set(requests), set(re.findall(r'"type": "(\w+)"', Path(ROOT, "ui/src/bindings/QueueQuery.ts").read_text())))
        refused = {kind for kind in requests if "refused" in expected[kind]} - {"removeFlowPreview", "runSchedulePreview", "replayFlowPreview"}
        if not isinstance(driver, Onceover):
            refused.remove("replayAddsPreview")
        same(refused, set() if expected["adds"]["rows"] else {"add", "keyScenario"})

        def reconnect():
            # An address with a password always opens a new connection.
            t.at = None
            t.at = t.rpc("openPlace", address=t.address)["address"]

        for kind, fields in requests.items():
            reconnect()
            same({kind: read(t, kind, fields)}, {kind: expected[kind]})

        reconnect()
        with ThreadPoolExecutor(len(requests)) as pool:
            for kind, response in pool.map(lambda kind: (kind, read(t, kind, requests[kind])), requests):
                same({kind: response}, {kind: expected[kind]})
