"""Ports for servers that cannot choose their own, or that must restart on the same port.

Binding port 0 and closing the socket reserves nothing: the kernel may give that port to any other socket. These ports are below the
range that the kernel assigns from, and each test process has its own block of them.
"""
import functools
import itertools
import socket
import threading

# Linux assigns ports from 32768. A Redis cluster node also listens on its port plus 10000, which is outside these blocks.
FIRST_PORT, BLOCK_SIZE, BLOCK_COUNT = 12000, 200, 50
_lock = threading.Lock()


@functools.cache
def _block():
    """Claims a block by binding its first port. Returns that socket, which must stay open, and a cycle of the other ports."""
    for first in range(FIRST_PORT, FIRST_PORT + BLOCK_SIZE * BLOCK_COUNT, BLOCK_SIZE):
        if claim := _bind(first):
            return claim, itertools.cycle(range(first + 1, first + BLOCK_SIZE))
    raise RuntimeError(f"all {BLOCK_COUNT} port blocks are taken by other test processes")


def _bind(port, reuse=False):
    """Returns a bound socket, or None if the port is in use. With `reuse`, a connection in TIME_WAIT does not count as use."""
    probe = socket.socket()
    probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, reuse)
    try:
        probe.bind(("", port))
    except OSError:
        probe.close()
        return None
    return probe


def reserve_port():
    """Returns a free port that no other test process will use. This process reuses it only after the rest of its block."""
    with _lock:
        for port in itertools.islice(_block()[1], BLOCK_SIZE):
            if probe := _bind(port, reuse=True):
                probe.close()
                return port
    raise RuntimeError("all ports of this test process are in use")
