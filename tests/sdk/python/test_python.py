"""The official Python client, as published, against a broker: ids and keys, and every method it offers.

The last check fails when a method of `Queue`, `Worker` or `Job` was not called by any other, so that a new version of
the client cannot bring one unnoticed.
"""
import sys

from sdk.python import flows
from sdk.python import job_options
from sdk.python import keys
from sdk.python import limits
from sdk.python import queue_methods
from sdk.python import schedulers
from sdk.python import worker_methods

from sdk.python.client import broker, checks, same, unused

PARTS = (keys, job_options, queue_methods, worker_methods, limits, schedulers, flows)


def test_coverage():
    """every public method and property of Queue, Worker and Job was used"""
    assert len(sys.argv) == 1, "this check needs all the others; run the file without a check name"
    same(unused(), [])


def main():
    with broker:
        return broker.judge(checks.run())


if __name__ == "__main__":
    sys.exit(main())
