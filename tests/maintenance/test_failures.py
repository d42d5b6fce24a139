"""Maintenance commands that run out of space, are interrupted, or were confirmed for other data."""
import contextlib
import json
import os
import resource
import shutil
import signal
import sqlite3
import subprocess
from pathlib import Path

import pytest

from kit.assertions import PATIENCE_S, contains, same, until
from kit.broker import Broker, program
from maintenance.home import INTERRUPTED, Home, Terminal, add, finish, queues, waiting


def data_files(broker):
    """Leaves out the alert log, which a background check can create at any time."""
    return sorted(name for name in os.listdir(broker.data) if not name.startswith("onceover-alerts."))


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
        files = data_files(broker)
        limit_file_size(broker, 20_000)
        for command in (["reset"], ["restore", "empty.db"]):
            contains(home.run(*command, code=1, env=broker.activity_env), "cannot replace", "file too large")
            same((wire.call("Count", queue="mine")["count"], data_files(broker)), (5, files))
            same(last_entry(home, broker.activity_env)[0], "failed")
        limit_file_size(broker, resource.RLIM_INFINITY)
        home.run("reset")
        same(queues(broker), [])


def test_no_room_to_import(server):
    """an import that runs out of space leaves the broker running, and prints and records what it has imported"""
    with Home() as home, Broker(data=home.default_data) as broker:
        source, files = copy_of(server, home, 4_000), data_files(broker)
        limit_file_size(broker, Path(broker.data, "onceover.db-wal").stat().st_size + 600_000)
        output = home.run("import", source, code=1, env=broker.activity_env)
        limit_file_size(broker, resource.RLIM_INFINITY)
        count = waiting(broker, "theirs")
        contains(output, f"Imported so far: {count} waiting jobs")
        outcome, summary, detail = last_entry(home, broker.activity_env)
        same((outcome, summary), ("partial", f"Imported {count} waiting jobs from the bunqueue database `{source}`"))
        contains(detail, "The import stopped")
        same(data_files(broker), files)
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
