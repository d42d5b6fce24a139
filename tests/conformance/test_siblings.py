"""The retry of a BullMQ child warns if any sibling can start the parent early, or if the parent will fail anyway."""
import pytest

from conformance.test_consequences import BULLMQ, ask
from conformance.test_saved_jobs import in_queue, run
from kit.assertions import contains

DEPENDENCIES = "bull:parents:parent:dependencies"


def preview(t):
    prompt = ask(t, "retry", "child")
    prompt.finish()
    assert prompt.is_open, prompt.preview
    return prompt.preview


@pytest.mark.parametrize("server", BULLMQ[1:])
def test_large_flow(t):
    def add_flow(**tree):
        t.server.program.ask("flow", t.server.package, "bull", "q", tree=tree)

    child = {"name": "child", "queueName": "q", "opts": {"jobId": "child", "ignoreDependencyOnFailure": True}}
    add_flow(name="parent", queueName="parents", opts={"jobId": "parent"}, children=[child, *[{"name": "n", "queueName": "siblings"}] * 300])
    t.server.fail("q", t.server.take("q"))
    assert "the parent fails" not in preview(t)

    # The sibling that a scan returns last is added again with the option.
    last = t.server.redis("SSCAN", DEPENDENCIES, 0, "COUNT", 1_000)[1][-1]
    t.server.redis("DEL", last)
    parent = {"id": "parent", "queue": "bull:parents"}
    t.server.add("siblings", jobId=last.removeprefix("bull:siblings:"), parent=parent, continueParentOnFailure=True)
    contains(preview(t), "can start without it")

    t.server.redis("SREM", DEPENDENCIES, last)
    t.server.redis("SADD", DEPENDENCIES, *(f"bull:siblings:{number}" for number in range(12_000)))
    contains(preview(t), "Cannot check all of the job's siblings")


@pytest.mark.parametrize("server", BULLMQ)
def test_a_parent_that_is_marked_to_fail(t):
    child = {"name": "child", "queueName": "q", "opts": {"jobId": "child", "failParentOnFailure": True}}
    parent = {"name": "parent", "queueName": "parents", "opts": {"jobId": "parent"}, "children": [child]}
    t.server.program.ask("flow", t.server.package, "bull", "q", tree=parent)
    t.server.fail("q", t.server.take("q"))
    contains(preview(t), "already marked to fail")
    run(*in_queue(t, "retry", "--all", "--yes"))
    t.server.complete("q", t.server.take("q"))
    # A worker fails a job that has this field, without running it.
    assert t.server.redis("HEXISTS", "bull:parents:parent", "defa") == 1


@pytest.mark.parametrize("server", BULLMQ[1:])
def test_a_parent_that_was_retried_first(t):
    child = {"name": "child", "queueName": "q", "opts": {"jobId": "child", "failParentOnFailure": True}}
    parent = {"name": "parent", "queueName": "parents", "opts": {"jobId": "parent"}, "children": [child]}
    t.server.program.ask("flow", t.server.package, "bull", "q", tree=parent)
    t.server.fail("q", t.server.take("q"))
    t.server.fail("parents", t.server.take("parents"))
    run("retry", t.address, "--queue", "parents", "parent", "--yes")
    contains(preview(t), "no longer waits for it")
