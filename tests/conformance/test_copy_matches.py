"""A job is deleted only if its copy matches it, and a copy is dropped only if the server has the same work."""
import contextlib
import os
import sqlite3

import msgpack
import pytest

from conformance.drivers import HOUR, BullMq, Bunqueue, Onceover, OnceoverLink
from conformance.test_replace_races import confirm_with_race, edit
from conformance.test_saved_jobs import SERVERS, confirm, copies, in_queue, on, run, stored, undo
from conformance.test_saved_local import LARGE
from kit.assertions import contains
from kit.prompt import Prompt
from kit.proxy import Disconnect

pytestmark = pytest.mark.usefixtures("own_activity_log")
FIXED = {"jobId": "same", "timestamp": 1_000_000}
DEFERRING = {"deduplication": {"id": "k", "keepLastIfActive": True}}
# The fields of a job, and of the one that reuses its ID and creation time.
REUSES = {
    "damaged_text": ({"data": {"v": "caf\ufffd 1"}}, {"data": {"v": "caf\ufffd 2"}}),
    "name": ({"name": "first"}, {"name": "late"}),
    "options": ({"backoff": 70}, {"backoff": 80}),
}


def query(statement):
    with contextlib.closing(sqlite3.connect(os.environ["ONCEOVER_SAVED_JOBS"], isolation_level=None)) as file:
        return file.execute(statement).fetchall()


def has_copy(_chunk):
    return bool(query("SELECT 1 FROM jobs"))


def reuse(t, **fields):
    if isinstance(t.server, BullMq):
        t.server.redis("DEL", "bull:q:same", "bull:q:wait")
    else:
        t.server.wire.call("Cancel", id="same")
    return stored(t, t.server.add("q", **FIXED, **fields))


@on(*SERVERS)
@pytest.mark.parametrize("change", REUSES)
def test_a_job_that_differs_from_its_copy_is_kept(t, change):
    first, late = REUSES[change]
    reuse(t, **first)
    code, _, add = confirm_with_race(t, ["remove", "same"], lambda: reuse(t, **late), has_copy)
    assert code == 3
    assert (stored(t, "same"), query("SELECT 1 FROM jobs")) == (add, [])
    run(*in_queue(t, "remove", "same", "--yes"))


@on("bunqueue")
@pytest.mark.parametrize("change", REUSES)
def test_the_last_read_notices_any_difference(t, change):
    first, late = REUSES[change]
    reuse(t, **first)
    _, _, add = confirm_with_race(t, ["remove", "same"], lambda: reuse(t, **late), lambda chunk: b"Cancel" in chunk)
    run(*in_queue(t, "replay", "--removed", "same", "--yes"))
    assert stored(t, "same") == add


@on(*SERVERS)
def test_an_edit_of_damaged_text_makes_the_preview_stale(t):
    job = t.server.add("q", {"v": "caf\ufffd"})
    prompt = Prompt(*in_queue(t, "remove", job))
    edit(t, job)
    assert (prompt.confirm()[0], t.server.state("q", job)) == (3, "waiting")


@on("bullmq", "bunqueue")
def test_an_edit_that_is_reverted_after_the_copy_keeps_the_job(t):
    reuse(t, data={"v": "late"})
    prompt = Prompt(*in_queue(t, "remove", "same"))
    reuse(t, data={"v": "between"})
    t.proxy.on_request = lambda chunk: has_copy(chunk) and edit(t, "same")
    assert (prompt.confirm()[0], t.server.state("q", "same")) == (3, "waiting")


@on("bullmq")
@pytest.mark.parametrize("change", ["priority", "due_time"])
def test_a_job_that_is_rescheduled_after_its_copy_is_kept(t, change):
    job = t.server.add("q", delay=HOUR)
    command = ["HSET", f"bull:q:{job}", "priority", 3] if change == "priority" else ["ZINCRBY", "bull:q:delayed", 4096 * HOUR, job]
    code, _, _ = confirm_with_race(t, ["remove", job], lambda: t.server.redis(*command), has_copy)
    assert (code, t.server.state("q", job)) == (3, "delayed")


@on("bullmq")
@pytest.mark.parametrize("field", ["name", "opts", "priority", "data"])
def test_a_field_that_is_not_utf8_does_not_block_a_removal(t, field):
    job = t.server.add("q")
    t.server.redis("EVAL", r"return redis.call('HSET', KEYS[1], ARGV[1], '\255')", 1, f"bull:q:{job}", field)
    run(*in_queue(t, "remove", job, "--yes"))
    assert t.server.state("q", job) is None


@pytest.mark.parametrize("server", [(Bunqueue,), (Onceover,), (OnceoverLink,)], ids=["bunqueue", "onceover", "link"])
def test_an_unchanged_job_matches_its_copy_whatever_its_values(t):
    values = [1.0, -0.0, 0.1 + 0.2, 1e300, float("nan"), 2.0**63, b"\xff", msgpack.Timestamp(1, 0), "caf\ufffd", {"b": 1, "a": None}]
    for value in values:
        t.server.add("q", {"v": value}, delay=HOUR, backoff={"type": "fixed", "delay": 1500.0})
    contains(run(*in_queue(t, "remove", "--all", "--state", "delayed", "--yes")).stderr, f"Saved copies of {len(values)} jobs")


@on("bullmq", "bull")
def test_a_name_or_option_that_ends_in_half_of_an_emoji_comes_back(t):
    t.server.add("q", name="hi \ud83d", key="hi \ud83d", attempts=7)
    [back] = undo(run(*in_queue(t, "remove", "--all", "--state", "waiting", "--yes")).stderr)
    name, options = t.server.redis("HMGET", f"bull:q:{back['job']}", "name", "opts")
    contains(name, "hi \ufffd")
    contains(options, '"attempts":7')


@on("bull")
def test_a_job_that_cannot_be_added_does_not_block_an_undo(t):
    first, invalid, last = (t.server.add("q") for _ in range(3))
    t.server.redis("HSET", f"bull:q:{invalid}", "opts", "{}")
    run(*in_queue(t, "replay", invalid, "--yes"), code=1)
    output = run(*in_queue(t, "remove", "--all", "--state", "waiting", "--yes")).stderr
    assert [row["id"] for row in undo(output, code=3)] == [first, last]


@on("bullmq")
def test_a_copy_does_not_come_from_the_cache(t):
    reuse(t, name="a" * 300)
    t.connect(allow_changes=True)
    removal = {"action": "remove", "jobs": {"by": "ids", "ids": ["q/same"]}}
    t.rpc("jobsPreview", **removal)
    add = reuse(t, name="b" * 300)
    confirm(t, "bringBack", id=t.change("bulkJobs", **removal, plan=t.rpc("jobsPreview", **removal)["plan"])["savedChange"])
    assert stored(t, "same") == add


@on("bullmq")
@pytest.mark.parametrize("was_deferred", [True, False])
def test_removing_the_job_of_a_dead_worker_keeps_a_newer_deferred_add(t, was_deferred):
    owner = t.server.add_in_state("q", "active", **DEFERRING)
    t.server.redis("DEL", f"bull:q:{owner}:lock")
    if was_deferred:
        t.server.add("q", {"v": "first"}, **DEFERRING)
    assert confirm_with_race(t, ["remove", owner], lambda: t.server.add("q", {"v": "late"}, **DEFERRING), has_copy)[0] == 3
    run(*in_queue(t, "remove", owner, "--yes"))
    assert {row["id"]: row["data"] for row in copies(t.address)} == {owner: {}, "deferred:k": {"v": "late"}}


@on("bullmq")
@pytest.mark.parametrize(("permission", "marker"), [("+eval", b"-- Releases"), ("-eval", b"WATCH")])
def test_a_release_keeps_a_newer_deferred_add_with_the_same_id_and_size(t, permission, marker):
    def defer(value):
        # The library needs its scripts.
        t.server.redis("ACL", "SETUSER", "default", "+eval")
        t.server.add("q", {"v": value + LARGE}, jobId="next", **DEFERRING)
        t.server.redis("ACL", "SETUSER", "default", permission)

    t.server.add_in_state("q", "active", **DEFERRING)
    try:
        defer("old")
        code, _, _ = confirm_with_race(t, ["release", "k", "--drop-deferred"], lambda: defer("new"), lambda chunk: marker in chunk)
    finally:
        t.server.redis("ACL", "SETUSER", "default", "+@all")
    assert (code, t.server.redis("EXISTS", "bull:q:dn:k")) == (3, 1)


@on("bullmq")
def test_a_release_without_scripts_does_not_read_a_payload_that_has_grown(t):
    size = 9 * 2**20
    t.server.add_in_state("q", "active", **DEFERRING)
    t.server.add("q", {"v": "old"}, **DEFERRING)
    responses = []
    t.proxy.on_response = lambda chunk: responses.append(len(chunk))
    t.server.redis("ACL", "SETUSER", "default", "-eval")
    try:
        code, _, _ = confirm_with_race(t, ["release", "k", "--drop-deferred"],
                                       lambda: t.server.redis("HSET", "bull:q:dn:k", "data", "1" * size), lambda chunk: b"WATCH" in chunk)
    finally:
        t.server.redis("ACL", "SETUSER", "default", "+@all")
    assert (code, t.server.redis("HSTRLEN", "bull:q:dn:k", "data")) == (3, size)
    assert 0 < sum(responses) < size


@on("bullmq")
@pytest.mark.parametrize("is_applied", [False, True], ids=["request lost", "response lost"])
def test_an_unconfirmed_deferred_add_comes_back_only_on_request(t, is_applied):
    def disconnect(chunk):
        if not t.server.redis("EXISTS", "bull:q:dn:k") if is_applied else b"-- Releases" in chunk:
            t.proxy.on_request = t.proxy.on_response = None
            raise Disconnect

    owner = t.server.add_in_state("q", "active", **DEFERRING)
    t.server.add("q", {"v": "deferred"}, **DEFERRING)
    setattr(t.proxy, "on_response" if is_applied else "on_request", disconnect)
    output = run(*in_queue(t, "release", "k", "--drop-deferred", "--yes"), code=1).stderr
    t.server.complete("q", owner)
    if not is_applied:
        t.server.complete("q", t.server.take("q"))
    refusal = run(*in_queue(t, "replay", "--change", output.split("--change ")[1].split()[0], "--yes"), code=3).stderr
    advice = refusal.split("`onceoverd replay` and `")[1].split("`")[0]
    contains(run(*in_queue(t, "replay", *advice.split(), "--yes")).stderr, "Brought back 1 job.")


def kill_removal(t, job, is_applied):
    def kill(chunk):
        if t.server.state("q", job) is None if is_applied else has_copy(chunk):
            prompt.process.kill()
            prompt.process.wait()
            raise Disconnect

    prompt = Prompt(*in_queue(t, "remove", job))
    setattr(t.proxy, "on_response" if is_applied else "on_request", kill)
    prompt.confirm()
    t.proxy.on_request = t.proxy.on_response = None
    query(f"UPDATE jobs SET saved_at = saved_at - {HOUR}")


@on("bullmq", "bull", "bunqueue")
@pytest.mark.parametrize("change", REUSES)
def test_a_copy_survives_a_crash_if_its_id_and_creation_time_are_reused(t, change):
    first, late = REUSES[change]
    add = reuse(t, **first)
    kill_removal(t, "same", is_applied=True)
    reuse(t, **late)
    [copy] = copies(t.address)
    bring_back = in_queue(t, "replay", "--change", copy["saved"]["change"], "--yes")
    run(*bring_back, code=3)
    run(*in_queue(t, "remove", "same", "--yes"))
    run(*bring_back)
    assert stored(t, "same") == add


@on("bullmq")
def test_the_copy_of_another_job_does_not_replace_an_unconfirmed_one(t):
    reuse(t, name="first")
    kill_removal(t, "same", is_applied=True)
    reuse(t, name="late")
    run(*in_queue(t, "remove", "same", "--yes"))
    assert [row["name"] for row in copies(t.address)] == ["late", "first"]


@on("bullmq", "bunqueue")
def test_a_job_that_is_edited_after_a_crash_is_not_added_twice(t):
    job = t.server.add("q")
    kill_removal(t, job, is_applied=False)
    edit(t, job)
    # Redis reuses generated IDs after an obliteration.
    assert [row["saved"]["isConfirmed"] for row in copies(t.address)] == ([False] if isinstance(t.server, BullMq) else [])
    run(*in_queue(t, "replay", "--removed", job, "--yes"), code=3)


@on("bullmq")
def test_another_server_at_the_same_address_cannot_drop_a_copy(t):
    reuse(t)
    kill_removal(t, "same", is_applied=False)
    query("UPDATE queues SET ids = ''")
    assert copies(t.address) == []
    t.server.redis("DEL", "bull:q:same", "bull:q:wait")
    assert [row["id"] for row in copies(t.address)] == ["same"]
