"""Runs the shell commands in README.md and docs/ as written, page by page, with and without a running broker.

Each test has a network namespace, a home folder and a hosts file of its own. So commands can use the default ports, the default
data folder and the host names of the examples, and cannot reach another test or anything that the developer runs.
"""
import contextlib
import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest
from docs.shell import arguments

from kit.assertions import same
from kit.broker import ROOT

# Commands that this test cannot run, and why. Any other program that is not installed fails it.
NOT_RUN = {
    "cargo": "compiles; `make check-install` runs `cargo install`",
    "npm": "needs a registry; the programs use the BullMQ that the tests have installed",
    "podman": "needs a container engine",
    "systemctl": "needs systemd",
    "loginctl": "needs systemd",
    "journalctl": "needs systemd",
    "sudo": "changes the machine; tests/install unpacks the package",
}
# Pages whose commands another test runs.
RUN_ELSEWHERE = {"testing.md": "tests/install/test_npm.py"}
PAGES = [Path(ROOT, "README.md"), *sorted(Path(ROOT, "docs").rglob("*.md"))]


def commands(page):
    """Returns the commands in a page's shell blocks, and the complete `onceoverd`, `curl` and `sqlite3` commands in its text."""
    found = []
    for language, block, inline in re.findall(r"^ *```(\w*)\n(.*?)^ *```|`([^`]+)`", page.read_text(), re.MULTILINE | re.DOTALL):
        if language in ("sh", "bash", "shell", "console"):
            pending = ""
            for line in block.splitlines(keepends=True):
                pending += line
                # A trailing backslash or an open quote continues the command.
                with contextlib.suppress(ValueError):
                    if not line.endswith("\\\n"):
                        found += [pending.strip()] if shlex.split(pending, comments=True) else []
                        pending = ""
            same(pending, "")
        # Shorter spans only name a command, and upper case marks a placeholder.
        elif re.match(r"(onceoverd|curl|sqlite3) \S+ \S", inline) and not re.search(r"\b[A-Z]{2,}\b|…", inline):
            found.append(" ".join(inline.split()))
    return found


def runnable(page):
    return [] if page.name in RUN_ELSEWHERE else [command for command in commands(page) if arguments(command)[0] not in (*NOT_RUN, "make")]


@pytest.mark.parametrize("state", ["running", "stopped"])
@pytest.mark.parametrize("page", [page for page in PAGES if runnable(page)], ids=lambda page: page.name)
def test_page(page, state):
    """the commands of a page work with and without a running broker"""
    command = ["unshare", "-mn" if os.geteuid() == 0 else "-rmn", sys.executable, "-m", "docs.shell", state, page, *runnable(page)]
    env = {**os.environ, "PYTHONPATH": os.path.join(ROOT, "tests"), "OUTER_MOUNT_NAMESPACE": os.readlink("/proc/self/ns/mnt")}
    with subprocess.Popen(command, env=env, stdin=subprocess.DEVNULL) as process:
        try:
            assert process.wait() == 0, "The last command in the captured output failed."
        finally:
            # SIGTERM lets the program stop its servers.
            process.terminate()


def test_make_commands():
    """the make commands are valid (dry run: they build, test or measure for minutes)"""
    found = [command for page in PAGES for command in commands(page) if arguments(command)[0] == "make"]
    assert found
    for command in found:
        done = subprocess.run([*arguments(command), "--dry-run"], cwd=ROOT, capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"`{command}`: {done.stderr}"
