"""The UI's details of one key, job or add use all the evidence that their server has."""

from functools import partial

import pytest

from attach.servers import onceoverd
from attach.test_history import opened
from kit.assertions import until
from kit.rest import Client


@pytest.fixture
def mail(bullmq):
    return partial(bullmq.ask, bullmq="bullmq6", prefix="bull", queue="mail")


def test_only_an_expired_lock_means_a_lost_worker(broker, redis, mail):
    for _ in range(2):
        mail("send")
        mail("take")
    redis("DEL", "bull:mail:1:lock")
    ask = opened(broker, redis, "mail")
    lost = {row["id"]: row.get("isAbandoned") for row in ask("jobs", limit=9)["rows"]}
    assert lost == {"mail/1": True, "mail/2": None}
    assert ask("job", id="mail/1")["life"][-1]["text"] == "Started, then lost its lock"
    assert ask("job", id="mail/2")["life"][-1]["text"] == "Running"
    assert "lock has expired" in ask("jobsPreview", action="return", jobs={"by": "ids", "ids": ["mail/1"]})["note"]


@pytest.mark.parametrize("permission", ["+@scripting", "-@scripting"])
def test_the_events_say_how_each_job_with_an_id_ended(broker, redis, mail, permission):
    for runs in (["fail", "fail"], ["fail", "complete"], []):
        mail("send", options={"jobId": "a", "attempts": 2, "removeOnFail": True, "removeOnComplete": True})
        for outcome in runs:
            mail(outcome, id=mail("take"))
    mail("remove", id="a")
    redis("ACL", "SETUSER", "default", permission)
    ask = opened(broker, redis, "mail")
    adds = until("the adds are read", lambda: len(found := ask("adds", limit=9)["rows"]) == 3 and found)
    assert [ask("add", seq=add["seq"])["since"] for add in adds] == [
        "The job no longer exists.",
        "The job completed after 2 runs, and was removed. A later add reused its ID.",
        "The job failed after 2 runs with `no stock`, and was removed. A later add reused its ID.",
    ]


@pytest.mark.parametrize("options", [{"jobId": "a"}, {"deduplication": {"id": "a", "ttl": 3_600_000}}])
def test_the_count_of_blocked_adds_survives_trimming(broker, redis, mail, options):
    mail("send", options=options)
    mail("fail", id=mail("take"))
    mail("many", count=7, options=[options])
    ask = opened(broker, redis, "mail")
    until("the row is listed", lambda: ask("keys", limit=9)["rows"])

    def explanation():
        return ask("why", queue="mail", key="a")["answers"][0]["explanation"]

    assert " 7 blocked adds" in explanation()
    mail("many", count=15, options=[options])
    until("the new adds are counted", lambda: " 22 blocked adds" in explanation())
    redis("XTRIM", "bull:mail:events", "MAXLEN", 3)
    assert " 22 blocked adds" in explanation()


def test_a_history_has_the_users_own_changes(broker, redis, mail):
    mail("send", options={"jobId": "a"})
    mail("fail", id=mail("take"))
    mail("send", options={"deduplication": {"id": "k"}})
    ask = opened(broker, redis, "mail")
    until("the adds are read", lambda: len(ask("adds", limit=9)["rows"]) == 2)
    ask("allowChanges", allowed=True)

    def history(key, is_job_id):
        return [event["text"] for event in ask("keyHistory", queue="mail", key=key, jobId=is_job_id, seq=None)["events"]]

    release = ask("releasePreview", queue="mail", key="k")
    assert ask("releaseKey", **{field: release[field] for field in ("queue", "key", "ownerId", "generation")})["ok"]
    assert "The key was released" in history("k", False)
    assert history("a", True)[-1] == "The ID is in use"
    assert ask("removeJob", id="mail/a")["ok"]
    assert history("a", True)[-1] == "The job was removed, which freed the ID"


def test_why_recognizes_a_pasted_id(broker, redis, mail):
    mail("send", options={"jobId": "order-1"})
    with broker.connect() as wire:
        wire.call("PUSH", queue="mail", data={}, jobId="order-1")
    for pasted in ("order-1 ", '"order-1"', " 'order-1'\n"):
        assert "Did you mean `order-1`?" in broker.rpc({"type": "why", "queue": "mail", "key": pasted})["answers"][0]["explanation"]
        assert [answer["key"] for answer in broker.rpc({"type": "why", "key": pasted})["answers"]] == ["order-1"]
        assert "Did you mean `order-1`?" in onceoverd("why", redis.url, "--queue", "mail", "--json", pasted)[1]
    assert broker.rpc({"type": "why", "queue": "mail", "key": "order-2 "})["answers"][0]["title"] == "Not blocked"


def test_stuck_bunqueue_ids_are_paged_among_the_keys(broker):
    with broker.connect() as wire:
        child = wire.call("PUSH", queue="parts", data={}, maxAttempts=1)["id"]
        for number in range(3):
            wire.call("PUSH", queue="reports", data={}, jobId=f"id-{number}", dependsOn=[child])
            waiting = wire.call("PUSH", queue="reports", data={}, uniqueKey=f"key-{number}")["id"]
        assert broker.rpc({"type": "keys", "limit": 9})["counts"]["stuck"] == 0
        wire.call("FAIL", id=child, token=wire.call("PULL", queue="parts", owner="worker")["token"], error="no stock")
        wire.call("PUSH", queue="reports", data={}, jobId="id-1")
    assert [row["collapsed"] for row in broker.rpc({"type": "keys", "chip": "stuck", "limit": 9})["rows"]] == [1, 0, 0]
    assert "No worker" in broker.rpc({"type": "job", "id": waiting})["note"]
    for sort in ("attention", "timeLeft", "key"):
        listed = []
        page = {"next": None}
        for _ in range(3):
            page = broker.rpc({"type": "keys", "limit": 2, "sort": sort, "after": page["next"]})
            listed += [row["key"] for row in page["rows"]]
        assert sorted(listed) == ["id-0", "id-1", "id-2", "key-0", "key-1", "key-2"]
        assert page["next"] is None
        assert page["counts"]["stuck"] == 3
    first = Client(broker).good("GET", "/deduplication-keys?system=all&limit=4")
    second = Client(broker).good("GET", f"/deduplication-keys?system=all&after={first['next']}")
    assert [row["key"] for row in first["keys"] + second["keys"]] == ["key-0", "key-1", "key-2", "id-0", "id-1", "id-2"]
