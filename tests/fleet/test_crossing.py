"""Jobs cross languages: added by one official client, worked by another, the result read by the adder.

Protocol-2 clients (Python, Rust) carry a job's name inside its data, the npm client beside it. Whoever adds and whoever
works, each has to see the name, and the data as its own client shows it.
"""
import json

import msgpack
import pytest

from kit.assertions import same, until
from kit.peers import PROGRAMS, PeerWorker, add

pytestmark = pytest.mark.usefixtures("rust_client")

ECHO = {"text": "grüße 🦊 \" \\ \n", "int": 7, "negative": -7, "big": 2**40, "float": 1.5, "yes": True, "no": False,
        "nothing": None, "list": [1, [2, {"deep": []}]], "map": {"": {"a b": {}}}}
# Name and data as given to the adder's client.
JOBS = [
    ("welcome", {"echo": ECHO}),
    ("ünïcode näme", {"echo": "x"}),
    ("empty", {}),
    ("number", 5),
    ("text", "just a text"),
    ("list", [1, "two", None]),
]


def seen_by(worker, adder, name, data):
    """What a worker's client shows as the data of a job that another language's client added."""
    if not isinstance(data, dict) and (worker != "npm" or adder != "npm"):
        # The protocol-2 clients carry anything but a map under a name of its own, which others see.
        data = {"payload": data}
    # Python's client shows the data as it travels, with the name in it.
    return {"name": name, **data} if worker == "python" else data


@pytest.mark.parametrize("worker", PROGRAMS)
@pytest.mark.parametrize("adder", PROGRAMS)
def test_crossing(adder, worker, broker, tmp_path):
    """added by one client, worked by another, the result read by the adder"""
    queue, own = "cross", f"{worker}-for-{adder}"
    with PeerWorker(worker, broker.port, queue, tmp_path, own) as running:
        answers = add(adder, broker.port, queue, [{"name": name, "data": data} for name, data in JOBS])
        starts = {line["job"]: line for line in running.lines() if line["what"] == "start"}
        same(running.stop(), 0)
    for (name, data), answer in zip(JOBS, answers):
        start = starts[answer["id"]]
        same((name, start["name"], start["data"]), (name, name, seen_by(worker, adder, name, data)))
        echo = data.get("echo") if isinstance(data, dict) else None
        same((name, answer["result"]), (name, {"by": own, "at": start["at"], "echo": echo}))
    with broker.connect() as wire:
        same(wire.call("GetJobCounts", queue=queue)["counts"]["completed"], len(JOBS))


@pytest.mark.parametrize("worker", PROGRAMS)
def test_name_in_the_data(broker, tmp_path, worker):
    """a `name` inside an npm job's data is its owner's, and no worker loses it"""
    data = {"name": "inner", "n": 1}
    wanted = {"npm": ("outer", data), "python": ("inner", data), "rust": ("inner", {"n": 1})}[worker]
    with PeerWorker(worker, broker.port, "cross", tmp_path, f"{worker}-inner") as running:
        add("npm", broker.port, "cross", [{"name": "outer", "data": data}])
        start = running.lines()[0]
    same((start["name"], start["data"]), wanted)


def test_strict_decoder(broker, tmp_path):
    """a payload that Python's decoder would refuse is changed so that it is read, and the job behind it runs too"""
    queue = "cross"
    with broker.connect() as wire:
        # The map {1: "gold"}, and "café" in Latin-1.
        for data in (b"\x81\x01\xa4gold", b"\x81\xa5place\xa4caf\xe9"):
            frame = msgpack.packb({"cmd": "PUSH", "queue": queue, "name": "n", "reqId": "r"})
            wire.frame(bytes([frame[0] + 1]) + frame[1:] + b"\xa4data" + data)
            assert wire.read("r")["ok"]
        assert wire.call("PUSH", queue=queue, name="n", data={"plain": True})["ok"]
    with PeerWorker("python", broker.port, queue, tmp_path, "python-strict") as running:
        def seen():
            return [line["data"] for line in running.lines() if line["what"] == "start"]
        until("all three run", lambda: len(seen()) == 3)
        same(sorted(seen(), key=lambda data: json.dumps(data, sort_keys=True)), [{"name": "n", "1": "gold"}, {"name": "n", "place": "caf\ufffd"}, {"name": "n", "plain": True}])
