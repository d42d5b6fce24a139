"""A move waits for a real bunqueue server's rate limit. A unit test of `Backoff` covers the default window of one minute."""
from attach.bunqueue_servers import TOKEN, Server
from attach.servers import onceoverd
from kit.assertions import contains, same
from kit.broker import Broker
from kit.proxy import Proxy

# The limit applies to each connection. The move needs several requests for each queue, and the test's own connection needs one.
LIMIT = {"RATE_LIMIT_MAX_REQUESTS": "100", "RATE_LIMIT_WINDOW_MS": "3000"}
QUEUES = [f"queue-{number}" for number in range(60)]


def test_many_queues():
    """all queues move, and none stays paused"""
    responses = bytearray()
    with Server(env=LIMIT) as server, Broker() as broker, Proxy(server.port, on_response=responses.extend) as proxy:
        with broker.connect() as local:
            local.many({"cmd": "PUSH", "queue": queue, "name": "n", "data": {}} for queue in QUEUES)
        code, out, err = onceoverd("move", f"bunqueue://127.0.0.1:{proxy.port}", "--data", broker.data, "--yes", AUTH_TOKENS=TOKEN)
        assert code == 0, (out, err)
        assert b"Rate limit exceeded" in responses, "the move did not reach the limit"
        contains(out, f": {len(QUEUES)} jobs.")
        same(server.wire.call("Stats")["stats"]["waiting"], len(QUEUES))
        same({response["paused"] for response in server.wire.many({"cmd": "IsPaused", "queue": queue} for queue in QUEUES)}, {False})
