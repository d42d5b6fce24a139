"""The npm package with BullMQ and Bull, in each test runner, and installed by each package manager."""
import json
import re
import shutil
from pathlib import Path

import pytest

from attach.servers import Redis
from install.project import BUN_TIMEOUT, FRAMEWORK_MODULES, TARBALLS, Project
from kit.assertions import PATIENCE_S, contains, same

HERE = Path(__file__).parent
TIMEOUT_MS = f"{PATIENCE_S * 1000:.0f}"
# Each runner's command, and what it prints if all its tests ran.
RUNNERS = {
    "vitest": (f"../node_modules/.bin/vitest run vitest --testTimeout {TIMEOUT_MS} --hookTimeout {TIMEOUT_MS}", "4 passed"),
    "jest": (f"../node_modules/.bin/jest --config '{{}}' --transform '{{}}' --testTimeout {TIMEOUT_MS} jest.test", "7 passed"),
    "node": ("node --test node.test.cjs", "pass 4"),
    "bun": ("bun test bun.test" + BUN_TIMEOUT, " 1 pass"),
    "nest": ("node --test nest.test.mjs", "pass 1"),
}
YARN_1, YARN_4 = f"node {FRAMEWORK_MODULES}/yarn/bin/yarn.js", f"node {FRAMEWORK_MODULES}/berry/bin/yarn.js"
# How each package manager installs a tarball, and runs Node.
MANAGERS = {
    "pnpm": (f"{FRAMEWORK_MODULES}/.bin/pnpm add --save-dev ", "node"),
    "yarn-1": (f"{YARN_1} add --offline --dev ", "node"),
    "yarn-4": (f"YARN_ENABLE_NETWORK=0 YARN_ENABLE_TELEMETRY=0 {YARN_4} add --dev ", f"{YARN_4} node"),
    "bun": ("bun add --dev ", "bun"),
}


@pytest.mark.parametrize("library", ["bullmq5", "bullmq", "bull4"])
def test_api(project, library):
    for name in ("npm_bullmq.test.mjs", "npm_worker.cjs"):
        shutil.copy(HERE / name, project.folder)
    count = len(re.findall(r"^test\(", (HERE / "npm_bullmq.test.mjs").read_text(), re.MULTILINE))
    contains(project.call(f"LIBRARY={library} node npm_bullmq.test.mjs"), f"pass {count}")


def test_skipped_time_matches_real_time_on_redis(project):
    shutil.copy(HERE / "npm_scenarios.cjs", project.folder)
    skipped = json.loads(project.call("node npm_scenarios.cjs"))
    same({name: len(result["runs"]) for name, result in skipped.items()}, {"retries": 5, "delays": 3, "schedule": 4, "stall": 2, "key": 2})
    with Redis() as redis:
        same(skipped, json.loads(project.call(f"node npm_scenarios.cjs {redis.port}")))


@pytest.mark.parametrize("runner", RUNNERS)
def test_runner(project, runner):
    shutil.copytree(HERE / "setups", project.folder, dirs_exist_ok=True)
    line, expected = RUNNERS[runner]
    contains(project.call(line), expected)


@pytest.mark.parametrize("manager", MANAGERS)
def test_package_manager(installed, tmp_path, manager):
    project, [tarball] = Project(tmp_path), (installed.parent / "onceover" / TARBALLS).iterdir()
    install, node = MANAGERS[manager]
    (project.folder / "package.json").write_text('{"name": "shop", "private": true}')
    (project.folder / "start.cjs").write_text("require('onceover').startBroker().then((broker) => console.log(broker.redisUrl));")
    project.call(install + str(tarball))
    contains(project.call(f"{node} start.cjs"), "redis://127.0.0.1:")
    shutil.rmtree(tmp_path)
