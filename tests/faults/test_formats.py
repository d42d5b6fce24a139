"""Data files that earlier releases wrote open whole.

The files age: their failed job expires after a week, and their schedule becomes due. The broker's clock is therefore set to a fixed date.
"""
import json
import shutil
import time
from contextlib import contextmanager
from datetime import datetime, timedelta
from pathlib import Path

import pytest

from faults.jobs import Folder
from kit.assertions import same, until
from kit.clock import Clock
from redis_server.client import Client
from redis_server.commands import dump

HERE = Path(__file__).parent
FORMATS = range(13, 21)
# Shortly after the newest file was written, and less than a week after the oldest.
WRITTEN = datetime.fromisoformat("2026-12-26T13:00:00Z")
# What the release of format 13 responded. The later files began as its file.
RESPONSES = json.loads((HERE / "format-13.json").read_text(encoding="utf-8"))
IDS = {known["name"]: known["ask"]["id"] for known in RESPONSES if "name" in known}


@contextmanager
def opened(clock, number, date):
    """Starts a broker on a copy of the file of this format, with its clock set to `date`."""
    with Folder() as folder:
        shutil.copyfile(HERE / f"format-{number}.sqlite", folder.file)
        Path(folder.file).chmod(0o600)
        with clock.broker(round(date.timestamp() - time.time()), data=folder.data) as broker, broker.connect() as wire:
            yield broker, wire


def expect_responses(wire, responses):
    for known in responses:
        response = wire.call(**known["ask"])
        for name in known["at"]:
            response = response[name]
        same((known["ask"], response), (known["ask"], known["answer"]))
    same([schedule["name"] for schedule in wire.call("CronList")["crons"]], ["newsletter"])
    same([webhook["url"] for webhook in wire.call("ListWebhooks")["data"]["webhooks"]], ["http://127.0.0.1:1/hook"])
    # This payload is stored in chunks.
    same(wire.call("GetJob", id=IDS["long"])["job"]["data"], {"long": "0123456789abcdef" * 25_000})


def expect_saved_adds(broker):
    """Checks the adds that 0.4.0 saved after its log had been cleared, so that its row numbers are not their sequence numbers."""
    with broker.connect() as wire:
        adds = wire.call("ListAdds", system="all", asc=True)["data"]["adds"]
    same([(add["queue"], add["decision"]) for add in adds[:4]], [
        ("drafts", "created"), ("drafts", "existing.key"), ("work@bullmq", "created"), ("work@bullmq", "created"),
    ])
    same((len(adds), adds[1]["data"]), (5, {"text": "final" * 100}))
    assert adds[0]["seq"] > 1


@pytest.mark.parametrize("number", FORMATS)
def test_released_formats(clock, number):
    with opened(clock, number, WRITTEN) as (broker, wire):
        expect_responses(wire, RESPONSES)
        same(broker.rpc({"type": "overview"})["notices"], [])
        if number == 14:
            (key,) = wire.call("ListDeduplicationKeys", queue="logged")["data"]["keys"]
            same((key["key"], key["hits"]), ("note-1", 1))
            same([row["decision"] for row in broker.rpc({"type": "adds", "limit": 9})["rows"]], ["existing.key", "created"])
            same(wire.call("ListDeduplicationRules")["data"]["rules"], [])
        if number == 15:
            same([rule["same"] for rule in wire.call("ListDeduplicationRules")["data"]["rules"]], [["invoice"]])
            wire.call("PUSH", queue="ruled", name="n", data={"invoice": 1})
            same(broker.rpc({"type": "history", "period": "day", "queue": "ruled"})["total"]["absorbed"], 1)
        if number == 16:
            same(wire.call("GetState", id=wire.call("PUSH", queue="pay", name="n", data={}, dependsOn=["paid-1"])["id"])["state"], "waiting")
        if number == 17:
            same(wire.call("GetJob", id="from-bunqueue")["job"]["data"], {"n": 1})
        if number == 18:
            adds = broker.rpc({"type": "adds", "limit": 2})["rows"]
            same([(row["queue"], row["decision"]) for row in adds], [("saved", "existing.key"), ("saved", "created")])
        if number == 19:
            expect_saved_adds(broker)
            broker.kill()
            expect_saved_adds(broker.start())


def test_format_20_keeps_its_redis_data_and_add_log(clock: Clock) -> None:
    with opened(clock, 20, WRITTEN) as (broker, _):
        with Client(broker.port, 2) as client:
            # What 0.5.0 returned for this file.
            same([str(key) for key in sorted(dump(client).items())], (HERE / "format-20-redis.txt").read_text(encoding="utf-8").splitlines())
            same([client("RPUSH", "list", item) for item in "cde"], [5, 6, 7])
            before = dump(client)
        broker.kill()
        with broker.start().connect() as wire, Client(broker.port, 2) as client:
            same(dump(client), before)
            adds = wire.call("ListAdds", system="all", asc=True)["data"]["adds"]
    same([(add["seq"], add["decision"]) for add in adds[5:]], [(12, "created"), (13, "created"), (14, "existing.key")])
    same((adds[5]["trace"]["end"]["state"], adds[5]["trace"]["end"]["isRemoved"]), ("completed", True))
    same(json.loads(adds[7]["script"]["data"]["Loaded"]), {"text": "late" * 100})


@pytest.mark.parametrize("number", FORMATS)
def test_a_year_later_only_the_failed_job_has_expired(clock, number):
    with opened(clock, number, WRITTEN + timedelta(days=365)) as (_, wire):
        until("the failed job has expired", lambda: wire.call("GetState", id=IDS["dead"])["state"] == "unknown")
        expect_responses(wire, [known for known in RESPONSES if known["ask"].get("id") != IDS["dead"]])
