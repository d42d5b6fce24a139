"""A program can send a key as a number, and to bunqueue also a job ID. bunqueue keeps those apart from the same digits in a string."""
import contextlib

import pytest

from attach.bunqueue_servers import Server
from conformance.cases_queue_actions import editor
from conformance.drivers import HOUR, BullMq, Bunqueue, Onceover, Protocol
from conformance.session import Session
from conformance.test_saved_jobs import copies, in_queue, rows, run, undo
from kit.assertions import contains, same

pytestmark = pytest.mark.usefixtures("shared_files")


class InMemory(Bunqueue):
    """Lists jobs with the types that their adds had. With SQLite, the lists have strings."""

    def __init__(self, stack):
        self.server = Server()
        self.server.storage = {}
        stack.enter_context(self.server)
        Protocol.__init__(self, self.server.wire, self.server.port)


MEMORY = pytest.param((InMemory,), id="bunqueue-memory")
SQLITE = pytest.param((Bunqueue,), id="bunqueue")
SERVERS = [MEMORY, SQLITE, pytest.param((Onceover,), id="onceover"), pytest.param((BullMq, "bullmq6"), id="bullmq")]


def is_blocked(t, text):
    return rows(*in_queue(t, "why", text))[0]["blocked"]


# JavaScript sends the larger number as a float.
@pytest.mark.parametrize("key", [77, 1e12])
@pytest.mark.parametrize("server", SERVERS)
def test_a_key_is_listed_and_released(t, key):
    text = str(int(key))
    owner = t.server.add("q", key=key)
    same(t.server.add("q", key=key), owner)
    same([(row["key"], row["owner"]) for row in rows(*in_queue(t, "keys"))], [(text, owner)])
    assert is_blocked(t, text)
    same(rows(*in_queue(t, "add", "--key", text, "--data", "{}", "--yes"))[0]["job"], owner)
    run(*in_queue(t, "release", text, "--yes"))
    assert t.server.add("q", key=key) != owner


@pytest.mark.parametrize("server", SERVERS)
def test_a_job_comes_back_with_its_key(t):
    job = t.server.add("q", key=77)
    [restored] = undo(run(*in_queue(t, "remove", job, "--yes")).stderr)
    same(t.server.add("q", key=77), restored["job"])


@pytest.mark.parametrize("server", SERVERS)
def test_a_replay_saves_the_job_that_it_replaces(t):
    older = t.server.add_in_state("q", "completed", data={"v": "older"}, key=77, replace=True)
    newer = t.server.add("q", {"v": "newer"}, key=77, replace=True, delay=HOUR)
    [replay] = rows(*in_queue(t, "replay", older, "--yes"))
    same((replay["decision"], t.server.state("q", newer), t.server.owner("q", 77)), ("replaced", None, replay["job"]))
    assert {"v": "newer"} in [copy["data"] for copy in copies(t.address)]


@pytest.mark.parametrize("server", [MEMORY, SQLITE])
def test_a_job_id_is_listed_and_its_job_comes_back(t):
    same(t.server.add("q", {"v": 1}, jobId=42, key=7), 42)
    same([row["id"] for row in rows(*in_queue(t, "jobs"))], ["42"])
    same([is_blocked(t, text) for text in ("42", "7", "43")], [True, True, False])
    removal = run(*in_queue(t, "remove", "--all", "--state", "waiting", "--yes")).stderr
    same(t.server.state("q", 42), None)
    assert "Another client" not in removal
    assert run(*in_queue(t, "replay", "--removed", "42", "--yes")).stderr.count("cannot complete such a job") == 1
    same([t.server.add("q", {"v": 2}, **options) for options in ({"jobId": 42}, {"key": 7})], [42, 42])
    same([row["data"] for row in rows(*in_queue(t, "jobs"))], [{"v": 1}])


@pytest.mark.parametrize("server", [MEMORY, SQLITE])
def test_the_key_of_a_job_with_a_numeric_id_is_released_and_replaced(t):
    t.server.add("q", jobId=43, key="released")
    run(*in_queue(t, "release", "released", "--yes"))
    assert t.server.add("q", key="released") != 43
    t.server.add("q", {"v": "replaced"}, jobId=44, key=8)
    assert "Another client" not in run(*in_queue(t, "add", "--key", "8", "--replace", "--data", "{}", "--yes")).stderr
    same(t.server.state("q", 44), None)
    assert {"v": "replaced"} in [copy["data"] for copy in copies(t.address)]


@pytest.mark.parametrize("ids", [("45", 45), (46, "46")])
@pytest.mark.parametrize("server", [SQLITE])
def test_jobs_that_share_a_database_row_are_not_removed(t, ids):
    """The first case also arises if a program repeats a numeric ID after a restart of the server."""
    for number, job in enumerate(ids):
        t.server.add("q", {"v": number}, jobId=job)
    done = run(*in_queue(t, "remove", ids[0], "--yes"), code=3)
    contains(" ".join(done.stderr.split()), "Two jobs have this ID")
    same([t.server.data("q", job) for job in ids], [{"v": 0}, {"v": 1}])


@pytest.mark.parametrize("ids", [("48", 48), (49, "49")])
@pytest.mark.parametrize("server", [SQLITE])
def test_failed_jobs_that_share_an_id_are_not_changed(t, ids):
    def failed():
        return [job["data"] for job in t.server._call("Dlq", queue="q")["jobs"]]

    t.server.add_in_state("q", "failed", data={"v": 0}, jobId=ids[0])
    # The two jobs are on different pages of the list.
    others = [t.server.add_in_state("q", "failed", jobId=f"{ids[0]}{number:02}") for number in range(60)]
    t.server.add_in_state("q", "failed", data={"v": 1}, jobId=ids[1])
    before = failed()
    commands = [(["remove"], 3), (["retry"], 3), (["replay", "--data", "{}"], 1), (["add", "--data", "{}", "--job-id"], 1)]
    for command, code in commands:
        done = run(*in_queue(t, *command, ids[0], "--yes"), code=code)
        contains(" ".join(done.stderr.split()), "Two jobs have this ID")
    same(failed(), before)
    run(*in_queue(t, "remove", "--all", "--state", "failed", "--yes"), code=3)
    same(failed(), [{"v": 0}, {"v": 1}])
    same({copy["id"] for copy in copies(t.address) if copy["id"].startswith(str(ids[0]))}, set(others))


@pytest.mark.parametrize("server", [SQLITE])
def test_a_shared_id_is_found_beyond_the_limit_of_the_search(t):
    for job in ("55", 55, "56", 57):
        t.server.add_in_state("q", "failed", data={"v": repr(job)}, jobId=job)
    # The search starts with the newest jobs.
    for _ in range(18):
        t.server.add_in_state("q", "failed", data={"text": "x" * 1_000_000})
    for command, code in ((["remove"], 3), (["add", "--data", "{}", "--job-id"], 1)):
        contains(" ".join(run(*in_queue(t, *command, "55", "--yes"), code=code).stderr.split()), "Two jobs have this ID")
    for job in ("56", "57"):
        run(*in_queue(t, "remove", job, "--yes"))
    counts = t.server._call("GetJobCounts", queue="q")["counts"]
    same({state: count for state, count in counts.items() if count}, {"failed": 20})


def test_jobs_that_share_an_id_across_queues_are_not_changed():
    """After a restart, only the database has the waiting job."""
    with contextlib.ExitStack() as stack:
        driver = Bunqueue(stack)
        for job, state in ((52, "failed"), (54, "waiting")):
            driver.add_in_state("first", "failed", data={"v": 0}, jobId=str(job))
            driver.add_in_state("second", state, data={"v": 1}, jobId=job)
        driver.server.kill()
        driver.server.start()
        for queue, job in (("second", "52"), ("first", "54")):
            for command, code in ((["remove"], 3), (["retry"], 3), (["add", "--data", "{}", "--job-id"], 1)):
                done = run(command[0], driver.address(), "--queue", queue, *command[1:], job, "--yes", code=code)
                contains(" ".join(done.stderr.split()), "Two jobs have this ID")
        cleanup = run("clean", driver.address(), "first", "--state", "failed", "--yes", code=3)
        contains(" ".join(cleanup.stderr.split()), "Skipped 2 jobs. Job `52`: Two jobs have this ID")
        contains(" ".join(run("activity", driver.address(), "--limit", "1").stdout.split()), "Clean failed jobs", "Two jobs have this ID")


@pytest.mark.parametrize("server", [MEMORY, SQLITE])
def test_a_completed_job_does_not_hide_a_newer_one_with_a_numeric_id(t):
    t.server.add_in_state("q", "completed", jobId="53")
    t.server.add("q", {"v": "newer"}, jobId=53)
    assert is_blocked(t, "53")
    assert "will create a job" not in run(*in_queue(t, "add", "--job-id", "53", "--data", "{}", "--yes")).stderr


@pytest.mark.parametrize("held", [50, "51"])
@pytest.mark.parametrize("server", [MEMORY, SQLITE])
def test_an_add_reuses_an_id_in_the_type_of_the_failed_job(t, held):
    t.server.add_in_state("q", "failed", data={"v": "failed"}, jobId=held)
    done = run(*in_queue(t, "add", "--job-id", held, "--data", '{"v": "new"}', "--yes"))
    contains(done.stderr, "Saved a copy of 1 job")
    same("cannot complete such a job" in done.stderr, held == 50)
    same(t.server._call("Dlq", queue="q")["jobs"], [])
    same((t.server.take("q"), t.server.data("q", held)), (held, {"v": "new"}))


@pytest.mark.parametrize("server", [MEMORY, SQLITE])
def test_a_job_with_a_numeric_id_is_edited_and_promoted(t, broker):
    t.server.add("q", {"v": 1}, jobId=47, delay=HOUR)
    ui = Session(broker, t.server, t.proxy, "q")
    ui.connect(allow_changes=True)
    _, request = editor(ui, "47")
    ui.change("editJobData", **request, dataText='{"v": 2}')
    run(*in_queue(t, "promote", "47", "--yes"))
    same((t.server.data("q", 47), t.server.state("q", 47)), ({"v": 2}, "waiting"))


@pytest.mark.parametrize("server", [MEMORY, SQLITE])
def test_a_dependency_with_a_numeric_id_is_kept_and_diagnosed(t):
    t.server.add("q", jobId=60)
    t.server.add("q", dependsOn=[60], key="k")
    run(*in_queue(t, "keys", "--check"))
    contains(" ".join(run(*in_queue(t, "remove", "60", "--yes"), code=3).stderr.split()), "belongs to a flow")
    same(t.server.take("q"), 60)
    t.server.fail("q", 60)
    run(*in_queue(t, "keys", "--check"), code=3)
