import contextlib
import functools

import pytest

from conformance.session import Session
from kit.proxy import Proxy


@pytest.fixture(scope="module")
def running():
    """Returns a function that takes a driver's class and arguments. Each server starts on first use, and stops after the module."""
    with contextlib.ExitStack() as stack:
        yield functools.cache(lambda driver, *args: driver(stack, *args))


@pytest.fixture
def t(server, running, broker):
    """A session on the queue `q`. The test's `server` parameter has a driver's class and arguments."""
    driver = running(*server)
    driver.clear()
    with Proxy(driver.port) as proxy:
        yield Session(broker, driver, proxy, "q")


@pytest.fixture
def shared_files(broker, own_activity_log, monkeypatch):
    """Lets commands share the UI's files."""
    for name, value in broker.activity_env.items():
        monkeypatch.setenv(name, value)
