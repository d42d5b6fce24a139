"""A payload or result on disk reaches its reader, even if the same turn deletes or edits the job."""
import msgpack
import pytest

from kit.broker import Broker

PAYLOAD = {"order": 7}
REMOVE = {"cmd": "RemoveDlqJob", "queue": "q", "jobId": "a"}


@pytest.fixture
def wire():
    with Broker() as broker, broker.connect() as connection:
        yield connection


def finish(wire, command, data=PAYLOAD, **fields):
    wire.call("PUSH", queue="q", jobId="a", data=data, maxAttempts=1)
    wire.call("PULL", queue="q")
    assert wire.call(command, id="a", **fields)["ok"]


def in_one_write(wire, *commands):
    frames = [msgpack.packb(command | {"reqId": f"r{n}"}) for n, command in enumerate(commands)]
    wire.raw(b"".join(len(frame).to_bytes(4, "big") + frame for frame in frames))
    responses = [wire.read(f"r{n}") for n in range(len(commands))]
    assert all(response["ok"] for response in responses), responses
    return responses[0]


@pytest.mark.parametrize("size", [10, 3_000_000])
def test_dead_letters_that_are_read_and_deleted(wire, size):
    finish(wire, "FAIL", "x" * size)
    assert len(in_one_write(wire, {"cmd": "GetJob", "id": "a"}, REMOVE)["job"]["data"]) == size
    finish(wire, "FAIL", "x" * size)
    assert len(in_one_write(wire, {"cmd": "Dlq", "queue": "q"}, {"cmd": "PurgeDlq", "queue": "q"})["jobs"][0]["data"]) == size


def test_the_result_of_a_job_whose_id_is_reused(wire):
    finish(wire, "ACK", result="done")
    assert in_one_write(wire, {"cmd": "GetResult", "id": "a"}, {"cmd": "PUSH", "queue": "q", "jobId": "a", "data": 1})["result"] == "done"


def test_a_retried_job_that_is_pulled_and_edited(wire):
    finish(wire, "FAIL")
    wire.call("RetryDlq", queue="q")
    assert in_one_write(wire, {"cmd": "PULL", "queue": "q"}, {"cmd": "Update", "id": "a", "data": 1})["job"]["data"] == PAYLOAD


def test_the_event_of_a_retried_job_that_fails_and_is_replaced(wire):
    finish(wire, "FAIL")
    wire.call("RetryDlq", queue="q")
    wire.call("PULL", queue="q")
    wire.call("SubscribeEvents", queue="q")
    in_one_write(wire, {"cmd": "FAIL", "id": "a"}, {"cmd": "PUSH", "queue": "q", "jobId": "a", "data": 1})
    assert [event["data"] for event in wire.events if event["eventType"] == "failed"] == [PAYLOAD]
