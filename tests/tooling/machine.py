"""A copy of the setup scripts on a simulated machine, whose PATH has only shell tools and stand-ins."""
import shutil
import subprocess
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SHELL_TOOLS = "awk cat cksum cmp cp dirname env grep ls mkdir sed tr true"
NPM_FOLDERS = "ui packaging/npm tests/sdk/npm tests/attach/npm tests/lint tests/frameworks/npm"
# Copies the programs of each package among the arguments to the PATH.
PACKAGE_MANAGER = """for word; do case $word in
    -* | install | update) ;;
    *) cp "$HOME/packages/$word"/* "$HOME/bin" || exit 100 ;;
esac; done"""
PYTHON = """case $* in
    '-m venv'*) mkdir -p "$4/bin" && cp "$0" "$4/bin/python" ;;
    '-m playwright install '*) mkdir -p "$PLAYWRIGHT_BROWSERS_PATH/1" && cp -R "$HOME/packages/download" "$PLAYWRIGHT_BROWSERS_PATH/1" ;;
esac"""


class Machine:
    """An ordinary user's machine with the build tools and Python, but no browser, Redis or package manager."""

    def __init__(self, home):
        self.home, self.clone = home, home / "my clone"
        shutil.copytree(ROOT / "scripts", self.clone / "scripts")
        for folder in NPM_FOLDERS.split():
            (self.clone / folder / "node_modules").mkdir(parents=True)
            (self.clone / folder / "package-lock.json").touch()
        for file in ROOT.glob("tests/requirements*.txt"):
            shutil.copy(file, self.clone / "tests")
        programs = {"node": "echo v26.0.0", "uname": "echo Linux", "id": "echo 1000", "sudo": '"$@"', "python3": PYTHON}
        for name, script in (dict.fromkeys("cargo npm cc c++ pkg-config git openssl".split(), "") | programs).items():
            self.add(name, script)
        for name in SHELL_TOOLS.split():
            (home / "bin" / name).symlink_to(shutil.which(name))

    def add(self, name, script="", folder="bin"):
        """Adds a program that logs its calls, and returns its path."""
        path = self.home / folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f'#!/bin/sh\necho "{name} $*" >>"$HOME/calls"\n{script}\n')
        path.chmod(0o755)
        return str(path)

    def add_package_manager(self, name):
        self.add(name, PACKAGE_MANAGER)
        if name == "apt-get":
            self.add("apt-cache", 'echo "  Candidate: $(cat "$HOME/packages/$2.version" 2>/dev/null || echo "(none)")"')

    def offer(self, package, program, script="", version="1.0"):
        """Makes a package available. The package `download` is Playwright's browser."""
        self.add(program, script, folder=f"packages/{package}")
        (self.home / f"packages/{package}.version").write_text(version)

    def run(self, script, argument, **variables):
        env = {"HOME": str(self.home), "PATH": str(self.home / "bin"), "SETUP_SYSTEM_ROOT": str(self.home), **variables}
        return subprocess.run([self.clone / "scripts" / script, argument], env=env, capture_output=True, text=True, check=False)

    def setup(self, mode="test", code=0, **variables):
        """Runs setup, checks its exit code, and returns its messages."""
        done = self.run("setup", mode, **variables)
        assert done.returncode == code, done.stderr
        return done.stderr

    def find(self, name, **variables):
        return self.run("find-program", name, **variables).stdout.strip()

    def calls(self, program):
        return [line for line in (self.home / "calls").read_text().splitlines() if line.startswith(f"{program} ")]
