"""The file of copies records a job's library, and a file without that column still opens."""
import contextlib
import os
import shutil
import sqlite3
import time
from pathlib import Path

import pytest

from conformance.drivers import HOUR
from conformance.test_saved_jobs import copies, in_queue, on, run, undo

pytestmark = pytest.mark.usefixtures("own_activity_log")
# Build 6461496c wrote this file when it removed one BullMQ job from 127.0.0.1:26379.
FORMAT_0 = Path(__file__).with_name("saved-jobs-format-0.sqlite")


@on("bullmq", "bull")
def test_a_deleted_queue_comes_back_with_its_library(t):
    t.server.add("q", delay=HOUR, attempts=1, timestamp=int(time.time() * 1000))
    t.server.add("q", delay=2 * HOUR)
    has_events = t.server.redis("EXISTS", "bull:q:events")
    output = run(*in_queue(t, "remove", "--all", "--state", "delayed", "--yes")).stderr
    t.server.redis("FLUSHALL")
    assert (len(undo(output)), t.server.redis("EXISTS", "bull:q:events")) == (2, has_events)


@on("bullmq")
def test_format_0_opens(t):
    file = shutil.copy(FORMAT_0, os.environ["ONCEOVER_SAVED_JOBS"])
    with contextlib.closing(sqlite3.connect(file)) as database, database:
        database.execute("UPDATE jobs SET saved_at = ?", [int(time.time() * 1000)])
        database.execute("UPDATE queues SET address = replace(address, '26379', ?)", [t.proxy.port])
    run(*in_queue(t, "replay", "--removed", "1", "--same-server", "--yes"))
    run(*in_queue(t, "remove", "1", "--yes"))
    assert [row["data"] for row in copies(t.address)] == [{"to": "ada"}] * 2
