"""Every add on the Redis port is recorded, and listed with its exact decision."""
from types import SimpleNamespace

import msgpack
import pytest

from attach.servers import Program, onceoverd, rows
from kit.assertions import contains, same
from redis_server.test_libraries import run


def summary(add):
    return " ".join(str(add.get(field) or "-") for field in ["data", "decision", "job", "key", "existingData"])


def records(client, *words):
    dropped, newest, found = client("ONCEOVER", "ADDS", *words)
    return dropped, newest, [dict(zip([name.decode() for name in record[::2]], record[1::2], strict=True)) for record in found]


@pytest.mark.parametrize("library", ["bullmq5", "bullmq6"])
def test_every_decision_of_bullmq(server, library):
    jobs = run(library, server.redis_url, "everyDecision")["everyDecision"]
    adds = rows("adds", server.redis_url, "--queue", "everyDecision")
    same([summary(add) for add in adds], [
        "1 created 1 last -", "2 next.held 1 last -", "3 next.updated 1 last -",
        "4 created custom - -", "5 existing.job_id custom - 4",
        "6 created 6 simple -", "7 existing.key 6 simple 6",
        "8 created 8 extend -", "9 extended 8 extend 8",
        "10 created 10 replace -", "11 replaced 11 replace -",
        "12 created 12 silent -", "13 existing.key 12 silent 12",
        "15 created parent - -", "14 created child - -", "16 rejected.invalid - - -",
    ])
    stored = {add["job"]: add["data"] for add in adds if add["decision"] in ("created", "replaced")}
    del stored[adds[10]["removed"]]
    same(stored, jobs)
    same(adds[9]["options"]["delay"], 3_600_000)
    contains(adds[0]["client"], "127.0.0.1:")
    contains(adds[6]["why"], "job `6` (waiting) holds", "different payload")
    same(adds[-1]["why"], "Rejected: the parent job does not exist.")
    same(rows("adds", f"{server.redis_url}/1"), [])
    with server.client() as client:
        same(client.info("unsupported_commands"), "")
        same([record["job"] for record in records(client, "AFTER", 0, 100)[2] if "hasChildren" in record], [b"parent"])
    for pasted, meant in (("de:simple", "simple"), ("custom", "custom")):
        answer = rows("why", server.redis_url, "--queue", "everyDecision", f"bull:everyDecision:{pasted}")[0]
        contains(answer["explanation"], f"Did you mean `{meant}`?")


def test_adds_of_bull(server):
    run("bull4", server.redis_url, "bullOrder bullDebounce")
    duplicates = [add for add in rows("adds", server.redis_url) if add["decision"] != "created"]
    same([summary(add) for add in duplicates], ["2 existing.job_id custom - 1", "2 existing.key 1 user:42 1"])
    same(duplicates[0]["options"]["jobId"], "custom")


@pytest.mark.parametrize("library", ["bullmq5", "bullmq6"])
def test_jobs_of_a_scheduler(server, library):
    with Program(SimpleNamespace(url=server.redis_url)) as program:
        program.ask("schedule", library, "bull", "reports", id="nightly", repeat={"every": 3_600_000})
        first = program.ask("take", library, "bull", "reports")
    adds = rows("adds", server.redis_url)
    same([(add["decision"], add["schedule"]) for add in adds], [("created", "nightly")] * 2)
    same(adds[0]["job"], first)


@pytest.mark.parametrize(("library", "scenario"), [("bullmq6", "addWithKey"), ("bull4", "bullDebounce")])
def test_our_own_adds_and_a_flush(server, library, scenario):
    url = server.redis_url
    run(library, url, scenario)
    for key in ("user:7", "user:7"):
        same(onceoverd("add", url, scenario, "--data", "7", "--key", key, "--yes")[0], 0)
    created, duplicate = rows("adds", url)[-2:]
    same([summary(created), summary(duplicate)], [f"7 {decision} {created['job']} user:7 -" for decision in ("created", "existing.key")])
    with server.client() as client:
        client("FLUSHALL")
    same(rows("adds", url), [])


def test_payloads_that_differ_only_in_their_order_are_equal(server):
    with Program(SimpleNamespace(url=server.redis_url)) as program:
        for data in ({"a": 1, "b": 2}, {"b": 2, "a": 1}):
            program.ask("send", "bullmq6", "bull", "mail", name="n", data=data, options={"jobId": "once"})
    duplicate = rows("adds", server.redis_url)[1]
    same((duplicate["decision"], "existingData" in duplicate), ("existing.job_id", False))
    contains(onceoverd("why", server.redis_url, "--queue", "mail", "once")[1], "Blocked by an unfinished job")


@pytest.mark.parametrize("library", ["bullmq5", "bullmq6"])
def test_a_duplicate_of_a_removed_job_is_compared_with_its_add(server, library):
    options = {"deduplication": {"id": "user:42", "ttl": 600_000}, "removeOnComplete": True}
    with Program(SimpleNamespace(url=server.redis_url)) as program, server.client() as client:
        def send(data, queue="mail"):
            return program.ask("send", library, "bull", queue, data=data, options=options)

        job = send("first")
        send("other queue", "sms")
        program.ask("take", library, "bull", "mail")
        program.ask("complete", library, "bull", "mail", id=job)
        same(client("EXISTS", f"bull:mail:{job}"), 0)
        send("first")
        send("second")
        # No add in the log created this owner.
        client("SET", "bull:mail:de:user:42", "99", "KEEPTTL")
        send("third")
    same([summary(add) for add in rows("adds", server.redis_url, "--queue", "mail")], [
        "first created 1 user:42 -", "first existing.key 1 user:42 -", "second existing.key 1 user:42 first", "third existing.key 99 user:42 -",
    ])


def test_a_duplicate_reports_the_state_that_its_job_had(server):
    with Program(SimpleNamespace(url=server.redis_url)) as program:
        def send(**options):
            program.ask("send", "bullmq6", "bull", "docs", options={"deduplication": {"id": "doc-7", **options}})

        send()
        send()
        send(replace=True)
        program.ask("take", "bullmq6", "bull", "docs")
        send()
    _, early, replace, late = (add["why"] for add in rows("adds", server.redis_url))
    contains(early, "(waiting) held")
    contains(replace, "`replace` had no effect", "only delayed jobs")
    contains(late, "had already started")
    contains(onceoverd("why", server.redis_url, "--queue", "docs", "doc-7")[1], "had already started")


def test_why_lists_an_add_whose_job_id_was_not_used(server):
    with Program(SimpleNamespace(url=server.redis_url)) as program:
        for job_id in ("first", "second"):
            program.ask("send", "bullmq6", "bull", "mail", options={"jobId": job_id, "deduplication": {"id": "user:42"}})
    [answer] = rows("why", server.redis_url, "--queue", "mail", "second")
    same([add["decision"] for add in answer["recentAdds"]], ["existing.key"])


def test_a_command_without_an_address_says_how_to_reach_redis(server):
    hint, local = "pass its address, such as redis://", ["--port", str(server.port)]
    contains(onceoverd("adds", *local)[2], hint)
    assert hint not in onceoverd("adds", server.redis_url)[2]
    assert hint not in onceoverd("add", "mail", "--data", "1", "--yes", *local)[2]
    assert hint not in onceoverd("adds", *local)[2]


def test_the_add_log_is_bounded_and_does_not_guess(server):
    add = ["EVAL", "return 'another-id'", 1, "bull:mail:id", msgpack.packb(["bull:mail:", "", "job"])]
    with server.client() as client:
        same(client(*add[:-1], b"\x93\xdd\xff\xff\xff\xff", "{}", ""), b"another-id")
        same(client(*add, "x" * 300_000, ""), b"another-id")
        same([(record["decision"], record["data"]) for record in records(client, "AFTER", 0, 9)[2]], [(b"unknown", 300_000)])
        client.pipeline([[*add, "x" * 250_000, ""]] * 300)
        dropped, newest, page = records(client, "AFTER", 0, 100)
        assert 0 < dropped < 100 and page[0]["number"] == dropped + 1 and len(page) < 6
        same([record["number"] for record in records(client, "BEFORE", newest, 2, "bull:mail")[2]], [300, 299])
        same(records(client, "BEFORE", newest, 2, "bull:other")[2], [])
