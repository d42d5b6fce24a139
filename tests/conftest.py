"""Fixtures that all folders share. A test gets its own broker, Redis server and page, so tests can run in any order."""
import fcntl
import os
import re
import subprocess
from contextlib import contextmanager
from pathlib import Path

import pytest

from attach.servers import Program, Redis
from kit.broker import BARE_ENV, ROOT, TARGET, Broker
from kit.client_source import BUILD_FOLDER
from stages import select, stage_of
from suite.builds import build_commands
from suite.order import read_slow_tests, slowest_first

pytest_plugins = ["suite.recording"]

# With this variable, Node parses all CA certificates at every start, which takes three times as long as the start itself.
NODE_CERTIFICATES = os.environ.pop("NODE_EXTRA_CA_CERTS", None)
# Node, including the copy that Playwright starts, keeps compiled scripts here.
os.environ["NODE_COMPILE_CACHE"] = os.path.join(TARGET, "node-cache")
os.environ.update(BARE_ENV)
FAILED = pytest.StashKey[bool]()
DELAY_SEED = os.environ.get("DELAY_SEED")


def pytest_itemcollected(item):
    if "chromium" in item.fixturenames:
        item.add_marker("browser")


def pytest_addoption(parser):
    parser.addoption("--stages", help="run only the tests of these stages, separated by commas")
    parser.addoption("--no-build", action="store_true", help="do not build the executables first")


def stage_name(item):
    return stage_of(item.nodeid.removeprefix("tests/"))


# The order depends on the number of tests, so this runs after -k and -m have selected them.
@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    if names := config.getoption("stages"):
        items[:] = [item for item in items if stage_name(item) in names.split(",")]
    if hasattr(config, "workerinput"):
        by_id = {item.nodeid: item for item in items}
        items[:] = [by_id[test] for test in slowest_first(list(by_id), read_slow_tests(), config.workerinput["workercount"])]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    report = yield
    item.stash[FAILED] = item.stash.get(FAILED, False) or report.failed
    return report


@contextmanager
def build_lock():
    """Lets one pytest worker build at a time."""
    os.makedirs(TARGET, exist_ok=True)
    with open(os.path.join(TARGET, "pytest-build.lock"), "w") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


@pytest.fixture(scope="session", autouse=True)
def current_build(request):
    """Builds the programs of the selected tests from the current source."""
    if request.config.getoption("no_build"):
        return
    # A test that has no stage yet gets the same programs as `make run`.
    stages = select({stage_name(item) or "build" for item in request.session.items})
    for command in build_commands(stages):
        with build_lock():
            done = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        if done.returncode != 0:
            pytest.exit(f"The build failed:\n{done.stdout}")


@pytest.fixture(scope="session")
def rust_client():
    """Builds the test programs that use the official Rust client."""
    command = ["cargo", "build", "--quiet", "--locked", "--manifest-path", "tests/sdk/rust/Cargo.toml", "--target-dir", BUILD_FOLDER]
    subprocess.run(command, cwd=ROOT, check=True)


@pytest.fixture(autouse=True)
def own_activity_log(tmp_path_factory, monkeypatch):
    monkeypatch.setenv("ONCEOVER_ACTIVITY_LOG", str(tmp_path_factory.mktemp("activity") / "commands.jsonl"))
    monkeypatch.setenv("ONCEOVER_SAVED_JOBS", str(tmp_path_factory.mktemp("saved") / "saved-jobs.db"))


@pytest.fixture
def npm_registry(monkeypatch):
    """Restores the certificates that npm may need to reach its registry."""
    if NODE_CERTIFICATES:
        monkeypatch.setenv("NODE_EXTRA_CA_CERTS", NODE_CERTIFICATES)


@pytest.fixture
def broker_options():
    """The arguments of `Broker`. Override this fixture in a file, or parametrize it on a test."""
    return {}


@pytest.fixture
def broker(broker_options):
    with Broker(**broker_options) as started:
        yield started
        started.assert_did_not_exit()


@pytest.fixture
def redis():
    with Redis() as server:
        yield server


@pytest.fixture
def bullmq(redis):
    """A Node program that calls BullMQ on `redis`."""
    program = Program(redis)
    yield program
    program.end()


@pytest.fixture(scope="session")
def chromium():
    # Playwright is imported on demand, here and below, because most tests do not need it.
    from playwright.sync_api import sync_playwright

    from kit.scenes import CHROMIUM, FLAGS

    with sync_playwright() as playwright:
        launched = playwright.chromium.launch(executable_path=CHROMIUM, args=FLAGS)
        yield launched
        launched.close()


@pytest.fixture
def browser(chromium, request):
    """Fails the test if a page threw an exception. A failed test leaves screenshots in target/browser."""
    from kit.page import Browser

    own = Browser(chromium, DELAY_SEED and f"{DELAY_SEED} {request.node.name}")
    yield own
    try:
        if request.node.stash.get(FAILED, False):
            for number, page in enumerate(own.pages()):
                page.screenshot(path=Path(TARGET, "browser", re.sub(r"\W+", "-", request.node.nodeid) + f"-{number}.png"))
    finally:
        own.close()
    assert own.exceptions == []


@pytest.fixture
def page(broker, browser):
    """The web UI of `broker`. Fails the test if the page logged an error or sent a request to another host."""
    from kit.page import Page

    opened = Page(browser, broker)
    yield opened
    opened.wire.close()
    assert opened.errors == []


@pytest.fixture
def stage(broker, browser):
    """The web UI of `broker`, for the scenes of `kit.scenes`."""
    from kit.scenes import SIZES, THEMES, Stage

    return Stage(browser, broker, SIZES[0], THEMES[0])
