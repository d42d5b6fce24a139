"""Fixtures for the fault tests."""
import pytest

from kit.clock import Clock


@pytest.fixture
def clock(tmp_path):
    return Clock(tmp_path)
