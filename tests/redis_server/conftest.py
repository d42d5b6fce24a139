"""Fixtures for the tests of `onceoverd --redis-port`."""
import pytest

from redis_server.client import RedisBroker


@pytest.fixture
def server():
    with RedisBroker() as started:
        yield started
        started.assert_did_not_exit()
        assert "panicked" not in "".join(started.output)
