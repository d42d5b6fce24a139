import pytest

from tooling.machine import Machine


@pytest.fixture(scope="session", autouse=True)
def current_build():
    """Turns off the build, because these tests run no executable of ours."""


@pytest.fixture
def machine(tmp_path):
    return Machine(tmp_path)
