"""BullMQ queues for tests, driven by the real library."""
from kit.assertions import same

VERSIONS = ("bullmq5", "bullmq6")
HOUR = 3_600_000
KEY = "order-42"


class Bench:
    """One queue, used by one version of BullMQ."""

    def __init__(self, redis, bullmq, version, queue):
        self.redis, self.bullmq, self.at, self.queue = redis, bullmq, (version, "bull", queue), queue
        self.do("open")

    def do(self, what, **more):
        return self.bullmq.ask(what, *self.at, **more)

    def send(self, name="ship", **options):
        return self.do("send", name=name, options=options)

    def compare(self, theirs, ours, what):
        """Runs BullMQ's method and Onceover's command from the same start, and compares the data. Restores the start afterward."""
        at = f"bull:{self.queue}:"
        before = self.redis.saved(at)
        theirs()
        wanted = self.redis.meaning(at)
        self.redis.restore(at, before)
        code, _, message = ours()
        got = self.redis.meaning(at)
        self.redis.restore(at, before)
        differing = {name: (got.get(name), wanted.get(name)) for name in {*got, *wanted} if got.get(name) != wanted.get(name)}
        assert not differing, f"{what}, {self.at[0]}: {differing} {code} {message}"


def failed(bench, **options):
    job = bench.send(**options)
    same(bench.do("take"), job)
    bench.do("fail", id=job)
    return job


# Each function gives KEY an owner in that state.
OWNERS = {
    "free": lambda bench: None,
    "waiting": lambda bench: bench.send(deduplication={"id": KEY}),
    "delayed": lambda bench: bench.send(deduplication={"id": KEY, "ttl": HOUR}, delay=HOUR),
    "active": lambda bench: same(bench.send(deduplication={"id": KEY}), bench.do("take")),
    "ended": lambda bench: (bench.send(deduplication={"id": KEY, "ttl": HOUR}), bench.do("complete", id=bench.do("take"))),
}
