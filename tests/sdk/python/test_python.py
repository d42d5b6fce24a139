"""The official Python client, as published, against a broker: ids and keys, and every method it offers.

The last check fails when a method of `Queue`, `Worker` or `Job` was not called by any other, so that a new version of
the client cannot bring one unnoticed.
"""
import inspect

import pytest

from kit.broker import Broker
from sdk.python import client, flows, job_options, keys, limits, queue_methods, schedulers, worker_methods
from sdk.python.client import same, unused

PARTS = (keys, job_options, queue_methods, worker_methods, limits, schedulers, flows)
CHECKS = [check for part in PARTS for name, check in vars(part).items() if name.startswith("test_")]


def run(check):
    with Broker() as broker:
        client.broker.port, client.broker.now = broker.port, broker.now
        check()
        broker.assert_did_not_exit()


@pytest.mark.parametrize("check", CHECKS, ids=lambda check: f"{check.__module__.split('.')[-1]}-{check.__name__.removeprefix('test_')}")
def test_client(check):
    run(check)


def test_coverage():
    """every public method and property of Queue, Worker and Job was used"""
    # Other processes may have run some checks, so this one runs what it needs, starting with the check that mentions the most unused names.
    sources = {check: inspect.getsource(check) for check in CHECKS}
    while sources and (names := unused()):
        check = max(sources, key=lambda check: sum(name.split(".")[1] in sources[check] for name in names))
        del sources[check]
        run(check)
    same(unused(), [])
