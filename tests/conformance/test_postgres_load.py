"""On PostgreSQL, bunqueue fails the requests of all its clients beyond 144 operations. Onceover uses at most half of them."""
import contextlib
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from attach.bunqueue_servers import Server
from attach.idle import Ui
from conformance.driver_bunqueue_210 import IS_INSTALLED
from conformance.drivers import HOUR, Protocol
from conformance.session import Session
from conformance.test_postgres_keys import start_postgres
from conformance.test_saved_jobs import in_queue, rows, run
from kit.assertions import contains
from kit.proxy import Proxy

HALF = {"BUNQUEUE_POSTGRES_MAX_CONCURRENT_OPERATIONS": "16", "BUNQUEUE_POSTGRES_MAX_QUEUED_OPERATIONS": "56"}
pytestmark = pytest.mark.usefixtures("own_activity_log")


@pytest.fixture
def t(running):
    """A search recovers from a failed page, so only the server's responses show the harm."""
    responses = []
    with contextlib.ExitStack() as stack:
        server = stack.enter_context(Server(running(start_postgres).create_database(), HALF))
        proxy = stack.enter_context(Proxy(server.port, on_response=responses.append))
        yield Session(None, Protocol(server.wire, server.port), proxy, "q")
    assert b"".join(responses).count(b"Internal server error") == 0


def fill(wire, count, **options):
    assert wire.call("PUSHB", queue="q", jobs=[{"data": {}, "uniqueKey": f"k{number}", **options} for number in range(count)])["ok"]


def test_commands_do_not_overload_the_server(t, broker):
    t.server.add_in_state("q", "completed", key="k")
    owner = t.server.add("q", key="k")
    with broker.connect() as wire:
        fill(wire, 1_001)
    moved = run("move", t.address, "--data", broker.data, "--yes")
    contains(moved.stdout, "1001 jobs")
    assert "lose keys" not in moved.stdout + moved.stderr
    contains(run(*in_queue(t, "why", "k", "--json")).stdout, owner)
    assert len(rows(*in_queue(t, "keys"))) == 1_002


def test_lists_that_load_together_do_not_overload_the_server(t, broker):
    fill(t.server.wire, 500)
    ui = Ui(broker, t.address)
    with ThreadPoolExecutor() as pool:
        scan = pool.submit(ui.wait, "all keys are listed", lambda: ui.ask("keys", limit=0)["total"] == 500)
        while not scan.done():
            ui.ask("jobs", limit=500, filter=f"absent{time.monotonic_ns()}")
        scan.result()


def add_backdated(t, key):
    return t.server.add("q", key=key, timestamp=1_000, priority=1)


def add_new(t, key):
    t.server.add("q", key=key)
    yield


def add_old(t, key):
    add_backdated(t, key)
    yield


def start_old_and_keep_the_count(t, key):
    t.server.complete("q", t.server.take("q"))
    job = add_backdated(t, key)
    assert t.server.take("q") == job
    yield


def hand_over_to_old(t, key):
    first = t.server.add("q", key=key)
    yield
    assert t.server.wire.call("Cancel", id=first)["ok"]
    add_backdated(t, key)


@pytest.mark.parametrize("take_key", [add_new, add_old, start_old_and_keep_the_count, hand_over_to_old])
def test_the_lookups_of_an_undo_share_one_search(t, take_key):
    """A program takes the last key during the undo, with one step before each add."""

    def on_request(chunk):
        if b"\xa4PUSH" in chunk:
            next(steps, None)
        requests.append(chunk)

    keys = [f"reused{number}" for number in range(20)]
    for key in keys:
        t.server.add_in_state("q", "completed", key=key)
    for key in keys:
        t.server.add("q", key=key, delay=HOUR)
    fill(t.server.wire, 1_000, timestamp=2_000)
    output = run(*in_queue(t, "remove", "--all", "--state", "delayed", "--yes")).stderr
    steps = take_key(t, keys[-1])
    requests = []
    t.proxy.on_request = on_request
    done = run(*in_queue(t, "replay", "--change", output.split()[-1], "--yes"), code=3)
    contains(done.stderr, "Brought back 19 jobs", "took the key or ID after the preview")
    sent = b"".join(requests)
    assert sent.count(b"\xa4PUSH") == 19
    # One search takes about 25 pages, and each job is looked up twice. bunqueue 2.10 needs one more search for each add.
    assert sent.count(b"\xa7GetJobs") < len(keys) * (20 + 25 * IS_INSTALLED)
