from collections.abc import Callable
from datetime import timedelta

from billing import PaymentProvider, charge_once, charge_unsafely, request_charge
from bunqueue import Job, Queue, Worker
from onceover import Broker


def checkout(broker: Broker, handler: Callable[[PaymentProvider, Job], None]) -> list[int]:
    """Requests one charge, lets a worker process it, and returns what the customer was charged."""
    provider = PaymentProvider()
    # Closing a worker waits for its current poll, so a short poll keeps the tests fast.
    worker = Worker("payments", lambda job: handler(provider, job), poll_timeout_ms=50, **broker.connection)
    with worker, Queue("payments", **broker.connection) as queue:
        request_charge(queue, order=42, cents=1999)
        broker.idle()
    return provider.charges


def test_the_key_stops_a_duplicate_add(broker: Broker) -> None:
    broker.fault("payments", "duplicate-add")

    assert checkout(broker, charge_unsafely) == [1999]
    assert [add["decision"] for add in broker.adds("payments")] == ["created", "existing.key"]


def test_the_key_stops_a_second_checkout_on_the_same_day(broker: Broker) -> None:
    assert checkout(broker, charge_unsafely) == [1999]

    broker.advance(timedelta(hours=23))
    assert checkout(broker, charge_unsafely) == []


def test_the_unsafe_worker_charges_twice_if_its_job_is_delivered_again(broker: Broker) -> None:
    broker.fault("payments", "redeliver")

    assert checkout(broker, charge_unsafely) == [1999, 1999]


def test_the_fixed_worker_charges_once_if_its_job_is_delivered_again(broker: Broker) -> None:
    broker.fault("payments", "redeliver")

    assert checkout(broker, charge_once) == [1999]
