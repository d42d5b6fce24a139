"""Hostile clients: the broker's memory stays bounded, and other clients are served.

Each attack goes on until all that it does has been done, while a well-behaved client adds, takes and finishes jobs in the same
broker and gets every answer. What an attack may cost in memory follows from the bounds in `docs/limits.md`. How much others may
have done before an answer is counted in `crates/broker/src/scheduler/turn_runner_tests.rs`, how long that takes is measured by `latency.py`.
"""
import os
import shutil
import tempfile

import pytest

from hostile.clients import ATTACKS, Attack, Probe
from kit.broker import Broker

# Answers that the well-behaved client gets at least during an attack, and how many it asks for at a time.
ANSWERS, TOGETHER = 150, 30


@pytest.mark.parametrize(("attack", "memory_max"), ATTACKS, ids=[attack.__name__ for attack, _ in ATTACKS])
def test_attack(attack, memory_max):
    # In memory where that is possible: what is written is large, and soon gone.
    folder = tempfile.mkdtemp(prefix="onceover-hostile-", dir="/dev/shm" if os.path.isdir("/dev/shm") else None)
    try:
        with Broker(data=folder) as broker, Probe(broker.port) as probe:
            probe.ask(TOGETHER)
            before, answers = broker.memory_mib(), 0
            with Attack(attack, broker) as hostile:
                while answers < ANSWERS or not hostile.full.is_set():
                    answers += len(probe.ask(TOGETHER))
                    assert hostile.goes_on(), "the attack ended before it had done everything"
            grown = broker.memory_mib(peak=True) - before
            assert broker.alive(), f"the broker ended: {broker.tail()}"
        print(f"     {attack.__name__:<15}{answers:>6} answers   memory +{grown:.0f} MiB", flush=True)
        assert grown <= memory_max, f"{grown:.0f} MiB more, at most {memory_max}"
    finally:
        shutil.rmtree(folder, ignore_errors=True)
