"""Cases for the read-only guard, authentication and outages."""
import json

from conformance.drivers import HOUR
from conformance.session import case
from kit.assertions import same


@case
def describes_itself(t):
    """a connection has a title and the server's time, and never shows the password"""
    t.connect()
    overview = t.rpc("overview")
    assert str(t.proxy.port) in overview["place"]["title"], overview["place"]["title"]
    assert abs(overview["now"] - t.host.now()) < HOUR, overview["now"]
    same(overview["place"]["trouble"], None)
    shown = json.dumps(overview) + "".join(t.host.output)
    assert t.server.secret not in shown and t.address not in shown, "the password is shown"


@case
def read_only(t):
    """nothing changes until changes are allowed, or after that is revoked"""
    failed = t.server.add_in_state(t.queue, "failed")
    delayed = t.server.add_in_state(t.queue, "delayed", key="order")
    t.connect()
    for _ in ("initially", "after revoking"):
        same(t.status()["mayChange"], False)
        same(t.refusal("releaseKey", **t.key_ref("order")), "lookingOnly")
        for kind, job in (("retryJob", failed), ("promoteJob", delayed), ("removeJob", delayed)):
            same(t.refusal(kind, id=t.id(job)), "lookingOnly")
        same(t.refusal("sendAdd", **t.draft(failed)), "lookingOnly")
        t.change("allowChanges", allowed=True)
        t.change("allowChanges", allowed=False)
    for command, target in (("release", "order"), ("retry", failed), ("promote", delayed), ("remove", delayed), ("replay", failed)):
        # The prompt gets no answer.
        t.cli(command, target, code=1)
    with t.mcp() as mcp:
        same([name for name, tool in mcp.tools().items() if not tool["annotations"].get("readOnlyHint")], [])
        same(mcp.call("remove_job", queue=t.queue, id=delayed)[0], False)
    same([t.server.state(t.queue, job) for job in (failed, delayed)], ["failed", "delayed"])
    same((t.server.owner(t.queue, "order"), len(t.cli("jobs"))), (delayed, 2))


@case
def wrong_password(t):
    """a wrong password is an error, and the right one works afterward"""
    t.server.add(t.queue)
    wrong = t.server.address(port=t.proxy.port, secret="wrong")
    t.refusal("openPlace", address=wrong)
    same(t.cli("jobs", code=1, address=wrong), [])
    t.connect()
    same(len(t.rows("jobs")), 1)


@case
def password_error_code(t):
    """a wrong password has its own error code, so that the UI can ask for the password"""
    same(t.refusal("openPlace", address=t.server.address(port=t.proxy.port, secret="wrong")), "password")


@case
def unreachable(t):
    """connecting to an unreachable server is an error, not an empty list"""
    with t.proxy.outage():
        same(t.refusal("openPlace", address=t.address), "away")
        same(t.cli("keys", code=1), [])
        with t.mcp() as mcp:
            assert not mcp.is_ready or not mcp.call("list_queues")[0]


@case
def recovery(t):
    """an outage is reported and keeps the last known keys, and the connection recovers by itself"""
    first = t.server.add(t.queue, key="before")
    t.connect(allow_changes=True)
    seen = t.key_ref("before")
    with t.mcp() as mcp:
        with t.proxy.outage():
            same(t.wait("the outage is reported", lambda: t.status()["trouble"])["away"], True)
            same([row["key"] for row in t.rows("keys")], ["before"])
            same(t.refusal("job", id=t.id(first)), "away")
            t.refusal("releaseKey", **seen)
            same(mcp.call("list_jobs", queue=t.queue)[0], False)
            t.server.add(t.queue, key="during")
        t.wait("the connection recovers", lambda: t.status()["trouble"] is None)
        t.wait("the new key is listed", lambda: sorted(row["key"] for row in t.rows("keys")) == ["before", "during"])
        t.wait("MCP recovers", lambda: mcp.call("list_jobs", queue=t.queue)[0])
    same(t.server.owner(t.queue, "before"), first)
