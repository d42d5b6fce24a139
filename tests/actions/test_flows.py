"""A whole flow is removed as by BullMQ's `job.remove()`, and replayed as by its `FlowProducer`."""
import json
import re

from actions.places import BULLMQ, HOUR, on
from kit.assertions import contains, same

UUID = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")


def add_flow(place, prefix="bull", has_ids=True):
    def node(name, queue, children=(), **options):
        return {"name": name, "queueName": queue, "data": {"of": name}, "opts": options | ({"jobId": name} if has_ids else {}), "children": children}

    # BullMQ 6 allows no key in a flow.
    key = place.key("k") if place.library == "bullmq5" else {}
    leaves = [node("done", "parts"), node("bad", "parts"), node("late", "parts", delay=HOUR, failParentOnFailure=True)]
    tree = node("root", "mail", [node("middle", "mail", leaves, ignoreDependencyOnFailure=True), node("urgent", "parts", priority=2)], **key)
    for queue in ("mail", "parts"):
        place.do("open", queue, prefix)
    return place.do("flow", prefix=prefix, tree=tree)


def block(place, prefix="bull"):
    for ending in ("complete", "fail"):
        place.do(ending, "parts", prefix, id=place.do("take", "parts", prefix))


@BULLMQ
def test_remove(place):
    for prefix in ("bull", "twin"):
        add_flow(place, prefix)
        block(place, prefix)
        place.do("send", "parts", prefix)
    same(place.refusals("bad", "parts")["removeFlow"], None)
    preview = place.ask("removeFlowPreview", id=place.id("bad", "parts"))
    contains(preview["text"], "6 jobs", "1 failed", "1 completed", "2 waiting for children")
    assert place.ask("removeFlow", id=place.id("bad", "parts"), plan=preview["plan"])["ok"]
    place.do("remove", prefix="twin", id="root")
    # BullMQ also announces each parent as waiting, just before it removes it.
    same(place.stored("bull", ":events", ":marker"), place.stored("twin", ":events", ":marker"))
    removed = [[entry["jobId"] for entry in place.stored(prefix)["parts:events"] if entry["event"] == "removed"] for prefix in ("bull", "twin")]
    same(sorted(removed[0]), sorted(removed[1]))


@on("redis bullmq6")
def test_a_flow_that_has_changed_is_kept(place):
    add_flow(place)
    changes = {
        "changed": lambda: place.do("send", "parts", options={"parent": {"id": "root", "queue": "bull:mail"}, "delay": HOUR}),
        "is active": lambda: place.do("take", "parts"),
    }
    plans = {}
    for reason, change in changes.items():
        plans[reason] = place.ask("removeFlowPreview", id=place.id("root"))["plan"]
        change()
        before = place.stored("bull")
        same(place.ask("removeFlow", id=place.id("root"), plan=plans[reason])["ok"], False)
        same(place.stored("bull"), before)
    contains(place.ask("removeFlowPreview", id=place.id("root"))["message"], "Job `done` of the flow is active")


@on("redis bullmq6")
def test_a_large_flow_is_refused(place):
    place.do("flow", tree={"name": "root", "queueName": "mail", "opts": {"jobId": "root"}, "children": [{"name": "n", "queueName": "mail"}] * 1000})
    contains(place.ask("removeFlowPreview", id=place.id("root"))["message"], "more than 1000 jobs")


def test_remove_a_bunqueue_flow(broker):
    with broker.connect() as wire:
        children = [wire.call("PUSH", queue="parts", data={})["id"] for _ in range(2)]
        parent = wire.call("PUSH", queue="mail", data={}, dependsOn=children)["id"]
        other = wire.call("PUSH", queue="mail", data={})["id"]
        preview = broker.rpc({"type": "removeFlowPreview", "id": children[0]})
        contains(preview["text"], "3 jobs")
        assert broker.rpc({"type": "removeFlow", "id": children[0], "plan": preview["plan"]})["ok"]
        same([wire.call("GetState", id=job)["state"] for job in (*children, parent, other)], ["unknown"] * 3 + ["waiting"])


def by_name(place, prefix):
    """Replaces each generated ID with the name of its job."""
    text = json.dumps(place.stored(prefix, ":events", ":id", ":pc", ":prioritized"))
    for job in set(UUID.findall(text)):
        text = text.replace(job, place("HGET", f"{prefix}:mail:{job}", "name") or place("HGET", f"{prefix}:parts:{job}", "name"))
    text = re.sub(r'"parent": "(\{.*?\})"', lambda found: '"parent": ' + found[1].replace("\\", ""), text)
    return {name: sorted(value) if name.endswith(("dependencies", "waiting-children")) else value for name, value in json.loads(text).items()}


@on("local bullmq5", "local bullmq6")
def test_replay(place):
    root = add_flow(place, has_ids=False)
    same(place.refusals(root)["replayFlow"], None)
    if place.library == "bullmq5":
        contains(place.ask("replayFlowPreview", seq=4)["message"], "key `k` is still held")
    assert place.ask("removeFlow", id=place.id(root))["ok"]
    contains(place.ask("replayFlowPreview", seq=4)["text"], "`root`", "6 jobs")
    result = place.ask("replayFlow", seq=4)
    assert result["ok"] and root not in result["jobId"], result
    add_flow(place, "twin", has_ids=False)
    same(by_name(place, "bull"), by_name(place, "twin"))
    same({row["idKind"] for row in place.ask("adds", limit=99)["rows"]} - {"key"}, {"none"})
    # The replay is recorded as a flow too.
    assert place.ask("removeFlow", id=result["jobId"])["ok"]
    again = place.ask("replayFlow", seq=result["seq"])["jobId"].split("/")[1]
    place.do("promote", "parts", id=place("ZRANGE", "bull:parts:delayed", 0, 0)[0])
    for queue in ("parts", "mail"):
        place.do("drain", queue)
    same(place.do("state", id=again), "waiting-children")
    same(place("ZCARD", "bull:parts:completed"), 3)


@on("local bullmq6")
def test_replay_needs_free_ids_and_a_whole_flow(place):
    add_flow(place)
    contains(place.ask("replayFlow", seq=1)["message"], "job ID `root` is still in use")
    place.do("send")
    child = place.do("send", "parts", options={"parent": {"id": "root", "queue": "bull:mail"}})
    contains(place.refusals(child, "parts")["replayFlow"], "a worker added this job")


@on("local bullmq6")
def test_the_tree_has_removed_children(place):
    children = [{"name": name, "queueName": "parts", "opts": {"removeOnComplete": True, "removeOnFail": True}} for name in ("good", "bad")]
    root = place.do("flow", tree={"name": "root", "queueName": "mail", "children": children})
    block(place)
    jobs = place.ask("flow", id=place.id(root))["jobs"]
    same({job["name"]: job["state"] for job in jobs[1:]}, {"good (removed)": "completed", "bad (removed)": "failed"})
