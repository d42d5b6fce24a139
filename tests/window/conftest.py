import pytest

from window.webdriver import Display


@pytest.fixture
def display():
    with Display() as started:
        yield started


@pytest.fixture
def data(tmp_path):
    """An empty data folder."""
    return str(tmp_path)
