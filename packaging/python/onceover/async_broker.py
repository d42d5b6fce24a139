"""The methods of `Broker` as coroutines."""
import asyncio
import functools
from collections.abc import Callable, Coroutine
from typing import Any, ParamSpec, TypeVar

from onceover.broker import Broker, waiting_loop

Parameters = ParamSpec("Parameters")
Result = TypeVar("Result")


def in_thread(method: Callable[Parameters, Result]) -> Callable[Parameters, Coroutine[Any, Any, Result]]:
    @functools.wraps(method)
    async def call(*args: Parameters.args, **kwargs: Parameters.kwargs) -> Result:
        token = waiting_loop.set(asyncio.get_running_loop())
        try:
            return await asyncio.to_thread(method, *args, **kwargs)
        finally:
            waiting_loop.reset(token)

    return call


class AsyncBroker:
    """A `Broker` whose methods let the event loop and its workers run. It belongs to no loop, so it works with any asyncio plugin."""

    def __init__(self, broker: Broker) -> None:
        self.connection = broker.connection
        self.redis_url = broker.redis_url
        self.http_url = broker.http_url
        self.ui_url = broker.ui_url
        self.reset = in_thread(broker.reset)
        self.advance = in_thread(broker.advance)
        self.run_for = in_thread(broker.run_for)
        self.idle = in_thread(broker.idle)
        self.fault = in_thread(broker.fault)
        self.unused_faults = in_thread(broker.unused_faults)
        self.adds = in_thread(broker.adds)
        self.keys = in_thread(broker.keys)
        self.jobs = in_thread(broker.jobs)
