"""Runs the checks that use the official npm packages under Bun. The TypeScript files in this folder contain them."""
import json
import re
import subprocess
from pathlib import Path

import pytest

from kit.assertions import PATIENCE_S, same
from kit.broker import Broker, program

HERE = Path(__file__).parent
BUN = HERE / "node_modules/.bin/bun"
COVERAGE = "every public method, getter and field was used"


def check_names():
    """Reads the names from the source, so that collecting tests does not start Bun."""
    for part in re.findall(r"^import '\./(\w+)';", (HERE / "test_npm.ts").read_text("utf-8"), re.MULTILINE):
        for name in re.findall(r"^  '(.+)': (?:async )?\(\) =>", (HERE / f"{part}.ts").read_text("utf-8"), re.MULTILINE):
            yield part, name
    yield "coverage", COVERAGE


CHECKS = list(check_names())


class Runner:
    """One Bun process for many checks, because loading the client costs more than most checks. Each check uses its own queues."""

    def __init__(self, broker):
        self.broker, self.process = broker, None

    def start(self):
        command = [BUN, HERE / "test_npm.ts", str(self.broker.port)]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")
        same(self.read(), [name for _, name in CHECKS])

    def stop(self):
        if self.process:
            self.process.kill()
            self.process.communicate(timeout=PATIENCE_S)
            self.process = None

    def read(self):
        line = self.process.stdout.readline()
        assert line, f"Bun exited with {self.process.wait(PATIENCE_S)}"
        return json.loads(line)

    def run(self, name):
        try:
            if not self.process:
                self.start()
            print(name, file=self.process.stdin, flush=True)
            if error := self.read():
                pytest.fail(error, pytrace=False)
        except BaseException:
            # A failed check can leave workers running.
            self.stop()
            raise
        self.broker.assert_did_not_exit()


@pytest.fixture(scope="module")
def runner():
    with Broker() as broker:
        started = Runner(broker)
        yield started
        started.stop()


@pytest.mark.parametrize("name", [pytest.param(name, id=f"{part}-" + re.sub(r"\W+", "_", name)) for part, name in CHECKS])
def test_client(runner, name):
    runner.run(name)


def test_mcp(broker):
    """an assistant learns why an add did nothing, and releases a key only when it may"""
    subprocess.run([BUN, HERE / "test_mcp.ts", program(), str(broker.port)], stdin=subprocess.DEVNULL, check=True, timeout=PATIENCE_S)
