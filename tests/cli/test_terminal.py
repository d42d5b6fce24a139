"""Output on a real pseudo-terminal, in pipes and on a full disk, and the health check."""
import contextlib
import fcntl
import json
import os
import pty
import re
import struct
import subprocess
import tempfile
import termios
import threading
import unicodedata

import pytest

from conformance.drivers import TOKEN, BullMq
from kit.assertions import PATIENCE_S, contains, same, until
from kit.broker import BARE_ENV, Broker, closed_port, program
from kit.certificates import authority
from kit.ports import reserve_port

RAW = "\x1b]0;title\x07\x9b2J\u202e\u2066"
COLOR = re.compile(r"\x1b\[\d+m")
ERASE = "\r\x1b[K"


class Terminal:
    """Runs `onceoverd` with stdout and stderr on a terminal of this width."""

    def __init__(self, *args, columns=80, **env):
        reader, writer = pty.openpty()
        fcntl.ioctl(writer, termios.TIOCSWINSZ, struct.pack("4H", 24, columns, 0, 0))
        self.process = subprocess.Popen([program(), *map(str, args)], stdin=subprocess.DEVNULL, stdout=writer, stderr=writer, env=BARE_ENV | env)
        os.close(writer)
        self.data, self.thread = b"", threading.Thread(target=self._read, args=(reader,), daemon=True)
        self.thread.start()

    def _read(self, reader):
        # Linux reports the end of a terminal's output as an error.
        with contextlib.suppress(OSError), open(reader, "rb", buffering=0) as stream:
            while chunk := stream.read(4096):
                self.data += chunk

    def finish(self):
        """Waits for the program to exit, and returns all its output."""
        try:
            self.process.wait(PATIENCE_S)
        finally:
            self.process.kill()
        self.thread.join(PATIENCE_S)
        return self.data.decode().replace("\r\n", "\n")


def run(*args, stdout=subprocess.PIPE, **env):
    return subprocess.run([program(), *map(str, args)], stdin=subprocess.DEVNULL, stdout=stdout, stderr=subprocess.PIPE, text=True,
                          env=BARE_ENV | env, timeout=PATIENCE_S)


def visible_lines(output):
    """Returns the lines that remain on the screen."""
    return [COLOR.sub("", line.split(ERASE)[-1]) for line in output.split("\n")]


def width(line):
    return sum(2 if unicodedata.east_asian_width(character) == "W" else 1 for character in line)


@pytest.fixture(scope="module")
def mail_server():
    """BullMQ with a failed job and a key in the queue `mail`. Tests only read it."""
    with contextlib.ExitStack() as stack:
        server = BullMq(stack, "bullmq5")
        server.add_in_state("mail", "failed")
        server.add("mail", key="order")
        yield server


def test_color(mail_server):
    """a terminal gets color, unless NO_COLOR is set or it is dumb, and a pipe gets none"""
    for args in (["jobs", mail_server.address()], ["keys", mail_server.address()], ["--help"], ["kyes"]):
        assert COLOR.search(Terminal(*args).finish()), args
        assert not COLOR.search(Terminal(*args, NO_COLOR="1").finish()), args
        assert "\x1b" not in Terminal(*args, TERM="dumb").finish(), args
        piped = run(*args)
        assert "\x1b" not in piped.stdout + piped.stderr, args


def test_tables(onceover_server):
    """tables fit the terminal, keep job IDs whole, and are not shortened in a pipe"""
    key = "注文-" * 30
    job = onceover_server.add("notifications", name="send-welcome-email", key=key, data={"text": "word " * 40})
    for command in ("keys", "jobs", "adds", "queues"):
        for columns in (40, 80, 120):
            lines = visible_lines(Terminal(command, onceover_server.address(), columns=columns).finish())
            assert 0 < max(map(width, lines)) <= columns, (columns, lines)
    contains(Terminal("jobs", onceover_server.address()).finish(), job)
    contains(run("keys", onceover_server.address(), COLUMNS="40").stdout, key)


def test_hints(onceover_server, mail_server):
    """common mistakes get a hint, and previews and details are readable"""
    address, job = onceover_server.address(), onceover_server.add("hints", name="send", data={"to": "ada"})
    # A name this long fails to resolve without a DNS query.
    contains(run("jobs", "x" * 70).stderr, "Cannot resolve host", "--queue")
    for args in (["jobs", "--id", f"…{job[-6:]}"], ["remove", job[-6:]], ["replay", f"...{job[-6:]}"]):
        done = run(args[0], address, "--queue", "hints", *args[1:])
        same(done.returncode, 3)
        contains(done.stderr, "shortened ID", f"--find {job[-6:]}")
    contains(run("jobs", address, "--find", job[-6:]).stdout, job)
    for args in (["jobs"], ["retry", "--queue", "hints", "--all"]):
        contains(run(*args, address, "--find", "added:today").stderr, "`added:today`", "only in the UI")
    for args in (["add", address, "my queue", "--data", "{}"], ["jobs", address, "--queue", "my queue"]):
        message = run(*args).stderr
        contains(message, "invalid characters. Use only A-Z")
        assert "will create" not in message, message
    contains(run("queues", address).stderr, "No worker has registered")
    same(run("queues", mail_server.address()).stderr, "")
    contains(run("remove", address, "--queue", "hints", job).stderr, 'send: {"to":"ada"}')
    details = run("jobs", address, "--queue", "hints", "--id", job).stdout
    assert '"maxAttempts":' in details and "null" not in details, details


def test_progress(mail_server):
    """scans show progress on a terminal and erase it"""
    for command in ("keys", "jobs", "adds"):
        output = Terminal(command, mail_server.address()).finish()
        assert re.search(re.escape(ERASE) + r"[^\r\n]*\d[^\r\n]*" + re.escape(ERASE), output), (command, output)


def test_write_errors(mail_server):
    """a full disk is an error, and a closed pipe is not"""
    address = mail_server.address()
    lines = [[command, address, *json_flag] for command in ("keys", "adds", "jobs", "queues") for json_flag in ([], ["--json"])]
    for args in [*lines, ["jobs", address, "--queue", "mail", "--id", "1"], ["--help"], ["--version"]]:
        with open("/dev/full", "wb") as full:
            done = run(*args, stdout=full)
        same((args, done.returncode), (args, 1))
        contains(done.stderr, "cannot write to stdout", "no space left")
        reader, writer = os.pipe()
        os.close(reader)
        done = run(*args, stdout=writer)
        os.close(writer)
        same((args, done.returncode, "cannot write" in done.stderr), (args, 0, False))


def test_escaping(bullmq_server):
    """text from a server is escaped in tables, prompts and errors, and --json has one equal object per line"""
    queue, address = f"raw{RAW}", bullmq_server.address()
    job = bullmq_server.add(queue, name=RAW, key=RAW, data={"text": RAW})
    bullmq_server.redis("HSET", f"bull:{queue}:{job}", "data", json.dumps({"text": RAW}, indent=2, ensure_ascii=False))
    for args in (["keys"], ["adds"], ["jobs"], ["jobs", "--id", job], ["remove", job], ["release", RAW], ["retry", RAW]):
        for json_flag in ([], ["--json"]):
            done = run(args[0], address, "--queue", queue, *args[1:], *json_flag)
            output = done.stdout + done.stderr
            assert output and not set(output) & set("\x1b\x07\x9b\u202e\u2066"), (args, output)
    misspelled = run("keys", address, "--queue", f"rax{RAW}")
    assert misspelled.returncode == 1 and "\x1b" not in misspelled.stderr, misspelled
    (line,) = run("jobs", address, "--queue", queue, "--json").stdout.splitlines()
    same((json.loads(line)["queue"], json.loads(line)["data"]), (queue, {"text": RAW}))


def test_banner():
    """on a terminal the broker prints its addresses and no log lines, unless RUST_LOG is set"""
    def start(**env):
        with tempfile.TemporaryDirectory(prefix="onceover-test-") as data:
            terminal = Terminal("--port", 0, "--ui-port", 0, "--data", data, **env)
            try:
                until("the banner is printed", lambda: b"Ctrl-C" in terminal.data)
            finally:
                terminal.process.terminate()
            return "\n".join(line for line in visible_lines(terminal.finish()) if "open-file limit" not in line)

    link = r"http://127\.0\.0\.1:\d+/#token=\S+"
    addresses = rf"  Broker +127\.0\.0\.1:\d+ \(BullMQ, Bull and bunqueue\)\n  Web UI +{link}\n  Read-only link +{link}\n"
    expected = rf"Onceover [\d.]+\n\n{addresses}\nThe read-only link restricts only the web UI\..*\n\nPress Ctrl-C to stop\.\n"
    output = start()
    assert re.fullmatch(expected, output), output
    contains(start(RUST_LOG="info"), " INFO stopping")


def test_health(onceover_server):
    """health checks the broker that is named, including one with TLS, tokens and no HTTP API"""
    http = onceover_server.broker.url.rsplit(":", 1)[1]
    with tempfile.TemporaryDirectory(prefix="onceover-test-") as folder, closed_port() as closed:
        cert, key = authority(folder, "test")[1:]
        flags = ["--no-ui", "--tls-cert", cert, "--tls-key", key]
        with Broker(args=flags, env={"AUTH_TOKENS": TOKEN}) as broker:
            for done in (run("health", "--port", broker.port, *flags), run("health", "--data", broker.data),
                         run("health", TCP_PORT=str(broker.port), HTTP_PORT=str(closed)), run("health", "--ui-port", http, HTTP_PORT=str(closed))):
                same((done.args, done.returncode, done.stderr), (done.args, 0, ""))
                same((json.loads(done.stdout)["status"], "queues" in json.loads(done.stdout)), ("healthy", True))
        for flags in (["--port", closed], ["--ui-port", closed], ["--data", folder], ["--port", reserve_port(), "--ui-port", http]):
            done = run("health", *flags, HTTP_PORT=http, TCP_PORT=str(onceover_server.port))
            same((flags, done.returncode, done.stdout), (flags, 1, ""))


def test_a_narrow_list_shows_that_a_job_was_brought_back(broker):
    queue = ("--port", broker.port, "--queue", "order-confirmations")
    with broker.connect() as wire:
        job = wire.call("PUSH", queue=queue[-1], name="send-confirmation", data={})["id"]
    for change in (("remove", job), ("replay", "--removed", job)):
        same(run(*change, *queue, "--yes", **broker.activity_env).returncode, 0)
    contains(Terminal("jobs", "--removed", *queue, **broker.activity_env).finish(), "brought back")
    contains(run("jobs", "--removed", *queue, **broker.activity_env).stdout, "removed, brought back")
