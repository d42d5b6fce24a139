"""Follows the advice for a blocking job ID with old and new libraries. It must work, or name a version that is newer than the library."""
import json
import re

import pytest

from attach.servers import Program, Redis, rows
from kit.assertions import contains, same, until
from redis_server.client import TextClient

VERSIONS = {"bullmq4": (4, 18), "bullmq513": (5, 13), "bullmq5": (5, 81), "bullmq6": (6, 7), "bull3": (3, 29), "bull4": (4, 16)}


class Orders:
    def __init__(self, redis, program, library):
        self.redis, self.program, self.library, self.adds = redis, program, library, 0

    def call(self, action, **fields):
        return self.program.ask(action, self.library, "bull", "orders", **fields)

    def add(self, **options):
        """Adds a new payload, and returns whether that created a job."""
        self.adds += 1
        job = self.call("send", data={"task": self.adds}, options=options)
        return json.loads(self.redis("HGET", f"bull:orders:{job}", "data")) == {"task": self.adds}

    def fail_all(self):
        while self.redis("LLEN", "bull:orders:wait"):
            self.call("fail", id=self.call("take"))

    def why(self, text):
        return rows("why", self.redis.url, "--queue", "orders", text)[0]

    def is_too_old_for(self, advice):
        needed = re.search(r"needs Bull(?:MQ)? (\d+)\.(\d+) or later", advice)
        return bool(needed) and VERSIONS[self.library] < (int(needed[1]), int(needed[2]))


@pytest.fixture
def orders(library, server):
    with TextClient(server) as client, Program(client) as program:
        yield Orders(client, program, library)


def options_of(change, name):
    code = change["code"].replace("{ id", f'{{ id: "{name}"')
    options = json.loads(re.sub(r"(\w+):", r'"\1":', f"{{{code}}}"))
    return options if "{ id" in change["code"] else {"jobId": name, **options}


@pytest.mark.parametrize("library", VERSIONS)
def test_prevention(orders):
    orders.add(jobId="first")
    orders.fail_all()
    assert not orders.add(jobId="first")
    separate, *changes = orders.why("first")["prevention"]
    contains(separate["text"], "different tasks", "its own job ID")
    for number, change in enumerate(changes):
        contains(change["text"], "still discarded")
        if orders.is_too_old_for(change["text"]):
            continue
        options = options_of(change, f"order-{number}")
        same((options, orders.add(**options), orders.add(**options)), (options, True, False))
        orders.fail_all()
        assert orders.add(**options), options


@pytest.mark.parametrize("library", VERSIONS)
def test_advice_for_a_late_duplicate(orders):
    orders.add(jobId="first")
    orders.call("take")
    orders.add(jobId="first")
    advice = orders.why("first")["lateDuplicates"]
    contains(advice, "give them different job IDs")
    named = {option for option in ("deduplication", "debounce", "keepLastIfActive") if option in advice}
    available = {"bull4": {"debounce"}, **{library: {"deduplication", "keepLastIfActive"} for library in ("bullmq5", "bullmq6")}}
    same(named, available.get(orders.library, set()))


@pytest.mark.parametrize("library", ["bullmq4", "bullmq513", "bullmq5"])
def test_an_ignored_key_is_reported(orders, server):
    def explanations(address):
        return [add["why"] for add in rows("adds", address, "--queue", "orders")]

    with Redis() as redis, Program(redis) as program:
        for queue in (orders, Orders(redis, program, orders.library)):
            is_ignored = [queue.add(deduplication={"id": "k"}), queue.add(deduplication={"id": "k"})][1]
            same(is_ignored, orders.library != "bullmq5")
            same(["`deduplication` needs BullMQ 5.18" in why for why in explanations(queue.redis.url)], [is_ignored] * 2)


@pytest.mark.parametrize("library", ["bullmq513"])
def test_debounce_gets_no_warning(orders, server):
    same([orders.add(debounce={"id": "k"}), orders.add(debounce={"id": "k"})], [True, False])
    logged = until("both adds are logged", lambda: len(found := server.rpc({"type": "adds", "limit": 9})["rows"]) == 2 and found)
    same([fact["label"] for add in logged for fact in add["facts"]], ["payload discarded"])
