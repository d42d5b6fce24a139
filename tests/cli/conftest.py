"""Servers for the command-line tests, each with a driver that adds jobs to it."""
import contextlib

import pytest

from conformance.drivers import BullMq, Onceover


@pytest.fixture
def stack():
    with contextlib.ExitStack() as servers:
        yield servers


@pytest.fixture
def onceover_server(stack):
    """A broker that requires a token."""
    return Onceover(stack)


@pytest.fixture
def bullmq_server(stack):
    """A Redis server that requires a password."""
    return BullMq(stack, "bullmq5")
