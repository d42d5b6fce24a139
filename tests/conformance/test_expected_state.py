"""A printed command or suggested MCP call applies only to the state that was seen, and MCP can preview each change."""
import json
import re
import shlex

import pytest

from conformance.drivers import HOUR, BullMq, Onceover
from conformance.test_consequences import add_deferred
from kit.assertions import contains, same

pytestmark = pytest.mark.parametrize("server", [(BullMq, "bullmq6"), (Onceover,)], ids=["bullmq6", "onceover"])


@pytest.fixture
def mcp(t):
    with t.mcp("--allow-changes") as client:
        yield client


def suggested(text, tool):
    return json.loads(re.search(rf"^  {tool} (.+)$", text, re.MULTILINE)[1])


def plan_of(text):
    return re.search(r'"plan": "(\w+)"', text)[1]


@pytest.mark.parametrize(("tool", "options"), [("remove_job", {"jobId": "invoice-7"}), ("release_key", {"key": "invoice-7", "ttl": HOUR})])
def test_a_fix_is_bound_to_its_state(t, mcp, tool, options):
    # On Onceover, a failed job no longer holds its ID.
    state, change = ("failed", "retry") if isinstance(t.server, BullMq) else ("delayed", "promote")
    job = t.server.add_in_state("q", state, **options)
    _, name, *arguments = shlex.split(t.cli("why", "invoice-7")[0]["fixes"][0]["command"])
    call = suggested(mcp.call("explain_key", queue="q", key="invoice-7")[1], tool)
    t.cli(change, job, "--yes")
    t.cli(name, *arguments[arguments.index("--queue") + 2:], "--yes", code=3)
    is_ok, text = mcp.call(tool, **call)
    contains(text, "Nothing was changed", "waiting", f"not {state}")
    same((is_ok, t.server.state("q", job), t.cli("why", "invoice-7")[0]["blocked"]), (False, "waiting", True))
    same(mcp.call(tool, **suggested(mcp.call("explain_key", queue="q", key="invoice-7")[1], tool))[0], True)
    same(t.cli("why", "invoice-7")[0]["blocked"], False)


def test_every_change_has_a_preview(t, mcp):
    failed, delayed = t.server.add_in_state("q", "failed"), t.server.add_in_state("q", "delayed", key="k")
    calls = {"release_key": {"key": "k", "owner": delayed}, "replay_add": {"id": failed}, "retry_job": {"id": failed},
             "promote_job": {"id": delayed}, "remove_job": {"id": delayed}}
    same(set(calls), {name for name, tool in mcp.tools().items() if tool["annotations"].get("destructiveHint")})

    def stored():
        return t.cli("jobs"), t.server.owner("q", "k")

    plan = "other"
    for tool, call in calls.items():
        before = stored()
        for wrong in ({"plan": plan}, {"state": "active"}, {"state": "faild"}):
            same((tool, mcp.call(tool, queue="q", **call, **wrong)[0]), (tool, False))
        is_ok, text = mcp.call(tool, queue="q", **call, preview="true")
        same((is_ok, stored()), (True, before))
        plan = plan_of(text)
        same((tool, mcp.call(tool, queue="q", **call, plan=plan)[0]), (tool, True))
        assert stored() != before, tool


def test_a_deferred_add_is_deleted_only_once_accepted(t, mcp):
    job = add_deferred(t)
    shown = mcp.call("show_job", queue="q", id=job)[1]
    call = suggested(shown, "remove_job")
    is_ok, refusal = mcp.call("remove_job", **call)
    for text in (shown, refusal):
        contains(text, "deletes a deferred add")
    same((is_ok, t.server.state("q", job)), (False, "delayed"))
    same((mcp.call("remove_job", **call, plan=plan_of(refusal))[0], t.server.state("q", job)), (True, None))


def test_a_replay_deletes_only_the_previewed_job(t, mcp):
    old = t.server.add_in_state("q", "completed", key="k", replace=True)
    first = t.server.add_in_state("q", "delayed", key="k", replace=True)
    preview = mcp.call("replay_add", queue="q", id=old, preview=True)[1]
    contains(preview, f"deletes job `{first}`")
    newer = t.server.add_in_state("q", "delayed", key="k", replace=True)
    same((mcp.call("replay_add", queue="q", id=old, plan=plan_of(preview))[0], t.server.state("q", newer)), (False, "delayed"))
