"""Eight workers in three languages drain a queue while connections are cut, workers are killed or retire, and the broker is killed if asked.

At the end every job has ended exactly once, none is lost, none was leased twice at a time (what that means is told in
`leases.py`), and each result is that of the run whose outcome the broker accepted. `FLEET_SEED` repeats the choices of an earlier run.
"""
import os
import random
from contextlib import closing
from types import SimpleNamespace

import pytest

from fleet.fleet import Fleet
from fleet.holds import CHECKS
from fleet.leases import Lease, overlaps
from kit.assertions import same
from kit.ports import reserve_port


@pytest.fixture
def broker_options():
    return {"port": reserve_port(), "args": ["--no-ui"]}


def test_the_rule_itself():
    """the rule of overlaps tells a fault from what is allowed"""
    def lease(at, ended=None, renewed=(), settled=(), deaths=()):
        one = Lease({"id": "j", "startedAt": at}, "t", 100, SimpleNamespace(ended=ended), deaths)
        one.renewals, one.settles = [list(mark) for mark in renewed], [list(mark) for mark in settled]
        return one

    second = lease(50)
    for first, fault in [
        (lease(0), True), (lease(0, ended=40.5), False), (lease(0, ended=60.0), True),
        (lease(0, ended=40.0, renewed=[(10.0, True)]), True), (lease(0, ended=40.0, renewed=[(10.0, None)]), False),
        (lease(-70, renewed=[(-55.0, True)]), False), (lease(-70, renewed=[(-45.0, True)]), True),
        (lease(0, settled=[(30.0, True)]), False), (lease(0, settled=[(30.0, None)]), False), (lease(0, settled=[(30.0, False)]), True),
        (lease(0, renewed=[(10.0, True)], deaths=[20.0]), False), (lease(0, renewed=[(10.0, True)], deaths=[-20.0, 60.0]), True),
    ]:
        same((vars(first), bool(overlaps([second, first]))), (vars(first), fault))


@pytest.mark.usefixtures("rust_client")
@pytest.mark.parametrize(("jobs", "broker_kills"), [(6_000, 0), (4_000, 3)], ids=["steady_broker", "killed_broker"])
def test_fleet(broker, tmp_path, subtests, jobs, broker_kills):
    """one run passes every check in holds.py"""
    seed = int(os.environ.get("FLEET_SEED", random.SystemRandom().randrange(1 << 32)))
    print(f"FLEET_SEED={seed}")
    with closing(Fleet(seed, jobs, broker_kills, tmp_path, broker)) as fleet:
        fleet.run()
        fleet.gather()
        print(fleet.figures())
        for check in CHECKS:
            with subtests.test(check.__doc__):
                check(fleet)
