"""In seeded random histories, a key's timeline and the first lane of Compare run the same payloads as the real worker."""
import json
import os
import random
from pathlib import Path

import pytest

from browser.libraries import BullMq
from kit.broker import Broker
from kit.file_clock import FileClock
from redis_server.node import run

FIRST_SEED = int(os.environ.get("HISTORY_SEED", "0"))
SEEDS = range(FIRST_SEED, FIRST_SEED + 24)
DAY = 86_400_000
KEY = "doc-7"
# None stands for a job ID.
FLAGS = [None, [], [], ["extend"], ["replace"], ["extend", "replace"], ["keepLastIfActive"], ["keepLastIfActive", "replace"]]


def random_dedup(rng, seed, ttls):
    flags = FLAGS[seed % len(FLAGS)]
    if flags is None:
        return None
    has_ttl = "extend" in flags or rng.random() < 0.5
    return dict.fromkeys(flags, True) | ({"ttl": rng.choice(ttls)} if has_ttl else {})


def payloads_run(lane):
    starts = [(span["from"], job["v"]) for job in lane["jobs"] for span in job["spans"] if span["state"] == "active"]
    return [v for _, v in sorted(starts)]


def history_and_run(broker, queue, is_job_id=False):
    query = {"queue": queue, "key": KEY, "jobId": is_job_id}
    act = {"do": "show", "scenario": broker.rpc({"type": "keyScenario", **query})}
    return broker.rpc({"type": "keyHistory", **query}), broker.rpc({"type": "playground", "act": act})["run"]


def leaves(events):
    return [leaf for event in events for leaf in (leaves(event["events"]) if "events" in event else [event])]


def check(broker, queue, is_job_id, ran):
    history, played = history_and_run(broker, queue, is_job_id)
    context = json.dumps({"queue": queue, "ran": ran, "scenario": played["scenario"]})
    # Attempts that start in the same millisecond have no order.
    assert sorted(payloads_run(history)) == sorted(ran), context
    assert payloads_run(played["lanes"][0]) == payloads_run(history), context
    assert played["explanation"][0].startswith("The first lane reproduces"), context
    assert history["notes"] == [], context
    events = leaves(history["events"])
    times = [event["at"] for event in events if "at" in event]
    assert times == sorted(times), context
    assert [event["kind"] for event in events].count("started") == len(ran), context
    assert "unknown" not in [event["kind"] for event in events], context
    assert {add["seq"] for add in history["adds"]} <= {event.get("seq") for event in events}, context


def random_plan(seed, library):
    rng = random.Random(seed)
    dedup = random_dedup(rng, seed, [40, 150, 400, DAY])
    options = {"jobId": KEY} if dedup is None else {"debounce" if library == "bull4" else "deduplication": {"id": KEY, **dedup}}
    options |= dict.fromkeys(["removeOnComplete", "removeOnFail"], rng.random() < 0.7)
    options |= {"delay": rng.choice([0, 0, 60, 200]), "attempts": rng.choice([1, 3]), "backoff": rng.choice([0, 80])}
    return {
        "queue": f"seed-{seed}",
        "options": options,
        "concurrency": rng.choice([1, 1, 3]),
        "pauses": rng.choices([0, 5, 30, 100, 300], k=rng.randint(3, 14)),
        "attempts": [{"ms": rng.choice([0, 20, 120, 300]), "fails": rng.random() < 0.2} for _ in range(10)],
    }


@pytest.mark.parametrize("library", ["bullmq5", "bullmq6", "bull4"])
def test_redis_libraries(broker, library):
    plans = [random_plan(seed, library) for seed in SEEDS]
    results = run("node", Path(__file__).with_name("histories.js"), str(broker.port), library, json.dumps(plans))
    for plan, ran in zip(plans, results, strict=True):
        check(broker, plan["queue"] + "@bullmq", "jobId" in plan["options"], ran)


def play_bunqueue(wire, clock, seed):
    """Adds, pulls and finishes jobs in a random order, often in the same millisecond. Returns the payloads that were pulled."""
    rng, queue, ran, active, adds = random.Random(seed), f"seed-{seed}", [], [], 0
    dedup = random_dedup(rng, seed, [50, 400, 2 * DAY])
    options = {"jobId": KEY} if dedup is None else {"uniqueKey": KEY, "dedup": dedup}
    options |= {"delay": rng.choice([0, 0, 200]), "maxAttempts": rng.choice([1, 3]), "backoff": 50, "removeOnComplete": rng.random() < 0.7}

    def pull():
        pulled = wire.call("PULL", queue=queue, owner="worker", lockTtl=DAY)
        if pulled["job"]:
            ran.append(pulled["job"]["data"]["v"])
            active.append({"id": pulled["job"]["id"], "token": pulled["token"]})

    for step in ["add", *rng.choices(["add", "pull", "ACK", "FAIL"], [4, 4, 2, 1], k=30)]:
        clock.set(clock.now_ms + rng.choice([0, 0, 1, 50, 200, 200 if active else DAY // 4]))
        if step == "add":
            adds += 1
            wire.call("PUSH", queue=queue, data={"v": adds}, **options)
        elif step == "pull":
            pull()
        elif active:
            wire.call(step, **active.pop(rng.randrange(len(active))))
    while True:
        while active:
            wire.call("ACK", **active.pop())
        clock.set(clock.now_ms + 5_000)
        pull()
        if not active:
            return ran


def test_bunqueue(tmp_path):
    clock = FileClock(tmp_path / "clock", 1_800_000_000_000)
    with Broker(env=clock.env) as broker, broker.connect() as wire:
        for seed in SEEDS:
            # Job IDs are shared by all queues.
            broker.rpc({"type": "clearLog"})
            check(broker, f"seed-{seed}", FLAGS[seed % len(FLAGS)] is None, play_bunqueue(wire, clock, seed))


def test_the_ends_of_a_redis_key(tmp_path):
    """a key is held through the millisecond of its expiry, and its band ends when it expires or is released"""
    clock = FileClock(tmp_path / "clock", 1_800_000_000_000)
    with Broker(env=clock.env) as broker, BullMq(broker) as program:
        for v, pause in enumerate([100, 1, 30], 1):
            program.call("send", "docs", data={"v": v}, options={"deduplication": {"id": KEY, "ttl": 100}})
            clock.set(clock.now_ms + pause)
        program.call("release", "docs", key=KEY)
        program.call("drain", "docs")
        check(broker, "docs@bullmq", False, [1, 3])
        assert [(key["from"], key["to"]) for key in history_and_run(broker, "docs@bullmq")[0]["keys"]] == [(0, 100), (101, 131)]


def test_a_backlog_is_not_unknown(broker):
    with BullMq(broker) as program:
        for v in range(1, 31):
            program.add("docs", KEY, {"v": v})
            program.call("release", "docs", key=KEY)
    history, played = history_and_run(broker, "docs@bullmq")
    assert (history["result"], history["notes"]) == ("No job has run. v30 is waiting. 29 older jobs have not finished.", [])
    assert "such as a release" in played["explanation"][0]


def test_says_when_it_cannot_reproduce(broker):
    with broker.connect() as wire:
        for v, dedup in enumerate([{}, {}, {"replace": True}], 1):
            wire.call("PUSH", queue="changed", data={"v": v}, uniqueKey=KEY, dedup=dedup)
        for v in (1, 2):
            wire.call("Cancel", id=wire.call("PUSH", queue="removed", data={"v": v}, uniqueKey=KEY)["id"])
    cases = [("changed", "the adds had different options", "v3 is waiting."), ("removed", "a job was removed", "v2 was removed.")]
    for queue, cause, result in cases:
        verdict = history_and_run(broker, queue)[1]["explanation"][0]
        assert verdict.startswith(f"The first lane cannot reproduce what happened, because {cause}")
        assert verdict.endswith(result)


def test_payload_labels(broker):
    cases = [
        ([{"n": 1, "to": "ada"}, {"n": 2, "to": "bob"}], ["ada", "bob"]),
        ([{"todo": "add milk"}, {"todo": "add eggs"}], ["add milk", "add eggs"]),
        ([{"cart": {"items": [1]}}, {"cart": {"items": [2]}}], ["items=1", "items=2"]),
        ([{"a": 1, "b": 2}, {"b": 2, "a": 1}], ["v1"]),
        ([{"a": 1}, {"a": 1, "b": 2}, {"a": 1}], ["v1", "v2"]),
        ([{"url": "é" * 40}, {"url": "x" * 20_000}], ["v1", "v2"]),
        ([{"id": 1}, {"id": "1"}], ["v1", "v2"]),
    ]
    with broker.connect() as wire:
        for index, (payloads, labels) in enumerate(cases):
            for data in payloads:
                wire.call("PUSH", queue=f"q{index}", data=data, uniqueKey=KEY)
            assert history_and_run(broker, f"q{index}")[0]["payloads"] == labels


def play_steps(tmp_path, steps, **options):
    """Plays a step every second: a number adds that payload, and `ACK` and `FAIL` end the newest attempt."""
    clock, active = FileClock(tmp_path / "clock", 1_800_000_000_000), []
    with Broker(env=clock.env) as broker, broker.connect() as wire:
        for step in steps.split():
            if step.isdigit():
                wire.call("PUSH", queue="docs", data={"v": int(step)}, uniqueKey=KEY, **options)
            elif step == "PULL":
                pulled = wire.call("PULL", queue="docs", owner="worker", lockTtl=DAY)
                active.append({"id": pulled["job"]["id"], "token": pulled["token"]})
            else:
                wire.call(step, **active.pop())
            clock.set(clock.now_ms + 1_008)
        return history_and_run(broker, "docs")


def compare_steps(tmp_path, steps, **options):
    history, played = play_steps(tmp_path, steps, **options)
    return history["result"], played["lanes"], " ".join(played["explanation"])


def test_an_older_job_finishes_last(tmp_path):
    result, lanes, text = compare_steps(tmp_path, "1 PULL 2 PULL ACK ACK", dedup={"replace": True})
    assert result == "Ran twice: v1, v2. The jobs overlapped, and an older one finished last."
    assert "runs last with “Replace”" not in text
    assert "an older one finishes last" in text
    assert not any(lane["spec"]["strategy"].startswith("keepLast") for lane in lanes)


@pytest.mark.parametrize(("steps", "attempts", "counts"), [("1 PULL FAIL PULL ACK", 2, "1 job, 1 retried"), ("1 PULL FAIL", 1, "1 job, 1 failed")])
def test_no_option_avoids_a_failure(tmp_path, steps, attempts, counts):
    _, lanes, _ = compare_steps(tmp_path, steps, maxAttempts=attempts, backoff=10)
    assert [lane["figures"]["counts"] for lane in lanes] == [counts] * 3


def test_identical_payloads(tmp_path):
    _, _, text = compare_steps(tmp_path, "1 PULL 1 ACK")
    assert "starts after the last add with “Replace”" in text
    assert "takes 2s." in text


def test_a_ttl_prevents_a_repeat(tmp_path):
    _, lanes, text = compare_steps(tmp_path, "1 PULL ACK 1 PULL ACK")
    assert (lanes[-1]["spec"]["ttlMs"], lanes[-1]["figures"]["ran"]) == (60_000, "Ran once")
    assert "“TTL” holds the key after its job completes" in text


def test_a_deferred_add_that_ran(tmp_path):
    _, lanes, _ = compare_steps(tmp_path, "1 PULL 2 3 ACK PULL ACK", dedup={"keepLastIfActive": True})
    assert lanes[0]["figures"]["counts"] == "2 jobs, 1 deduplicated, 1 deferred"


def test_a_debounce_key_expires_before_the_delay(broker):
    with BullMq(broker) as program:
        for v in (1, 2):
            program.add("docs", KEY, {"v": v}, delay=60_000)
    lanes = history_and_run(broker, "docs@bullmq")[1]["scenario"]["lanes"]
    assert [(lane["ttlMs"], lane["delayMs"]) for lane in lanes if lane["strategy"] == "extendReplace"] == [(59_900, 60_000)]


@pytest.mark.parametrize(("steps", "options", "texts"), [
    ("1 PULL 2 FAIL PULL FAIL PULL ACK", {"maxAttempts": 3, "backoff": 10}, ["Created", "started", "An add was discarded", "ran 2 more times"]),
    ("1 PULL 2 3", {"dedup": {"keepLastIfActive": True}}, ["Created", "started", "2 adds deferred", "is active, and the key is held"]),
])
def test_events_are_grouped(tmp_path, steps, options, texts):
    history, _ = play_steps(tmp_path, steps, **options)
    for event, text in zip(history["events"], texts, strict=True):
        assert text in event["text"]
    assert [event["detail"] for event in leaves(history["events"]) if "seq" in event][:2] == ["`v: 1`", "`v: 2`"]
