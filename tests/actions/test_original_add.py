"""A replay sends the logged request however it was selected, and its preview has every refusal."""
import json
import shlex
from urllib.error import HTTPError

import pytest

from actions.places import HOUR, on
from attach.servers import onceoverd, rows
from kit.assertions import contains, same
from kit.rest import Client

LARGE = {"text": "x" * 300_000}


def replay(broker, *words):
    code, _, said = onceoverd("replay", f"127.0.0.1:{broker.port}", "--queue", "mail", *words, "--yes")
    return code, said


def payloads(broker):
    return [row["data"] for row in rows("jobs", f"127.0.0.1:{broker.port}", "--queue", "mail")]


def edit(ask, job, payload):
    detail = ask("job", id=job)
    assert ask("editJobData", id=job, generation=detail["generation"], dataMark=detail["dataMark"], dataText=json.dumps(payload))["ok"]


def ui(broker, scheme=None):
    """Returns a function that sends the UI's requests to the local broker, or with a scheme over a connection to it."""
    at = scheme and broker.rpc({"type": "openPlace", "address": f"{scheme}://127.0.0.1:{broker.port}"})["address"]

    def ask(kind, **fields):
        return broker.rpc({"type": kind, "at": at, **fields})

    if at:
        ask("allowChanges", allowed=True)
    return ask


@pytest.mark.parametrize("selected", ["job", "add", "rebuilt"])
def test_bunqueue_keeps_options_that_the_job_record_lacks(broker, selected):
    with broker.connect() as wire:
        job = wire.call("PUSH", queue="mail", data={"v": 1}, dedup={"hash": True, "replace": True, "keepLastIfActive": True})["id"]
        wire.call("PULL", queue="mail")
        if selected == "rebuilt":
            broker.rpc({"type": "clearLog"})
        words = ["--add", "1"] if selected == "add" else [job]
        _, said = replay(broker, *words)
        same(("will be deferred" in said, "rebuilt" in said), (True, selected == "rebuilt"))
        contains(replay(broker, *words, "--data", '{"v":2}')[1], "Created job")
        draft = ui(broker)("draft", id=job)
        same((draft["add"]["dedupHash"], "rebuilt" in str(draft["notes"])), (True, selected == "rebuilt"))


@pytest.mark.parametrize("option", ["dependsOn", "parentId", "repeat"])
def test_a_dependent_or_repeating_add_is_replayed_by_its_number(broker, option):
    value = {"dependsOn": ["first"], "parentId": "first", "repeat": {"every": HOUR}}[option]
    with broker.connect() as wire:
        wire.call("PUSH", queue="parts", jobId="first", data={})
        job = wire.call("PUSH", queue="mail", data={"v": 1}, **{option: value})["id"]
        contains(replay(broker, job)[1], "belongs to a")
        contains(replay(broker, "--add", "2")[1], option, "Created job")
        for copy in (broker.replay(2)["jobId"], Client(broker).good("POST", "/adds/2/replay")["id"]):
            same(wire.call("GetJob", id=copy)["job"][option], wire.call("GetJob", id=job)["job"][option])
    same(payloads(broker), [{"v": 1}] * 4)


@pytest.mark.parametrize(("end", "predicted"), [("ACK", "will create"), ("FAIL", "Dependency job not found")])
def test_a_preview_checks_a_removed_dependency(broker, end, predicted):
    with broker.connect() as wire:
        wire.call("PUSH", queue="parts", jobId="first", data={}, maxAttempts=1, removeOnComplete=True, removeOnFail=True)
        wire.call("PUSH", queue="mail", data={}, dependsOn=["first"])
        assert wire.call(end, id=wire.call("PULL", queue="parts")["job"]["id"])["ok"]
    said = replay(broker, "--add", "2")[1]
    same((predicted in said, "will create" in said), (True, end == "ACK"))


def test_the_add_of_a_missing_job_is_suggested_only_if_it_can_be_replayed(broker):
    inputs = {
        "child": {"data": {"__parentId": "parent", "__parentQueue": "parts"}, "parentId": "parent", "removeOnComplete": True},
        "parent": {"data": {"__childrenIds": ["child"]}, "childrenIds": ["child"], "dependsOn": ["child"]},
    }
    with broker.connect() as wire:
        flow = [{"id": job, "queue": "mail" if job == "child" else "parts", "input": fields} for job, fields in inputs.items()]
        assert wire.call("PUSHF", jobs=flow)["ok"]
        wire.call("PUSH", queue="mail", jobId="plain", data={}, removeOnComplete=True)
        while job := wire.call("PULL", queue="mail")["job"]:
            assert wire.call("ACK", id=job["id"])["ok"]
    contains(replay(broker, "--add", "1")[1], "belongs to a flow")
    same({job: "--add" in replay(broker, job)[1] for job in ("child", "plain")}, {"child": False, "plain": True})


@on("local bullmq6", "local bull4")
def test_a_job_replays_its_own_add(place):
    job = place.do("send", data={"v": 1})
    edit(place.ask, place.id(job), {"v": 2})
    contains(replay(place.broker, job)[1], '{"v":1}', "edited later")
    same(sorted(data["v"] for data in payloads(place.broker)), [1, 2])
    # The log then has only an add of another job with this ID, as it can after a crash.
    place("HINCRBY", f"bull:mail:{job}", "timestamp", 1)
    contains(replay(place.broker, job)[1], '{"v":2}', "rebuilt from job")


@on("local bullmq6")
@pytest.mark.parametrize("is_bunqueue", [False, True])
def test_a_large_payload_comes_only_from_the_adds_own_job(place, is_bunqueue):
    job = "report" if is_bunqueue else place.id("report")
    for _ in ("removed", "current"):
        place.ask("removeJob", id=job)
        assert place.ask("sendAdd", queue="mail" if is_bunqueue else place.queue, jobId="report", dataText=json.dumps(LARGE))["ok"]
    contains(replay(place.broker, "--add", "1")[1], "only part of it was kept")
    for words in (["report"], ["--add", "2"]):
        contains(replay(place.broker, *words)[1], "current payload of job", "Deduplicated")
    draft = place.ask("draft", seq=2)["add"]
    assert place.ask("removeJob", id=job)["ok"]
    assert place.ask("sendAdd", **draft)["ok"]
    same(json.loads(place.ask("jobData", id=job)["text"]), LARGE)


@on("local bullmq6")
def test_a_replay_that_its_own_job_blocks_names_the_next_commands(place):
    place.do("send", options={"jobId": "inv-1"})
    place.do("complete", id=place.do("take"))
    remove, again = replay(place.broker, "inv-1", "--data", '{"v":2}')[1].splitlines()[-2:]
    same(onceoverd(*shlex.split(remove)[1:], "--yes")[0], 0)
    code, said = replay(place.broker, "inv-1", "--data", '{"v":2}')
    same((code, said.splitlines()[-1]), (3, again))
    same(onceoverd(*shlex.split(again)[1:], "--yes")[0], 0)
    same(payloads(place.broker), [{"v": 2}])


@on("local bullmq513", "redis bullmq513", "redis bull4")
def test_loosely_typed_options(place):
    for options in ({"delay": str(HOUR)}, {"delay": HOUR + 0.5}, {"lifo": 1}, {"lifo": "yes"}):
        job = place.do("send", options=options)
        assert place.ask("sendAdd", **place.ask("draft", id=place.id(job))["add"])["ok"]
        for _ in range(2):
            place.do("send", prefix="twin", options=options)
    for command in (["ZRANGE", "{}:mail:delayed", "0", "-1"], ["LRANGE", "{}:mail:wait", "0", "-1"], ["HGET", "{}:mail:4", "delay"]):
        same(*[place(*[word.format(prefix) for word in command]) for prefix in ("bull", "twin")])


@on("local bullmq4")
def test_an_old_library_is_refused_in_the_preview(place):
    job = place.do("send")
    place.do("send", options={"repeat": {"every": HOUR}})
    place("HSET", "bull:mail:meta", "version", "bullmq:4.18.3")
    [schedule] = place.ask("schedules", limit=1)["rows"]
    previews = [
        place.ask("runSchedulePreview", queue=place.queue, name=schedule["name"])["message"],
        place.ask("dryRun", **place.ask("draft", id=place.id(job))["add"])["why"],
        replay(place.broker, "--add", "1")[1],
    ]
    for preview in previews:
        same(("needs BullMQ 5" in preview, "will create" in preview), (True, False))


@on("local bullmq6")
@pytest.mark.parametrize("queue", ["mail", "mail@bullmq"])
def test_a_prediction_names_an_older_job_with_the_key(place, queue):
    add = {"queue": queue, "dedupId": "k"}
    older = place.ask("sendAdd", **add)["jobId"]
    release = place.ask("releasePreview", queue=queue, key="k")
    assert place.ask("releaseKey", **{field: release[field] for field in ("queue", "key", "ownerId", "generation")})["ok"]
    assert place.ask("removeJob", id=place.ask("sendAdd", **add)["jobId"])["ok"]
    for draft in (add, place.ask("draft", seq=2)["add"]):
        contains(place.ask("dryRun", **draft)["warning"], f"`{older.split('/')[-1]}`", "twice")
    assert "warning" not in place.ask("dryRun", queue=queue, dedupId="other")


def test_run_now_predicts_a_bunqueue_duplicate(broker):
    with broker.connect() as wire:
        assert wire.call("Cron", name="sync", queue="mail", data={}, repeatEvery=HOUR, uniqueKey="k")["ok"]
    ask = ui(broker)
    for predicted, reported in (("job is added now", "Created"), ("will be deduplicated", "Deduplicated")):
        preview = ask("runSchedulePreview", queue="mail", name="sync")
        contains(preview["text"], predicted)
        contains(ask("runSchedule", queue="mail", name="sync", plan=preview["plan"])["message"], reported)
    plan = ask("runSchedulePreview", queue="mail", name="sync")["plan"]
    with broker.connect() as wire:
        assert wire.call("Cron", name="sync", queue="mail", data={"v": 2}, repeatEvery=HOUR)["ok"]
    with pytest.raises(HTTPError) as refusal:
        ask("runSchedule", queue="mail", name="sync", plan=plan)
    contains(json.load(refusal.value)["message"], "changed after the preview")


@on("local bullmq5", "local bullmq6")
@pytest.mark.parametrize("scheme", [None, "redis"])
def test_a_flow_has_only_the_adds_that_were_sent_together(place, scheme):
    root = place.do("flow", tree={"name": "order", "queueName": "mail", "children": [{"name": "reserve", "queueName": "parts"}]})
    place.do("send", "parts", name="charge", options={"parent": {"id": root, "queue": "bull:mail"}})
    place.do("flow", tree={"name": "large", "queueName": "other", "children": [{"name": "part", "queueName": "other", "data": LARGE}]})
    contains(place.ask("replayFlowPreview", seq=4)["message"], "too large")
    place.program.end()
    place.broker.stop()
    place.broker.start()
    ask = ui(place.broker, scheme)
    seq = next(row["seq"] for row in ask("adds", limit=9)["rows"] if row["name"] == "order")
    assert ask("replayFlow", seq=seq, plan=ask("replayFlowPreview", seq=seq)["plan"])["ok"]
    parts = rows("jobs", f"127.0.0.1:{place.broker.port}", "--queue", "parts")
    same(sorted(row["name"] for row in parts), ["charge", "reserve", "reserve"])


@pytest.mark.parametrize("scheme", [None, "bunqueue"])
def test_a_bunqueue_flow_is_repaired_and_replayed(broker, scheme):
    markers = {"__parentId": "p", "__parentQueue": "mail"}
    inputs = {
        "c": {"name": "child", "data": {"v": 1, **markers}, "parentId": "p", "maxAttempts": 1},
        "p": {"name": "parent", "data": {"__childrenIds": ["c"]}, "childrenIds": ["c"], "dependsOn": ["c"]},
        "other": {"name": "unrelated", "data": {}, "delay": HOUR},
    }
    with broker.connect() as wire:
        assert wire.call("PUSHF", jobs=[{"id": job, "queue": "mail", "input": fields} for job, fields in inputs.items()])["ok"]
        wire.call("FAIL", id=wire.call("PULL", queue="mail")["job"]["id"], error="bad payload")
    for words in (["c"], ["--add", "1"], ["--add", "2"]):
        contains(replay(broker, *words)[1], "belongs to a flow")
    same(Client(broker).ask("POST", "/adds/1/replay")[0], 409)
    child = "mail/c" if scheme else "c"
    edit(ui(broker, scheme), child, {"v": 2})
    broker.stop()
    broker.start()
    ask = ui(broker, scheme)
    with broker.connect() as wire:
        def work():
            while job := wire.call("PULL", queue="mail")["job"]:
                wire.call("ACK", id=job["id"])
                yield job

        assert ask("retryJob", id=child)["ok"]
        same([job["data"] for job in work()], [{"v": 2, **markers}, {"__childrenIds": ["c"]}])
        detail = ask("job", id=child)
        assert {"action": "replayFlow", "allowed": True, "reason": None} in detail["can"]
        preview = ask("replayFlowPreview", seq=detail["addSeq"])
        contains(preview["text"], "`parent`", "2 jobs")
        assert ask("replayFlow", seq=detail["addSeq"], plan=preview["plan"])["ok"]
        new_child, new_parent = work()
        same((new_child["data"], new_parent["data"]), ({"v": 1, **markers, "__parentId": new_parent["id"]}, {"__childrenIds": [new_child["id"]]}))
