"""The pytest fixtures. A project's own fixtures with the same names take precedence."""
import time
from collections.abc import Iterator

import pytest

from onceover import AsyncBroker, Broker, start_broker


@pytest.fixture(scope="session")
def onceover_session() -> Iterator[Broker]:
    """The Onceover broker that all tests share. It starts when a test first needs it."""
    with start_broker() as started:
        yield started


@pytest.fixture
def onceover_broker(onceover_session: Broker) -> Iterator[Broker]:
    """The same as `broker`, for projects that use that name for something else."""
    onceover_session.reset()
    yield onceover_session
    # Reports unused faults under the test that set them.
    onceover_session.reset()


@pytest.fixture
def broker(onceover_broker: Broker) -> Broker:
    """An empty in-memory Onceover broker."""
    return onceover_broker


@pytest.fixture
def async_broker(onceover_broker: Broker) -> AsyncBroker:
    """The same broker, with methods that an async test can await."""
    return AsyncBroker(onceover_broker)


@pytest.fixture
def shift_time(onceover_broker: Broker) -> Iterator[None]:
    """Makes `time.time()`, `datetime.now()` and `date.today()` follow the broker's clock, as BullMQ needs to skip time. Timers stay real."""
    # time_machine is a pytest plugin too, and pytest warns if another plugin imports it first.
    import time_machine

    with time_machine.travel(time.time() + onceover_broker.skipped.total_seconds()) as clock:
        # The shifted clock starts to run when it is first read.
        time.time()
        onceover_broker.on_skip = clock.shift
        yield
        onceover_broker.on_skip = None
