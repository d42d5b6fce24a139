"""The broker's own port serves Redis clients."""
import subprocess
from types import SimpleNamespace

import pytest

from attach.servers import Program
from kit.assertions import contains, same, until
from kit.broker import Broker
from kit.certificates import authority
from redis_server.client import OK, Client, RedisBroker, error_text
from redis_server.test_libraries import run


@pytest.mark.parametrize(("library", "scenario"), [("bullmq5", "everyDecision"), ("bullmq6", "everyDecision"), ("bull4", "bullDebounce")])
def test_a_program_needs_only_the_port(broker, redis, library, scenario):
    same(run(library, f"redis://127.0.0.1:{broker.port}", scenario), run(library, redis.url, scenario))
    assert broker.rpc({"type": "adds"})["counts"]["dataDiffers"] > 0
    same(broker.rpc({"type": "clients"})["problems"], [])


def test_both_ports_have_the_same_data(server):
    with Client(server.port, protocol=3) as shared, server.client() as extra, server.connect() as wire:
        same(shared.pipeline([["SET", "large", "x" * 300_000], ["SET", "a", "1"]]), [OK, OK])
        same(extra("STRLEN", "large"), 300_000)
        assert wire.call("Ping")["ok"]
        assert server.rpc({"type": "changeSetting", "change": {"setting": "redisPort", "on": False}})["ok"]
        same(extra.reader.read(), b"")
        same(shared("GET", "a"), b"1")


@pytest.mark.parametrize("request_bytes", [b"*1\r\n$4\r\nPING\r\n", b"PING\r\n"])
def test_a_first_command_may_arrive_late_and_in_pieces(broker, request_bytes):
    with Client(broker.port) as client:
        for byte in request_bytes:
            until("the connection is counted once", lambda: broker.rpc({"type": "overview"})["connections"] == 1)
            client.socket.sendall(bytes([byte]))
        same(client.read().value, b"PONG")
    until("the connection is gone", lambda: broker.rpc({"type": "overview"})["connections"] == 0)


def test_tokens_apply():
    with Broker(env={"AUTH_TOKENS": "secret"}) as broker, Client(broker.port) as client:
        contains(error_text(client("GET", "a")), "NOAUTH")
        contains(error_text(client("AUTH", "wrong")), "WRONGPASS")
        same(client("AUTH", "secret"), OK)
        with Program(SimpleNamespace(url=f"redis://:secret@127.0.0.1:{broker.port}")) as program:
            program.ask("send", "bullmq6", "bull", "mail")
        assert broker.rpc({"type": "changeSetting", "change": {"setting": "tokens", "tokens": ["other-secret"]}})["ok"]
        same(client.reader.read(), b"")
        same([row["name"] for row in broker.rpc({"type": "queues"})["rows"]], ["mail@bullmq"])


@pytest.mark.parametrize("args", [["--no-redis"], ["--host", "0.0.0.0"]])
def test_a_refused_client_is_told_where_redis_is_served(args):
    with Broker(args=args, env={"AUTH_TOKENS": "secret"}) as broker, Client(broker.port) as client:
        client.send(["PING"])
        assert b"NOAUTH" not in client.reader.read()
        contains(broker.rpc({"type": "clients"})["problems"][0]["text"], "--redis-port")
        assert not broker.rpc({"type": "overview"})["redis"]["shared"]


def test_stored_queues_are_listed_while_no_port_serves_them(tmp_path):
    _, cert, key = authority(str(tmp_path), "broker")
    with RedisBroker() as first:
        run("bullmq6", first.redis_url, "addWithKey")
        first.stop()
        with Broker(data=first.data, env={"TLS_CERT_FILE": cert, "TLS_KEY_FILE": key}) as broker:
            redis = broker.rpc({"type": "overview"})["redis"]
            same((redis["shared"], redis["port"], redis["queues"], redis["warning"]), (False, None, 1, None))


def test_the_redis_server_starts_with_its_first_client(broker):
    def has_thread():
        names = subprocess.run(f"cat /proc/{broker.process.pid}/task/*/comm", shell=True, capture_output=True, text=True).stdout
        return "onceover-redis" in names

    for kind in ("overview", "keys", "jobs", "queues", "clients", "alerts"):
        broker.rpc({"type": kind})
    assert not has_thread()
    with Client(broker.port) as client:
        client("PING")
    assert has_thread()
