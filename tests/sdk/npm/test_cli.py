"""bunqueue's own command line works with this broker: what people type and what their scripts read."""
import json
import os
import re
import subprocess

import pytest

from kit.assertions import PATIENCE_S, contains, same
from kit.ports import reserve_port

HERE = os.path.dirname(os.path.abspath(__file__))
MODULES = os.path.join(HERE, "node_modules")
COMMAND = [os.path.join(MODULES, ".bin", "bun"), os.path.join(MODULES, "bunqueue", "dist", "cli", "index.js")]


@pytest.fixture
def broker_options():
    """Two consecutive ports: `doctor` looks for HTTP behind the port for clients."""
    port, ui_port = reserve_port(), reserve_port()
    while ui_port != port + 1:
        port, ui_port = ui_port, reserve_port()
    return {"port": port, "ui_port": ui_port}


def say(broker, *args, code=0):
    """What a command prints, without colours."""
    env = {**os.environ, "NO_COLOR": "1"}
    done = subprocess.run([*COMMAND, "--port", str(broker.port), *args], env=env, capture_output=True, text=True, timeout=PATIENCE_S)
    text = re.sub(r"\x1b\[\d+m", "", done.stdout + done.stderr)
    same((done.returncode, text if done.returncode != code else None), (code, None))
    return text


def add(broker, queue):
    with broker.connect() as wire:
        return wire.call("PUSH", queue=queue, data={"n": 1})["id"]


def complete(broker, queue, job):
    with broker.connect() as wire:
        taken = wire.call("PULL", queue=queue, owner="w")
        assert wire.call("ACK", id=job, token=taken.get("token"), result={"sum": 42})["ok"]


def test_doctor(broker):
    """`doctor` finds nothing wrong, so that scripts can use it as a check"""
    contains(say(broker, "doctor"), "2.9.5")


def test_delay(broker):
    """`job delay` puts off a job that waits"""
    job = add(broker, "put-off")
    say(broker, "job", "delay", job, "60000")
    contains(say(broker, "job", "state", job), "delayed")


def test_result(broker):
    """`job result` says when there is none, and what it is when there is one"""
    job = add(broker, "results")
    contains(say(broker, "job", "result", job), "No result available")
    complete(broker, "results", job)
    contains(say(broker, "job", "result", job), "42")


def test_stats(broker):
    """`stats` counts the completed jobs that are kept"""
    complete(broker, "counted", add(broker, "counted"))
    told = json.loads(say(broker, "stats", "--json"))
    same((told.get("stats") or told)["completed"], 1)
