"""Job lists that are too long to read completely are sorted too."""
from random import Random
from typing import Any

from actions.places import HOUR, on
from attach.bunqueue_servers import TOKEN, Server
from kit.assertions import contains, same
from kit.broker import Broker

START = 1_700_000_000_000


def add_bulk(place: Any, queue: str, times: list[int], *options: dict) -> None:
    jobs = [{"name": "ship", "data": {}, "opts": {"timestamp": at, **options[at % len(options)]}} for at in times]
    place.do("call", queue, method="addBulk", args=[jobs])


def first_rows(place: Any, count: int, **query: Any) -> list[dict]:
    rows = []
    page = {"next": None}
    while len(rows) < count:
        page = place.ask("jobs", limit=count - len(rows), after=page["next"], **query)
        same((page.get("unsorted"), page.get("roughlySorted")), (None, None))
        rows += page["rows"]
    return rows


@on("local bullmq6", "redis bullmq5", "local bull4")
def test_jobs_are_sorted_whatever_their_place_in_redis(place: Any) -> None:
    times = Random(1).sample(range(START, START + 620), 620)
    add_bulk(place, "mail", times[:20], {}, {"priority": 3}, {"delay": 100_000 * HOUR})
    add_bulk(place, "sync", times[20:], {}, {}, {}, {"lifo": True}, {"priority": 2})
    for ending in ("complete", "fail") * 3:
        place.do(ending, id=place.do("take"))
    newest = sorted(times, reverse=True)
    for query, expected in (
        ({"sort": "created"}, newest[:380]),
        ({"sort": "created", "reverse": True}, sorted(times)[:30]),
        ({"sort": "queue"}, sorted(times[:20], reverse=True) + [max(times[20:])]),
        ({"sort": "created", "filter": "priority:2"}, [at for at in newest if at % 5 == 4 and at in times[20:]][:5]),
    ):
        same([row["createdAt"] for row in first_rows(place, len(expected), **query)], expected)
    failed = first_rows(place, 3, sort="failed")
    same([row["finishedAt"] for row in failed], sorted((row["finishedAt"] for row in failed), reverse=True))


@on("local bullmq6", "redis bullmq6")
def test_only_a_connection_gives_up_the_exact_order(place: Any) -> None:
    """the newest job is at the end of the list where the oldest ones usually are"""
    newest = place.do("send")
    script = "for n = 2, 5200 do redis.call('HSET', KEYS[1] .. n, 'timestamp', n) redis.call('LPUSH', KEYS[1] .. 'wait', n) end"
    place("EVAL", script, 1, "bull:mail:")
    page = place.ask("jobs", sort="created", limit=2)
    ids = [row["id"].rpartition("/")[2] for row in page["rows"]]
    if place.is_local:
        same((ids, page.get("roughlySorted")), ([newest, "5200"], None))
    else:
        same(ids, ["5200", "5199"])
        contains(page["roughlySorted"], "approximate")


@on("redis bullmq6")
def test_finished_jobs_are_sorted_without_reading_them_all(place: Any) -> None:
    newest = place.do("send")
    script = "for n = 2, 9000 do redis.call('HSET', KEYS[1] .. n, 'timestamp', n) redis.call('ZADD', KEYS[1] .. 'completed', n + n % 9, n) end"
    place("EVAL", script, 1, "bull:mail:")
    same([row["id"] for row in first_rows(place, 200, sort="created")], [f"mail/{job}" for job in (newest, *range(9000, 8801, -1))])


def test_a_connection_to_bunqueue_is_sorted(broker: Broker) -> None:
    with Server() as server:
        for queue, first in (("mail", START), ("sync", START + 1)):
            jobs = [{"name": "ship", "data": {}, "timestamp": float(at), "priority": at % 3} for at in range(first, START + 520, 2)]
            assert server.wire.call("PUSHB", queue=queue, jobs=jobs)["ok"]
        at = broker.rpc({"type": "openPlace", "address": server.url, "password": TOKEN})["address"]
        for reverse, expected in ((False, [519, 518, 517, 516]), (True, [0, 1, 2, 3])):
            page = broker.rpc({"type": "jobs", "at": at, "sort": "created", "reverse": reverse, "limit": 4})
            same([row["createdAt"] - START for row in page["rows"]], expected)
