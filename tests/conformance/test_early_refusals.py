"""What a server would refuse is refused before the confirmation."""
from pathlib import Path

import pytest

from attach.servers import documented_rules
from conformance.drivers import OnceoverLink
from conformance.test_consequences import BULL, BULLMQ, BUNQUEUE, MATCHING, ONCEOVER, ask
from kit.assertions import contains, same


def assert_refused(t, command, reason):
    prompt = ask(t, *command)
    same((command, prompt.is_open, prompt.finish()[0]), (command, False, 1))
    contains(prompt.preview, reason)


def assert_all_refused(t, reason, restrict=lambda: None):
    failed = t.server.add_in_state("q", "failed")
    delayed = t.server.add_in_state("q", "delayed", key="k")
    restrict()
    for command in (("retry", failed), ("promote", "--all"), ("remove", delayed), ("clean", "--state=failed"), ("release", "k"),
                    ("pause",), ("add", "--data={}"), ("replay", failed)):
        assert_refused(t, command, reason)
    t.connect()
    t.refusal("jobsPreview", action="retry", jobs=MATCHING | {"state": "failed"})
    contains(t.rpc("releasePreview", queue="q", key="k")["reason"], reason)
    t.refusal("keysPreview", keys={"by": "refs", "keys": [t.key_ref("k")]})


@pytest.mark.parametrize(("server", "rules"), [
    (*BULLMQ[0].values, []), (*BULLMQ[0].values, ["-eval_ro"]), (*BULLMQ[0].values, ["+@all"]), (*BULL.values, ["~*", "+eval"]),
], ids=["documented", "no-scripts", "read-only-keys", "no-writes"])
def test_redis_reader(t, rules):
    t.server.redis("ACL", "SETUSER", "reader", *documented_rules("read"), *rules, ">secret")
    t.address = f"redis://reader:secret@127.0.0.1:{t.server.port}"
    assert_all_refused(t, "This Redis user")


@pytest.mark.parametrize("server", BULLMQ[:1])
def test_too_few_replicas(t):
    try:
        assert_all_refused(t, "too few replicas", lambda: t.server.redis("CONFIG", "SET", "min-replicas-to-write", 1))
    finally:
        t.server.redis("CONFIG", "SET", "min-replicas-to-write", 0)


@pytest.mark.parametrize("server", [(OnceoverLink,)])
def test_read_only_link(t):
    [file] = Path(t.server.broker.data).glob("*look-token")
    t.address = t.server.address(secret=file.read_text().strip())
    assert_all_refused(t, "This link is read-only")


@pytest.mark.parametrize("server", [BUNQUEUE, ONCEOVER])
def test_limits_of_an_add(t):
    """the preview agrees with the server on both sides of each limit"""
    year = 365 * 86_400_000
    cases = [("q", f"--delay={delay}ms", {"delay": float(delay)}) for delay in (year, year + 1)]
    cases += [("q", f"--name={name}", {"name": name}) for name in ("é" * 256, "n" * 257, "😀" * 129)]
    cases += [(queue, "--name=n", {}) for queue in ("a b", "x" * 256, "y" * 257)]
    for t.queue, flag, fields in cases:
        is_accepted = t.server.wire.call("PUSH", queue=t.queue, data={}, **fields)["ok"]
        prompt = ask(t, "add", "--data={}", flag)
        prompt.finish()
        assert prompt.is_open == is_accepted, prompt.preview


@pytest.mark.parametrize("server", [ONCEOVER])
def test_full_group(t):
    job = t.server.add("q", groupId="g", groupMaxSize=1)
    assert_refused(t, ("replay", job), "maximum size")
    t.server.take("q")
    t.cli("replay", job, "--yes")
