"""Runs the same cases against every kind of server. Select them with `-k`, for example `-k "bunqueue and release"`.

To add a case, write a function with `@case` in a `cases_*.py` file. To add a server or a variant of one, add an entry to `SERVERS`.
"""
import contextlib
import importlib
import json
import subprocess
import threading
from dataclasses import dataclass
from pathlib import Path

import pytest

from conformance.driver_bull import Bull
from conformance.drivers import BullMq, Bunqueue, Driver, Onceover, OnceoverLink
from conformance.networks import BullMqCluster, BullMqSentinel, cut_reads
from conformance.session import CASES, RefusalVerified, Session
from kit.assertions import until
from kit.broker import BARE_ENV, program
from kit.proxy import Proxy


@dataclass
class Server:
    """`args` go to the driver. `latency` delays each of the product's requests, in seconds.

    With `cuts`, the proxy also closes connections at regular intervals.
    """

    name: str
    driver: type[Driver]
    args: tuple = ()
    latency: float = 0
    cuts: bool = False


# The library version decides what is stored, and the deployment decides how it is reached, so not every combination is needed.
SERVERS = [
    Server("bullmq5", BullMq, ("bullmq5",)),
    Server("bull4", Bull, ("bull4",)),
    Server("bullmq5-cluster", BullMqCluster, ("bullmq5",)),
    Server("bullmq6-sentinel-flaky", BullMqSentinel, ("bullmq6",), latency=0.005, cuts=True),
    Server("bunqueue", Bunqueue),
    Server("onceover-link", OnceoverLink),
    Server("onceover-tcp-flaky", Onceover, latency=0.005, cuts=True),
]


def combinations(servers):
    """Pairs each server with the cases for which it has the features."""
    for path in sorted(Path(__file__).parent.glob("cases_*.py")):
        importlib.import_module(f"conformance.{path.stem}")
    return [
        pytest.param(server, case, id=f"{server.name}-{case.__name__}")
        for server in servers for case in CASES if server.driver.lacks.keys().isdisjoint(getattr(case, "needs", ()))
    ]


def run_case(server, case, running, broker):
    driver = running(server.driver, *server.args)
    driver.clear()
    with Proxy(driver.port, cut_reads() if server.cuts else None, server.latency, driver.announced) as proxy, contextlib.suppress(RefusalVerified):
        case(Session(broker, driver, proxy, driver.queue_template.format(f"q{CASES.index(case):03}")))
    driver.verify()


@pytest.mark.parametrize(("server", "case"), combinations(SERVERS))
def test_case(server, case, running, broker):
    run_case(server, case, running, broker)


def test_adds_during_a_slow_search_for_queues_are_followed(running):
    """With this latency, the search reaches one node in each step. Each of these queues is on another node."""
    cluster = running(BullMqCluster, "bullmq5")
    cluster.clear()
    queues = ["{a}", "{b}", "{c}"]
    for queue in queues:
        cluster.add(queue)
    found = set()
    expected = []
    adds = []

    def add_during_search(chunk):
        found.update(queue for queue in queues if queue.encode() in chunk)
        if len(found) == len(queues) and not expected:
            expected.extend((queue, cluster.add(queue)) for queue in queues)

    with Proxy(cluster.port, add_during_search, 0.05, cluster.announced) as proxy:
        command = [program(), "adds", cluster.address(port=proxy.port), "--follow", "--json"]
        with subprocess.Popen(command, env=BARE_ENV, stdout=subprocess.PIPE) as follower:
            reader = threading.Thread(target=lambda: adds.extend(map(json.loads, follower.stdout)))
            reader.start()
            try:
                until("each add is printed", lambda: len(adds) >= len(queues))
            finally:
                follower.terminate()
                reader.join()
    assert sorted((add["queue"], add["job"]) for add in adds) == expected
