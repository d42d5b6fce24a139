"""Inline commands, as people type them, and the commands with random results."""
import socket

import pytest

from attach.servers import Redis
from kit.assertions import PATIENCE_S, same

LINES = [
    rb'SET "a b" "x\x41\n\"y"', rb"GET 'a b'", rb"ECHO 'it\'s \n'", b'ECHO ""', b'ECHO un"quo ted"', b'ECHO "open',
    b'ECHO "a"b', b"auth x y z", b"GET key",
]


def first_reply(port, line):
    with socket.create_connection(("127.0.0.1", port), PATIENCE_S) as connection:
        connection.sendall(line + b"\r\n")
        return connection.recv(4096)


def test_an_inline_command_can_be_the_first_request(broker):
    with Redis() as redis:
        for line in LINES:
            same((line, first_reply(broker.port, line)), (line, first_reply(redis.port, line)))
    assert b"redis_version" in first_reply(broker.port, b"INFO server")
    assert first_reply(broker.port, b"HELLO 3").startswith(b"%")


@pytest.mark.parametrize("protocol", [2, 3])
def test_random_members_and_keys(server, protocol):
    members = [b"%d" % number for number in range(10)]
    with server.client(protocol) as client:
        same([client("RANDOMKEY"), client("SRANDMEMBER", "set"), client("SRANDMEMBER", "set", -3)], [client("GET", "absent")] * 2 + [[]])
        client("SADD", "set", *members)
        client("SET", "text", "x")
        samples = [client("SRANDMEMBER", "set", 4) for _ in range(50)]
        same(({len(set(sample)) for sample in samples}, {member for sample in samples for member in sample}), ({4}, set(members)))
        same(len(client("SRANDMEMBER", "set", -30)), 30)
        same({client("RANDOMKEY") for _ in range(50)}, {b"set", b"text"})
        same((client("SRANDMEMBER", "set") in members, client("SRANDMEMBER", "text").kind, client("SCARD", "set")), (True, "-", 10))
