#!/usr/bin/env python3
"""Replays the deduplication scenarios against a new broker. A skipped scenario fails the run. Options after `--` go to `replay.py`."""
import json
import os
import subprocess
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.dirname(HERE))
from kit.broker import program  # noqa: E402


def replay(cases, more):
    """Runs one file of scenarios and returns the outcome of each."""
    start = program() + " --port {port} --ui-port {http} --data {data}"
    with tempfile.NamedTemporaryFile("r", suffix=".json") as outcome:
        command = [sys.executable, os.path.join(HERE, "replay.py"), "--start", start, "--json", outcome.name]
        code = subprocess.call([*command, *more, os.path.join(HERE, cases)])
        text = outcome.read()
    if not text:
        sys.exit(f"{cases}: the runner ended with {code} and no outcome")
    return json.loads(text)


def main():
    more = sys.argv[2:] if sys.argv[1:2] == ["--"] else []
    outcomes = [outcome for cases in ("cases.json", "field-cases.json") for outcome in replay(cases, more).items()]
    failed = [(name, result) for name, result in outcomes if result != "ok"]
    for name, result in failed:
        print(f"FAIL {name}: {result}")
    print(f"{len(outcomes) - len(failed)} passed, {len(failed)} failed")
    return 1 if failed or not outcomes else 0


if __name__ == "__main__":
    sys.exit(main())
