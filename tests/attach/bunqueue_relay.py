"""A relay in front of a test's bunqueue server. It counts requests and lets the test step in."""
import collections
import contextlib
import select
import socket
import threading

import msgpack


class Disconnect(Exception):
    """Raised by a hook to close the connection without a response."""


class Relay:
    """`hook(command, forward)` returns the response to a command. `forward(command)` gets it from the server."""

    def __init__(self, port, hook=None):
        self.port, self.hook, self.listener = port, hook, socket.create_server(("127.0.0.1", 0))
        self.url = f"bunqueue://127.0.0.1:{self.listener.getsockname()[1]}"
        self.requests, self.connections, self.most_response_bytes = collections.Counter(), 0, 0
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self):
        while True:
            client = self.listener.accept()[0]
            self.connections += 1
            threading.Thread(target=self._serve, args=(client,), daemon=True).start()

    def _serve(self, client):
        with client, contextlib.suppress(Disconnect, OSError), socket.create_connection(("127.0.0.1", self.port)) as server:
            client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

            def forward(command):
                server.sendall(_frame(command))
                return _read(server)

            round_trip_bytes = 0
            while True:
                command = _read(client)
                self.requests[command["cmd"]] += 1
                response = self.hook(command, forward) if self.hook else forward(command)
                frame = _frame({**response, "reqId": command.get("reqId")})
                round_trip_bytes += len(frame)
                self.most_response_bytes = max(self.most_response_bytes, round_trip_bytes)
                # Requests that were sent before this response belong to the same round trip.
                if not select.select([client], [], [], 0)[0]:
                    round_trip_bytes = 0
                client.sendall(frame)


def _frame(message):
    packed = msgpack.packb(message)
    return len(packed).to_bytes(4, "big") + packed


def _read(connection):
    length = connection.recv(4, socket.MSG_WAITALL)
    if not length:
        raise Disconnect
    return msgpack.unpackb(connection.recv(int.from_bytes(length, "big"), socket.MSG_WAITALL))
