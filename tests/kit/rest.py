"""A client of the HTTP interface: requests as JSON, event streams, and WebSockets."""
import http.client
import json
import socket
import threading

import websocket

from .assertions import PATIENCE_S, until


class Client:
    """One request at a time, as JSON. A body of bytes is sent as it is."""

    def __init__(self, broker, **headers):
        host, port = broker.url.removeprefix("http://").rsplit(":", 1)
        self.place, self.headers = (host, int(port)), headers

    def raw(self, method, path, body=None, **headers):
        connection = http.client.HTTPConnection(*self.place, timeout=PATIENCE_S)
        try:
            text = body if body is None or isinstance(body, bytes) else json.dumps(body)
            kind = {} if body is None else {"Content-Type": "application/json"}
            connection.request(method, path, text, {**kind, **self.headers, **headers})
            answer = connection.getresponse()
            return answer.status, dict(answer.getheaders()), answer.read()
        finally:
            connection.close()

    def ask(self, method, path, body=None, **headers):
        status, _, text = self.raw(method, path, body, **headers)
        return status, json.loads(text)

    def good(self, method, path, body=None):
        status, answer = self.ask(method, path, body)
        assert status == 200 and (isinstance(answer, list) or answer["ok"] is True), f"{method} {path}: {status} {answer}"
        return answer


class Stream(threading.Thread):
    """Reads an event stream; `frames` are (name, id, data)."""

    def __init__(self, client, path="/events", **headers):
        super().__init__(daemon=True)
        self.connection = http.client.HTTPConnection(*client.place, timeout=PATIENCE_S)
        self.connection.request("GET", path, headers={**client.headers, **headers})
        self.answer = self.connection.getresponse()
        self.frames, self.hello, self.text = [], None, ""
        if self.answer.status == 200:
            self.start()
            until("the stream begins", lambda: self.hello)

    def run(self):
        fields = {}
        try:
            for line in self.answer:
                line = line.decode().rstrip("\n")
                if not line:
                    self.take(fields)
                    fields = {}
                elif not line.startswith(":"):
                    name, _, value = line.partition(": ")
                    fields[name] = value
        except (OSError, ValueError, AttributeError, http.client.HTTPException):
            pass

    def take(self, fields):
        if "event" in fields:
            self.frames.append((fields["event"], int(fields["id"]), json.loads(fields["data"])))
        elif "data" in fields:
            self.hello = (fields.get("retry"), json.loads(fields["data"]))

    def named(self, name):
        return [data for given, _, data in self.frames if given == name]

    def close(self):
        if self.connection.sock:
            self.connection.sock.shutdown(socket.SHUT_RDWR)
        self.connection.close()


class Socket(threading.Thread):
    """A WebSocket; `told` is all that came."""

    def __init__(self, client, path="/ws", **options):
        super().__init__(daemon=True)
        header = [f"{name}: {value}" for name, value in client.headers.items()]
        self.line = websocket.create_connection(f"ws://{client.place[0]}:{client.place[1]}{path}", PATIENCE_S, header=header, **options)
        self.told, self.asked, self.open = [], 0, True
        self.start()

    def run(self):
        try:
            while text := self.line.recv():
                self.told.append(json.loads(text))
        except (OSError, websocket.WebSocketException):
            pass
        self.open = False

    def send(self, message):
        self.line.send(message if isinstance(message, str) else json.dumps(message))

    def ask(self, cmd, **fields):
        """The answer to a command."""
        self.asked += 1
        number = f"ask-{self.asked}"
        self.send({"cmd": cmd, "reqId": number, **fields})
        return until(f"an answer to {cmd}", lambda: next((one for one in list(self.told) if one.get("reqId") == number), None))

    def events(self):
        return [one for one in list(self.told) if "event" in one or "eventType" in one]

    def close(self):
        self.line.close()
