"""A change that is not a removal loses no job as a side effect."""
import itertools
import json
import os

import pytest

from attach.test_move_safety import move
from conformance.drivers import HOUR
from conformance.test_saved_jobs import copies, in_queue, on, rows, run
from conformance.test_saved_local import DEFERRING, REPLACING, fail, push, saved
from kit.assertions import contains, until
from kit.mcp import Mcp

pytestmark = pytest.mark.usefixtures("own_activity_log")
TTL = 300
MAY_EXPIRE = "a retry does not restart it"


@pytest.fixture
def wire(broker):
    with broker.connect() as connection:
        yield connection


def start_and_outlive_ttl(wire):
    """Returns the response to the pull of a job, once its `ttl` has expired."""
    def start():
        push(wire, "expired", ttl=TTL, maxAttempts=1)
        pulled = wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)
        return pulled["job"] and pulled

    pulled = until("a job starts within its ttl", start)
    until("the ttl has expired", lambda: wire.call("Ping")["data"]["time"] > pulled["job"]["createdAt"] + TTL)
    return pulled


@pytest.mark.parametrize("options", [REPLACING, DEFERRING], ids=["owner", "deferred"])
def test_running_a_schedule_saves_what_it_replaces(broker, wire, options):
    if options is DEFERRING:
        push(wire, "owner", **options)
        wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)
    push(wire, "replaced", **options)
    wire.call("Cron", name="n", queue="q", data={}, repeatEvery=HOUR, uniqueKey="k", dedup=options["dedup"])
    plan = broker.rpc({"type": "runSchedulePreview", "queue": "q", "name": "n"})["plan"]
    assert broker.rpc({"type": "runSchedule", "queue": "q", "name": "n", "plan": plan})["savedChange"]
    assert saved(broker) == ["replaced"]


def start_with_deferred_add(wire, value, **options):
    owner = push(wire, "owner", **DEFERRING, **options)
    assert wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)["job"]["id"] == owner
    push(wire, value, **DEFERRING, **options)
    return owner


def payloads(wire):
    return {job["data"]["v"] for job in wire.call("GetJobs", queue="q")["jobs"]}


@pytest.mark.parametrize("sender", ["ui", "client"])
@pytest.mark.parametrize("end", ["completed", "failed"])
def test_a_later_ttl_does_not_discard_a_deferred_add(broker, wire, sender, end):
    owner = push(wire, "owner", **DEFERRING)
    token = wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)["token"]
    push(wire, "deferred", **DEFERRING)
    if sender == "ui":
        row = broker.rpc({"type": "key", "queue": "q", "key": "k"})["row"]
        key = {name: row[name] for name in ("queue", "key", "ownerId", "generation")}
        assert broker.rpc({"type": "setKeyWindow", "ttlMs": HOUR, **key})["ok"]
    else:
        wire.call("PUSH", queue="q", data={}, uniqueKey="k", dedup={"extend": True, "ttl": HOUR})
    if end == "completed":
        wire.call("ACK", id=owner, token=token)
    else:
        assert not fail(broker, owner).get("copies")
    assert wire.call("PULL", queue="q")["job"]["data"] == {"v": "deferred"}


@pytest.mark.parametrize("obstacle", ["group", "waiting owner", "active owner"])
def test_a_failure_saves_the_deferred_add_that_it_loses(broker, wire, obstacle):
    group = {"groupId": "g", "groupMaxSize": 1} if obstacle == "group" else {}
    owners = [start_with_deferred_add(wire, "first", **group)]
    if obstacle.endswith("owner"):
        wire.call("RemoveJobDeduplicationKey", id=owners[0])
    if obstacle == "active owner":
        owners.append(start_with_deferred_add(wire, "second"))
    else:
        push(wire, "owner", **(group or DEFERRING))
    previews = [fail(broker, owner) for owner in owners]
    assert set(["first", "second"][:len(owners)]) - payloads(wire) == {"first"}
    contains(previews[0]["note"], "The deferred add of job")
    assert saved(broker) == ["first"]


@pytest.mark.parametrize("newer", ["deferred add", "waiting job"])
def test_a_deferred_add_keeps_the_newer_work_of_another_owner(broker, wire, newer):
    def start(value):
        push(wire, value, **options)
        pulled = wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)
        return {"id": pulled["job"]["id"], "token": pulled["token"]}

    options = {"uniqueKey": "k", "dedup": {"keepLastIfActive": True, "replace": True}}
    claims = [start("first owner")]
    push(wire, "older", **options)
    wire.call("RemoveJobDeduplicationKey", id=claims[0]["id"])
    if newer == "deferred add":
        claims.append(start("second owner"))
    push(wire, "newer", **options)
    for claim in claims:
        wire.call("ACK", **claim)
    assert [job["data"]["v"] for job in wire.call("GetJobs", queue="q", state="waiting")["jobs"]] == ["newer"]
    statuses = {(add["data"]["v"], add["status"]) for add in rows("adds", "--port", broker.port) if "owner" not in add["data"]["v"]}
    assert statuses == {("older", "superseded"), ("newer", "pending")}
    [dropped] = [add for add in broker.rpc({"type": "adds", "limit": 10})["rows"] if add["decision"] == "existing.key"]
    drawer = str(broker.rpc({"type": "add", "seq": dropped["seq"]}))
    assert "behind an earlier owner" in drawer and "`replace: true`" not in drawer
    assert "later became job" not in str(broker.rpc({"type": "add", "seq": 2}))
    if newer == "deferred add":
        contains(str(broker.rpc({"type": "add", "seq": 4})), "later became job")


def test_equal_deferred_adds_are_linked_to_their_own_jobs(broker, wire):
    claims = []
    for _ in range(2):
        push(wire, "owner", **DEFERRING)
        pulled = wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)
        claims.append({"id": pulled["job"]["id"], "token": pulled["token"]})
        push(wire, "same", **DEFERRING)
        wire.call("RemoveJobDeduplicationKey", id=claims[-1]["id"])
    wire.call("ACK", **claims[0])
    assert ["later became job" in str(broker.rpc({"type": "add", "seq": seq})) for seq in (2, 4)] == [True, False]


@pytest.mark.parametrize("source", ["schedule", "repeat", "deferral"])
def test_only_a_deferred_add_is_shown_as_one(broker, wire, source):
    if source == "schedule":
        wire.call("Cron", name="n", queue="q", data={}, repeatEvery=50, maxLimit=1, **DEFERRING)
    else:
        push(wire, "owner", **DEFERRING, **({"repeat": {"every": HOUR}} if source == "repeat" else {}))
        pulled = wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)
        if source == "deferral":
            push(wire, "deferred", **DEFERRING)
        wire.call("ACK", id=pulled["job"]["id"], token=pulled["token"])
    until("the broker has added a job", lambda: any(add["client"] == "broker" for add in rows("adds", "--port", broker.port)))
    events = broker.rpc({"type": "keyHistory", "queue": "q", "key": "k", "jobId": False})["events"]
    assert any("deferred add became" in event["text"] for event in events) == (source == "deferral")


def test_the_deferred_add_of_a_schedule_has_the_status_of_its_job(broker, wire):
    def deferred():
        return [add["status"] for add in rows("adds", "--port", broker.port) if add["decision"] == "next.held"]

    push(wire, "owner", **DEFERRING)
    owner = wire.call("PULL", queue="q")["job"]["id"]
    wire.call("Cron", name="n", queue="q", data={}, repeatEvery=50, maxLimit=1, **DEFERRING)
    assert until("the run is deferred", deferred) == ["pending"]
    wire.call("ACK", id=owner)
    wire.call("ACK", id=wire.call("PULL", queue="q")["job"]["id"])
    assert deferred() == ["completed"]


def test_a_replay_does_not_claim_to_replace_an_active_job(broker, wire):
    wire.call("Cancel", id=push(wire, "old", **DEFERRING))
    start_with_deferred_add(wire, "newest")
    warning = run("replay", "--port", broker.port, "--queue", "q", "--add", 1, "--yes").stderr
    assert "deferred add may have been sent later" in warning and "newer one of job" not in warning


@on("bullmq", "onceover")
def test_bringing_back_a_deferred_add_warns_of_a_newer_one(t):
    options = DEFERRING if hasattr(t.server, "wire") else {"deduplication": {"id": "k", "keepLastIfActive": True}}
    owner = t.server.add_in_state("q", "active", **options)
    t.server.add("q", **options)
    assert "older payload" not in run(*in_queue(t, "replay", owner, "--data", '{"v":"newer"}', "--yes")).stderr
    contains(run(*in_queue(t, "replay", "--removed", "deferred:k", "--yes")).stderr, "older payload")
    assert copies(t.address)[0]["data"] == {"v": "newer"}


@on("bunqueue", "onceover")
def test_bringing_back_warns_of_each_job_that_would_expire(t):
    for ttl in (3 * HOUR, HOUR, HOUR):
        push(t.server.wire, "delayed", delay=2 * HOUR, ttl=ttl)
    run(*in_queue(t, "remove", "--all", "--state", "delayed", "--yes"))
    output = run(*in_queue(t, "replay", "--change", copies(t.address)[0]["saved"]["change"], "--yes")).stderr
    [warning] = [line for line in output.splitlines() if "will expire before the job is due" in line]
    contains(warning, "2 jobs", "promote")
    run(*in_queue(t, "promote", "--all", "--yes"))
    assert len({t.server.take("q") for _ in range(3)}) == 3


def test_the_newest_deferred_add_runs_in_whichever_order_the_owners_finish(wire):
    options = {"uniqueKey": "k", "dedup": {"keepLastIfActive": True, "replace": True}}
    for order, is_held in itertools.product(itertools.permutations(range(3)), (False, True)):
        claims = []
        for number in range(3):
            push(wire, "owner", **options)
            pulled = wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)
            claims.append({"id": pulled["job"]["id"], "token": pulled["token"]})
            if number < 2:
                push(wire, number, **options)
            if number < 2 or not is_held:
                wire.call("RemoveJobDeduplicationKey", id=pulled["job"]["id"])
        for number in order:
            wire.call("ACK", **claims[number])
        assert [job["data"]["v"] for job in wire.call("GetJobs", queue="q", state="waiting")["jobs"]] == [1], (order, is_held)
        wire.call("Obliterate", queue="q")


def test_a_failure_saves_what_the_deferred_add_of_a_parent_replaces(broker, wire):
    wire.call("Discard", id=push(wire, "dead", jobId="reused"))
    parent = push(wire, "parent", **DEFERRING)
    token = wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)["token"]
    push(wire, "deferred", jobId="reused", **DEFERRING)
    wire.call("MoveToWait", id=parent, token=token)
    data = {"__parentId": parent, "__parentQueue": "q"}
    fail(broker, wire.call("PUSH", queue="children", data=data, parentId=parent, failParentOnFailure=True)["id"])
    assert (saved(broker), payloads(wire)) == (["dead"], {"parent", "deferred"})


@on("bunqueue")
@pytest.mark.parametrize("options", [{}, {"uniqueKey": "k"}], ids=["default", "custom"])
def test_a_moved_schedule_keeps_the_job_that_holds_its_key(t, wire, options):
    job = t.server.add("q", key=options.get("uniqueKey", "cron:n"))
    wire.call("Cron", name="n", queue="q", data={}, repeatEvery=HOUR, preventOverlap=True, **options)
    move(t.host, t.address)
    assert t.server.take("q") == job
    t.server.complete("q", job)
    if wire.call("CronList")["crons"]:
        move(t.host, t.address)
    assert t.server.wire.call("CronGet", name="n")["ok"]


@on("bunqueue", "onceover")
def test_a_job_is_not_retried_after_its_ttl(t):
    pulled = start_and_outlive_ttl(t.server.wire)
    expired = pulled["job"]["id"]
    t.server.wire.call("FAIL", id=expired, token=pulled["token"], error="failed")
    fresh = push(t.server.wire, "fresh", ttl=HOUR, maxAttempts=1)
    t.server.fail("q", t.server.take("q"))
    contains(run(*in_queue(t, "retry", expired, "--yes"), code=3).stderr, "`ttl` has expired")
    contains(run(*in_queue(t, "retry", "--all", "--yes"), code=3).stderr, MAY_EXPIRE)
    assert (t.server.take("q"), t.server.state("q", expired)) == (fresh, "failed")
    assert [row["decision"] for row in rows(*in_queue(t, "replay", expired, "--yes"))] == ["created"]


@on("bunqueue", "onceover")
def test_why_does_not_suggest_the_retry_of_an_expired_child(t):
    pulled = start_and_outlive_ttl(t.server.wire)
    t.server.add("q", key="k", dependsOn=[pulled["job"]["id"]])
    t.server.wire.call("FAIL", id=pulled["job"]["id"], token=pulled["token"], error="failed")
    [answer] = rows(*in_queue(t, "why", "k"))
    assert [fix["action"] for fix in answer["fixes"]] == ["release"]
    contains(answer["explanation"], "cannot be retried now", "`ttl` has expired", "only if it has the child's ID")


@pytest.mark.parametrize("ttl", [None, HOUR])
def test_a_local_retry_warns_only_of_a_ttl(broker, wire, ttl):
    job = push(wire, "failed", ttl=ttl)
    wire.call("Discard", id=job)
    preview = broker.rpc({"type": "jobsPreview", "action": "retry", "jobs": {"by": "ids", "ids": [job]}})
    assert (preview["possible"], MAY_EXPIRE in str(preview)) == (1, bool(ttl))


@pytest.mark.parametrize("cause", ["ttl", "stall"])
def test_a_local_clean_ignores_the_warnings_of_a_retry(broker, wire, cause):
    if cause == "ttl":
        wire.call("Discard", id=push(wire, "failed", ttl=HOUR))
    else:
        job = push(wire, "failed", maxAttempts=1)
        wire.call("PULL", queue="q", owner="worker", lockTtl=100)
        until("the stalled job has failed", lambda: wire.call("GetState", id=job)["state"] == "failed")
    clean = {"queue": "q", "state": "failed", "olderThanMs": 0}
    preview = broker.rpc({"type": "cleanPreview", **clean})
    assert preview["matching"] == 1
    assert broker.rpc({"type": "cleanQueue", "plan": preview["plan"], **clean})["ok"]
    assert (payloads(wire), saved(broker)) == (set(), ["failed"])


@on("bunqueue")
def test_a_job_is_not_promoted_after_its_ttl(t):
    wire = t.server.wire
    expired = push(wire, "expired", ttl=HOUR, delay=4 * HOUR, timestamp=wire.call("Ping")["data"]["time"] - 2 * HOUR)
    fresh = push(wire, "fresh", ttl=HOUR, delay=HOUR)
    contains(run(*in_queue(t, "promote", "--all", "--yes"), code=3).stderr, "`ttl` has expired")
    assert (t.server.state("q", expired), t.server.take("q")) == ("delayed", fresh)


@pytest.mark.parametrize(("ttl", "runs"), [(HOUR, False), (3 * HOUR, True)])
def test_a_replay_warns_if_its_job_expires_at_once(broker, wire, ttl, runs):
    wire.call("Cancel", id=push(wire, "old", ttl=ttl, timestamp=wire.call("Ping")["data"]["time"] - 2 * HOUR))
    output = run("replay", "--port", broker.port, "--queue", "q", "--add", 1, "--yes").stderr
    assert ("will delete the job" not in output, bool(wire.call("PULL", queue="q")["job"])) == (runs, runs)


@pytest.mark.parametrize(("delay", "age", "code"), [(2 * HOUR, 0, 3), (0, 2 * HOUR, 3), (1000, 0, 0)])
def test_a_recovery_skips_a_job_that_would_expire(broker, wire, delay, age, code):
    wire.call("Cancel", id=push(wire, "old", ttl=HOUR, delay=delay, timestamp=wire.call("Ping")["data"]["time"] - age))
    output = run("replay", "--port", broker.port, "--queue", "q", "--not-run", "--yes", code=code).stderr
    assert ("will delete the job" in output) == bool(code)


@pytest.mark.parametrize("had_replace", [True, False])
def test_a_local_replay_says_whether_the_replaced_job_had_replace(broker, wire, had_replace):
    wire.call("Cancel", id=push(wire, "replayed", **REPLACING))
    push(wire, "owner", uniqueKey="k", dedup={"replace": had_replace})
    assert ("had no `replace`" not in str(broker.replay(1))) == had_replace


def test_a_local_job_is_not_queued_again_after_its_ttl(broker, wire):
    job = start_and_outlive_ttl(wire)["job"]["id"]
    contains(broker.rpc({"type": "returnJob", "id": job})["message"], "`ttl` has expired")
    fail(broker, job)
    contains(broker.rpc({"type": "retryJob", "id": job})["message"], "`ttl` has expired")
    assert wire.call("GetState", id=job)["state"] == "failed"


@on("bunqueue")
@pytest.mark.parametrize(("config", "failed", "is_copied"), [
    ({"maxEntries": 1}, 2, False), ({"maxAge": 1000}, 1, False), ({"maxEntries": 1}, 0, True), ({"maxEntries": 20_000}, 2, True),
])
def test_a_move_keeps_the_dead_letters_of_its_server(t, wire, config, failed, is_copied):
    jobs = [t.server.add_in_state("q", "failed") for _ in range(failed)]
    wire.call("SetDlqConfig", queue="q", config=config)
    push(wire, "local")
    output = move(t.host, t.address)
    assert ("could delete dead letters" not in output) == is_copied
    assert (config.items() <= t.server.wire.call("GetDlqConfig", queue="q")["config"].items()) == is_copied
    assert [t.server.state("q", job) for job in jobs] == ["failed"] * failed
    if not is_copied:
        advised, _ = json.JSONDecoder().raw_decode(output.split("with the config ")[1])
        t.server.wire.call("SetDlqConfig", queue="q", config=advised)
        assert config.items() <= t.server.wire.call("GetDlqConfig", queue="q")["config"].items()


@on("bullmq")
def test_mcp_follows_a_changed_setting(t, tmp_path):
    def set_saving(is_on):
        file.write_text(json.dumps({"connections": [{"address": t.address, "savesJobs": is_on}]}))

    file = tmp_path / "onceover" / "connections.json"
    file.parent.mkdir()
    set_saving(False)
    with Mcp("mcp", t.address, "--allow-changes", env=os.environ | {"XDG_DATA_HOME": str(tmp_path)}) as mcp:
        for is_on in (True, False):
            set_saving(is_on)
            assert mcp.call("remove_job", queue="q", id=t.server.add("q", {"v": is_on}))[0]
    assert [row["data"] for row in copies(t.address)] == [{"v": True}]
