"""A change must not act on an outdated check."""
import pytest

from attach.bunqueue_servers import Server
from conformance.drivers import HOUR, TOKEN, Onceover, OnceoverLink
from conformance.test_bunqueue_races import ADD, payloads, saved
from conformance.test_replace_races import confirm_with_race, edit
from conformance.test_saved_jobs import copies, in_queue, on, rows, run
from kit.assertions import contains
from kit.prompt import Prompt
from kit.proxy import Relay

pytestmark = pytest.mark.usefixtures("own_activity_log")
RATE_LIMITED = {"ok": False, "error": "Rate limit exceeded"}


def reuse_id(t, state, **options):
    t.server.wire.call("Cancel", id="same")
    return t.server.add_in_state("q", state, data={"v": "late"}, jobId="same", **options)


def run_through(t, hook, command, code):
    with Relay(t.server.port, hook) as relay:
        return run(command[0], relay.url, "--queue", "q", *command[1:], "--yes", code=code, AUTH_TOKENS=TOKEN)


def refuse_once(name, meanwhile):
    def hook(command, forward):
        if command["cmd"] != name or refused:
            return forward(command)
        refused.append(meanwhile())
        return RATE_LIMITED

    refused = []
    return hook


@on("bunqueue", "onceover")
@pytest.mark.parametrize(("command", "state", "name"), [
    (["remove", "same"], "delayed", "Cancel"),
    (["remove", "same"], "failed", "RemoveDlqJob"),
    (["promote", "same"], "delayed", "Promote"),
    (["retry", "same"], "failed", "RetryDlq"),
    (["release", "k"], "delayed", "RemoveJobDeduplicationKey"),
])
def test_a_target_is_checked_again_after_a_wait_for_the_rate_limit(t, command, state, name):
    t.server.add_in_state("q", state, jobId="same", key="k")
    run_through(t, refuse_once(name, lambda: reuse_id(t, state, key="k")), command, code=3)
    assert t.server.state("q", "same") == state
    run_through(t, refuse_once(name, lambda: None), command, code=0)


@on("bunqueue")
@pytest.mark.parametrize(("command", "name"), [(["add", "--data", "{}"], "PUSH"), (ADD, "PUSHB")])
def test_an_add_keeps_a_job_that_failed_during_a_wait(t, command, name):
    done = run_through(t, refuse_once(name, lambda: reuse_id(t, "failed")), [*command, "--job-id", "same"], code=3)
    contains(done.stderr, "Nothing was added")
    assert (payloads(t), saved(t)) == (["late"], [])


@on("bunqueue")
def test_a_wait_between_the_check_and_the_command_repeats_the_check(t):
    def count(command, forward):
        sent.append(command["cmd"])
        return forward(command)

    def refuse_last_read(command, forward):
        before_release = sent[:sent.index("RemoveJobDeduplicationKey")]
        # On newer servers, another read follows, in the same write as the release.
        if next(numbers) != max(index for index, name in enumerate(before_release) if name == "Ping"):
            return forward(command)
        reuse_id(t, "delayed", key="k")
        return RATE_LIMITED

    sent = []
    numbers = iter(range(1000))
    for hook, code in [(count, 0), (refuse_last_read, 3)]:
        reuse_id(t, "delayed", key="k")
        run_through(t, hook, ["release", "k"], code)
    assert t.server.owner("q", "k") == "same"


def test_a_removal_under_a_real_rate_limit_saves_every_job():
    with Server(env={"RATE_LIMIT_MAX_REQUESTS": "23", "RATE_LIMIT_WINDOW_MS": "200"}) as server:
        server.wire.call("PUSHB", queue="q", jobs=[{"data": n} for n in range(60)])
        run("remove", server.url, "--queue", "q", "--all", "--state", "waiting", "--yes", AUTH_TOKENS=TOKEN)
        assert sorted(row["data"] for row in rows("jobs", server.url, "--removed", "--limit", "100", AUTH_TOKENS=TOKEN)) == list(range(60))
        assert server.wire.call("Count", queue="q")["count"] == 0


@pytest.mark.parametrize("server", [(Onceover,), (OnceoverLink,)], ids=["tcp", "link"])
@pytest.mark.parametrize(("state", "change"), [("delayed", "edited"), ("delayed", "reused"), ("failed", "reused")])
def test_an_onceover_broker_keeps_a_job_that_changes_after_the_last_check(t, state, change):
    def race():
        return edit(t, "same") if change == "edited" else reuse_id(t, state)

    t.server.add_in_state("q", state, jobId="same")
    code, _, _ = confirm_with_race(t, ["remove", "same"], race, lambda chunk: b"Cancel" in chunk or b"RemoveDlqJob" in chunk)
    assert (code, payloads(t)) == (3, ["late"])
    assert not any("saved" in row for row in copies(t.address))


@on("bullmq", "bull")
@pytest.mark.parametrize("command", [["remove", "same"], ["clean", "--state", "delayed", "--older-than", "0"]], ids=["remove", "clean"])
def test_redis_keeps_a_job_that_is_edited_after_its_copy(t, command):
    t.server.add("q", jobId="same", delay=HOUR)
    code, _, _ = confirm_with_race(t, command, lambda: edit(t, "same"), lambda chunk: b"-- Removes" in chunk)
    assert (code, payloads(t), saved(t)) == (3, ["late"], [])


@on("onceover")
@pytest.mark.parametrize("change", ["grown", "gone"])
def test_copies_that_are_read_together_survive_a_changed_job(t, change):
    def race():
        if change == "gone":
            return t.server.wire.call("Cancel", id=jobs[1])
        return t.server.wire.call("Update", id=jobs[1], data={"v": "x" * 100_000})

    jobs = [t.server.add("q", {"v": n}) for n in range(3)]
    code, error, _ = confirm_with_race(t, ["remove", "--all", "--state", "waiting"], race, lambda chunk: chunk.count(b"GetJob") == len(jobs))
    removed = rows(*in_queue(t, "jobs", "--removed", "--change", error.split()[-1]))
    assert (code, {row["id"]: row["data"]["v"] for row in removed}) == (3, {jobs[0]: 0, jobs[2]: 2})


@on("onceover")
def test_a_broker_without_versions_gets_a_plain_removal(t):
    def hook(command, forward):
        command.pop("withVersion", None)
        fields.update(command)
        return forward(command)

    fields = set()
    job = t.server.add_in_state("q", "failed", data={"v": "first"})
    error = run_through(t, hook, ["remove", job], code=0).stderr
    assert ("mayDelete" in fields, "Another client" in error) == (False, False)
    assert [row["data"] for row in rows(*in_queue(t, "jobs", "--removed", "--change", error.split()[-1]))] == [{"v": "first"}]


@on("bunqueue")
@pytest.mark.parametrize("flags", [[], ["--no-save"]])
def test_the_result_names_a_job_that_changed_after_the_last_check(t, flags):
    t.server.add("q", jobId="same", delay=HOUR)
    _, error, _ = confirm_with_race(t, ["remove", "same", *flags], lambda: reuse_id(t, "delayed"), lambda chunk: b"Cancel" in chunk)
    contains(error, "Another client changed job `same`")
    assert "Another client" not in run(*in_queue(t, "remove", reuse_id(t, "delayed"), "--yes")).stderr


@on("bunqueue")
def test_a_late_priority_is_saved(t):
    def prioritize(priority):
        assert t.server.wire.call("ChangePriority", id=job, priority=priority)["ok"]

    job = t.server.add("q", priority=1, delay=HOUR)
    prompt = Prompt(*in_queue(t, "remove", job))
    prioritize(2)
    assert prompt.confirm()[0] == 3
    confirm_with_race(t, ["remove", job], lambda: prioritize(3), lambda chunk: b"Cancel" in chunk)
    [back] = rows(*in_queue(t, "replay", "--removed", job, "--yes"))
    assert t.server.wire.call("GetJob", id=back["job"])["job"]["priority"] == 3


@on("bunqueue")
@pytest.mark.parametrize("options", [{}, {"key": "k", "replace": True}], ids=["without_key", "new_owner"])
@pytest.mark.parametrize("is_late", [True, False])
def test_a_replace_keeps_a_job_that_reuses_the_id_of_the_former_owner(t, options, is_late):
    def hook(command, forward):
        if command["cmd"] != "PUSHB":
            return forward(command)
        if is_late:
            t.server.add("q", key="k", jobId="same")
        response = forward(command)
        reuse_id(t, "waiting", timestamp=1, **options)
        return response

    if not is_late:
        t.server.add("q", key="k", jobId="same")
    run_through(t, hook, ADD, code=0)
    assert (t.server.data("q", "same"), saved(t)) == ({"v": "late"}, [])


@on("bunqueue")
def test_a_replace_removes_a_late_owner_with_a_custom_id(t):
    code, _, _ = confirm_with_race(t, ADD, lambda: reuse_id(t, "delayed", key="k"))
    assert (code, payloads(t), saved(t)) == (0, ["ours"], [("same", {"v": "late"})])


@on("bunqueue")
def test_a_replace_does_not_release_the_key_of_a_job_that_reused_the_id_during_a_wait(t):
    def finish_and_reuse():
        t.server.complete("q", "same")
        reuse_id(t, "delayed", key="other")

    t.server.add_in_state("q", "active", jobId="same", key="k")
    run_through(t, refuse_once("RemoveJobDeduplicationKey", finish_and_reuse), ADD, code=0)
    assert (t.server.owner("q", "other"), payloads(t)) == ("same", ["late", "ours"])


@on("bunqueue")
@pytest.mark.parametrize("response", [RATE_LIMITED, {"ok": False, "error": "Job not found"}], ids=["refused", "too_late"])
def test_the_result_names_a_job_whose_last_read_failed(t, response):
    def hook(command, forward):
        sent.append(command["cmd"])
        return response if len(sent) == last_read else forward(command)

    sent = []
    last_read = None
    assert "cannot tell whether" not in run_through(t, hook, ["remove", reuse_id(t, "delayed")], code=0).stderr
    last_read = len(sent) + sent.index("Cancel")
    contains(run_through(t, hook, ["remove", reuse_id(t, "delayed")], code=0).stderr, "cannot tell whether another client changed job `same`")
