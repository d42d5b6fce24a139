"""A deferred add that a replay overwrites is saved, and can be brought back. `test_new_bunqueue.py` covers bunqueue servers."""
import pytest

from conformance.drivers import HOUR, Onceover
from conformance.test_saved_jobs import copies, in_queue, on, run, undo
from kit.assertions import contains

pytestmark = pytest.mark.usefixtures("shared_files")


def overwrite_deferred_add(t, **more):
    """Returns the key's owner, and the output of the replay that has overwritten its deferred add."""
    options = {"deduplication": {"id": "k", "keepLastIfActive": True}}
    if isinstance(t.server, Onceover):
        options = {"uniqueKey": "k", "dedup": {"keepLastIfActive": True}}
    owner = t.server.add_in_state("q", "active", **options)
    t.server.add("q", {"n": "deferred"}, **options, **more)
    return owner, run(*in_queue(t, "replay", owner, "--yes")).stderr


@on("bullmq", "onceover")
def test_an_overwritten_deferred_add_is_saved(t):
    owner, output = overwrite_deferred_add(t)
    undo(output)
    t.server.complete("q", owner)
    assert t.server.data("q", t.server.take("q")) == {"n": "deferred"}


@on("bullmq", "onceover")
def test_a_deferred_add_comes_back_with_its_delay(t):
    owner, output = overwrite_deferred_add(t, delay=HOUR)
    t.server.complete("q", owner)
    t.server.complete("q", t.server.take("q"))
    [added] = undo(output)
    assert t.server.state("q", added["job"]) == "delayed"


@on("onceover")
def test_a_deferred_replay_saves_the_failed_job_whose_id_it_will_take(t):
    options = {"uniqueKey": "k", "dedup": {"keepLastIfActive": True}}
    t.server.add_in_state("q", "failed", data={"n": "failed"}, jobId="same", **options)
    owner = t.server.add_in_state("q", "active", **options)
    output = run(*in_queue(t, "replay", "same", "--data", '{"n": "new"}', "--yes")).stderr
    contains(output, "will be deferred", "deletes the failed job", "Saved a copy of 1 job")
    t.server.complete("q", owner)
    assert t.server.data("q", "same") == {"n": "new"}
    assert [row["data"] for row in copies(t.address) if row["id"] == "same"] == [{"n": "failed"}]


@on("bullmq")
def test_an_add_that_takes_the_key_of_a_lost_job_saves_its_deferred_add(t):
    options = {"deduplication": {"id": "k", "keepLastIfActive": True}}
    owner = t.server.add_in_state("q", "active", **options)
    t.server.add("q", {"n": "deferred"}, **options)
    t.server.redis("DEL", f"bull:q:{owner}", "bull:q:active")
    # The library records its version only when it opens the queue, which an earlier test may have done.
    t.server.redis("HSET", "bull:q:meta", "version", "bullmq:6.3.7")
    output = run(*in_queue(t, "add", "--key", "k", "--data", '{"n": "new"}', "--yes")).stderr
    contains(output, "will create a job", "deletes its deferred add", "A copy will be kept")
    assert t.server.data("q", t.server.take("q")) == {"n": "new"}
    assert [row["data"] for row in copies(t.address)] == [{"n": "deferred"}]


@on("bullmq")
def test_an_add_is_refused_if_a_leftover_deferred_add_would_overwrite_it(t):
    options = {"deduplication": {"id": "k", "keepLastIfActive": True}}
    owner = t.server.add_in_state("q", "active", **options)
    t.server.add("q", {"n": "deferred"}, jobId="next", **options)
    run(*in_queue(t, "release", "k", "--yes"))
    command = in_queue(t, "add", "--key", "k", "--job-id", "next", "--data", '{"n": "new"}', "--yes")
    contains(run(*command, code=1).stderr, "would overwrite this job")
    run(*in_queue(t, "release", "k", "--drop-deferred", "--yes"))
    run(*command)
    t.server.complete("q", owner)
    assert t.server.data("q", t.server.take("q")) == {"n": "new"}
    assert [row["data"] for row in copies(t.address)] == [{"n": "deferred"}]


@on("bullmq")
def test_a_replace_says_that_a_parent_cannot_come_back(t):
    t.server.add("q", jobId="parent", delay=HOUR, deduplication={"id": "k"})
    t.server.add("children", parent={"id": "parent", "queue": "bull:q"})
    done = run(*in_queue(t, "add", "--key", "k", "--replace", "--data", "{}", "--yes"))
    contains(done.stderr, "cannot be brought back", "To read it")
    assert "before you bring it back" not in done.stdout
