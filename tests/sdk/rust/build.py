#!/usr/bin/env python3
"""Builds the official Rust client's own programs, which `conformance.py` and `suite.py` run: its driver and its tests."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
from kit.client_source import cargo, client_source
from sdk.rust.suite import SUITES


def main():
    tests = [part for name in SUITES for part in ("--test", name)]
    return cargo(client_source(), "build", "--example", "conformance-driver", *tests).returncode


if __name__ == "__main__":
    sys.exit(main())
