"""The preview of a replay warns if its payload can replace a newer one, or run after it."""
import pytest

from conformance.drivers import HOUR
from conformance.test_saved_jobs import in_queue, on, run
from kit.assertions import contains
from kit.prompt import Prompt


@on("bunqueue")
@pytest.mark.parametrize("gap_ms", [0, 1])
def test_a_new_payload_is_not_called_older(t, gap_ms):
    job = t.server.add_in_state("q", "completed", key="k", replace=True, timestamp=1_000_000)
    owner = t.server.add("q", {"v": "newer"}, key="k", replace=True, timestamp=1_000_000 + gap_ms)
    assert "older payload" not in run(*in_queue(t, "replay", owner), code=1).stderr
    contains(run(*in_queue(t, "replay", job), code=1).stderr, "older payload")
    assert "older payload" not in run(*in_queue(t, "replay", job, "--data", '"new"', "--yes")).stderr


@on("bullmq", "bunqueue", "onceover")
def test_a_duplicate_runs_after_a_newer_job_only_if_its_key_becomes_free(t):
    job = t.server.add_in_state("q", "completed", data={"v": "older"}, key="k")
    owner = t.server.add("q", {"v": "newer"}, key="k")
    assert "older payload" not in run(*in_queue(t, "replay", owner), code=1).stderr
    run(*in_queue(t, "replay", job, "--yes"), code=3)
    prompt = Prompt(*in_queue(t, "replay", job))
    contains(prompt.preview, "will be deduplicated", "becomes free before you confirm, this older payload")
    assert t.server.take("q") == owner
    t.server.complete("q", owner)
    assert prompt.confirm()[0] == 0
    assert t.server.data("q", t.server.take("q")) == {"v": "older"}


@on("bullmq", "bunqueue", "onceover")
@pytest.mark.parametrize("replace", [False, True])
@pytest.mark.parametrize(("newer", "warns"), [({"b": 2, "a": 1}, False), ({"a": 1, "b": 3}, True)], ids=["same", "different"])
def test_the_same_payload_is_not_called_older(t, replace, newer, warns):
    job = t.server.add_in_state("q", "completed", data={"a": 1, "b": 2}, key="k", replace=replace)
    t.server.add("q", newer, key="k", replace=replace, delay=HOUR)
    assert ("older" in run(*in_queue(t, "replay", job), code=1).stderr) == warns
