"""Removed jobs are saved, and can be brought back or replayed locally. tests/previews checks that every action saves them."""
import contextlib
import json
import os
import re
import shlex
import sqlite3
import stat
import subprocess
from pathlib import Path

import pytest

from attach.servers import Redis
from cli.test_activity import read_only_rpc
from conformance.driver_bull import Bull
from conformance.drivers import HOUR, TOKEN, BullMq, Bunqueue, Onceover
from kit.assertions import PATIENCE_S, contains
from kit.broker import program
from kit.mcp import Mcp
from kit.prompt import Prompt
from kit.proxy import Disconnect

SERVERS = {"bullmq": (BullMq, "bullmq6"), "bull": (Bull, "bull4"), "bunqueue": (Bunqueue,), "onceover": (Onceover,)}
EXACT = '{"id": 12345678901234567890123,  "price":1.10}'


def on(*names):
    return pytest.mark.parametrize("server", [SERVERS[name] for name in names], ids=names)


@pytest.fixture(autouse=True)
def file(broker, shared_files):
    """Lets commands share the UI's files, and returns the one with the copies."""
    return Path(broker.activity_env["ONCEOVER_SAVED_JOBS"])


def run(*args, code=0, **env):
    env = {name: value for name, value in os.environ.items() if name.startswith("ONCEOVER_")} | env
    done = subprocess.run([program(), *map(str, args)], env=env, input="", capture_output=True, text=True, timeout=PATIENCE_S)
    assert code in (None, done.returncode), done.stderr
    return done


def rows(*args, **options):
    return [json.loads(line) for line in run(*args, "--json", **options).stdout.splitlines()]


def in_queue(t, command, *args):
    return [command, t.address, "--queue", t.queue, *args]


def copies(address):
    return rows("jobs", address, "--removed")


def undo(output, **options):
    """Runs the command that a removal has printed, and returns its adds."""
    command = shlex.split(re.search(r"onceoverd (replay .*--change.*)", output)[1])
    results = rows(*command, "--yes", AUTH_TOKENS=TOKEN, REDISCLI_AUTH=TOKEN, **options)
    return [row for row in results if row["decision"] != "skipped"]


def stored(t, job):
    add = t.server.stored_add("q", job)
    if "opts" in add:
        # Bull stores the time of the add among the options.
        add["opts"] = re.sub(r'"timestamp":\d+', "", add["opts"])
    return add | {"delay": None}


def confirm(t, kind, **fields):
    return t.change(kind, **fields, plan=t.rpc(f"{kind}Preview", **fields)["plan"])


@on(*SERVERS)
def test_jobs_come_back_with_their_bytes_order_and_due_times(t):
    waiting = [t.server.add("q", {"n": n}, key=f"k{n}" if n % 2 else None, backoff=70) for n in range(12)]
    delayed = t.server.add("q", {"n": "later"}, delay=HOUR, jobId="later")
    if isinstance(t.server, BullMq):
        t.server.redis("HSET", "bull:q:later", "data", EXACT)
    before = {job: stored(t, job) for job in [*waiting, delayed]}
    [due] = rows(*in_queue(t, "jobs", "--state", "delayed"))
    output = run(*in_queue(t, "remove", "--all", "--state", "waiting", "--state", "delayed", "--yes")).stderr
    contains(output, "Copies of 13 jobs will be kept")
    added = {row["id"]: row["job"] for row in undo(output)}
    assert {old: stored(t, new) for old, new in added.items()} == before
    assert undo(output, code=3) == []
    assert [row["runsAt"] for row in rows(*in_queue(t, "jobs", "--state", "delayed"))] == [due["runsAt"]]
    assert [t.server.take("q") for _ in waiting] == [added[job] for job in waiting]


@on("bullmq", "bull")
def test_a_cleaned_list_keeps_its_order(t):
    for name in "dbeac":
        t.server.add("q", jobId=name, lifo=name in "ec")
    order = t.server.redis("LRANGE", "bull:q:wait", 0, -1)
    undo(run(*in_queue(t, "clean", "--state", "waiting", "--older-than", "0", "--yes")).stderr)
    assert t.server.redis("LRANGE", "bull:q:wait", 0, -1) == order


@on(*SERVERS)
@pytest.mark.parametrize("lifo", [False, True])
def test_selected_jobs_from_one_millisecond_keep_their_order(t, lifo):
    for queue in ("q", "untouched"):
        for name in "dbeac":
            t.server.add(queue, jobId=f"{queue}-{name}", timestamp=1_000_000, lifo=lifo)
    t.at = t.rpc("openPlace", address=t.address)["address"]
    t.change("allowChanges", allowed=True)
    removal = {"action": "remove", "jobs": {"by": "ids", "ids": [f"q/q-{name}" for name in "cadeb"]}}
    change = t.change("bulkJobs", **removal, plan=t.rpc("jobsPreview", **removal)["plan"])["savedChange"]
    assert "isWarning" not in confirm(t, "bringBack", id=change)
    assert [t.server.take("q")[-1] for _ in range(5)] == [t.server.take("untouched")[-1] for _ in range(5)]


@on("bullmq", "bull")
def test_a_large_batch_is_saved_exactly(t):
    def read():
        scores = t.server.redis("ZRANGE", "bull:q:delayed", 0, -1, "WITHSCORES")
        return {job: (stored(t, job), float(score) // 4096) for job, score in zip(scores[::2], scores[1::2], strict=True)}

    for n in range(45):
        t.server.add("q", {"text": 'ü/"\\\n\x7f😀'}, jobId=f"j{n}", delay=HOUR)
    t.server.redis("HSET", "bull:q:j0", "data", EXACT)
    before = read()
    t.server.redis("CONFIG", "RESETSTAT")
    output = run(*in_queue(t, "clean", "--state", "delayed", "--older-than", "0", "--yes")).stderr
    # Plain commands would measure the four long fields a second time.
    assert int(re.search(r"hstrlen:calls=(\d+)", t.server.redis("INFO", "commandstats"))[1]) < 45 * 8
    undo(output)
    assert read() == before


@on("bullmq")
def test_an_add_saves_the_deferred_add_of_an_orphaned_key(t):
    t.server.redis("HSET", "bull:q:meta", "version", "bullmq:6.9.0")
    t.server.redis("DEL", "bull:q:" + t.server.add("q", key="k"))
    t.server.redis("HSET", "bull:q:dn:k", "name", "ship", "data", EXACT, "opts", "{}")
    run(*in_queue(t, "add", "--key", "k", "--data", "{}", "--yes"))
    assert (t.server.redis("EXISTS", "bull:q:dn:k"), [row["id"] for row in copies(t.address)]) == (0, ["deferred:k"])


@on("bullmq", "bull", "bunqueue")
def test_a_killed_removal_lists_exactly_the_deleted_jobs(t):
    jobs = [t.server.add("q", {"n": n}) for n in range(15)]
    remove = in_queue(t, "remove", "--all", "--state", "waiting")
    prompt = Prompt(*remove)

    def kill_after_twelve(_chunk):
        if t.server.state("q", jobs[11]) != "waiting":
            prompt.process.kill()
            prompt.process.wait()
            raise Disconnect

    t.proxy.on_response = kill_after_twelve
    prompt.confirm()
    t.proxy.on_response = None
    assert {row["id"]: row["saved"]["isConfirmed"] for row in copies(t.address)} == {job: job in jobs[:10] for job in jobs[:12]}
    [entry] = rows("activity")
    run(*remove, "--yes")
    assert sorted(row["id"] for row in copies(t.address)) == sorted(jobs)
    contains(run(*in_queue(t, "replay", "--change", entry["change"], "--yes")).stderr, "no confirmation", "Brought back 12 jobs")


@on("bullmq")
def test_a_job_that_is_edited_after_its_copy_is_kept(t):
    edited, other = t.server.add("q"), t.server.add("q")
    prompt = Prompt(*in_queue(t, "clean", "--state", "waiting", "--older-than", "0"))
    t.proxy.on_request = lambda chunk: b"EVAL" in chunk and t.server.redis("HSET", f"bull:q:{edited}", "data", EXACT)
    prompt.confirm()
    assert (t.server.state("q", edited), [row["id"] for row in copies(t.address)]) == ("waiting", [other])


@on("bullmq")
def test_two_commands_bring_a_job_back_once(t):
    job = t.server.add_in_state("q", "failed")
    run(*in_queue(t, "remove", job, "--yes"))
    assert copies(t.address)[0]["error"]
    replay = in_queue(t, "replay", "--removed", job)
    prompts = [Prompt(*replay), Prompt(*replay)]
    for prompt in prompts:
        prompt.send_yes()
    assert (sorted(prompt.finish()[0] for prompt in prompts), t.server.redis("LLEN", "bull:q:wait")) == ([0, 3], 1)
    contains(run(*replay, "--again", "--yes").stderr, "may run twice")


@on("bullmq")
def test_a_reused_id_has_a_copy_for_each_job(t):
    outputs = []
    for n in range(2):
        t.server.add("q", {"n": n}, jobId="same")
        outputs.append(run(*in_queue(t, "remove", "same", "--yes")).stderr)
    contains(run(*in_queue(t, "replay", "--removed", "same", "--yes")).stderr, "may already have done the work")
    assert (undo(outputs[0], code=3), t.server.data("q", "same")) == ([], {"n": 1})


@on("bullmq")
def test_a_release_records_the_owner_and_saves_a_deferred_add(t):
    owner = t.server.add("q", key="k", ttl=HOUR)
    t.server.redis("HSET", "bull:q:dn:k", "name", "ship", "data", EXACT, "opts", '{"de":{"id":"k"}}')
    run(*in_queue(t, "release", "k", "--drop-deferred", "--yes"))
    [key] = rows("activity")[0]["released"]
    assert key["owner"] == owner and 0 < key["ttlMs"] <= HOUR
    contains(run(*in_queue(t, "jobs", "--removed", "--id", "deferred:k")).stdout, EXACT)


@on("bullmq")
def test_copies_belong_to_one_server_and_database(t):
    job = t.server.add("q")
    run(*in_queue(t, "remove", job, "--yes"))
    assert [row["saved"]["isSameServer"] for row in copies(t.server.address())] == [True]
    assert copies(f"{t.address}/1") == []
    with Redis(requirepass=TOKEN) as other:
        assert copies(t.server.address(port=other.port)) == []
        connect = t.proxy._connect
        t.proxy._connect = lambda client, _port: connect(client, other.port)
        replay = in_queue(t, "replay", "--removed", job, "--yes")
        contains(run(*replay, code=3).stderr, "--same-server")
        assert other("DBSIZE") == 0
        run(*replay, "--same-server")
        erase = ["jobs", t.address, "--removed", "--erase", "--yes"]
        refusal = run(*erase, code=3).stderr
        contains(refusal, "1 saved job from an unverified server", "--same-server")
        assert "not been brought back" not in refusal
        assert rows(*erase, "--same-server") == [{"erased": 1}]


@on("bunqueue")
def test_a_dependency_keeps_its_place_when_its_parent_is_removed_too(t):
    jobs = [t.server.add("q") for _ in range(3)]
    t.server.add("q", dependsOn=[jobs[0]])
    output = run(*in_queue(t, "remove", "--all", "--state", "waiting", "--state", "waiting-children", "--yes")).stderr
    assert [row["id"] for row in undo(output, code=3)] == jobs


@on("bullmq")
def test_erasing_keeps_a_copy_that_is_saved_after_the_preview(t):
    def remove():
        return rows(*in_queue(t, "remove", t.server.add("q"), "--yes"))[0]["id"]

    remove()
    prompt = Prompt("jobs", t.address, "--removed", "--erase")
    later = remove()
    assert (prompt.confirm()[0], [row["id"] for row in copies(t.address)]) == (0, [later])
    t.connect()
    plan = t.rpc("erasePreview")["plan"]
    later = remove()
    t.change("eraseSavedJobs", plan=plan)
    assert [row["id"] for row in copies(t.address)] == [later]


@on("bullmq", "onceover")
def test_a_removal_updates_the_count_of_held_keys(t):
    jobs = [t.server.add("q", key=f"k{n}") for n in range(3)]
    t.connect(allow_changes=True)
    t.queue_row()
    t.change("bulkJobs", action="remove", jobs={"by": "ids", "ids": [t.id(jobs[0])]})
    assert t.rpc("queues")["rows"][0]["keys"] == 2
    t.change("cleanQueue", queue="q", state="waiting", olderThanMs=0)
    assert sum(row["keys"] for row in t.rpc("queues")["rows"]) == 0


@on("bunqueue")
def test_erasing_keeps_the_copies_of_another_address_with_the_same_start_time(t):
    other = t.server.address()
    for address in (t.address, other):
        run("remove", address, "--queue", "q", t.server.add("q"), "--yes")
    erase = ["jobs", t.address, "--removed", "--erase", "--yes"]
    contains(run(*erase).stderr, "1 saved job from another address will be kept", "Erased 1 saved job")
    t.connect()
    contains(t.rpc("erasePreview")["warning"], "will be kept")
    t.change("eraseSavedJobs")
    [kept] = copies(other)
    assert kept["saved"]["isSameServer"]
    assert rows(*erase, "--change", kept["saved"]["change"]) == [{"erased": 1}]


@on("bullmq")
def test_jobs_that_cannot_be_saved_are_counted_and_removed(t, tmp_path):
    clean = in_queue(t, "clean", "--state", "waiting", "--older-than", "0", "--yes")
    first = t.server.add("q", {"text": "x" * 600_000})
    run(*clean, ONCEOVER_SAVED_JOBS_MB="1")
    large = t.server.add("q", {"text": "y" * 600_000})
    small = t.server.add("q")
    output = run(*clean, ONCEOVER_SAVED_JOBS_MB="1").stderr
    contains(output, "1 job cannot be saved", "No copy was saved of 1 removed job", f"IDs not saved: `{large}`.")
    assert [entry.get("detail") for entry in rows("activity")] == [f'Jobs deleted without a copy: 1 (IDs: `{large}`).', None]
    foreign = tmp_path / "notes.txt"
    foreign.write_text("my notes")
    for path in (foreign, foreign / "below"):
        t.server.add("q")
        contains(run(*clean, ONCEOVER_SAVED_JOBS=str(path)).stderr, "1 job cannot be saved", "Removed 1 waiting job")
    contains(run("jobs", t.address, "--removed", code=1, ONCEOVER_SAVED_JOBS=str(foreign)).stderr, "notes.txt")
    t.server.add("q", {"text": "z" * 2_200_000})
    last = t.server.add("q")
    t.server.redis("CONFIG", "SET", "maxmemory", 1)
    try:
        t.proxy.reset()
        contains(run(*clean).stderr, "1 job cannot be saved", "memory", "Removed 2 waiting jobs")
        assert t.proxy.total < 100_000
    finally:
        t.server.redis("CONFIG", "SET", "maxmemory", 0)
    assert ([row["id"] for row in copies(t.address)], foreign.read_text()) == ([last, small, first], "my notes")


@on("bullmq")
def test_copies_are_private_and_are_really_erased(t, file):
    def has(text):
        return [path.name for path in file.parent.iterdir() if text.encode() in path.read_bytes()]

    jobs = {text: t.server.add("q", {"card": text * 2000}) for text in ("4111-", "4222-", "4333-")}
    run(*in_queue(t, "remove", "--all", "--state", "waiting", "--yes"))
    assert (stat.S_IMODE(file.stat().st_mode), has("4111-")) == (0o600, [file.name])
    # While another connection is open, SQLite keeps its write-ahead log.
    with contextlib.closing(sqlite3.connect(file, isolation_level=None)) as database:
        database.execute("PRAGMA secure_delete = ON")
        database.execute("UPDATE jobs SET saved_at = saved_at - ? WHERE id = ?", (7 * 24 * HOUR + HOUR, jobs["4111-"]))
        run(*in_queue(t, "jobs", "--removed", "--erase", "--id", jobs["4222-"], "--yes"))
        assert has("4111-") + has("4222-") == []
    assert [row["id"] for row in copies(t.address)] == [jobs["4333-"]]


@on("bullmq")
def test_copies_can_be_turned_off(t, file, tmp_path):
    contains(run(*in_queue(t, "remove", t.server.add("q"), "--yes", "--no-save")).stderr, "turned off")
    contains(run(*in_queue(t, "remove", t.server.add("q"), "--yes"), ONCEOVER_SAVED_JOBS="off").stderr, "turned off")
    job = t.server.add("q")
    opened = t.rpc("openPlace", address=t.address)
    t.rpc("saveConnection", draft={"server": opened["server"], "savesJobs": False})
    t.at = opened["address"]
    t.change("allowChanges", allowed=True)
    t.change("removeJob", id=f"q/{job}")
    (tmp_path / "onceover").symlink_to(t.host.data)
    contains(run(*in_queue(t, "remove", t.server.add("q"), "--yes"), XDG_DATA_HOME=str(tmp_path)).stderr, "turned off")
    assert not file.exists()


@on("bullmq", "bull", "bunqueue")
def test_a_read_only_connection_replays_locally(t):
    job = t.server.add_in_state("q", "failed", data={"to": "ada"})
    contains(run(*in_queue(t, "replay", job, "--local", "--local-port", t.host.port, "--yes")).stderr, "real data")
    t.at = t.rpc("openPlace", address=t.address)["address"]
    confirm(t, "replayLocally", id=f"q/{job}")
    assert t.server.state("q", job) == "failed"
    run(*in_queue(t, "remove", job, "--yes"))
    [row] = t.rpc("jobs", removed="only", limit=10)["rows"]
    copy = row["removed"]["copy"]["id"]
    confirm(t, "replayLocally", id=copy)
    assert t.refusal("bringBack", id=copy, plan=t.rpc("bringBackPreview", id=copy)["plan"]) == "lookingOnly"
    assert [(row["data"], row["state"]) for row in rows("jobs", "--port", t.host.port)] == [({"to": "ada"}, "waiting")] * 3
    replays = [entry for entry in rows("activity") if entry["summary"].startswith("Replayed")]
    assert [entry["target"] for entry in replays] == [job] * 3
    for entry in replays:
        contains(entry["summary"], f"job `{job}` from", f":{t.proxy.port}")
        assert TOKEN not in entry["summary"]


@on("bullmq", "bunqueue", "onceover")
@pytest.mark.parametrize("replace", [True, False])
def test_of_several_jobs_with_one_key_the_one_that_would_win_comes_back(t, replace):
    for number in range(3):
        t.server.release("q", "k")
        t.server.add("q", {"n": number}, key="k", replace=replace, delay=HOUR + number * 1_000)
    t.server.add("q", delay=HOUR)
    output = run(*in_queue(t, "remove", "--all", "--state", "delayed", "--yes")).stderr
    assert len(undo(output, code=3)) == 2
    assert t.server.data("q", t.server.owner("q", "k")) == {"n": 2 if replace else 0}


@on("bullmq", "bunqueue", "onceover")
@pytest.mark.parametrize("replace", [True, False])
def test_a_replace_says_what_its_undo_needs(t, replace):
    t.server.add("q", {"v": "first"}, key="k", replace=replace, delay=HOUR)
    done = run(*in_queue(t, "add", "--key", "k", "--replace", "--delay", "1h", "--data", "{}", "--yes"))
    assert ("remove the new job" in done.stdout) != replace
    if not replace:
        run(*in_queue(t, "remove", t.server.owner("q", "k"), "--yes"))
    undo(done.stderr)
    assert t.server.data("q", t.server.owner("q", "k")) == {"v": "first"}


@on("bunqueue")
def test_the_undo_of_several_jobs_reports_what_it_has_replaced(t, file):
    t.server.add("q", key="k", replace=True)
    [added] = rows(*in_queue(t, "add", "--key", "k", "--replace", "--data", "{}", "--yes"))
    run(*in_queue(t, "remove", t.server.add("q"), "--yes"))
    # Together, the two changes stand in for a recovery, whose adds can replace several jobs.
    with contextlib.closing(sqlite3.connect(file, timeout=60)) as database, database:
        database.execute("UPDATE jobs SET change = ?", [added["change"]])
    result = run(*in_queue(t, "replay", "--change", added["change"], "--yes")).stderr
    contains(result, "Brought back 2 jobs. Replaced 1 other job")


@on("bullmq")
def test_an_invalid_size_limit_does_not_prevent_copies(t):
    job = t.server.add("q")
    contains(run(*in_queue(t, "remove", job, "--yes"), ONCEOVER_SAVED_JOBS_MB="1GB").stderr, "ONCEOVER_SAVED_JOBS_MB must be")
    assert [row["id"] for row in copies(t.address)] == [job]


@on("bullmq")
def test_a_flow_can_only_be_read_or_replayed_locally(t):
    parent, child = t.server.add_flow("q")
    t.at = t.rpc("openPlace", address=t.address)["address"]
    t.change("allowChanges", allowed=True)
    result = confirm(t, "removeFlow", id=f"q/{parent}")
    change = result["savedChange"]
    assert result["canBringBack"] is False and "--change" not in run(*in_queue(t, "jobs", "--removed")).stderr
    page = t.rpc("jobs", removed="only", limit=10)
    [copy] = [row["removed"]["copy"]["id"] for row in page["rows"] if row["state"] == "waiting-children"]
    assert page["canBringBack"] is False and "Waited for children" in json.dumps(t.rpc("savedCopy", id=copy))
    contains(run(*in_queue(t, "replay", "--change", change, "--yes"), code=3).stderr, "No job can be brought back", "belonged to a flow")
    run(*in_queue(t, "replay", "--removed", child, "--local", "--local-port", t.host.port, "--yes"))


@on("bullmq")
def test_mcp_follows_its_own_advice(t):
    job = t.server.add("q", {"to": "ada"})
    with Mcp("mcp", t.address, "--allow-changes", env=t.host.activity_env) as mcp:
        call = json.loads(mcp.call("remove_job", queue="q", id=job)[1].partition("replay_add ")[2])
        contains(mcp.call("list_jobs", removed=True)[1], "waiting, removed", call["change"])
        contains(mcp.call("replay_add", queue="q", id=job)[1], "pass the ID as removed")
        contains(mcp.call("show_job", queue="q", id=job)[1], "set `removed`")
        contains(mcp.call("show_job", queue="q", id=job, removed=True)[1], "ada", call["change"])
        assert [mcp.call("replay_add", **call)[0] for _ in range(2)] == [True, False]


@pytest.mark.parametrize("queue", ["mail", "mail@bullmq-2"])
def test_the_local_broker_lists_each_removed_job_once(broker, file, queue):
    local = ["--port", broker.port, "--queue", queue]
    for name in ("secret-b", "secret-a", "secret-c"):
        run("add", *local, "--data", json.dumps(name), "--yes")
        if name == "secret-a":
            broker.rpc({"type": "clearLog"})
    change = broker.rpc({"type": "obliterateQueue", "queue": queue})["savedChange"]
    query = {"type": "jobs", "removed": "only", "limit": 2}
    page = broker.rpc(query)
    listed = page["rows"] + broker.rpc(query | {"after": page["next"]})["rows"]
    assert (page["removed"], ["copy" in row["removed"] for row in listed]) == (3, [True, True, False])
    assert len(rows("jobs", *local, "--removed")) == 3
    assert read_only_rpc(broker, **query)["removed"] == 1
    assert read_only_rpc(broker, type="savedCopy", id=listed[0]["removed"]["copy"]["id"]) == "notFound"
    assert read_only_rpc(broker, type="eraseSavedJobs") == "readOnly"
    contains(broker.rpc({"type": "eraseSavedJobs", "queue": "other"})["message"], "Erased 0")
    # A job that was replayed from the add log does not come back a second time.
    broker.replay(listed[2]["removed"]["seq"])
    plan = broker.rpc({"type": "bringBackPreview", "id": change})["plan"]
    assert broker.rpc({"type": "bringBack", "id": change, "plan": plan})["ok"]
    assert [row["data"] for row in rows("jobs", *local)] == ["secret-c", "secret-b", "secret-a"]
    broker.rpc({"type": "clearLog"})
    assert not any(b"secret-" in path.read_bytes() for path in file.parent.iterdir())


@on("bullmq", "bunqueue", "onceover")
def test_commands_lead_to_the_copy_of_a_removed_job(t):
    job = t.server.add("q", {"v": "first"}, jobId="same")
    output = run(*in_queue(t, "remove", job, "--yes")).stderr
    contains(output, copies(t.address)[0]["saved"]["change"])
    contains(run(*in_queue(t, "jobs", "--id", job), code=3).stderr, "add --removed")
    assert "--removed" not in run(*in_queue(t, "jobs", "--id", "other"), code=3).stderr
    contains(run(*in_queue(t, "replay", job), code=3).stderr, "--add" if isinstance(t.server, Onceover) else "--removed")
    t.server.add("q", {"v": "second"}, jobId="same")
    contains(run(*in_queue(t, "replay", "--removed", job), code=3).stderr, "remove the other job")
    run(*in_queue(t, "remove", job, "--yes"))
    undo(output)
    assert t.server.data("q", job) == {"v": "first"}


@on("bunqueue", "onceover")
def test_a_reused_id_names_the_queue_of_the_failed_job(t):
    t.server.add_in_state("other", "failed", jobId="same")
    output = run(*in_queue(t, "add", "--job-id", "same", "--data", "{}", "--yes")).stderr
    contains(output, "with that ID in `other`", "--queue other")


@on("bullmq")
def test_a_result_counts_the_jobs_that_cannot_come_back(t):
    plain, scheduled = (t.server.add_in_state("q", "failed") for _ in range(2))
    t.server.redis("HSET", f"bull:q:{scheduled}", "rjk", "nightly")
    output = run(*in_queue(t, "clean", "--state", "failed", "--yes")).stderr
    contains(output, "Saved copies of 2 jobs. 1 saved job belonged to")
    assert [row["id"] for row in undo(output, code=3)] == [plain]
    assert rows("activity")[0]["outcome"] == "partial"
