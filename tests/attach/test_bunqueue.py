"""`onceoverd` looks into a real bunqueue server, and changes what it is told to: keys of live jobs, jobs, releases, retries, replays."""
from urllib.parse import quote, urlsplit

import pytest

from attach.bunqueue_servers import TOKEN, Postgres, Server
from attach.follower import Follower
from attach.idle import Ui
from attach.servers import onceoverd
from kit.assertions import contains, same, until
from kit.drafts import draft


@pytest.fixture(scope="module")
def postgres():
    with Postgres() as started:
        yield started


@pytest.fixture(params=["sqlite", "postgres"])
def database(request):
    return request.getfixturevalue("postgres").create_database() if request.param == "postgres" else None


@pytest.fixture
def server(database):
    with Server(database) as started:
        yield started


@pytest.fixture
def push(server, database):
    """Sends a program's commands. On PostgreSQL, they go to another broker of the fleet than the one that Onceover connects to."""
    if database is None:
        yield server.wire.call
    else:
        with Server(database) as other:
            yield other.wire.call


def test_looked_into_and_changed(server, push):
    """keys, jobs and changes are as with our own broker; what bunqueue does not tell is said"""
    held = push("PUSH", queue="q", name="n", data={"user": 42}, uniqueKey="held", dedup={"ttl": 600_000})["id"]
    push("PUSH", queue="q", name="n", data=1, uniqueKey="later", delay=600_000)
    failed = push("PUSH", queue="other", name="n", data=2, maxAttempts=1)["id"]
    taken = push("PULL", queue="other")
    same(push("FAIL", id=failed, token=taken.get("token"), error="no")["ok"], True)

    until("the server knows it", lambda: server.ask("jobs", "--state", "failed")[0])
    keys, note = server.ask("keys")
    same([(key["key"], key["verdict"]) for key in sorted(keys, key=lambda key: key["key"])], [("held", "rightful"), ("later", "rightful")])
    contains(note, "does not report when a key's TTL is extended")
    assert "TTL" not in server.ask("jobs")[1]
    contains(server.ask("adds", code=1)[1], "bunqueue has no add log")
    same([job["id"] for job in server.ask("jobs", "--state", "failed")[0]], [failed])
    same(server.ask("jobs", "--queue", "q", "--id", held)[0][0]["data"], {"user": 42})

    same(server.ask("replay", "--queue", "q", "--yes", held, code=3)[0][0]["decision"], "existing.key")
    server.ask("release", "--queue", "q", "--yes", "held")
    same([key["key"] for key in server.ask("keys", "--queue", "q")[0]], ["later"])
    same(server.ask("replay", "--queue", "q", "--yes", held)[0][0]["decision"], "created")
    server.ask("retry", "--queue", "other", "--yes", failed)
    until("it waits again", lambda: push("GetState", id=failed)["state"] == "waiting")


def test_the_ui_knows_which_ttls_are_only_a_minimum(server, broker):
    is_extended = {"exact": False, "extended": True}
    for key, extend in is_extended.items():
        server.wire.call("PUSH", queue="q", data={}, uniqueKey=key, dedup={"ttl": 600_000, "extend": extend})
    ui = Ui(broker, server.url.replace("//", f"//{quote(TOKEN)}@"))
    keys = until("both keys are listed", lambda: ui.poll() and len(rows := ui.ask("keys", limit=10)["rows"]) == 2 and rows)
    jobs = [row["key"] for row in ui.ask("jobs", limit=10)["rows"]]
    histories = [{"key": key, **ui.ask("keyHistory", queue="q", key=key, jobId=False)} for key in is_extended]
    for rows in (keys, jobs, histories):
        same({row["key"]: row.get("ttlIsMinimum", False) for row in rows}, is_extended)


def test_adds_as_they_come(server, push):
    """adds are told while somebody listens: the job that was made or returned, with its key"""
    with Follower(server.url, "--queue", "heard", AUTH_TOKENS=TOKEN) as follower:
        told = follower.rows
        # Before it listens nothing is told.
        until("it listens", lambda: push("PUSH", queue="heard", name="first", data={"n": 1})["ok"] and told)
        # Only the first adds of a page get their key and payload, so the adds above must not share a page with those below.
        last = push("PUSH", queue="heard", name="last", data={"n": 1})["id"]
        until("the earlier adds are printed", lambda: any(row["job"] == last for row in told))
        push("PUSH", queue="heard", name="held", data={"n": 2}, uniqueKey="key-2")
        push("PUSH", queue="heard", name="again", data={"n": 3}, uniqueKey="key-2")
        found = until("both are told", lambda: len(rows := [row for row in list(told) if row["key"] == "key-2"]) == 2 and rows)
        same([(row["decision"], row["name"], row["data"]) for row in found], [("created", "held", {"n": 2}), ("existing.key", None, None)])
        same(found[0]["job"], found[1]["job"])


def test_history(server, push, broker):
    """the window counts the jobs that have ended there, and groups their errors"""
    for end in ("ACK", "FAIL", "FAIL"):
        id_ = push("PUSH", queue="past", name="n", data={}, maxAttempts=1)["id"]
        push(end, id=id_, token=push("PULL", queue="past").get("token"), error=f"no {id_}")
    until("the server knows the queue", lambda: "past" in server.wire.call("ListQueues")["queues"])
    until("the server knows them", lambda: len(server.ask("jobs", "--queue", "past", "--state", "failed")[0]) == 2)
    at = broker.rpc({"type": "openPlace", "address": server.url, "password": TOKEN})["address"]

    def ended():
        broker.rpc({"type": "look", "at": at})
        total = broker.rpc({"type": "history", "at": at, "queue": "past", "period": "hour"})["total"]
        return total["completed"], total["failed"]

    until("they are counted", lambda: ended() == (1, 2))
    errors = broker.rpc({"type": "hotspots", "at": at, "queue": "past", "from": 0, "to": 2**50})["errors"]
    same([(error["parts"], error["jobs"]) for error in errors], [(["no ", ""], 2)])


def test_too_many_to_follow(server, push):
    """following more queues than the limit says which are left out"""
    for number in range(51):
        push("PUSH", queue=f"many-{number:02}", name="n", data={})
    until("the server knows them", lambda: sum(queue.startswith("many-") for queue in server.wire.call("ListQueues")["queues"]) == 51)
    with Follower(server.url, AUTH_TOKENS=TOKEN) as follower:
        note = follower.wait_for_message("incomplete")
    contains(note, "Skipped queue many-", "only 50 queues are followed")


def test_address_of_the_database(postgres, broker, tmp_path):
    """commands and the Connections dialog recognize PostgreSQL, and do not advise TLS"""
    bare = f"127.0.0.1:{urlsplit(postgres.url).port}"
    for address, exit_code in ((postgres.url, 2), (bare, 1), (f"redis://{bare}", 1)):
        code, _, error = onceoverd("check", address)
        same(code, exit_code)
        result = broker.rpc({"type": "testConnection", "draft": draft(address)})
        for message in (error, str(result)):
            contains(message, "on PostgreSQL are not supported", "bunqueue://")
            assert "rediss://" not in message
    contains(onceoverd(bare, XDG_DATA_HOME=str(tmp_path))[2], "is a PostgreSQL server")
