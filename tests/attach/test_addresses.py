"""Pasted addresses: a listener records the bytes that each command and the web UI send, and no password may be among them."""
import contextlib
import os
import socket
import ssl
import sys
import tempfile
import threading

from playwright.sync_api import sync_playwright

from attach.servers import Redis, onceoverd

from kit.broker import Broker
from kit.certificates import authority
from kit.assertions import PATIENCE_S, contains, same, until
from kit.mcp import Mcp
from kit.scenes import CHROMIUM, FLAGS, Stage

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

    def accept(self):
        while True:
            with self.socket.accept()[0] as connection, contextlib.suppress(OSError):
                connection.settimeout(PATIENCE_S)
                self.serve(connection)

    def serve(self, connection):
        self.received.append(connection.recv(65536))

    def expect_tls(self, what):
        """Checks that a connection arrived and that each one began with a TLS handshake."""
        until(f"{what} connects", lambda: self.received)
        received, self.received = self.received, []
        assert all(data.startswith(TLS_HANDSHAKE) for data in received), f"{what}: {received}"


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


def test_commands_use_tls():
    """every way of asking for TLS starts a handshake"""
    listener = Listener()
    for form in WITH_TLS:
        code, out, said = onceoverd("keys", form.format(listener.at))
        same((form, code, SECRET in out + said), (form, 1, False))
        listener.expect_tls(form)
    onceoverd("keys", f"{listener.at}?tls=true", REDISCLI_AUTH=SECRET)
    listener.expect_tls("REDISCLI_AUTH")
    with Mcp("mcp", f"redis://:{SECRET}@{listener.at}?ssl=true", env={}) as mcp:
        same(mcp.call("list_queues")[0], False)
    listener.expect_tls("mcp")


def test_commands_reject():
    """an address that is not understood is rejected without a connection, and the error omits the password"""
    listener = Listener()
    with Broker() as broker:
        for form in REJECTED:
            for words in (["keys"], ["mcp"], ["move", "--data", broker.data]):
                code, out, said = onceoverd(*words, form.format(listener.at))
                same((form, words, code != 0, SECRET in out + said, listener.received), (form, words, True, False, []))
        code, out, said = onceoverd("release", f"redis://:{SECRET}@{listener.at}", "--queue", "mail", "--port", str(broker.port))
        same((code, SECRET in out + said), (2, False))


def test_redirects_use_tls():
    """the primary that a Sentinel or a cluster names is also reached over TLS"""
    primary = Listener()
    with tempfile.TemporaryDirectory() as folder:
        ca, certificate, key = authority(folder, "redis")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certificate, key)
        for mode in ("sentinel", "cluster"):
            onceoverd("keys", f"redis://:{SECRET}@{Directory(context, mode, primary.port).at}?tls=true", SSL_CERT_FILE=ca)
            primary.expect_tls(mode)


def test_same_database():
    """options and unencoded passwords select the same database as in the application"""
    with Redis(requirepass="ab/c#d+e=") as redis:
        for address in (f"REDIS_URL=redis://:ab/c#d+e=@127.0.0.1:{redis.port}?db=2", f"redis-cli -p {redis.port} -a 'ab/c#d+e=' -n 2"):
            code, _, said = onceoverd("keys", address)
            same(code, 0)
            contains(said, "database 2")


def test_web_ui():
    """the connection form uses TLS, hides a pasted password, and never carries it over to another address"""
    listener = Listener()
    with Broker() as broker, sync_playwright() as playwright:
        stage = Stage(playwright.chromium.launch(executable_path=CHROMIUM, args=FLAGS), broker, (1280, 800), "dark")
        stage.go("connect")

        def connect(address):
            stage.at("connect.address").fill(address)
            stage.at("connect.error").wait_for(state="detached")
            stage.press("Enter")
            stage.see("connect.error")
            stage.page.locator('[data-testid="connect.look"][aria-disabled="false"]').wait_for()
            assert SECRET not in stage.page.evaluate("document.body.innerText + JSON.stringify(localStorage) + location.href")

        for form in REJECTED:
            connect(form.format(listener.at))
            same((form, listener.received), (form, []))
        for form in WITH_TLS:
            connect(form.format(listener.at))
            listener.expect_tls(form)
            until("the password is hidden", lambda: SECRET not in stage.at("connect.address").input_value())
            contains(stage.at("connect.address").input_value(), "bunqueues://" if "bunqueue" in form else "rediss://")
        connect(f"redis://{listener.at}")
        assert listener.received and SECRET.encode() not in b"".join(listener.received), listener.received


if __name__ == "__main__":
    sys.exit(checks.run())
