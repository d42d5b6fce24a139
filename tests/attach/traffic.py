"""Measures what Onceover does to a Redis server: the size of its responses, evictions, and failed writes of another client."""
import contextlib
import socket
import threading
import time

from attach.servers import Redis
from kit.proxy import Proxy


class Meter(Proxy):
    """A proxy in front of Redis."""

    def __init__(self, redis: Redis):
        super().__init__(redis.port)

    def url(self, user=None):
        login = f"{user}:secret@" if user else ""
        return f"redis://{login}127.0.0.1:{self.port}"


def info(redis: Redis, name: str) -> int:
    return next(int(line.split(":")[1]) for line in redis("INFO").splitlines() if line.startswith(f"{name}:"))


@contextlib.contextmanager
def nearly_full(redis: Redis, policy: str, free: int | None = None, password: str | None = None):
    """Limits Redis to 90% usage, or to `free` more bytes, while another client keeps writing. Asserts that nothing was harmed."""
    used, evicted = info(redis, "used_memory"), info(redis, "evicted_keys")
    redis("CONFIG", "SET", "maxmemory-policy", policy)
    redis("CONFIG", "SET", "maxmemory", used + free if free else int(used / 0.9))
    stop, responses = threading.Event(), []

    def write():
        with socket.create_connection(("127.0.0.1", redis.port)) as connection, connection.makefile("rb") as reader:
            if password:
                connection.sendall(f'AUTH "{password}"\r\n'.encode())
                reader.readline()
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
        redis("CONFIG", "SET", "maxmemory-policy", "noeviction")
    failed = [response for response in responses if response != b"+OK\r\n"]
    assert not failed, f"{len(failed)} writes of another client failed: {failed[0]}"
    assert info(redis, "evicted_keys") == evicted, f"{info(redis, 'evicted_keys') - evicted} keys were evicted"
