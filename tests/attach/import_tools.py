"""Shared steps of the import tests."""
import contextlib
import os
import sqlite3
import subprocess

from attach.bunqueue_servers import MODULES
from kit.assertions import PATIENCE_S, same
from kit.broker import program

EMBEDDED = """import { Queue, shutdownManager } from 'bunqueue/client';
const queue = (name) => new Queue(name, { embedded: true, dataPath: process.env.DATABASE });
%s
shutdownManager();
process.exit(0);"""


def run_import(file, data, *args, code=0):
    """Runs `onceoverd import` and returns its output."""
    done = subprocess.run([program(), "import", file, "--data", data, *args], capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    same((done.returncode, done.stderr if done.returncode != code else None), (code, None))
    return done.stdout + done.stderr


def run_embedded(file, script):
    """Runs JavaScript against embedded bunqueue, which stores values that its TCP server rejects."""
    command = [os.path.join(MODULES, ".bin", "bun"), "--eval", EMBEDDED % script]
    done = subprocess.run(command, cwd=MODULES, env={**os.environ, "DATABASE": file}, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    assert done.returncode == 0, done.stderr


def stop(server):
    """Stops bunqueue cleanly, so that it writes everything to its file."""
    server.wire.close()
    server.process.terminate()
    server.process.wait(PATIENCE_S)


def sql(file, statement, *values):
    with contextlib.closing(sqlite3.connect(file, isolation_level=None, timeout=PATIENCE_S)) as database:
        return database.execute(statement, values).fetchall()


def ok(response):
    assert response["ok"], response
    return response


def process_all(wire, queue):
    """Completes every ready job of a queue and returns the IDs."""
    ids = []
    while (pulled := wire.call("PULLB", queue=queue, count=1000, owner="worker"))["jobs"]:
        batch = [job["id"] for job in pulled["jobs"]]
        ok(wire.call("ACKB", ids=batch, tokens=pulled["tokens"]))
        ids += batch
    return ids
