"""A deferred add that a replay overwrites is saved, and can be brought back. `test_new_bunqueue.py` covers bunqueue servers."""
import pytest

from conformance.drivers import HOUR, Onceover
from conformance.test_saved_jobs import in_queue, on, run, undo

pytestmark = [pytest.mark.usefixtures("shared_files"), on("bullmq", "onceover")]


def overwrite_deferred_add(t, **more):
    """Returns the key's owner, and the output of the replay that has overwritten its deferred add."""
    options = {"deduplication": {"id": "k", "keepLastIfActive": True}}
    if isinstance(t.server, Onceover):
        options = {"uniqueKey": "k", "dedup": {"keepLastIfActive": True}}
    owner = t.server.add_in_state("q", "active", **options)
    t.server.add("q", {"n": "deferred"}, **options, **more)
    return owner, run(*in_queue(t, "replay", owner, "--yes")).stderr


def test_an_overwritten_deferred_add_is_saved(t):
    owner, output = overwrite_deferred_add(t)
    undo(output)
    t.server.complete("q", owner)
    assert t.server.data("q", t.server.take("q")) == {"n": "deferred"}


def test_a_deferred_add_comes_back_with_its_delay(t):
    owner, output = overwrite_deferred_add(t, delay=HOUR)
    t.server.complete("q", owner)
    t.server.complete("q", t.server.take("q"))
    [added] = undo(output)
    assert t.server.state("q", added["job"]) == "delayed"
