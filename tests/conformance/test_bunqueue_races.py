"""bunqueue has no conditional commands. An add with `replace` takes the key first, and its former owner is saved before it is removed."""
from unittest.mock import ANY

import pytest

from attach.follower import Follower
from conformance.drivers import HOUR, TOKEN
from conformance.test_replace_races import confirm_with_race, edit, replace
from conformance.test_saved_jobs import copies, in_queue, on, rows, run, stored, undo
from kit.assertions import contains, until
from kit.proxy import Disconnect, Relay

ADD = ["add", "--key", "k", "--replace", "--delay", "1h", "--data", '{"v":"ours"}']
pytestmark = [on("bunqueue"), pytest.mark.usefixtures("own_activity_log")]


def saved(t):
    return [(row["id"], row["data"]) for row in copies(t.address)]


def payloads(t):
    return sorted(row["data"]["v"] for row in rows(*in_queue(t, "jobs")))


def owner_payload(t):
    return t.server.data("q", t.server.owner("q", "k"))["v"]


def add_through(t, hook, code=0):
    with Relay(t.server.port, hook) as relay:
        return run(ADD[0], relay.url, "--queue", "q", *ADD[1:], "--yes", code=code, AUTH_TOKENS=TOKEN)


@pytest.mark.parametrize("options", [{}, {"jobId": "user:42"}, {"ttl": HOUR, "backoff": 70, "tags": ["a"], "lifo": True}])
@pytest.mark.parametrize("is_held", [True, False])
def test_the_job_has_the_same_options_and_no_placeholder_remains(t, options, is_held):
    first = replace(t, "first", priority=3, **options)
    add = stored(t, first)
    run(*in_queue(t, "remove", first, "--yes"))
    if is_held:
        replace(t, "second")
    [back] = rows(*in_queue(t, "replay", "--removed", first, "--yes"))
    assert (back["decision"], stored(t, back["job"])) == ("replaced" if is_held else "created", add)
    assert (payloads(t), t.server.owner("q", "k")) == (["first"], back["job"])


def test_the_result_survives_a_restart(t):
    first = replace(t, "first")
    run(*in_queue(t, "replay", first, "--yes"))
    run(*in_queue(t, "release", "k", "--yes"))
    [added] = rows(*in_queue(t, "replay", *[row["id"] for row in rows(*in_queue(t, "jobs"))], "--yes"))
    t.server.server.kill()
    t.server.wire = t.server.server.start().wire
    assert (payloads(t), t.server.owner("q", "k")) == (["first", "first"], added["job"])


def test_the_owner_is_checked_again_just_before_the_add(t):
    # The probe for PostgreSQL follows the checks that all servers share.
    code, _, late = confirm_with_race(t, ["replay", replace(t, "first")], lambda: replace(t, "late"), lambda chunk: b"onceover-probe" in chunk)
    assert (code, t.server.owner("q", "k"), saved(t)) == (3, late, [])


@pytest.mark.parametrize("change", ["replaced", "edited", "taken", "paused"])
def test_a_late_job_is_saved_even_behind_a_burst(t, change):
    def race():
        job = edit(t, first) if change == "edited" else replace(t, "late", priority=3)
        t.server.wire.call("PUSHB", queue="q", jobs=[{"data": {}}] * 300)
        return job, stored(t, job)

    first = replace(t, "first")
    if change == "taken":
        t.server.release("q", "k")
    if change == "paused":
        t.server.wire.call("Pause", queue="q")
    code, error, (late, add) = confirm_with_race(t, ["replay", first], race)
    assert (code, "No copy" in error, t.server.state("q", late)) == (0, False, None)
    assert [(row["id"], row["data"], row["saved"]["isConfirmed"]) for row in copies(t.address)] == [(late, {"v": "late"}, True)]
    [back] = undo(error)
    assert stored(t, back["job"]) == add


@pytest.mark.parametrize("has_owner", [True, False])
def test_a_late_job_exists_or_is_saved_wherever_the_connection_is_lost(t, has_owner):
    def hook(command, forward):
        if command["cmd"] == "PUSHB":
            late.append(replace(t, "late"))
        if not late:
            return forward(command)
        sent.append(command["cmd"])
        response = forward(command) if len(sent) <= limit else None
        if len(sent) >= limit:
            raise Disconnect
        return response

    limit = 0
    sent = []
    while len(sent) >= limit:
        limit += 1
        late = []
        sent = []
        t.server.clear()
        if has_owner:
            replace(t, "first")
        done = add_through(t, hook, code=ANY)
        [job] = late
        assert owner_payload(t) == "ours"
        if t.server.state("q", job) is None:
            assert (job, {"v": "late"}) in saved(t)
        elif limit > 1:
            contains(done.stdout, f"{job}` has lost the key", "in the queue")
        assert done.returncode == (1 if limit == 1 else 3 if "has lost the key" in done.stdout else 0)
    assert "Cancel" in sent


def test_a_lost_response_says_that_the_owner_remains(t):
    def hook(command, forward):
        response = forward(command)
        if command["cmd"] == "PUSHB":
            raise Disconnect
        return response

    first = replace(t, "first")
    error = add_through(t, hook, code=1).stderr
    contains(error, f"{first} was not deleted, but may have lost the key")
    assert (payloads(t), "Saved a copy" in error) == (["first", "ours"], False)


def test_an_owner_that_is_edited_while_it_is_saved_is_saved_again(t):
    def hook(command, forward):
        if command["cmd"] in ("PUSHB", "GetJob") and (reads or command["cmd"] == "PUSHB"):
            reads.append(command.get("id"))
        response = forward(command)
        if reads.count(first) == 3 and command.get("id") == first and command["cmd"] == "GetJob":
            edit(t, first)
        return response

    reads = []
    first = replace(t, "first")
    add_through(t, hook)
    assert (payloads(t), saved(t)) == (["ours"], [(first, {"v": "late"})])


@pytest.mark.parametrize("marker", [b"\xa5PUSHB", b"Cancel"])
def test_an_owner_that_has_just_started_is_kept(t, marker):
    first = t.server.add("q", {"v": "first"}, key="k")
    code, error, _ = confirm_with_race(t, ADD, lambda: t.server.take("q"), lambda chunk: marker in chunk)
    assert (code, "No copy" in error, saved(t)) == (0, False, [])
    assert (t.server.state("q", first), owner_payload(t)) == ("active", "ours")


def test_an_owner_that_has_just_completed_is_not_listed(t):
    t.server.add("q", key="k", removeOnComplete=True)
    code, error, _ = confirm_with_race(t, ADD, lambda: t.server.complete("q", t.server.take("q")))
    assert (code, "copy" in error, saved(t), payloads(t)) == (0, False, [], ["ours"])


@pytest.mark.parametrize("ttl", [None, HOUR])
@pytest.mark.parametrize("ending", ["drain", "discard", "complete", "fail"])
def test_the_key_of_a_finished_or_drained_job_is_taken(t, ending, ttl):
    first = t.server.add("q", {"v": "first"}, key="k", ttl=ttl, jobId="same")
    if ending in ("drain", "discard"):
        assert t.server.wire.call(ending.title(), queue="q", id=first)["ok"]
    else:
        getattr(t.server, ending)("q", t.server.take("q"))
    [added] = rows(*in_queue(t, *ADD, "--job-id", "same", "--yes"))
    assert (added["decision"], payloads(t), owner_payload(t)) == ("created", ["ours"], "ours")


def test_a_duplicate_cannot_take_the_key_from_the_add(t):
    def hook(command, forward):
        owners.add(t.server.add("q", {"v": "duplicate"}, key="k"))
        return forward(command)

    owners = set()
    replace(t, "first")
    add_through(t, hook)
    assert (payloads(t), len(owners)) == (["ours"], 2)


def test_an_owner_that_waits_for_another_job_is_replaced(t):
    first = replace(t, "first", dependsOn=[t.server.add("other")])
    assert rows(*in_queue(t, *ADD, "--yes"))[0]["decision"] == "replaced"
    assert (payloads(t), saved(t)) == (["ours"], [(first, {"v": "first"})])
    contains(rows("activity")[0]["summary"], "replaced the key's owner")


def test_an_owner_with_dependents_keeps_the_key(t):
    first = replace(t, "first")
    t.server.add("other", dependsOn=[first])
    contains(run(*in_queue(t, *ADD, "--yes"), code=1).stderr, "Nothing was added", "depend")
    assert (payloads(t), t.server.owner("q", "k"), saved(t)) == (["first"], first, [])


def test_an_owner_with_a_late_dependent_is_kept(t):
    def hook(command, forward):
        if command["cmd"] == "PUSHB":
            t.server.add("other", dependsOn=[first])
        return forward(command)

    first = replace(t, "first")
    contains(add_through(t, hook, code=3).stdout, f"{first}` has lost the key, but is still in the queue. Other jobs depend on it.")
    assert [entry["outcome"] for entry in rows("activity")] == ["partial"]
    assert (payloads(t), saved(t)) == (["first", "ours"], [])


@pytest.mark.parametrize("front_end", ["ui", "mcp"])
def test_a_partial_replace_is_not_reported_as_a_success(t, front_end):
    first = replace(t, "first")
    t.proxy.on_request = lambda chunk: b"PUSHB" in chunk and t.server.add("other", dependsOn=[first])
    if front_end == "ui":
        t.connect(allow_changes=True)
        result = t.rpc("sendAdd", **t.draft(first))
        is_success, message = result["ok"], result["message"]
    else:
        with t.mcp("--allow-changes") as mcp:
            is_success, message = mcp.call("replay_add", queue="q", id=first)
    assert not is_success
    contains(message, "is still in the queue")


@pytest.mark.parametrize("key", ["k", None])
def test_a_late_job_with_the_same_id_is_kept(t, key):
    code, _, _ = confirm_with_race(t, [*ADD, "--job-id", "same"], lambda: t.server.add("q", {"v": "late"}, key=key, jobId="same", timestamp=1))
    assert (code, payloads(t), saved(t)) == (0, ["late"], [])


def test_an_owner_that_is_replaced_while_it_is_read_does_not_free_its_key(t):
    jobs = [replace(t, "first")]

    def on_request(chunk):
        if len(jobs) == 1 and jobs[0].encode() in chunk:
            jobs.append(replace(t, "late"))

    t.proxy.on_request = on_request
    run(*in_queue(t, *ADD, "--yes"))
    assert [row["id"] for row in copies(t.address)] == [jobs[1]]


def test_an_add_is_not_sent_while_its_id_is_in_use(t):
    job = t.server.add_in_state("q", "active", jobId="same")
    requests = []
    t.proxy.on_request = requests.append
    assert rows(*in_queue(t, "replay", job, "--yes"), code=3)[0]["decision"] == "existing.job_id"
    assert b"PUSH" not in b"".join(requests)


@pytest.mark.parametrize("command", [["add", "--data", "{}"], ADD])
@pytest.mark.parametrize("state", ["failed", "completed"])
def test_a_job_that_fails_just_before_its_id_is_reused_is_saved(t, command, state):
    confirm_with_race(t, [*command, "--job-id", "same"], lambda: t.server.add_in_state("q", state, jobId="same"))
    assert [(row["id"], row["state"]) for row in copies(t.address)] == ([("same", "failed")] if state == "failed" else [])


def test_a_late_failed_job_is_saved_if_its_timeline_is_full(t):
    def race():
        t.server.wire.call("PUSH", queue="q", data={"v": "late"}, jobId="same", maxAttempts=8, backoff=0)
        for _ in range(8):
            t.server.fail("q", t.server.take("q"))
        job = t.server.wire.call("GetJob", id="same")["job"]
        assert (job["state"], len(job["timeline"]), job["timeline"][-1]["state"] == "failed") == ("failed", 20, False)

    confirm_with_race(t, ["add", "--data", "{}", "--job-id", "same"], race)
    assert saved(t) == [("same", {"v": "late"})]


def test_extend_is_predicted_to_be_rejected_while_the_owner_waits_for_a_dependency(t):
    t.server.add("q", key="k", dependsOn=[t.server.add("q", delay=HOUR)])
    done = run(*in_queue(t, "add", "--key", "k", "--extend", "--ttl", "1h", "--data", "{}", "--yes"), code=1)
    contains(done.stderr, "will be rejected", "was rejected")


@pytest.mark.parametrize(("kind", "warning"), [("flow", "are not removed with it"), ("series", "stops all later runs")])
def test_a_replace_says_that_a_tied_job_cannot_come_back(t, kind, warning):
    options = {"dependsOn": [t.server.add("q", delay=HOUR)]} if kind == "flow" else {"repeat": {"every": HOUR}}
    t.server.add("q", key="k", **options)
    done = run(*in_queue(t, *ADD, "--yes"))
    contains(done.stderr, "cannot be brought back", warning)
    assert "before you bring it back" not in done.stdout


def test_a_failed_job_with_the_id_is_saved_before_a_duplicate_is_sent(t):
    def hook(command, forward):
        if command["cmd"] != "PUSH":
            return forward(command)
        t.server.release("q", "k")
        forward(command)
        raise Disconnect

    t.server.add_in_state("q", "failed", jobId="same")
    replace(t, "first")
    with Relay(t.server.port, hook) as relay:
        run("add", relay.url, "--queue", "q", "--key", "k", "--job-id", "same", "--data", "{}", "--yes", code=1, AUTH_TOKENS=TOKEN)
    assert [(row["id"], row["state"]) for row in copies(t.address)] == [("same", "failed")]


def test_a_removal_saves_the_job_that_has_just_reused_the_id(t):
    def race():
        t.server.promote("q", "same")
        t.server.complete("q", t.server.take("q"))
        return stored(t, t.server.add("other", {"v": "late"}, jobId="same", priority=3))

    t.server.add("q", {"v": "first"}, jobId="same", delay=HOUR)
    other = t.server.add("q", {"v": "other"}, delay=HOUR)
    _, _, add = confirm_with_race(t, ["remove", "--all", "--state", "delayed"], race, lambda chunk: b"Cancel" in chunk and b"same" in chunk)
    assert sorted(saved(t)) == [(other, {"v": "other"}), ("same", {"v": "late"})]
    run("replay", t.address, "--queue", "other", "--removed", "same", "--yes")
    assert stored(t, "same") == add


def test_a_cleanup_saves_the_failed_job_that_has_just_reused_the_id(t):
    def fail(value):
        return t.server.add_in_state("q", "failed", data={"v": value}, jobId="same")

    fail("first")
    confirm_with_race(t, ["clean", "--state", "failed", "--older-than", "0"], lambda: fail("late"), lambda chunk: b"RemoveDlqJob" in chunk)
    assert (payloads(t), saved(t)) == ([], [("same", {"v": "late"})])


@pytest.mark.parametrize("is_replace", [True, False])
def test_a_removal_saves_an_edit_that_arrives_after_the_last_check(t, is_replace):
    first = replace(t, "first")
    confirm_with_race(t, ADD if is_replace else ["remove", first], lambda: edit(t, first), lambda chunk: b"Cancel" in chunk)
    assert [(row["id"], row["state"], row["data"]) for row in copies(t.address)] == [(first, "delayed", {"v": "late"})]


def test_a_bulk_removal_saves_an_edit_that_arrives_after_the_last_check(t):
    first, second = (t.server.add("q", {"v": "early"}) for _ in range(2))
    command = ["remove", "--all", "--state", "waiting"]
    confirm_with_race(t, command, lambda: edit(t, first), lambda chunk: b"Cancel" in chunk and first.encode() in chunk)
    assert dict(saved(t)) == {first: {"v": "late"}, second: {"v": "early"}}


def test_live_adds_leave_out_the_placeholder(t):
    t.server.add("q")
    with Follower(t.address, "--queue", "q") as follower:
        until("the queue is followed", lambda: t.server.add("q") and follower.rows)
        [added] = rows(*in_queue(t, *ADD, "--yes"))
        until("the add is printed", lambda: added["job"] in [row["job"] for row in follower.rows])
    assert not any("placeholder" in row["job"] for row in follower.rows)


def test_an_owner_with_a_large_payload_is_replaced(t):
    first = replace(t, "x" * 100_000)
    run(*in_queue(t, *ADD, "--yes"))
    assert (payloads(t), [row["id"] for row in copies(t.address)]) == (["ours"], [first])
