"""Maintenance commands act on the broker and the file that were named, and only while their caller lives."""
import json
import os
import shutil
import signal
import socket
import stat
import threading
from pathlib import Path

import pytest

from attach.bunqueue_servers import TOKEN
from kit.assertions import PATIENCE_S, contains, same, until
from kit.broker import Broker, closed_port
from kit.certificates import authority
from kit.proxy import Proxy
from maintenance.home import DATA_NOT_USABLE, INTERRUPTED, USAGE, Home, Terminal, add, finish, queues, waiting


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


def test_port_of_a_broker_without_a_socket():
    """TCP_PORT never falls back to the default database if it names a broker, such as one in a container"""
    with Home() as home, Broker(data=home.default_data) as own, Broker() as other, Proxy(other.port) as proxy:
        add(own, "mine")
        own.stop()
        contains(home.run("reset", env={"TCP_PORT": str(proxy.port)}, code=USAGE), "TCP_PORT")
        same(queues(own.start()), ["mine"])
