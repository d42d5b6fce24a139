"""An in-memory job queue broker for tests of BullMQ and bunqueue programs, with the pytest fixtures `broker`, `async_broker` and `shift_time`."""
from onceover.async_broker import AsyncBroker
from onceover.broker import Broker, UnusedFaultWarning
from onceover.process import start_broker
from onceover.rows import Connection, Fault, HeldKey, Job, LoggedAdd, UnusedFault

__all__ = ["AsyncBroker", "Broker", "Connection", "Fault", "HeldKey", "Job", "LoggedAdd", "UnusedFault", "UnusedFaultWarning", "start_broker"]
