"""The official clients over TLS and with a token: what is promised to them, and what is refused to others."""
from types import SimpleNamespace

import pytest

from kit.broker import Broker
from kit.certificates import authority
from kit.assertions import same, until
from kit.peers import PROGRAMS, PeerWorker, add, adder
from kit.wire import Gone

TOKENS = ["first-token", "second-token"]
QUEUE = "secure"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """The certificates, and the broker's environment."""
    folder = tmp_path_factory.mktemp("certificates")
    ours, certificate, key = authority(folder, "ours")
    other, *_ = authority(folder, "other")
    return SimpleNamespace(authority=ours, other=other, env={"TLS_CERT_FILE": certificate, "TLS_KEY_FILE": key, "AUTH_TOKENS": ",".join(TOKENS)})


@pytest.fixture
def broker_options(site):
    return {"args": ["--no-ui"], "env": site.env}


def completed_by_queue(broker):
    """Stops the broker, and reads its data without TLS."""
    broker.stop()
    with Broker(data=broker.data, args=["--no-ui"]) as opened, opened.connect() as wire:
        return {queue: wire.call("GetJobCounts", queue=queue)["counts"]["completed"] for queue in wire.call("ListQueues")["queues"]}


@pytest.mark.usefixtures("rust_client")
@pytest.mark.parametrize("language", PROGRAMS)
def test_works(site, broker, tmp_path, language):
    """a client adds, works and reads results over TLS with a token"""
    env = {"PEER_CA": site.authority, "PEER_TOKEN": TOKENS[list(PROGRAMS).index(language) % len(TOKENS)]}
    with PeerWorker(language, broker.port, QUEUE, tmp_path, f"{language}-secure", env):
        answers = add(language, broker.port, QUEUE, [{"name": "x", "data": {"echo": n}} for n in range(20)], env)
    same([answer["result"]["echo"] for answer in answers], list(range(20)))
    same(completed_by_queue(broker), {QUEUE: 20})


@pytest.mark.usefixtures("rust_client")
@pytest.mark.parametrize("language", PROGRAMS)
def test_refused(site, broker, language):
    """a wrong token, none, and a certificate of someone else are refused, and nothing that was refused is in a queue"""
    env = {"PEER_CA": site.authority, "PEER_TOKEN": TOKENS[0]}
    wrong = {"a wrong token": {**env, "PEER_TOKEN": "guessed"}, "no token": {"PEER_CA": site.authority},
             "an authority that did not sign": {**env, "PEER_CA": site.other}}
    for what, other in wrong.items():
        assert adder(language, broker.port, QUEUE, [{"name": "x", "data": {}}], other).returncode != 0, f"was let in with {what}"
    same(completed_by_queue(broker), {})


def test_plain(broker):
    """a client that does not speak TLS is closed for that, not for being silent"""
    with broker.connect() as wire:
        try:
            answer = wire.call("Ping")
        except Gone:
            answer = None
    same(answer, None)
    until("the reason is logged", lambda: any("requires TLS, but the client does not use it" in line for line in broker.output))


def test_window_run(site):
    """a run of many adds from the composer works on a broker that requires TLS and a token"""
    add = {"queue": "secure-run", "dedupId": "once", "ttlMs": 60_000}
    with Broker(env=site.env) as broker:
        started = broker.rpc({"type": "startRun", "add": add, "times": 40, "gapMs": 0, "connections": 8})
        assert started["ok"], started["message"]
        run = until("the run has ended", lambda: next((run for run in [broker.rpc({"type": "run"})["run"]] if not run["going"]), None))
    same((run["created"], run["returned"], run["rejected"], run["error"]), (1, 39, 0, None))
