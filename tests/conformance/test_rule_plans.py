"""Previews name the job that a rule replaces, and count the keys that a change to a rule releases."""
import json

import pytest

from conformance.drivers import HOUR, OnceoverLink
from conformance.test_consequences import ONCEOVER, ask, local
from kit.assertions import contains, same
from kit.prompt import Prompt

pytestmark = pytest.mark.parametrize("server", [ONCEOVER, pytest.param((OnceoverLink,), id="link")])


def set_rule(t, **options):
    assert t.server.wire.call("SetDeduplicationRule", queue="q", **{"same": ["id"], **options})["ok"]


def current_rule(t):
    return t.server.wire.call("GetDeduplicationRule", queue="q")["data"]["rule"]


def hold_keys(t, keys=3):
    """Enforces a rule that holds this many keys, beside one key that a producer set."""
    set_rule(t, ttl=HOUR)
    t.server.add("q", key="own")
    for start in range(0, keys, 1_000):
        t.server.wire.call("PUSHB", queue="q", jobs=[{"data": {"id": n}} for n in range(start, min(start + 1_000, keys))])


def change_rule(t, flags, on_terminal=True):
    return Prompt("rule", t.address, "q", *flags.split(), on_terminal=on_terminal)


@pytest.mark.parametrize(("fields", "value"), [(["id"], 1), (None, "é" * 100), (["id.n"], {"n": 2**60 + 1})], ids=["field", "all", "long"])
def test_add_names_the_replaced_job(t, fields, value):
    set_rule(t, same=fields, replace=True)
    command = ("add", "--name", "ship", "--data", json.dumps({"id": value}))
    early = ask(t, *command)
    owner = t.server.add("q", data={"id": value})
    same((early.confirm()[0], t.server.state("q", owner)), (3, "waiting"))
    prompt = ask(t, *command)
    contains(prompt.preview, "rule has `replace`", f"deletes job `{owner}`")
    contains(prompt.confirm()[1], f"Job `{owner}` was deleted")
    same(t.server.state("q", owner), None)


def test_add_that_the_rule_does_not_match(t):
    set_rule(t, replace=True)
    owner = t.server.add("q", data={"id": 1})
    for name, data, *flags in (("other", '{"id":1}'), ("ship", "{}"), ("ship", '{"id":2}'), ("ship", '{"id":1}', "--key", "own")):
        prompt = ask(t, "add", "--name", name, "--data", data, *flags)
        same(("deletes" in prompt.preview, prompt.confirm()[0], t.server.state("q", owner)), (False, 0, "waiting"))


def test_replay_follows_the_current_rule_and_payload(t):
    before_rule = t.server.add_in_state("q", "failed", data={"id": 1})
    set_rule(t)
    first, second = [t.server.add("q", data={"id": n}) for n in (1, 2)]
    early = ask(t, "replay", first)
    set_rule(t, replace=True)
    same((early.confirm()[0], t.server.state("q", first)), (3, "waiting"))
    for args, deleted in (((before_rule,), first), ((first, "--data", '{"id":2}'), second)):
        prompt = ask(t, "replay", *args)
        contains(prompt.preview, f"deletes job `{deleted}`")
        prompt.finish()
    with t.mcp("--allow-changes") as mcp:
        contains(mcp.call("replay_add", queue="q", id=before_rule, data='{"id":2}')[1], f"`{second}`")


def test_ui_names_the_replaced_job(t):
    set_rule(t, replace=True)
    first, second = [t.server.add("q", data={"id": n}) for n in (1, 2)]
    t.connect(allow_changes=True)
    draft = t.rpc("readAdd", text=json.dumps({"cmd": "PUSH", "queue": "q", "name": "ship", "data": {"id": 2}}))["add"]
    same([ui.rpc("dryRun", **draft)["replaces"] for ui in (t, local(t))], [second, second])
    replay = t.draft(first)
    edited = replay | {"dataText": '{"id":2}'}
    t.refusal("sendAdd", **edited, plan=t.rpc("dryRun", **replay)["plan"])
    preview = t.rpc("dryRun", **edited)
    contains(preview["warning"], f"deletes job `{second}`")
    t.change("sendAdd", **edited, plan=preview["plan"])
    same([t.server.state("q", job) for job in (first, second)], ["waiting", None])


@pytest.mark.parametrize(("flags", "released"), [("--same id --within 1h --dry-run", 3), ("--same id,event", 3), ("--remove", 3), ("--same id", 0)])
def test_rule_change_asks_on_a_terminal(t, flags, released):
    hold_keys(t)
    before, declined = current_rule(t), change_rule(t, flags)
    contains(declined.preview, "Enforced rule", f"releases {released} keys")
    same((declined.finish(b"n\n")[0], current_rule(t), len(t.cli("keys"))), (1, before, 4))
    same((change_rule(t, flags).confirm()[0], len(t.cli("keys"))), (0, 4 - released))


@pytest.mark.parametrize(("flags", "on_terminal"), [("", False), ("--yes", True)])
def test_script_is_not_asked(t, flags, on_terminal):
    hold_keys(t)
    command = change_rule(t, f"--all --dry-run --json {flags}", on_terminal)
    contains(command.preview, "releases 3 keys")
    code, output, _ = command.finish()
    same((command.is_open, code, json.loads(output)), (False, 0, current_rule(t)))


def test_harmless_or_invalid_change_is_not_asked_about(t):
    for flags, code in (("--all --dry-run", 0), ("--same b,a", 0), ("--same a,b", 0), ("--all --extend", 1)):
        command = change_rule(t, flags)
        same((flags, command.is_open, command.finish()[0]), (flags, False, code))


def test_rule_that_changes_after_the_preview_is_kept(t):
    hold_keys(t, 10_050)
    ui, removal = local(t), {"queue": "q", "rule": None, "mark": False}
    prompt, preview = change_rule(t, "--remove"), ui.rpc("rulePreview", **removal)
    for text in (prompt.preview, preview["note"]):
        contains(text, "releases 10,050 keys")
    set_rule(t, ttl=2 * HOUR)
    same((prompt.confirm()[0], ui.refusal("useRule", **removal, plan=preview["plan"]), current_rule(t)["ttl"]), (3, "changed", 2 * HOUR))
    ui.change("useRule", **removal, plan=ui.rpc("rulePreview", **removal)["plan"])
    same(current_rule(t), None)
