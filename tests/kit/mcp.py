"""A minimal Model Context Protocol client for `onceoverd mcp`."""
import json
import subprocess

from .assertions import PATIENCE_S
from .broker import program


class Mcp:
    """Runs `onceoverd` with these arguments. `is_ready` is false if the program exits instead of completing the handshake."""

    def __init__(self, *args, env=None):
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.DEVNULL}
        self.process, self.count = subprocess.Popen([program(), *args], text=True, env=env, **pipes), 0
        client = {"name": "test", "version": "1"}
        self.is_ready = self.request("initialize", protocolVersion="2025-06-18", capabilities={}, clientInfo=client) is not None
        if self.is_ready:
            self._send(method="notifications/initialized")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        try:
            self.process.communicate(timeout=PATIENCE_S)
        finally:
            self.process.kill()

    def _send(self, **message):
        print(json.dumps({"jsonrpc": "2.0", **message}), file=self.process.stdin, flush=True)

    def request(self, method, **params):
        """Returns the response, or None if the program has exited."""
        self.count += 1
        try:
            self._send(id=self.count, method=method, params=params)
        except BrokenPipeError:
            return None
        line = self.process.stdout.readline()
        return json.loads(line) if line else None

    def tools(self):
        return {tool["name"]: tool for tool in self.request("tools/list")["result"]["tools"]}

    def call(self, tool, **arguments):
        """Returns whether the tool succeeded, and its text."""
        response = self.request("tools/call", name=tool, arguments=arguments)
        if "error" in response:
            return False, response["error"]["message"]
        return not response["result"].get("isError"), "\n".join(part["text"] for part in response["result"]["content"])
