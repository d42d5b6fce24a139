"""A search that finds no copy says where the copies are, or that none remains."""
import contextlib
import json
import sqlite3
import subprocess
from types import SimpleNamespace
from urllib.error import HTTPError

import pytest

from attach.servers import Program
from conformance.drivers import TOKEN, BullMq, Bunqueue
from conformance.test_saved_jobs import in_queue, on, rows, run, undo
from kit.assertions import contains
from kit.broker import program
from kit.mcp import Mcp

pytestmark = pytest.mark.usefixtures("shared_files")


def explanations(broker, address, queue, change, at=None):
    """Returns what two commands, MCP and the Removed tab say about a change."""
    selection = ["--queue", queue, "--change", change]
    page = broker.rpc({"type": "jobs", "removed": "only", "change": change, "queue": queue, "limit": 10, "at": at})
    with Mcp("mcp", address, "--allow-changes") as mcp:
        tool = mcp.call("replay_add", queue=queue, change=change)[1]
    listed = run("jobs", address, *selection, "--removed", code=3).stderr
    return [run("replay", address, *selection, "--yes", code=3).stderr, listed, tool, page["missingCopies"]]


@on("bullmq", "bunqueue")
def test_the_queue_of_a_change_is_named_until_its_copies_are_erased(t, broker):
    t.server.add("other")
    job = t.server.add("q")
    change = run(*in_queue(t, "remove", job, "--yes")).stderr.split()[-1]
    t.connect()
    for text in explanations(broker, t.address, "other", change, t.at):
        contains(text, "The change removed jobs from `q`")
    assert "`q`" not in run("replay", t.address, "--queue", "other", "--removed", job, "--yes", code=3).stderr
    contains(run(*in_queue(t, "jobs", "--removed", "--change", change, "--find", "absent")).stderr, "No removed jobs found.")
    run("jobs", t.address, "--removed", "--erase", "--yes")
    for text in explanations(broker, t.address, "q", change, t.at):
        contains(text, "The change has no saved copies")


def test_a_change_at_another_address_leads_to_the_activity_log(broker):
    redis = f"redis://127.0.0.1:{broker.port}"
    with Program(SimpleNamespace(url=redis)) as node:
        node.ask("send", "bullmq6", "bull", "q", options={"jobId": "a"})
    output = run("remove", redis, "--queue", "q", "a", "--yes").stderr
    for text in explanations(broker, f"bunqueue://127.0.0.1:{broker.port}", "q", output.split()[-1]):
        contains(text, "another address or database", "`onceoverd activity`")
        assert "--same-server" not in text
    run("replay", f"bunqueue://127.0.0.1:{broker.port}", "--queue", "q", "--change", output.split()[-1], "--same-server", "--yes", code=3)
    contains(run("activity").stdout, redis)
    assert len(undo(output)) == len(rows("jobs", redis)) == 1


@on("bullmq", "bunqueue")
def test_copies_follow_a_moved_server_only_for_a_named_change(t):
    jobs = [t.server.add("q", {"v": v}) for v in range(3)]
    run(*in_queue(t, "remove", jobs[0], "--yes"))
    change = run(*in_queue(t, "remove", "--all", "--state", "waiting", "--yes")).stderr.split()[-1]
    with contextlib.ExitStack() as stack:
        successor = BullMq(stack, "bullmq6") if isinstance(t.server, BullMq) else Bunqueue(stack)
        successor.add("q")
        selection = [successor.address(), "--queue", "q", "--change", change]
        contains(run("replay", *selection, "--yes", code=3).stderr, f":{t.proxy.port}`", "pass `--same-server`")
        assert rows("jobs", *selection, "--removed", code=3) == []
        contains(run("jobs", successor.address(), "--removed").stderr, f":{t.proxy.port}`", "`--change ID --same-server`")
        successor.add("other")
        assert "another address" not in run("jobs", successor.address(), "--queue", "other", "--removed").stderr
        listing = ["jobs", *selection, "--removed", "--same-server"]
        assert [(row["id"], row["saved"]["isSameServer"]) for row in rows(*listing)] == [(jobs[2], False), (jobs[1], False)]
        assert rows(*listing, "--id", jobs[1])[0]["data"] == {"v": 1}
        run("replay", *selection, "--same-server", "--removed", jobs[1], "--local", "--local-port", t.host.port, "--yes")
        run("replay", *selection, "--same-server", "--removed", jobs[0], "--yes", code=3)
        back = rows("replay", *selection, "--same-server", "--removed", jobs[1], "--yes") + undo(run(*listing).stderr)
        assert [successor.data("q", row["job"]) for row in back] == [{"v": 1}, {"v": 2}]
        assert rows(*listing, "--erase", "--yes") == [{"erased": 2}]
    assert [row["id"] for row in rows(*in_queue(t, "jobs", "--removed"))] == jobs[:1]


@on("onceover")
def test_another_onceover_broker_never_receives_a_copy(t, broker):
    change = run(*in_queue(t, "remove", t.server.add("q"), "--yes")).stderr.split()[-1]
    refused = run("replay", "--port", broker.port, "--queue", "q", "--change", change, "--same-server", "--yes", code=3)
    contains(refused.stderr, "another address or database")


@on("bullmq")
def test_a_return_that_cannot_be_recorded_is_reported(t, broker):
    job = t.server.add("q")
    run(*in_queue(t, "remove", job, "--yes"))
    with contextlib.closing(sqlite3.connect(broker.activity_env["ONCEOVER_SAVED_JOBS"])) as file:
        file.execute("CREATE TRIGGER full BEFORE UPDATE ON jobs WHEN new.replayed_as IS NOT NULL BEGIN SELECT raise(FAIL, 'full'); END")
    replay = in_queue(t, "replay", "--removed", job, "--yes")
    contains(run(*replay).stderr, f"Job `{job}` is back, but that could not be recorded")
    contains(run(*replay, code=3).stderr, "that add was not confirmed")


@on("onceover")
def test_a_link_is_advised_only_commands_that_it_can_run(t):
    with Program(SimpleNamespace(url=f"redis://:{TOKEN}@127.0.0.1:{t.server.broker.port}")) as node:
        node.ask("send", "bullmq6", "bull", "mail", options={"jobId": "a"})
    link = f"{t.server.broker.url}/#token={t.server.broker.token}"
    job = t.server.add("q")
    contains(run("remove", link, "--queue", "q", job, "--yes").stderr, "(with the token in AUTH_TOKENS)")
    run("remove", t.address, "--queue", "mail", "a", "--yes")
    assert [row["id"] for row in undo(run("jobs", link, "--removed").stderr)] == [job]


@on("bullmq", "bunqueue")
def test_mcp_tells_the_copies_of_a_reused_id_apart(t):
    def remove(version, *flags):
        t.server.add("q", {"v": version}, jobId="u")
        with Mcp("mcp", t.address, "--allow-changes", *flags) as mcp:
            return mcp.call("remove_job", queue="q", id="u")[1]

    changes = {version: json.loads(remove(version).partition("replay_add ")[2])["change"] for version in ("first", "second")}
    contains(remove("third", "--no-save"), "none was made")
    with Mcp("mcp", t.address, "--allow-changes") as mcp:
        contains(mcp.call("replay_add", queue="q", id="u")[1], "may be older")
        for version, change in changes.items():
            contains(mcp.call("show_job", queue="q", id="u", change=change)[1], version)
            listed = mcp.call("list_jobs", change=change)[1]
            assert [known for known in changes.values() if known in listed] == [change]
        contains(mcp.call("list_jobs", change="c0")[1], "The change has no saved copies")
        for job, change, text in (("u", "c0", "The change has no saved copies"), ("v", changes["first"], "none of job `v`")):
            is_done, error = mcp.call("show_job", queue="q", id=job, change=change)
            assert not is_done and text in error


@on("bullmq", "bunqueue", "onceover")
def test_commands_select_an_older_copy_of_a_reused_id(t):
    def remove(version):
        t.server.add("q", {"v": version, "text": "x" * 30_000}, jobId="u")
        return run(*in_queue(t, "remove", "u", "--yes")).stderr.split()[-1]

    older, newer = remove("older"), remove("newer")
    contains(run(*in_queue(t, "jobs", "--removed", "--id", "u")).stderr, "The newest copy is selected", older)
    erase = in_queue(t, "jobs", "--removed", "--erase", "--id", "u", "--yes")
    contains(run(*erase, code=3).stderr, f"`{newer}`, `{older}`", "Nothing was erased")
    contains(run(*erase, "--change", "c0", code=3).stderr, "The change has no saved copies", "Erased 0")
    run(*in_queue(t, "jobs", "--removed", "--erase", "--id", "mistyped", "--yes"), code=3)
    contains(run("jobs", t.address, "--queue", "mistyped", "--removed", "--erase", "--yes", code=3).stderr, "Others do, such as `q`")
    contains(run(*in_queue(t, "replay", "--removed", older, "--yes"), code=3).stderr, "is the ID of a change")
    with Mcp("mcp", t.address) as mcp:
        hint = mcp.call("show_job", queue="q", id="u", change=older)[1].split("`onceoverd ")[1].split("`")[0]
    values = {"ADDRESS": t.address, "QUEUE": "q", "ID": "u"}
    [shown] = rows(*[values.get(word, word) for word in hint.split()])
    assert (shown["data"]["v"], len(shown["data"]["text"])) == ("older", 30_000)
    contains(run(*in_queue(t, "jobs", "--removed", "--id", "v", "--change", older), code=3).stderr, "none of job `v`")

    local = ["--change", older, "--local", "--local-port", t.host.port, "--yes"]
    contains(run(*in_queue(t, "replay", *local), code=2).stderr, "--removed ID")
    run(*in_queue(t, "replay", "--removed", "u", *local))
    assert [row["data"]["v"] for row in rows("jobs", "--port", t.host.port)] == ["older"]

    erased = run(*erase, "--change", older)
    contains(erased.stderr, "1 job has not been brought back", "Erased 1 saved job")
    assert rows(*in_queue(t, "jobs", "--removed", "--id", "u"))[0]["data"]["v"] == "newer"


@on("bullmq")
def test_the_advice_for_one_job_of_a_change_does_not_select_a_later_job(t, broker):
    changes = []
    for version in ("older", "newer"):
        changes.append(run(*in_queue(t, "remove", t.server.add("q", {"v": version}, jobId="u"), "--yes")).stderr.split()[-1])
    # A process that is killed before its add leaves this behind.
    with contextlib.closing(sqlite3.connect(broker.activity_env["ONCEOVER_SAVED_JOBS"], isolation_level=None)) as database:
        database.execute("UPDATE jobs SET replays = 1 WHERE change = ?", changes[:1])
    refusal = run(*in_queue(t, "replay", "--change", changes[0], "--yes"), code=3).stderr
    advice = refusal.split("`onceoverd replay` and `")[1].split("`")[0]
    run(*in_queue(t, "replay", *advice.split(), "--yes"))
    assert t.server.data("q", "u") == {"v": "older"}
    contains(run(*in_queue(t, "replay", "--removed", "u", "--yes"), code=3).stderr, "The newest copy is selected", changes[0])


@on("bullmq", "bunqueue", "onceover")
@pytest.mark.parametrize("options", [{}, {"jobId": "u"}], ids=["generated", "custom"])
def test_a_job_that_was_removed_again_comes_back_only_from_its_latest_copy(t, options):
    def refusals():
        selections = [["--change", changes[0]], ["--change", changes[0], "--removed", first]]
        return [run(*in_queue(t, "replay", *selection, "--again", "--yes"), code=3).stderr for selection in selections]

    first = t.server.add("q", **options)
    changes = [run(*in_queue(t, "remove", first, "--yes")).stderr.split()[-1]]
    for _ in range(2):
        [back] = rows(*in_queue(t, "replay", "--change", changes[-1], "--yes"))
        changes.append(run(*in_queue(t, "remove", back["job"], "--yes")).stderr.split()[-1])
    for text in refusals():
        contains(text, f"A later change, `{changes[2]}`, removed job `{back['job']}`")
    [back] = rows(*in_queue(t, "replay", "--change", changes[2], "--yes"))
    contains(refusals()[0], f"back as job `{back['job']}`")
    assert "If the job is still needed" not in refusals()[0]
    assert [row["id"] for row in rows(*in_queue(t, "jobs"))] == [back["job"]]


@on("bullmq", "bunqueue", "onceover")
@pytest.mark.parametrize("selector", ["--change", "--id"])
def test_erasing_a_later_copy_does_not_let_an_earlier_one_repeat_its_job(t, selector):
    job = t.server.add("q", {"v": 1})
    removals = []
    for _ in range(3):
        change = run(*in_queue(t, "remove", job, "--yes")).stderr.split()[-1]
        removals.append({"--change": change, "--id": job})
        job = rows(*in_queue(t, "replay", "--change", change, "--yes"))[0]["job"]
    for removal in removals[1:]:
        run(*in_queue(t, "jobs", "--removed", selector, removal[selector], "--erase", "--yes"))
    refusal = run(*in_queue(t, "replay", "--change", removals[0]["--change"], "--again", "--yes"), code=3)
    contains(refusal.stderr, f"back as job `{job}`")
    assert [row["id"] for row in rows(*in_queue(t, "jobs"))] == [job]


@on("bunqueue")
def test_a_later_copy_that_cannot_come_back_does_not_block_an_earlier_one(t):
    change = run(*in_queue(t, "remove", t.server.add("q", {"v": 1}, jobId="u"), "--yes")).stderr.split()[-1]
    run(*in_queue(t, "replay", "--change", change, "--yes"))
    run(*in_queue(t, "remove", "u", "--yes", "--no-save"))
    t.server.add("q", {"v": 1}, jobId="u", dependsOn=[t.server.add("other")])
    run(*in_queue(t, "remove", "u", "--yes"))
    assert [row["job"] for row in rows(*in_queue(t, "replay", "--change", change, "--again", "--yes"))] == ["u"]


@on("bullmq")
def test_reports_name_the_password_that_their_commands_omit(t):
    t.server.redis("DEL", f"bull:q:{t.server.add('q')}")
    t.server.add("q", key="user-undefined")
    for command, code in (("check", 3), ("queues", 0)):
        done = run(command, t.address, code=code)
        assert (done.stderr.count("They read it from REDISCLI_AUTH"), TOKEN in done.stdout + done.stderr) == (1, False)


def test_a_server_url_in_place_of_a_job_id_gets_a_warning(broker):
    removal = run("remove", "--port", broker.port, "--queue", "q", f"redis://127.0.0.1:{broker.port}", "--yes", code=3)
    contains(removal.stderr, "The command goes to the local broker")


@pytest.mark.parametrize("queue", ["mail", "mail@bullmq"])
def test_a_payload_that_the_add_log_lacks_is_never_returned_as_text(broker, queue):
    command = [program(), "add", "--port", str(broker.port), queue, "--data", "-", "--yes", "--json"]
    added = json.loads(subprocess.run(command, input=json.dumps("x" * 1_000_000), capture_output=True, text=True, check=True).stdout)
    run("remove", "--port", broker.port, "--queue", queue, added["job"], "--yes", "--no-save")
    [row] = broker.rpc({"type": "jobs", "removed": "only", "limit": 1})["rows"]
    seq = row["removed"]["seq"]
    data = broker.rpc({"type": "jobRecord", "id": f"removed:{seq}"})["data"]
    assert (data["text"], data["complete"], data["bytes"] >= 1_000_000) == ("", False, True)
    with pytest.raises(HTTPError, match="404"):
        broker.rpc({"type": "addData", "seq": seq, "plain": True})


@on("bullmq")
def test_an_erasure_covers_only_one_of_the_queues_with_a_name(t):
    for prefix in ("bull", "shop", "eu:shop"):
        t.server.program.ask("send", t.server.package, prefix, "mail", name="ship", data={}, options={})
        run("remove", t.address, "--queue", f"{prefix}:mail", "--all", "--state", "waiting", "--yes")
    erase = ["jobs", t.address, "--removed", "--erase", "--yes", "--queue"]
    contains(run(*erase, "mail", code=1).stderr, "Use `bull:mail` or `eu:shop:mail` or `shop:mail`")
    run(*erase, "mail@bunqueue", code=3)
    run(*erase, "shop:mail")
    assert sorted(row["prefix"] for row in rows("jobs", t.address, "--removed")) == ["bull", "eu:shop"]


def test_an_erasure_covers_only_one_library_of_a_broker(broker):
    address = f"bunqueue://127.0.0.1:{broker.port}"
    run("add", f"redis://127.0.0.1:{broker.port}", "mail", "--data", "{}", "--yes")
    run("add", address, "mail@bunqueue", "--data", "{}", "--yes")
    queues = ["mail@bullmq", "mail@bunqueue"]
    for queue in queues:
        run("remove", address, "--queue", queue, "--all", "--state", "waiting", "--yes")
    erase = ["jobs", address, "--removed", "--erase", "--yes", "--queue"]
    contains(run(*erase, "mail", code=1).stderr, *queues)
    assert [rows(*erase, queue) for queue in queues] == [[{"erased": 1}]] * 2
