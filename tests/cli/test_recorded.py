"""Compares the exit codes, JSON output and effects of the command lines in commands.py with recorded.json.

  test_recorded.py                                       compare; output can have more fields than the recording
  ONCEOVERD=released test_recorded.py --record           record the released behavior
  ONCEOVERD=current test_recorded.py --record-changed    record the lines in `commands.CHANGED`

Text for people is not recorded. Lines run in order, and share the servers.
"""
import contextlib
import json
import os
import re
import shlex
import shutil
import sqlite3
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

from cli import broker_commands
from cli import commands

from conformance.drivers import HOUR, TOKEN, BullMq, Bunqueue, Onceover

from kit.broker import Broker, closed_port, program
from kit.ports import reserve_port
from kit.certificates import authority
from kit.assertions import PATIENCE_S
from kit.mcp import Mcp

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


class Fixture:
    """The servers and files that the command lines use."""

    def __init__(self, stack):
        self.root, self.count = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="onceover-cli-"))), 0
        self.drivers = {"local": Onceover(stack), "bullmq": BullMq(stack, "bullmq5"), "bunqueue": Bunqueue(stack)}
        self.mail = {name: fill(driver, "mail") for name, driver in self.drivers.items()}
        self.other = {name: driver.add("other", key="single") for name, driver in self.drivers.items()}
        self.drivers["bullmq"].redis("SET", "bull:mail:de:stuck", "404")
        self.broker, self.closed = self.drivers["local"].broker, stack.enter_context(closed_port())
        rule = [program(), "rule", "ruled", "--all", "--port", str(self.broker.port)]
        subprocess.run(rule, env={"AUTH_TOKENS": TOKEN}, check=True, capture_output=True)
        self._write_files()

    def _write_files(self):
        for path, name in zip(authority(str(self.root), "test")[1:], ("cert.pem", "key.pem"), strict=True):
            os.rename(path, self.root / name)
        with Broker() as broker, broker.connect() as wire:
            for queue in ("first", "second"):
                wire.call("PUSH", queue=queue, name="ship", data={})
            broker.stop()
            self._copy_database(Path(broker.data, "onceover.db"), "old.db")
        self._copy_database(self.drivers["bunqueue"].server.file, "bunqueue.db")

    def _copy_database(self, source, name):
        with contextlib.closing(sqlite3.connect(source)) as database:
            database.execute("VACUUM INTO ?", [str(self.root / name)])

    def run(self, table, line):
        """Runs a command line and returns what is recorded about it."""
        self.count += 1
        server = {"mcp": "local", "broker": "local", "maintenance": "bunqueue"}.get(table, table)
        driver, queue, folder = self.drivers[server], f"own-{self.count}", self.root / str(self.count)
        folder.mkdir()
        jobs = fill(driver, queue) if "{q}" in line else self.mail[server]
        values = {"address": driver.address(), "wrong": driver.address(secret="wrong"), "port": driver.port, "closed": self.closed,
                  "free": reserve_port(), "local": self.broker.port, "http": self.broker.url.rsplit(":", 1)[1], "data": self.broker.data,
                  "link": f"{self.broker.url}/#token={self.broker.token}", "here": folder, "q": queue, **jobs}
        command, _, answer = line.format(**values).partition(" <<< ")
        args = shlex.split(command)
        env = {"HOME": str(folder), "TCP_PORT": "0", "HTTP_PORT": "0"}
        if table not in ("broker", "maintenance"):
            env |= {"TCP_PORT": str(self.broker.port), "AUTH_TOKENS": TOKEN}
        while args and re.match(r"[A-Z_]+=", args[0]):
            env.update([args.pop(0).split("=", 1)])
        if table == "mcp":
            return list_tools(args, env)
        if table == "broker":
            return run_broker(args, env, folder, values["free"])
        if table == "maintenance":
            (folder / "data").mkdir()
            shutil.copy(self.root / "old.db", folder / "data" / "onceover.db")
        before = snapshot(driver, queue, jobs) if "{q}" in line else None
        stdin = "".join(f"{word}\n" for word in shlex.split(answer))
        done = subprocess.run([program(), *args], input=stdin, env=env, cwd=folder, capture_output=True, text=True, timeout=PATIENCE_S)
        result = {"exit": done.returncode}
        if "--json" in args:
            # BullMQ's IDs are small numbers that are the same in every run.
            names = {} if server == "bullmq" else {job: f"<{name}>" for name, job in {**jobs, "other": self.other[server]}.items()}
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
            queues = [queue for (queue,) in database.execute("SELECT DISTINCT queue FROM job_overview WHERE queue NOT LIKE 'own-%' ORDER BY 1")]
        found.append(" ".join([f"{path.relative_to(folder)}:", *queues]).strip())
    return found


def cases():
    """Yields each table, line and reason for a change. Lines with queues of their own come last, so that lists do not include those."""
    for table, released in TABLES.items():
        groups = [(None, released), *((reason, lines) for name, reason, lines in commands.CHANGED if name == table)]
        lines = [(table, line, reason) for reason, text in groups for line in text.splitlines() if line]
        yield from sorted(lines, key=lambda case: "{q}" in case[1])


def save(recording):
    """Writes one line for each command and each object that it printed, so that a diff is easy to review."""
    entries = []
    for name, result in recording.items():
        rows = ",\n".join(f"    {json.dumps(row)}" for row in result.get("stdout", []))
        head = json.dumps({key: value for key, value in result.items() if key != "stdout" or not rows})
        entries.append(f"  {json.dumps(name)}: " + (f'{head[:-1]}, "stdout": [\n{rows}\n  ]}}' if rows else head))
    RECORDING.write_text("{\n" + ",\n".join(entries) + "\n}\n", encoding="utf-8")


def main():
    mode = sys.argv[1] if len(sys.argv) > 1 else None
    if mode not in (None, "--record", "--record-changed"):
        sys.exit(__doc__)
    recorded, results = json.loads(RECORDING.read_text(encoding="utf-8")), {}
    names = [f"{table}: {line}" for table, line, _ in cases()]
    with contextlib.ExitStack() as stack:
        fixture = Fixture(stack)
        for name, (table, line, reason) in zip(names, cases(), strict=True):
            if mode is None or (mode == "--record-changed") == bool(reason):
                results[name] = fixture.run(table, line)
    if mode:
        save({name: result for name in names if (result := results.get(name, recorded.get(name)))})
        print(f"recorded {len(results)} command lines")
        return 0
    failed = [name for name in recorded | results if name not in recorded or not matches(results.get(name), recorded[name])]
    for name in failed:
        print(f"FAIL {name}\n  recorded: {json.dumps(recorded.get(name))}\n  actual:   {json.dumps(results.get(name))}")
    print(f"{len(recorded | results) - len(failed)} passed, {len(failed)} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
