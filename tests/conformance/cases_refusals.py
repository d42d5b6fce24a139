"""Cases for what a job allows, for exact replays, and for changes whose response is lost."""
import json
import subprocess

import msgpack

from conformance.drivers import HOUR, BullMq, Bunqueue
from conformance.session import case, needs
from kit.assertions import PATIENCE_S, contains, same
from kit.broker import BARE_ENV

ACTIONS = ("retry", "promote", "remove", "replay")
# The requests that carry a retry or an add, on any server.
WRITES = (b"\r\nEVAL\r\n", b"RetryDlq", b"\xa4PUSH", b"/commands/PUSH")


def stderr(t, name, *args):
    return subprocess.run(t.command(name, *args), input="", env=BARE_ENV, capture_output=True, text=True, timeout=PATIENCE_S).stderr


def check_table(t, mcp, table):
    """`table` maps each job to the actions that it allows. Every other action must be refused everywhere, with the same reason."""
    for job, allowed in table.items():
        state = t.server.state(t.queue, job)
        statuses = {can["action"]: can for can in t.rpc("job", id=t.id(job))["can"]}
        same((job, {action for action in ACTIONS if statuses[action]["allowed"]}), (job, set(allowed.split())))
        for action in (action for action in ACTIONS if action not in allowed):
            reason = statuses[action]["reason"]
            t.refusal(f"{action}Job", id=t.id(job))
            is_done, text = mcp.call("replay_add" if action == "replay" else f"{action}_job", queue=t.queue, id=job)
            same(is_done, False)
            contains(text, reason)
            # The command line selects jobs by state, so it has its own words for a wrong state.
            if not reason.endswith(("can be retried.", "can be promoted.")):
                contains(stderr(t, action, job, "--yes"), reason)
        same(t.server.state(t.queue, job), state)


@case
@needs("flows")
def refusals(t):
    """the UI, the command line and MCP refuse the same actions for the same reasons, and the UI disables them"""
    is_bullmq = isinstance(t.server, BullMq)
    active = t.server.add_in_state(t.queue, "active")
    parent, child = t.server.add_flow(t.queue)
    t.server.fail(t.queue, t.server.take(t.queue))
    table = {active: "replay", child: "retry", parent: "" if is_bullmq else "remove"}
    if is_bullmq:
        t.server.add_schedule(t.queue, "nightly", "0 3 * * *")
        table[t.cli("jobs", "--state", "delayed")[0]["id"]] = ""
    else:
        dependency = t.server.add_in_state(t.queue, "delayed")
        table |= {dependency: "promote replay", t.server.add(t.queue, dependsOn=[dependency]): "remove"}
    t.connect(allow_changes=True)
    with t.mcp("--allow-changes") as mcp:
        check_table(t, mcp, table)
    t.change("retryJob", id=t.id(child))
    t.server.complete(t.queue, t.server.take(t.queue))
    same(t.server.state(t.queue, parent), "waiting")


@case
@needs("retryCompleted")
def retry_completed(t):
    """a completed job is retried only when it is selected explicitly"""
    jobs = cli, ui, _ = [t.server.add_in_state(t.queue, "completed") for _ in range(3)]
    t.connect(allow_changes=True)
    t.cli("retry", cli, "--yes", code=3)
    t.refusal("bulkJobs", action="retry", jobs={"by": "matching", "queue": t.queue, "state": None, "filter": "", "exactly": None})
    t.cli("retry", cli, "--state", "completed", "--yes")
    t.change("retryJob", id=t.id(ui))
    same([t.server.state(t.queue, job) for job in jobs], ["waiting", "waiting", "completed"])


@case
@needs("replace")
def replay_is_exact(t):
    """a replay sends the same payload and options, including the delay of a debounced job"""
    data = {"z": 1, "a": "2001-09-09T01:46:40.000Z"}
    if not isinstance(t.server, BullMq):
        data |= {"date": msgpack.Timestamp(10**9), "bytes": b"\x00\xff", **({} if isinstance(t.server, Bunqueue) else {"long": 2**60 + 1})}
    job = t.server.add(t.queue, data=data, key="user", replace=True, delay=HOUR, backoff={"type": "fixed", "delay": 5000}, keepLogs=7)
    before = t.server.stored_add(t.queue, job)
    (row,) = t.cli("replay", job, "--yes")
    same((row["decision"], t.server.state(t.queue, job), t.server.state(t.queue, row["job"])), ("replaced", None, "delayed"))
    # The options of a logged BullMQ add are in the client's order, and those of its job in Lua's.
    same(*[stored | {"opts": json.loads(stored.get("opts", "{}"))} for stored in (t.server.stored_add(t.queue, row["job"]), before)])


@case
def replay_after_retry(t):
    """a delayed job that was retried is replayed with its delay, or not at all"""
    job = t.server.add_in_state(t.queue, "delayed")
    t.server.promote(t.queue, job)
    t.server.fail(t.queue, t.server.take(t.queue))
    t.cli("retry", job, "--yes")
    if not isinstance(t.server, Bunqueue):
        same(t.server.state(t.queue, t.cli("replay", job, "--yes")[0]["job"]), "delayed")
    else:
        contains(stderr(t, "replay", job, "--yes"), "overwritten the job's original delay")
        same(len(t.cli("jobs")), 1)


@case
def lost_response(t):
    """a change whose response is lost counts the jobs before it, and may have been applied"""
    jobs = [t.server.add_in_state(t.queue, "failed") for _ in range(4)]

    def cut_third_write(chunk):
        if any(write in chunk for write in WRITES) and [t.server.state(t.queue, job) for job in jobs].count("waiting") >= 2:
            with t.proxy.outage():
                pass

    t.proxy.on_request = cut_third_write
    rows = t.cli("retry", "--all", "--yes", code=1)
    same([row["retried"] for row in rows], [True, True, None])
    same([t.server.state(t.queue, job) for job in jobs if job not in [row["id"] for row in rows]], ["failed"])
    for command in (("replay", jobs[0]), ("add", "--data", "{}")):
        contains(stderr(t, *command, "--yes"), "may have been applied")
