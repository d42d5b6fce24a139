"""bunqueue 2.10 has deferred adds, more options and wider limits than 2.9.5, and its `Cancel` also deletes completed jobs."""
import pytest

from conformance.driver_bunqueue_210 import DEFERRED, SERVERS
from conformance.drivers import HOUR
from conformance.test_last_check import run_through
from conformance.test_saved_jobs import confirm, copies, in_queue, rows, run, stored, undo
from kit.assertions import contains
from kit.mcp import Mcp
from kit.proxy import Disconnect

pytestmark = [pytest.mark.usefixtures("shared_files"), pytest.mark.parametrize("server", SERVERS.values(), ids=SERVERS)]
RELEASE = "RemoveJobDeduplicationKey"


def add(t, value, replace=False, **options):
    return t.server.push({"v": value}, uniqueKey="k", dedup={"keepLastIfActive": True, "replace": replace}, **options)


def start_owner(t, **options):
    owner = add(t, "owner", **options)
    assert t.server.take("q") == owner
    return owner


def saved(t):
    return {row["id"]: row["data"]["v"] for row in copies(t.address)}


def deferred_value(t, owner):
    return t.server.record(owner).get(DEFERRED, {"data": {}})["data"].get("v")


def test_a_release_saves_the_deferred_add_that_it_deletes(t):
    owner = start_owner(t)
    data = {"v": "deferred", "bytes": b"\x00\xff"}
    t.server.push(data, uniqueKey="k", dedup={"keepLastIfActive": True}, jobId="next", tags=["eu"], weight=3, delay=HOUR)
    contains(run(*in_queue(t, "why", "k")).stdout, "deferred add will be discarded", "It deletes the deferred add")
    output = run(*in_queue(t, "release", "k", "--yes")).stderr
    contains(output, "The deferred add will be discarded", "A copy")
    t.server.complete("q", owner)
    assert (t.server.state("q", "next"), saved(t)) == (None, {"deferred:k": "deferred"})
    undo(output)
    record = t.server.record("next")
    assert [record[name] for name in ("data", "name", "uniqueKey", "tags", "weight", "state")] == [data, "sync", "k", ["eu"], 3, "delayed"]


def test_the_ui_and_mcp_save_it_too(t):
    start_owner(t)
    add(t, "ui")
    t.connect(allow_changes=True)
    contains(t.rpc("key", queue="q", key="k")["release"]["text"], "will be discarded", "A copy")
    t.change("releaseKey", **t.key_ref("k"))
    assert saved(t) == {"deferred:k": "ui"}
    owner = start_owner(t)
    add(t, "mcp")
    with Mcp("mcp", t.address, "--allow-changes") as mcp:
        contains(str(mcp.call("release_key", queue="q", key="k", owner=owner, state="active")), "will be discarded", "replay_add")
    assert sorted(row["data"]["v"] for row in copies(t.address)) == ["mcp", "ui"]


def test_a_release_without_a_deferred_add_saves_nothing(t):
    start_owner(t)
    output = run(*in_queue(t, "release", "k", "--yes")).stderr
    assert (saved(t), "deferred" in output, "copy" in output) == ({}, False, False)


@pytest.mark.parametrize("had_one", [False, True])
def test_an_add_that_is_deferred_at_any_step_of_a_release_is_not_lost(t, had_one, monkeypatch, tmp_path):
    def add_at_step(command, forward):
        sent.append(command["cmd"])
        # The last read and the release share one write, which only a relay can split.
        if len(sent) == step + 1 and RELEASE not in sent:
            add(t, "late")
        return forward(command)

    sent = []
    step = 0
    while True:
        sent.clear()
        monkeypatch.setenv("ONCEOVER_SAVED_JOBS", str(tmp_path / f"{step}.db"))
        owner = start_owner(t)
        if had_one:
            add(t, "early")
        done = run_through(t, add_at_step, ["release", "k"], code=None)
        if RELEASE in sent[:step + 1]:
            break
        kept = deferred_value(t, owner)
        assert (done.returncode, kept, saved(t)) in [(0, None, {"deferred:k": "late"}), (3, "late", {})], sent[step]
        # A busy key can still be released.
        assert done.returncode == 0 or not had_one
        t.server.clear()
        step += 1
    assert step > 3


def test_the_copy_survives_a_lost_response(t):
    def lose_response(command, forward):
        response = forward(command)
        if command["cmd"] == RELEASE:
            raise Disconnect
        return response

    owner = start_owner(t)
    add(t, "deferred")
    run_through(t, lose_response, ["release", "k"], code=1)
    assert (deferred_value(t, owner), saved(t)) == (None, {"deferred:k": "deferred"})


@pytest.mark.parametrize("front_end", ["command", "ui"])
def test_a_removal_saves_the_deferred_add_of_its_job(t, front_end):
    owner = start_owner(t, maxAttempts=2, backoff=HOUR)
    add(t, "deferred")
    t.server.fail("q", owner)
    t.connect(allow_changes=True)
    if front_end == "command":
        contains(run(*in_queue(t, "remove", owner, "--yes")).stderr, "deferred add")
    else:
        removal = {"action": "remove", "jobs": {"by": "ids", "ids": [t.id(owner)]}}
        t.change("bulkJobs", **removal, plan=t.rpc("jobsPreview", **removal)["plan"])
    assert saved(t) == {owner: "owner", "deferred:k": "deferred"}
    confirm(t, "bringBack", id=copies(t.address)[0]["saved"]["change"])
    assert t.server.data("q", t.server.take("q")) == {"v": "deferred"}


@pytest.mark.parametrize("replace", [False, True])
def test_a_replay_is_deferred_and_saves_the_add_that_it_overwrites(t, replace):
    owner = start_owner(t, replace=replace)
    replay = in_queue(t, "replay", owner, "--yes", "--data")
    contains(run(*replay, '{"v": "first"}').stderr, "will be deferred")
    assert (deferred_value(t, owner), saved(t)) == ("first", {})
    contains(run(*replay, '{"v": "second"}').stderr, "overwrites a deferred add")
    assert saved(t) == {"deferred:k": "first"}
    t.server.complete("q", owner)
    assert t.server.data("q", t.server.take("q")) == {"v": "second"}


@pytest.mark.parametrize("options", [["--replace"], ["--extend", "--ttl", "1s"]], ids=["replace", "extend"])
def test_an_add_that_would_lose_a_deferred_add_is_refused(t, options):
    owner = start_owner(t)
    add(t, "deferred")
    command = in_queue(t, "add", "--key", "k", *options, "--data", '{"v": "new"}', "--yes")
    contains(run(*command, code=1).stderr, "release the key")
    assert (deferred_value(t, owner), saved(t)) == ("deferred", {})
    run(*in_queue(t, "release", "k", "--yes"))
    [added] = rows(*command)
    assert (t.server.take("q"), saved(t)) == (added["job"], {"deferred:k": "deferred"})


def test_an_overwritten_add_stays_saved_if_the_timeline_of_its_owner_is_full(t):
    def drop_latest_steps(command, forward):
        response = forward(command)
        del response.get("job", {"timeline": []})["timeline"][1:]
        return response

    owner = start_owner(t)
    add(t, "deferred")
    run_through(t, drop_latest_steps, ["replay", owner], code=0)
    assert (deferred_value(t, owner), saved(t)) == ("owner", {"deferred:k": "deferred"})


def test_a_deferred_replay_saves_the_failed_job_whose_id_it_will_take(t):
    t.server.fail("q", start_owner(t, jobId="same", maxAttempts=1))
    owner = start_owner(t)
    contains(run(*in_queue(t, "replay", "same", "--data", '{"v": "new"}', "--yes")).stderr, "will be deferred", "deletes the failed job")
    t.server.complete("q", owner)
    assert (t.server.data("q", t.server.take("q")), saved(t)) == ({"v": "new"}, {"same": "owner"})


@pytest.mark.parametrize("is_key_held", [False, True])
def test_a_failed_job_stays_saved_if_an_owner_starts_just_before_the_replay(t, is_key_held):
    def start_before_add(command, forward):
        if command["cmd"] == "PUSH":
            add(t, "next")
            owners.append(t.server.take("q"))
        return forward(command)

    t.server.fail("q", start_owner(t, jobId="same", maxAttempts=1))
    owners = []
    if is_key_held:
        add(t, "next")
    run_through(t, start_before_add, ["replay", "same", "--data", '{"v": "new"}'], code=0)
    [owner] = owners
    assert (deferred_value(t, owner), saved(t)) == ("new", {})
    t.server.complete("q", owner)
    assert (t.server.data("q", t.server.take("q")), saved(t)) == ({"v": "new"}, {"same": "owner"})


def test_an_undo_skips_only_the_job_whose_id_a_failed_dependency_has(t):
    add(t, "keyed", jobId="same")
    t.server.push({"v": "plain"})
    output = run(*in_queue(t, "remove", "--all", "--state", "waiting", "--yes")).stderr
    t.server.push({}, jobId="same", maxAttempts=1)
    t.server.push({}, dependsOn=["same"])
    t.server.fail("q", t.server.take("q"))
    owner = start_owner(t)
    assert len(undo(output, code=3)) == 1
    assert (t.server.state("q", "same"), deferred_value(t, owner), t.server.data("q", t.server.take("q"))) == ("failed", None, {"v": "plain"})


def test_a_replay_does_not_reschedule_another_job(t):
    options = {"uniqueKey": "k", "dedup": {"reschedule": True}}
    first = t.server.push({}, **options)
    t.server.complete("q", t.server.take("q"))
    owner = t.server.push({}, delay=HOUR, **options)
    due = t.server.record(owner)["runAt"]
    contains(run(*in_queue(t, "replay", first, "--yes"), code=3).stderr, "will be deduplicated.")
    assert t.server.record(owner)["runAt"] == due


def test_an_undo_warns_about_the_former_owner_and_a_newer_job(t):
    owner = start_owner(t)
    add(t, "deferred")
    run(*in_queue(t, "release", "k", "--yes"))
    preview = in_queue(t, "replay", "--removed", "deferred:k")
    output = run(*preview, code=1).stderr
    assert ("no longer waits" in output, "run twice" in output, "A newer add" in output) == (True, False, False)
    t.server.complete("q", owner)
    assert "no longer waits" not in run(*preview, code=1).stderr
    start_owner(t)
    contains(run(*preview, code=1).stderr, "A newer add is pending")


def test_jobs_come_back_with_the_newer_options(t):
    added = [
        {"weight": 5, "telemetry": {"metadata": "trace"}, "deferredFailure": "no stock"},
        {"uniqueKey": "a", "dedup": {"keepLastIfActive": True}},
        {"uniqueKey": "b", "dedup": {"reschedule": True, "ttl": HOUR}},
        {"maxAttempts": 5_000, "timeout": 48 * HOUR},
    ]
    jobs = [t.server.push({}, **options) for options in added]
    expected = {job: stored(t, job) for job in jobs}
    output = run(*in_queue(t, "remove", "--all", "--state", "waiting", "--yes")).stderr
    assert {row["id"]: stored(t, row["job"]) for row in undo(output)} == expected


def test_a_local_replay_leaves_out_the_options_that_the_broker_lacks(t, broker):
    job = t.server.push({"v": 1}, removeOnFail=1, removeOnComplete={"count": 5}, weight=2, priority=7.2)
    output = run(*in_queue(t, "replay", job, "--local", "--local-port", broker.port, "--yes")).stderr
    contains(output, "does not support", "a count or age in `removeOnFail`", "`weight`", "is rounded")
    with broker.connect() as wire:
        local = wire.call("PULL", queue="q")["job"]
    assert [local[name] for name in ("data", "priority", "removeOnFail", "removeOnComplete")] == [{"v": 1}, 7, False, False]


def test_a_job_that_completes_during_its_removal_gets_no_copy(t):
    def complete_after_check(command, forward):
        response = forward(command)
        reads.extend([command] if command["cmd"] == "GetJob" else [])
        if len(reads) == checks and command["cmd"] == "GetJob":
            t.server.complete("q", t.server.take("q"))
        return response

    reads = []
    checks = None
    run_through(t, complete_after_check, ["remove", t.server.push({"v": "counted"})], code=0)
    # The last read belongs to the removal itself.
    checks = len(reads) - 1
    reads.clear()
    job = t.server.push({"v": "done"})
    contains(run_through(t, complete_after_check, ["remove", job], code=3).stderr, "completed just before its removal")
    assert list(saved(t).values()) == ["counted"]
