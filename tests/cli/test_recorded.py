"""Compares the exit codes, JSON output and effects of the command lines in commands.py with recorded.json.

Output can have more fields than the recording. Text for people is not recorded. To record the lines in `commands.CHANGED`:

  UPDATE_SNAPSHOTS=1 pytest tests/cli/test_recorded.py -k test_changed

The other lines hold the behavior of the last release, so they are recorded only from its executable:

  UPDATE_SNAPSHOTS=1 RECORD_RELEASE=1 ONCEOVERD=PATH pytest tests/cli/test_recorded.py -k test_released
"""
import contextlib
import fcntl
import functools
import itertools
import json
import os
import re
import shlex
import shutil
import sqlite3
import subprocess
import threading
from pathlib import Path

import pytest

from cli import broker_commands, commands
from conformance.drivers import HOUR, TOKEN, BullMq, Bunqueue, Onceover
from kit.assertions import PATIENCE_S, same
from kit.broker import BARE_ENV, DATA_FOLDER, Broker, closed_port, program
from kit.certificates import authority
from kit.mcp import Mcp
from kit.ports import reserve_port

RECORDING = Path(__file__).with_name("recorded.json")
TABLES = {
    "local": commands.EVERY_SERVER.replace(" {address}", "") + commands.LOCAL,
    "bullmq": commands.EVERY_SERVER + commands.BULLMQ,
    "bunqueue": commands.EVERY_SERVER + commands.BUNQUEUE,
    # All lines of this table are in `commands.CHANGED`.
    "mcp": "",
    "broker": broker_commands.BROKER,
    "maintenance": broker_commands.MAINTENANCE,
}
DRIVERS = {"local": Onceover, "bullmq": functools.partial(BullMq, package="bullmq5"), "bunqueue": Bunqueue}
# Lines that were recorded after the rule of the queue `ruled` had been removed.
WITHOUT_RULE = {"rule ruled --json --port {port}"}
JOBS = {"completed": {}, "failed": {}, "active": {}, "waiting": {"key": "plain"}, "delayed": {"key": "timed", "ttl": HOUR},
        "prioritized": {"key": "-dash"}}
KEYS = [options["key"] for options in JOBS.values() if options]
# Fields whose values are sentences for people, or differ between runs.
MASKED = {"why", "reason", "client", "ttlMs"}


def fill(driver, queue):
    """Adds a job in each state and one duplicate, and returns the job IDs by state."""
    jobs = {state: driver.add_in_state(queue, state, data={"to": "ada", "kind": state}, **options) for state, options in JOBS.items()}
    driver.add(queue, data={"to": "eve"}, key="plain")
    return jobs


def snapshot(driver, queue, jobs):
    states = {f"job {name}": driver.state(queue, job) for name, job in jobs.items()}
    return states | {f"key {key}": "held" if driver.owner(queue, key) else None for key in KEYS}


def normalize(value, names, field=None):
    """Replaces times, sentences and generated IDs with placeholders, and drops stack frames."""
    if isinstance(value, dict):
        return {key: normalize(item, names, key) for key, item in value.items()}
    if isinstance(value, list):
        return [normalize(item, names, field) for item in value]
    if value is not None and field in MASKED:
        return f"<{type(value).__name__}>"
    if isinstance(value, str):
        return names.get(value) or re.sub(r"^[0-9a-f]{8}-[0-9a-f-]{27}$", "<id>", value.split("\n    at ")[0])
    return "<time>" if isinstance(value, int) and value > 10**12 else value


def without_prose(schema):
    if not isinstance(schema, dict):
        return schema
    return {key: without_prose(value) for key, value in schema.items() if key not in ("description", "title")}


def matches(actual, recorded):
    """Compares two values. An object can have fields that the recording lacks, because adding one breaks no script."""
    if isinstance(recorded, dict):
        return isinstance(actual, dict) and all(key in actual and matches(actual[key], value) for key, value in recorded.items())
    if isinstance(recorded, list):
        return isinstance(actual, list) and len(actual) == len(recorded) and all(map(matches, actual, recorded))
    return type(actual) is type(recorded) and actual == recorded


class Server:
    """A server with the queues `mail` and `other`. The local broker also has a rule on the queue `ruled`."""

    def __init__(self, stack, kind):
        self.driver, self.numbers = DRIVERS[kind](stack), itertools.count(1)
        if kind == "local":
            # The active job gets no heartbeats, and must stay active for as long as the tests take.
            same(self.driver.wire.call("SetStallConfig", queue="mail", config={"enabled": False})["ok"], True)
        self.mail, self.other = fill(self.driver, "mail"), self.driver.add("other", key="single")
        if kind == "bullmq":
            self.driver.redis("SET", "bull:mail:de:stuck", "404")
        if kind == "local":
            self.change_rule("--all")

    def change_rule(self, flag):
        command = [program(), "rule", "ruled", flag, "--port", str(self.driver.port)]
        subprocess.run(command, env={"AUTH_TOKENS": TOKEN}, check=True, capture_output=True, timeout=PATIENCE_S)


class Shared:
    """The servers and files that the command lines share. Each is created when a line first needs it."""

    def __init__(self, stack, folder):
        self.stack, self.folder, self.servers = stack, folder, {}
        self.closed = stack.enter_context(closed_port())

    def server(self, kind, is_writable=False):
        """Returns the server that no line changes, or a second one on which each line changes only a queue of its own."""
        if (kind, is_writable) not in self.servers:
            self.servers[kind, is_writable] = Server(self.stack, kind)
        return self.servers[kind, is_writable]

    def file(self, name):
        path = self.folder / name
        if path.exists():
            return path
        if name == "bunqueue.db":
            copy_database(self.server("bunqueue").driver.server.file, path)
        elif name == "old.db":
            with Broker() as broker, broker.connect() as wire:
                for queue in ("first", "second"):
                    wire.call("PUSH", queue=queue, name="ship", data={})
                broker.stop()
                copy_database(Path(broker.data, "onceover.db"), path)
        else:
            for source, target in zip(authority(self.folder, "test")[1:], ("cert.pem", "key.pem"), strict=True):
                os.rename(source, self.folder / target)
        return path


def copy_database(source, target):
    with contextlib.closing(sqlite3.connect(source)) as database:
        database.execute("VACUUM INTO ?", [str(target)])


def select_servers(shared, stack, table, line):
    """Returns the server that the line's placeholders refer to, and the local broker."""
    if "ruled" in line:
        own = Server(stack, "local")
        if line in WITHOUT_RULE:
            own.change_rule("--stop")
        return own, own
    local = shared.server("local", is_writable="{q}" in line)
    if table in ("bullmq", "bunqueue"):
        return shared.server(table, is_writable="{q}" in line), local
    if table == "maintenance" and re.search(r"\{(address|wrong|port)\}", line):
        target = shared.server("bunqueue", is_writable=True)
        for queue in ("first", "second"):
            stack.callback(target.driver.wire.call, "Obliterate", queue=queue)
        return target, local
    return local, local


def run_line(shared, stack, root, table, line):
    """Runs a command line in a new folder under `root`, and returns what is recorded about it."""
    server, local = select_servers(shared, stack, table, line)
    driver, broker, queue, folder = server.driver, local.driver.broker, f"own-{next(server.numbers)}", root / "here"
    folder.mkdir()
    for name in re.findall(r"\.\./(\w+\.\w+)", line):
        shutil.copy(shared.file(name), root)
    jobs = fill(driver, queue) if "{q}" in line else server.mail
    values = {"address": driver.address(), "wrong": driver.address(secret="wrong"), "port": driver.port, "closed": shared.closed,
              "free": reserve_port() if "{free}" in line else None, "local": broker.port, "http": broker.url.rsplit(":", 1)[1],
              "data": broker.data, "link": f"{broker.url}/#token={broker.token}", "here": folder, "q": queue, **jobs}
    command, _, answer = line.format(**values).partition(" <<< ")
    args = shlex.split(command)
    env = {**BARE_ENV, "HOME": str(folder), "TCP_PORT": "0", "HTTP_PORT": "0"}
    if table not in ("broker", "maintenance"):
        env |= {"TCP_PORT": str(broker.port), "AUTH_TOKENS": TOKEN}
    while args and re.match(r"[A-Z_]+=", args[0]):
        env.update([args.pop(0).split("=", 1)])
    if table == "mcp":
        return list_tools(args, env)
    if table == "broker":
        return run_broker(args, env, folder, values["free"])
    if table == "maintenance":
        (folder / "data").mkdir()
        shutil.copy(shared.file("old.db"), folder / "data" / "onceover.db")
    before = snapshot(driver, queue, jobs) if "{q}" in line else None
    stdin = "".join(f"{word}\n" for word in shlex.split(answer))
    done = subprocess.run([program(), *args], input=stdin, env=env, cwd=folder, capture_output=True, text=True, timeout=PATIENCE_S)
    result = {"exit": done.returncode}
    if "--json" in args:
        # BullMQ's IDs are small numbers that are the same in every run.
        names = {} if table == "bullmq" else {job: f"<{name}>" for name, job in {**jobs, "other": server.other}.items()}
        result["stdout"] = [normalize(json.loads(row), names | {queue: "<q>"}) for row in done.stdout.splitlines()]
    if before:
        result["changes"] = sorted(f"{name}: {now or 'gone'}" for name, now in snapshot(driver, queue, jobs).items() if now != before[name])
    if table == "maintenance":
        result["databases"] = databases(folder)
    return result


def list_tools(args, env):
    with Mcp(*args, env=env) as mcp:
        tools = [{"name": name, **{part: without_prose(tool[part]) for part in ("inputSchema", "annotations")}}
                 for name, tool in sorted(mcp.tools().items())]
    return {"exit": mcp.process.returncode, "stdout": tools}


def run_broker(args, env, folder, free):
    """Runs a command that may start a broker, and reports what it serves: `tcp` and `http`, on the `{free}` port or any other."""
    process = subprocess.Popen([program(), *args], env=env, cwd=folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                               stderr=subprocess.DEVNULL, text=True)
    watchdog = threading.Timer(PATIENCE_S, process.kill)
    watchdog.start()
    serves = []
    for line in process.stdout:
        if found := re.match(r"(onceoverd listening on |window at http://)\S+:(\d+)", line):
            serves.append(f"{'http' if 'http' in found[1] else 'tcp'} on {'{free}' if int(found[2]) == free else 'any port'}")
            if len(serves) == 1:
                process.terminate()
    code = process.wait()
    watchdog.cancel()
    return {"exit": code, "serves": serves, "databases": databases(folder)} if code == 0 else {"exit": code}


def databases(folder):
    """Lists the database files in a folder, each with the queues that have jobs."""
    found = []
    for path in sorted(path for path in folder.rglob("*") if path.is_file() and path.suffix in (".db", "")):
        with contextlib.closing(sqlite3.connect(path)) as database:
            queues = [queue for (queue,) in database.execute("SELECT DISTINCT queue FROM job_overview ORDER BY 1")]
        # The recording has the default data folder of Linux.
        name = str(path.relative_to(folder)).replace(DATA_FOLDER, ".local/share/onceover")
        found.append(" ".join([f"{name}:", *queues]).strip())
    return found


def cases():
    """Yields each table, line and reason for a change, in the order of the recording."""
    for table, released in TABLES.items():
        groups = [(None, released), *((reason, lines) for name, reason, lines in commands.CHANGED if name == table)]
        lines = [(table, line, reason) for reason, text in groups for line in text.splitlines() if line]
        yield from sorted(lines, key=lambda case: "{q}" in case[1])


def serialize(recording):
    """Returns one line for each command and each object that it printed, so that a diff is easy to review."""
    entries = []
    for name, result in recording.items():
        rows = ",\n".join(f"    {json.dumps(row)}" for row in result.get("stdout", []))
        head = json.dumps({key: value for key, value in result.items() if key != "stdout" or not rows})
        entries.append(f"  {json.dumps(name)}: " + (f'{head[:-1]}, "stdout": [\n{rows}\n  ]}}' if rows else head))
    return "{\n" + ",\n".join(entries) + "\n}\n"


def line_names(is_changed=None):
    """Returns the keys of the recording: all of them, or only those that are or are not in `commands.CHANGED`."""
    return [f"{table}: {line}" for table, line, reason in cases() if is_changed in (None, bool(reason))]


@contextlib.contextmanager
def open_recording(mode="r"):
    """Locks the file, because parallel workers may be updating it."""
    with open(RECORDING, mode, encoding="utf-8") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield file


def record(results):
    """Stores these results, and drops those of lines that no longer exist."""
    with open_recording("r+") as file:
        merged = json.load(file) | results
        text = serialize({name: merged[name] for name in line_names() if name in merged})
        file.seek(0)
        file.write(text)
        file.truncate()


def is_set(variable):
    return os.environ.get(variable) == "1"


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        yield Shared(stack, tmp_path_factory.mktemp("files"))


@pytest.fixture(scope="module")
def recording():
    with open_recording() as file:
        return json.load(file)


@pytest.fixture
def check(shared, recording, stack, tmp_path):
    """Returns a function that runs a line, and records its result or compares it with the recording."""
    def run(name, should_record):
        actual = run_line(shared, stack, tmp_path, *name.split(": ", 1))
        if should_record:
            record({name: actual})
        else:
            assert name in recording, f"This line is not recorded. Its result: {json.dumps(actual)}"
            assert matches(actual, recording[name]), f"\nrecorded: {json.dumps(recording[name])}\nactual:   {json.dumps(actual)}"

    return run


@pytest.mark.parametrize("name", line_names(is_changed=False))
def test_released(check, name):
    """a command line behaves as it did in the last release"""
    check(name, should_record=is_set("UPDATE_SNAPSHOTS") and is_set("RECORD_RELEASE"))


@pytest.mark.parametrize("name", line_names(is_changed=True))
def test_changed(check, name):
    """a command line that is new or was corrected since the last release behaves as recorded"""
    check(name, should_record=is_set("UPDATE_SNAPSHOTS") and not is_set("RECORD_RELEASE"))


def test_every_recorded_line_runs(recording):
    """no line was removed from the tables while its recording remains"""
    same(sorted(set(recording) - set(line_names())), [])
