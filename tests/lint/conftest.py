import pytest


@pytest.fixture(scope="session", autouse=True)
def current_build():
    """Turns off the build, because these tests run no executable of ours."""
