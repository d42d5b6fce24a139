"""What a running broker does when its file misbehaves: a clear error, nothing acknowledged lost, and no restart needed."""
import contextlib
import os
import shutil
import sqlite3
import subprocess
import sys

import pytest

from faults.jobs import Folder, accepted, expect, expect_after_kill, expect_no_trouble, expect_trouble, overview, refused, told
from kit.broker import Broker
from kit.assertions import same, until


def delete(folder):
    """Deletes the folder of the data at one moment: the broker may write into it while its files go one by one."""
    gone = f"{folder.data}-gone"
    os.rename(folder.data, gone)
    shutil.rmtree(gone)


@pytest.mark.parametrize("harm", [lambda folder: os.remove(folder.file), delete], ids=["file", "folder"])
def test_deleted(harm):
    """a data file that is deleted is written anew, adds of the meantime included, and the window tells"""
    with Folder() as folder, Broker(data=folder.data) as broker:
        ids = accepted(broker, 20)
        harm(folder)
        ids += accepted(broker, 20)
        told(broker, "was recreated")
        ids += accepted(broker, 20)
        expect_after_kill(broker, ids)


def test_deleted_while_idle():
    """the same when no client asks for anything afterwards"""
    with Folder() as folder, Broker(data=folder.data) as broker:
        ids = accepted(broker, 20)
        delete(folder)
        until("the file is there again", lambda: os.path.exists(folder.file))
        told(broker, "was recreated")
        expect_after_kill(broker, ids)


def test_deleted_and_stopped():
    """the same when the broker is stopped before it has noticed"""
    with Folder() as folder, Broker(data=folder.data) as broker:
        ids = accepted(broker, 20)
        delete(folder)
        same(broker.stop(), 0)
        broker.start()
        expect(broker, ids)


def read_with_a_tool(path):
    """As DB Browser or a script does, in a process of its own, because SQLite's locks belong to processes."""
    script = "import sqlite3, sys; sqlite3.connect(sys.argv[1]).execute('SELECT count(*) FROM jobs').fetchall()"
    subprocess.run([sys.executable, "-c", script, path], check=False, stderr=subprocess.DEVNULL)


@pytest.mark.parametrize("suffix", ["-wal", "-shm"], ids=["wal", "shm"])
@pytest.mark.parametrize("noticed", [False, True], ids=["unnoticed", "noticed"])
def test_log_deleted(suffix, noticed):
    """a deleted -wal or -shm file loses no acknowledged add, whoever reads the file afterwards and however the broker ends"""
    with Folder() as folder, Broker(data=folder.data) as broker:
        ids = accepted(broker, 500)
        os.remove(folder.file + suffix)
        if noticed:
            told(broker, "was deleted while the broker was running")
            assert os.path.exists(folder.file + "-wal") and os.path.exists(folder.file + "-shm")
        for _ in range(3):
            read_with_a_tool(folder.file)
            ids += accepted(broker, 200)
        expect_after_kill(broker, ids)


def test_renamed():
    """a renamed data folder refuses adds until it has its name back, without a restart"""
    with Folder() as folder, Broker(data=folder.data) as broker:
        ids = accepted(broker, 20)
        away = folder.data + "-away"
        os.rename(folder.data, away)
        expect_trouble(broker, "moved or renamed")
        refused(broker, "moved or renamed")
        expect(broker, ids)
        os.rename(away, folder.data)
        ids += accepted(broker, 20)
        expect_no_trouble(broker)
        expect_after_kill(broker, ids)


def test_replaced():
    """another file in the place of the data file is never touched; what the broker holds is kept beside it at the end"""
    with Folder() as folder, Broker(data=folder.data) as broker:
        ids = accepted(broker, 20)
        other = os.path.join(folder.path, "other")
        with open(other, "w", encoding="utf-8") as file:
            file.write("dear diary")
        os.replace(other, folder.file)
        expect_trouble(broker, "replaced by another file")
        refused(broker, "replaced by another file")
        same(broker.stop(), 0)
        with open(folder.file, encoding="utf-8") as file:
            same(file.read(), "dear diary")
        for name in os.listdir(folder.data):
            if not name.endswith(".kept"):
                os.remove(os.path.join(folder.data, name))
        os.rename(folder.file + ".kept", folder.file)
        broker.start()
        expect(broker, ids)


def test_log_cut_or_garbled():
    """of a cut or garbled write-ahead log exactly the first commits are there, and the broker goes on"""

    def cut(path, size):
        os.truncate(path, size * 6 // 10)

    def garble(path, size):
        with open(path, "r+b") as file:
            file.seek(size * 6 // 10)
            file.write(os.urandom(size - size * 6 // 10))

    for harm in (cut, garble):
        with Folder() as folder, Broker(data=folder.data) as broker:
            ids = accepted(broker, 60)
            broker.kill()
            log = folder.file + "-wal"
            harm(log, os.path.getsize(log))
            broker.start()
            with broker.connect() as wire:
                states = [wire.call("GetState", id=id_).get("state") for id_ in ids]
            whole = states.index("unknown") if "unknown" in states else len(states)
            same(set(states[:whole]), {"waiting"})
            same(set(states[whole:]), {"unknown"})
            assert 20 < whole < 60, f"{whole} of 60 are there"
            expect_after_kill(broker, ids[:whole] + accepted(broker, 20))


def test_damaged_page():
    """a damaged page is refused at the start with what to do, or is not in use: never a job less without a word"""
    with Folder() as folder, Broker(data=folder.data) as broker:
        ids = accepted(broker, 300, 300)
        same(broker.stop(), 0)
        whole = folder.file + ".whole"
        shutil.copy(folder.file, whole)
        with contextlib.closing(sqlite3.connect(whole)) as database:
            of_jobs = [page for (page,) in database.execute("SELECT pageno - 1 FROM dbstat WHERE name = 'jobs'")]
        of_jobs = of_jobs[::max(1, len(of_jobs) // 4)]
        pages = os.path.getsize(whole) // 4096
        noticed = set()
        for page in {*of_jobs, *range(1, pages, max(1, pages // 8))}:
            shutil.copy(whole, folder.file)
            with open(folder.file, "r+b") as file:
                file.seek(page * 4096)
                file.write(b"\xde\xad" * 2048)
            try:
                broker.start()
            except AssertionError:
                until("it says why", lambda: "onceover.db" in broker.tail() and "backup" in broker.tail())
                noticed.add(page)
                continue
            expect(broker, ids)
            broker.kill()
        assert len(of_jobs) > 3 and noticed >= set(of_jobs), (of_jobs, noticed)


def test_unreadable_row():
    """a row that cannot be read is set aside and told of; everything else goes on, and it can be put back"""
    with Folder() as folder, Broker(data=folder.data) as broker:
        ids = accepted(broker, 10)
        with broker.connect() as wire:
            wire.call("PUSH", queue="q", data={}, jobId="bad", uniqueKey="bad-key")
            held = wire.call("PUSH", queue="q", data={}, jobId="bad-with-window", uniqueKey="held", dedup={"ttl": 3_600_000})["id"]
        same(broker.stop(), 0)
        with sqlite3.connect(folder.file) as tool:
            tool.execute("UPDATE jobs SET spec = '{' || spec WHERE id = 'bad'")
            tool.execute("UPDATE jobs SET payload_fingerprint = 'none' WHERE id = 'bad-with-window'")
        tool.close()
        for start in (1, 2):
            broker.start()
            expect(broker, ids)
            with broker.connect() as wire:
                same(wire.call("GetState", id="bad")["state"], "unknown")
                # The window of a key is a promise of its own; a key that only its owner kept alive went with it.
                same(wire.call("PUSH", queue="q", data={}, uniqueKey="held")["id"], held)
                same(wire.call("GetDeduplicationJobId", queue="q", deduplicationId="bad-key")["data"]["jobId"], None)
            if start == 1:
                told(broker, "moved to the database's set_aside table")
                until("the log tells", lambda: "moved an unreadable row to the set_aside table: table jobs" in broker.tail())
            ids += accepted(broker, 1)
            same(broker.stop(), 0)
        with sqlite3.connect(folder.file) as tool:
            for (statement,) in tool.execute("SELECT statement FROM set_aside ORDER BY number").fetchall():
                tool.execute(statement)
            tool.execute("UPDATE jobs SET spec = substr(spec, 2) WHERE id = 'bad'")
            tool.execute("UPDATE jobs SET payload_fingerprint = 0 WHERE id = 'bad-with-window'")
            tool.execute("DELETE FROM set_aside")
        tool.close()
        broker.start()
        expect(broker, ids + ["bad", held])
        same(overview(broker)["notices"], [])
