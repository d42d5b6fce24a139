"""Assertions that all tests share, and the timeout of every wait."""
import os
import time

# Longer than anything takes on a slow and busy machine, so only a hang reaches it.
PATIENCE_S = float(os.environ.get("WAIT_TIMEOUT_S", 120))


def same(got, wanted):
    __tracebackhide__ = True
    assert got == wanted, f"got {got!r}, wanted {wanted!r}"


def contains(text, *parts):
    """Asserts that the text contains each part, ignoring case."""
    __tracebackhide__ = True
    for part in parts:
        assert part.lower() in text.lower(), f"{part!r} is not in {text!r}"


def until(what, condition, seconds=PATIENCE_S):
    """Waits for a condition to hold and returns its value."""
    __tracebackhide__ = True
    end, pause = time.monotonic() + seconds, 0.005
    while True:
        value = condition()
        if value:
            return value
        assert time.monotonic() < end, f"{what}: did not happen in {seconds} s"
        time.sleep(pause)
        # Checking a condition costs CPU time that the tests running in parallel need.
        pause = min(pause * 1.25, 0.05)
