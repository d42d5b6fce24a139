"""Runs the shell commands in README.md and docs/ as written, page by page, with and without a running broker.

The test has a network namespace, a home folder and a hosts file of its own. So commands can use the default ports, the default
data folder and the host names of the examples, and cannot reach anything that the developer runs.
"""
import contextlib
import fcntl
import os
import re
import shlex
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
from pathlib import Path

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
from attach.bunqueue_servers import MODULES
from attach.servers import Program, Redis

from kit.broker import NAMES, ROOT, Broker, program
from kit.certificates import authority
from kit.assertions import PATIENCE_S, same, until
from kit.wire import Wire

INSIDE = "ONCEOVER_TEST_NAMESPACE"
# bunqueue has an address of its own, because its default port is also Onceover's.
BUNQUEUE = "127.0.0.2"
HOSTS = f"127.0.0.1 localhost redis.example\n{BUNQUEUE} bunqueue.example\n"
TOKEN = "SECRET"
# Commands that this test cannot run, and why. Any other program that is not installed fails it.
NOT_RUN = {
    "cargo": "compiles; `make check-install` runs `cargo install`",
    "podman": "needs a container engine",
    "systemctl": "needs systemd",
    "loginctl": "needs systemd",
    "journalctl": "needs systemd",
    "sudo": "changes the machine; tests/install unpacks the package",
}
# Pages whose commands another test runs.
RUN_ELSEWHERE = {"testing.md": "tests/install/test_npm.py"}
QUERIES = {"keys", "adds", "jobs", "release", "retry", "promote", "remove", "replay", "mcp", "rule", "health", "queues", "add", "pause",
           "resume", "clean", "why"}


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


def arguments(command):
    """Returns the program and its arguments, without leading variable assignments."""
    words = shlex.split(command, comments=True)
    while re.match(r"[A-Z_]+=", words[0]):
        words.pop(0)
    return words


class Shell:
    """A terminal in an empty home folder that holds only the files that the examples mention."""

    def __init__(self, files, bullmq):
        self.home, self.bullmq = Path(tempfile.mkdtemp(prefix="onceover-docs-")), bullmq
        shutil.copytree(files, self.home, dirs_exist_ok=True)
        self.data = self.home / ".local/share/onceover"
        clean = {name: value for name, value in os.environ.items() if name not in [*NAMES, "XDG_DATA_HOME"] and "proxy" not in name.lower()}
        self.env = {**clean, "HOME": str(self.home), "PATH": os.path.dirname(program()) + os.pathsep + os.environ["PATH"]}

    def check(self, command, broker):
        """Runs a command, and compares the result with what a reader of the page expects. `broker` is None if none runs."""
        name, *args = arguments(command)
        is_server = name == "onceoverd" and (not args or args[0].startswith("-")) and args != ["--version"]
        has_address = any(re.search(r"://|:6379", arg) for arg in args)
        needs_broker = name == "curl" or (name == "onceoverd" and not is_server and args[0] in QUERIES and not has_address)
        if "--exit-on-stdin-close" in args:
            code, output = self.run(command)
            assert code == 0 and '"httpUrl"' in output, (code, output)
        elif is_server and broker:
            code, output = self.run(command)
            assert code in (3, 4) and "in use" in output, (code, output)
        elif is_server:
            self.follow(command, lambda output: "listening on" in output)
        elif needs_broker and not broker:
            code, output = self.run(command)
            assert code != 0 and output.strip() and "--help" not in output, (code, output)
        elif "--follow" in args or "-N" in args:
            self.follow(command, lambda output: self.add_job(broker) and "followed" in output)
        else:
            code, output = self.run(command, cwd=self.data if name == "sqlite3" else self.home)
            assert code == 0 and not re.search(r'"ok": ?false', output), (code, output)

    def run(self, command, cwd=None):
        done = subprocess.run(["bash", "-o", "pipefail", "-c", command], cwd=cwd or self.home, env=self.env, input="y\n", text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=PATIENCE_S, check=False)
        return done.returncode, done.stdout

    def follow(self, command, is_working):
        """Runs a command that does not end by itself until its output shows that it works."""
        with tempfile.NamedTemporaryFile() as log:
            process = subprocess.Popen(["bash", "-c", command], cwd=self.home, env=self.env, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                       start_new_session=True)
            try:
                until("it prints something", lambda: process.poll() is not None or is_working(Path(log.name).read_text()))
                assert process.poll() is None, Path(log.name).read_text()
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGTERM)
                process.wait(PATIENCE_S)

    def add_job(self, broker):
        if broker:
            with broker.connect() as wire:
                same(wire.call("PUSH", queue="followed", name="followed", data={}, uniqueKey=f"followed-{os.urandom(4).hex()}")["ok"], True)
        return self.bullmq.ask("send", "bullmq5", "bull", "orders", name="followed", options={"deduplication": {"id": "followed"}})


def fill_redis(redis, bullmq):
    """Creates what the examples mention in the queue `orders`: the failed job 90377, and the stuck key `order-42`.

    The queue `invoices` has the failed job `invoice-10482`.
    """
    def ask(action, **more):
        return bullmq.ask(action, "bullmq5", "bull", "orders", **more)

    redis("FLUSHALL")
    redis("HSET", "bull:orders:meta", "version", "bullmq:5.81.6")
    redis("SET", "bull:orders:id", 90_376)
    same(ask("send"), "90377")
    ask("fail", id=ask("take"))
    redis("DEL", "bull:orders:" + ask("send", options={"deduplication": {"id": "order-42"}}))
    invoices = ("bullmq5", "bull", "invoices")
    bullmq.ask("send", *invoices, options={"jobId": "invoice-10482"})
    bullmq.ask("fail", *invoices, id=bullmq.ask("take", *invoices))


@contextlib.contextmanager
def bunqueue():
    """Runs a bunqueue server with one job on its default port, and yields the folder of its database."""
    with tempfile.TemporaryDirectory(prefix="onceover-bunqueue-") as folder:
        env = {name: value for name, value in os.environ.items() if name not in NAMES}
        env |= {"HOST": BUNQUEUE, "AUTH_TOKENS": TOKEN, "BUNQUEUE_DATA_PATH": f"{folder}/bunq.db"}
        command = [f"{MODULES}/.bin/bun", f"{MODULES}/bunqueue/dist/cli/index.js", "start"]
        process = subprocess.Popen(command, env=env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            with until("bunqueue listens", connect_to_bunqueue) as wire:
                wire.call("Auth", token=TOKEN)
                same(wire.call("PUSH", queue="imported", data={}, durable=True)["ok"], True)
            yield folder
        finally:
            process.kill()
            process.wait(PATIENCE_S)


def connect_to_bunqueue():
    with contextlib.suppress(OSError):
        return Wire(6789, host=BUNQUEUE)


def page_check(page, runnable, is_running):
    def check(files, redis, bullmq):
        fill_redis(redis, bullmq)
        shell = Shell(files, bullmq)
        try:
            # Only where it is needed: it would keep a broker from listening on all addresses.
            peer = bunqueue() if any("bunqueue://" in command for command in runnable) else contextlib.nullcontext()
            with peer, Broker(data=str(shell.data), port=6789, ui_port=6790) as broker:
                with broker.connect() as wire:
                    same(wire.call("PUSH", queue="emails", data={})["ok"], True)
                if not is_running:
                    broker.stop()
                for command in runnable:
                    try:
                        shell.check(command, broker if is_running else None)
                    except AssertionError as error:
                        raise AssertionError(f"`{command}`: {error}") from error
        finally:
            shutil.rmtree(shell.home)

    check.__name__ = page.name
    check.__doc__ = f"{len(runnable)} commands in {page.name} work {'with' if is_running else 'without'} a running broker"
    return check


def make_check(found):
    def make_targets(*_):
        for command in found:
            done = subprocess.run([*arguments(command), "--dry-run"], cwd=ROOT, capture_output=True, text=True, check=False)
            same((command, done.returncode), (command, 0))

    make_targets.__doc__ = f"{len(found)} make commands are valid (dry run: they build, test or measure for minutes)"
    return make_targets


def enter_namespace(folder):
    """Brings up the loopback interface, which is down in a new network namespace, and replaces the hosts file."""
    siocsifflags, iff_up = 0x8914, 1
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, siocsifflags, struct.pack("16sH22x", b"lo", iff_up))
    (folder / "hosts").write_text(HOSTS)
    subprocess.run(["mount", "--bind", folder / "hosts", "/etc/hosts"], check=True)


def main():
    if INSIDE not in os.environ:
        os.environ[INSIDE] = "1"
        os.execvp("unshare", ["unshare", "-mn" if os.geteuid() == 0 else "-rmn", sys.executable, *sys.argv])
    make = []
    for page in [Path(ROOT, "README.md"), *sorted(Path(ROOT, "docs").rglob("*.md"))]:
        runnable = []
        for command in commands(page):
            name = arguments(command)[0]
            if page.name in RUN_ELSEWHERE and name != "make":
                print(f"not run: {page.name}: {' '.join(arguments(command)[:2])} ({RUN_ELSEWHERE[page.name]} runs it)")
            elif name in NOT_RUN:
                print(f"not run: {page.name}: {' '.join(arguments(command)[:2])} ({NOT_RUN[name]})")
            else:
                (make if name == "make" else runnable).append(command)
        for is_running in (True, False) if runnable else ():
            checks(page_check(page, runnable, is_running))
    checks(make_check(make))
    with tempfile.TemporaryDirectory(prefix="onceover-docs-") as name:
        folder, files = Path(name), Path(name, "files")
        enter_namespace(folder)
        with bunqueue() as database:
            shutil.copytree(database, files)
        with Redis(port=6379) as redis:
            for source, target in zip(authority(folder, "example")[1:], ("cert.pem", "key.pem"), strict=True):
                shutil.copy(source, files / target)
            return checks.run(files, redis, Program(redis))


if __name__ == "__main__":
    sys.exit(main())
