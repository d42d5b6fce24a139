"""An application's own Redis keys are never listed or deleted as queues or jobs."""
from actions.places import on
from attach.servers import onceoverd, rows


@on("redis bullmq6", "local bullmq6")
def test_generic_signs_make_no_queue(place):
    place.do("send")
    place("HSET", "shop:orders:meta", "version", "2")
    place("SET", "shop:orders:id", "1001")
    place("XADD", "shop:orders:events", "*", "event", "added")
    place("RPUSH", "shop:orders:active", "1001")
    place("HSET", "shop:orders:1001", "name", "Ada", "timestamp", "1", "total", "19.90")
    place("HSET", "shop:catalog:meta", "version", "v:1")
    before = place.stored("shop")
    assert [row["queue"] for row in rows("queues", place.server.url)] == ["mail"]
    for words in (["remove", "1001"], ["pause"], ["add", "--data", "{}"]):
        for queue in ("shop:orders", "shop:catalog"):
            assert onceoverd(words[0], place.server.url, "--queue", queue, *words[1:], "--yes")[0] == 1, words
    assert place.stored("shop") == before


@on("redis bullmq4")
def test_a_queue_without_settings_is_recognized_by_its_jobs(place):
    place.do("send", prefix="shop")
    place("DEL", "shop:mail:meta")
    assert [row["queue"] for row in rows("queues", place.server.url)] == ["mail"]


@on("redis bullmq6", "redis bull4", "local bullmq5")
def test_only_jobs_and_their_fragments_are_removed(place):
    job = place.do("send")
    own = {"settings": ["limit", "5"], "sender": ["name", "Ada"], "listed": ["timestamp", "1", "total", "2"], f"{job}:logs": ["level", "debug"]}
    fragments = {"reported": ["progress", "50"], "started": ["processedOn", "1", "ats", "1"]}
    for name, fields in (own | fragments).items():
        place("HSET", f"bull:mail:{name}", *fields)
    place("LPUSH", "bull:mail:wait", "listed")
    for target in [*own, *fragments, "--all"]:
        onceoverd("remove", place.server.url, "--queue", "mail", target, *(["--state", "waiting"] if target == "--all" else []), "--yes")
    assert [name for name in [job, *own, *fragments] if place("EXISTS", f"bull:mail:{name}")] == list(own)
