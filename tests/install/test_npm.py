"""Installs the npm tarballs in an empty folder outside the checkout, and runs the package, docs/testing.md and the examples there.

The commands come from the guide and from the examples' README. They run offline, with an empty npm cache and without Rust on the PATH.
The official clients, Bun and pytest are those that `make setup-test` installed.
"""
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
from pathlib import Path

import pytest
from processes import family, stat

from kit.assertions import PATIENCE_S, contains, same, until
from kit.broker import ROOT, program
from kit.wire import Wire

GUIDE, EXAMPLES = Path(ROOT, "docs/testing.md"), Path(ROOT, "examples")
SDK_MODULES = Path(ROOT, "tests/sdk/npm/node_modules")
TARBALLS = "target/release/bundle/npm"
# Bun allows a test 5s, which a busy machine can exceed.
BUN_TIMEOUT = f" --timeout {PATIENCE_S * 1000:.0f}"
# How the guide's commands begin.
INSTALL, NPX = "npm install", "npx onceover --ephemeral"
# The guide's programs by language: the file name, how the command begins, and its expected output.
GUIDE_PROGRAMS = {
    "mjs": ("throttle.test.mjs", "node --test", "pass 1"),
    "ts": ("worker.test.ts", "bun test", " 1 pass"),
    "python": ("test_reminder.py", "ONCEOVERD=", " 1 passed"),
}


def blocks(page, language):
    return re.findall(rf"^```{language}\n(.*?)^```", page.read_text(), re.MULTILINE | re.DOTALL)


def commands(page):
    return [line.split(" #")[0].strip() for block in blocks(page, "sh") for line in block.splitlines()]


def command(page, start):
    [found] = [line for line in commands(page) if line.startswith(start)]
    return found


class Project:
    """A user's project. The user's home folder has a clone with only the tarballs and the examples."""

    def __init__(self, home):
        self.folder, self.clone, tools = home / "project", home / "onceover", home / "bin"
        self.folder.mkdir()
        tools.mkdir()
        for name in ("node", "npm", "npx", "sh"):
            (tools / name).symlink_to(shutil.which(name))
        (tools / "bun").symlink_to(SDK_MODULES / ".bin/bun")
        write_script(tools / "pytest", f'exec "{sys.executable}" -m pytest "$@"')
        self.env = {
            "HOME": str(home), "PATH": str(tools), "NO_COLOR": "1", "ONCEOVER_IDLE_TIMEOUT": f"{PATIENCE_S:.0f}s",
            "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "npm_config_offline": "true", "npm_config_update_notifier": "false",
        }

    def call(self, line, code=0, cwd=None, stdin=""):
        """Runs a shell command, checks its exit code, and returns its output."""
        done = subprocess.run(line, shell=True, cwd=cwd or self.folder, env=self.env, input=stdin, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=5 * PATIENCE_S, check=False)
        assert done.returncode == code, f"`{line}` exited with {done.returncode}: {done.stdout[-4000:]}"
        return done.stdout

    @contextlib.contextmanager
    def start(self, line):
        """Starts a command that keeps running. Ends its process group afterward."""
        with subprocess.Popen(f"exec {line}", shell=True, cwd=self.folder, env=self.env, text=True, start_new_session=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            watchdog = threading.Timer(2 * PATIENCE_S, kill_group, [process])
            watchdog.start()
            try:
                yield process
            finally:
                watchdog.cancel()
                kill_group(process)


def write_script(path, line):
    path.write_text(f"#!/bin/sh\n{line}\n")
    path.chmod(0o755)


def kill_group(process):
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)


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


@pytest.fixture(scope="module")
def installed(tmp_path_factory):
    """The folder of a project in which the tarballs were installed."""
    project = Project(tmp_path_factory.mktemp("npm"))
    subprocess.run([Path(ROOT, "scripts/package-npm"), "debug", project.clone / TARBALLS], env={**os.environ, "ONCEOVERD": program()},
                   stdout=subprocess.DEVNULL, check=True)
    project.call(command(GUIDE, INSTALL))
    yield project.folder
    shutil.rmtree(project.folder.parent)


@pytest.fixture
def project(installed, tmp_path):
    """A project with hard links to the installed files."""
    project = Project(tmp_path)
    shutil.copytree(installed, project.folder, symlinks=True, copy_function=os.link, dirs_exist_ok=True)
    # Bun looks for the official client in every parent folder.
    shared = project.folder.parent / "node_modules"
    shared.mkdir()
    (shared / "bunqueue").symlink_to(SDK_MODULES / "bunqueue")
    return project


def test_manifests(project):
    """the two packages have the broker's version and no install script, and only the platform package has the executable"""
    installed = {path.parent.name: json.loads(path.read_text()) for path in project.folder.glob("node_modules/*/package.json")}
    main = installed.pop("onceover")
    [(name, native)] = installed.items()
    same(main["optionalDependencies"], {name: native["version"]})
    same(name, f"onceover-{native['os'][0]}-{native['cpu'][0]}")
    same([field for field in ("scripts", "dependencies") if field in main or field in native], [])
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
    """without the platform package, the error names it"""
    alone = project.clone.parent / "alone"
    shutil.copytree(project.folder / "node_modules/onceover", alone / "node_modules/onceover")
    script = (project.folder / "node_modules/.bin/onceover").resolve().relative_to(project.folder.resolve())
    contains(project.call(str(script), code=1, cwd=alone), "the package onceover-linux-", "is not installed")


def test_examples(project):
    """the examples pass"""
    folder = project.clone / "examples"
    shutil.copytree(EXAMPLES, folder, ignore=shutil.ignore_patterns("node_modules", ".*", "__pycache__"))
    # These two stand in for the README's installations from npm and PyPI.
    contains(command(EXAMPLES / "README.md", "npm install"), f"../{TARBALLS}/*.tgz")
    (folder / "node_modules").symlink_to(project.folder / "node_modules")
    (folder / ".venv").mkdir()
    (folder / ".venv/bin").symlink_to(project.env["PATH"])
    same(json.loads((folder / "package.json").read_text())["dependencies"],
         {"bunqueue": json.loads((SDK_MODULES / "bunqueue/package.json").read_text())["version"]})
    assert set((folder / "double-charge/requirements.txt").read_text().split()) <= set(Path(ROOT, "tests/requirements.txt").read_text().split())

    contains(project.call(command(EXAMPLES / "README.md", "bun test") + BUN_TIMEOUT, cwd=folder), " 7 pass", "across 2 files")
    contains(project.call(command(EXAMPLES / "README.md", "ONCEOVERD="), cwd=folder), " 4 passed")


@pytest.mark.parametrize("language", GUIDE_PROGRAMS)
def test_guide(project, language):
    """the programs in the guide work as written"""
    name, start, expected = GUIDE_PROGRAMS[language]
    [source] = blocks(GUIDE, language)
    (project.folder / name).write_text(source)
    shutil.copy(EXAMPLES / "double-charge/conftest.py", project.folder)
    contains(project.call(command(GUIDE, start) + (BUN_TIMEOUT if language == "ts" else "")), expected)


def test_package_readme(project):
    """the program in the package's README works as written"""
    [source] = blocks(project.folder / "node_modules/onceover/README.md", "js")
    same(project.call("node --input-type=module", stdin=source).split(), re.findall(r"outcome\); // (\w+)", source))


def test_every_guide_command_is_run():
    """the tests above run every command in the guide, except the `make` commands, which tests/docs checks"""
    run = {command(GUIDE, start) for start in (INSTALL, NPX, *(start for _, start, _ in GUIDE_PROGRAMS.values()))}
    same([line for line in commands(GUIDE) if line not in run and not line.startswith("make ")], [])
