"""The example programs in README.md, the manual and the Start screen run as written."""
import os
import shlex
import subprocess
import sys
from pathlib import Path

import pytest
from readme import BUN, example, runs, runs_first_bullmq_job, runs_start_program, runs_typescript, rust_package, with_modules

from kit.assertions import contains, same
from kit.broker import ROOT
from kit.client_source import BUILD_FOLDER

START_SCRIPTS = {"typescript": ("start.ts", BUN), "python": ("start.py", sys.executable), "node": ("start.mjs", "node"), "http": ("start.sh", "sh")}


def test_first_bullmq_job(tmp_path):
    """the BullMQ program of README.md"""
    runs_first_bullmq_job(tmp_path)


def test_first_bunqueue_job(tmp_path):
    """the bunqueue program of README.md"""
    same(runs_typescript(tmp_path, "README.md"), "")


def test_bunqueue_options(tmp_path):
    same(runs_typescript(tmp_path, "docs/options.md", "js").split(), ["true"] * 5)


def test_bunqueue_options_with_bullmq(tmp_path, broker):
    (tmp_path / "node_modules").mkdir()
    (tmp_path / "node_modules/bullmq").symlink_to(Path(ROOT, "tests/attach/npm/node_modules/bullmq6"))
    (tmp_path / "options.mjs").write_text(example("docs/options.md", "js", broker).replace("bunqueue/client", "bullmq"))
    same(subprocess.check_output(["node", "options.mjs"], cwd=tmp_path, text=True).split(), ["true"] * 6)


def test_conveyor_options(tmp_path):
    same(runs(tmp_path, "conveyor.mjs", "mjs", ["node"], "docs/options.md").split(), ["true"] * 3)


def test_typescript(tmp_path):
    """the example in TypeScript"""
    contains(runs_typescript(tmp_path, "docs/clients.md"), "42")


def test_rule(tmp_path):
    """the example of a rule, over both ports"""
    contains(runs_typescript(tmp_path, "docs/clients.md", "js"), "Deduplicated by the `reports` rule", "holds the key")


def test_node(tmp_path):
    """the example for Node"""
    contains(runs(tmp_path, "readme.mjs", "mjs", ["node"]), "42")


def test_python(tmp_path):
    """the example in Python"""
    contains(runs(tmp_path, "readme.py", "python", [sys.executable]), "42")


@pytest.mark.usefixtures("rust_client")
def test_rust():
    """the example in Rust"""
    folder, command = rust_package("onceover-readme")
    contains(runs(folder, "main.rs", "rust", command), "42")


@pytest.mark.parametrize("has_token", [False, True], ids=["open", "token"])
@pytest.mark.parametrize("name", START_SCRIPTS)
def test_start_script(tmp_path, name, has_token):
    """the Start screen's programs for Bun, Python, Node and curl, with and without a token"""
    file, program = START_SCRIPTS[name]
    path = (with_modules(tmp_path) if name == "typescript" else tmp_path) / file
    runs_start_program(name, path, [program, path], has_token=has_token, has_tls=has_token and name == "typescript")


@pytest.mark.usefixtures("rust_client")
def test_start_rust():
    """the Start screen's program for Rust, with a token and TLS"""
    folder, command = rust_package("onceover-start")
    # Builds in the repository, so that its toolchain and Cargo settings apply.
    build = [command[0], "build", *command[2:]]
    script = f"(cd {shlex.quote(ROOT)} && {shlex.join(build)}) && {shlex.quote(os.path.join(BUILD_FOLDER, 'debug', 'onceover-start'))}"
    runs_start_program("rust", os.path.join(folder, "main.rs"), ["sh", "-c", script], has_token=True, has_tls=True)
