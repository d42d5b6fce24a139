"""A Redis client that keeps the type of every reply, and a broker that serves Redis clients."""
import re
import socket
import threading
from dataclasses import dataclass

from kit.assertions import PATIENCE_S
from kit.broker import Broker

FLAGS = ["--redis-port", "0"]


@dataclass
class Typed:
    """A reply other than an integer, a bulk string or an array. `kind` is its first byte in the protocol."""

    kind: str
    value: object


OK = Typed("+", b"OK")


class Client:
    def __init__(self, port, protocol=2):
        self.socket = socket.create_connection(("127.0.0.1", port), PATIENCE_S)
        self.reader = self.socket.makefile("rb")
        if protocol == 3:
            assert self("HELLO", 3).kind == "%"

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.reader.close()
        self.socket.close()

    def __call__(self, *words):
        self.send(words)
        return self.read()

    def pipeline(self, commands):
        self.send(*commands)
        return [self.read() for _ in commands]

    def send(self, *commands):
        request = bytearray()
        for words in commands:
            parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
            request += b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%s\r\n" % (len(part), part) for part in parts)
        self.socket.sendall(request)

    def read(self):
        line = self.reader.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the server closed the connection")
        kind, text = line[:1].decode(), line[1:-2]
        if kind == ":":
            return int(text)
        if kind in "+-,_#" or text == b"-1":
            return Typed(kind, text)
        if kind in "$=":
            value = self.reader.read(int(text) + 2)[:-2]
        else:
            value = [self.read() for _ in range(int(text) * (2 if kind == "%" else 1))]
        return value if kind in "$*" else Typed(kind, value)

    def info(self, field):
        return re.search(rf"^{field}:(.*)\r$", self("INFO").decode(), re.MULTILINE)[1]


def error_text(reply):
    assert isinstance(reply, Typed) and reply.kind == "-", f"not an error: {reply!r}"
    return reply.value.decode()


def redis_port(broker):
    return int(re.search(r"Redis at redis://127\.0\.0\.1:(\d+)\n", "".join(broker.output))[1])


class RedisBroker(Broker):
    def __init__(self, **options):
        super().__init__(args=FLAGS, **options)

    @property
    def redis_url(self):
        return f"redis://127.0.0.1:{redis_port(self)}"

    def client(self, protocol=2):
        return Client(redis_port(self), protocol)

    def unsupported_commands(self):
        with self.client() as client:
            return client.info("unsupported_commands")


class TextClient:
    """Calls a `RedisBroker` as `attach.servers.Redis` calls Redis, so that a driver can use either server."""

    def __init__(self, broker, password=None):
        self.port, self.url, self.client = redis_port(broker), broker.redis_url, broker.client()
        # Proxy hooks send commands from other threads.
        self.lock = threading.Lock()
        if password:
            self("AUTH", password)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.client.__exit__()

    def __call__(self, *words):
        with self.lock:
            return as_text(self.client(*words))

    def unsupported_commands(self):
        with self.lock:
            return self.client.info("unsupported_commands")


def as_text(reply):
    if isinstance(reply, Typed):
        assert reply.kind != "-", reply.value
        return reply.value.decode() if reply.kind == "+" else None
    if isinstance(reply, list):
        return [as_text(item) for item in reply]
    return reply.decode() if isinstance(reply, bytes) else reply
