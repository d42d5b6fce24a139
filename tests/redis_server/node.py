"""Runs the JavaScript programs in this folder, with BullMQ and Bull available."""
import json
import os
import subprocess
from pathlib import Path

from kit.assertions import PATIENCE_S
from kit.broker import ROOT

NODE_OPTIONS = {"cwd": Path(__file__).parent, "env": {**os.environ, "NODE_PATH": os.path.join(ROOT, "tests/attach/npm/node_modules")}, "text": True}


def run(*command):
    done = subprocess.run(command, capture_output=True, timeout=8 * PATIENCE_S, **NODE_OPTIONS)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)
