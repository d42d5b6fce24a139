"""Each job exists once after an undo, even if the server has lost confirmed writes, as in a failover."""
import re

import pytest

from conformance.drivers import HOUR, TOKEN
from conformance.test_copy_matches import query
from conformance.test_saved_jobs import copies, in_queue, on, rows, run, undo
from kit.assertions import contains
from kit.proxy import Relay


def snapshot(t):
    """Returns a function that rolls Redis back to its current state."""
    for key in t.server.redis("KEYS", "*"):
        t.server.redis("COPY", key, key, "DB", 1)
    return lambda: t.server.redis("SWAPDB", 0, 1)


def remove_all(t):
    return run(*in_queue(t, "remove", "--all", "--state", "waiting", "--yes")).stderr


def waiting(t):
    return sorted(t.server.data("q", job)["v"] for job in t.server.redis("LRANGE", "bull:q:wait", 0, -1))


@on("bullmq", "bull")
def test_an_undo_skips_the_jobs_whose_removal_was_rolled_back(t):
    for v, options in enumerate([{}, {"key": "k"}, {"jobId": "custom"}]):
        t.server.add("q", {"v": v}, **options)
    roll_back = snapshot(t)
    lost = t.server.add("q", {"v": 3})
    output = remove_all(t)
    roll_back()
    assert t.server.add("q", {"v": 4}) == lost
    assert [row["id"] for row in undo(output)] == [lost]
    assert undo(output.rstrip() + " --again", code=3) == []
    assert waiting(t) == [0, 1, 2, 3, 4]


@on("bullmq", "bull")
@pytest.mark.parametrize("undos", [1, 2])
def test_an_undo_skips_a_job_whose_first_removal_was_rolled_back(t, undos):
    first = t.server.add("q", {"v": 0})
    roll_back = snapshot(t)
    for _ in range(undos):
        undo(remove_all(t))
    t.server.add("q", {"v": 1})
    change = remove_all(t).split()[-1]
    roll_back()
    contains(run(*in_queue(t, "replay", "--change", change, "--yes")).stderr, f"brought back from job `{first}`")
    assert waiting(t) == [0, 1]


@on("bullmq", "bull")
@pytest.mark.parametrize("order", [1, -1], ids=["older first", "newer first"])
@pytest.mark.parametrize("was_back", [False, True], ids=["removed twice", "brought back in between"])
def test_a_job_that_was_removed_before_and_after_a_rollback_comes_back_once(t, order, was_back):
    t.server.add("q", {"v": 0})
    roll_back = snapshot(t)
    if was_back:
        undo(remove_all(t))
    before = remove_all(t)
    roll_back()
    first, second = [before, remove_all(t)][::order]
    undo(first)
    assert (undo(second, code=3), undo(second.rstrip() + " --again", code=3), waiting(t)) == ([], [], [0])


@on("bullmq")
def test_a_job_whose_other_copy_may_have_run_needs_again(t):
    t.server.add("q", {"v": 0}, removeOnComplete=True)
    roll_back = snapshot(t)
    before = remove_all(t)
    roll_back()
    repeat = in_queue(t, "replay", "--change", remove_all(t).split()[-1], "--yes")
    undo(before)
    t.server.complete("q", t.server.take("q"))
    contains(run(*repeat, code=3).stderr, "removed the same job too", "may have run", "--again")
    run(*repeat, "--again")
    assert waiting(t) == [0]


@on("bullmq")
def test_again_skips_a_job_that_may_be_back_even_if_its_other_copy_is_missing(t):
    t.server.add("q", {"v": 0}, removeOnComplete=True)
    roll_back = snapshot(t)
    before = remove_all(t)
    roll_back()
    change = remove_all(t).split()[-1]
    undo(before)
    t.server.complete("q", t.server.take("q"))
    query(f"UPDATE jobs SET replays = 1 WHERE change = '{change}'")
    contains(run(*in_queue(t, "replay", "--change", change, "--again", "--yes"), code=3).stderr, "that add was not confirmed")
    assert waiting(t) == []


@on("bullmq")
def test_a_copy_is_not_called_lost_while_the_server_has_its_other_copy(t):
    def notes():
        query("UPDATE queues SET ids = ''")
        shown = run(*in_queue(t, "jobs", "--removed", "--id", job, "--change", before.split()[-1]))
        return shown.stdout + shown.stderr

    job = t.server.add("q", {"v": 0})
    roll_back = snapshot(t)
    before = remove_all(t)
    undo(before)
    roll_back()
    after = remove_all(t)
    contains(notes(), "no longer has that job")
    undo(after.rstrip() + " --same-server")
    assert "no longer has that job" not in notes()


@on("bullmq")
def test_a_job_comes_back_if_the_rollback_has_lost_its_earlier_undo(t):
    t.server.add("q", {"v": 0})
    roll_back = snapshot(t)
    before = remove_all(t)
    undo(before)
    roll_back()
    undo(remove_all(t))
    assert (undo(before.rstrip() + " --again", code=3), waiting(t)) == ([], [0])


@on("bullmq", "bull")
def test_again_adds_only_the_jobs_that_a_rollback_has_lost(t):
    jobs = [t.server.add("q", {"v": v}) for v in range(3)]
    output = remove_all(t)
    run(*in_queue(t, "replay", "--removed", jobs[0], "--yes"))
    roll_back = snapshot(t)
    first_lost = undo(output)[0]["job"]
    roll_back()
    assert t.server.add("q", {"v": 3}) == first_lost
    repeat = in_queue(t, "replay", "--change", copies(t.address)[0]["saved"]["change"], "--yes")
    contains(run(*repeat, code=3).stderr, "2 jobs, such as", "may have run", "--again")
    run(*repeat, "--again")
    assert waiting(t) == [0, 1, 2, 3]


@on("bullmq")
def test_the_ui_says_that_a_job_that_came_back_is_missing(t, shared_files):
    t.server.add("q", {"v": 0})
    output = remove_all(t)
    roll_back = snapshot(t)
    undo(output)
    t.connect()
    assert "no longer has" not in t.rpc("bringBackPreview", id="saved:1")["warning"]
    roll_back()
    warning = t.rpc("bringBackPreview", id="saved:1")["warning"]
    contains(warning, "no longer has that job")
    run(*in_queue(t, "replay", *re.search(r"`(--change .*--again)`", warning)[1].split(), "--yes"))
    assert waiting(t) == [0]


@on("bullmq", "bull")
def test_a_job_stands_for_only_one_of_the_equal_copies_that_got_its_id(t):
    jobs = [t.server.add("q", {"v": 0}) for _ in range(2)]
    output = remove_all(t)
    roll_back = snapshot(t)
    [lost] = rows(*in_queue(t, "replay", "--removed", jobs[0], "--yes"))
    roll_back()
    assert [row["job"] for row in undo(output)] == [lost["job"]]
    undo(output.rstrip() + " --again")
    assert (undo(output.rstrip() + " --again", code=3), waiting(t)) == ([], [0, 0])


@on("bullmq", "bull")
@pytest.mark.parametrize("is_removed_again", [False, True])
def test_a_reused_id_stands_for_the_copy_that_got_it_last(t, is_removed_again):
    jobs = [t.server.add("q", {"v": 0}, attempts=attempts) for attempts in (1, 2, 3)]
    output = remove_all(t)
    change = copies(t.address)[0]["saved"]["change"]
    roll_back = snapshot(t)
    first_lost = undo(output)[0]["job"]
    roll_back()
    assert rows(*in_queue(t, "replay", "--removed", jobs[1], "--again", "--yes"))[0]["job"] == first_lost
    if is_removed_again:
        undo(remove_all(t))
        run(*in_queue(t, "jobs", "--removed", "--erase", "--id", first_lost, "--yes"))
    results = rows(*in_queue(t, "replay", "--change", change, "--again", "--yes"))
    assert [row["id"] for row in results if row["decision"] != "skipped"] == [jobs[0], jobs[2]]


@on("bullmq", "bull")
def test_a_programs_job_with_the_same_id_and_payload_does_not_stand_for_a_lost_one(t):
    t.server.add("q", {"v": 0})
    output = remove_all(t)
    roll_back = snapshot(t)
    [lost] = undo(output)
    roll_back()
    assert t.server.add("q", {"v": 0}) == lost["job"]
    undo(output.rstrip() + " --again")
    assert waiting(t) == [0, 0]


@on("bullmq")
def test_a_lost_job_that_had_replaced_another_is_recognized(t):
    t.server.add("q", {"v": 0}, key="k", replace=True, delay=HOUR)
    output = run(*in_queue(t, "add", "--data", '{"v": 1}', "--key", "k", "--replace", "--delay", "1h", "--yes")).stderr
    roll_back = snapshot(t)
    [lost] = undo(output)
    roll_back()
    assert (lost["decision"], t.server.add("q", {"v": 0})) == ("replaced", lost["job"])
    assert [row["decision"] for row in undo(output.rstrip() + " --again")] == ["replaced"]


@on("bullmq")
def test_a_job_does_not_stand_for_a_copy_with_another_key(t):
    jobs = [t.server.add("q", {"v": 0}, key=key) for key in "ab"]
    output = remove_all(t)
    roll_back = snapshot(t)
    run(*in_queue(t, "replay", "--removed", jobs[0], "--yes"))
    roll_back()
    undo(output)
    assert [row["id"] for row in undo(output.rstrip() + " --again")] == [jobs[0]]


@on("bunqueue", "onceover")
def test_again_adds_only_the_jobs_that_a_broker_lacks(t):
    jobs = [t.server.add("q", {"v": v}) for v in range(3)]
    output = remove_all(t)
    assert t.server.wire.call("Cancel", id=undo(output)[1]["job"])["ok"]
    assert [row["id"] for row in undo(output.rstrip() + " --again")] == [jobs[1]]


@on("onceover")
def test_again_skips_a_job_that_the_add_log_saw_complete(t):
    t.server.add("q", removeOnComplete=True)
    output = remove_all(t)
    [back] = undo(output)
    t.server.take("q")
    t.server.complete("q", back["job"])
    assert t.server.state("q", back["job"]) is None
    assert undo(output.rstrip() + " --again", code=3) == []


@on("onceover")
def test_an_undo_skips_a_job_whose_removal_a_broker_has_lost(t):
    kept, removed = (t.server.add("q", {"v": v}) for v in range(2))

    def lose_removal(command, forward):
        return {"ok": True} if (command["cmd"], command.get("id")) == ("Cancel", kept) else forward(command)

    with Relay(t.server.port, lose_removal) as relay:
        output = run("remove", relay.url, "--queue", "q", "--all", "--state", "waiting", "--yes", AUTH_TOKENS=TOKEN).stderr
        contains(output, "Saved copies of 2 jobs")
        assert [row["id"] for row in undo(output)] == [removed]


@on("bullmq")
def test_another_job_with_the_same_id_and_timestamp_is_not_called_the_original(t):
    job = t.server.add("q", {"v": 0}, timestamp=1_700_000_000_000)
    output = remove_all(t)
    t.server.redis("FLUSHDB")
    assert t.server.add("q", {"v": 1}, timestamp=1_700_000_000_000) == job
    contains(run(*in_queue(t, "replay", "--removed", job, "--yes"), code=3).stderr, "If it is a different job", "--again")
    undo(output.rstrip() + " --again")
    assert waiting(t) == [0, 1]


def test_the_ui_and_commands_share_their_copies_after_a_restore(broker, tmp_path):
    address = f"bunqueue://127.0.0.1:{broker.port}"
    env = broker.activity_env
    run("backup", tmp_path / "empty.db", "--data", broker.data, **env)
    with broker.connect() as wire:
        jobs = [wire.call("PUSH", queue="q", data={"v": v})["id"] for v in range(2)]
    change = broker.rpc({"type": "removeJob", "id": jobs[0]})["savedChange"]
    run("remove", address, "--queue", "q", jobs[1], "--yes", **env)
    run("restore", tmp_path / "empty.db", "--data", broker.data, **env)
    assert {row["id"] for row in broker.rpc({"type": "jobs", "removed": "only", "limit": 5})["rows"]} == set(jobs)
    assert {row["id"]: row["saved"]["isSameServer"] for row in rows("jobs", address, "--removed", **env)} == dict.fromkeys(jobs, False)
    done = run("replay", address, "--queue", "q", "--change", change, "--yes", "--same-server", **env)
    contains(done.stderr, "lost recent writes", "Brought back 1 job")


@on("onceover")
def test_an_upgrade_of_a_broker_is_not_called_a_failover(t):
    def older_broker(command, forward):
        response = forward(command)
        if command["cmd"] == "Stats":
            del response["stats"]["locationId"]
        return response

    job = t.server.add("q")
    with Relay(t.server.port, older_broker) as relay:
        run("remove", relay.url, "--queue", "q", job, "--yes", AUTH_TOKENS=TOKEN)
        relay.hook = None
        output = run("replay", relay.url, "--queue", "q", "--removed", job, "--yes", AUTH_TOKENS=TOKEN).stderr
    assert "failover" not in output
