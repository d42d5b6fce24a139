"""The add log has every call that a library has sent."""
import shlex

import pytest

from attach.servers import Redis, onceoverd, rows
from kit.assertions import contains, same, until
from kit.broker import Broker
from record.programs import LIBRARIES, address, job, play


@pytest.fixture
def broker():
    with Broker() as started:
        yield started


@pytest.mark.parametrize("library", LIBRARIES)
def test_the_log_has_every_call(broker, library):
    calls = play(broker, "calls", library)
    with broker.connect() as wire:
        logged = wire.call("ListAdds", system="all", asc=True)["data"]["adds"]
    same([[f'{{"number":{number}}}', asked] for number, asked in calls], [[add["script"]["data"]["Loaded"], add["customId"]] for add in logged])
    assert all(add["decision"] != "unknown" for add in logged)
    for asked in {asked for _, asked in calls if asked}:
        answer = rows("why", address(broker), "--queue", "work", asked)[0]
        same((asked, len(answer["recentAdds"])), (asked, sum(other == asked for _, other in calls)))
        assert answer["blocked"] or asked == "unused"


@pytest.mark.parametrize("library", ["bullmq5", "bullmq6"])
def test_a_connected_redis_finds_an_add_by_its_unused_id(library):
    with Redis() as redis:
        play(redis, "calls", library)
        same(len(rows("why", redis.url, "--queue", "work", "unused")[0]["recentAdds"]), 3)


@pytest.mark.parametrize("library", ["bull3", "bull4"])
def test_an_overwritten_job_is_reported_and_kept(broker, library):
    same(play(broker, "overwrite", library), {"newsletter": "b"})
    adds = rows("adds", address(broker))
    same([add.get("overwrittenData") for add in adds], [None, None, {"invoice": 3}])
    contains(adds[2]["why"], "overwrote")
    same([row["warn"] for row in broker.rpc({"type": "adds", "limit": 9})["rows"]], [True, False, False])
    same(job(broker, "3", "--removed")["data"], {"invoice": 3})
    [finding] = rows("check", address(broker), "--ignore", "no-workers")
    same([finding[field] for field in ("code", "severity", "count", "example")], ["lost-change", "warning", 1, "3"])
    same([add["data"] for add in rows(*shlex.split(finding["command"])[1:])], [{"invoice": 3}, {"newsletter": "b"}])
    assert "--add" not in onceoverd("replay", address(broker), "--queue", "work", "--removed", "3", "--yes")[2]
    until("the alert is active", lambda: "lost-change" in [alert["code"] for alert in broker.rpc({"type": "alerts"})["active"]])


@pytest.mark.parametrize("library", ["bullmq5", "bullmq6"])
def test_a_dropped_run_of_a_schedule_is_logged(broker, library):
    blocking = play(broker, "blockedSchedule", library)
    add = rows("adds", address(broker))[-1]
    same([add[field] for field in ("decision", "job", "schedule", "name", "data")],
         ["existing.job_id", blocking, "nightly", "report", {"full": True}])


def test_a_numeric_id_is_explained_and_a_long_one_gets_a_warning():
    with Broker() as broker:
        play(broker, "numericIds", "bullmq6", [42, 42, 1_000, 10**14 - 1])
        assert "14 digits" not in onceoverd("check", address(broker), "--json")[1]
        play(broker, "numericIds", "bullmq6", [100_004_123_456_781, 1_234_567_890_123_456_789])
        adds = rows("adds", address(broker))
        same([add["decision"] for add in adds], ["created", "existing.job_id", *["created"] * 4])
        same(["14 digits" in str(broker.rpc({"type": "add", "seq": seq})) for seq in range(1, 7)], [False] * 4 + [True] * 2)
        contains(onceoverd("check", address(broker), "--json")[1], "14 digits")
