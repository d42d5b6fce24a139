"""The official clients live through a killed broker: nobody restarts them, and they go on where they were."""
import time

import pytest

from kit.assertions import same, until
from kit.peers import PROGRAMS, PeerWorker, add
from kit.ports import reserve_port

QUEUE = "restart"
# How long the broker is away.
AWAY_SECONDS = 2.0


@pytest.fixture
def broker_options():
    return {"port": reserve_port(), "args": ["--no-ui"]}


def call(broker, cmd, **fields):
    with broker.connect() as wire:
        return wire.call(cmd, **fields)


def round_trip(broker, worker):
    """One job, added after the fact, worked by the worker that was there before; returns its id."""
    (answer,) = add("python", broker.port, QUEUE, [{"name": "x", "data": {"echo": worker.language}}])
    same((answer["result"]["by"], answer["result"]["echo"]), (worker.name, worker.language))
    return answer["id"]


def restart_during_job(broker, worker):
    """Kills the broker while the worker runs a job, starts it again, and returns the job's ID."""
    held = call(broker, "PUSH", queue=QUEUE, name="held", data={"ms": 3_000})["id"]
    until("the job has started", lambda: any(line["job"] == held for line in worker.lines()))
    broker.kill()
    time.sleep(AWAY_SECONDS)
    broker.start()
    return held


@pytest.mark.usefixtures("rust_client")
@pytest.mark.parametrize("language", PROGRAMS)
def test_worker(broker, tmp_path, language):
    """a worker takes jobs again by itself; the job that ran when the broker died is run again, and has one result"""
    with PeerWorker(language, broker.port, QUEUE, tmp_path, "worker") as worker:
        held = restart_during_job(broker, worker)
        until("the held job completes", lambda: call(broker, "GetState", id=held)["state"] == "completed")
        round_trip(broker, worker)
        same(worker.process.poll(), None)
    job = call(broker, "GetJob", id=held)["job"]
    same((job["state"], job["attempts"]), ("completed", 1))


def test_events(broker, tmp_path):
    """npm's QueueEvents hears of jobs again by itself"""
    with (
        PeerWorker("npm", broker.port, QUEUE, tmp_path, "worker") as worker,
        PeerWorker("npm", broker.port, QUEUE, tmp_path, "listener", role="listen") as listener,
    ):
        # The listener does not report when it has subscribed, so jobs are added until it hears of one.
        until("the listener listens", lambda: call(broker, "PUSH", queue=QUEUE, name="x", data={}) and listener.lines())
        restart_during_job(broker, worker)
        added = set()

        def heard():
            added.add(round_trip(broker, worker))
            return any(line["job"] in added for line in listener.lines())

        until("it hears", heard)
