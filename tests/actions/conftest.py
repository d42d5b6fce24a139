"""Runs the UI's requests on a BullMQ or Bull queue, on the local broker or on a connection to Redis."""
import contextlib
import json
import re
from urllib.error import HTTPError

import pytest

from attach.servers import Program, Redis
from redis_server.client import RedisBroker, TextClient


class Place:
    """The queue is `bull:mail`. A test can compare it with `twin:mail`, which the library itself changes."""

    meaning, _value = Redis.meaning, Redis._value

    def __init__(self, stack, is_local, library):
        self.broker = stack.enter_context(RedisBroker())
        self.server = stack.enter_context(TextClient(self.broker) if is_local else Redis())
        self.program = stack.enter_context(Program(self.server))
        self.is_local, self.library, self.is_bull, self.at = is_local, library, "mq" not in library, None
        self.queue = "mail@bullmq" if is_local else "mail"
        if not is_local:
            self.at = self.ask("openPlace", address=self.server.url)["address"]
            assert self.ask("allowChanges", allowed=True)["ok"]

    def __call__(self, *words):
        return self.server(*words)

    def ask(self, kind, **fields):
        try:
            return self.broker.rpc({"type": kind, "at": self.at, **fields})
        except HTTPError as error:
            return {"ok": False, **json.load(error)}

    def do(self, action, queue="mail", prefix="bull", **fields):
        return self.program.ask(action, self.library, prefix, queue, **fields)

    def key(self, name, **options):
        return {"debounce" if self.is_bull else "deduplication": {"id": name, **options}}

    def id(self, job, queue="mail"):
        return f"{queue}@bullmq/{job}" if self.is_local else f"bull:{queue}/{job}"

    def refusals(self, job, queue="mail"):
        """Returns why each action is unavailable, or None if it is allowed."""
        return {status["action"]: status["reason"] for status in self.ask("job", id=self.id(job, queue))["can"]}

    def stored(self, prefix, *ignored):
        """Returns the keys under a prefix in a form that does not depend on the prefix."""
        found = {name: value for name, value in self.meaning(f"{prefix}:").items() if not name.endswith(ignored)}
        text = json.dumps(found).replace(f"{prefix}:", "")
        return json.loads(re.sub(r'"timestamp": \d+', '"timestamp": 0', text))


@pytest.fixture
def place(request):
    """The parameter is `local` or `redis`, and a library, such as `redis bullmq6`."""
    server, library = request.param.split()
    with contextlib.ExitStack() as stack:
        yield Place(stack, server == "local", library)
