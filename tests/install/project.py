"""A user's project outside the checkout, and the commands of docs/testing.md."""
import contextlib
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
from pathlib import Path

from kit.assertions import PATIENCE_S
from kit.broker import ROOT

GUIDE, EXAMPLES = Path(ROOT, "docs/testing.md"), Path(ROOT, "examples")
SDK_MODULES = Path(ROOT, "tests/sdk/npm/node_modules")
ATTACH_MODULES, FRAMEWORK_MODULES = Path(ROOT, "tests/attach/npm/node_modules"), Path(ROOT, "tests/frameworks/npm/node_modules")
TARBALLS = "target/release/bundle/npm"
# Bun allows a test 5s, which a busy machine can exceed.
BUN_TIMEOUT = f" --timeout {PATIENCE_S * 1000:.0f}"
INSTALL = "npm install --save-dev ~"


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
