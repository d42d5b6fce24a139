"""Fixtures of the maintenance tests."""
import signal

import pytest

from attach.bunqueue_servers import Server


@pytest.fixture(autouse=True)
def interruptible_commands():
    """A background job ignores SIGINT, and so would the commands that it starts. A handler is not inherited."""
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)
    yield
    signal.signal(signal.SIGINT, previous)


@pytest.fixture
def server():
    with Server() as bunqueue:
        yield bunqueue
