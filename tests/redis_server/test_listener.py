"""The flag, tokens and limits of the Redis port."""
import json
import urllib.request

import pytest

from attach.servers import onceoverd
from kit.assertions import PATIENCE_S, contains, same
from kit.ephemeral import EphemeralBroker
from redis_server.client import FLAGS, OK, Client, RedisBroker, error_text, redis_port


def post(broker, route, body):
    request = urllib.request.Request(f"{broker.url}/testing/{route}", json.dumps(body).encode(), {"Content-Type": "application/json"})
    urllib.request.urlopen(request, timeout=PATIENCE_S).close()


def test_the_port_is_off_by_default(broker):
    assert "Redis" not in "".join(broker.output)


def test_a_port_in_use_is_an_error(server):
    code, _, error = onceoverd("--ephemeral", "--redis-port", str(redis_port(server)))
    same(code, 3)
    contains(error, f"the Redis port {redis_port(server)} is in use", "--redis-port")


def test_tokens_are_passwords():
    with RedisBroker(env={"AUTH_TOKENS": "first,second"}) as broker, broker.client() as client:
        contains(error_text(client("GET", "a")), "NOAUTH")
        contains(error_text(client("AUTH", "wrong")), "WRONGPASS")
        same([client("AUTH", "second"), client("SET", "a", 1)], [OK, OK])


def test_http_is_not_executed(server):
    with server.client() as client:
        client.socket.sendall(b"POST / HTTP/1.1\r\nHost: localhost\r\n\r\nSET a 1\r\n")
        with pytest.raises(ConnectionError):
            client.read()
    with server.client() as client:
        same(client("EXISTS", "a"), 0)


def test_a_runaway_script_gets_an_error_and_others_continue(server):
    with server.client() as runaway, server.client() as other:
        runaway.send(["EVAL", "while true do end", 0])
        same(other("SET", "a", 1), OK)
        contains(error_text(runaway.read()), "The script was stopped")
        same(runaway("EVAL", "return redis.call('GET', 'a')", 0), b"1")


def test_an_ephemeral_broker_announces_its_url_and_shares_its_clock():
    with EphemeralBroker(["--ephemeral", *FLAGS]) as broker:
        port = int(broker.ready["redisUrl"].removeprefix("redis://127.0.0.1:"))
        with Client(port) as client:
            same(client.pipeline([["SET", "hour", 1, "EX", 3_600], ["SET", "day", 1, "EX", 86_400]]), [OK, OK])
            post(broker, "clock", {"advanceMs": 7_200_000})
            same(client("KEYS", "*"), [b"day"])
        post(broker, "reset", {})
        with Client(port) as client:
            same(client("DBSIZE"), 0)
