"""The queue name in a /testing route selects its closest match."""
from types import SimpleNamespace

import pytest

from attach.servers import Program
from kit.assertions import same
from kit.ephemeral import EphemeralBroker
from kit.rest import Client


@pytest.fixture
def broker():
    with EphemeralBroker(args=("--ephemeral", "--redis-port", "0")) as started:
        yield started


@pytest.mark.parametrize(("library", "name", "wanted", "other", "exists"), [
    ("bull4", "mail", ("bull", "mail"), ("bull", "eu:mail"), False),
    ("bull4", "eu:mail", ("bull", "eu:mail"), ("bull", "mail"), False),
    ("bull4", "mail", ("shop", "mail"), ("shop", "eu:mail"), True),
    ("bullmq5", "mail", ("bull", "mail"), ("shop", "mail"), True),
    ("bullmq5", "shop:mail", ("shop", "mail"), ("bull", "mail"), False),
    ("bullmq5", "mail", ("bull:test", "mail"), ("bull", "email"), False),
])
def test_only_the_named_queue(broker, library, name, wanted, other, exists):
    api = Client(broker)
    with Program(SimpleNamespace(url=broker.ready["redisUrl"])) as program:
        if exists:
            program.ask("send", library, *wanted, name="wanted")
        api.good("POST", "/testing/faults", {"queue": name, "fault": "duplicate-add", "count": 1})
        program.ask("send", library, *other, name="other")
        program.ask("send", library, *wanted, name="wanted")
        jobs = 3 if exists else 2
        same([job["name"] for job in api.good("POST", "/testing/jobs", {"queue": name})["rows"]], ["wanted"] * jobs)
        same(len(api.good("POST", "/testing/jobs", {})["rows"]), jobs + 1)
        same([queue["ready"] for queue in api.ask("POST", "/testing/idle", {"queue": name, "timeoutMs": 1})[1]["queues"]], [jobs])
