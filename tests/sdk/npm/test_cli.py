"""bunqueue's own command line works with this broker: what people type and what their scripts read."""
import json
import os
import random
import re
import socket
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
from kit.broker import Broker
from kit.assertions import PATIENCE_S, contains, same

MODULES = os.path.join(HERE, "node_modules")
COMMAND = [os.path.join(MODULES, ".bin", "bun"), os.path.join(MODULES, "bunqueue", "dist", "cli", "index.js")]


def two_ports():
    """A free port whose next one is free, too: `doctor` looks for HTTP behind the port for clients. Below those that systems give out."""
    while True:
        port = random.randrange(20_000, 32_000)
        with socket.socket() as first, socket.socket() as second:
            try:
                first.bind(("127.0.0.1", port))
                second.bind(("127.0.0.1", port + 1))
                return port, port + 1
            except OSError:
                continue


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
    with broker.connect() as wire:
        taken = wire.call("PULL", queue="results", owner="w")
        assert wire.call("ACK", id=job, token=taken.get("token"), result={"sum": 42})["ok"]
    contains(say(broker, "job", "result", job), "42")


def test_stats(broker):
    """`stats` counts the completed jobs that are kept"""
    told = json.loads(say(broker, "stats", "--json"))
    same((told.get("stats") or told)["completed"], 1)


if __name__ == "__main__":
    port, ui_port = two_ports()
    with Broker(port=port, ui_port=ui_port) as the_broker:
        sys.exit(checks.run(the_broker))
