"""A repeated `import` brings in what is new and never runs a job twice."""
import contextlib
import os
import shutil
import sqlite3
import subprocess
import tempfile

from attach.bunqueue_servers import TOKEN, Server
from attach.import_tools import ok, process_all, run_embedded, run_import, sql, stop
from kit.assertions import PATIENCE_S, contains, same, until
from kit.broker import ROOT, Broker, program

JOBS = 2_000


def push(wire, **options):
    return ok(wire.call("PUSH", **{"queue": "pay", "name": "job", "data": {}, "durable": True, **options}))["id"]


@contextlib.contextmanager
def many_jobs():
    """Yields a database whose jobs are still in its write-ahead log, as after a crash of bunqueue."""
    with tempfile.TemporaryDirectory(prefix="onceover-test-") as folder:
        file = os.path.join(folder, "app.db")
        run_embedded(file, "await queue('other').add('job', {}, { durable: true });")
        with contextlib.closing(sqlite3.connect(file, isolation_level=None)) as database:
            database.execute("PRAGMA wal_autocheckpoint = 0")
            database.execute(f"""WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {JOBS})
                INSERT INTO jobs (id, custom_id, queue, name, data, created_at, run_at, remove_on_complete)
                SELECT 'job-' || i, 'job-' || i, 'pay', 'job', x'80', i, i, 1 FROM n""")
            for suffix in ("", "-wal"):
                shutil.copyfile(file + suffix, os.path.join(folder, f"crashed.db{suffix}"))
        yield os.path.join(folder, "crashed.db")


def test_same_id_and_timestamp():
    """a local job with the same ID and timestamp counts as the imported one only if its payload is the same"""
    with Server() as server, Broker() as broker, broker.connect() as local:
        for wire, amount in ((server.wire, 1), (local, 2)):
            push(wire, jobId="same", timestamp=1.7e12)
            push(wire, jobId="different", timestamp=1.7e12, data={"amount": amount})
        stop(server)
        contains(run_import(server.file, broker.data), "Already imported earlier: 1 job", "a different job here has the same ID")


def test_a_reused_id_does_not_delete_a_failed_job():
    with Server() as server, Broker() as broker, broker.connect() as local:
        push(server.wire, jobId="same", data={"amount": 1})
        stop(server)
        run_import(server.file, broker.data)
        ok(local.call("Discard", id="same"))
        sql(server.file, "UPDATE jobs SET created_at = created_at + 1000")
        contains(run_import(server.file, broker.data), "a different job here has the same ID")
        same(local.call("GetState", id="same")["state"], "failed")
        ok(broker.rpc({"type": "removeJob", "id": "same"}))
        contains(run_import(server.file, broker.data), "Imported 1 waiting job.")


def test_only_new_jobs():
    """finished, canceled and deleted things stay gone, after a restart and from a copy; new jobs come in"""
    with Server() as server, Broker() as broker:
        canceled, failing = push(server.wire, queue="other"), push(server.wire, queue="other", maxAttempts=1, removeOnFail=True)
        # bunqueue runs the jobs of one millisecond in the order of their IDs.
        first = [push(server.wire, jobId="kept"), push(server.wire, jobId="removed", removeOnComplete=True)]
        ok(server.wire.call("Cron", name="hourly", queue="reports", data={}, repeatEvery=3_600_000))
        ok(server.wire.call("Pause", queue="reports"))
        stop(server)
        run_import(server.file, broker.data)
        with broker.connect() as wire:
            same(process_all(wire, "pay"), first)
            ok(wire.call("Cancel", id=canceled))
            ok(wire.call("FAIL", id=failing, token=wire.call("PULL", queue="other", owner="worker")["token"], error="no"))
            ok(wire.call("CronDelete", name="hourly"))
            ok(wire.call("Obliterate", queue="reports"))
        broker.kill()
        copy = os.path.join(server.folder.name, "copy.db")
        sql(server.file, "VACUUM INTO ?", copy)
        contains(run_import(copy, broker.data), "Nothing new was imported.", "Already imported earlier: 4 jobs, 1 schedule and 1 queue")

        # bunqueue runs its own copies of two jobs, and their IDs are then used for new jobs.
        same(process_all(server.start().wire, "pay"), first)
        second = [push(server.wire), push(server.wire, jobId="removed"), push(server.wire, jobId="kept")]
        ok(server.wire.call("FAIL", id=canceled, token=server.wire.call("PULL", queue="other", owner="worker")["token"], error="no"))
        stop(server)
        with broker.start().connect() as wire:
            contains(run_import(server.file, broker.data), "Imported 3 waiting jobs.")
            same(sorted(process_all(wire, "pay")), sorted(second))
            same((wire.call("Count", queue="other")["count"], wire.call("CronList")["crons"]), (0, []))
            contains(run_import(copy, broker.data), "Nothing new was imported.")


def test_after_a_move():
    """a job and a schedule that were moved back to bunqueue can be imported again"""
    with Server() as first, Server() as second, Broker() as broker, broker.connect() as wire:
        push(first.wire, jobId="traveler")
        ok(first.wire.call("Cron", name="hourly", queue="pay", data={}, repeatEvery=3_600_000))
        stop(first)
        run_import(first.file, broker.data)
        command = [program(), "move", second.url, "--yes", "--data", broker.data]
        subprocess.run(command, env={**os.environ, "AUTH_TOKENS": TOKEN}, capture_output=True, timeout=PATIENCE_S, check=True)
        same(wire.call("Count", queue="pay")["count"], 0)
        stop(second)
        contains(run_import(second.file, broker.data), "Imported 1 waiting job and 1 schedule.")


def test_after_an_upgrade():
    """a job that completed before the data file had an import log does not run again"""
    with tempfile.TemporaryDirectory(prefix="onceover-test-") as folder:
        file = os.path.join(folder, "app.db")
        run_embedded(file, "for (const jobId of ['paid-1', 'paid-2']) await queue('pay').add('job', {}, { jobId, durable: true });")
        shutil.copyfile(os.path.join(ROOT, "tests", "faults", "format-16.sqlite"), os.path.join(folder, "onceover.db"))
        contains(run_import(file, folder), "Imported 1 waiting job.", "earlier version of Onceover", 'paid-1 in queue "pay"')


def test_killed():
    """a killed import leaves no copy of the database, and repeating it runs each job once"""
    with many_jobs() as file, tempfile.TemporaryDirectory() as temp, Broker() as broker:
        broker.stop()
        data_file, before = os.path.join(broker.data, "onceover.db"), sorted(os.listdir(os.path.dirname(file)))
        command = [program(), "import", file, "--data", broker.data]
        with subprocess.Popen(command, env={**os.environ, "TMPDIR": temp}, stdout=subprocess.DEVNULL) as importer:
            until("the first jobs are committed", lambda: sql(data_file, "SELECT count(*) FROM jobs") != [(0,)])
            importer.kill()
        same((os.listdir(temp), sorted(os.listdir(os.path.dirname(file)))), ([], before))
        with broker.start().connect() as wire:
            ran = process_all(wire, "pay")
            run_import(file, broker.data)
            ran += process_all(wire, "pay")
        same((len(ran), len(set(ran))), (JOBS, JOBS))


def test_failed_partway():
    """an import that fails partway reports its counts with the error, in the UI and on the command line"""
    with many_jobs() as file, Broker() as broker:
        data_file = os.path.join(broker.data, "onceover.db")

        def fail_at(job_id):
            sql(data_file, "DROP TRIGGER IF EXISTS fault")
            sql(data_file, f"CREATE TRIGGER fault BEFORE INSERT ON jobs WHEN new.id = '{job_id}' BEGIN SELECT RAISE(ABORT, 'disk fault'); END")

        fail_at("job-700")
        result = broker.rpc({"type": "changeSetting", "change": {"setting": "import", "path": file}})
        same(result["ok"], False)
        contains(result["message"], "disk fault", "Imported so far: 500 waiting jobs.", "Repeat the command")
        fail_at("job-1700")
        contains(run_import(file, broker.data, code=1), "disk fault", "Imported so far: 1000 waiting jobs.", "Already imported earlier: 500 jobs")
        fail_at("none")
        contains(run_import(file, broker.data), f"Imported {JOBS + 1 - 1500} waiting jobs.")
