"""Runs the shell commands of one page in order: `python -m docs.shell running|stopped PAGE COMMAND...`.

The first argument is the state of the broker. test_commands.py starts this program in new network and mount namespaces, which
apply to a whole process.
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

from attach.bunqueue_servers import MODULES
from attach.servers import Program, Redis
from kit.assertions import PATIENCE_S, contains, same, until
from kit.broker import NAMES, ROOT, Broker, program
from kit.certificates import authority
from kit.wire import Wire

# bunqueue has an address of its own, because its default port is also Onceover's.
BUNQUEUE = "127.0.0.2"
HOSTS = f"127.0.0.1 localhost redis.example\n{BUNQUEUE} bunqueue.example\n"
TOKEN = "SECRET"
COMMAND_NOT_FOUND = 127
QUERIES = {"keys", "adds", "jobs", "release", "retry", "promote", "remove", "replay", "mcp", "rule", "health", "queues", "add", "pause",
           "resume", "clean", "why", "check"}


def arguments(command):
    """Returns the program and its arguments, without leading variable assignments."""
    words = shlex.split(command, comments=True)
    while re.match(r"[A-Z_]+=", words[0]):
        words.pop(0)
    return words


class Shell:
    """A terminal in a home folder that holds only the files that the examples mention. `bullmq` is None if they do not use Redis."""

    def __init__(self, home, bullmq, page):
        self.home, self.bullmq, self.page = home, bullmq, page
        self.data = self.home / ".local/share/onceover"
        clean = {name: value for name, value in os.environ.items() if name not in [*NAMES, "XDG_DATA_HOME"] and "proxy" not in name.lower()}
        self.env = {**clean, "HOME": str(self.home), "PATH": os.path.dirname(os.path.abspath(program())) + os.pathsep + os.environ["PATH"]}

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
        elif name == "node" and not broker:
            self.follow(command, lambda output: "ECONNREFUSED" in output)
        elif needs_broker and not broker:
            code, output = self.run(command)
            assert code not in (0, COMMAND_NOT_FOUND) and output.strip() and "--help" not in output, (code, output)
        elif args[:1] == ["check"] and has_address:
            code, output = self.run(command)
            assert code == 3 and "stuck-key" in output, (code, output)
            output = re.sub(r"Began .*? ago\.", "Began 5m ago.", output)
            contains(output, *re.findall(r"^```text\n(error: stuck-key .*?)^```", self.page, re.MULTILINE | re.DOTALL))
        elif "--follow" in args or "-N" in args:
            self.follow(command, lambda output: self.add_job(broker) or "followed" in output)
        else:
            code, output = self.run(command, cwd=self.data if name == "sqlite3" else self.home)
            assert code == 0 and not re.search(r'"ok": ?false', output), (code, output)
            if expected := command.partition("# prints: ")[2]:
                same(output.strip(), expected)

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
        if self.bullmq:
            self.bullmq.ask("send", "bullmq5", "bull", "orders", name="followed", options={"deduplication": {"id": "followed"}})


def fill_redis(redis, bullmq):
    """Creates what the examples mention in the queue `orders`: the failed job 90377, and the stuck key `order-42`.

    The queue `invoices` has the failed job `invoice-10482`, and `backups` has two equal jobs.
    """
    def ask(action, **more):
        return bullmq.ask(action, "bullmq5", "bull", "orders", **more)

    redis("HSET", "bull:orders:meta", "version", "bullmq:5.81.6")
    redis("SET", "bull:orders:id", 90_376)
    same(ask("send"), "90377")
    ask("fail", id=ask("take"))
    redis("DEL", "bull:orders:" + ask("send", options={"deduplication": {"id": "order-42"}}))
    for _ in range(2):
        bullmq.ask("send", "bullmq5", "bull", "backups", name="backup")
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


def enter_namespace(folder):
    """Brings up the loopback interface, which is down in a new network namespace, and replaces the hosts file."""
    assert os.readlink("/proc/self/ns/mnt") != os.environ["OUTER_MOUNT_NAMESPACE"], "This program must run in its own namespaces."
    siocsifflags, iff_up = 0x8914, 1
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, siocsifflags, struct.pack("16sH22x", b"lo", iff_up))
    (folder / "hosts").write_text(HOSTS)
    subprocess.run(["mount", "--bind", folder / "hosts", "/etc/hosts"], check=True)


def save_programs(home, page):
    """Saves the BullMQ programs in a page's text under the names that the page gives them."""
    (home / "node_modules").mkdir()
    (home / "node_modules/bullmq").symlink_to(Path(ROOT, "tests/attach/npm/node_modules/bullmq6"))
    for name, source in re.findall(r"`(\w+\.mjs)`:\n\n```mjs\n(.*?)^```", page, re.MULTILINE | re.DOTALL):
        (home / name).write_text(source)


def prepare(folder, page, text, stack):
    """Creates the files and starts the servers that the commands in `text` mention. Returns the shell."""
    home, bullmq = folder / "home", None
    home.mkdir()
    if ".mjs" in text:
        save_programs(home, page)
    if ".pem" in text:
        for source, target in zip(authority(folder, "example")[1:], ("cert.pem", "key.pem"), strict=True):
            shutil.copy(source, home / target)
    if "bunq.db" in text:
        with bunqueue() as database:
            shutil.copytree(database, home, dirs_exist_ok=True)
    if "bunqueue://" in text:
        # A bunqueue server keeps a broker from listening on all addresses.
        stack.enter_context(bunqueue())
    if re.search(r"redis|:6379", text):
        redis = stack.enter_context(Redis(port=6379))
        bullmq = Program(redis)
        stack.callback(bullmq.end)
        fill_redis(redis, bullmq)
    return Shell(home, bullmq, page)


def main(state, page, *commands):
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="onceover-docs-")))
        enter_namespace(folder)
        shell = prepare(folder, Path(page).read_text(), "\n".join(commands), stack)
        broker = stack.enter_context(Broker(data=str(shell.data), port=6789, ui_port=6790))
        with broker.connect() as wire:
            same(wire.call("PUSH", queue="emails", data={})["ok"], True)
        if state == "stopped":
            broker.stop()
        for command in commands:
            print(f"$ {command}", flush=True)
            shell.check(command, broker if state == "running" else None)


if __name__ == "__main__":
    main(*sys.argv[1:])
