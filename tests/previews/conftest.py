"""Shares the servers of the conformance tests."""
from conformance.conftest import running

__all__ = ["running"]
