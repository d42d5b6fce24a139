"""A copy counts as brought back exactly if its own work was added again."""
import contextlib
import json
import os
import re
import subprocess
import urllib.request
from pathlib import Path
from types import SimpleNamespace

import pytest

from attach.servers import Program
from conformance.drivers import HOUR
from conformance.test_copy_matches import DEFERRING as BULLMQ_DEFERRING
from conformance.test_replace_races import ADD_MARKERS, confirm_with_race
from conformance.test_saved_jobs import confirm, copies, in_queue, on, rows, run, undo
from conformance.test_saved_local import DEFERRING, push
from kit.assertions import PATIENCE_S, contains
from kit.mcp import Mcp
from kit.prompt import Prompt
from kit.proxy import Disconnect

pytestmark = pytest.mark.usefixtures("own_activity_log")


def remove(t, job):
    return run(*in_queue(t, "remove", job, "--yes")).stderr


def payloads(t):
    return sorted(row["data"]["v"] for row in rows(*in_queue(t, "jobs", "--state", "waiting")))


def delete_file():
    file = Path(os.environ["ONCEOVER_SAVED_JOBS"])
    for path in file.parent.glob(file.name + "*"):
        path.unlink()


@on("bullmq", "bunqueue", "onceover")
@pytest.mark.parametrize("options", [{"key": "k"}, {"jobId": "same"}], ids=["key", "id"])
def test_an_add_that_loses_a_race_does_not_count(t, options):
    job = t.server.add("q", {"v": "saved"}, **options)
    output = remove(t, job)
    code, _, other = confirm_with_race(t, ["replay", "--removed", job], lambda: t.server.add("q", {"v": "other"}, **options))
    assert code == 3
    remove(t, other)
    undo(output)
    assert payloads(t) == ["saved"]


@on("bunqueue")
def test_an_add_recognizes_its_job_although_the_server_encodes_the_payload_again(t):
    texts = ['{"b":1.0,"a":[-0.0,1e21,4294967296]}', '{"name":"x","data":{"2":null}}', '{"__proto__":1}', r'"\ud83d"', "null", "[]"]
    for number, text in enumerate(texts):
        [added] = rows(*in_queue(t, "add", "--key", f"k{number}", "--data", text, "--yes"))
        assert added["decision"] == "created"


@on("onceover")
def test_a_replay_with_another_payload_does_not_count(t):
    job = t.server.add("q", {"v": "saved"})
    run(*in_queue(t, "replay", job, "--data", '{"v":"other"}', "--yes"))
    undo(remove(t, job))
    assert payloads(t) == ["other", "saved"]


@on("onceover")
def test_a_replay_during_the_prompt_counts(t):
    job = t.server.add("q", {"v": "saved"})
    remove(t, job)
    prompt = Prompt(*in_queue(t, "replay", "--removed", job))
    run(*in_queue(t, "replay", "--add", t.server.wire.call("ListAdds")["data"]["newest"], "--yes"))
    assert (prompt.confirm()[0], payloads(t)) == (3, ["saved"])


@on("onceover")
@pytest.mark.parametrize("is_replayed", [True, False])
def test_a_replay_of_an_edited_job_gives_a_warning(t, is_replayed):
    job = t.server.add("q", {"v": "original"})
    t.server.wire.call("Update", id=job, data={"v": "edited"})
    remove(t, job)
    if is_replayed:
        run(*in_queue(t, "replay", "--add", t.server.wire.call("ListAdds")["data"]["newest"], "--yes"))
    output = run(*in_queue(t, "replay", "--removed", job, "--yes")).stderr
    assert ("may already have done the work" in output, payloads(t)[0]) == (is_replayed, "edited")


@on("bullmq")
def test_mcp_repeats_a_job_only_after_a_preview(t):
    job = t.server.add("q", {"v": "saved"})
    undo(remove(t, job))
    call = {"queue": "q", "removed": job, "again": True}
    with Mcp("mcp", t.address, "--allow-changes") as mcp:
        assert not mcp.call("replay_add", **call)[0]
        plan = re.search(r'"plan": "(\w+)"', mcp.call("replay_add", **call, preview=True)[1])[1]
        assert [mcp.call("replay_add", **call, plan=plan)[0] for _ in range(2)] == [True, False]
    assert payloads(t) == ["saved", "saved"]


@pytest.mark.parametrize("is_single", [True, False])
def test_a_replay_during_the_dialog_counts(broker, is_single):
    with broker.connect() as wire:
        push(wire, "saved")
        change = broker.rpc({"type": "drainQueue", "queue": "q"})["savedChange"]
        if is_single:
            change = "saved:1"
        plan = broker.rpc({"type": "bringBackPreview", "id": change})["plan"]
        run("replay", "--port", broker.port, "--queue", "q", "--add", 1, "--yes")
        result = broker.rpc({"type": "bringBack", "id": change, "plan": plan})
        assert (result["ok"], wire.call("Count", queue="q")["count"]) == (False, 1)


@pytest.mark.parametrize("library", ["bunqueue", "bullmq"])
def test_a_deferred_add_comes_back_instead_of_its_owner(broker, library):
    queue = "q" if library == "bunqueue" else "q@bullmq"
    with broker.connect() as wire, Program(SimpleNamespace(url=f"redis://127.0.0.1:{broker.port}")) as node:
        for value in ("first", "last"):
            if library == "bunqueue":
                push(wire, value, **DEFERRING)
                wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)
            else:
                node.ask("send", "bullmq6", "bull", "q", data={"v": value}, options=BULLMQ_DEFERRING)
                node.ask("take", "bullmq6", "bull", "q")
        jobs = {"by": "matching", "queue": queue, "state": None, "filter": ""}
        plan = broker.rpc({"type": "jobsPreview", "action": "obliterate", "jobs": jobs})["plan"]
        change = broker.rpc({"type": "obliterateQueue", "queue": queue, "plan": plan})["savedChange"]
    singles = [broker.rpc({"type": "bringBackPreview", "id": f"saved:{number}"}) for number in (1, 2)]
    assert ["older payload" in single["warning"] for single in singles] == [True, False]
    preview = broker.rpc({"type": "bringBackPreview", "id": change})
    contains(preview["warning"], "A later deferred add", "older payload")
    result = broker.rpc({"type": "bringBack", "id": change, "plan": preview["plan"]})
    assert (result["ok"], result.get("isWarning")) == (True, True)
    assert [row["data"] for row in rows("jobs", "--port", broker.port)] == [{"v": "last"}]
    assert rows("activity", **broker.activity_env)[0]["detail"] == "1 job could not be brought back."
    # The job would be skipped every time.
    assert broker.rpc({"type": "jobs", "removed": "only", "limit": 10})["canBringBack"] is False
    assert "--change" not in run("jobs", "--port", broker.port, "--removed", **broker.activity_env).stderr


def test_a_replay_of_a_deferred_add_counts(broker):
    replay = ["replay", "--port", broker.port, "--queue", "q", "--yes"]
    with broker.connect() as wire:
        push(wire, "owner", **DEFERRING)
        wire.call("PULL", queue="q", owner="worker", lockTtl=HOUR)
        push(wire, "deferred", **DEFERRING)
        broker.rpc({"type": "obliterateQueue", "queue": "q"})
        run(*replay, "--add", 2)
        wire.call("ACK", id=wire.call("PULL", queue="q")["job"]["id"])
    contains(run(*replay, "--removed", "deferred:k", code=3, **broker.activity_env).stderr, "Add #3 has already replayed")


@pytest.mark.parametrize("library", ["bunqueue", "bullmq"])
def test_a_copy_is_listed_instead_of_a_record_that_cannot_bring_its_job_back(broker, library):
    queue = ("--port", broker.port, "--queue", "q")
    values = {"large": "x" * 300_000, "edited": "original", "plain": "plain"}
    with broker.connect() as wire, Program(SimpleNamespace(url=f"redis://127.0.0.1:{broker.port}")) as node:
        for job, value in values.items():
            if library == "bunqueue":
                push(wire, value, jobId=job)
            else:
                node.ask("send", "bullmq6", "bull", "q", data={"v": value}, options={"jobId": job})
        if library == "bunqueue":
            wire.call("Update", id="edited", data={"v": "edited"})
        else:
            node.ask("update", "bullmq6", "bull", "q", id="edited", data={"v": "edited"})
    run("remove", *queue, "--all", "--state", "waiting", "--yes", **broker.activity_env)
    for selected in (None, "q" if library == "bunqueue" else "q@bullmq"):
        page = broker.rpc({"type": "jobs", "queue": selected, "removed": "only", "limit": 10})
        listed = sorted((row["id"].split("/")[-1], "copy" in row["removed"]) for row in page["rows"])
        assert (listed, page["total"], page["removed"]) == ([("edited", True), ("large", True), ("plain", False)], 3, 3)
        assert broker.rpc({"type": "jobs", "queue": selected, "removed": "hide", "limit": 10})["removed"] == 3
    assert len(broker.rpc({"type": "jobs", "removed": "append", "filter": "id:edited", "limit": 10})["rows"]) == 1
    listed = rows("jobs", *queue, "--removed", **broker.activity_env)
    assert sorted((row["id"], row["data"]["v"]) for row in listed) == sorted((values | {"edited": "edited"}).items())

    record = broker.rpc({"type": "jobRecord", "id": "removed:1"})
    assert record["data"]["bytes"] > 300_000
    contains(record["note"], "too large for the add log")
    assert [status["allowed"] for status in record["can"] if status["action"] == "replay"] == [False]
    contains(run("replay", *queue, "large", code=3, **broker.activity_env).stderr, "put --removed before the ID")
    contains(run("replay", *queue, "--add", 2, code=1).stderr, "payload was edited later")
    run("jobs", *queue, "--removed", "--erase", "--yes", **broker.activity_env)
    for name in ("q", "q@bunqueue", "q@bullmq"):
        summaries = [entry["summary"] for entry in rows("activity", "--queue", name, **broker.activity_env)]
        verbs = [summary.split()[0] for summary in summaries if summary.startswith(("Erased", "Removed"))]
        assert verbs == (["Erased", "Removed"] if name in ("q", f"q@{library}") else [])
    assert broker.rpc({"type": "jobs", "removed": "only", "limit": 10})["total"] == 3
    for job, is_replayable in (("large", False), ("plain", True)):
        assert ("--add" in run("replay", *queue, "--removed", job, code=3, **broker.activity_env).stderr) == is_replayable


@on("bullmq")
def test_a_job_that_comes_back_during_a_preview_is_not_repeated(t):
    job = t.server.add("q", {"v": "saved"})
    remove(t, job)
    command = in_queue(t, "replay", "--change", copies(t.address)[0]["saved"]["change"], "--yes")
    races = []

    def bring_back(chunk):
        if not races and f"bull:q:{job}".encode() in chunk:
            races.append(chunk)
            run(*command)

    t.proxy.on_request = bring_back
    contains(run(*command, "--again", code=3).stderr, "has just brought the job back")
    assert payloads(t) == ["saved"]


@pytest.mark.parametrize("library", ["bunqueue", "bullmq"])
def test_every_view_of_a_logged_job_says_that_it_was_brought_back_or_replayed(broker, library):
    queue = ("--port", broker.port, "--queue", "q")
    back = "a/back"
    with broker.connect() as wire, Program(SimpleNamespace(url=f"redis://127.0.0.1:{broker.port}")) as node:
        for job in (back, "a/removed"):
            if library == "bunqueue":
                push(wire, job, jobId=job)
            else:
                node.ask("send", "bullmq6", "bull", "q", options={"jobId": job})
    change = run("remove", *queue, "--all", "--state", "waiting", "--yes", **broker.activity_env).stderr.split()[-1]
    run("replay", *queue, "--removed", back, "--yes", **broker.activity_env)
    listed = broker.rpc({"type": "jobs", "removed": "only", "limit": 10})["rows"]
    assert sorted((row["id"].endswith(back), row["removed"].get("isBroughtBack")) for row in listed) == [(False, None), (True, True)]
    for row in listed:
        assert row["removed"]["change"] == change
        drawer = broker.rpc({"type": "jobRecord", "id": f"removed:{row['removed']['seq']}"})
        assert (drawer["row"]["removed"], "already brought back" in drawer.get("note", "")) == (row["removed"], row["id"].endswith(back))
    shown = run("jobs", *queue, "--removed", "--id", back, **broker.activity_env)
    contains(shown.stdout, "removed, brought back")
    contains(shown.stderr, f"already brought back as job `{back}`")

    def replays():
        listed = broker.rpc({"type": "jobs", "removed": "only", "limit": 10})["rows"]
        in_ui = next(row["removed"].get("replayedBy") for row in listed if row["removed"]["seq"] == 2)
        request = urllib.request.Request(f"{broker.url}/adds?system=all&removed=true", headers={"Authorization": f"Bearer {broker.token}"})
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
            assert next(add["record"].get("replayedBy") for add in json.load(response)["adds"] if add["seq"] == 2) == in_ui
        return in_ui, [row.get("replayedBy") for row in rows("jobs", *queue, "--removed", **broker.activity_env) if row["id"] == "a/removed"][-1]

    assert replays() == (None, None)
    run("replay", *queue, "--add", 2, "--yes", **broker.activity_env)
    assert replays() == (4, 4)
    note = "Add #4 has already replayed the job."
    assert broker.rpc({"type": "jobRecord", "id": "removed:2"})["note"] == note
    with Mcp("mcp", "--port", str(broker.port), env=os.environ | broker.activity_env) as mcp:
        contains(mcp.call("show_job", queue="q", id=back, removed=True)[1], "removed, brought back", "already brought back")
        contains(mcp.call("show_job", queue="q", id="a/removed", removed=True)[1], "removed, replayed", note)
    run("remove", *queue, "a/removed", "--yes", **broker.activity_env)
    assert replays() == (None, None)


@pytest.mark.parametrize("queue", ["q", "q@bullmq"])
def test_undoing_an_edited_replay_does_not_mark_its_job_as_replayed(broker, queue):
    def command(name, *arguments):
        return rows(name, "--port", broker.port, *arguments, **broker.activity_env)

    [first] = command("add", queue, "--key", "k", "--replace", "--ttl", "1h", "--delay", "1h", "--data", '{"v": 1}', "--yes")
    [edited] = command("replay", "--queue", queue, first["job"], "--data", '{"v": 2}', "--yes")
    command("replay", "--queue", queue, "--removed", first["job"], "--yes")
    replays = {row["id"]: row.get("replayedBy") for row in command("jobs", "--removed")}
    assert replays == {first["job"]: 3, edited["job"]: None}


def test_a_preview_labels_the_error_of_a_job_that_will_run_again(broker):
    with broker.connect() as wire:
        for _ in range(2):
            job = push(wire, "payload", maxAttempts=2, backoff=HOUR)
            wire.call("PULL", queue="q")
            wire.call("FAIL", id=job, error="no stock")
    remove = ("remove", "--port", broker.port, "--queue", "q")
    contains(run(*remove, job, code=1).stderr, "last error: no stock")
    states = ("--state", "waiting", "--state", "prioritized", "--state", "delayed")
    contains(run(*remove, "--all", *states, code=1).stderr, "2 waiting, prioritized or delayed jobs", "last error: no stock")


@on("bullmq")
def test_a_deferred_result_does_not_name_the_owner(t):
    output = remove(t, t.server.add("q", **BULLMQ_DEFERRING))
    t.server.add_in_state("q", "active", **BULLMQ_DEFERRING)
    undo(output)
    assert ([row["saved"]["broughtBackAs"] for row in copies(t.address)], undo(output, code=3)) == (["deferred:k"], [])


@on("bullmq")
def test_an_unconfirmed_repeat_is_remembered(t):
    def cut(chunk):
        if ADD_MARKERS[0] in chunk:
            raise Disconnect

    job = t.server.add("q")
    undo(remove(t, job))
    t.proxy.on_request = cut
    run(*in_queue(t, "replay", "--removed", job, "--again", "--yes"), code=1)
    contains(run(*in_queue(t, "replay", "--removed", job, "--yes"), code=3).stderr, "not confirmed")


@on("bull")
def test_a_numeric_custom_id_does_not_block_an_undo(t):
    for value in range(4):
        t.server.add("q", {"v": value}, **({} if value else {"jobId": "6"}))
    undo(run(*in_queue(t, "remove", "--all", "--state", "waiting", "--yes")).stderr)
    assert payloads(t) == [0, 1, 2, 3]


@on("bullmq")
def test_the_file_can_be_deleted_during_the_prompt(t):
    prompt = Prompt(*in_queue(t, "remove", t.server.add("q", {"v": "saved"})))
    delete_file()
    undo(prompt.confirm()[2])
    assert payloads(t) == ["saved"]


@on("bunqueue")
def test_deleting_the_file_during_a_removal_gives_a_warning(t):
    for _ in range(15):
        t.server.add("q")
    _, error, _ = confirm_with_race(t, ["remove", "--all", "--state", "waiting"], delete_file, lambda chunk: b"Cancel" in chunk)
    contains(error, "No copy was saved", "deleted or replaced")


@on("bullmq", "bunqueue")
@pytest.mark.usefixtures("shared_files")
def test_the_removed_tab_offers_a_change_until_it_is_back(t):
    run(*in_queue(t, "remove", t.server.add("q"), "--yes"))
    t.at = t.rpc("openPlace", address=t.address)["address"]
    t.change("allowChanges", allowed=True)
    page = t.rpc("jobs", removed="only", limit=10)
    confirm(t, "bringBack", id=page["savedChange"])
    assert (page["canBringBack"], t.rpc("jobs", removed="only", limit=10)["canBringBack"]) == (True, False)
    assert ("q", "Brought back 1 removed job in `q`") in [(entry["queue"], entry["summary"]) for entry in rows("activity")]


@on("bullmq")
@pytest.mark.usefixtures("shared_files")
def test_the_removed_tab_then_offers_the_change_before(t):
    changes = [run(*in_queue(t, "remove", t.server.add("q"), "--yes")).stderr.split()[-1] for _ in range(2)]
    t.connect(allow_changes=True)
    confirm(t, "bringBack", id=changes[1])
    page = t.rpc("jobs", removed="only", limit=10)
    assert (page["savedChange"], page["canBringBack"]) == (changes[0], True)


@on("bullmq", "bunqueue")
def test_repeated_undo_passes_a_job_whose_key_has_come_back(t):
    for value, key in (("plain", None), ("older", "k"), ("newer", "k")):
        remove(t, t.server.add("q", {"v": value}, key=key))
    for _ in range(2):
        undo(run("jobs", t.address, "--removed").stderr)
    assert payloads(t) == ["newer", "plain"]
    assert "--change" not in run("jobs", t.address, "--removed").stderr
    # A later removal of that key is offered again.
    undo(run(*in_queue(t, "remove", "--all", "--state", "waiting", "--find", "newer", "--yes")).stderr)


def remove_three(t):
    """Returns the command that brings back three removed jobs."""
    for number in range(3):
        t.server.add("q", {"v": number})
    run(*in_queue(t, "remove", "--all", "--state", "waiting", "--yes"))
    return in_queue(t, "replay", "--change", copies(t.address)[0]["saved"]["change"])


@on("bullmq", "bunqueue")
def test_two_commands_at_once_keep_the_order(t):
    def hold_first_add(chunk):
        if any(marker in chunk for marker in ADD_MARKERS):
            t.proxy.on_request = None
            second.send_yes()
            # The second command must keep waiting for this add.
            with contextlib.suppress(subprocess.TimeoutExpired):
                second.process.wait(1)

    command = remove_three(t)
    first = Prompt(*command)
    second = Prompt(*command)
    t.proxy.on_request = hold_first_add
    results = [first.confirm(), second.finish()]
    assert [t.server.data("q", t.server.take("q"))["v"] for _ in range(3)] == [0, 1, 2]
    assert [code for code, _, _ in results] == [3 * ("Brought back 0 jobs" in error) for _, _, error in results]
    assert "could not be brought back" not in json.dumps(rows("activity"))


@on("bullmq")
@pytest.mark.parametrize(("others", "code", "message"), [(1, 0, "Brought back 2 jobs."), (3, 3, "Brought back 0 jobs.")])
def test_a_job_that_comes_back_during_the_prompt_is_no_failure(t, others, code, message):
    prompt = Prompt(*remove_three(t))
    for job in range(others):
        run(*in_queue(t, "replay", "--removed", job + 1, "--yes"))
    result, _, error = prompt.confirm()
    contains(" ".join(error.split()), f"{message} Another command or window brought back {others} job")
    assert (result, payloads(t)) == (code, [0, 1, 2])


@on("bullmq")
@pytest.mark.usefixtures("shared_files")
def test_a_dialog_whose_jobs_have_all_come_back_shows_no_error(t):
    command = remove_three(t)
    t.connect(allow_changes=True)
    plan = t.rpc("bringBackPreview", id=command[-1])["plan"]
    run(*command, "--yes")
    result = t.change("bringBack", id=command[-1], plan=plan)
    contains(result["message"], "brought back 3 jobs first")
    assert (result.get("isWarning"), payloads(t)) == (None, [0, 1, 2])


@on("bullmq")
def test_another_commands_unconfirmed_add_stops_the_change(t, monkeypatch):
    def cut(chunk):
        if ADD_MARKERS[0] in chunk:
            raise Disconnect

    command = remove_three(t)
    monkeypatch.setenv("ONCEOVER_TEST_TIME_FACTOR", "1")
    second = Prompt(*command)
    t.proxy.on_request = cut
    run(*command, "--yes", code=1)
    t.proxy.on_request = None
    code, _, error = second.confirm()
    assert (code, payloads(t)) == (1, [])
    advice = re.search(r"`(--change \S+ --removed \S+ --again)`", " ".join(error.split()))[1]
    run(*in_queue(t, "replay", *advice.split(), "--yes"))
    run(*command, "--yes")
    assert [t.server.data("q", t.server.take("q"))["v"] for _ in range(3)] == [0, 1, 2]
