"""Saved connections, type detection and "Test connection", against real servers and through the UI's requests."""

import contextlib
import hashlib
import json
import re
import shutil
import socket
import ssl
import stat
import threading
import urllib.error
from pathlib import Path
from types import SimpleNamespace

import pytest

from attach.bunqueue_servers import TOKEN, Server
from attach.servers import Redis
from kit.assertions import contains, same, until
from kit.broker import Broker, closed_port
from kit.certificates import authority
from kit.drafts import draft, server
from kit.ports import reserve_port

PASSWORD = "s3cret/@"
PRODUCTION_WRITE_MS = 15 * 60_000


@pytest.fixture(scope="module")
def certificate_folder(tmp_path_factory):
    folder = tmp_path_factory.mktemp("certs")
    authority(folder, "test", usage="serverAuth,clientAuth")
    return folder


@pytest.fixture
def host(broker):
    """The broker whose web UI saves and tests the connections."""
    return broker


@pytest.fixture
def tls(host, certificate_folder):
    """Certificate files in the host's data folder, from which its web UI may read them."""
    folder = shutil.copytree(certificate_folder, Path(host.data, "certs"))
    return SimpleNamespace(ca=f"{folder}/test-ca.pem", cert=f"{folder}/test.pem", key=f"{folder}/test.key")


@pytest.fixture
def redis():
    with Redis(requirepass=PASSWORD) as started:
        yield with_queues(started)


@pytest.fixture
def tls_port(tls):
    """The TLS port of a Redis server that requires a client certificate."""
    port = reserve_port()
    with Redis(requirepass=PASSWORD, tls_port=port, tls_cert_file=tls.cert, tls_key_file=tls.key, tls_ca_cert_file=tls.ca) as started:
        with_queues(started)
        yield port


@pytest.fixture
def remote():
    with Broker(env={"AUTH_TOKENS": TOKEN}) as started:
        with started.connect() as wire:
            wire.call("Auth", token=TOKEN)
            wire.call("PUSH", queue="mail", data={})
        yield started


@pytest.fixture(scope="module")
def bunqueue():
    """An empty server that no test changes."""
    with Server() as started:
        yield started


def with_queues(redis):
    for queue in ("mail", "orders"):
        redis("HSET", f"bull:{queue}:meta", "version", "bullmq:5.81.6")
    return redis


def try_connection(host, *args, **fields):
    return host.rpc({"type": "testConnection", "draft": draft(*args, **fields)})


def save(host, *args, connect=False, **fields):
    return host.rpc({"type": "saveConnection", "draft": draft(*args, **fields), "connect": connect})


def saved(host):
    return host.rpc({"type": "savedConnections"})


def refusal(host, request):
    try:
        reply = host.rpc(request)
    except urllib.error.HTTPError as error:
        return json.load(error)
    raise AssertionError(f"{request['type']} was accepted: {reply}")


def fails(result, field, *words):
    assert result["problem"], f"no problem was reported: {result}"
    assert result["problem"]["field"] == field, f"expected the field {field}: {result['problem']}"
    contains(result["problem"]["message"], *words)
    assert not re.search(r" --\w|REDISCLI_AUTH|Set AUTH_TOKENS", result["problem"]["message"]), result["problem"]


@contextlib.contextmanager
def recorder(greeting):
    """Yields the port of a server that sends `greeting` to each client, and a list of what the clients sent."""
    received = []

    def serve(listener):
        with contextlib.suppress(OSError):
            while True:
                with listener.accept()[0] as client:
                    received.append(client.recv(4096))
                    client.sendall(greeting)

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, args=(listener,), daemon=True).start()
        try:
            yield listener.getsockname()[1], received
        finally:
            listener.shutdown(socket.SHUT_RDWR)


def test_pasted_text(host):
    """pasted text becomes form fields without its secret, and the fields become an address again"""
    line = "redis-cli -h db -p 6380 --user ops -a s3cret --tls --cacert /etc/ca.pem --cert c.pem --key c.key"
    parsed = host.rpc({"type": "parseAddress", "address": line})
    fields = server("rediss://ops@db:6380", serverType="bullmq", tls=True, caFile="/etc/ca.pem", certFile="c.pem", keyFile="c.key")
    same((parsed["server"], parsed["hasSecret"]), (fields, True))

    def build(fields):
        return host.rpc({"type": "buildAddress", "server": fields})

    same(build(fields)["address"], parsed["address"])
    same(build({**fields, "tls": False})["server"], {**fields, "tls": False, "url": "redis://ops@db:6380"})
    same(build({**fields, "serverType": "bunqueue"})["server"]["url"], "bunqueues://db:6380")
    same(build(server("db:7000", tls=True))["server"], server("db:7000", tls=True))
    same(build(server("http://db:6790/#token=s3cret", tls=True))["server"]["url"], "https://db:6790/")


def test_detection(host, redis, bunqueue, remote):
    """a bare host:port is detected without a password, and a broker receives no malformed request"""
    http_port = remote.url.rsplit(":", 1)[1]
    for port, url, kind in (
        (redis.port, "{}", "bullmq"),
        (bunqueue.port, "bunqueue://{}", "bunqueue"),
        (remote.port, "bunqueue://{}", "onceover"),
        (http_port, "http://{}/", "onceover"),
    ):
        bare = f"127.0.0.1:{port}"
        found = host.rpc({"type": "detectServer", "server": server(bare)})
        same(found, {"server": server(url.format(bare), serverType=kind), "problem": None})
    same({problem["label"] for problem in remote.rpc({"type": "clients"})["problems"]}, {"not authenticated"})


def test_successes(host, redis, bunqueue, remote):
    """a test reports the version and the number of queues of each type of server"""
    for url, password, label, text in (
        (f"127.0.0.1:{redis.port}", PASSWORD, "BullMQ", r"(Redis|Valkey) [\d.]+, 2 BullMQ queues, \d+ms\."),
        (f"127.0.0.1:{bunqueue.port}", TOKEN, "bunqueue", r"bunqueue [\d.]+, no queues, \d+ms\."),
        (remote.url, remote.token, "Onceover", r"Onceover, 1 queue, \d+ms\."),
    ):
        result = try_connection(host, url, password=password)
        same((result["problem"], result["success"]["label"]), (None, label))
        assert re.fullmatch(text, result["success"]["text"]), result["success"]
    pasted = f"REDIS_URL='redis://:{PASSWORD}@127.0.0.1:{redis.port}'"
    for result in (try_connection(host, redis.url, pasted=pasted), try_connection(host, pasted)):
        same((result["success"]["queues"], result["server"]["url"]), (2, redis.url))


def test_failures(host, redis, bunqueue, remote):
    """a failed test names the cause and the field to fix"""
    with closed_port() as port:
        fails(try_connection(host, f"127.0.0.1:{port}"), "url", "connection refused")
    fails(try_connection(host, "x" * 70), "url", "cannot resolve host")
    fails(try_connection(host, " "), "url", "Enter a Redis URL")
    fails(try_connection(host, "mysql://db"), "url", "scheme is not supported")
    fails(try_connection(host, redis.url), "password", "requires a password")
    fails(try_connection(host, redis.url, password="wrong"), "password", "wrong username or password")
    fails(try_connection(host, f"{redis.url}?sentinelUsername=ada", password=PASSWORD), "sentinelPassword", "Sentinel user")
    fails(try_connection(host, bunqueue.url), "password", "requires a token")
    fails(try_connection(host, bunqueue.url, password="wrong"), "password", "rejected the token")
    fails(try_connection(host, remote.url), "password", "needs a token")
    fails(try_connection(host, remote.url, password="wrong"), "password", "rejected the token")
    fails(try_connection(host, f"redis://127.0.0.1:{bunqueue.port}"), "serverType", "bunqueue")
    fails(try_connection(host, f"bunqueue://127.0.0.1:{redis.port}"), "serverType", "Redis server")
    empty = try_connection(host, f"{redis.url}/3", password=PASSWORD)
    fails(empty, "url", "Database 0 contains")
    same(empty["success"]["queues"], 0)


def test_tls(host, tls, tls_port):
    """TLS is detected and never dropped, and a certificate problem names its field"""
    bare = f"127.0.0.1:{tls_port}"
    untrusted = try_connection(host, bare)
    fails(untrusted, "caFile", "not signed by a trusted CA")
    same(untrusted["server"]["tls"], True)
    fails(try_connection(host, f"redis://{bare}"), "tls", "requires TLS")
    trusted = {"tls": True, "caFile": f'"{tls.ca}"'}
    fails(try_connection(host, server(bare, **trusted)), "certFile", "requires a client certificate")
    fails(try_connection(host, server(bare, **trusted, serverName="db.internal")), "serverName", "not for db.internal")
    fails(try_connection(host, server(bare, **trusted, certFile=tls.cert)), "keyFile", "no PEM private key")
    fails(try_connection(host, server(bare, tls=True, caFile=__file__, certFile=tls.cert)), "caFile", "readable certificate")
    fails(try_connection(host, server(bare, **trusted, certFile=__file__)), "certFile", "only from")
    result = try_connection(host, server(bare, **trusted, certFile=tls.cert, keyFile=tls.key), password=PASSWORD)
    same((result["problem"], result["server"]["url"], result["server"]["caFile"]), (None, f"rediss://{bare}", tls.ca))


def test_pinned_link(host, tls):
    """the certificate in a link is saved with the connection, and trusted when the token is entered later"""
    fingerprint = hashlib.sha256(ssl.PEM_cert_to_DER_cert(Path(tls.cert).read_text())).hexdigest()
    env = {"AUTH_TOKENS": TOKEN, "TLS_CERT_FILE": tls.cert, "TLS_KEY_FILE": tls.key}
    with Broker(env=env) as remote:
        at = remote.url.replace("http:", "https:") + "/"
        fails(try_connection(host, f"{at}#token={remote.token},cert={'0' * 64}"), "url", "not the one in the link")
        connection = save(host, f"{at}#token={remote.token},cert={fingerprint}")["connection"]
        same((connection["address"], connection["server"]["fingerprint"]), (at, fingerprint))
        same(refusal(host, {"type": "openPlace", "address": at})["code"], "password")
        same(host.rpc({"type": "openPlace", "address": at, "password": remote.token})["mayChange"], False)
        found = try_connection(host, server(f"127.0.0.1:{remote.port}", caFile=tls.ca, tls=True), password=TOKEN)
        same((found["problem"], found["server"]["url"]), (None, f"bunqueues://127.0.0.1:{remote.port}"))


def test_password_is_not_probed(host):
    """an unknown server never receives the password, and a TLS address never sends plain text"""
    with recorder(b"SSH-2.0-OpenSSH_9.2\r\n") as (port, received):
        for url in (f"127.0.0.1:{port}", f"redis://127.0.0.1:{port}", f"bunqueue://127.0.0.1:{port}"):
            fails(try_connection(host, url, password=PASSWORD), "url", "not a Redis, bunqueue or Onceover server")
        same([data for data in received if PASSWORD.encode() in data], [])
    with recorder(b"SSH-2.0-OpenSSH_9.2\r\n") as (port, received):
        fails(try_connection(host, f"rediss://127.0.0.1:{port}", password=PASSWORD), "tls", "turn TLS off")
        same({data[:2] for data in received}, {b"\x16\x03"})


def test_a_known_password_that_is_no_longer_needed(host, redis):
    """the form shows no password, so it must not fail because of one"""
    assert save(host, redis.url, name="first", password=PASSWORD, connect=True)["opened"]
    redis("CONFIG", "SET", "requirepass", "")
    fails(try_connection(host, f"{redis.url}/1", password=PASSWORD), "password", "does not require a password")
    same(save(host, f"{redis.url}/1", name="second", connect=True)["problem"], None)


def test_lifecycle(host, redis):
    """connections are saved without secrets, validated, kept across restarts, edited and deleted"""
    first = save(host, redis.url, name=" Shop  production ", password=PASSWORD, connect=True)
    same((first["connection"]["name"], first["opened"]["mayChange"], first["problem"]), ("Shop production", False, None))
    with closed_port() as port:
        offline = save(host, f"bunqueue://token@127.0.0.1:{port}", connect=True)
        fails(offline, "url", "refused")
        same(offline["connection"]["name"], f"127.0.0.1:{port}")
        same(save(host, f"127.0.0.1:{port}")["connection"], None)
    fails(save(host, redis.url), "url", "already saved", "Shop production")
    fails(save(host, "redis://other", name="shop PRODUCTION"), "name", "already named")
    fails(save(host, "redis://other", name="x" * 81), "name", "80 characters")
    fails(save(host, "redis://other", readOnly=False), "readOnly", "production")
    file = Path(host.data, "connections.json")
    same((stat.S_IMODE(file.stat().st_mode), re.search("s3cret|token", file.read_text())), (0o600, None))
    before = saved(host)
    host.stop()
    same(saved(host.start()), before)
    same(refusal(host, {"type": "openPlace", "address": redis.url})["code"], "password")
    id_ = first["connection"]["id"]
    same(save(host, redis.url, id=id_, name="Shop")["connection"]["id"], id_)
    same(host.rpc({"type": "deleteConnection", "id": id_})["connections"], [offline["connection"]])


def test_write_access(host, remote):
    """a remote Onceover opens read-only, production allows changes for 15m at most, and development can open writable"""
    at = f"{remote.url}/"
    id_ = save(host, f"{at}#token={remote.token}", connect=True)["connection"]["id"]

    def state():
        connection = host.rpc({"type": "overview", "at": at})["place"]
        return connection["mayChange"], connection["changeMsLeft"]

    same(state(), (False, None))
    for duration in (None, 10**12):
        host.rpc({"type": "allowChanges", "at": at, "allowed": True, "forMs": duration})
        assert 0 < state()[1] <= PRODUCTION_WRITE_MS
    save(host, at, id=id_, environment="development", readOnly=False)
    same((host.rpc({"type": "openPlace", "address": at})["mayChange"], state()), (True, (True, None)))
    save(host, at, id=id_)
    same(state(), (False, None))
    host.rpc({"type": "deleteConnection", "id": id_})
    same(refusal(host, {"type": "overview", "at": at})["code"], "notOpen")


def test_read_only_link(host, redis):
    """a read-only link can neither see, change nor test connections"""
    links = until("the links are printed", lambda: re.findall(r"#token=(\S+)", "".join(host.output))[1:])
    reader = Broker(data=host.data)
    reader.url, reader.token = host.url, links[-1]
    arguments = {"draft": draft(redis.url), "server": server(redis.url), "id": "1", "connections": []}
    for name in ("savedConnections", "saveConnection", "deleteConnection", "importConnections", "testConnection", "detectServer"):
        same(refusal(reader, {"type": name, **arguments})["code"], "readOnly")


def test_stored_file(host):
    """the old list is imported once, a damaged file is set aside, and a newer file is left alone"""
    recent = [
        {"address": "redis://shop?password=s3cret", "title": "Redis 7.0.15 at shop", "production": None},
        {"address": "redis://shop/2", "title": "", "production": False},
        {"address": "not an address", "title": "", "production": True},
    ]
    request = {"type": "importConnections", "connections": recent}
    view = host.rpc(request)
    rows = [(row["name"], row["address"], row["environment"]) for row in view["connections"]]
    same(rows, [("shop:6379", "redis://shop", "production"), ("shop:6379/2", "redis://shop/2", "development")])
    same(host.rpc(request), view)
    full = host.rpc({**request, "connections": [{"address": f"redis://db{number}"} for number in range(200)]})
    same(len(full["connections"]), 200)
    contains(full["warning"], "2 of the recent connections")
    fails(save(host, "redis://one-more"), "name", "At most 200")

    file = Path(host.data, "connections.json")
    file.write_text('{"version": 2}')
    contains(refusal(host, request)["message"], "newer version")
    same(file.read_text(), '{"version": 2}')
    file.write_text('{"version": 1, "connec')
    contains(saved(host)["warning"], "damaged", "connections.damaged-1.json")
    save(host, "redis://shop")
    same(Path(host.data, "connections.damaged-1.json").read_text(), '{"version": 1, "connec')
