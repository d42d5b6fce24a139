"""`import` takes everything it can from a bunqueue database, and reports what it adjusted, renamed or skipped."""
import os
import shutil

import msgpack
import pytest

from attach.import_tools import ok, process_all, run_embedded, run_import, sql
from kit.assertions import contains, same

DAY = 86_400_000
SCRIPT = """
const options = {
  plain: {}, none: { attempts: 0 }, endless: { attempts: Infinity }, many: { attempts: 5000 }, urgent: { priority: 2097152 },
  slow: { timeout: 2 * 86400000, backoff: 2 * 86400000 }, late: { delay: 400 * 86400000 }, broken: {},
};
for (const [id, more] of Object.entries(options)) await queue('mails').add('job', { id }, { jobId: id, durable: true, ...more });
for (const name of ['Send Email', 'tenant/42', 'tenant 42', '{mails}']) await queue(name).add('job', {}, { jobId: name, durable: true });
queue('tenant/42').pause();
await queue('Send Email').upsertJobScheduler('digest', { pattern: '0 3 * * *' }, { name: 'digest', data: {}, opts: { attempts: 0 } });
"""


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    folder = tmp_path_factory.mktemp("source")
    run_embedded(str(folder / "app.db"), SCRIPT)
    return folder


@pytest.fixture
def file(source, tmp_path):
    """A copy of the database that SCRIPT writes."""
    return str(shutil.copytree(source, tmp_path / "copy") / "app.db")


def job(wire, job_id):
    return ok(wire.call("GetJob", id=job_id))["job"]


def test_a_group_keeps_its_order(tmp_path, broker):
    file = str(tmp_path / "app.db")
    run_embedded(file, """
        const opts = (id) => ({ jobId: `step-${id}`, group: { id: 'g' }, timestamp: 1700000000000, durable: true });
        await queue('mails').addBulk([9, 10, 11, 1].map((id) => ({ name: 'job', data: {}, opts: opts(id) })));
    """)
    run_import(file, broker.data)
    with broker.connect() as wire:
        same([job["id"] for job in wire.call("PULLB", queue="mails", count=9)["jobs"]], ["step-9", "step-10", "step-11", "step-1"])


def test_unusual_values(file, broker):
    """values and queue names that a new job cannot have are kept, adjusted or renamed, and reported"""
    with broker.connect() as wire:
        report = run_import(file, broker.data)
        contains(report, "Imported 11 waiting jobs, 1 delayed job, 1 schedule and 1 queue with settings.")
        contains(report, "2 jobs: the number of attempts", 'endless in queue "mails": maxAttempts was Infinity, now 2147483647')
        contains(report, "1 schedule: the number of attempts", '"Send Email" -> Send-Email', '"{mails}" -> mails-2')
        same([job(wire, name)["maxAttempts"] for name in ("none", "endless", "many")], [1, 2**31 - 1, 5000])
        broker.stop()
        with broker.start().connect() as restarted:
            slow, late = job(restarted, "slow"), job(restarted, "late")
            same((slow["timeout"], slow["backoff"], late["runAt"] - late["createdAt"]), (2 * DAY, 2 * DAY, 400 * DAY))
            queues = [job(restarted, name)["queue"] for name in ("Send Email", "tenant 42", "tenant/42", "{mails}")]
            same(queues, ["Send-Email", "tenant-42", "tenant-42-2", "mails-2"])
            same([restarted.call("IsPaused", queue=name)["paused"] for name in ("tenant-42", "tenant-42-2")], [False, True])
            same([schedule["queue"] for schedule in restarted.call("CronList")["crons"]], ["Send-Email"])


def test_fields_of_newer_versions(file, broker):
    """a deferred add and the options that Onceover lacks are reported, and a count in removeOnFail deletes no job"""
    newer = {"weight": 3, "removeOnFail": 5, "deduplicationNextJob": {"name": "job", "data": {}, "uniqueKey": "user:42"}}
    sql(file, "UPDATE jobs SET extended_options = ? WHERE id = 'plain'", msgpack.packb(newer))
    dead = {"id": "dead", "queue": "mails", "name": "job", "data": {}, "createdAt": 1, "removeOnFail": 5}
    sql(file, "INSERT INTO dlq (job_id, queue, entry, entered_at) VALUES ('dead', 'mails', ?, 1)", msgpack.packb({"job": dead}))
    with broker.connect() as wire:
        report = run_import(file, broker.data)
        contains(report, "1 job: a deferred add", "key user:42", "weight", "removeOnFail with a count or age")
        same([job(wire, name)["removeOnFail"] for name in ("plain", "dead")], [False, False])


def test_requested_names(file, broker):
    """--rename-queue chooses a name, and a mistake in it is refused before anything is imported"""
    with broker.connect() as wire:
        contains(run_import(file, broker.data, "--rename-queue", "Send Mail=emails", code=1), 'no queue "Send Mail"', '"Send Email"')
        contains(run_import(file, broker.data, "--rename-queue", "mails=my mails", code=1), '"my mails" is not a valid queue name')
        same(wire.call("ListQueues")["queues"], [])
        run_import(file, broker.data, "--rename-queue", "Send Email=emails", "--rename-queue", "mails=tenant-42")
        same([job(wire, name)["queue"] for name in ("Send Email", "plain", "tenant 42")], ["emails", "tenant-42", "tenant-42-2"])


def test_skipped_then_imported(file, broker):
    """a skipped job is reported with a remedy, and is imported once the cause is fixed"""
    sql(file, "UPDATE jobs SET data = x'c1' WHERE id = 'broken'")
    with broker.connect() as wire:
        ok(wire.call("PUSH", queue="local", name="job", data={}, jobId="plain", removeOnComplete=True))
        report = run_import(file, broker.data)
        contains(report, "Skipped:", 'broken in queue "mails": data cannot be decoded', "same ID. Remove that job", 'plain in queue "mails"')
        same(process_all(wire, "local"), ["plain"])
        sql(file, "UPDATE jobs SET data = x'80' WHERE id = 'broken'")
        run_embedded(file, "await queue('Send Email').add('job', {}, { jobId: 'new', durable: true });")
        contains(run_import(file, broker.data), "Imported 3 waiting jobs.", "Already imported earlier: 10 jobs, 1 schedule")
        same([job(wire, name)["queue"] for name in ("plain", "broken", "new")], ["mails", "mails", "Send-Email"])


def test_dead_letter_limit(file, broker):
    """dead letters beyond a queue's limit are skipped instead of displacing others"""
    run_embedded(file, """
        const { Worker } = await import('bunqueue/client');
        for (const jobId of ['dead-1', 'dead-2']) await queue('dead').add('job', {}, { jobId, attempts: 1, durable: true });
        new Worker('dead', async () => { throw new Error('no'); }, { embedded: true });
        while (queue('dead').getDlq().length < 2) await Bun.sleep(10);""")
    with broker.connect() as wire:
        ok(wire.call("SetDlqConfig", queue="dead", config={"maxEntries": 1}))
        contains(run_import(file, broker.data), "1 failed job", "1 job: the queue's dead letter limit is reached")
        ok(wire.call("SetDlqConfig", queue="dead", config={"maxEntries": 2}))
        contains(run_import(file, broker.data), "Imported 1 failed job.")
        same(len(wire.call("Dlq", queue="dead")["entries"]), 2)


def test_too_many_schedules(file, broker):
    """schedules beyond the limit are skipped, and the UI reports what was imported"""
    sql(file, """WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10000)
        INSERT INTO cron_jobs (name, queue, data, repeat_every, next_run) SELECT 'tenant-' || i, 'reports', x'80', 1e12, 2e12 FROM n""")
    result = broker.rpc({"type": "changeSetting", "change": {"setting": "import", "path": file}})
    contains(result["message"], "11 waiting jobs", "10000 schedules and", "1 schedule: the limit of 10000 schedules is reached")


def test_truncated(file, broker):
    """a truncated database is reported as damaged, wherever it ends"""
    sql(file, "PRAGMA wal_checkpoint(TRUNCATE)")
    size = os.path.getsize(file)
    for length in (size - 1, size - 4096, 8192, 50, 0):
        os.truncate(file, length)
        contains(run_import(file, broker.data, code=1), "damaged", "Nothing was imported")
    contains(run_import(os.path.join(broker.data, "onceover.db"), broker.data, code=1), "own database")
