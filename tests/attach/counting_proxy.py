"""A TCP proxy on 127.0.0.1 that counts what a server sends."""
import contextlib
import socket
import threading


class CountingProxy:
    """`total` is the bytes forwarded from the server, and `largest` the most that followed one request."""

    def __init__(self, server_port):
        self.server_port, self.listener = server_port, socket.create_server(("127.0.0.1", 0))
        self.port, self.lock = self.listener.getsockname()[1], threading.Lock()
        self.total = self.largest = 0
        threading.Thread(target=self._accept, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.listener.close()

    def reset(self):
        with self.lock:
            self.total = self.largest = 0

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                server, response = socket.create_connection(("127.0.0.1", self.server_port)), [0]
                for end in (client, server):
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                # Small buffers keep the count close to what the client has really read.
                client.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 256 * 1024)
                for arguments in ((client, server, response, False), (server, client, response, True)):
                    threading.Thread(target=self._forward, args=arguments, daemon=True).start()

    def _forward(self, source, target, response, is_from_server):
        with contextlib.suppress(OSError):
            while chunk := source.recv(256 * 1024):
                with self.lock:
                    response[0] = response[0] + len(chunk) if is_from_server else 0
                    self.total += len(chunk) if is_from_server else 0
                    self.largest = max(self.largest, response[0])
                target.sendall(chunk)
        with contextlib.suppress(OSError):
            target.shutdown(socket.SHUT_RDWR)
        source.close()
