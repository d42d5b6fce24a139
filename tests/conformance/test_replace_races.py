"""A change deletes only the work that was saved, even if another client replaces that work at the last moment."""
from concurrent.futures import ThreadPoolExecutor

import pytest

from conformance.drivers import HOUR, BullMq
from conformance.test_saved_jobs import copies, in_queue, on, run
from conformance.test_saved_local import DEFERRING, LARGE, REPLACING, push, saved
from kit.assertions import contains
from kit.prompt import Prompt
from kit.rest import Client

pytestmark = pytest.mark.usefixtures("own_activity_log")
ADD_MARKERS = (b"-- Adds a job", b"\xa4PUSH", b"\xa5PUSHB")


def confirm_with_race(t, command, race, is_due=lambda chunk: any(marker in chunk for marker in ADD_MARKERS)):
    """Calls `race` while a request is on its way to the server. Returns the exit code, stderr and the result of `race`."""
    results = []

    def on_request(chunk):
        if not results and is_due(chunk):
            results.append(race())

    prompt = Prompt(*in_queue(t, *command))
    t.proxy.on_request = on_request
    code, _, error = prompt.confirm()
    [result] = results
    return code, error, result


def replace(t, value, **options):
    return t.server.add("q", {"v": value}, key="k", replace=True, delay=HOUR, **options)


def edit(t, job):
    if isinstance(t.server, BullMq):
        t.server.redis("HSET", f"bull:q:{job}", "data", '{"v":"late"}')
    else:
        t.server.wire.call("Update", id=job, data={"v": "late"})
    return job


@on("bullmq", "onceover")
@pytest.mark.parametrize("change", ["replaced", "edited", "taken"])
def test_a_changed_owner_is_kept(t, change):
    first = replace(t, "first")
    if change == "taken":
        t.server.release("q", "k")
    code, error, late = confirm_with_race(t, ["replay", first], lambda: edit(t, first) if change == "edited" else replace(t, "late"))
    contains(error, "Nothing was added")
    assert (code, t.server.owner("q", "k"), t.server.data("q", late)) == (3, late, {"v": "late"})
    assert not any("saved" in row for row in copies(t.address))
    contains(run(*in_queue(t, "replay", late, "--yes")).stderr, "--change")


@on("bullmq", "onceover")
def test_a_newer_deferred_add_is_kept(t):
    options = {"uniqueKey": "k", "dedup": {"keepLastIfActive": True}}
    if isinstance(t.server, BullMq):
        options = {"deduplication": {"id": "k", "keepLastIfActive": True}}
    owner = t.server.add_in_state("q", "active", **options)
    t.server.add("q", {"v": "first"}, **options)
    assert confirm_with_race(t, ["replay", owner], lambda: t.server.add("q", {"v": "late"}, **options))[0] == 3
    t.server.complete("q", owner)
    assert t.server.data("q", t.server.take("q")) == {"v": "late"}


@on("bullmq")
@pytest.mark.parametrize("padding", ["", LARGE], ids=["small", "large"])
@pytest.mark.parametrize(("permission", "marker"), [("+eval", b"-- Releases"), ("-eval", b"WATCH")])
def test_a_release_keeps_a_newer_deferred_add(t, permission, marker, padding):
    def defer(value):
        # The library needs its scripts.
        t.server.redis("ACL", "SETUSER", "default", "+eval")
        t.server.add("q", {"v": value + padding}, **options)
        t.server.redis("ACL", "SETUSER", "default", permission)

    options = {"deduplication": {"id": "k", "keepLastIfActive": True}}
    t.server.add_in_state("q", "active", **options)
    release = ["release", "k", "--drop-deferred"]
    try:
        defer("old")
        assert confirm_with_race(t, release, lambda: defer("new"), lambda chunk: marker in chunk)[0] == 3
        run(*in_queue(t, *release, "--yes"))
    finally:
        t.server.redis("ACL", "SETUSER", "default", "+@all")
    contains(run(*in_queue(t, "jobs", "--removed", "--id", "deferred:k")).stdout, "new" + padding)


def test_an_obliteration_keeps_a_newer_deferred_add(broker):
    with broker.connect() as wire:
        owner = push(wire, "owner", **DEFERRING)
        wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)
        push(wire, "old", **DEFERRING)
        plan = broker.rpc({"type": "jobsPreview", "action": "obliterate", "jobs": {"by": "matching", "queue": "q", "filter": ""}})["plan"]
        push(wire, "new", **DEFERRING)
        broker.rpc({"type": "obliterateQueue", "queue": "q", "plan": plan})
        assert wire.call("GetState", id=owner)["state"] == "active"
        broker.rpc({"type": "obliterateQueue", "queue": "q"})
    assert saved(broker) == ["owner", "new"]


@on("onceover")
def test_a_job_that_has_just_failed_keeps_its_id(t):
    job = t.server.add_in_state("q", "active", jobId="same")
    assert confirm_with_race(t, ["replay", job], lambda: t.server.fail("q", job))[0] == 3
    assert t.server.state("q", job) == "failed"


def test_the_preview_says_that_a_replaced_payload_is_too_large_to_save(broker):
    with broker.connect() as wire:
        push(wire, "x" * 8_500_000, **REPLACING)
    contains(run("add", "--port", broker.port, "--queue", "q", "--key", "k", "--replace", "--data", "{}", "--yes").stderr, "cannot be saved")


@on("onceover")
def test_the_replaced_run_of_a_series_is_saved(t):
    for value in ("first", "second"):
        job = t.server.add("q", {"v": value}, repeat={"every": HOUR, "jobId": "nightly"})
    first = t.server.wire.call("ListAdds")["data"]["newest"] - 1
    contains(run(*in_queue(t, "replay", "--add", first, "--yes")).stderr, "--change")
    assert t.server.state("q", job) is None


def test_the_broker_checks_may_delete_and_logs_no_withdrawn_add(broker):
    with broker.connect() as wire:
        first = push(wire, "first", **REPLACING, mayDelete=[])
        version = wire.call("ListAdds", request=True, jobId=first, limit=0)["data"]["jobVersion"]
        for versions, replaced in [([], None), ([version], first), ([version], None)]:
            response = wire.call("PUSH", queue="q", data={"v": LARGE * 10}, **REPLACING, mayDelete=versions)
            assert (response["ok"], response.get("replaced")) == (replaced is not None, replaced)
        assert wire.call("ListAdds")["data"]["newest"] == 2


def test_http_replays_save_each_job_of_a_busy_producer(broker):
    with broker.connect() as wire, ThreadPoolExecutor() as pool:
        push(wire, "draft", **REPLACING)
        values = {}
        replaced = []
        for _ in range(20):
            replay = pool.submit(Client(broker).ask, "POST", "/adds/1/replay")
            for _ in range(20):
                values[push(wire, len(values), **REPLACING)] = len(values)
            replaced.append(replay.result()[1]["replaced"])
        values[push(wire, len(values), **REPLACING)] = len(values)
        replaced.append(Client(broker).ask("POST", "/adds/1/replay")[1]["replaced"])
    assert saved(broker) == [values[job] for job in replaced if job in values]
