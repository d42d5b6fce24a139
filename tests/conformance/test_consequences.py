"""A preview names what a change does to other work, and a bulk action skips such a job."""
import json
import re
import signal

import pytest

from conformance.driver_bull import Bull
from conformance.drivers import HOUR, BullMq, Bunqueue, Onceover
from conformance.session import Session
from kit.assertions import contains, same, until
from kit.prompt import Prompt

BULLMQ = [pytest.param((BullMq, package), id=package) for package in ("bullmq5", "bullmq6")]
ONCEOVER, BUNQUEUE, BULL = (pytest.param(args, id=args[0].__name__) for args in ((Onceover,), (Bunqueue,), (Bull, "bull4")))
MATCHING = {"by": "matching", "queue": "q", "filter": "", "exactly": None}


def ask(t, *args):
    return Prompt(*t.command(*args)[1:])


def local(t):
    """Returns a session with the UI of the Onceover broker itself."""
    return Session(t.server.broker, t.server, t.proxy, t.queue)


def add_deferred(t):
    """Adds a job that waits for its second attempt while a newer add is deferred."""
    if isinstance(t.server, BullMq):
        options = {"deduplication": {"id": "user:2", "keepLastIfActive": True}, "attempts": 2, "backoff": HOUR}
        add = lambda version: t.server.add("q", data={"v": version}, **options)  # noqa: E731
    else:
        options = {"uniqueKey": "user:2", "dedup": {"keepLastIfActive": True}, "maxAttempts": 2, "backoff": HOUR}
        add = lambda version: t.server.wire.call("PUSH", queue="q", data={"v": version}, **options)["id"]  # noqa: E731
    job = add(1)
    t.server.take("q")
    add(2)
    t.server.fail("q", job)
    return job


@pytest.mark.parametrize("server", [*BULLMQ, ONCEOVER])
def test_deferred_add(t):
    job = add_deferred(t)
    contains(ask(t, "remove", "--all", "--state", "delayed").preview, "Skipped", "deferred add")
    same([(row["removed"], row["kept"]) for row in t.cli("clean", "--state", "delayed", "--yes")], [(0, 1)])
    if isinstance(t.server, Onceover):
        ui = local(t)
        contains(ui.change("drainQueue", queue="q")["message"], "Kept 1 job")
        contains(ui.rpc("jobsPreview", action="remove", jobs={"by": "ids", "ids": [job]})["note"], "deferred add")
    same(t.server.state("q", job), "delayed")
    named = ask(t, "remove", job)
    contains(named.preview, "deletes a deferred add")
    same((named.confirm()[0], t.server.state("q", job)), (0, None))


@pytest.mark.parametrize("server", [*BULLMQ, ONCEOVER])
def test_release_names_a_deferred_add(t):
    add_deferred(t)
    prompt = ask(t, "release", "user:2")
    contains(prompt.preview, "A deferred add remains")
    prompt.finish()
    if isinstance(t.server, Onceover):
        contains(local(t).rpc("releasePreview", queue="q", key="user:2")["text"], "A deferred add remains")


@pytest.mark.parametrize("server", [ONCEOVER])
def test_a_release_does_not_offer_to_discard_what_the_owner_stores(t):
    job = add_deferred(t)
    prompt = ask(t, "release", "user:2", "--drop-deferred")
    contains(prompt.preview, "cannot discard")
    assert "will be" not in prompt.preview
    same((prompt.finish()[0], t.server.owner("q", "user:2")), (3, job))


@pytest.mark.parametrize("server", BULLMQ)
def test_overwritten_deferred_add(t):
    """neither a release nor a replay discards a deferred add that its preview did not know"""
    def add(version):
        return t.server.add("q", data={"v": version}, deduplication={"id": "user:2", "keepLastIfActive": True})

    job = add(1)
    t.server.take("q")
    early_replay = ask(t, "replay", job)
    add(2)
    release, replay = ask(t, "release", "user:2", "--drop-deferred"), ask(t, "replay", job)
    contains(replay.preview, "overwrites a deferred add")
    add(3)
    same([prompt.confirm()[0] for prompt in (early_replay, release, replay)], [3, 3, 3])
    same(t.server.redis("HGET", "bull:q:dn:user:2", "data"), '{"v":3}')


@pytest.mark.parametrize("server", [*BULLMQ, ONCEOVER, BUNQUEUE])
def test_add_that_replaces_a_job(t):
    """the preview names the job, and a job that took the key after the preview is kept"""
    old = t.server.add_in_state("q", "failed", key="user:42", replace=True)
    t.connect(allow_changes=True)
    draft = t.draft(old)
    plan = t.rpc("dryRun", **draft)["plan"]
    commands = [("replay", old), ("add", "--data", "{}", "--key", "user:42", "--replace")]
    early = [ask(t, *command) for command in commands]
    owner = t.server.add("q", key="user:42", delay=HOUR)
    t.refusal("sendAdd", **draft, plan=plan)
    same(([prompt.confirm()[0] for prompt in early], t.server.state("q", owner)), ([3, 3], "delayed"))
    contains(t.rpc("dryRun", **draft)["warning"], f"deletes job `{owner}`")
    add, replay = [ask(t, *command) for command in reversed(commands)]
    for prompt in (add, replay):
        contains(prompt.preview, f"deletes job `{owner}`")
    add.finish()
    same((replay.confirm()[0], t.server.state("q", owner)), (0, None))


@pytest.mark.parametrize("server", [ONCEOVER, BUNQUEUE])
def test_replay_that_reuses_an_id(t):
    job = t.server.add_in_state("q", "failed", jobId="order-1")
    prompt = ask(t, "replay", job)
    contains(prompt.preview, "deletes the failed job with that ID")
    same((prompt.confirm()[0], t.cli("jobs", "--state", "failed")), (0, []))


@pytest.mark.parametrize("server", BULLMQ)
def test_retry_of_a_completed_child(t):
    _, child = t.server.add_flow("q")
    t.server.complete("q", t.server.take("q"))
    prompt = ask(t, "retry", child, "--state", "completed")
    contains(prompt.preview, "parent has not finished")
    prompt.finish()


@pytest.mark.parametrize("server", [BULLMQ[0], ONCEOVER])
def test_the_key_that_was_typed_comes_first(t):
    """a shortcut after the filter acts on the first row"""
    for key in ("user:20", "user:2", "user:21"):
        t.server.add("q", key=key)
    ui = local(t) if isinstance(t.server, Onceover) else t
    if ui is t:
        t.connect()
    found = [row["key"] for row in ui.rows("keys", filter="user:2", limit=1)]
    same((found[0], sorted(found)), ("user:2", ["user:2", "user:20", "user:21"]))


@pytest.mark.parametrize("server", [ONCEOVER])
def test_waiting_parent(t):
    """also if the parent is added while the prompt is open"""
    early, late, free = [t.server.add("q") for _ in range(3)]
    t.server.add("parents", dependsOn=[early])
    prompt, ui = ask(t, "clean", "--state", "waiting"), local(t)
    contains(prompt.preview, "Up to 2 waiting jobs", "1 job that a flow")
    plan = ui.rpc("jobsPreview", action="remove", jobs={"by": "ids", "ids": [late]})["plan"]
    t.server.add("parents", dependsOn=[late])
    same(ui.refusal("removeJob", id=late, plan=plan), "changed")
    same(json.loads(prompt.confirm()[1])["removed"], 1)
    ui.change("cleanQueue", queue="q", state="waiting", olderThanMs=0)
    ui.refusal("bulkJobs", action="remove", jobs=MATCHING | {"state": "waiting"})
    ui.refusal("obliterateQueue", queue="q")
    same([t.server.state("q", job) for job in (early, late, free)], ["waiting", "waiting", None])
    contains(ui.change("removeJob", id=early)["detail"], "waiting forever")


@pytest.mark.parametrize("server", [ONCEOVER, BUNQUEUE])
def test_a_selected_flow_is_removed_whole(t):
    def add_chain():
        first = t.server.add("q")
        second = t.server.add("q", dependsOn=[first])
        return [first, second, t.server.add("q", dependsOn=[first, second])]

    def states(jobs):
        return [t.server.state("q", job) for job in jobs]

    # With this many queues, the search for waiting jobs is cached.
    for number in range(25):
        t.server.add(f"other-{number}")
    everything = ["remove", "--all", "--state", "waiting", "--state", "waiting-children"]
    chain, plain = add_chain(), t.server.add("q")
    prompt = ask(t, *everything)
    assert "skipped" not in prompt.preview and "not removed" not in prompt.preview
    same((prompt.confirm()[0], states([*chain, plain])), (0, [None] * 4))

    t.connect(allow_changes=True)
    for _ in range(2):
        chain = add_chain()
        selection = {"action": "remove", "jobs": {"by": "ids", "ids": [t.id(job) for job in chain]}}
        t.change("bulkJobs", **selection, plan=t.rpc("jobsPreview", **selection)["plan"])
        same(states(chain), [None] * 3)

    # A parent that arrives during the prompt keeps its dependencies.
    chain = add_chain()
    prompt = ask(t, *everything)
    t.server.add("q", dependsOn=[chain[2]])
    prompt.confirm()
    kept = ["waiting", "waiting-children", "waiting-children"]
    same(states(chain), kept)


@pytest.mark.parametrize("server", [ONCEOVER])
def test_a_chain_is_removed_100_levels_at_a_time(t):
    chain = [t.server.add("q")]
    for _ in range(102):
        chain.append(t.server.add("q", dependsOn=chain[-1:]))
    for code, remaining in ((3, chain[:3]), (0, [])):
        prompt = ask(t, "remove", "--all", "--state", "waiting", "--state", "waiting-children")
        same((prompt.confirm()[0], {row["id"] for row in t.cli("jobs")}), (code, set(remaining)))


@pytest.mark.parametrize("server", [ONCEOVER, BUNQUEUE])
def test_removing_only_a_parent_names_the_work_that_remains(t):
    failed = t.server.add_in_state("q", "failed")
    child = t.server.add("q")
    stuck, parent = [t.server.add("q", dependsOn=[job]) for job in (failed, child)]
    for job, is_warned in ((stuck, False), (parent, True)):
        prompt = ask(t, "remove", job)
        same(("not removed with it" in prompt.preview, prompt.confirm()[0]), (is_warned, 0))
    t.server.add("q", dependsOn=[child])
    ui = local(t) if isinstance(t.server, Onceover) else t
    if ui is t:
        t.connect(allow_changes=True)
    contains(ui.rpc("jobsPreview", action="remove", jobs=MATCHING | {"state": "waiting-children"})["note"], "not removed with it")
    ui.change("bulkJobs", action="remove", jobs=MATCHING)
    same(t.cli("jobs"), [])


@pytest.mark.parametrize("server", [BULLMQ[0], BULL, ONCEOVER, BUNQUEUE])
def test_clean_that_skips_every_job(t):
    job = t.server.add_in_state("q", "failed")
    t.connect(allow_changes=True)
    request = {"queue": "q", "state": "failed", "olderThanMs": 0}
    plans = [(ui, ui.rpc("cleanPreview", **request)["plan"]) for ui in ([t, local(t)] if isinstance(t.server, Onceover) else [t])]
    prompt = ask(t, "clean", "--state", "failed")
    t.cli("retry", job, "--yes")
    code, output, _ = prompt.confirm()
    same((code, json.loads(output)["skipped"]), (3, 1))
    for ui, plan in plans:
        same(ui.refusal("cleanQueue", **request, plan=plan), "changed")
    same((t.cli("clean", "--state", "failed", "--yes")[0]["removed"], t.server.state("q", job)), (0, "waiting"))


@pytest.mark.parametrize("server", [BULL])
def test_key_of_another_job(t):
    old = t.server.add_in_state("q", "completed", key="user:7")
    new = t.server.add("q", key="user:7")
    t.cli("remove", old, "--yes")
    same((t.server.state("q", old), t.server.owner("q", "user:7")), (None, new))


@pytest.mark.parametrize("server", BULLMQ[:1])
@pytest.mark.parametrize("key", [None, "nightly", "tenant:42:report"])
def test_next_run_of_a_repeatable_job(t, key):
    next_run = t.server.add("q", repeat={"pattern": "0 7 1 1 *", **({"key": key} if key else {})})
    for command in (("clean",), ("remove", "--all"), ("promote", "--all")):
        t.server.add_in_state("q", "delayed")
        t.cli(*command, "--state", "delayed", "--yes")
        same([row["id"] for row in t.cli("jobs", "--state", "delayed")], [next_run])


@pytest.mark.parametrize("server", [ONCEOVER, BUNQUEUE])
def test_next_run_of_a_series(t):
    next_run, plain = t.server.add("q", delay=HOUR, repeat={"every": HOUR}), t.server.add_in_state("q", "delayed")
    t.cli("remove", "--all", "--state", "delayed", "--yes")
    same([t.server.state("q", job) for job in (next_run, plain)], ["delayed", None])
    named = ask(t, "remove", next_run)
    contains(named.preview, "stops all later runs")
    named.finish()


@pytest.mark.parametrize("server", BULLMQ)
def test_retry_beside_the_owner(t):
    older, failed = [t.server.add_in_state("q", "failed", key="card:7") for _ in range(2)]
    prompt = ask(t, "retry", "--all")
    contains(prompt.preview, "will be skipped", "would run twice")
    owner = t.server.add("q", key="card:7")
    same(prompt.confirm()[0], 3)
    same([t.server.state("q", job) for job in (older, failed)], ["failed", "failed"])
    named = ask(t, "retry", failed)
    contains(named.preview, f"Job `{owner}` has the same key, `card:7`, so the work would run twice")
    same((named.confirm()[0], t.server.state("q", failed)), (0, "waiting"))
    with t.mcp("--allow-changes") as mcp:
        contains(mcp.call("retry_job", queue="q", id=older)[1], "would run twice")


def fail_flow(t):
    """Returns a parent that has failed with its child."""
    if isinstance(t.server, BullMq):
        child = {"name": "child", "queueName": "q", "opts": {"jobId": "child", "failParentOnFailure": True}}
        parent = t.server._call("flow", "q", tree={"name": "parent", "queueName": "q", "children": [child]})
        t.server.fail("q", t.server.take("q"))
        # BullMQ 5 fails the parent when a worker takes it, and BullMQ 6 leaves that to the worker.
        if t.server.take("q"):
            t.server.fail("q", parent)
        return parent, "child"
    child = {"name": "child", "data": {"__parentId": "parent", "__parentQueue": "q"}, "parentId": "parent",
             "maxAttempts": 1, "failParentOnFailure": True}
    parent = {"name": "parent", "data": {"__childrenIds": ["child"]}, "dependsOn": ["child"], "childrenIds": ["child"]}
    t.server._call("PUSHF", jobs=[{"id": "child", "queue": "q", "input": child}, {"id": "parent", "queue": "q", "input": parent}])
    t.server.fail("q", t.server.take("q"))
    return "parent", "child"


@pytest.mark.parametrize(("server", "front_end"), [*((case.values[0], "cli") for case in (*BULLMQ, ONCEOVER)), ((Onceover,), "ui")])
def test_retry_flow(t, front_end):
    """the parent waits for its retried child, and is not retried without it"""
    parent, child = fail_flow(t)
    same([t.server.state("q", job) for job in (parent, child)], ["failed", "failed"])
    if front_end == "cli":
        alone = ask(t, "retry", parent)
        contains(alone.preview, "without that child's result")
        alone.finish()
        t.cli("retry", "--all", "--yes")
    else:
        local(t).change("bulkJobs", action="retry", jobs=MATCHING | {"state": "failed"})
    same([t.server.state("q", job) for job in (parent, child)], ["waiting-children", "waiting"])
    t.server.complete("q", t.server.take("q"))
    same(t.server.take("q"), parent)
    t.server.complete("q", parent)


@pytest.mark.parametrize("server", [BUNQUEUE])
def test_a_bunqueue_parent_is_retried_after_its_child_has_completed(t):
    parent, child = fail_flow(t)
    until("the parent has failed", lambda: t.server.state("q", parent) == "failed")
    t.cli("retry", "--all", "--yes", code=3)
    same([t.server.state("q", job) for job in (parent, child)], ["failed", "waiting"])
    contains(ask(t, "retry", "--all").preview, "Skipped", "without waiting for it")
    t.server.complete("q", t.server.take("q"))
    t.cli("retry", "--all", "--yes")
    same((t.server.take("q"), t.server.wire.call("GetChildrenValues", id=parent)["data"]["values"]), (parent, {"q:child": "done"}))


@pytest.mark.parametrize("server", [BUNQUEUE, ONCEOVER])
@pytest.mark.parametrize("is_flow", [True, False])
def test_retry_after_the_completed_child_was_cleaned(t, is_flow):
    if is_flow:
        parent, child = t.server.add_flow("q")
    else:
        child = t.server.add("q")
        parent = t.server.add("q", dependsOn=[child])
    t.server.complete("q", t.server.take("q"))
    until("the parent is ready", lambda: t.server.state("q", parent) == "waiting")
    t.server.wire.call("FAIL", id=t.server.take("q"), token=t.server.locks.pop(parent), unrecoverable=True)
    cleanup = ask(t, "clean")
    same(cleanup.confirm()[0], 0)
    prompt = ask(t, "retry", "--all")
    same((t.server.state("q", child), prompt.confirm()[0], t.server.take("q")), (None, 0, parent))
    lacks_result = is_flow and not t.server.wire.call("GetChildrenValues", id=parent)["data"]["values"]
    same((f"job `{parent}`, has failed" in cleanup.preview, "without that child's result" in prompt.preview), (lacks_result, lacks_result))


@pytest.mark.parametrize("server", [*BULLMQ, ONCEOVER, BUNQUEUE])
def test_retry_after_the_failed_child_was_removed(t):
    parent, child = fail_flow(t)
    until("the parent has failed", lambda: t.server.state("q", parent) == "failed")
    t.cli("remove", child, "--yes")
    contains(ask(t, "retry", "--all").preview, "Skipped", "without that child's result")
    if isinstance(t.server, Onceover):
        local(t).refusal("bulkJobs", action="retry", jobs=MATCHING | {"state": "failed"})
    same(t.server.state("q", parent), "failed")


@pytest.mark.parametrize("server", [BULLMQ[0], BULL, ONCEOVER, BUNQUEUE])
def test_edited_payload(t):
    """a job whose payload was corrected after the preview is neither removed nor replayed"""
    padding = "x" * 5_000
    fixed, bad = [t.server.add("q", data={"padding": padding, "mail": "bad"}) for _ in range(2)]
    removal, replay = ask(t, "remove", "--all", "--find", "bad"), ask(t, "replay", fixed)
    data = {"padding": padding, "mail": "ada"}
    if isinstance(t.server, BullMq):
        t.server.redis("HSET", f"bull:q:{fixed}", "data", json.dumps(data, separators=(",", ":")))
    else:
        t.server.wire.call("Update", id=fixed, data=data)
    same([removal.confirm()[0], replay.confirm()[0]], [3, 3])
    same(([row["id"] for row in t.cli("jobs")], t.server.state("q", bad)), ([fixed], None))


@pytest.mark.parametrize("server", [BULLMQ[0], ONCEOVER])
@pytest.mark.parametrize("command", [("clean",), ("remove", "--all"), ("promote", "--all")])
def test_interrupt(t, command):
    """Ctrl-C stops a bulk change after its batch, and the command and the activity log count what was done"""
    jobs = [t.server.add_in_state("q", "delayed") for _ in range(250)]
    prompt = ask(t, *command, "--state", "delayed")

    def interrupt(chunk):
        if any(write in chunk for write in (b"\r\nEVAL\r\n", b"Cancel", b"Promote")):
            t.proxy.on_request = None
            prompt.process.send_signal(signal.SIGINT)
            prompt.read_until("Stopping")

    t.proxy.on_request = interrupt
    prompt.send_yes()
    prompt.process.wait()
    code, _, message = prompt.finish()
    changed = sum(t.server.state("q", job) != "delayed" for job in jobs)
    assert 0 < changed < len(jobs)
    contains(message, f" {changed} ", "interrupted")
    entry = json.loads(Prompt("activity", "--json").finish()[1].splitlines()[0])
    same((code, entry["outcome"], f" {changed} " in entry["summary"]), (130, "partial", True))


@pytest.mark.parametrize("server", BULLMQ[:1])
def test_activity_has_one_name_for_each_queue(t):
    t.server.add("orders", key="k")
    t.server.program.ask("send", "bullmq5", "shop", "mail")
    for command, queue, *args in (("release", "bull:orders", "k"), ("pause", "orders"), ("pause", "mail"), ("resume", "shop:mail")):
        same(Prompt(command, t.address, "--queue", queue, *args).confirm()[0], 0)
    for names, logged in ((("orders", "bull:orders"), "orders"), (("mail", "shop:mail"), "shop:mail")):
        for name in names:
            entries = [json.loads(line) for line in Prompt("activity", t.address, "--queue", name, "--json").finish()[1].splitlines()]
            same([(entry["queue"], f"`{logged}`" in entry["summary"]) for entry in entries], [(logged, True)] * 2)


def test_activity_of_a_read_only_link(broker):
    with broker.connect() as wire:
        wire.call("PUSH", queue="q", data={})
    link = re.search(r"only to look at (\S+)", "".join(broker.output))[1]
    same(Prompt("pause", link, "q").confirm()[0], 1)
    same(json.loads(Prompt("activity", "--json").finish()[1])["outcome"], "readOnly")
