"""`GET /queues/:queue/why/:key` in special cases. tests/agreement compares it with the other front ends."""
from urllib.parse import quote

from kit.assertions import contains, same
from kit.broker import Broker
from kit.rest import Client


def why(broker, queue, text):
    return Client(broker).good("GET", f"/queues/{queue}/why/{quote(text, safe='')}")


def test_key_and_job_id(broker):
    """a text that is a key in this queue and a job ID in another one gets both answers"""
    client, text = Client(broker), "a/b ä"
    owner = [client.good("POST", "/queues/orders/jobs", {"data": 1, "deduplication": {"id": text}})["id"] for _ in range(2)][0]
    client.good("POST", "/queues/mail/jobs", {"data": 1, "jobId": text})
    answer = why(broker, "orders", text)
    same((answer["blocked"], answer["kind"], answer["owner"], answer["also"]["kind"]), (True, "key", owner, "job-id"))
    same([add["decision"] for add in answer["recentAdds"]], ["existing.key", "created"])
    same(answer["also"]["fixes"][0]["command"], f"onceoverd remove --port {broker.port} --queue mail --state waiting 'a/b ä'")


def test_former_owners(broker):
    """a job ID that is free again leads to the failed job, or to the add that replaced the job"""
    with broker.connect() as wire:
        wire.call("PUSH", queue="former", data=1, jobId="failed-1", maxAttempts=1)
        wire.call("FAIL", id=wire.call("PULL", queue="former")["job"]["id"], error="no")
        for job in ("draft-1", "draft-2"):
            wire.call("PUSH", queue="former", data=job, jobId=job, uniqueKey="draft", dedup={"replace": True})
    answer = why(broker, "former", "failed-1")
    same(answer["blocked"], False)
    contains(answer["explanation"], "Job `failed-1` has failed")
    same([add["decision"] for add in why(broker, "former", "draft-1")["recentAdds"]], ["replaced", "created"])


def test_invalid_batch(broker):
    """the add log does not claim that an add had no key if the add could not be read"""
    with broker.connect() as wire:
        same(wire.call("PUSHB", queue="my queue", jobs=[{"data": 1, "uniqueKey": "k"}])["ok"], False)
        [add] = wire.call("ListAdds", limit=1)["data"]["adds"]
    assert broker.rpc({"type": "add", "seq": add["seq"]})["row"]["idKind"] in ("key", "unknown")


def test_rule(broker):
    """a value that a rule compares leads to the rule's key"""
    client, key = Client(broker), 'rule:["paid","in_1"]'
    client.good("PUT", "/queues/invoices/deduplication-rule", {"same": ["invoice"]})
    client.good("POST", "/queues/invoices/jobs", {"name": "paid", "data": {"invoice": "in_1"}})
    answer = why(broker, "invoices", "in_1")
    same(answer["blocked"], False)
    contains(answer["explanation"], "the same job name and the same value for `invoice`", key)
    same(why(broker, "invoices", key)["blocked"], True)


def test_unknown_queue(broker):
    """an unknown queue is a 404 that names similar queues"""
    client = Client(broker)
    client.good("POST", "/queues/reports/jobs", {"data": 1})
    status, body = client.ask("GET", "/queues/reprots/why/k")
    same((status, body["ok"], client.ask("GET", "/queues/nothing-like-it/why/k")[0]), (404, False, 404))
    contains(body["error"], "Did you mean `reports`?")


def test_read_only():
    """a read-only API answers too"""
    with Broker(args=["--read-only"]) as broker, broker.connect() as wire:
        wire.call("PUSH", queue="orders", name="ship", data=1, uniqueKey="k")
        same(why(broker, "orders", "k")["blocked"], True)


def test_an_add_whose_job_id_was_not_used(broker):
    with broker.connect() as wire:
        for job_id in ("used", "unused"):
            wire.call("PUSH", queue="both", data={}, jobId=job_id, uniqueKey="user:42")
    same([add["decision"] for add in why(broker, "both", "unused")["recentAdds"]], ["existing.key"])


def test_a_free_key_whose_add_has_a_blocking_job_id(broker):
    client = Client(broker)
    client.good("POST", "/queues/mail/jobs", {"data": 1, "jobId": "invoice-1", "deduplication": {"id": "k"}})
    client.good("DELETE", "/queues/mail/deduplication-keys/k")
    explanation = why(broker, "mail", "k")["explanation"]
    assert "`invoice-1`, which still blocks adds" in explanation
    for queue in ("mail", None):
        assert broker.rpc({"type": "why", "queue": queue, "key": "k"})["answers"][0]["explanation"] == explanation
