"""Frequent small commits go to a journal first. Other programs still find complete tables, and a crash loses nothing."""
import contextlib
import sqlite3
from collections.abc import Iterator
from pathlib import Path

from kit.assertions import PATIENCE_S, same, until
from redis_server.client import RedisBroker
from redis_server.test_storage import database, maintain


def stored_count(file: sqlite3.Connection) -> int:
    return int(file.execute("SELECT value FROM redis_keys").fetchall()[0][0])


@contextlib.contextmanager
def lagging_tables(server: RedisBroker) -> Iterator[int]:
    """Holds the write lock while a counter's last value is only in the journal. Yields that value."""
    with database(server) as file, server.client() as client:
        file.execute(f"PRAGMA busy_timeout = {int(PATIENCE_S * 1000)}")

        def count_and_lock() -> bool:
            file.rollback()
            counts = [client("INCR", "count") for _ in range(3)]
            file.execute("BEGIN IMMEDIATE")
            return stored_count(file) < counts[-1]

        until("the tables lag", count_and_lock)
        yield int(client("GET", "count"))


def backup_count(server: RedisBroker, target: Path) -> int:
    maintain(server, "backup", str(target))
    with contextlib.closing(sqlite3.connect(target)) as file:
        return stored_count(file)


def test_the_tables_catch_up_when_idle_and_at_shutdown(server: RedisBroker) -> None:
    with database(server) as file:
        with lagging_tables(server) as count:
            assert stored_count(file) < count
        until("the tables are complete", lambda: stored_count(file) == count)
        with lagging_tables(server) as count:
            assert stored_count(file) < count
        same(server.stop(), 0)
        same(stored_count(file), count)


def test_backups_have_complete_tables_before_and_after_a_crash(server: RedisBroker, tmp_path: Path) -> None:
    with lagging_tables(server) as count:
        same(backup_count(server, tmp_path / "live.db"), count)
        server.kill()
    same(backup_count(server, tmp_path / "crashed.db"), count)
    with database(server.start()) as file:
        same(stored_count(file), count)


def test_a_crashed_database_can_be_restored(server: RedisBroker) -> None:
    with lagging_tables(server) as count:
        server.kill()
    with RedisBroker() as other:
        maintain(other, "restore", str(Path(server.data, "onceover.db")))
        with other.client() as client:
            same(client("INCR", "count"), count + 1)


def test_a_deleted_database_is_recreated_with_its_journal(server: RedisBroker) -> None:
    with server.client() as client:
        for count in range(1, 21):
            same(client("INCR", "count"), count)
            if count == 10:
                Path(server.data, "onceover.db").unlink()
    server.kill()
    with server.start().client() as client:
        same(client("GET", "count"), b"20")
