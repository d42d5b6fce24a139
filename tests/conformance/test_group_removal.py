"""On an Onceover broker, several jobs share the round trips of a removal. Each job still gets its own outcome and copy."""
import pytest

from conformance.test_bunqueue_races import payloads
from conformance.test_last_check import RATE_LIMITED, run_through
from conformance.test_replace_races import confirm_with_race, edit
from conformance.test_saved_jobs import in_queue, on, rows, run, undo
from kit.assertions import contains
from kit.prompt import Prompt
from kit.proxy import Disconnect, Relay

pytestmark = [pytest.mark.usefixtures("own_activity_log"), on("onceover")]
REMOVE = ["remove", "--all", "--state", "waiting"]


def add_jobs(t, count=4):
    return [t.server.add("q", {"v": str(n)}, key=f"k{n}" if n % 2 else None, jobId=f"j{n}") for n in range(count)]


def copied(t):
    """Reads the payloads of the latest change's copies, because the broker's add log lists removed jobs too."""
    change = rows("activity")[0]["change"]
    return sorted(row["data"]["v"] for row in rows(*in_queue(t, "jobs", "--removed", "--change", change)))


def test_a_removal_takes_fewer_round_trips_than_it_has_jobs(t):
    add_jobs(t, 200)
    requests = []
    t.proxy.on_request = requests.append
    contains(run(*in_queue(t, *REMOVE, "--yes")).stderr, "Saved copies of 200 jobs")
    assert len(requests) < 150
    assert payloads(t) == []


def test_the_search_for_parents_takes_fewer_round_trips_than_there_are_queues(t):
    for n in range(32):
        t.server.add(f"other{n}")
    [child, _] = add_jobs(t, 2)
    t.server.add("other31", dependsOn=[child])
    requests = []
    t.proxy.on_request = requests.append
    run(*in_queue(t, *REMOVE, "--yes"), code=3)
    assert payloads(t) == ["0"]
    assert sum(b"GetJobCounts" in chunk for chunk in requests) < 16


@pytest.mark.parametrize("size", [1, 100_000], ids=["grouped", "one_by_one"])
def test_a_bulk_add_with_some_custom_ids_keeps_its_order(t, size):
    jobs = [{"data": {"v": n, "text": "x" * size}} | ({"customId": f"user:{9 - n}"} if n in (1, 4) else {}) for n in range(6)]
    assert t.server.wire.call("PUSHB", queue="q", jobs=jobs)["ok"]
    undo(run(*in_queue(t, *REMOVE, "--yes")).stderr)
    assert [t.server.data("q", t.server.take("q"))["v"] for _ in jobs] == list(range(6))


def test_each_job_keeps_its_own_deduplication_options(t):
    def fields(job):
        stored = t.server.wire.call("ListAdds", request=True, jobId=job, limit=0)["data"]["jobFields"]
        return stored.get("uniqueKey"), stored.get("dedup")

    options = [{}, {"keepLastIfActive": True}, {}, {"ttl": 900_000, "extend": True}, {"replace": True}]
    for n, dedup in enumerate(options):
        t.server.add("q", {"v": n}, key=f"k{n}" if dedup else None, jobId=f"j{n}", dedup=dedup or None)
    before = [fields(f"j{n}") for n in range(len(options))]
    assert len({str(dedup) for _, dedup in before}) == 4
    removal = run(*in_queue(t, *REMOVE, "--yes")).stderr
    t.server.release("q", "k3")
    undo(removal)
    assert [fields(f"j{n}") for n in range(len(options))] == before


@pytest.mark.parametrize("step", [1, 2, 3], ids=["before_the_copy", "before_the_check", "after_the_check"])
def test_only_the_job_that_is_edited_stays(t, step):
    def is_due(chunk):
        if b"withVersion" in chunk or b"Cancel" in chunk:
            steps.append(chunk)
        return len(steps) == step

    steps = []
    add_jobs(t)
    code, _, _ = confirm_with_race(t, REMOVE, lambda: edit(t, "j1"), is_due)
    assert (code, payloads(t), copied(t)) == (3, ["late"], ["0", "2", "3"])


def test_a_removal_that_the_rate_limit_refuses_is_sent_again(t):
    def refuse_first_removal(command, forward):
        if command["cmd"] != "Cancel" or refused:
            return forward(command)
        refused.append(command["id"])
        return RATE_LIMITED

    refused = []
    add_jobs(t)
    run_through(t, refuse_first_removal, REMOVE, code=0)
    assert (len(refused), payloads(t), copied(t)) == (1, [], ["0", "1", "2", "3"])


def test_an_interrupt_keeps_the_copies_of_the_jobs_after_a_refused_one(t):
    def refuse(command, forward):
        if not relay.requests["Cancel"] or command.get("id") != "j1":
            return forward(command)
        if command["cmd"] == "GetJob":
            prompt.process.terminate()
        return RATE_LIMITED

    add_jobs(t)
    with Relay(t.server.port, refuse) as relay:
        prompt = Prompt(REMOVE[0], t.server.address(port=relay.port), "--queue", "q", *REMOVE[1:])
        code, _, _ = prompt.confirm()
    assert (code, payloads(t), copied(t)) == (143, ["1"], ["0", "2", "3"])


def test_a_lost_connection_keeps_the_copies_of_exactly_the_removed_jobs(t):
    def disconnect(command, forward):
        if command["cmd"] == "Cancel" and len(removed) == 2:
            raise Disconnect
        if command["cmd"] == "Cancel":
            removed.append(command["id"][1:])
        return forward(command)

    removed = []
    add_jobs(t)
    contains(run_through(t, disconnect, REMOVE, code=1).stderr, "may have been")
    assert copied(t) == sorted(removed)
    assert sorted(payloads(t) + removed) == ["0", "1", "2", "3"]


def test_a_broker_without_versions_gets_one_removal_after_each_check(t):
    def hook(command, forward):
        command.pop("withVersion", None)
        sent.append(command["cmd"])
        return forward(command)

    sent = []
    add_jobs(t)
    run_through(t, hook, REMOVE, code=0)
    assert sent[sent.index("Cancel") - 1:][:8] == ["GetJob", "Cancel"] * 4
    assert copied(t) == ["0", "1", "2", "3"]
