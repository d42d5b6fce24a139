"""An erasure that an error stops says how many copies are gone."""
import contextlib
import sqlite3
from pathlib import Path

import pytest

from conformance.test_saved_jobs import rows, run
from kit.assertions import contains

pytestmark = pytest.mark.usefixtures("shared_files")
# An erasure commits after this many copies.
STEP = 1000


@pytest.fixture
def failing_file(broker):
    """Saves one copy more than a step erases, and makes the second step fail."""
    with broker.connect() as wire:
        for size in (STEP, 1):
            assert wire.call("PUSHB", queue="q", jobs=[{"data": {}}] * size)["ok"]
    removal = {"action": "remove", "jobs": {"by": "matching", "queue": "q", "filter": ""}}
    assert broker.rpc({"type": "bulkJobs", **removal})["ok"]
    with contextlib.closing(sqlite3.connect(broker.activity_env["ONCEOVER_SAVED_JOBS"])) as file:
        file.execute("""CREATE TRIGGER full BEFORE DELETE ON jobs WHEN (SELECT count(*) FROM jobs) = 1
                        BEGIN SELECT raise(ABORT, 'no space'); END""")
        yield
        assert file.execute("SELECT count(*) FROM jobs").fetchone() == (1,)


def check_report(message, summary):
    contains(message, "Erased 1,000 saved jobs, and then stopped.", "no space")
    entry = rows("activity")[0]
    assert (entry["outcome"], entry["summary"]) == ("partial", summary)
    assert "no space" in entry["detail"] and summary not in entry["detail"]


def test_command(broker, failing_file):
    done = run("jobs", "--port", broker.port, "--removed", "--erase", "--yes", code=1)
    check_report(done.stderr, "Erased 1,000 saved jobs")


@pytest.mark.parametrize(("request_type", "summary"), [("eraseSavedJobs", "Erased 1,000 saved jobs"), ("clearLog", "Cleared the add log")])
def test_ui(broker, failing_file, request_type, summary):
    result = broker.rpc({"type": request_type})
    assert not result["ok"]
    check_report(result["message"], summary)


def test_the_log_is_cleared_although_the_copies_cannot_be_opened(broker):
    Path(broker.activity_env["ONCEOVER_SAVED_JOBS"]).write_text("not a database")
    contains(broker.rpc({"type": "clearLog"})["message"], "Cleared the add log", "Cannot use the saved jobs")
    assert rows("activity")[0]["outcome"] == "partial"
