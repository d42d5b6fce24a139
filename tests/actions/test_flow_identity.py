"""A flow has only the jobs that confirm their links, even if their IDs contain colons or have been reused."""
from actions.places import on
from attach.servers import onceoverd, rows

BOTH = on("local bullmq5", "redis bullmq6")


def add_flow(place, root, children, prefix="bull", root_options=None, **options):
    nodes = [{"name": "part", "queueName": "parts", "opts": {"jobId": child, **options}} for child in children]
    tree = {"name": "report", "queueName": "mail", "opts": {"jobId": root, **(root_options or {})}, "children": nodes}
    place.do("flow", prefix=prefix, tree=tree)


def finish(place, ending, queue, prefix="bull"):
    place.do(ending, queue, prefix, id=place.do("take", queue, prefix))


def remove_flow(ask, job):
    """Returns the IDs that the preview names, which must be those of the Flow section."""
    shown = {row["id"] for row in ask("flow", id=job)["jobs"] if row["state"] != "gone" and "(removed)" not in row["name"]}
    preview = ask("removeFlowPreview", id=job)
    assert {row["id"] for row in preview["deleted"]} == shown
    assert ask("removeFlow", id=job, plan=preview["plan"])["ok"]
    return {name.split("/")[-1] for name in shown}


def left(place):
    return {row["id"] for row in rows("jobs", place.server.url)}


@BOTH
def test_a_reused_parent_id_does_not_join_two_flows(place):
    add_flow(place, "report", ["monday"], root_options={"removeOnComplete": True})
    for queue in ("parts", "mail"):
        finish(place, "complete", queue)
    add_flow(place, "report", ["tuesday"])
    assert remove_flow(place.ask, place.id("monday", "parts")) == {"monday"}
    assert left(place) == {"report", "tuesday"}


@BOTH
def test_a_job_that_reuses_a_childs_id_neither_unblocks_the_flow_nor_is_removed(place):
    add_flow(place, "report", ["part"], removeOnFail=True)
    place.do("lose", "parts", id=place.do("take", "parts"))
    place("DEL", "bull:parts:active", "bull:parts:part:lock")
    place.do("send", "parts", options={"jobId": "part"})
    place.do("send", options={"jobId": "report"})
    assert "blocked-flow" in onceoverd("check", place.server.url, "--queue", "mail")[1]
    assert remove_flow(place.ask, place.id("report")) == {"report"}
    assert left(place) == {"part"}


@on("redis bullmq5", "redis bullmq6")
def test_colons_in_prefixes_and_ids(place):
    add_flow(place, "order:42:ship", ["order:42:pay", "order:42:pack"], "shop:eu")
    # The Redis keys of both children also fit this queue.
    place.do("send", "order", "shop:eu:parts", options={"jobId": "other"})
    finish(place, "fail", "parts", "shop:eu")
    place.do("send", prefix="shop:eu", options={"jobId": "order:42:ship"})
    assert "blocked-flow" in onceoverd("check", place.server.url, "--queue", "shop:eu:mail")[1]
    assert remove_flow(place.ask, "shop:eu:parts/order:42:pack") == {"order:42:ship", "order:42:pay", "order:42:pack"}
    assert place.do("take", "parts", "shop:eu") is None
    assert left(place) == {"other"}


@BOTH
def test_previews_name_the_first_twenty_jobs(place):
    parts = [f"part-{number}" for number in range(25)]
    add_flow(place, "report", parts)
    flow = place.ask("removeFlowPreview", id=place.id("report"))
    assert (len(flow["deleted"]), flow["deletedTotal"]) == (20, 26)
    assert "`mail` and `parts`" in flow["text"]
    loose = [place.do("send", "parts") for _ in range(22)]
    selection = {"by": "matching", "queue": place.queue.replace("mail", "parts"), "state": None, "filter": ""}
    for action in ["remove", "drain"] if place.is_local else ["remove"]:
        sample = {row["id"].split("/")[-1] for row in place.ask("jobsPreview", action=action, jobs=selection)["sample"]}
        assert len(sample) == 20 and sample < set(loose)
    said = onceoverd("clean", place.server.url, "--queue", "parts", "--state", "waiting", "--older-than", "0s")[2]
    assert ", ".join(f"`{job}`" for job in loose[:20]) + " and 2 more" in said


def test_a_shared_bunqueue_dependency_is_kept(broker):
    with broker.connect() as wire:
        shared = wire.call("PUSH", queue="parts", data={})["id"]
        first, *others = (wire.call("PUSH", queue=queue, data={}, dependsOn=[shared])["id"] for queue in "abc")
        preview = broker.rpc({"type": "removeFlowPreview", "id": first})
        assert [row["id"] for row in preview["deleted"]] == [first] and shared in preview["warning"]
        assert broker.rpc({"type": "removeFlow", "id": first, "plan": preview["plan"]})["ok"]
        assert wire.call("GetState", id=shared)["state"] == "waiting"
        assert remove_flow(lambda kind, **fields: broker.rpc({"type": kind, **fields}), shared) == {shared, *others}


def test_a_reused_bunqueue_dependency_id_is_not_removed(broker):
    with broker.connect() as wire:
        wire.call("PUSH", queue="parts", data={}, jobId="part")
        parent = wire.call("PUSH", queue="mail", data={}, dependsOn=["part"])["id"]
        wire.call("PULL", queue="parts")
        wire.call("ACK", id="part")
        wire.call("PULL", queue="parts", timeout=5)
        wire.call("PUSH", queue="parts", data={}, jobId="part")
        assert remove_flow(lambda kind, **fields: broker.rpc({"type": kind, **fields}), parent) == {parent}
        assert wire.call("GetState", id="part")["state"] == "waiting"
