"""TCP proxies on 127.0.0.1 between the code under test and a test's own server."""
import collections
import contextlib
import re
import select
import socket
import threading
import time

import msgpack

CHUNK_BYTES = 256 * 1024


class Disconnect(Exception):
    """Raised by a hook to close the connection without a response."""


class Proxy:
    """Forwards bytes. `total` is the number of bytes that the server sent, and `largest` the most that followed one request.

    `on_request(chunk)` runs before a client's bytes are forwarded, and can block or raise `Disconnect`. `latency` delays them, in seconds.
    `on_response(chunk)` runs before the server's bytes are forwarded.
    `announced` lists the ports to which a Redis cluster or Sentinel refers its clients. They are replaced with ports of this proxy.
    """

    def __init__(self, server_port, on_request=None, latency=0, announced=(), on_response=None):
        self.on_request, self.latency = on_request, latency
        self.on_response = on_response
        self.listener, self.lock, self.clients = socket.create_server(("127.0.0.1", 0)), threading.Lock(), []
        self.port, self.is_down = self.listener.getsockname()[1], False
        self.total = self.largest = 0
        self.listeners = {**{port: socket.create_server(("127.0.0.1", 0)) for port in announced if port != server_port}, server_port: self.listener}
        self.aliases = {b"%d" % port: b"%d" % self.listeners[port].getsockname()[1] for port in announced}
        for port in self.listeners:
            threading.Thread(target=self._accept, args=(port,), daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        _shut_down(*self.listeners.values(), *self.clients)
        for listener in self.listeners.values():
            listener.close()

    def reset(self):
        with self.lock:
            self.total = self.largest = 0

    @contextlib.contextmanager
    def outage(self):
        """Cuts all connections, and closes new ones until the end of the block."""
        self.is_down = True
        _shut_down(*self.clients)
        try:
            yield
        finally:
            self.is_down = False

    def _accept(self, port):
        with contextlib.suppress(OSError):
            while True:
                client = self.listeners[port].accept()[0]
                self.clients.append(client)
                threading.Thread(target=self._connect, args=(client, port), daemon=True).start()

    def _connect(self, client, port):
        with client, contextlib.suppress(Disconnect, OSError), socket.create_connection(("127.0.0.1", port)) as server:
            for end in (client, server):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            # A small buffer keeps the count close to what the client has really read.
            client.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, CHUNK_BYTES)
            if not self.is_down:
                self._serve(client, server)

    def _serve(self, client, server):
        response_bytes, asks_for_servers = 0, False

        def request(chunk):
            nonlocal response_bytes, asks_for_servers
            response_bytes, asks_for_servers = 0, b"CLUSTER" in chunk or b"SENTINEL" in chunk
            if self.on_request:
                self.on_request(chunk)
            time.sleep(self.latency)

        def response(chunk):
            nonlocal response_bytes
            if self.on_response:
                self.on_response(chunk)
            with self.lock:
                response_bytes += len(chunk)
                self.total, self.largest = self.total + len(chunk), max(self.largest, response_bytes)
            if self.aliases and (asks_for_servers or b"-MOVED " in chunk):
                # Both ports have five digits, so the lengths in the response stay valid.
                return re.sub(rb"\b\d{5}\b", lambda port: self.aliases.get(port[0], port[0]), chunk)
            return chunk

        responder = threading.Thread(target=_copy, args=(server, client, response), daemon=True)
        responder.start()
        _copy(client, server, request)
        _shut_down(client)
        # Once the sockets are closed, a new connection can get their descriptors, and a late `recv` would take its bytes.
        responder.join()


class Relay(Proxy):
    """Forwards and counts bunqueue commands. `hook(command, forward)` returns the response, which `forward(command)` gets from the server.

    The response to a command for which `is_overtaken` is true is sent after the next one.
    """

    def __init__(self, server_port, hook=None, is_overtaken=None):
        self.hook, self.requests = hook, collections.Counter()
        self.is_overtaken = is_overtaken
        super().__init__(server_port)
        self.url = f"bunqueue://127.0.0.1:{self.port}"

    def _serve(self, client, server):
        def forward(command):
            server.sendall(_frame(command))
            return _read(server)

        response_bytes = 0
        held = b""
        while True:
            command = _read(client)
            self.requests[command["cmd"]] += 1
            response = self.hook(command, forward) if self.hook else forward(command)
            frame = _frame({**response, "reqId": command.get("reqId")})
            response_bytes += len(frame)
            self.total, self.largest = self.total + len(frame), max(self.largest, response_bytes)
            # Requests that were sent before this response belong to the same round trip.
            if not select.select([client], [], [], 0)[0]:
                response_bytes = 0
            if self.is_overtaken and self.is_overtaken(command):
                held = frame
                continue
            client.sendall(frame + held)
            held = b""


def _copy(source, target, observe):
    with contextlib.suppress(Disconnect, OSError):
        while chunk := source.recv(CHUNK_BYTES):
            target.sendall(observe(chunk) or chunk)
    _shut_down(target)


def _shut_down(*sockets):
    for end in sockets:
        with contextlib.suppress(OSError):
            end.shutdown(socket.SHUT_RDWR)


def _frame(message):
    packed = msgpack.packb(message)
    return len(packed).to_bytes(4, "big") + packed


def _read(connection):
    return msgpack.unpackb(_read_exactly(connection, int.from_bytes(_read_exactly(connection, 4), "big")))


def _read_exactly(connection, size):
    data = b""
    while len(data) < size:
        if not (chunk := connection.recv(size - len(data), socket.MSG_WAITALL)):
            raise Disconnect
        data += chunk
    return data
