"""An HTTP server that records webhook calls."""
import http.server
import json
import threading


class Receiver:
    """Records each call in `calls` as (path, headers, body). Responds with each of `statuses` in turn, then with 200.

    Each response takes `pause` seconds. `most` is the largest number of calls that were in progress at once.
    """

    def __init__(self, statuses=(), pause=0.0, tls=None, address="127.0.0.1"):
        self.calls, self.statuses, self.closed = [], list(statuses), threading.Event()
        self.open, self.most, self.lock = 0, 0, threading.Lock()
        receiver = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                receiver.calls.append((self.path, dict(self.headers.items()), body))
                with receiver.lock:
                    receiver.open += 1
                    receiver.most = max(receiver.most, receiver.open)
                if receiver.closed.wait(pause):
                    return
                with receiver.lock:
                    receiver.open -= 1
                self.send_response(receiver.statuses.pop(0) if receiver.statuses else 200)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_):
                pass

        self.server = http.server.ThreadingHTTPServer((address, 0), Handler)
        self.scheme = "https" if tls else "http"
        if tls:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, kwargs={"poll_interval": 0.1}, daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def url(self, path="/hook?a=1", host="127.0.0.1"):
        return f"{self.scheme}://{host}:{self.server.server_port}{path}"

    def bodies(self):
        return [json.loads(body) for _, _, body in self.calls]

    def close(self):
        self.closed.set()
        self.server.shutdown()
        self.server.server_close()
