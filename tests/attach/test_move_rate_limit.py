"""A move completes against bunqueue's default rate limit. This waits a minute for the limit's window, and is idle meanwhile."""
from attach.bunqueue_servers import TOKEN, Server
from attach.servers import onceoverd
from kit.assertions import contains, same
from kit.broker import Broker

# Each queue takes five requests, and the limit is 10,000.
QUEUES = [f"queue-{number}" for number in range(2_600)]


def test_many_queues():
    """all queues move, and none stays paused"""
    with Server() as server, Broker() as broker:
        with broker.connect() as local:
            local.many({"cmd": "PUSH", "queue": queue, "name": "n", "data": {}} for queue in QUEUES)
        code, out, err = onceoverd("move", server.url, "--data", broker.data, "--yes", AUTH_TOKENS=TOKEN)
        assert code == 0, (out, err)
        contains(out, f": {len(QUEUES)} jobs.")
        same(server.wire.call("Stats")["stats"]["waiting"], len(QUEUES))
        same({response["paused"] for response in server.wire.many({"cmd": "IsPaused", "queue": queue} for queue in QUEUES)}, {False})
