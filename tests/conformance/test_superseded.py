"""A finished job's entry stays in Redis if a newer job takes its ID. No change to that entry may delete or repeat the newer job."""
import pytest

from conformance.drivers import HOUR
from conformance.test_deferred_ids import defer, words
from conformance.test_redis_port import BullMqOnOnceover
from conformance.test_saved_jobs import SERVERS, confirm, copies, in_queue, on, rows, run, undo
from kit.assertions import contains, until
from kit.prompt import Prompt
from kit.proxy import Proxy

pytestmark = pytest.mark.usefixtures("shared_files")
on_redis = pytest.mark.parametrize("server", [SERVERS["bullmq"], SERVERS["bull"], (BullMqOnOnceover, "bullmq6")], ids=["bullmq", "bull", "broker"])


def add_finished(t, state, job="next"):
    """Adds a finished job, and waits until no newer job can have its times."""
    t.server.add_in_state("q", state, jobId=job)
    finished_at = int(t.server.redis("ZSCORE", f"bull:q:{state}", job))
    until("the clock has moved on", lambda: int(t.server.redis("TIME")[0]) * 1000 + int(t.server.redis("TIME")[1]) // 1000 > finished_at + 1)


def add_backlog(t, *commands):
    """Puts more IDs at these ends of the waiting list than a script searches."""
    for command in commands:
        t.server.redis("EVAL", f"for n = 1, 10001 do redis.call('{command}', KEYS[1], 'backlog-' .. n) end", 1, "bull:q:wait")


def record_version(t):
    """BullMQ records its version only when it opens the queue, which an earlier test may have done."""
    t.server.redis("HSET", "bull:q:meta", "version", "bullmq:6.0.0")


def listed(t, state):
    return [row["id"] for row in rows(*in_queue(t, "jobs", "--state", state))]


def clean(t, state):
    return in_queue(t, "clean", "--state", state, "--older-than", "0s")


@on("bullmq", "bull")
@pytest.mark.parametrize(("old", "new"), [("completed", "waiting"), ("completed", "delayed"), ("completed", "failed"),
                                          ("failed", "waiting"), ("failed", "completed")])
def test_a_job_that_reuses_the_id_of_a_deleted_hash_is_left_alone(t, old, new):
    add_finished(t, old)
    t.server.redis("DEL", "bull:q:next")
    t.server.add_in_state("q", new, jobId="next", data={"n": "new"})
    assert (listed(t, old), listed(t, new)) == ([], ["next"])
    run(*clean(t, old), "--yes")
    run(*in_queue(t, "remove", "--all", "--state", old, "--yes"), code=3)
    run(*in_queue(t, "retry", "--all", "--state", old, "--yes"), code=None)
    assert (t.server.data("q", "next"), t.server.redis("LLEN", "bull:q:wait")) == ({"n": "new"}, int(new == "waiting"))


@on("bullmq")
@pytest.mark.parametrize("old", ["completed", "failed"])
def test_a_job_that_a_deferred_add_has_overwritten_is_waiting(t, old):
    owner = defer(t)
    add_finished(t, old)
    t.server.complete("q", owner)
    assert "next" not in listed(t, old)
    answers = [rows(*in_queue(t, "why", text))[0] for text in ("next", "k")]
    assert [(answer["ownerState"], answer["stuck"]) for answer in answers] == [("waiting", False)] * 2
    assert {row["ownerState"] for row in rows(*in_queue(t, "keys"))} == {"waiting"}
    run(*clean(t, old), "--yes")
    run(*in_queue(t, "remove", "next", "--state", "waiting", "--yes"))
    assert [(row["state"], row["data"]) for row in copies(t.address)] == [("waiting", {"n": "deferred"})]


@on("bullmq")
def test_a_job_that_is_overwritten_during_the_prompt_is_not_cleaned(t):
    owner = defer(t)
    add_finished(t, "completed")
    prompt = Prompt(*clean(t, "completed"))
    t.server.complete("q", owner)
    add_backlog(t, "LPUSH", "RPUSH")
    prompt.confirm()
    assert t.server.data("q", "next") == {"n": "deferred"}


@on("bull")
@pytest.mark.parametrize("old", ["completed", "failed"])
@pytest.mark.parametrize("new", ["waiting", "in a backlog", "delayed", "active"])
@pytest.mark.parametrize("options", [{}, {"timestamp": 1}], ids=["same clock", "slow clock"])
def test_a_job_whose_generated_id_has_overwritten_a_custom_one_is_left_alone(t, old, new, options):
    add_finished(t, old, "2")
    assert t.server.add_in_state("q", new, data={"n": "new"}, **options) == "2"
    if new == "in a backlog":
        add_backlog(t, "LPUSH", "RPUSH")
    waiting = t.server.redis("LLEN", "bull:q:wait")
    commands = [clean(t, old), in_queue(t, "retry", "--all"), in_queue(t, "remove", "--all", "--state", old)]
    commands += [in_queue(t, name, "2", "--state", old) for name in ("retry", "remove")]
    for command in commands:
        run(*command, "--yes", code=None)
    assert (t.server.data("q", "2"), t.server.redis("LLEN", "bull:q:wait")) == ({"n": "new"}, waiting)
    if not options:
        assert rows(*in_queue(t, "why", "2"))[0]["ownerState"] == new.replace("in a backlog", "waiting")


@on("bullmq")
@pytest.mark.parametrize("old", ["completed", "failed"])
def test_a_deferred_add_from_a_slow_clock_is_found_in_a_backlog(t, old):
    owner = defer(t)
    add_finished(t, old)
    t.server.complete("q", owner)
    t.server.redis("HSET", "bull:q:next", "timestamp", 1)
    record_version(t)
    add_backlog(t, "LPUSH", "RPUSH")
    contains(words(run(*in_queue(t, "remove", "next"), code=3)), "left over from an earlier job")
    t.connect(allow_changes=True)
    preview = t.rpc("jobsPreview", action="remove", jobs={"by": "ids", "ids": ["q/next"]})
    assert (preview["possible"], "left over from an earlier job" in str(preview)) == (0, True)
    for command in (clean(t, old), in_queue(t, "retry", "next", "--state", old), in_queue(t, "remove", "--all", "--state", old)):
        run(*command, "--yes", code=None)
    assert (t.server.data("q", "next"), t.server.redis("LLEN", "bull:q:wait")) == ({"n": "deferred"}, 20_003)


@on("bullmq")
@pytest.mark.parametrize("when", ["before the preview", "after the preview"])
def test_a_flow_is_not_removed_with_a_deferred_add_that_has_overwritten_a_child(t, when):
    owner = defer(t)
    tree = {"name": "parent", "queueName": "parents", "children": [{"name": "child", "queueName": "q", "opts": {"jobId": "next"}}]}
    parent = "parents/" + t.server._call("flow", "parents", tree=tree)
    t.server.complete("q", t.server.take("q"))
    t.connect(allow_changes=True)
    plan = t.rpc("removeFlowPreview", id=parent)["plan"] if when == "after the preview" else None
    t.server.complete("q", owner)
    t.server.redis("HSET", "bull:q:next", "timestamp", 1)
    add_backlog(t, "LPUSH", "RPUSH")
    t.refusal("removeFlow", id=parent, **({"plan": plan} if plan else {}))
    assert t.server.data("q", "next") == {"n": "deferred"}


@on("bullmq")
def test_an_ordinary_change_does_not_read_the_backlog(t):
    jobs = {state: t.server.add_in_state("q", state, key=state, ttl=HOUR) for state in ("completed", "failed")}
    add_backlog(t, "LPUSH", "RPUSH")
    record_version(t)
    with Proxy(t.server.port) as proxy:
        t.address = t.server.address(proxy.port)
        run(*clean(t, "completed"), "--yes")
        run(*in_queue(t, "remove", jobs["failed"], "--yes"))
    assert [t.server.state("q", job) for job in jobs.values()] == [None, None]
    # The backlog's IDs have 380 kB.
    assert proxy.total < 100_000


@on("bullmq", "bull")
def test_a_newer_job_in_the_middle_of_a_backlog_is_left_alone(t):
    add_finished(t, "failed")
    t.server.redis("DEL", "bull:q:next")
    t.server.add("q", {"n": "new"}, jobId="next")
    add_backlog(t, "LPUSH", "RPUSH")
    for command in (clean(t, "failed"), in_queue(t, "retry", "--all")):
        run(*command, "--yes", code=None)
    assert (t.server.data("q", "next"), t.server.redis("LLEN", "bull:q:wait")) == ({"n": "new"}, 20_003)


@on("bullmq")
def test_a_fast_producer_clock_hides_no_job(t):
    timestamp = int(t.server.redis("TIME")[0]) * 1000 + HOUR
    jobs = {state: t.server.add_in_state("q", state, key=state, timestamp=timestamp) for state in ("completed", "failed")}
    add_backlog(t, "LPUSH", "RPUSH")
    assert {state: listed(t, state) for state in jobs} == {state: [job] for state, job in jobs.items()}
    run(*clean(t, "completed"), "--yes")
    run(*in_queue(t, "retry", jobs["failed"], "--yes"))
    assert [t.server.state("q", job) for job in jobs.values()] == [None, "waiting"]


def entries(t):
    """Counts the places in which the ID `next` is queued."""
    in_sets = sum(t.server.redis("ZSCORE", f"bull:q:{name}", "next") is not None for name in ("delayed", "prioritized"))
    return in_sets + len(t.server.redis("LPOS", "bull:q:wait", "next", "COUNT", 0))


def add_evicted(t, state):
    t.server.add_in_state("q", state, jobId="next")
    t.server.redis("DEL", "bull:q:next")


@on_redis
@pytest.mark.parametrize(("old", "new"), [("waiting", "waiting"), ("waiting", "delayed"), ("delayed", "waiting"), ("prioritized", "waiting")])
def test_a_removal_clears_every_entry_of_its_id(t, old, new):
    add_evicted(t, old)
    other = t.server.add("q")
    t.server.add_in_state("q", new, jobId="next", data={"n": "new"})
    output = run(*in_queue(t, "remove", "next", "--yes")).stderr
    assert (entries(t), t.server.redis("LRANGE", "bull:q:wait", 0, -1)) == (0, [other])
    undo(output)
    assert (entries(t), t.server.data("q", "next")) == (1, {"n": "new"})


@on("bullmq")
def test_the_removal_of_a_flow_clears_every_entry_of_its_ids(t):
    add_evicted(t, "delayed")
    tree = {"name": "parent", "queueName": "q", "children": [{"name": "child", "queueName": "q", "opts": {"jobId": "next"}}]}
    parent = t.server._call("flow", "q", tree=tree)
    t.connect(allow_changes=True)
    confirm(t, "removeFlow", id=f"q/{parent}")
    assert entries(t) == 0


@on("bullmq", "bull")
def test_a_removal_clears_both_ends_of_a_backlog(t):
    add_evicted(t, "waiting")
    add_backlog(t, "LPUSH", "LPUSH")
    t.server.add("q", jobId="next")
    run(*in_queue(t, "remove", "next", "--yes"))
    assert (entries(t), t.server.redis("LLEN", "bull:q:wait")) == (0, 20_002)


@on_redis
@pytest.mark.parametrize("old", ["waiting", "delayed", "prioritized", "failed"])
def test_an_add_with_the_id_of_a_gone_job_is_queued_once(t, old):
    add_evicted(t, old)
    run(*in_queue(t, "add", "--job-id", "next", "--data", '{"n": "new"}', "--yes"))
    assert (entries(t), t.server.redis("ZCARD", "bull:q:failed")) == (1, 0)
    assert t.server.data("q", t.server.take("q")) == {"n": "new"}
