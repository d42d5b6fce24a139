"""Backups, and what people do to the data file between two runs: nothing acknowledged is lost, and nothing is mixed up."""
import os
import shutil
import sqlite3
import stat
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from faults.jobs import Folder, accepted, expect, expect_after_kill, told
from kit.broker import NAMES, Broker, program
from kit.assertions import PATIENCE_S, contains, same, until

DATA_IN_USE, DATA_NOT_USABLE = 4, 5


def onceoverd(*args, env=None, code=0):
    """What a command prints."""
    clean = {name: value for name, value in os.environ.items() if name not in NAMES}
    done = subprocess.run(
        [program(), *args], env={**clean, **(env or {})}, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE_S, check=False
    )
    same((done.returncode, done.stderr if code == 0 else ""), (code, ""))
    return done.stdout + done.stderr


def with_data(folder, *args, code=0):
    return onceoverd(*args, "--data", folder.data, code=code)


def count(broker):
    with broker.connect() as wire:
        return wire.call("Count", queue="q")["count"]


def expect_only(broker, ids):
    expect(broker, ids)
    same(count(broker), len(ids))


def jobs_in(path):
    """Read by SQLite alone, from a copy, so that nothing is left beside it."""
    with sqlite3.connect(f"file:{path}?immutable=1", uri=True) as tool:
        found = [id_ for (id_,) in tool.execute("SELECT id FROM jobs")]
        same(tool.execute("PRAGMA integrity_check").fetchall(), [("ok",)])
    tool.close()
    return found


STATES = {
    "running": lambda broker: None,
    "stopped": lambda broker: broker.stop(),
    "killed": lambda broker: broker.kill(),
}
in_each_state = pytest.mark.parametrize("reach", STATES.values(), ids=STATES)


@in_each_state
def test_back_up(reach):
    """a backup has every add that was acknowledged, is private, and takes the place of no other file"""
    with Folder() as folder, Broker(data=folder.data) as broker:
        ids = accepted(broker, 300)
        reach(broker)
        target = os.path.join(folder.path, "backup.db")
        contains(with_data(folder, "backup", target), target)
        same(sorted(jobs_in(target)), sorted(ids))
        same(stat.S_IMODE(os.stat(target).st_mode), 0o600)
        contains(with_data(folder, "backup", target, code=DATA_NOT_USABLE), "already exists")
        same(sorted(os.listdir(folder.path)), ["backup.db", "data"])


def test_back_up_under_load():
    """a backup that is made while clients add has every add that was acknowledged before, and disturbs nobody"""
    with Folder() as folder, Broker(data=folder.data) as broker:
        ids, stop = accepted(broker, 300), threading.Event()
        more = []

        def go_on():
            while not stop.is_set():
                more.extend(accepted(broker, 100))

        with ThreadPoolExecutor() as pool:
            client = pool.submit(go_on)
            try:
                for target in (os.path.join(folder.path, f"{number}.db") for number in range(4)):
                    known = [*ids, *more]
                    with_data(folder, "backup", target)
                    same(set(known) - set(jobs_in(target)), set())
            finally:
                stop.set()
        client.result()
        expect_after_kill(broker, ids + more)


@in_each_state
def test_restore(reach):
    """a backup is restored by one command, and what was there before is kept and can be restored in turn"""
    with Folder() as folder, Broker(data=folder.data) as broker:
        old = accepted(broker, 300)
        backup = os.path.join(folder.path, "backup.db")
        with_data(folder, "backup", backup)
        new = accepted(broker, 200)
        reach(broker)
        kept = folder.file + ".kept"
        contains(with_data(folder, "restore", backup), kept)
        if not broker.alive():
            broker.start()
        expect_only(broker, old)
        more = accepted(broker, 10)
        contains(with_data(folder, "restore", kept), kept + "2")
        expect_only(broker, old + new)
        with_data(folder, "restore", kept + "2")
        expect_only(broker, old + more)
        expect_after_kill(broker, old + more)


def test_restore_what_is_none():
    """a file that is no backup changes nothing, and nobody is disconnected"""
    with Folder() as folder, Broker(data=folder.data) as broker:
        ids = accepted(broker, 20)
        diary = os.path.join(folder.path, "diary")
        with open(diary, "w", encoding="utf-8") as file:
            file.write("dear diary")
        with broker.connect() as wire:
            for name, reason in ((diary, "not an SQLite database"), (diary + "2", "missing"), (folder.file, "is the current database")):
                contains(with_data(folder, "restore", name, code=1), reason)
            same(wire.call("Count", queue="q")["count"], 20)
        same(broker.stop(), 0)
        contains(with_data(folder, "restore", diary, code=DATA_NOT_USABLE), "not an SQLite database")
        broker.start()
        expect_only(broker, ids)


def test_through_a_link():
    """a link to the data file is the data file for the commands, too"""
    with Folder() as folder, Folder() as other, Broker(data=folder.data) as broker:
        ids = accepted(broker, 20)
        os.symlink(folder.file, other.file)
        contains(with_data(other, "reset"), folder.file + ".kept")
        expect_only(broker, [])
        with_data(other, "restore", folder.file + ".kept")
        expect_only(broker, ids)
        same(os.listdir(other.data), ["onceover.db"])


@in_each_state
def test_reset(reach):
    """one command starts afresh, and what was there before is kept"""
    with Folder() as folder, Broker(data=folder.data) as broker:
        ids = accepted(broker, 300)
        reach(broker)
        contains(with_data(folder, "reset"), folder.file + ".kept")
        if not broker.alive():
            broker.start()
        expect_only(broker, [])
        accepted(broker, 5)
        with_data(folder, "restore", folder.file + ".kept")
        expect_only(broker, ids)


def by_sqlite(source, target):
    """As `.backup` of the sqlite3 program."""
    tool, copy = sqlite3.connect(source), sqlite3.connect(target)
    tool.backup(copy)
    tool.close()
    copy.close()


def test_put_back_by_hand():
    """a backup that is copied over the file after a crash is used as it is, whatever lies beside it"""
    with Folder() as folder, Broker(data=folder.data) as broker:
        ways = {
            "backup": lambda target: with_data(folder, "backup", target),
            "VACUUM INTO": lambda target: sqlite3.connect(folder.file).execute("VACUUM INTO ?", [target]).connection.close(),
            ".backup": lambda target: by_sqlite(folder.file, target),
        }
        ids, backups = accepted(broker, 300), {}
        for name, way in ways.items():
            backups[name] = os.path.join(folder.path, name.replace(" ", "-"))
            way(backups[name])
        # Enough for the log to begin anew several times.
        accepted(broker, 3000, 20_000)
        for name, backup in backups.items():
            accepted(broker, 100)
            broker.kill()
            assert os.path.getsize(folder.file + "-wal") > 0, name
            shutil.copyfile(backup, folder.file)
            broker.start()
            expect_only(broker, ids)
            told(broker, "-wal.kept")
            expect_after_kill(broker, ids)


def test_copied_without_its_log():
    """a copy of the main file alone, made while the broker ran, is told to lack jobs, and how to make a whole one"""
    with Folder() as folder, Folder() as other, Folder() as whole, Broker(data=folder.data) as broker:
        accepted(broker, 300)
        shutil.copyfile(folder.file, other.file)
        with Broker(data=other.data) as second:
            told(second, "onceoverd backup FILE")
            ids = accepted(second, 5)
            expect_after_kill(second, ids)
            same([notice for notice in second.rpc({"type": "overview"})["notices"] if "copied" in notice["text"]], [])
        same(broker.stop(), 0)
        shutil.copy(folder.file, whole.file)
        with Broker(data=whole.data) as second:
            same((count(second), second.rpc({"type": "overview"})["notices"]), (300, []))


def test_removed_after_a_crash():
    """a data file that is removed after a crash is a fresh start, and what lay beside it is kept"""
    with Folder() as folder, Broker(data=folder.data) as broker:
        accepted(broker, 20)
        broker.kill()
        os.remove(folder.file)
        broker.start()
        expect_only(broker, [])
        told(broker, "-wal.kept")


def test_readable_by_others():
    """a restored file that others can read is theirs no more, and that is told once"""
    with Folder() as folder, Broker(data=folder.data) as broker:
        accepted(broker, 20)
        broker.kill()
        names = [folder.file + suffix for suffix in ("", "-wal", "-shm")]
        for name in names:
            os.chmod(name, 0o644)
        broker.start()
        accepted(broker, 1)
        same([oct(os.stat(name).st_mode & 0o777) for name in names], ["0o600"] * 3)
        told(broker, "was readable by other users")
        same(broker.stop(), 0)
        broker.start()
        same(broker.rpc({"type": "overview"})["notices"], [])


def test_in_the_home_folder():
    """~/ in a flag or a variable is the home folder, not a folder of that name"""
    with Folder() as home, Folder() as elsewhere:
        env = {"HOME": home.path}
        command = ["--port", "0", "--no-ui"]
        for args, names in ((["--data=~/flag"], {}), ([], {"BUNQUEUE_DATA_PATH": "~/variable/onceover.db"})):
            clean = {name: value for name, value in os.environ.items() if name not in NAMES}
            process = subprocess.Popen(
                [program(), *command, *args], cwd=elsewhere.path, env={**clean, **env, **names}, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
            )
            contains(process.stdout.readline(), "listening on")
            process.terminate()
            same(process.wait(PATIENCE_S), 0)
        same([os.path.exists(os.path.join(home.path, name, "onceover.db")) for name in ("flag", "variable")], [True, True])
        same(os.listdir(elsewhere.path), ["data"])
        contains(onceoverd("--data=~ada/jobs", code=2), "~ada/jobs", "full path")


def test_free_space():
    """the file gets smaller by itself once its jobs and their adds are gone"""
    with Folder() as folder, Broker(data=folder.data) as broker:
        with broker.connect() as wire:
            for _ in range(20):
                jobs = [{"name": "n", "data": {"pad": "x" * 2000}} for _ in range(1000)]
                same(wire.call("PUSHB", queue="large", jobs=jobs)["ok"], True)
            ids = accepted(broker, 20)
            until("the jobs are in the file", lambda: os.path.getsize(folder.file) > 30_000_000, PATIENCE_S)
            same(wire.call("Obliterate", queue="large")["ok"], True)
        broker.rpc({"type": "clearLog"})
        until("it is small again", lambda: os.path.getsize(folder.file) < 3_000_000, PATIENCE_S)
        expect_only(broker, ids)
        expect_after_kill(broker, ids)


def test_rules_outlive_the_broker():
    """a deduplication rule and its keys are there after a stop, after a crash, and in a backup"""
    def add(broker, invoice):
        with broker.connect() as wire:
            return wire.call("PUSH", queue="invoices", data={"invoice": invoice, "at": os.urandom(4).hex()})["id"]

    with Folder() as folder, Broker(data=folder.data) as broker:
        with broker.connect() as wire:
            rule = wire.call("SetDeduplicationRule", queue="invoices", same=["invoice"], ttl=31_536_000_000)["data"]["rule"]
        first = add(broker, "A-1")
        for end in (broker.stop, broker.kill):
            end()
            broker.start()
            with broker.connect() as wire:
                same(wire.call("GetDeduplicationRule", queue="invoices")["data"]["rule"], rule)
            same(add(broker, "A-1"), first)
        backup = os.path.join(folder.path, "backup.db")
        with_data(folder, "backup", backup)
        with broker.connect() as wire:
            same(wire.call("RemoveDeduplicationRule", queue="invoices")["data"], {"removed": True})
        same(add(broker, "A-1") == first, False)
        with_data(folder, "restore", backup)
        same(add(broker, "A-1"), first)
