"""The deduplication keys of BullMQ's queues: what they are taken for, and what a release leaves behind."""
import json
import os

import pytest

from attach.servers import HERE, Redis, keys, make, onceoverd
from kit.assertions import contains, same

VERSIONS = ("bullmq5", "bullmq6")
with open(os.path.join(HERE, "scenarios.json"), encoding="utf-8") as file:
    SCENARIOS = json.load(file)["scenarios"]


@pytest.fixture(scope="module")
def scenario_data():
    """A dump of the queues that BullMQ 5 makes for all scenarios."""
    with Redis() as server:
        make(server)
        return server.saved("")


@pytest.fixture
def redis(redis, scenario_data):
    redis.restore("", scenario_data)
    return redis


def place(scenario):
    return scenario["prefix"], scenario["queue"]


def beginning(scenario):
    return "{}:{}:".format(*place(scenario))


def release(redis, scenario, *more, **options):
    return onceoverd("release", redis.url, "--queue", beginning(scenario)[:-1], scenario["key"], *more, **options)


@pytest.mark.parametrize("version", VERSIONS)
def test_verdicts(redis, version):
    """each key of scenarios.json is read as it says there, whichever BullMQ made it"""
    if version != "bullmq5":
        redis("FLUSHALL")
        make(redis, bullmq=version)
    found = {(row["prefix"], row["queue"]): row for row in keys(redis.url)}
    same(len(found), len(SCENARIOS))
    for scenario in SCENARIOS:
        row = found[place(scenario)]
        ttl = scenario["ttlMs"]
        assert row["ttlMs"] is None if ttl is None else ttl[0] <= row["ttlMs"] <= ttl[1], row
        for field in ("key", "owner", "ownerState", "verdict"):
            assert row[field] == scenario[field], f"{scenario['name']}: {field} is {row[field]}, not {scenario[field]}"


def test_chosen(redis):
    """--queue finds a queue with and without its prefix, --stray the stuck keys only, and these come first"""
    same([row["prefix"] for row in keys(redis.url, "--queue", "at-other-prefix")], ["shop:{eu}"])
    same([row["queue"] for row in keys(redis.url, "--queue", "shop:{eu}:at-other-prefix")], ["at-other-prefix"])
    same(keys(redis.url, "--queue", "bull:at-waiting")[0]["verdict"], "rightful")
    stray = {scenario["queue"] for scenario in SCENARIOS if scenario["verdict"] == "stray"}
    same({row["queue"] for row in keys(redis.url, "--stray")}, stray)
    same({row["queue"] for row in keys(redis.url)[:len(stray)]}, stray)
    code, _, said = onceoverd("keys", redis.url, "--queue", "nowhere")
    same(code, 1)
    contains(said, "BullMQ queue `nowhere` was not found")


def test_table(redis):
    """people get a table, with a sentence for each key and one for all"""
    code, out, said = onceoverd("keys", redis.url)
    same(code, 0)
    contains(out, "Stuck: job 1 no longer exists.", "Stuck: job 1 has no state, so it will never run.", "Held by job 3 (delayed).")
    contains(said, "20 keys. 4 stuck keys", "Redis 7")
    same(len(out.splitlines()), 21)


def test_foreign_names(redis):
    """names that only look like BullMQ's are left alone, and a key may look like another queue"""
    redis("SET", "shop:texts:de:hello", "Hallo")
    redis("SET", "shop:texts:dn", "x")
    with_colons = "a:de:b *[?]\\ \x1b[31m"
    redis("HSET", "bull:at-colons:meta", "opts.maxLenEvents", 10000)
    redis("SET", f"bull:at-colons:de:{with_colons}", 7)
    found = keys(redis.url, "--stray")
    assert not [row for row in found if row["queue"] == "texts"], found
    same([row["key"] for row in found if row["queue"] == "at-colons"], [with_colons])
    _, out, _ = onceoverd("keys", redis.url, "--queue", "at-colons")
    assert "\x1b" not in out
    same(onceoverd("release", redis.url, "--queue", "at-colons", with_colons, "--yes")[0], 0)


def test_long_lists(redis):
    """a job is found in a long list, and a missing one is missed"""
    at = "bull:at-long:"
    redis("HSET", f"{at}meta", "opts.maxLenEvents", 10000)
    for first in range(0, 25_000, 5_000):
        redis("RPUSH", f"{at}wait", *range(first, first + 5_000))
    owners = [0, 950, 1_000, 12_345, 24_999, 25_000]
    for owner in owners:
        redis("HSET", f"{at}{owner}", "deid", f"k{owner}", "timestamp", 1)
        redis("SET", f"{at}de:k{owner}", owner)
    found = {int(row["owner"]): row["ownerState"] for row in keys(redis.url, "--queue", "at-long")}
    same(found, {owner: "waiting" if owner < 25_000 else "in-no-list" for owner in owners})


@pytest.mark.parametrize("version", VERSIONS)
@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario["name"])
def test_as_bullmq(shared_bullmq, scenario_data, scenario, version):
    """a release leaves in Redis exactly what BullMQ's own leaves, key by key, and the next add does what was foretold"""
    redis, bullmq = shared_bullmq.redis, shared_bullmq
    redis.restore("", scenario_data)
    at, made = place(scenario), scenario["addCreatesJob"]
    bullmq.ask("open", version, *at)
    before = redis.saved(beginning(scenario))

    def values():
        # BullMQ writes `meta` whenever it opens a queue, some time later.
        return {name: value for name, value in redis.exact(beginning(scenario)).items() if not name.endswith(":meta")}

    same(bullmq.ask("add", version, *at, key=scenario["key"])["created"], made["before"][version])
    redis.restore(beginning(scenario), before)
    bullmq.ask("release", version, *at, key=scenario["key"])
    theirs = values()
    redis.restore(beginning(scenario), before)
    code, _, said = release(redis, scenario, "--yes")
    assert code == (3 if scenario["owner"] is None else 0), f"{scenario['name']}: {code} {said}"
    ours = values()
    assert ours == theirs, f"{scenario['name']}, {version}: {[name for name in {*ours, *theirs} if ours.get(name) != theirs.get(name)]}"
    same(bullmq.ask("add", version, *at, key=scenario["key"])["created"], made["afterRelease"])


def test_questions(redis):
    """a release says what it does and asks; no answer is a No, and another owner than the named one keeps its key"""
    scenario = next(scenario for scenario in SCENARIOS if scenario["name"] == "active")
    code, _, said = release(redis, scenario)
    same(code, 1)
    contains(said, "does not stop job `1`", "both may run at the same time", "Nothing was changed")
    same(release(redis, scenario, answer="n\n")[0], 1)
    code, _, said = release(redis, scenario, "--yes", "--owner", "2")
    same(code, 3)
    contains(said, "not held by job 2")
    same(redis("GET", f"{beginning(scenario)}de:order-42"), "1")
    same(release(redis, scenario, "--owner", "1", answer="y\n")[0], 0)
    same(redis("GET", f"{beginning(scenario)}de:order-42"), None)
    same(release(redis, scenario, "--yes")[0], 3)


@pytest.mark.parametrize("name", ["next-kept", "kept-add-left"])
def test_kept_adds(redis, name):
    """--drop-kept removes the add that is kept, with a key or without one"""
    scenario = next(scenario for scenario in SCENARIOS if scenario["name"] == name)
    before = redis.saved(beginning(scenario))
    same(release(redis, scenario, "--drop-kept", "--yes")[0], 0)
    gone = set(before) - set(redis.saved(beginning(scenario)))
    same(gone, {name for name in before if ":de:" in name or ":dn:" in name})


def test_own_broker(broker):
    """without an address it is the local broker, with the same columns"""
    port = ("--port", str(broker.port))
    same(keys(*port), [])
    with broker.connect() as wire:
        made = wire.call("PUSH", queue="emails", data={}, uniqueKey="welcome-42", dedup={"ttl": 3_600_000})
    [row] = keys(*port)
    assert 0 < row.pop("ttlMs") <= 3_600_000
    same(row, {"prefix": None, "queue": "emails", "key": "welcome-42", "owner": made["id"], "ownerState": "waiting", "verdict": "rightful",
               "kind": "key", "stuck": False})
    same(onceoverd("release", *port, "--queue", "emails", "welcome-42", "--yes")[0], 0)
    same(keys(*port), [])
    same(onceoverd("release", *port, "--queue", "emails", "welcome-42", "--yes")[0], 3)
