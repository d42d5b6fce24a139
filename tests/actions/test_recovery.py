"""Every front end reports the same statuses, warns about older payloads, and recovers missing work once."""
from concurrent.futures import ThreadPoolExecutor

import pytest

from actions.places import HOUR, on
from actions.test_original_add import replay, ui
from attach.servers import onceoverd, rows
from kit.assertions import contains, same, until
from kit.broker import Broker


def statuses(broker: Broker, *words: str) -> list[str]:
    return [row["status"] for row in rows("adds", f"127.0.0.1:{broker.port}", *words)]


def block(broker: Broker) -> None:
    """Completes version 1 of a payload, whose key then drops versions 1, 2 and 3."""
    with broker.connect() as wire:
        job = wire.call("PUSH", queue="mail", data={"v": 1}, uniqueKey="k", dedup={"ttl": HOUR}, removeOnComplete=True)["id"]
        wire.call("PULL", queue="mail")
        for version in (1, 2, 3):
            wire.call("PUSH", queue="mail", data={"v": version}, uniqueKey="k", dedup={"ttl": HOUR})
        wire.call("ACK", id=job, result={"sent": True})
        wire.call("PUSH", queue="other", data={})


def release(broker: Broker) -> None:
    with broker.connect() as wire:
        wire.call("RemoveDeduplicationKey", queue="mail", deduplicationId="k")


def test_a_replay_keeps_its_age_across_a_restart(broker: Broker) -> None:
    block(broker)
    same(statuses(broker), ["completed", "repeated", "not-run", "not-run", "pending"])
    release(broker)
    contains(replay(broker, "--not-run", "--oldest-first")[1], '{"v":2}', "1 newer add", "throttle", "Replayed 1 add.")
    broker.stop()
    broker.start()
    same(statuses(broker, "--queue", "mail"), ["completed", "repeated", "pending", "not-run", "pending"])
    code, said = replay(broker, "--not-run")
    assert code != 0
    contains(said, "dropped again", "`k`")
    release(broker)
    contains(replay(broker, "--not-run", "--filter", "key:other")[1], "No adds to replay")
    contains(replay(broker, "--not-run")[1], '{"v":3}', "Replayed 1 add.")
    release(broker)
    same(replay(broker, "--not-run")[0], 0)
    same(len(statuses(broker, "--queue", "mail", "--filter", "status:pending")), 4)
    contains(replay(broker, "--add", "1")[1], "newer add is pending", "already completed")


@pytest.mark.parametrize("scheme", [None, "bunqueue"])
def test_selected_adds_are_replayed_once(broker: Broker, scheme: str | None) -> None:
    block(broker)
    ask = ui(broker, scheme)
    until("the adds are listed", lambda: (not scheme or ask("look")) and ask("adds")["total"] == 5)
    page = ask("adds", limit=10, filter="queue:mail")
    same(page["counts"]["statuses"], {"notRun": 2, "repeated": 1, "superseded": 0})
    contains(ask("add", seq=page["rows"][-1]["seq"])["output"]["text"], '"sent"')
    selected = {"seqs": [row["seq"] for row in page["rows"]]}
    for total in (1, 0):
        release(broker)
        preview = ask("replayAddsPreview", adds=selected)
        same(preview["total"], total)
        contains(str(preview["summary"]), "3 older adds")
        assert ask("replayAdds", adds=selected, plan=preview["plan"])["ok"]
    same(ask("adds", chip="superseded")["total"], 1)


@on("local bullmq6")
@pytest.mark.parametrize("is_bunqueue", [False, True])
def test_overlapping_recoveries_send_each_add_once(place, is_bunqueue: bool) -> None:
    """These adds have no key that could hide a second replay."""
    with place.broker.connect() as wire:
        for number in range(30):
            if is_bunqueue:
                wire.call("Cancel", id=wire.call("PUSH", queue="mail", data={"v": number})["id"])
            else:
                place("DEL", f"bull:mail:{place.do('send', data={'v': number})}")
    with ThreadPoolExecutor() as pool:
        commands = [pool.submit(replay, place.broker, "--not-run") for _ in range(3)]
        until("a recovery has begun", lambda: place.ask("adds", chip="replays")["total"])
        assert "stopped early" not in place.ask("replayAdds", adds={"chip": "notRun"})["message"]
    same([command.result() for command in commands if command.result()[0] not in (0, 3)], [])
    same(sorted(row["replayOf"] for row in place.ask("adds", chip="replays", limit=100)["rows"]), list(range(1, 31)))


@on("local bullmq6")
def test_the_offer_of_a_key_counts_its_removed_job(place) -> None:
    for version in (1, 2):
        place.do("send", data={"v": version}, options=place.key("k"))
    place("DEL", "bull:mail:1", "bull:mail:de:k")
    contains(str(place.ask("replayAddsPreview", adds={"chip": "blocked", "keys": [[place.queue, "k"]]})["summary"]), "1 job", "1 older add")


def test_statuses_follow_evictions(broker: Broker) -> None:
    ask = ui(broker)
    with broker.connect() as wire:
        for key, version in (("a", 1), ("a", 2), ("b", 1)):
            wire.call("PUSH", queue="mail", data={"v": version}, uniqueKey=key)
        same(ask("adds", chip="notRun")["total"], 1)
        while ask("adds", seqs=[3])["total"]:
            wire.call("PUSH", queue="mail", data={"v": 1}, uniqueKey="b")
            wire.call("PUSHB", queue="large", jobs=[{"data": "x" * 250_000, "uniqueKey": "k"}] * 40)
    same(ask("adds", chip="notRun")["total"], 0)
    same(set(statuses(broker, "--queue", "mail")), {"unknown"})


@on("local bullmq6", "local bull4")
def test_a_stuck_key_offers_its_repeats(place) -> None:
    place.do("send", data={"v": 1}, options=place.key("k"))
    place.do("complete", id=place.do("take"))
    place("SET", "bull:mail:de:k", "1")
    place.do("send", data={"v": 1}, options=place.key("k"))
    place("DEL", "bull:mail:de:k")
    same(place.ask("adds", chip="blocked", keys=[[place.queue, "k"]])["total"], 1)
    contains(replay(place.broker, "--not-run")[1], "--repeated", "No adds to replay")
    contains(replay(place.broker, "--not-run", "--repeated")[1], "will run again", "Replayed 1 add.")
    same([row["replayOf"] for row in place.ask("adds", limit=5)["rows"]], [2, None, None])
    same(place.ask("adds", chip="blocked")["total"], 0)


@on("local bullmq6", "redis bullmq5", "redis bullmq6")
def test_a_replaced_add_names_the_job_that_will_run(place) -> None:
    for version in (1, 2, 3):
        place.do("send", data={"v": version}, options={"delay": HOUR, **place.key("k", ttl=HOUR, replace=True)})
    until("the adds are listed", lambda: (place.is_local or place.ask("look")) and place.ask("adds")["total"] == 3)
    listed = place.ask("adds", limit=5, filter="status:*")["rows"]
    same([row["status"] for row in listed], ["pending"] + ["superseded" if place.is_local else "unknown"] * 2)
    work = place.ask("add", seq=listed[-1]["seq"])["row"]["work"]
    same((work["heading"], work["isMissing"]), ("Replaced by job 3", False))
    if place.is_local:
        contains(place.ask("dryRun", **place.ask("draft", seq=1)["add"])["warning"], "older payload will replace the newer one of job `3`")
        for payload, is_older in [('{ "v": 1 }', True), ('{"v":4}', False)]:
            edited = place.ask("draft", seq=1)["add"] | {"dataText": payload}
            same("older payload" in place.ask("dryRun", **edited)["warning"], is_older)
        same(place.ask("replayAddsPreview", adds={"seqs": [1]})["total"], 0)
    else:
        contains(onceoverd("replay", place.server.url, "--queue", "mail", "--not-run", "--yes")[2], "has no add log")


def test_a_repeat_supersedes_although_a_later_copy_fails(broker: Broker) -> None:
    with broker.connect() as wire:
        def push(version: int) -> str:
            return wire.call("PUSH", queue="mail", data={"v": version}, uniqueKey="k", maxAttempts=1)["id"]

        first = push(1)
        wire.call("PULL", queue="mail")
        push(2)
        push(1)
        wire.call("ACK", id=first)
        push(1)
        wire.call("FAIL", id=wire.call("PULL", queue="mail")["job"]["id"])
    same(statuses(broker), ["completed", "superseded", "failed", "failed"])
