"""Measures what Onceover does to a Redis server: the size of its responses, evictions, and failed writes of another client."""
import contextlib
import socket
import threading
import time

from servers import Redis


class Meter:
    """A TCP proxy on 127.0.0.1 that counts the bytes which Redis sends, in total and in the largest round trip."""

    def __init__(self, redis: Redis):
        self.redis, self.total, self.largest = redis, 0, 0
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        threading.Thread(target=self._accept, daemon=True).start()

    def url(self, user=None):
        login = f"{user}:secret@" if user else ""
        return f"redis://{login}127.0.0.1:{self.port}"

    def reset(self):
        self.total = self.largest = 0

    def _accept(self):
        while True:
            client, _ = self.listener.accept()
            server, round_trip = socket.create_connection(("127.0.0.1", self.redis.port)), [0]
            for source, target in ((client, server), (server, client)):
                target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                threading.Thread(target=self._copy, args=(source, target, round_trip, source is server), daemon=True).start()

    def _copy(self, source, target, round_trip, is_response):
        with contextlib.suppress(OSError):
            while chunk := source.recv(1 << 18):
                round_trip[0] = round_trip[0] + len(chunk) if is_response else 0
                if is_response:
                    self.total += len(chunk)
                    self.largest = max(self.largest, round_trip[0])
                target.sendall(chunk)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)


def info(redis: Redis, name: str) -> int:
    return next(int(line.split(":")[1]) for line in redis("INFO").splitlines() if line.startswith(f"{name}:"))


@contextlib.contextmanager
def nearly_full(redis: Redis, policy: str, free: int | None = None):
    """Limits Redis to 90% usage, or to `free` more bytes, while another client keeps writing. Asserts that nothing was harmed."""
    used, evicted = info(redis, "used_memory"), info(redis, "evicted_keys")
    redis("CONFIG", "SET", "maxmemory-policy", policy)
    redis("CONFIG", "SET", "maxmemory", used + free if free else int(used / 0.9))
    stop, responses = threading.Event(), []

    def write():
        with socket.create_connection(("127.0.0.1", redis.port)) as connection, connection.makefile("rb") as reader:
            while not responses or not stop.is_set():
                connection.sendall(b"SET other-client 1\r\n")
                responses.append(reader.readline())
                time.sleep(0.002)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield
    finally:
        stop.set()
        writer.join()
        redis("CONFIG", "SET", "maxmemory", 0)
    failed = [response for response in responses if response != b"+OK\r\n"]
    assert not failed, f"{len(failed)} writes of another client failed: {failed[0]}"
    assert info(redis, "evicted_keys") == evicted, f"{info(redis, 'evicted_keys') - evicted} keys were evicted"
