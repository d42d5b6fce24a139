import contextlib
import functools

import pytest


@pytest.fixture(scope="module")
def running():
    """Returns a function that takes a driver's class and arguments. Each server starts on first use, and stops after the module."""
    with contextlib.ExitStack() as stack:
        yield functools.cache(lambda driver, *args: driver(stack, *args))
