"""Runs the conformance cases on BullMQ queues that Onceover's own Redis port stores."""
from types import SimpleNamespace

import pytest

from attach.servers import Program
from conformance.drivers import TOKEN, BullMq
from conformance.test_conformance import Server, combinations, run_case
from kit.assertions import same
from redis_server.client import RedisBroker, TextClient


class BullMqOnOnceover(BullMq):
    unsupported = frozenset({"liveCapture"})

    def __init__(self, stack, package):
        self.broker = stack.enter_context(RedisBroker(env={"AUTH_TOKENS": TOKEN}))
        self.package, self.redis = package, stack.enter_context(TextClient(self.broker, TOKEN))
        self.port = self.redis.port
        self.program = stack.enter_context(Program(SimpleNamespace(url=self.address())))

    def clear(self):
        """Also clears the notice of the flush, which the next case would see."""
        super().clear()
        assert self.broker.rpc({"type": "clearLog"})["ok"]

    def discard_add_history(self, queue):
        """Trimming the events does not affect the add log."""
        super().discard_add_history(queue)
        return False

    def verify(self):
        same(self.redis.unsupported_commands(), "")


@pytest.mark.parametrize(("server", "case"), combinations([Server("bullmq6-onceover", BullMqOnOnceover, ("bullmq6",))]))
def test_case(server, case, running, broker):
    run_case(server, case, running, broker)
