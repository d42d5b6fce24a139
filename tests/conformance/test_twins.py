"""A retry notices another unfinished job with the same key, whether or not that job owns the key."""
import pytest

from conformance.drivers import HOUR, BullMq, Onceover
from conformance.test_consequences import BULL, BULLMQ, BUNQUEUE, MATCHING, ONCEOVER, ask, local
from conformance.test_redis_port import BullMqOnOnceover
from kit.assertions import contains, same
from kit.prompt import Prompt
from kit.proxy import Relay

PORT = pytest.param((BullMqOnOnceover, "bullmq6"), id="redis-port")
SERVERS = [*BULLMQ, BULL, PORT, ONCEOVER, BUNQUEUE]
KEY = "order-42"
FAILED = MATCHING | {"state": "failed"}


def add_twin(t, state="waiting"):
    twin = t.server.add_in_state("q", state, key=KEY)
    if isinstance(t.server, BullMq):
        t.server.redis("DEL", f"bull:q:de:{KEY}")
    else:
        t.server.release("q", KEY)
    return twin


def add_backlog(t, jobs, name):
    """Adds waiting jobs without keys. On Redis, only their IDs exist."""
    for start in range(0, jobs, 1_000):
        numbers = range(start, min(start + 1_000, jobs))
        if isinstance(t.server, BullMq):
            t.server.redis("LPUSH", "bull:q:wait", *(f"{name}{number}" for number in numbers))
        else:
            assert t.server.wire.call("PUSHB", queue="q", jobs=[{"data": {}} for _ in numbers])["ok"]


def dodging_relay(t, job):
    """Moves a job between `delayed` and `waiting`, so that a list of only one of these states never has it."""
    def dodge(command, forward):
        states = set(command["state"]) & {"delayed", "waiting"} if command["cmd"] == "GetJobs" else None
        if states == {"delayed"}:
            forward({"cmd": "Promote", "id": job})
        elif states == {"waiting"}:
            forward({"cmd": "ChangeDelay", "id": job, "delay": HOUR})
        return forward(command)

    return Relay(t.server.port, dodge)


def windows(t):
    """Returns the UI of a connection, and on Onceover also that of the broker itself."""
    t.connect(allow_changes=True)
    return [t, local(t)] if isinstance(t.server, Onceover) else [t]


@pytest.mark.parametrize("server", SERVERS)
def test_repeating_a_bulk_retry_queues_nothing_more(t):
    jobs = [t.server.add_in_state("q", "failed", key=KEY) for _ in range(2)]
    for _ in range(2):
        t.cli("retry", "--all", "--yes", code=3)
        same(sorted(t.server.state("q", job) for job in jobs), ["failed", "waiting"])


@pytest.mark.parametrize("state", ["waiting", "prioritized", "delayed", "active", "paused"])
@pytest.mark.parametrize("server", SERVERS)
def test_twin_that_does_not_own_the_key(t, state):
    failed, unrelated = [t.server.add_in_state("q", "failed", key=key) for key in (KEY, "order-43")]
    twin = add_twin(t, state)
    if state == "paused":
        t.server.pause("q")
    warning = f"Job `{twin}` has the same key"
    for ui in windows(t):
        preview = ui.rpc("jobsPreview", action="retry", jobs=FAILED)
        same(preview["possible"], 1)
        contains(preview["note"], warning)
    same({row["id"]: row["retried"] for row in t.cli("retry", "--all", "--yes", code=3)}, {failed: False, unrelated: True})
    named = ask(t, "retry", failed)
    contains(named.preview, warning)
    same(named.confirm()[0], 0)


@pytest.mark.parametrize("server", SERVERS)
def test_twin_that_appears_after_the_preview(t):
    failed = t.server.add_in_state("q", "failed", key=KEY)
    plans = [(ui, ui.rpc("jobsPreview", action="retry", jobs=FAILED)["plan"]) for ui in windows(t)]
    prompt = ask(t, "retry", failed)
    warning = f"Job `{add_twin(t)}` has the same key"
    code, _, message = prompt.confirm()
    contains(message, warning)
    for ui, plan in plans:
        contains(ui.rpc("bulkJobs", action="retry", jobs=FAILED, plan=plan)["leftAlone"][0]["reason"], warning)
    same((code, t.server.state("q", failed)), (3, "failed"))
    with t.mcp("--allow-changes") as mcp:
        contains(mcp.call("retry_job", queue="q", id=failed)[1], warning)


@pytest.mark.parametrize("server", [BULLMQ[0], ONCEOVER])
def test_job_that_reuses_the_owners_id_is_no_twin(t):
    failed = t.server.add_in_state("q", "failed", key=KEY)
    t.server.add_in_state("q", "completed", key=KEY, ttl=HOUR, jobId="order-1", removeOnComplete=True)
    t.server.add("q", jobId="order-1")
    prompt = Prompt(*t.command("retry", failed)[1:])
    same(("twice" in prompt.preview, prompt.confirm()[0]), (False, 0))


@pytest.mark.parametrize("server", [ONCEOVER, BUNQUEUE])
def test_retry_that_the_server_would_refuse_is_not_offered(t):
    failed = t.server.add_in_state("q", "failed", key=KEY)
    owner = t.server.add("q", key=KEY)
    prompt = ask(t, "retry", failed)
    contains(prompt.preview, f"Job {owner} now holds the job's key")
    same((prompt.is_open, prompt.finish()[0]), (False, 3))


@pytest.mark.parametrize("server", [BULLMQ[0], PORT, ONCEOVER, BUNQUEUE])
def test_twin_deep_in_a_backlog(t):
    for key in (KEY, "order-43"):
        t.server.add_in_state("q", "failed", key=key)
    add_backlog(t, 2_100, "older")
    twin = add_twin(t)
    add_backlog(t, 600, "newer")
    for ui in windows(t):
        preview = ui.rpc("jobsPreview", action="retry", jobs=FAILED)
        same(preview["possible"], 1)
        contains(preview["note"], f"Job `{twin}` has the same key")


@pytest.mark.parametrize("server", [ONCEOVER, BUNQUEUE])
def test_twin_that_changes_its_state_during_the_search(t):
    failed = t.server.add_in_state("q", "failed", key=KEY)
    twin = add_twin(t, "delayed")
    with dodging_relay(t, twin) as relay:
        t.address = t.server.address(relay.port)
        t.cli("retry", "--all", "--yes", code=3)
    same(t.server.state("q", failed), "failed")


@pytest.mark.parametrize("server", BULLMQ[:1])
def test_search_reads_no_large_values(t):
    failed = t.server.add_in_state("q", "failed", key=KEY)
    t.server.add("q", key="k" * 500_000, data={"text": "x" * 500_000})
    t.server.redis("CONFIG", "RESETSTAT")
    t.cli("retry", failed, "--yes")
    assert int(t.server.redis("INFO", "stats").split("total_net_output_bytes:")[1].split()[0]) < 100_000


@pytest.mark.parametrize("server", BULLMQ[:1])
def test_backlog_that_is_too_long_to_search(t):
    keyed, plain = [t.server.add_in_state("q", "failed", key=key) for key in (KEY, None)]
    add_backlog(t, 202_000, "job")
    prompt = ask(t, "retry", "--all")
    contains(prompt.preview, "will be skipped", "Cannot check whether another unfinished job has the key")
    same((prompt.confirm()[0], [t.server.state("q", job) for job in (keyed, plain)]), (3, ["failed", "waiting"]))


@pytest.mark.parametrize(("denied", "warning"), [("hstrlen", "would run twice"), ("multi", "would run twice"), ("zrange", "Cannot check")])
@pytest.mark.parametrize("server", BULLMQ[:1])
def test_user_without_a_permission(t, denied, warning):
    failed = t.server.add_in_state("q", "failed", key=KEY)
    add_twin(t, "delayed")
    t.server.redis("ACL", "SETUSER", "limited", "reset", "on", ">secret", "~*", "+@all", f"-{denied}")
    t.address = f"redis://limited:secret@127.0.0.1:{t.server.port}"
    prompt = ask(t, "retry", failed)
    contains(prompt.preview, warning)
    same((prompt.confirm()[0], t.server.state("q", failed)), (0, "waiting"))


@pytest.mark.parametrize("server", [ONCEOVER])
def test_a_retry_that_would_end_the_ttl_of_a_completed_job(t):
    failed = t.server.add_in_state("q", "failed", key=KEY)
    completed = t.server.add_in_state("q", "completed", key=KEY, ttl=HOUR)
    warning = f"Job `{completed}` has finished and still holds the key"
    for ui in windows(t):
        preview = ui.rpc("jobsPreview", action="retry", jobs=FAILED)
        same(preview["possible"], 0)
        contains(preview["note"], warning)
    t.cli("retry", "--all", "--yes", code=3)
    same(t.server.owner("q", KEY), completed)
    contains(ask(t, "retry", failed).preview, "ends that TTL")
    t.cli("retry", failed, "--yes")
    same(t.server.owner("q", KEY), failed)
