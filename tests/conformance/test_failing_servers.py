"""A server rejects writes or closes the connection in the middle of a removal or an undo."""
import contextlib
import sqlite3
from pathlib import Path

import pytest

from conformance.drivers import Onceover
from conformance.test_replace_races import ADD_MARKERS
from conformance.test_saved_jobs import copies, in_queue, on, rows, run
from kit.assertions import contains, until
from kit.broker import Broker
from kit.proxy import Disconnect, Proxy, Relay

pytestmark = pytest.mark.usefixtures("shared_files")
REMOVE = ["remove", "--all", "--state=waiting", "--yes"]


def remove_all(t, payloads=(0, 1, 2)):
    """Returns the IDs of the removed jobs, and the command that brings them back."""
    jobs = [t.server.add("q", {"v": value}) for value in payloads]
    run(*in_queue(t, *REMOVE))
    return jobs, in_queue(t, "replay", "--change", copies(t.address)[0]["saved"]["change"], "--yes")


def at_second_add(action):
    def hook(chunk):
        if any(marker in chunk for marker in ADD_MARKERS):
            adds.append(chunk)
            if len(adds) == 2:
                action()

    adds = []
    return hook


def waiting(t):
    return sorted(row["data"]["v"] for row in rows(*in_queue(t, "jobs", "--state=waiting")))


def last_entry():
    return rows("activity")[0]


@contextlib.contextmanager
def restored(redis, setting):
    before = redis("CONFIG", "GET", setting)[1]
    try:
        yield
    finally:
        redis("CONFIG", "SET", setting, before)


@on("bullmq", "bunqueue", "onceover")
def test_an_unconfirmed_add_is_named_and_not_repeated_with_its_change(t):
    def lose_response(_):
        t.proxy.on_response = None
        raise Disconnect

    jobs, replay = remove_all(t)
    t.proxy.on_request = at_second_add(lambda: setattr(t.proxy, "on_response", lose_response))
    contains(run(*replay, code=1).stderr, f"was for job `{jobs[1]}`", f"--removed {jobs[1]} --again")
    assert last_entry()["summary"] == "Brought back 1 removed job in `q`, and possibly more"
    assert [row["id"] for row in copies(t.address) if row.get("saved", {}).get("mayBeBack")] == [jobs[1]]
    assert run("jobs", t.address, "--removed", "--change", replay[-2]).stdout.count("may be back") == 1
    # An add log settles whether the add has arrived.
    run(*replay, "--again", code=0 if isinstance(t.server, Onceover) else 3)
    assert waiting(t) == [0, 1, 2]
    t.connect()
    assert sum(row["removed"].get("mayBeBack", 0) for row in t.rpc("jobs", removed="only", limit=5)["rows"]) == 1


@on("bullmq", "bunqueue")
def test_a_server_that_has_responded_is_not_said_to_require_tls(t):
    def shut_down(_):
        t.proxy.is_down = True
        t.proxy.on_request = disconnect

    def disconnect(_):
        raise Disconnect

    _, replay = remove_all(t)
    t.proxy.on_request = at_second_add(lambda: setattr(t.proxy, "on_response", shut_down))
    output = run(*replay, code=1).stderr
    assert "TLS" not in output


@on("bullmq")
def test_a_redis_without_replicas_is_explained_and_logged(t):
    _, replay = remove_all(t)
    with restored(t.server.redis, "min-replicas-to-write"):
        t.proxy.on_request = at_second_add(lambda: t.server.redis("CONFIG", "SET", "min-replicas-to-write", 1))
        contains(run(*replay, code=1).stderr, "Brought back 1 job.", "Reconnect a replica")
    contains(last_entry()["detail"], "too few replicas")
    t.connect(allow_changes=True)
    with restored(t.server.redis, "min-replicas-to-write"):
        t.proxy.on_request = at_second_add(lambda: t.server.redis("CONFIG", "SET", "min-replicas-to-write", 1))
        change = replay[-2]
        assert not t.rpc("bringBack", id=change, plan=t.rpc("bringBackPreview", id=change)["plan"])["ok"]
    contains(last_entry()["detail"], "too few replicas")
    run(*replay)
    assert waiting(t) == [0, 1, 2]


@on("bullmq")
def test_a_redis_that_cannot_save_stops_an_undo(t):
    def fail_to_save():
        redis("CONFIG", "SET", "save", "3600 1")
        redis("BGSAVE")
        until("the save has failed", lambda: "rdb_last_bgsave_status:err" in redis("INFO", "persistence"))

    redis = t.server.redis
    _, replay = remove_all(t)
    snapshot = Path(redis("CONFIG", "GET", "dir")[1], redis("CONFIG", "GET", "dbfilename")[1])
    snapshot.mkdir()
    with restored(redis, "save"):
        t.proxy.on_request = at_second_add(fail_to_save)
        contains(run(*replay, code=1).stderr, "Brought back 1 job.", "Check its disk space")
    snapshot.rmdir()
    run(*replay)
    assert waiting(t) == [0, 1, 2]


@on("bullmq", "bull")
def test_a_full_redis_stops_an_undo_instead_of_skipping_jobs(t):
    _, replay = remove_all(t, ["x" * 100_000, "y", "z"])
    with restored(t.server.redis, "maxmemory"):
        t.server.redis("CONFIG", "SET", "maxmemory", 1)
        assert "Skipped" not in run(*replay, code=1).stderr
    contains(last_entry()["detail"], "out of memory")
    assert len(rows(*replay)) == 3


@on("bullmq")
def test_a_payload_above_the_request_limit_does_not_block_an_undo(t):
    # Redis closes the socket with unread data, so the reset can overtake its error. The add then counts as unconfirmed.
    def reject():
        t.proxy.clients[-1].sendall(b"-ERR Protocol error: invalid bulk length\r\n")
        raise Disconnect

    _, replay = remove_all(t)
    t.proxy.on_request = at_second_add(reject)
    contains(run(*replay, code=3).stderr, "Brought back 2 jobs.", "proto-max-bulk-len")
    run(*replay)
    assert waiting(t) == [0, 1, 2]


@on("bullmq", "bunqueue", "onceover")
def test_the_activity_log_says_why_a_preview_has_refused_a_job(t):
    job = t.server.add("q")
    t.server.take("q")
    output = run(*in_queue(t, "remove", job, "--yes"), code=3).stderr
    contains(output, f"Skipped job {job}: {last_entry()['detail']}")
    for args in (["remove", "missing"], ["retry", job], ["promote", "--all"]):
        output = run(*in_queue(t, *args, "--yes"), code=3).stderr
        contains(output + "No job matched.", last_entry()["detail"])
    t.server.add("q")
    t.server.take("q")
    run(*in_queue(t, "remove", "--all", "--state=active", "--yes"), code=3)
    contains(last_entry()["detail"], "Skipped 2. First reason: ")


@on("bullmq", "bull")
def test_a_payload_above_the_output_limit_does_not_block_a_removal(t):
    large = "x" * 3_000_000
    with restored(t.server.redis, "client-output-buffer-limit"):
        t.server.redis("CONFIG", "SET", "client-output-buffer-limit", "normal 1mb 0 0")
        jobs, _ = remove_all(t, ["a", large, "z"])
    assert rows(*in_queue(t, "jobs", "--removed", "--id", jobs[1]))[0]["data"] == {"v": large}


@on("onceover")
@pytest.mark.parametrize("size", [1, 10_000], ids=["in groups", "one by one"])
def test_a_storage_error_stops_a_removal(t, size):
    def reject(command, forward):
        if command["cmd"] != "Cancel":
            return forward(command)
        return {"ok": False, "error": "Storage error: the disk is full"}

    for _ in range(30):
        t.server.add("q", {"v": "x" * size})
    with Relay(t.server.port, reject) as relay:
        t.address = t.server.address(port=relay.port)
        assert run(*in_queue(t, *REMOVE), code=1).stderr.count("the disk is full") == 1
        assert relay.requests["Cancel"] <= 10
        assert not any(row.get("saved") for row in copies(t.address))


@on("bunqueue")
def test_a_job_that_bunqueue_has_half_removed_returns_with_a_restart(t):
    job = t.server.add("q")
    with contextlib.closing(sqlite3.connect(t.server.server.file)) as database:
        database.execute("CREATE TRIGGER refuse BEFORE DELETE ON jobs BEGIN SELECT RAISE(ABORT, 'disk I/O error'); END")
        output = run(*in_queue(t, "remove", job, "--yes"), code=1).stderr
        database.execute("DROP TRIGGER refuse")
    contains(output, "until bunqueue restarts")
    assert (t.server.wire.call("PULL", queue="q")["job"], copies(t.address)) == (None, [])
    t.server.server.kill()
    t.server.wire = t.server.server.start().wire
    assert t.server.take("q") == job


@on("bunqueue")
def test_an_unconfirmed_removal_is_not_undone_while_the_job_cannot_be_read(t):
    def fail(command, forward):
        if command["cmd"] == "Cancel" or (command["cmd"] == "GetJob" and relay.requests["Cancel"]):
            return {"ok": False, "error": "Internal server error"}
        return forward(command)

    job = t.server.add("q", {"v": 0})
    with Relay(t.server.port, fail) as relay:
        t.address = t.server.address(port=relay.port)
        run(*in_queue(t, "remove", job, "--yes"), code=1)
        contains(run(*in_queue(t, "replay", "--removed", job, "--yes"), code=3).stderr, "cannot check whether")
        relay.hook = None
        assert (waiting(t), copies(t.address)) == ([0], [])


@on("bullmq", "bunqueue", "onceover")
def test_a_preview_counts_the_selected_jobs_that_still_exist(t):
    jobs = [t.server.add("q") for _ in range(3)]
    run(*in_queue(t, "remove", jobs[0], "--yes"))
    t.connect(allow_changes=True)
    selection = {"action": "remove", "jobs": {"by": "ids", "ids": [t.id(job) for job in jobs]}}
    preview = t.rpc("jobsPreview", **selection)
    assert preview["possible"] == 2
    assert [row["id"] for row in t.change("bulkJobs", plan=preview["plan"], **selection)["leftAlone"]] == [t.id(jobs[0])]


@pytest.mark.parametrize("is_recovery", [False, True], ids=["undo", "recovery"])
def test_an_add_that_a_locked_broker_rejects_is_sent_again(is_recovery):
    with Broker() as broker, Proxy(broker.port) as proxy:
        queue = [f"redis://127.0.0.1:{proxy.port}", "--queue", "q"]
        for _ in range(2):
            run("add", f"127.0.0.1:{broker.port}", "--queue", "q@bullmq", "--data", "{}", "--yes")
        run("remove", *queue, *REMOVE[1:])
        selection = ["--not-run"] if is_recovery else ["--change", last_entry()["change"]]
        replay = ["replay", *queue, *selection, "--yes"]
        with contextlib.closing(sqlite3.connect(f"{broker.data}/onceover.db", timeout=60, check_same_thread=False)) as database:
            proxy.on_request = at_second_add(lambda: database.execute("BEGIN IMMEDIATE"))
            assert "may have been" not in run(*replay, code=1).stderr
        run(*replay)
        assert len(rows("jobs", *queue, "--state=waiting")) == 2
