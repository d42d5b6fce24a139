"""Follows each kind of advice that `why` gives for BullMQ: repeats the problem with the suggested options, and adds again."""
import json
import re

import pytest

from attach.bullmq_queues import HOUR
from attach.servers import rows
from kit.assertions import contains, same, until

pytestmark = pytest.mark.parametrize("version", ["bullmq5", "bullmq6"])


def why(bench, text):
    return rows("why", bench.redis.url, "--queue", bench.queue, text)[0]


def options_of(change, key):
    """Converts a line of suggested JavaScript to job options. Every TTL becomes short, so that the test can wait for it."""
    code = re.sub(r"ttl(: [\d_]+)?", "ttl: 300", change["code"]).replace("{ id", f'{{ id: "{key}"')
    return json.loads(re.sub(r"(\w+):", r'"\1":', f"{{{code}}}"))


def creates_job(bench, **options):
    data = {"number": bench.redis("GET", f"bull:{bench.queue}:id")}
    job = bench.do("send", data=data, options=options)
    return json.loads(bench.redis("HGET", f"bull:{bench.queue}:{job}", "data") or "null") == data


def lose(bench, job):
    bench.do("lose", id=job)
    bench.redis("LREM", f"bull:{bench.queue}:wait", 0, job)


@pytest.mark.parametrize("name", ["bad", "good"])
def test_retained_job(bench, name):
    bench.send(name, jobId="first")
    bench.do("drain")
    remove, use_key, keep_last = why(bench, "first")["prevention"]
    for options in ({"jobId": "second", **options_of(remove, "")}, options_of(use_key, "third"), options_of(keep_last, "fourth")):
        bench.send(name, **options)
        bench.do("drain")
        assert creates_job(bench, **options), options


def test_retention_age(bench):
    bench.send(jobId="first", removeOnComplete={"age": 1})
    bench.do("drain")
    contains(why(bench, "first")["explanation"], "age of 1s", "only when another job in the queue completes")


def test_lost_job(bench):
    lose(bench, bench.send(deduplication={"id": "first"}))
    bench.redis("HSET", f"bull:{bench.queue}:meta", "version", "bullmq:5.81.6")
    add_ttl, upgrade = why(bench, "first")["prevention"]
    options = options_of(add_ttl, "second")
    lose(bench, bench.send(**options))
    until("the key expires", lambda: creates_job(bench, **options))
    contains(upgrade["text"], "6.3.7")
    assert bench.bullmq.ask("add", "bullmq6", "bull", bench.queue, key="first")["created"]


def test_key_that_lost_its_ttl(bench):
    for _ in range(2):
        bench.send(deduplication={"id": "first", "ttl": HOUR, "extend": True, "keepLastIfActive": bool(_)})
        bench.do("drain")
    options = options_of(why(bench, "first")["prevention"][0], "second")
    for _ in range(3):
        assert creates_job(bench, **options)
        bench.do("drain")


def test_renewed_key(bench):
    renewing = {"deduplication": {"id": "first", "ttl": HOUR, "extend": True}}
    job = bench.send(**renewing)
    bench.do("drain")
    bench.redis("HINCRBY", f"bull:{bench.queue}:{job}", "finishedOn", -2 * HOUR)
    bench.send(**renewing)
    options = options_of(why(bench, "first")["prevention"][0], "second")
    bench.send(**options)
    until("the key expires although adds continue", lambda: creates_job(bench, **options))


def add_flow(bench, parent, child):
    children = [{"name": "bad", "queueName": bench.queue, "opts": child}]
    return bench.do("flow", tree={"name": "report", "queueName": bench.queue, "opts": parent, "children": children})


def test_failed_child(bench, version):
    # BullMQ 6 allows no key on a parent.
    for holder in [lambda text: {"jobId": text}, lambda text: {"deduplication": {"id": text}}][:2 if version == "bullmq5" else 1]:
        first, second = (f"{name}-{next(iter(holder('')))}" for name in ("first", "second"))
        add_flow(bench, holder(first), {})
        bench.do("drain")
        options = options_of(why(bench, first)["prevention"][0], "")
        child = {"failParentOnFailure": options.pop("failParentOnFailure")}
        add_flow(bench, holder(second) | options, child)
        bench.do("drain")
        assert creates_job(bench, **holder(second))


def test_deleted_child(bench):
    add_flow(bench, {"jobId": "first"}, {"jobId": "part-1"})
    lose(bench, "part-1")
    same(why(bench, "first")["prevention"][0]["code"], "await child.removeChildDependency()")
    add_flow(bench, {"jobId": "second", "removeOnComplete": True}, {"jobId": "part-2"})
    bench.do("detach", id="part-2")
    lose(bench, "part-2")
    bench.do("drain")
    assert creates_job(bench, jobId="second")


def test_due_time(bench):
    bench.send(delay=HOUR, deduplication={"id": "soon"})
    bench.send(delay=57 * 365 * 24 * HOUR, deduplication={"id": "late"})
    contains(why(bench, "soon")["explanation"], "due in about 1h")
    contains(why(bench, "late")["explanation"], "about 57 years", "timestamp")


def test_a_free_key_points_to_the_job_id_of_its_adds(bench):
    bench.send(jobId="invoice-1", deduplication={"id": "customer-1"})
    bench.do("drain")
    contains(why(bench, "customer-1")["explanation"], "`invoice-1`, which still blocks adds")
    bench.do("remove", id="invoice-1")
    assert "invoice-1" not in why(bench, "customer-1")["explanation"]
