"""The Compose example works with each service in a network namespace. These tests need root or unprivileged user namespaces."""
import json
import os
import re
import subprocess
import sys
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from kit.assertions import PATIENCE_S, contains, same
from kit.broker import ROOT, program
from redis_server.node import NODE_OPTIONS

EXAMPLE = Path(ROOT, "examples/compose")
BROKER, APP, TOKEN = "192.0.2.1", "192.0.2.2", "secret"
IS_ROOT = os.geteuid() == 0
PATH = f"{os.environ['PATH']}:/usr/sbin:/sbin"
PING = "import socket, sys; s = socket.create_connection((sys.argv[1], 6379)); s.send(b'PING\\r\\n'); print(s.recv(99))"


class Host:
    """A network namespace that lasts until `stack` is closed."""

    def __init__(self, stack, *unshare):
        command = [*unshare, "sh", "-c", "echo ready && read -r _"]
        holder = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        assert holder.stdout.readline() == "ready\n", "Cannot create a network namespace. Run as root, or enable user namespaces."
        self.pid = holder.pid
        self.enter = ["nsenter", f"--target={holder.pid}", "--net", *([] if IS_ROOT else ["--user", "--preserve-credentials"])]

    def run(self, *command, check=True, **env):
        done = subprocess.run([*self.enter, *command], env={"PATH": PATH, **env}, capture_output=True, text=True, timeout=PATIENCE_S)
        assert done.returncode == 0 or not check, done.stderr
        return done.stdout + done.stderr


@pytest.fixture
def hosts():
    with ExitStack() as stack:
        queues = Host(stack, "unshare", "-n" if IS_ROOT else "-rn")
        app = Host(stack, *queues.enter, "unshare", "-n")
        queues.run("sh", "-c", f"ip link add eth0 type veth peer name eth0 netns {app.pid}")
        for host, address in ((queues, BROKER), (app, APP)):
            host.run("sh", "-c", f"ip address add {address}/24 dev eth0 && ip link set eth0 up && ip link set lo up")
        yield queues, app


def environment(service):
    # `make test` collects this file without installing PyYAML.
    import yaml

    variables = yaml.safe_load((EXAMPLE / "compose.yaml").read_text())["services"][service]["environment"]
    return {name: re.sub(r"\$\{QUEUE_TOKEN.*\}", TOKEN, value).replace("queues", BROKER) for name, value in variables.items()}


@contextmanager
def serving(host, folder, variables):
    """Yields the token of the web UI."""
    env = {"PATH": PATH, "HOME": str(folder), **variables}
    with subprocess.Popen([*host.enter, program()], env=env, stdout=subprocess.PIPE, text=True) as broker:
        try:
            yield next(line for line in broker.stdout if line.startswith("window at http://127.0.0.1:6790/")).strip().split("=")[1]
        finally:
            broker.kill()


def rpc(host, address, token, request, *flags):
    headers = ["Host: 127.0.0.1:6790", "Content-Type: application/json", f"Authorization: Bearer {token}"]
    return host.run("curl", "-si", f"http://{address}:6790/rpc", "-d", json.dumps(request), *(f"-H{line}" for line in headers), *flags)


def test_the_application_and_the_web_ui_need_their_tokens(hosts, tmp_path):
    queues, app = hosts
    # The image sets HOST.
    variables = {"HOST": "0.0.0.0", **environment("queues")}
    with serving(queues, tmp_path, variables) as token:
        queues.run(program(), "health", **variables)
        contains(app.run(sys.executable, "-c", PING, BROKER), "NOAUTH")
        source = (EXAMPLE / "app.cjs").read_text().replace("'bullmq'", "'bullmq6'")
        output = app.run("node", "-e", source, NODE_PATH=NODE_OPTIONS["env"]["NODE_PATH"], **environment("app"))
        same(output, "Add 1 returned job 1\nAdd 2 returned job 1\n")
        contains(rpc(app, BROKER, token, {"type": "overview"}), "200 OK", '"logged":2')
        contains(rpc(app, BROKER, "wrong", {"type": "overview"}), "401 Unauthorized")
        contains(rpc(app, BROKER, token, {"type": "overview"}, "-HOrigin: http://other.example"), "403 Forbidden")


def test_other_variables_do_not_open_the_port(hosts, tmp_path):
    queues, app = hosts
    with serving(queues, tmp_path, {"HOST": "0.0.0.0", "REDIS_HOST": "0.0.0.0", "AUTH_TOKENS": TOKEN, "ONCEOVER_REDIS_PORT": "6379"}):
        contains(queues.run(sys.executable, "-c", PING, "127.0.0.1"), "NOAUTH")
        contains(app.run(sys.executable, "-c", PING, BROKER, check=False), "ConnectionRefusedError")


@pytest.mark.parametrize("address", [BROKER, "::"])
def test_an_open_port_always_needs_a_token(hosts, tmp_path, address):
    queues, app = hosts
    contains(queues.run(program(), "--ephemeral", "--redis-host", address, check=False), f"--redis-host {address}", "Set AUTH_TOKENS")
    with serving(queues, tmp_path, {"AUTH_TOKENS": TOKEN, "ONCEOVER_REDIS_HOST": address}) as token:
        for tokens, message in ((["other-secret"], "now need the token"), ([], "Cannot remove the last token")):
            contains(rpc(queues, "127.0.0.1", token, {"type": "changeSetting", "change": {"setting": "tokens", "tokens": tokens}}), message)
            contains(app.run(sys.executable, "-c", PING, BROKER), "NOAUTH")
            contains(queues.run(sys.executable, "-c", PING, "127.0.0.1"), "NOAUTH")
