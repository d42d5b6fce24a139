"""A Redis server of its own for one test, real programs that use BullMQ there, and the commands of `onceoverd`."""
import atexit
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import threading

from kit.assertions import PATIENCE_S, until
from kit.broker import NAMES, program
from kit.ports import reserve_port
from kit.programs import find_program

HERE = os.path.dirname(os.path.abspath(__file__))


class Refused(Exception):
    """The server answered with an error."""


class Redis:
    """A server on a free port of 127.0.0.1 that keeps nothing; `options` are those of redis.conf.

    `disabled` lists commands to remove. `sentinel` makes the server a Sentinel with these lines in its configuration file.
    """

    def __init__(self, disabled=(), sentinel=None, **options):
        self.disabled, self.sentinel = disabled, sentinel
        self.port, self.folder = options.get("port") or reserve_port(), tempfile.mkdtemp(prefix="onceover-redis-")
        self.options, self.process, self.reader = options, None, None
        # Proxy hooks send commands from other threads.
        self.lock = threading.Lock()
        atexit.register(self.remove)
        try:
            self.start()
        except BaseException:
            self.remove()
            raise

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.remove()

    @property
    def url(self):
        return f"redis://127.0.0.1:{self.port}"

    def start(self):
        settings = {"port": self.port, "bind": "127.0.0.1", "save": "", "dir": self.folder, "daemonize": "no", **self.options}
        words = [word for name, value in settings.items() for word in (f"--{name.replace('_', '-')}", str(value))]
        words += [word for command in self.disabled for word in ("--rename-command", command, "")]
        if self.sentinel:
            file = os.path.join(self.folder, "sentinel.conf")
            with open(file, "w", encoding="utf-8") as config:
                config.write("\n".join(self.sentinel))
            words = [file, "--sentinel", *words]
        self.process = subprocess.Popen([find_program("redis"), *words], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        self.reconnect()

    def stop(self, how=signal.SIGTERM):
        if self.process and self.process.poll() is None:
            self.process.send_signal(how)
            self.process.wait(PATIENCE_S)
        self.reader = None

    def remove(self):
        atexit.unregister(self.remove)
        # Redis delays SIGTERM until its next timer tick, and until its replicas have caught up.
        self.stop(signal.SIGKILL)
        shutil.rmtree(self.folder, ignore_errors=True)

    def reconnect(self):
        self.reader = None
        until("Redis answers", self._answers)

    def _answers(self):
        assert self.process.poll() is None, f"redis-server ended with {self.process.returncode}"
        try:
            if password := self.options.get("requirepass"):
                return self("AUTH", password) == "OK"
            return self("PING") == "PONG"
        except (OSError, Refused):
            self.reader = None
            return False

    def __call__(self, *words):
        """The answer to one command: texts as str, binary ones as bytes."""
        parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
        with self.lock:
            if self.reader is None:
                self.reader = socket.create_connection(("127.0.0.1", self.port), PATIENCE_S).makefile("rwb")
            self.reader.write(b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts))
            self.reader.flush()
            return self._read()

    def wait_for_sync(self):
        """Waits until this replica has loaded its primary's data. While it loads, it refuses reads."""
        until("the replica is in sync", lambda: "master_link_status:up" in self("INFO", "replication"))

    def _read(self):
        line = self.reader.readline()
        if not line:
            raise ConnectionError("closed")
        kind, rest = line[:1], line[1:-2]
        if kind == b"-":
            raise Refused(rest.decode())
        if kind == b":":
            return int(rest)
        if kind == b"+":
            return rest.decode()
        if kind == b"*":
            return [self._read() for _ in range(int(rest))]
        if rest == b"-1":
            return None
        text = self.reader.read(int(rest) + 2)[:-2]
        try:
            return text.decode()
        except UnicodeDecodeError:
            return text

    def saved(self, beginning):
        """Everything whose name begins so: name → what `RESTORE` takes, and the time left."""
        names = [name for name in self("KEYS", "*") if name.startswith(beginning)]
        found = {name: (self("DUMP", name), self("PTTL", name)) for name in sorted(names)}
        # One may have come to its end meanwhile.
        return {name: (value, ttl) for name, (value, ttl) in found.items() if value is not None and ttl not in (-2, 0)}

    def exact(self, beginning):
        """What stands there to the last byte; but the fields of a hash have no order, and two dumps of the same one can differ."""
        names = (name for name in self("KEYS", "*") if name.startswith(beginning))
        return {name: _pairs(self("HGETALL", name)) if self("TYPE", name) == "hash" else self("DUMP", name) for name in names}

    def meaning(self, beginning):
        """What stands there, without the moments, which differ from one time to the next."""
        return {name: self._value(name) for name in sorted(self("KEYS", "*")) if name.startswith(beginning)}

    def _value(self, name):
        kind, bounded = self("TYPE", name), self("PTTL", name) > 0
        if kind == "string":
            return self("GET", name), bounded
        if kind == "list":
            return self("LRANGE", name, 0, -1)
        if kind == "set":
            return sorted(self("SMEMBERS", name))
        if kind == "zset":
            pairs = self("ZRANGE", name, 0, -1, "WITHSCORES")
            # Priorities count, moments do not.
            return list(zip(pairs[::2], pairs[1::2])) if name.endswith(":prioritized") else pairs[::2]
        if kind == "hash":
            return _fields(self("HGETALL", name))
        return [_fields(entry[1]) for entry in self("XRANGE", name, "-", "+")]

    def restore(self, beginning, saved):
        for name in self.saved(beginning):
            self("DEL", name)
        for name, (value, ttl) in saved.items():
            self("RESTORE", name, max(ttl, 0), value)


def _pairs(flat):
    return dict(zip(flat[::2], flat[1::2]))


def _fields(pairs):
    """Names with values; of moments only that they are there, and of JSON what it says."""
    found = _pairs(pairs)
    for name in ("timestamp", "finishedOn", "processedOn"):
        found.update({name: "a moment"} if name in found else {})
    if found.get("event") == "delayed":
        found["delay"] = "a moment"
    if "opts" in found:
        found["opts"] = json.loads(found["opts"])
    return found


class Program:
    """A program with both versions of BullMQ."""

    def __init__(self, redis, *flags):
        command = ["node", os.path.join(HERE, "program.js"), redis.url, *flags]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.redis = redis
        atexit.register(self.end)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.end()

    def ask(self, do, bullmq, prefix, queue, **more):
        self.process.stdin.write(json.dumps({"do": do, "bullmq": bullmq, "prefix": prefix, "queue": queue, **more}) + "\n")
        self.process.stdin.flush()
        line = self.process.stdout.readline()
        if not line:
            self.process.wait(PATIENCE_S)
        assert line, f"the program ended over {do} in {queue}"
        return json.loads(line)

    def end(self):
        atexit.unregister(self.end)
        if self.process.poll() is None:
            try:
                self.process.stdin.close()
                self.process.wait(PATIENCE_S)
            finally:
                self.process.kill()


def documented_rules(level):
    """Returns the ACL rules of docs/bullmq.md, "Redis permissions", without the password. The level is "read", "release" or "change"."""
    with open(os.path.join(HERE, "..", "..", "docs", "bullmq.md"), encoding="utf-8") as page:
        blocks = re.findall(r"```text\n(ACL SETUSER .*?)```", page.read(), re.DOTALL)
    lines = "".join(blocks[:["read", "release", "change"].index(level) + 1]).splitlines()
    return [rule for line in lines for rule in line.split()[3:] if rule != ">PASSWORD"]


def make(redis, *names, bullmq="bullmq5"):
    """Makes the queues of scenarios.json."""
    subprocess.run(["node", os.path.join(HERE, "make.js"), redis.url, "--bullmq", bullmq, *names], check=True, timeout=4 * PATIENCE_S)


def onceoverd(*words, answer="", **env):
    """Runs a command and returns its exit code, stdout and stderr."""
    clean = {name: value for name, value in os.environ.items() if name not in [*NAMES, "REDISCLI_AUTH"]}
    done = subprocess.run([program(), *words], input=answer, capture_output=True, text=True, env={**clean, **env}, timeout=4 * PATIENCE_S)
    return done.returncode, done.stdout, done.stderr


def rows(command, *words, **env):
    """What a command prints with `--json`."""
    code, out, said = onceoverd(command, *words, "--json", **env)
    assert code == 0, f"{code}: {said}"
    return [json.loads(line) for line in out.splitlines()]


def keys(*words, **env):
    return rows("keys", *words, **env)
