"""Runs the same cases against every kind of server: `test_conformance.py [CASE [SERVER]]`, where each argument is part of a name.

To add a case, write a function with `@case` in a `cases_*.py` file. To add a server or a variant of one, add an entry to `SERVERS`.
"""
import collections
import contextlib
import importlib
import sys
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from conformance.driver_bull import Bull
from conformance.drivers import BullMq, Bunqueue, Driver, Onceover, OnceoverLink
from conformance.networks import BullMqCluster, BullMqSentinel, cut_reads
from conformance.session import CASES, Session, Skipped

from kit.broker import Broker
from kit.proxy import Proxy


@dataclass
class Server:
    """`start` gets an ExitStack that stops the server. `latency` delays each of the product's requests, in seconds.

    With `cuts`, the proxy also closes connections at regular intervals.
    """

    name: str
    start: Callable[[contextlib.ExitStack], Driver]
    latency: float = 0
    cuts: bool = False


# The library version decides what is stored, and the deployment decides how it is reached, so not every combination is needed.
SERVERS = [
    Server("bullmq5", lambda stack: BullMq(stack, "bullmq5")),
    Server("bull4", lambda stack: Bull(stack, "bull4")),
    Server("bullmq5-cluster", lambda stack: BullMqCluster(stack, "bullmq5")),
    Server("bullmq6-sentinel-flaky", lambda stack: BullMqSentinel(stack, "bullmq6"), latency=0.005, cuts=True),
    Server("bunqueue", Bunqueue),
    Server("onceover-link", OnceoverLink),
    Server("onceover-tcp-flaky", Onceover, latency=0.005, cuts=True),
]


def run_case(case, host, server, driver):
    """Returns the outcome and its explanation."""
    try:
        driver.clear()
        with Proxy(driver.port, cut_reads() if server.cuts else None, server.latency, driver.announced) as proxy:
            case(Session(host, driver, proxy, driver.queue_template.format(f"q{CASES.index(case):03}")))
        driver.verify()
    except Skipped as reason:
        return "skip", f" ({reason})"
    except Exception as error:
        lines = ", ".join(f"{frame.name}:{frame.lineno}" for frame in traceback.extract_tb(error.__traceback__)[1:])
        return "FAIL", f": {type(error).__name__}: {str(error)[:1000]} ({lines})"
    return "ok", ""


def run_cases(cases, server, driver, host):
    outcomes = collections.Counter()
    for case in cases:
        outcome, explanation = run_case(case, host, server, driver)
        outcomes[outcome] += 1
        print(f"{outcome:<6}{server.name}, {case.__name__}: {case.__doc__}{explanation}\n", end="", flush=True)
    outcomes["FAIL"] += host.judge(0)
    return outcomes


def main():
    for path in sorted(Path(__file__).parent.glob("cases_*.py")):
        importlib.import_module(path.stem)
    case_name, server_name = [*sys.argv[1:], "", ""][:2]
    cases = [case for case in CASES if case_name in case.__name__]
    with contextlib.ExitStack() as stack, ThreadPoolExecutor(len(SERVERS)) as pool:
        # Everything starts first, because a case's connection could take a port that was picked for a server.
        started = [(server, server.start(stack), stack.enter_context(Broker())) for server in SERVERS if server_name in server.name]
        # Cases mostly wait for the next poll, so the servers are tested side by side.
        outcomes = sum(pool.map(lambda entry: run_cases(cases, *entry), started), collections.Counter())
    print(f"{outcomes['skip']} not supported by the backend")
    print(f"{outcomes['ok']} passed, {outcomes['FAIL']} failed")
    return 1 if outcomes["FAIL"] or not outcomes else 0


if __name__ == "__main__":
    sys.exit(main())
