"""The retry of a BullMQ child warns if any sibling can start the parent early."""
import pytest

from conformance.test_consequences import BULLMQ, ask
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
