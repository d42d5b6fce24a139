"""Tests with the official Rust client: the checks in `src/checks.rs`, the client's conformance driver, and the client's own tests."""
import json
import re
import subprocess
from pathlib import Path

import pytest

from kit.assertions import PATIENCE_S, contains, same
from kit.client_source import BUILD_FOLDER, cargo, client_source
from sdk.rust import conformance
from sdk.rust.suite import SUITES, environment

CHECK_TABLE = (Path(__file__).parent / "src/checks.rs").read_text("utf-8").split("pub const ALL")[1].split("];")[0]
CHECKS = re.findall(r'"(.+)"', CHECK_TABLE)
DRIVER_CHECKS = [check for name, check in vars(conformance).items() if name.startswith("test_")]


@pytest.fixture(scope="session")
def published_programs():
    """Builds the client's conformance driver and tests, and returns their paths by name. Cargo's lock serializes parallel builds."""
    tests = [part for name in SUITES for part in ("--test", name)]
    arguments = ["--message-format", "json-render-diagnostics", "--example", "conformance-driver", *tests]
    messages = map(json.loads, cargo(client_source(), "build", *arguments, stdout=subprocess.PIPE, check=True).stdout.splitlines())
    return {message["target"]["name"]: message["executable"] for message in messages if message.get("executable")}


def run(*command, env=None):
    done = subprocess.run(command, env=env, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=4 * PATIENCE_S)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.usefixtures("rust_client")
@pytest.mark.parametrize("name", CHECKS, ids=lambda name: re.sub(r"\W+", "_", name))
def test_client(broker, name):
    run(Path(BUILD_FOLDER, "debug", "onceover-sdk-smoke"), str(broker.port), name)


@pytest.mark.usefixtures("published_programs")
@pytest.mark.parametrize("check", DRIVER_CHECKS, ids=lambda check: check.__name__.removeprefix("test_"))
def test_driver(broker, check):
    with conformance.Driver(broker.port) as driver:
        check(driver, broker.port)


@pytest.mark.usefixtures("published_programs")
def test_driver_coverage(broker):
    """every operation of the driver is used"""
    conformance.Driver.used.clear()
    with conformance.Driver(broker.port) as driver:
        for check in DRIVER_CHECKS:
            check(driver, broker.port)
    same(conformance.Driver.used, conformance.operations(client_source()))


@pytest.mark.parametrize(("suite", "name"), [(suite, name) for suite, names in SUITES.items() for name in names])
def test_published(published_programs, tmp_path, suite, name):
    contains(run(published_programs[suite], "--exact", name, env=environment(tmp_path)), "ok. 1 passed")


def test_all_published_tests_are_listed(published_programs):
    same({suite: re.findall(r"^(\S+): test$", run(published_programs[suite], "--list"), re.MULTILINE) for suite in SUITES}, SUITES)
