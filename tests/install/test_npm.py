"""Installs the npm tarball in an empty folder outside the checkout, and runs the package, docs/testing.md and the examples there.

The commands come from the guide and from the examples' README. They run offline, with an empty npm cache and without Rust on the PATH.
The official clients, Bun and pytest are those that `make setup-test` installed.
"""
import json
import re
import shutil
from pathlib import Path

import pytest
from processes import family, stat

from install.project import BUN_TIMEOUT, EXAMPLES, FRAMEWORK_MODULES, GUIDE, INSTALL, SDK_MODULES, TARBALLS, blocks, command, commands, write_script
from kit.assertions import PATIENCE_S, contains, same, until
from kit.broker import ROOT
from kit.wire import Wire

NPX = "npx onceover --ephemeral"
# The guide's programs by language: the file name, how the command begins, and its expected output.
GUIDE_PROGRAMS = {
    "mjs": ("retry.test.mjs", "node --test retry", "pass 1"),
    "ts": ("worker.test.ts", "bun test", " 1 pass"),
    "js": ("search.test.mjs", "node --test search", "pass 1"),
}


def is_running(pid):
    fields = stat(pid)
    return bool(fields) and fields[0] != "Z"


def ready(process):
    """Waits for the line that `--json` prints, and returns it."""
    return json.loads(next(line for line in process.stdout if line.startswith("{")))


def kill_and_expect_no_survivors(process):
    started = family(process.pid)
    assert len(started) > 1, started
    process.kill()
    until("all processes exit", lambda: not any(map(is_running, started)))


def test_manifest(project):
    """the package has the broker's version, no install script and no dependency"""
    [main] = [json.loads(path.read_text()) for path in project.folder.glob("node_modules/*/package.json")]
    same([field for field in ("scripts", "dependencies", "optionalDependencies", "peerDependencies") if field in main], [])
    for path in (main["types"], main["exports"]["."]["import"].replace(".mjs", ".d.mts"), "README.md", "LICENSE"):
        assert (project.folder / "node_modules/onceover" / path).is_file(), path
    contains(project.call("node_modules/.bin/onceoverd --version"), f"onceoverd {main['version']}")


@pytest.mark.parametrize(
    ("line", "passed"), [("node npm_api.test.mjs", r"\bpass (\d+)"), ("bun test npm_api" + BUN_TIMEOUT, r"(\d+) pass\b")], ids=["node", "bun"],
)
def test_api(project, line, passed):
    """startBroker() works under Node and Bun"""
    shutil.copy(Path(__file__).with_name("npm_api.test.mjs"), project.folder)
    write_script(project.folder / "never-ready", "read -r line")
    count = len(re.findall(r"^test\(", (project.folder / "npm_api.test.mjs").read_text(), re.MULTILINE))
    same(int(re.search(passed, project.call(line))[1]), count)


@pytest.mark.parametrize("runtime", ["node", "bun"])
def test_parent(project, runtime):
    """a broker does not keep its parent running, and ends with it even after kill -9"""
    start = "require('onceover').startBroker().then(({ pid }) => console.log(JSON.stringify({ pid })));"
    (project.folder / "exits.cjs").write_text(start)
    (project.folder / "stays.cjs").write_text(start + "setInterval(() => {}, 1000);")
    pid = json.loads(project.call(f"{runtime} exits.cjs"))["pid"]
    until("the broker exits", lambda: not is_running(pid))
    with project.start(f"{runtime} stays.cjs") as process:
        assert ready(process)["pid"] in family(process.pid)
        kill_and_expect_no_survivors(process)


def test_command_line(project):
    """the command passes on arguments, stdin, exit codes and signals"""
    onceover = "node_modules/.bin/onceover"
    contains(project.call(f"{onceover} --nonsense", code=2), "--nonsense")
    with project.start(f"{onceover} --ephemeral --json") as process:
        port = ready(process)["port"]
        project.call(f"{onceover} add --port {port} piped --data - --yes", stdin='{"a b": 1}')
        with Wire(port) as wire:
            same(wire.call("PULL", queue="piped")["job"]["data"], {"a b": 1})
        process.terminate()
        same(process.wait(PATIENCE_S), 0)


def test_killed(project):
    """kill -9 of the command or of npx leaves no broker behind"""
    with project.start("node_modules/.bin/onceover --ephemeral --json") as process:
        ready(process)
        until("the watchdog runs", lambda: len(family(process.pid)) == 3)
        kill_and_expect_no_survivors(process)
    with project.start(command(GUIDE, NPX)) as process:
        assert any("http://127.0.0.1:" in line for line in process.stdout)
        kill_and_expect_no_survivors(process)


def test_missing_platform(project):
    """on another platform, the error says how to build the package"""
    shutil.rmtree(project.folder / "node_modules/onceover/bin")
    contains(project.call("node_modules/.bin/onceover", code=1), "was not built for linux-", "make package-npm")


def test_examples(project):
    """the examples pass"""
    folder = project.clone / "examples"
    shutil.copytree(EXAMPLES, folder, ignore=shutil.ignore_patterns("node_modules", ".*", "__pycache__"))
    # This link stands in for the README's installation from npm.
    contains(command(EXAMPLES / "README.md", "npm install"), f"../{TARBALLS}/*.tgz")
    (folder / "node_modules").symlink_to(project.folder / "node_modules")
    same(json.loads((folder / "package.json").read_text())["dependencies"],
         {path.name: json.loads((path / "package.json").read_text())["version"]
          for path in (FRAMEWORK_MODULES / "bullmq", SDK_MODULES / "bunqueue", FRAMEWORK_MODULES / "ioredis")})
    assert set((folder / "double-charge/requirements.txt").read_text().split()) <= set(Path(ROOT, "tests/requirements.txt").read_text().split())

    contains(project.call(command(EXAMPLES / "README.md", "node --test"), cwd=folder), "pass 5")
    failures = project.call(command(EXAMPLES / "README.md", "BUG=1"), cwd=folder, code=1)
    [story] = [block for block in blocks(Path(ROOT, "README.md"), "text") if block.startswith("The test fails")]
    contains(failures.replace("bullmq-search/", ""), "pass 2", "fail 3", *map(str.strip, story.splitlines()))
    contains(project.call(command(EXAMPLES / "README.md", "bun test") + BUN_TIMEOUT, cwd=folder), " 7 pass", "across 2 files")


@pytest.mark.parametrize("language", GUIDE_PROGRAMS)
def test_guide(project, language):
    """the programs in the guide work as written"""
    name, start, expected = GUIDE_PROGRAMS[language]
    [source] = blocks(GUIDE, language)
    (project.folder / name).write_text(source)
    shutil.copy(EXAMPLES / "bullmq-search/search.mjs", project.folder)
    contains(project.call(command(GUIDE, start) + (BUN_TIMEOUT if language == "ts" else "")), expected)


def test_guide_on_failures_and_backlogs(project):
    """each example passes, and fails without the option that it is about"""
    [source] = blocks(GUIDE, "javascript")
    shutil.copy(EXAMPLES / "bullmq-search/search.mjs", project.folder)
    for name, text in {"right": source, "wrong": re.sub(r", removeOnFail: true|deduplication: \{.*?\}", "", source)}.items():
        (project.folder / f"{name}.test.mjs").write_text(blocks(GUIDE, "js")[0] + text)
    contains(project.call("node right.test.mjs"), "pass 3")
    contains(project.call("node wrong.test.mjs || true"), "pass 1", "fail 2")


def test_package_readme(project):
    """the program in the package's README works as written"""
    [source] = blocks(project.folder / "node_modules/onceover/README.md", "js")
    same(project.call("node --input-type=module", stdin=source).split(), re.findall(r"outcome\); // (\w+)", source))


def test_every_guide_command_is_run():
    """these tests and test_wheel.py run every command in the guide, except `make`, which tests/docs checks, and the installation of BullMQ"""
    run = {command(GUIDE, start) for start in (INSTALL, NPX, "pip install", "pytest", *(start for _, start, _ in GUIDE_PROGRAMS.values()))}
    same([line for line in commands(GUIDE) if line not in run and not line.startswith("make ")], ["npm install bullmq ioredis"])
