"""No add or retry takes the custom ID of a deferred add, because BullMQ and bunqueue would later lose one of the two payloads."""
import pytest

from conformance.driver_bunqueue_210 import SERVERS as NEW_BUNQUEUE
from conformance.drivers import HOUR, BullMq
from conformance.test_new_bunqueue import add, start_owner
from conformance.test_saved_jobs import SERVERS, copies, in_queue, on, rows, run, undo
from conformance.test_twins import add_backlog, dodging_relay
from kit.assertions import contains
from kit.mcp import Mcp
from kit.prompt import Prompt

pytestmark = pytest.mark.usefixtures("shared_files")
AFFECTED = {"bullmq": SERVERS["bullmq"], "bunqueue": NEW_BUNQUEUE["sqlite"]}
on_affected = pytest.mark.parametrize("server", AFFECTED.values(), ids=AFFECTED)
on_bunqueue = pytest.mark.parametrize("server", NEW_BUNQUEUE.values(), ids=NEW_BUNQUEUE)
ADD = ("add", "--job-id", "next", "--data", '{"n": "new"}')
REFUSAL = "has a deferred add with the same job ID"
UNCHECKED = "Cannot check whether a deferred add has the same job ID"


def deferring(t):
    if isinstance(t.server, BullMq):
        return {"deduplication": {"id": "k", "keepLastIfActive": True}}
    return {"uniqueKey": "k", "dedup": {"keepLastIfActive": True}}


def defer(t, queue="q", **owner_options):
    """Defers an add with the ID `next`, and returns the owner of its key."""
    options = deferring(t)
    owner = t.server.add_in_state(queue, "active", **options, **owner_options)
    t.server.add(queue, {"n": "deferred"}, jobId="next", **options)
    return owner


def defer_behind_retry(t):
    """Defers an add with the ID `next`, and lets the owner of its key wait an hour for its retry."""
    if isinstance(t.server, BullMq):
        owner = defer(t, attempts=2, backoff=HOUR)
    else:
        owner = start_owner(t, maxAttempts=2, backoff=HOUR)
        add(t, "deferred", jobId="next")
    t.server.fail("q", owner)
    assert t.server.state("q", owner) == "delayed"
    return owner


def remove_job_with_id(t):
    """Returns the command that brings back a job with the ID `next`."""
    t.server.add("q", jobId="next")
    run(*in_queue(t, "remove", "next", "--yes"))
    return in_queue(t, "replay", "--removed", "next", "--yes")


def leave_deferred_add(t):
    """Leaves a deferred add with the ID `next` in Redis, without its key and owner."""
    owner = defer(t, attempts=2)
    t.server.fail("q", owner)
    t.server.release("q", "k")
    t.server.lose_job("q", owner)
    assert t.server.redis("EXISTS", "bull:q:dn:k", f"bull:q:{owner}") == 1


def fill_database(t):
    """Makes Redis too large to scan."""
    t.server.redis("EVAL", "for n = 1, 20001 do redis.call('SET', 'cache:' .. n, '') end", 0)


def words(done):
    return " ".join(done.stderr.split())


@on_affected
@pytest.mark.parametrize("key", [[], ["--key", "other"]], ids=["no key", "other key"])
def test_an_add_is_refused_until_the_deferred_add_is_saved(t, key):
    owner = defer(t)
    command = in_queue(t, *ADD, *key, "--yes")
    contains(run(*command, code=1).stderr, f"Key `k` {REFUSAL}")
    run(*in_queue(t, "release", "k", "--drop-deferred", "--yes"))
    run(*command)
    t.server.complete("q", owner)
    assert t.server.data("q", t.server.take("q")) == {"n": "new"}
    assert [row["data"] for row in copies(t.address)] == [{"n": "deferred"}]


@on_affected
def test_another_id_and_the_same_key_are_allowed(t):
    owner = defer(t)
    run(*in_queue(t, "add", "--job-id", "other", "--data", "{}", "--delay", "1h", "--yes"))
    output = run(*in_queue(t, "replay", owner, "--yes")).stderr
    undo(output)
    t.server.complete("q", owner)
    assert (t.server.take("q"), t.server.data("q", "next")) == ("next", {"n": "deferred"})


@on_affected
def test_the_deferred_add_of_a_job_that_waits_for_its_retry_is_found(t):
    defer_behind_retry(t)
    contains(run(*in_queue(t, *ADD, "--yes"), code=1).stderr, REFUSAL)


@on_affected
def test_an_undo_skips_only_the_job_with_that_id(t):
    for name in ("next", "other"):
        t.server.add("q", {"n": name}, jobId=name)
    output = run(*in_queue(t, "remove", "--all", "--state", "waiting", "--yes")).stderr
    owner = defer(t)
    assert [row["job"] for row in undo(output, code=3)] == ["other"]
    t.server.complete("q", owner)
    assert t.server.data("q", "next") == {"n": "deferred"}


@on_affected
def test_an_add_that_is_deferred_during_the_prompt_is_found(t):
    prompt = Prompt(*in_queue(t, *ADD))
    defer(t)
    code, _, output = prompt.confirm()
    contains(output, "A deferred add now has the same job ID")
    assert (code, t.server.state("q", "next")) == (3, None)


@on_bunqueue
def test_a_deferred_add_in_another_queue_is_found(t):
    defer(t, "mail")
    contains(run(*in_queue(t, *ADD, "--yes"), code=1).stderr, f"Key `k` in `mail` {REFUSAL}")


@on_bunqueue
def test_a_retry_skips_the_job_with_that_id(t):
    for name in ("next", "other"):
        t.server.add_in_state("q", "failed", jobId=name)
    defer(t)
    contains(words(run(*in_queue(t, "retry", "next", "--yes"), code=3)), REFUSAL)
    run(*in_queue(t, "retry", "other", "--yes"))
    assert [t.server.state("q", name) for name in ("next", "other")] == ["failed", "waiting"]


@on("bullmq")
def test_a_job_that_would_be_overwritten_is_not_retried(t):
    defer(t)
    t.server.add_in_state("q", "failed", jobId="next")
    contains(words(run(*in_queue(t, "retry", "next", "--yes"), code=3)), "would overwrite this job")
    run(*in_queue(t, "release", "k", "--drop-deferred", "--yes"))
    run(*in_queue(t, "retry", "next", "--yes"))
    assert (t.server.take("q"), [row["data"] for row in copies(t.address)]) == ("next", [{"n": "deferred"}])


@on("bullmq")
def test_no_front_end_suggests_the_refused_retry(t):
    owner = defer(t)
    t.server.add_in_state("q", "failed", jobId="next")
    t.connect(allow_changes=True)
    answers = [rows(*in_queue(t, "why", "next"))[0], t.rpc("why", queue="q", key="next")["answers"][0]]
    for answer in answers:
        assert [fix["action"] for fix in answer["fixes"]] == ["remove"]
        contains(answer["explanation"], "Job `next` cannot be retried now", REFUSAL)
    with Mcp("mcp", t.address, "--allow-changes") as mcp:
        for tool, arguments in (("explain_key", {"key": "next"}), ("show_job", {"id": "next"})):
            _, text = mcp.call(tool, queue="q", **arguments)
            assert (REFUSAL in text, "remove_job" in text, "retry_job" in text) == (True, True, False), text
        assert mcp.call("release_key", queue="q", key="k", owner=owner, drop_deferred=True)[0]
        contains(mcp.call("explain_key", queue="q", key="next")[1], "retry_job")
        assert mcp.call("retry_job", queue="q", id="next")[0]
    t.server.complete("q", owner)
    assert (t.server.data("q", t.server.take("q")), [row["data"] for row in copies(t.address)]) == ({}, [{"n": "deferred"}])


@pytest.mark.parametrize(("server", "fixes"), [(SERVERS["bullmq"], ["remove", "retry"]), (SERVERS["bull"], ["remove"])], ids=["bullmq", "bull"])
def test_why_suggests_the_retry_of_a_completed_job_if_its_library_can(t, fixes):
    t.server.add_in_state("q", "completed", jobId="next")
    assert [fix["action"] for fix in rows(*in_queue(t, "why", "next"))[0]["fixes"]] == fixes


@on("bullmq")
def test_mcp_drops_a_deferred_add_only_as_previewed(t):
    release = {"queue": "q", "key": "k", "owner": defer(t)}
    with Mcp("mcp", t.address, "--allow-changes") as mcp:
        plan = mcp.call("release_key", **release, preview=True)[1].split('"')[-2]
        is_released, text = mcp.call("release_key", **release, plan=plan, drop_deferred=True)
        assert not is_released
        contains(text, "does not match", "will be discarded", "A copy")
        assert not mcp.call("release_key", **release | {"owner": ""}, drop_deferred=True)[0]
        assert t.server.redis("EXISTS", "bull:q:de:k", "bull:q:dn:k") == 2
        assert mcp.call("release_key", **release, plan=text.split('"')[-2], drop_deferred=True)[0]
    assert (t.server.redis("EXISTS", "bull:q:de:k", "bull:q:dn:k"), len(copies(t.address))) == (0, 1)


@on_affected
def test_a_plan_does_not_drop_a_newer_deferred_add(t):
    release = {"queue": "q", "key": "k", "owner": defer(t), "drop_deferred": True}
    with Mcp("mcp", t.address, "--allow-changes", "--no-save") as mcp:
        plan = mcp.call("release_key", **release, preview=True)[1].split('"')[-2]
        t.server.add("q", {"n": "newer"}, **deferring(t))
        is_released, text = mcp.call("release_key", **release, plan=plan)
        assert (is_released, t.server.owner("q", "k")) == (False, release["owner"])
        assert mcp.call("release_key", **release, plan=text.split('"')[-2])[0]
    assert [key.get("droppedDeferredAdd") for entry in rows("activity") for key in entry.get("released", [])] == [True]


@on_affected
def test_the_failed_job_can_be_saved_before_the_deferred_add_runs(t):
    if isinstance(t.server, BullMq):
        owner = defer(t)
        t.server.add_in_state("q", "failed", jobId="next", data={"n": "failed"})
    else:
        t.server.add_in_state("q", "failed", jobId="next", data={"n": "failed"})
        owner = defer(t)
    contains(words(run(*in_queue(t, "retry", "next", "--yes"), code=3)), "first remove this job")
    run(*in_queue(t, "remove", "next", "--yes"))
    t.server.complete("q", owner)
    assert (t.server.data("q", t.server.take("q")), [row["data"] for row in copies(t.address)]) == ({"n": "deferred"}, [{"n": "failed"}])


@on("bullmq")
def test_mcp_drops_a_leftover_and_brings_it_back(t):
    leave_deferred_add(t)
    with Mcp("mcp", t.address, "--allow-changes") as mcp:
        is_released, text = mcp.call("release_key", queue="q", key="k", owner="")
        assert (is_released, "drop_deferred" in text) == (False, True)
        assert mcp.call("release_key", queue="q", key="k", owner="", drop_deferred=True)[0]
        assert t.server.redis("EXISTS", "bull:q:dn:k") == 0
        assert mcp.call("replay_add", queue="q", removed="deferred:k")[0]
    assert (t.server.state("q", "next"), t.server.data("q", "next")) == ("waiting", {"n": "deferred"})


@on("onceover")
def test_mcp_refuses_to_drop_an_add_that_is_stored_with_its_owner(t):
    owner = defer(t)
    with Mcp("mcp", t.address, "--allow-changes") as mcp:
        is_released, text = mcp.call("release_key", queue="q", key="k", owner=owner, drop_deferred=True)
    assert (is_released, "Remove the owner instead" in text, t.server.owner("q", "k")) == (False, True, owner)


@on("bullmq")
@pytest.mark.parametrize("command", ["LPUSH", "RPUSH"])
def test_an_owner_at_either_end_of_a_backlog_is_found(t, command):
    t.server.fail("q", defer(t, attempts=2))
    t.server.redis(command, "bull:q:wait", *range(1_000, 2_100))
    fill_database(t)
    contains(run(*in_queue(t, *ADD, "--yes"), code=1).stderr, REFUSAL)


@on_affected
def test_an_owner_in_the_middle_of_a_backlog_is_found(t):
    bring_back = remove_job_with_id(t)
    if isinstance(t.server, BullMq):
        fill_database(t)
        t.server.redis("ZADD", "bull:q:delayed", *[arg for n in range(1_000, 1_600) for arg in (0, n, 2**53, -n)])
    else:
        for _ in range(60):
            t.server.add("q", {"text": "x" * 50_000}, delay=HOUR)
    defer_behind_retry(t)
    contains(words(run(*bring_back, code=3)), REFUSAL)
    assert t.server.state("q", "next") is None
    # A new add gets only a quick search.
    contains(words(run(*in_queue(t, "add", "--job-id", "other", "--data", "{}", "--yes"))), UNCHECKED)
    assert UNCHECKED not in words(run(*in_queue(t, "add", "--data", "{}", "--yes")))


@pytest.mark.parametrize("server", [AFFECTED["bunqueue"]], ids=["bunqueue"])
def test_an_owner_that_changes_its_state_during_the_search_is_found(t):
    with dodging_relay(t, defer_behind_retry(t)) as relay:
        t.address = t.server.address(relay.port)
        contains(words(run(*in_queue(t, *ADD, "--yes"), code=1)), REFUSAL)


@on_bunqueue
def test_a_queue_that_is_too_long_is_named_and_its_oldest_jobs_are_read(t):
    defer(t)
    add_backlog(t, 2_001, "job")
    contains(words(run(*in_queue(t, *ADD, "--yes"), code=1)), REFUSAL)
    contains(words(run("add", t.address, "--queue", "mail", "--job-id", "other", "--data", "{}", "--yes")), UNCHECKED, "to search `q`")


@on("bullmq")
@pytest.mark.parametrize("source", ["scan", "events"])
def test_a_leftover_of_another_key_is_found(t, source):
    bring_back = remove_job_with_id(t)
    leave_deferred_add(t)
    if source == "scan":
        t.server.discard_add_history("q")
    else:
        fill_database(t)
        t.server.redis("EVAL", "for n = 1, 5000 do redis.call('XADD', KEYS[1], '*', 'event', 'drained') end", 1, "bull:q:events")
    contains(words(run(*bring_back, code=3)), REFUSAL)
    run(*in_queue(t, "release", "k", "--drop-deferred", "--yes"))
    assert UNCHECKED not in words(run(*bring_back))


@on("bullmq")
def test_an_incomplete_search_warns_and_blocks_nothing(t):
    bring_back = remove_job_with_id(t)
    failed = [t.server.add_in_state("q", "failed", **options) for options in ({"jobId": "order"}, {})]
    t.server.add("q", key="k" * 2_000, delay=HOUR)
    assert UNCHECKED not in words(run(*in_queue(t, "retry", "order"), code=1))
    fill_database(t)
    assert UNCHECKED not in words(run(*in_queue(t, "retry", failed[1], "--yes")))
    contains(words(run(*in_queue(t, "retry", "--all", "--yes"))), UNCHECKED, "longer than 1 KiB")
    assert words(run(*bring_back)).count(UNCHECKED) == 1
    assert [t.server.state("q", job) for job in (*failed, "next")] == ["waiting"] * 3


@on_bunqueue
def test_a_deferred_add_is_found_among_many_queues(t):
    bring_back = remove_job_with_id(t)
    for n in range(101):
        t.server.add(f"mail{n}")
    defer(t, "zone")
    contains(words(run(*bring_back, code=3)), f"in `zone` {REFUSAL}")
    contains(words(run(*in_queue(t, "add", "--job-id", "other", "--data", "{}", "--yes"))), UNCHECKED, "Only 100 of the server's queues")


@on("onceover")
def test_the_preview_of_an_undo_skips_the_second_job_with_one_id(t):
    t.server.add("q", jobId="next", uniqueKey="k", dedup={"keepLastIfActive": True})
    run(*in_queue(t, "remove", "next", "--yes"))
    t.server.add_in_state("q", "failed", data={"n": "failed"}, jobId="next")
    defer(t)
    run(*in_queue(t, "replay", "--removed", "next", "--yes"))
    change = next(row["saved"]["change"] for row in copies(t.address) if row["id"] == "deferred:k")
    contains(run(*in_queue(t, "replay", "--change", change), code=1).stderr, "An earlier job of this change has the same ID", "Bring back 1 job?")


@on("onceover")
def test_a_broker_keeps_both_payloads(t):
    owner = defer(t)
    run(*in_queue(t, *ADD, "--yes"))
    t.server.complete("q", owner)
    assert sorted(t.server.data("q", t.server.take("q"))["n"] for _ in range(2)) == ["deferred", "new"]


@on("bunqueue")
def test_an_add_cannot_take_a_generated_id(t):
    job = t.server.add("q", {"n": "first"})
    contains(run(*in_queue(t, "add", "--job-id", job, "--data", "{}", "--yes"), code=1).stderr, "has generated the ID")
    assert t.server.data("q", job) == {"n": "first"}
