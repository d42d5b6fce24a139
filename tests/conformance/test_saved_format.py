"""The file of copies records a job's library, and files of earlier formats still open."""
import contextlib
import os
import shutil
import sqlite3
import time
from pathlib import Path

import pytest

from conformance.drivers import HOUR
from conformance.test_saved_jobs import copies, in_queue, on, rows, run, undo

pytestmark = pytest.mark.usefixtures("own_activity_log")
# Build 6461496c wrote this file when it removed one BullMQ job from 127.0.0.1:26379.
FORMAT_0 = Path(__file__).with_name("saved-jobs-format-0.sqlite")
# Such a job was removed, and brought back as job 2.
FORMAT_1 = Path(__file__).with_name("saved-jobs-format-1.sqlite")
# The same, with the creation time of job 2.
FORMAT_2 = Path(__file__).with_name("saved-jobs-format-2.sqlite")
# A replay overwrote the deferred add of key `k` on 127.0.0.1:42807.
FORMAT_3 = Path(__file__).with_name("saved-jobs-format-3.sqlite")
# One waiting BullMQ job was removed from 127.0.0.1:26379.
FORMAT_4 = Path(__file__).with_name("saved-jobs-format-4.sqlite")
# Two waiting BullMQ jobs with one key, a TTL and `replace` were removed from there.
FORMAT_5 = Path(__file__).with_name("saved-jobs-format-5.sqlite")


@on("bullmq", "bull")
def test_a_deleted_queue_comes_back_with_its_library(t):
    t.server.add("q", delay=HOUR, attempts=1, timestamp=int(time.time() * 1000))
    t.server.add("q", delay=2 * HOUR)
    has_events = t.server.redis("EXISTS", "bull:q:events")
    output = run(*in_queue(t, "remove", "--all", "--state", "delayed", "--yes")).stderr
    t.server.redis("FLUSHALL")
    assert (len(undo(output)), t.server.redis("EXISTS", "bull:q:events")) == (2, has_events)


def install(t, fixture, port=26379):
    file = shutil.copy(fixture, os.environ["ONCEOVER_SAVED_JOBS"])
    with contextlib.closing(sqlite3.connect(file)) as database, database:
        database.execute("UPDATE jobs SET saved_at = ?", [int(time.time() * 1000)])
        database.execute("UPDATE queues SET address = replace(address, ?, ?)", [port, t.proxy.port])


@on("bullmq")
def test_format_0_opens(t):
    install(t, FORMAT_0)
    run(*in_queue(t, "replay", "--removed", "1", "--same-server", "--yes"))
    run(*in_queue(t, "remove", "1", "--yes"))
    assert [row["data"] for row in copies(t.address)] == [{"to": "ada"}] * 2


@on("bullmq")
def test_format_1_finds_a_job_that_came_back_without_its_creation_time(t):
    install(t, FORMAT_1)
    [copy] = copies(t.address)
    assert (copy["data"], copy["saved"]["broughtBackAs"]) == ({"to": "ada"}, "2")
    for _ in range(2):
        run(*in_queue(t, "add", "--data", '{"to":"ada"}', "--yes"))
    again = in_queue(t, "replay", "--change", copy["saved"]["change"], "--again", "--same-server", "--yes")
    run(*again, code=3)
    t.server.redis("DEL", "bull:q:2")
    run(*again)


@on("bullmq")
def test_format_2_has_no_count_of_unsaved_jobs(t):
    install(t, FORMAT_2)
    [copy] = copies(t.address)
    assert (copy["data"], copy["saved"]["broughtBackAs"]) == ({"to": "ada"}, "2")
    output = run(*in_queue(t, "replay", "--change", copy["saved"]["change"], "--again", "--same-server", "--yes")).stderr
    assert "Brought back 1 job" in output and "without a copy" not in output


@on("bullmq")
def test_format_3_has_a_deferred_add_without_its_owner(t):
    install(t, FORMAT_3, port=42807)
    run(*in_queue(t, "replay", "--removed", "deferred:k", "--same-server", "--yes"))
    assert t.server.data("q", t.server.take("q")) == {"n": "deferred"}


@on("bullmq")
def test_format_4_has_no_count_of_stalls(t):
    install(t, FORMAT_4)
    assert "stalled" not in run(*in_queue(t, "replay", "--removed", "1", "--same-server", "--yes")).stderr
    assert t.server.data("q", t.server.take("q")) == {"to": "ada"}


@on("bullmq")
def test_format_5_does_not_show_that_debounced_jobs_were_queued_together(t):
    install(t, FORMAT_5)
    saved = copies(t.address)
    assert [copy["data"] for copy in saved] == [{"n": 1}, {"n": 0}]
    run(*in_queue(t, "replay", "--change", saved[0]["saved"]["change"], "--same-server", "--yes"), code=3)
    assert [job["data"] for job in rows(*in_queue(t, "jobs"))] == [{"n": 1}]
