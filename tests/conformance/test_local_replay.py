"""A replay on the local broker says how it affects the work that is already there."""
from types import SimpleNamespace

import msgpack
import pytest

from attach.servers import Program
from conformance.session import Refused, Session
from conformance.test_saved_jobs import in_queue, on, rows, run
from kit.assertions import contains

pytestmark = pytest.mark.usefixtures("shared_files")


@pytest.fixture
def node(broker):
    """A program that uses the local broker."""
    with Program(SimpleNamespace(url=f"redis://127.0.0.1:{broker.port}")) as program:
        yield program


@pytest.fixture(params=["cli", "ui"])
def replay(request, t):
    """A function that replays a job locally, and returns the preview, or the error if the exit code is not 0."""
    def with_cli(job, code=0):
        return " ".join(run(*in_queue(t, "replay", job, "--local", "--local-port", t.host.port, "--yes"), code=code).stderr.split())

    def with_ui(job, code=0):
        if not t.at:
            t.connect()
        if code:
            with pytest.raises(Refused) as refused:
                t.rpc("replayLocallyPreview", id=t.id(job))
            return refused.value.message
        preview = t.rpc("replayLocallyPreview", id=t.id(job))
        t.change("replayLocally", id=t.id(job), plan=preview["plan"])
        return preview["warning"]

    return with_cli if request.param == "cli" else with_ui


@on("bullmq")
def test_a_warning_comes_before_a_failure_that_deletes_local_jobs(t, node, replay):
    def fail_locally():
        job = node.ask("take", "bullmq6", "bull", "q")
        node.ask("fail", "bullmq6", "bull", "q", id=job)

    for limit in (1, False, True, 5, {"count": 1}):
        before = {row["id"] for row in rows("jobs", "--port", t.host.port)}
        is_warned = "can delete other failed jobs" in replay(t.server.add("q", removeOnFail=limit))
        fail_locally()
        has_deleted = bool(before - {row["id"] for row in rows("jobs", "--port", t.host.port)})
        # The count of 5 has not been reached yet.
        assert is_warned == (has_deleted or limit == 5), limit


@on("bullmq", "bull")
def test_a_local_queue_of_the_other_library_is_named(t, node, replay):
    is_bull = t.server.package == "bull4"
    job = t.server.add("q")
    node.ask("send", "bullmq6" if is_bull else "bull4", "bull", "q", data={})
    contains(replay(job, code=0 if is_bull else 1), "The job comes from", "bliterate the local queue")
    assert t.host.rpc({"type": "obliterateQueue", "queue": "q@bullmq"})["ok"]
    # The second replay finds the queue that the first has created.
    assert "comes from" not in replay(job) + replay(job)


@on("bullmq")
def test_a_redis_port_is_not_taken_for_the_local_broker(t):
    command = in_queue(t, "replay", t.server.add("q"), "--local", "--local-port", t.server.port, "--yes")
    contains(run(*command, code=1).stderr, "Redis at", "is not an Onceover broker")


def test_a_job_is_not_sent_to_its_own_broker(broker):
    for queue, scheme in (("q@bullmq", "redis"), ("q@bullmq", "bunqueue"), ("q@bunqueue", "bunqueue")):
        [added] = rows("add", "--port", broker.port, queue, "--data", "{}", "--yes")
        source = (f"{scheme}://127.0.0.1:{broker.port}", "--queue", "q" if scheme == "redis" else queue, added["job"])
        contains(run("replay", *source, "--local", "--local-port", broker.port, "--yes", code=1).stderr, "already on the local broker")
    assert len(rows("jobs", "--port", broker.port)) == 3


@pytest.mark.parametrize(("queue", "scheme"), [("q@bullmq", "redis"), ("q@bunqueue", "bunqueue")])
def test_the_ui_does_not_send_a_job_to_its_own_broker(broker, queue, scheme):
    [added] = rows("add", "--port", broker.port, queue, "--data", "{}", "--yes")
    ui = Session(broker, SimpleNamespace(address=lambda port: f"{scheme}://127.0.0.1:{port}"), broker, "q")
    ui.connect()
    with pytest.raises(Refused, match="already on the local broker"):
        ui.rpc("replayLocallyPreview", id=ui.id(added["job"]))


@on("bunqueue")
def test_a_taken_id_names_the_queue_that_has_it(t, replay):
    run("add", "--port", t.host.port, "other", "--job-id", "x", "--data", "{}", "--yes")
    contains(replay(t.server.add("q", jobId="x"), code=3), "a job with the ID `x`, in `other`", "Remove that job first")
    run("remove", "--port", t.host.port, "--queue", "other", "x", "--yes")
    replay("x")
    assert [(row["queue"], row["id"]) for row in rows("jobs", "--port", t.host.port)] == [("q", "x")]


@on("bullmq", "bunqueue")
def test_a_held_key_can_be_released_as_advised(t):
    command = in_queue(t, "replay", t.server.add("q", key="k"), "--local", "--local-port", t.host.port, "--yes")
    assert "release its key" not in run(*command).stderr
    contains(run(*command, code=3).stderr, "release its key on the local broker")
    run("release", "--port", t.host.port, "--queue", "q", "k", "--yes")
    run(*command)


@on("bunqueue")
@pytest.mark.parametrize("value", [None, msgpack.ExtType(0, b"\0")], ids=["null", "undefined"])
def test_a_payload_that_the_local_broker_converts_gets_a_warning(t, replay, value):
    is_warned = "local broker converts" in replay(t.server.add("q", {"a": value}))
    [job] = rows("jobs", "--port", t.host.port)
    assert is_warned == ("a" not in job["data"]) == (value is not None)


@on("bullmq")
def test_a_removed_jobs_id_leads_to_its_copy(t):
    job = t.server.add("q")
    run(*in_queue(t, "remove", job, "--yes"))
    local = ["--local", "--local-port", t.host.port, "--yes"]
    contains(" ".join(run(*in_queue(t, "replay", job, *local), code=3).stderr.split()), "put --removed before the ID")
    run(*in_queue(t, "replay", "--removed", job, *local))
