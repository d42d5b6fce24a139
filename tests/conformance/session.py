"""What one conformance case works with: a server, a queue of its own, and the product's web UI requests, command line and MCP server."""
import json
import subprocess
import time
import urllib.error

from kit.assertions import PATIENCE_S, same, until
from kit.broker import BARE_ENV, program
from kit.mcp import Mcp

POLL_MAX_S = 0.1
CASES = []


def case(function):
    """Registers a case. Its docstring states what must hold on every server."""
    CASES.append(function)
    return function


def needs(*features):
    """Leaves a case out on servers whose driver `lacks` one of these features."""
    def mark(function):
        function.needs = features
        return function

    return mark


class RefusalVerified(Exception):
    """Ends a case that has passed: the backend lacks a capability, and the product refuses to use it."""


class Refused(Exception):
    """A request failed with an error code."""

    def __init__(self, code, message):
        super().__init__(f"{code}: {message}")
        self.code, self.message = code, message


class Session:
    """The product reaches the server through `proxy`. Each case has a new one, so no connection or cache is shared between cases."""

    def __init__(self, host, server, proxy, queue):
        self.host, self.server, self.proxy, self.queue = host, server, proxy, queue
        self.address, self.at, self.capabilities = server.address(port=proxy.port), None, None

    def rpc(self, kind, **fields):
        try:
            return self.host.rpc({"type": kind, **({"at": self.at} if self.at else {}), **fields})
        except urllib.error.HTTPError as error:
            failure = json.load(error)
            raise Refused(failure["code"], failure["message"]) from None

    def refusal(self, kind, **fields):
        """Sends a request that must fail with a reason, and returns its error code."""
        try:
            result = self.rpc(kind, **fields)
        except Refused as refused:
            assert refused.message, "the error has no reason"
            return refused.code
        assert result.get("ok") is False and result["message"], f"{kind} was not refused: {result}"
        return result["code"]

    def change(self, kind, **fields):
        """Sends a request that must succeed, and returns its result."""
        result = self.rpc(kind, **fields)
        assert result["ok"], result
        return result

    def draft(self, job):
        """Returns the add that replays a job."""
        return self.rpc("draft", id=self.id(job))["add"]

    def connect(self, allow_changes=False):
        """Opens the connection, and waits until all keys have been read."""
        self.at = self.rpc("openPlace", address=self.address)["address"]
        self.wait("all keys are read", lambda: self.status()["pass"]["done"])
        if allow_changes:
            self.change("allowChanges", allowed=True)

    def wait(self, what, condition):
        """Polls the server as the UI does until a condition holds, and returns its value."""
        started = time.monotonic()

        def poll():
            self.rpc("look")
            # A long wait is for one of the product's timers, which frequent polls do not speed up.
            return condition() or time.sleep(min((time.monotonic() - started) / 4, POLL_MAX_S))

        return until(what, poll)

    def status(self):
        return self.rpc("overview")["place"]

    def lacks(self, name):
        """Returns the reason why the backend lacks a capability, or None."""
        self.capabilities = self.capabilities or self.status()["capabilities"]
        capability = self.capabilities[name]
        assert capability["supported"] or capability["reason"], f"no reason is given for the lack of {name}"
        same((name, capability["supported"]), (name, name not in self.server.unsupported))
        return None if capability["supported"] else capability["reason"]

    def require(self, name, verify_refusal):
        """Ends the case if the backend lacks a capability, once `verify_refusal` has checked that the product does not offer it."""
        if self.lacks(name):
            verify_refusal()
            raise RefusalVerified

    def require_list(self, capability, name):
        def verify():
            assert name not in self.status()["lists"], f"the {name} list is offered"

        self.require(capability, verify)

    def id(self, job):
        """Returns the ID by which the UI refers to a job in the case's queue."""
        return f"{self.queue}/{job}"

    def pages(self, kind, **query):
        """Returns all pages of a list."""
        pages = [self.rpc(kind, **query)]
        while pages[-1]["next"]:
            pages.append(self.rpc(kind, **query, after=pages[-1]["next"]))
        return pages

    def rows(self, kind, **query):
        """Returns the rows of a list that belong to the case's queue."""
        query = {"queue": self.queue, **query} if kind == "jobs" else query
        return [row for page in self.pages(kind, **{"limit": 200, **query}) for row in page["rows"] if row["queue"] == self.queue]

    def queue_row(self):
        return self.wait("the queue is listed", lambda: next((row for row in self.rpc("queues")["rows"] if row["name"] == self.queue), None))

    def key_ref(self, key):
        """Reads a key, and returns the reference with which the UI would release it."""
        row = self.rpc("key", queue=self.queue, key=key)["row"]
        return {field: row[field] for field in ("queue", "key", "ownerId", "generation")}

    def command(self, name, *args, address=None):
        return [program(), name, address or self.address, "--queue", self.queue, "--json", *args]

    def cli(self, name, *args, code=0, address=None):
        """Runs a command on the case's queue, checks its exit code, and returns the objects that it prints."""
        done = subprocess.run(self.command(name, *args, address=address), input="", env=BARE_ENV, capture_output=True, text=True, timeout=PATIENCE_S)
        assert done.returncode == code, f"{name} exited with {done.returncode}, not {code}: {done.stderr}"
        assert code == 0 or done.stderr or done.stdout, f"{name} failed without a reason"
        return [json.loads(line) for line in done.stdout.splitlines()]

    def mcp(self, *flags):
        return Mcp("mcp", self.address, *flags, env=BARE_ENV)
