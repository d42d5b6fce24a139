"""A worker that charges twice, and its fix.

A deduplication key prevents a second job, but not a second delivery of the same job. If a worker's acknowledgment is lost, the
broker delivers the job again.
"""
from dataclasses import dataclass, field

from bunqueue import Job, Queue

KEY_TTL_MS = 24 * 60 * 60 * 1000


@dataclass
class PaymentProvider:
    """A fake payment provider. Like a real one, it ignores a charge whose idempotency key it has already seen."""

    charges: list[int] = field(default_factory=list)
    seen_keys: set[str] = field(default_factory=set)

    def charge(self, cents: int, idempotency_key: str | None = None) -> None:
        if idempotency_key in self.seen_keys:
            return
        if idempotency_key is not None:
            self.seen_keys.add(idempotency_key)
        self.charges.append(cents)


def request_charge(queue: Queue, order: int, cents: int) -> None:
    queue.add("charge", {"order": order, "cents": cents}, deduplication={"id": f"order-{order}", "ttl": KEY_TTL_MS})


def charge_unsafely(provider: PaymentProvider, job: Job) -> None:
    """Charges each time the job is delivered. This is the bug."""
    provider.charge(job.data["cents"])


def charge_once(provider: PaymentProvider, job: Job) -> None:
    """Charges each order once, however often its job is delivered."""
    provider.charge(job.data["cents"], idempotency_key=f"order-{job.data['order']}")
