"""Every front end resolves a queue name that bunqueue and BullMQ share in the same way."""
import pytest

from attach.servers import Program, rows
from kit.assertions import same
from kit.rest import Client
from redis_server.client import TextClient


def verdicts(answers):
    return [(answer.get("queueId") or answer["queue"], answer["blocked"]) for answer in answers]


@pytest.mark.parametrize(("typed", "expected"), [
    ("mail", [("mail@bullmq", True), ("mail", False)]), ("mail@bullmq", [("mail@bullmq", True)]), ("mail@bunqueue", [("mail", False)]),
])
def test_why(server, typed, expected):
    with TextClient(server) as client, Program(client) as program, server.connect() as wire:
        wire.call("PUSH", queue="mail", data={})
        program.ask("send", "bullmq6", "bull", "mail", options={"deduplication": {"id": "k"}})
        same(verdicts(server.rpc({"type": "why", "queue": typed, "key": "k"})["answers"]), expected)
        for answer in (rows("why", "--port", str(server.port), "--queue", typed, "k")[0], Client(server).good("GET", f"/queues/{typed}/why/k")):
            same(verdicts([answer, *answer.get("otherQueues", [])]), expected)
