"""Maintenance commands act on the broker and the file that were named, and only while their caller lives."""
import contextlib
import json
import os
import pty
import resource
import shutil
import signal
import socket
import sqlite3
import stat
import subprocess
import tempfile
import threading
from pathlib import Path

import pytest

from attach.bunqueue_servers import TOKEN, Server
from kit.assertions import PATIENCE_S, contains, same, until
from kit.broker import NAMES, Broker, closed_port, program
from kit.certificates import authority
from kit.proxy import Proxy

USAGE, DATA_NOT_USABLE, INTERRUPTED = 2, 5, 130


@pytest.fixture(autouse=True)
def interruptible_commands():
    """A background job ignores SIGINT, and so would the commands that it starts. A handler is not inherited."""
    previous = signal.signal(signal.SIGINT, signal.default_int_handler)
    yield
    signal.signal(signal.SIGINT, previous)


@pytest.fixture
def server():
    with Server() as bunqueue:
        yield bunqueue


class Home:
    """A user's home folder, with a working directory and the default data folder in it."""

    def __enter__(self):
        self.path = Path(tempfile.mkdtemp(prefix="onceover-home-"))
        self.cwd, self.default_data = self.path / "work", str(self.path / ".local/share/onceover")
        self.cwd.mkdir()
        self.processes = []
        return self

    def __exit__(self, *_):
        for process in self.processes:
            process.kill()
            process.wait(PATIENCE_S)
        shutil.rmtree(self.path)

    def start(self, *args, env=None, name="onceoverd", stderr=subprocess.STDOUT):
        clean = {key: value for key, value in os.environ.items() if key not in [*NAMES, "XDG_DATA_HOME"]}
        self.processes.append(subprocess.Popen(
            [program(name), *map(str, args)], cwd=self.cwd, env={**clean, "HOME": str(self.path), **(env or {})},
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=stderr, text=True,
        ))
        return self.processes[-1]

    def run(self, *args, code=0, **options):
        return finish(self.start(*args, **options), code)


def finish(process, code):
    output = process.communicate(timeout=PATIENCE_S)[0]
    assert process.returncode == code, f"{process.args[1:]} exited with {process.returncode}, not {code}: {output}"
    return output


def add(broker, queue, count=1):
    with broker.connect() as wire:
        same(wire.call("PUSHB", queue=queue, jobs=[{"name": "n", "data": {}}] * count)["ok"], True)


def queues(broker):
    with broker.connect() as wire:
        return sorted(wire.call("ListQueues")["queues"])


def waiting(broker, queue):
    with broker.connect() as wire:
        return wire.call("Count", queue=queue)["count"]


class Gate(Proxy):
    """Holds the first batch of jobs back until `opened` is set."""

    def __init__(self, port):
        super().__init__(port, self._hold)
        self.url, self.reached, self.opened = f"bunqueue://127.0.0.1:{self.port}", threading.Event(), threading.Event()

    def __exit__(self, *_):
        super().__exit__()
        self.opened.set()

    def _hold(self, chunk):
        if b"PUSHB" in chunk:
            self.reached.set()
            self.opened.wait()


class Terminal:
    """A pseudo-terminal that records what is written to it."""

    def __init__(self):
        self.text, (reader, self.fd) = "", pty.openpty()
        threading.Thread(target=self._read, args=(reader,), daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.close(self.fd)

    def _read(self, reader):
        # Linux reports the end of a terminal's output as an error.
        with contextlib.suppress(OSError), open(reader, "rb", buffering=0) as stream:
            while chunk := stream.read(4096):
                self.text += chunk.decode()

    def shows(self, text):
        until(f"the terminal shows {text!r}", lambda: text in self.text)


def start_move(home, broker, gate, queue, **options):
    """Starts a move of 3,000 jobs, and returns once its first batch is held at the gate."""
    add(broker, queue, 3_000)
    move = home.start("move", gate.url, "--port", broker.port, "--yes", env={"AUTH_TOKENS": TOKEN}, **options)
    until("the first batch is sent", lambda: gate.reached.is_set() or move.poll() is not None)
    assert move.poll() is None, move.stdout.read()
    return move


def suspend(broker):
    broker.process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, broker.process.pid, os.WSTOPPED)


def has_caller(broker):
    """Returns whether a command has connected to the maintenance socket. Linux lists the name once more for each connection."""
    name = json.loads(Path(broker.data, "onceover.db.control").read_text())["socket"]
    return Path("/proc/net/unix").read_bytes().count(f"@{name}".encode()) > 1


class Control:
    """Speaks to the maintenance socket of a broker directly."""

    def __init__(self, broker, secret=None):
        database = os.path.join(broker.data, "onceover.db")
        credentials = json.loads(Path(database + ".control").read_text())
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(PATIENCE_S)
        self.socket.connect("\0" + credentials["socket"])
        self.send({"secret": secret or credentials["clientSecret"], "database": database})
        with self.socket.makefile() as lines:
            self.welcome = lines.readline()

    def send(self, message):
        self.socket.sendall(json.dumps(message).encode() + b"\n")


@pytest.mark.parametrize("is_running", [True, False], ids=["running", "stopped"])
def test_relative_paths(server, is_running):
    """bare, relative and ~ paths name the same file as in a shell, with and without a running broker"""
    same(server.wire.call("PUSH", queue="theirs", data={}, durable=True)["ok"], True)
    with Home() as home, Broker(data=home.default_data) as broker:
        for suffix in ("", "-wal"):
            shutil.copy(server.file + suffix, home.cwd / f"bunq.db{suffix}")
        (home.cwd / "a b").mkdir()
        add(broker, "mine")
        if not is_running:
            broker.stop()
        for name in ("jobs.db", "./dot.db", "a b/100%?.db", "../up.db", "~/home.db"):
            home.run("backup", name)
            assert (home.cwd / name.replace("~", "..")).is_file(), name
            home.run("reset")
            home.run("restore", name)
        missing = f"the folder {home.cwd / 'new'} does not exist"
        for name, error in (("new/jobs.db", missing), ("new/", "names a folder"), ("a b", "names a folder"), ("jobs.db", "already exists")):
            contains(home.run("backup", name, code=DATA_NOT_USABLE), error)
        not_restored = 1 if is_running else DATA_NOT_USABLE
        for command, name, code, error in (
            ("backup", "jobs.db/a.db", DATA_NOT_USABLE, "jobs.db is not a folder"),
            ("restore", "a b", not_restored, "names a folder"),
            ("restore", "jobs.db/", not_restored, "names a folder"),
            ("restore", "jobs.db/a.db", not_restored, "the file is missing"),
            ("import", "a b", 1, "names a folder"),
            ("import", "bunq.db/a.db", 1, "does not exist"),
        ):
            contains(home.run(command, name, code=code), error)
        home.run("import", "bunq.db")
        if not is_running:
            broker.start()
        same(queues(broker), ["mine", "theirs"])


def test_relative_is_not_absolute():
    """a relative path is not confused with the absolute path that has the same components"""
    with Home() as home, Broker(data=home.default_data) as broker:
        absolute = home.path / "backup.db"
        relative = absolute.relative_to("/")
        (home.cwd / relative).parent.mkdir(parents=True)
        home.run("backup", absolute)
        add(broker, "meant")
        home.run("backup", home.cwd / relative)
        broker.stop()
        home.run("restore", relative)
        same(queues(broker.start()), ["meant"])


def test_port_selects():
    """--port and TCP_PORT select the broker on that port, in both programs, and leave the default one alone"""
    with Home() as home, Broker(data=home.default_data) as own, Broker() as other:
        add(own, "mine")
        for options in ({"name": "onceoverd"}, {"name": "onceover"}):
            add(other, "theirs")
            home.run("backup", "other.db", "--port", other.port, **options)
            contains(home.run("reset", f"--port={other.port}", **options), other.data)
            same(queues(other), [])
            home.run("--port", other.port, "restore", "other.db", "--data", other.data, **options)
            same(queues(other), ["theirs"])
            home.run("reset", env={"TCP_PORT": str(other.port)}, **options)
            same((queues(own), queues(other)), (["mine"], []))
            (home.cwd / "other.db").unlink()


def test_port_with_tls():
    """--port finds a broker that requires TLS and a token, and has no HTTP port"""
    with Home() as home:
        _, cert, key = authority(home.path, "test")
        with Broker(args=["--no-ui", "--tls-cert", cert, "--tls-key", key], env={"AUTH_TOKENS": "secret"}) as broker:
            contains(home.run("reset", "--port", broker.port), broker.data)


def test_ambiguous_target(server):
    """flags that contradict each other, or name no broker, change nothing"""
    with Home() as home, Broker(data=home.default_data) as own, Broker() as other, closed_port() as closed:
        add(own, "mine")
        add(other, "theirs")
        for port in (other.port, closed):
            contains(home.run("reset", "--port", port, "--data", own.data, code=USAGE), "--port and --data")
        for port in (closed, server.port):
            contains(home.run("reset", "--port", port, code=1), f"listening on 127.0.0.1:{port}")
        contains(home.run("reset", env={"TCP_PORT": str(closed)}, code=USAGE), "TCP_PORT")
        contains(home.run("reset", "--ui-port", closed, code=USAGE), "--ui-port")
        contains(home.run("reset", "--host", "127.0.0.2", "--port", own.port, code=1), "127.0.0.2")
        for name in ("onceoverd", "onceover"):
            home.run("reset", f"redis://127.0.0.1:{closed}", name=name, code=USAGE)
        own.stop()
        for port in (other.port, server.port):
            home.run("reset", "--port", port, "--data", own.data, code=USAGE)
        home.run("reset", "--port", closed, code=1)
        same((queues(own.start()), queues(other)), (["mine"], ["theirs"]))
        own.stop()
        # The flags that the stopped broker is started with.
        home.run("reset", "--port", closed, "--ui-port", 0, "--data", own.data)
        same(queues(own.start()), [])


def test_copied_data_folder():
    """a copy of a running broker's data folder does not lead to that broker"""
    with Home() as home, Broker() as broker:
        add(broker, "mine")
        shutil.copytree(broker.data, home.cwd / "copy")
        contains(home.run("reset", "--data", "copy"), "copy/onceover.db.kept")
        same(queues(broker), ["mine"])


def test_owner_only():
    """the socket needs the secret from a file that only the owner can read, and that file comes and goes with the broker"""
    with Home() as home, Broker() as broker:
        control = Path(broker.data, "onceover.db.control")
        same(stat.S_IMODE(control.stat().st_mode), 0o600)
        same(Control(broker, secret="guess").welcome, "")
        control.unlink()
        home.run("reset", "--data", broker.data)
        same(broker.stop(), 0)
        same(control.exists(), False)


def test_abandoned_before_restart():
    """a reset that was interrupted while the broker hung does not run at the next start"""
    with Home() as home, Broker() as broker:
        add(broker, "mine")
        suspend(broker)
        reset = home.start("reset", "--data", broker.data)
        until("the reset connects", lambda: has_caller(broker))
        reset.send_signal(signal.SIGINT)
        finish(reset, -signal.SIGINT)
        broker.kill()
        # What an earlier version leaves in this situation.
        Path(broker.data, "onceover.db.asked").write_text("reset\n")
        broker.start()
        until("the old request is gone", lambda: not Path(broker.data, "onceover.db.asked").exists())
        home.run("restore", "missing.db", "--data", broker.data, code=1)
        same(queues(broker), ["mine"])


def test_abandoned_while_suspended():
    """a reset whose caller died after sending it does not run when the broker resumes"""
    with Home() as home, Broker() as broker:
        add(broker, "mine")
        control = Control(broker)
        suspend(broker)
        control.send("reset")
        control.socket.close()
        broker.process.send_signal(signal.SIGCONT)
        # Commands run in order, so the reset has been handled when this one returns.
        home.run("restore", "missing.db", "--data", broker.data, code=1)
        same(queues(broker), ["mine"])


def test_named_pipe():
    """a named pipe is refused, and does not block later commands"""
    with Home() as home, Broker(data=home.default_data):
        os.mkfifo(home.cwd / "pipe")
        contains(home.run("restore", "pipe", code=1), "not a regular file")
        contains(home.run("import", "pipe", code=1), "not a bunqueue database")
        home.run("reset")


def test_damaged_backup():
    """a damaged backup is named as such, without advice to reset the healthy database"""
    with Home() as home, Broker(data=home.default_data) as broker:
        add(broker, "mine", 500)
        home.run("backup", "cut.db")
        os.truncate(home.cwd / "cut.db", (home.cwd / "cut.db").stat().st_size // 2)
        output = home.run("restore", "cut.db", code=1)
        contains(output, "cut.db: the backup is corrupt", "The database was not changed")
        (home.cwd / "package.json").write_text("{}")
        newer = bytearray((home.cwd / "cut.db").read_bytes())
        newer[60:64] = (999).to_bytes(4, "big")  # SQLite's user_version
        (home.cwd / "newer.db").write_bytes(newer)
        output += home.run("restore", "package.json", code=1) + home.run("restore", "newer.db", code=1)
        contains(output, "package.json: it is not an SQLite database. Choose a file that was created by", "newer.db: it was written by a newer")
        same(("reset" in output, "data folder" in output, waiting(broker, "mine")), (False, False, 500))


def test_concurrent_commands():
    """commands that are started together each get their own response"""
    with Home() as home, Broker(data=home.default_data) as broker:
        home.run("backup", "good.db")
        commands = [
            started for number in range(4) for started in (
                (home.start("restore", f"missing-{number}.db"), 1, f"missing-{number}.db"),
                (home.start("restore", "good.db"), 0, "from " + str(home.cwd / "good.db")),
                (home.start("reset"), 0, "the queues are empty"),
            )
        ]
        for process, code, text in commands:
            contains(finish(process, code), text)
        same(len([name for name in os.listdir(broker.data) if ".kept" in name and not name.endswith("-wal")]), 8)


def test_interrupted_move(server):
    """Ctrl-C stops a move with a report, and drops a reset that waits behind it; repeating the move completes it"""
    with Home() as home, Broker() as broker, Gate(server.port) as gate, Terminal() as terminal, Terminal() as other_terminal:
        move = start_move(home, broker, gate, "interrupted", stderr=terminal.fd)
        terminal.shows("0/3000 jobs")
        reset = home.start("reset", "--port", broker.port, stderr=other_terminal.fd)
        other_terminal.shows("Waiting for another")
        reset.send_signal(signal.SIGINT)
        finish(reset, -signal.SIGINT)
        move.send_signal(signal.SIGINT)
        until("the broker cancels the move", lambda: "move is being canceled" in "".join(broker.output))
        gate.opened.set()
        finish(move, INTERRUPTED)
        terminal.shows("onceoverd:")
        left = waiting(broker, "interrupted")
        assert 0 < left < 3_000, left
        contains(home.run("restore", "missing.db", "--port", broker.port, code=1), "missing.db")
        home.run("move", gate.url, "--port", broker.port, "--yes", env={"AUTH_TOKENS": TOKEN})
        same((waiting(broker, "interrupted"), server.wire.call("Count", queue="interrupted")["count"]), (0, 3_000))


def test_killed_caller(server):
    """a move stops when its caller is killed, and the next command gets its own response"""
    with Home() as home, Broker() as broker, Gate(server.port) as gate:
        move = start_move(home, broker, gate, "killed")
        move.kill()
        until("the broker cancels the move", lambda: "move is being canceled" in "".join(broker.output))
        restore = home.start("restore", "missing.db", "--data", broker.data)
        gate.opened.set()
        contains(finish(restore, 1), "missing.db")
        left = waiting(broker, "killed")
        assert left > 0 and left + server.wire.call("Count", queue="killed")["count"] == 3_000, left


def last_entry(home, env):
    entry = json.loads(home.run("activity", "--json", env=env).splitlines()[0])
    return entry["outcome"], entry["summary"], entry["detail"]


def copy_of(server, home, jobs):
    """Returns a bunqueue database with this many jobs."""
    for _ in range(jobs // 500):
        same(server.wire.call("PUSHB", queue="theirs", jobs=[{"name": "n", "data": "x" * 100, "durable": True}] * 500)["ok"], True)
    for suffix in ("", "-wal"):
        shutil.copy(server.file + suffix, home.cwd / f"bunq.db{suffix}")
    return home.cwd / "bunq.db"


def limit_file_size(broker, size):
    """Makes writes fail as on a full disk, which needs no privileges."""
    resource.prlimit(broker.process.pid, resource.RLIMIT_FSIZE, (size, resource.RLIM_INFINITY))


def test_no_room_to_replace():
    """a reset or a restore that cannot write leaves the broker running, its clients connected and no file behind"""
    with Home() as home, Broker(data=home.default_data) as broker, broker.connect() as wire:
        home.run("backup", "empty.db")
        add(broker, "mine", 5)
        files = sorted(os.listdir(broker.data))
        limit_file_size(broker, 20_000)
        for command in (["reset"], ["restore", "empty.db"]):
            contains(home.run(*command, code=1, env=broker.activity_env), "cannot replace", "file too large")
            same((wire.call("Count", queue="mine")["count"], sorted(os.listdir(broker.data))), (5, files))
            same(last_entry(home, broker.activity_env)[0], "failed")
        limit_file_size(broker, resource.RLIM_INFINITY)
        home.run("reset")
        same(queues(broker), [])


def test_no_room_to_import(server):
    """an import that runs out of space leaves the broker running, and prints and records what it has imported"""
    with Home() as home, Broker(data=home.default_data) as broker:
        source, files = copy_of(server, home, 4_000), sorted(os.listdir(broker.data))
        limit_file_size(broker, Path(broker.data, "onceover.db-wal").stat().st_size + 600_000)
        output = home.run("import", source, code=1, env=broker.activity_env)
        limit_file_size(broker, resource.RLIM_INFINITY)
        count = waiting(broker, "theirs")
        contains(output, f"Imported so far: {count} waiting jobs")
        outcome, summary, detail = last_entry(home, broker.activity_env)
        same((outcome, summary), ("partial", f"Imported {count} waiting jobs from the bunqueue database `{source}`"))
        contains(detail, "The import stopped")
        same(sorted(os.listdir(broker.data)), files)
        home.run("import", source, env=broker.activity_env)
        same(last_entry(home, broker.activity_env), ("done", f"Imported {4_000 - count} waiting jobs from the bunqueue database `{source}`", None))


def test_interrupted_import(server):
    """Ctrl-C stops an import, which prints and records what it has imported"""
    with Home() as home, Broker(data=home.default_data) as broker:
        source = copy_of(server, home, 2_000)
        # The first batch waits for this lock.
        with contextlib.closing(sqlite3.connect(Path(broker.data, "onceover.db"), timeout=PATIENCE_S)) as other, Terminal() as terminal:
            other.execute("BEGIN IMMEDIATE")
            command = home.start("import", source, env=broker.activity_env, stderr=terminal.fd)
            terminal.shows("0/2000 jobs")
            command.send_signal(signal.SIGINT)
            until("the broker cancels the import", lambda: "import is being canceled" in "".join(broker.output))
            other.rollback()
            finish(command, INTERRUPTED)
            count = waiting(broker, "theirs")
            terminal.shows(f"Imported so far: {count or 'nothing'}")
        outcome, summary, _ = last_entry(home, broker.activity_env)
        same((outcome, summary.split(" `")[0]), ("partial", f"Imported {count} waiting jobs from the bunqueue database") if count
             else ("failed", "Import the bunqueue database"))


def test_killed_backup():
    """the next backup removes what a killed one has left in its folder"""
    with Home() as home, Broker(data=home.default_data) as broker:
        add(broker, "mine", 5_000)
        # The system kills the command when its copy reaches this size.
        limits = ((resource.RLIMIT_FSIZE, 100_000), (resource.RLIMIT_CORE, 0))
        killed = subprocess.run(
            [program(), "backup", "first.db", "--data", broker.data], cwd=home.cwd, env={"ONCEOVER_ACTIVITY_LOG": "off"}, timeout=PATIENCE_S,
            preexec_fn=lambda: [resource.setrlimit(name, (size, size)) for name, size in limits], check=False,
        )
        same(killed.returncode, -signal.SIGXFSZ)
        assert list(home.cwd.glob("first.db.part-*")), os.listdir(home.cwd)
        home.run("backup", "second.db")
        same(os.listdir(home.cwd), ["second.db"])


@pytest.mark.parametrize("setting", ["startAfresh", "restore", "import", "empty"])
def test_confirmation_for_other_data(server, setting):
    """the UI's confirmation is refused after a restart or a reset"""
    def data_id():
        return broker.rpc({"type": "settings"})["dataId"]

    def confirm(seen):
        return broker.rpc({"type": "changeSetting", "change": {"setting": setting, "path": str(path), "dataId": seen}})

    with Home() as home, Broker(data=home.default_data) as broker:
        home.run("backup", "empty.db")
        path = copy_of(server, home, 500) if setting == "import" else home.cwd / "empty.db"
        for replace in (lambda: (broker.stop(), broker.start()), lambda: home.run("reset")):
            seen = data_id()
            replace()
            add(broker, "mine")
            contains(confirm(seen)["message"], "its database was replaced")
            same(queues(broker), ["mine"])
        same(confirm(data_id())["ok"], True)


def test_port_of_a_broker_without_a_socket():
    """TCP_PORT never falls back to the default database if it names a broker, such as one in a container"""
    with Home() as home, Broker(data=home.default_data) as own, Broker() as other, Proxy(other.port) as proxy:
        add(own, "mine")
        own.stop()
        contains(home.run("reset", env={"TCP_PORT": str(proxy.port)}, code=USAGE), "TCP_PORT")
        same(queues(own.start()), ["mine"])
