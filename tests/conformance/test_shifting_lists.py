"""Lists are read by offset, and must not miss a job when a worker takes an earlier one."""
import pytest

from conformance.drivers import TOKEN
from conformance.test_saved_jobs import SERVERS, in_queue, on, rows, run
from kit.assertions import contains
from kit.prompt import Prompt
from kit.proxy import Relay

pytestmark = pytest.mark.usefixtures("own_activity_log")
REMOVE = ["remove", "--all", "--state", "waiting", "--yes"]


def before_each_page(t, action):
    def on_request(chunk):
        if (b"LRANGE" in chunk and b":wait\r" in chunk) or (b"GetJobs" in chunk and b"paused" in chunk):
            action()

    t.proxy.on_request = on_request


def start_worker(t, total=120, data=None, batches=(2,) * 10):
    """Returns the IDs of the waiting jobs. A worker takes a batch of them before each page."""
    def work():
        for _ in range(next(sizes, 0)):
            waiting.remove(t.server.take("q"))

    sizes = iter(batches)
    waiting = {t.server.add("q", data, key=f"k{n}") for n in range(total)}
    before_each_page(t, work)
    return waiting


@on(*SERVERS)
def test_a_list_has_each_remaining_job_once(t):
    waiting = start_worker(t)
    listed = [row["id"] for row in rows(*in_queue(t, "jobs", "--state", "waiting", "--limit", "200"))]
    assert len(waiting) < 120
    assert sorted(job for job in listed if job in waiting) == sorted(waiting)


@on("bunqueue")
def test_a_key_list_has_each_remaining_owner(t):
    waiting = start_worker(t)
    assert {row["owner"] for row in rows(*in_queue(t, "keys"))} >= waiting


@on("bullmq", "bull")
def test_clean_removes_every_remaining_job(t):
    waiting = start_worker(t)
    run(*in_queue(t, "clean", "--state", "waiting", "--older-than", "0", "--yes"))
    assert {row["id"] for row in rows("jobs", t.address, "--removed", "--limit", "200")} == waiting


@on("bunqueue", "onceover")
def test_remove_all_finds_every_large_job(t):
    waiting = start_worker(t, total=7, data={"text": "x" * 600_000}, batches=(0, 2))
    change = run(*in_queue(t, *REMOVE), code=3).stderr.split()[-1]
    assert {row["id"] for row in rows("jobs", t.address, "--removed", "--change", change)} == waiting


@on("bunqueue")
def test_a_queue_that_outruns_the_list_gets_a_warning(t):
    def replace_jobs():
        if next(pages) < 50:
            t.server.wire.call("Drain", queue="q")
            t.server.wire.call("PUSHB", queue="q", jobs=[{"data": n} for n in range(60)])

    before_each_page(t, replace_jobs)
    for command, code in [(["jobs", "--state", "waiting", "--limit", "5000"], 0), (["keys"], 0), (["keys", "--check"], 0), (REMOVE, 3)]:
        pages = iter(range(1000))
        contains(run(*in_queue(t, *command), code=code).stderr, "changed faster than they could be read")


@on("bullmq", "bull")
def test_a_job_that_is_deleted_between_its_size_and_its_payload_is_not_listed(t):
    def on_request(chunk):
        if b"$4\r\ndata\r" in chunk and b"HSTRLEN" not in chunk:
            t.server.redis("LREM", "bull:q:wait", 0, deleted)
            t.server.redis("DEL", f"bull:q:{deleted}")

    deleted = t.server.add("q")
    kept = t.server.add("q")
    t.proxy.on_request = on_request
    assert [row["id"] for row in rows(*in_queue(t, "jobs"))] == [kept]


@on("onceover")
@pytest.mark.parametrize(("command", "code"), [(["jobs", "--state", "waiting-children", "--limit", "1200"], 0), (["keys", "--check"], 1)])
def test_gaps_are_reported_at_a_limit_and_among_parents(t, command, code):
    def renew_every_page(request, forward):
        if request["cmd"] != "GetJobs" or request["state"] != ["waiting-children"]:
            return forward(request)
        size = request["limit"] if request["offset"] < 1000 else 0
        return {"ok": True, "jobs": [parent | {"id": f"p{next(numbers)}"} for _ in range(size)]}

    numbers = iter(range(100_000))
    parent = t.server.wire.call("GetJob", id=t.server.add("q", dependsOn=[t.server.add("other")]))["job"]
    with Relay(t.server.port, renew_every_page) as relay:
        done = run(command[0], relay.url, "--queue", "q", *command[1:], code=code, AUTH_TOKENS=TOKEN)
    contains(done.stderr, "faster than they")


@on("bullmq", "onceover")
@pytest.mark.parametrize("command", [["remove", "--all"], ["clean"]], ids=["remove", "clean"])
@pytest.mark.parametrize(("taken", "is_advised"), [(1, False), (3, True)])
def test_a_pause_is_advised_if_workers_take_most_jobs_first(t, command, taken, is_advised):
    for _ in range(4):
        t.server.add("q")
    prompt = Prompt(*in_queue(t, *command, "--state", "waiting"))
    for _ in range(taken):
        t.server.complete("q", t.server.take("q"))
    assert ("pause the queue" in prompt.confirm()[2]) == is_advised
