import pytest

HOUR = 3_600_000


def on(*places):
    """Runs a test with each of these values of the `place` fixture."""
    return pytest.mark.parametrize("place", places, indirect=True)


BULLMQ = on("local bullmq5", "local bullmq6", "redis bullmq5", "redis bullmq6")
ALL = on("local bullmq5", "local bullmq6", "local bull4", "redis bullmq5", "redis bullmq6", "redis bull4")
