"""A queue keeps its ID whichever namesakes come and go, and a name selects its closest match."""
from types import SimpleNamespace
from urllib.parse import quote

import pytest
from playwright.sync_api import expect

from conformance.session import Session
from kit.assertions import same


@pytest.fixture
def t(broker, redis):
    return Session(broker, SimpleNamespace(address=lambda port: redis.url), redis, "orders")


def add(bullmq, prefix):
    bullmq.ask("send", "bullmq5", prefix, "orders", name=prefix, options={"deduplication": {"id": "k"}})


def job_ids(t):
    return {row["name"]: row["id"] for row in t.rpc("jobs", limit=10)["rows"]}


def key_queues(t, text=""):
    return sorted(row["queue"] for row in t.rpc("keys", limit=10, filter=text)["rows"])


@pytest.mark.parametrize(("first", "second"), [("bull", "shop"), ("shop", "bull")])
def test_a_namesake_changes_no_id(t, bullmq, redis, first, second):
    ids = {"bull": "orders/1", "shop": "shop:orders/1"}
    add(bullmq, first)
    t.connect(allow_changes=True)
    same(job_ids(t), {first: ids[first]})
    key = t.key_ref("k")
    add(bullmq, second)
    t.wait("both queues are listed", lambda: job_ids(t) == ids and key_queues(t) == ["orders", "shop:orders"])
    for name, queue in (("orders", "orders"), ("bull:orders", "orders"), ("shop:orders", "shop:orders")):
        same((t.rpc("job", id=f"{name}/1")["row"]["queue"], key_queues(t, f'queue:="{name}"')), (queue, [queue]))
    t.change("releaseKey", **key)
    same(redis("KEYS", "*:de:k"), [f"{second}:orders:de:k"])


def test_a_deleted_queue_is_not_replaced_by_its_namesake(t, bullmq, redis):
    add(bullmq, "bull")
    add(bullmq, "shop")
    t.connect(allow_changes=True)
    job = job_ids(t)["bull"]
    redis("DEL", *redis("KEYS", "bull:*"))
    t.wait("the job is no longer listed", lambda: list(job_ids(t)) == ["shop"])
    t.refusal("removeJob", id=job)
    same(redis("EXISTS", "shop:orders:1"), 1)


def test_a_mute_under_the_bare_name_is_kept(t, bullmq, broker):
    """version 0.3 saved a unique name without its prefix"""
    add(bullmq, "shop")
    bullmq.ask("lose", "bullmq5", "shop", "orders", id="1")
    t.at = t.rpc("openPlace", address=t.address)["address"]
    t.change("muteQueue", queue="orders", muted=True, forMs=None)
    broker.stop()
    broker.start()
    t.at = None
    t.connect()
    same([mute["queue"] for mute in t.rpc("alerts")["mutedQueues"]], ["shop:orders"])


@pytest.mark.parametrize(("prefix", "name", "queue"), [("shop", "orders", "shop:orders"), ("bull", "bull:orders", "orders")])
def test_links_with_another_name_of_the_queue(stage, bullmq, redis, prefix, name, queue):
    add(bullmq, prefix)
    at = stage.broker.rpc({"type": "openPlace", "address": redis.url})["address"]
    stage.go(f"at/{quote(at, safe='')}/jobs?queue={name}&open={name}/1")
    expect(stage.at("jobs.row", queue=queue)).to_have_count(1)
    expect(stage.at("jobs.drawer")).to_contain_text('"order": 42')
    stage.see("jobs.queueStrip")
    stage.page.keyboard.press("Delete")
    stage.see("jobs.remove.confirm")
