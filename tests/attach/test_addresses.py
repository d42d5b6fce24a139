"""Pasted addresses: a listener records the bytes that each command and the web UI send, and no password may be among them."""
import contextlib
import re
import socket
import ssl
import threading

import pytest
from playwright.sync_api import expect

from attach.servers import Redis, onceoverd
from kit.assertions import PATIENCE_S, contains, same, until
from kit.broker import BARE_ENV
from kit.certificates import authority
from kit.mcp import Mcp

SECRET = "s3cret"
TLS_HANDSHAKE = b"\x16\x03"
WITH_TLS = [
    "REDIS_URL=rediss://default:s3cret@{}",
    "export REDIS_URL='REDISS://default:s3cret@{}'",
    '  url: "rediss://:s3cret@{}"',
    "redis-cli --tls -u redis://default:s3cret@{}",
    "redis://default:s3cret@{}?ssl=true",
    "redis://{}?password=s3cret&tls=true",
    "redis://:s3cret@{}?sni=shop",
    "bunqueues://s3cret@{}",
    "bunqueue://s3cret@{}?tls=true",
]
REJECTED = [
    "redis+tls://:s3cret@{}",
    "rediss:/default:s3cret@{}",
    "redis://:s3cret@{} --tls",
    "redis://:s3cret@{}?ssl_cert_reqs=required",
    "http://{}/?cacert=ca.pem#token=s3cret",
    "http://{}/?tls=true#token=s3cret",
]


class Listener:
    """Records the first bytes of each connection, then closes it."""

    def __init__(self):
        self.socket, self.received = socket.create_server(("127.0.0.1", 0)), []
        self.port = self.socket.getsockname()[1]
        self.at = f"127.0.0.1:{self.port}"
        threading.Thread(target=self.accept, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.socket.shutdown(socket.SHUT_RDWR)
        self.socket.close()

    def accept(self):
        with contextlib.suppress(OSError):
            while True:
                with self.socket.accept()[0] as connection, contextlib.suppress(OSError):
                    connection.settimeout(PATIENCE_S)
                    self.serve(connection)

    def serve(self, connection):
        self.received.append(connection.recv(65536))

    def expect_tls(self, what):
        """Checks that a connection arrived and that each one began with a TLS handshake."""
        until(f"{what} connects", lambda: self.received)
        assert all(data.startswith(TLS_HANDSHAKE) for data in self.received), f"{what}: {self.received}"


class Directory(Listener):
    """A Sentinel or cluster node behind TLS that names `port` as its only primary."""

    def __init__(self, context, mode, port):
        host, info = "$9\r\n127.0.0.1\r\n", f"redis_mode:{mode}\r\n"
        self.context, self.answers = context, {
            b"INFO": f"${len(info)}\r\n{info}\r\n",
            b"SENTINEL": f"*1\r\n*6\r\n+name\r\n+shop\r\n+ip\r\n{host}+port\r\n+{port}\r\n",
            b"CLUSTER": f"*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n{host}:{port}\r\n",
        }
        super().__init__()

    def serve(self, connection):
        with self.context.wrap_socket(connection, server_side=True) as secure, secure.makefile("rb") as reader:
            while header := reader.readline():
                lines = [reader.readline().strip() for _ in range(2 * int(header[1:]))]
                secure.sendall(self.answers.get(lines[1], "+OK\r\n").encode())


@pytest.fixture
def listener():
    with Listener() as listening:
        yield listening


@pytest.mark.parametrize("form", WITH_TLS)
def test_commands_use_tls(listener, form):
    """every way of asking for TLS starts a handshake"""
    code, out, said = onceoverd("keys", form.format(listener.at))
    same((code, SECRET in out + said), (1, False))
    listener.expect_tls(form)


def test_password_variable_uses_tls(listener):
    """a password from REDISCLI_AUTH is also sent only over TLS"""
    onceoverd("keys", f"{listener.at}?tls=true", REDISCLI_AUTH=SECRET)
    listener.expect_tls("REDISCLI_AUTH")


def test_mcp_uses_tls(listener):
    """the MCP server also starts a handshake"""
    with Mcp("mcp", f"redis://:{SECRET}@{listener.at}?ssl=true", env=BARE_ENV) as mcp:
        same(mcp.call("list_queues")[0], False)
    listener.expect_tls("mcp")


def test_commands_reject(listener, broker):
    """an address that is not understood is rejected without a connection, and the error omits the password"""
    for form in REJECTED:
        for words in (["keys"], ["mcp"], ["move", "--data", broker.data]):
            code, out, said = onceoverd(*words, form.format(listener.at))
            same((form, words, code != 0, SECRET in out + said, listener.received), (form, words, True, False, []))
    code, out, said = onceoverd("release", f"redis://:{SECRET}@{listener.at}", "--queue", "mail", "--port", str(broker.port))
    same((code, SECRET in out + said), (2, False))


@pytest.mark.parametrize("mode", ["sentinel", "cluster"])
def test_redirects_use_tls(listener, tmp_path, mode):
    """the primary that a Sentinel or a cluster names is also reached over TLS"""
    ca, certificate, key = authority(tmp_path, "redis")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    with Directory(context, mode, listener.port) as directory:
        onceoverd("keys", f"redis://:{SECRET}@{directory.at}?tls=true", SSL_CERT_FILE=ca)
    listener.expect_tls(mode)


def test_same_database():
    """options and unencoded passwords select the same database as in the application"""
    with Redis(requirepass="ab/c#d+e=") as redis:
        for address in (f"REDIS_URL=redis://:ab/c#d+e=@127.0.0.1:{redis.port}?db=2", f"redis-cli -p {redis.port} -a 'ab/c#d+e=' -n 2"):
            code, _, said = onceoverd("keys", address)
            same(code, 0)
            contains(said, "database 2")


def test_web_ui(stage):
    """the connection form uses TLS, hides a pasted password, and never carries it over to another address"""
    stage.go("connect")
    field = stage.at("connect.address")

    def connect(address):
        field.fill(address)
        stage.press("Enter")
        # Enter disables the button at once, until the attempt has ended.
        expect(stage.at("connect.look")).to_have_attribute("aria-disabled", "false")
        stage.see("connect.error")
        assert SECRET not in stage.page.evaluate("document.body.innerText + JSON.stringify(localStorage) + location.href")

    with contextlib.ExitStack() as stack:
        # Each address has its own listener, so that no connection is counted for another address.
        listeners = {form: stack.enter_context(Listener()) for form in REJECTED + WITH_TLS}
        for form in REJECTED:
            connect(form.format(listeners[form].at))
        for form in WITH_TLS:
            connect(form.format(listeners[form].at))
            listeners[form].expect_tls(form)
            expect(field).to_have_value(re.compile("bunqueues://" if "bunqueue" in form else "rediss://"))
            expect(field).not_to_have_value(re.compile(SECRET))
        received = listeners[WITH_TLS[-1]].received
        connect(f"redis://{listeners[WITH_TLS[-1]].at}")
        until("a connection without TLS arrives", lambda: not all(data.startswith(TLS_HANDSHAKE) for data in received))
        assert SECRET.encode() not in b"".join(received), received
        same([form for form in REJECTED if listeners[form].received], [])
