"""BullMQ and Bull programs recover from a storage error, a restore or a reset without a restart."""
import json
import resource
import signal
import subprocess
import threading

import pytest

from kit.assertions import PATIENCE_S, contains, same
from kit.rest import Client
from redis_server.client import OK, RedisBroker, error_text
from redis_server.node import NODE_OPTIONS
from redis_server.test_storage import database, maintain


def run_programs(server, seed, begin, end, *flags):
    command = ["node", "outage.js", server.redis_url, str(seed), *flags]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, **NODE_OPTIONS) as node:
        watchdog = threading.Timer(PATIENCE_S, node.kill)
        watchdog.start()
        try:
            while (line := node.stdout.readline()) in ("begin\n", "end\n"):
                (begin if line == "begin\n" else end)()
                # A commit that was in progress must not fail the program's last add.
                with server.client() as client:
                    client("PING")
                print(file=node.stdin, flush=True)
        finally:
            watchdog.cancel()
            node.kill()
    assert line, "a producer or worker did not recover"
    same(len(queues := json.loads(line)), 9)
    for name, queue in queues.items():
        same((name, queue["failed"], queue["failedCount"]), (name, [], 0))
    return queues


def assert_each_accepted_job_ran_once(queues):
    for name, queue in queues.items():
        same((name, sorted(queue["ran"])), (name, [-1, *queue["accepted"]]))


@pytest.mark.parametrize("seed", range(3))
def test_full_disk(seed):
    with RedisBroker(setup=lambda: signal.signal(signal.SIGXFSZ, signal.SIG_IGN)) as server, server.client() as client:
        def limit_file_size(size):
            resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, (size, resource.RLIM_INFINITY))

        def begin():
            limit_file_size(1)
            written, found, selected, info = client.pipeline([["SET", "lost", 1], ["EXISTS", "lost"], ["SELECT", 0], ["INFO"]])
            contains(error_text(written), "Storage error")
            same((found, selected, b"redis_version" in info), (0, OK, True))

        queues = run_programs(server, seed, begin, lambda: limit_file_size(resource.RLIM_INFINITY))
        assert_each_accepted_job_ran_once(queues)
        _, _, logged = client("ONCEOVER", "ADDS", "AFTER", 0, 10_000)
        rejected = [add for add in logged if b"rejected.storage" in add]
        assert rejected
        same(len(logged) - len(rejected), sum(len(queue["ran"]) for queue in queues.values()))


def test_ready_follows_redis_writes():
    with RedisBroker(setup=lambda: signal.signal(signal.SIGXFSZ, signal.SIG_IGN)) as server, server.client() as client:
        for size, status in [(1, 503), (resource.RLIM_INFINITY, 200)]:
            resource.prlimit(server.process.pid, resource.RLIMIT_FSIZE, (size, resource.RLIM_INFINITY))
            same(client("SET", "a", 1) == OK, status == 200)
            same(Client(server).raw("GET", "/ready")[0], status)


def test_locked_database(server):
    with database(server) as file:
        file.execute(f"PRAGMA busy_timeout = {int(PATIENCE_S * 1000)}")
        queues = run_programs(server, 3, lambda: file.execute("BEGIN IMMEDIATE"), lambda: file.execute("ROLLBACK"))
    assert_each_accepted_job_ran_once(queues)


def test_reset_and_restore(server, tmp_path):
    backup = str(tmp_path / "backup.db")
    maintain(server, "backup", backup)
    run_programs(server, 4, lambda: maintain(server, "reset"), lambda: maintain(server, "restore", backup), "--erases")
