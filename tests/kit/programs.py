"""Finds the browser and the Redis server that setup accepted or installed."""
import functools
import subprocess
from pathlib import Path

SCRIPT = Path(__file__).resolve().parents[2] / "scripts/find-program"


@functools.cache
def find_program(name):
    """Returns the path of `redis`, `browser` or `full-browser`."""
    done = subprocess.run([SCRIPT, name], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr or f"Cannot find the program '{name}'. Run `make setup-test` or `make setup-test-all`."
    return done.stdout.strip()
