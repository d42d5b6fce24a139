"""An application's own Redis keys are never listed or deleted as queues or jobs."""
from actions.places import HOUR, on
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


@on("redis bullmq6", "local bullmq6")
def test_a_typed_prefix_makes_no_key(place):
    place.do("send", prefix="shop")
    place("SET", "shop:i18n:de:hello", "Hallo")
    place("SET", "shop:i18n:de:visits", "7", "PX", HOUR)
    for queue in ("shop:i18n", "i18n"):
        for command, *words in (["keys"], ["release", "hello", "--yes"], ["release", "visits", "--yes"]):
            code, _, error = onceoverd(command, place.server.url, "--queue", queue, *words)
            assert code == 1 and "not found" in error, (command, queue, words, error)
    assert place("EXISTS", "shop:i18n:de:hello", "shop:i18n:de:visits") == 2


@on("redis bullmq5", "redis bullmq6")
def test_a_leftover_key_is_listed_once_it_blocks_an_add(place):
    place("SET", "shop:mail:de:weekly", "7", "PX", HOUR)
    assert place.do("send", prefix="shop", options={"deduplication": {"id": "weekly"}}) == "7"
    assert [row["key"] for row in rows("keys", place.server.url)] == ["weekly"]
    rows("release", place.server.url, "--queue", "shop:mail", "weekly", "--yes")
    assert not place("EXISTS", "shop:mail:de:weekly")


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
