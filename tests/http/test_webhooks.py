"""Webhooks against receivers of every kind: right, dead, slow, failing at first, not HTTP, over TLS; and over a restart."""
import contextlib
import hashlib
import hmac
import ipaddress
import json
import socket
import ssl

import pytest

from kit.broker import Broker, closed_port
from kit.assertions import contains, same, until
from kit.certificates import authority
from kit.webhook_receiver import Receiver

# Retries soon, so that the test need not wait for seconds.
ENV = {"WEBHOOK_RETRY_DELAY_MS": "50"}

ALL = ["job.pushed", "job.started", "job.completed", "job.failed", "job.progress"]


@pytest.fixture
def broker_options():
    return {"env": ENV}


@pytest.fixture
def start_receiver():
    """Returns a function that starts a `Receiver`, which is closed after the test."""
    with contextlib.ExitStack() as stack:
        yield lambda **options: stack.enter_context(Receiver(**options))


def hooked(wire, url, events=ALL, **more):
    answer = wire.call("AddWebhook", url=url, events=list(events), **more)
    assert answer["ok"], answer
    return answer["data"]["webhookId"]


def figures(wire, hook):
    return next(one for one in wire.call("ListWebhooks")["data"]["webhooks"] if one["id"] == hook)


def job(wire, queue, end="ACK", **more):
    """One job from its add to its end."""
    added = wire.call("PUSH", queue=queue, name="n", data={"in": 1}, maxAttempts=1)["id"]
    assert wire.call("PULL", queue=queue)["job"]["id"] == added
    wire.call("Progress", id=added, progress=40)
    assert wire.call(end, id=added, **more)["ok"]
    return added


def test_each_event(broker, start_receiver):
    """each event is sent with its body, its headers and a signature that other code finds right"""
    receiver = start_receiver()
    with broker.connect() as wire:
        hook = hooked(wire, receiver.url(), queue="each", secret="hidden in plain sight")
        done = job(wire, "each", result={"out": [1]})
        failed = job(wire, "each", "FAIL", error="no luck")
        job(wire, "elsewhere")
        until("all calls are counted", lambda: figures(wire, hook)["successCount"] == 8)
        seen = figures(wire, hook)
        same((seen["failureCount"], seen["enabled"], seen["queue"]), (0, True, "each"))
        assert seen["lastTriggered"] >= seen["createdAt"]
        assert "secret" not in seen and "hidden" not in json.dumps(wire.call("ListWebhooks"))
    of = {(body["event"], body["jobId"]): body for body in receiver.bodies()}
    same(len(of), 8)
    for name in ALL[:2] + ["job.progress"]:
        assert (name, done) in of and (name, failed) in of, name
    same(of["job.completed", done]["data"], {"out": [1]})
    same((of["job.failed", failed]["data"], of["job.failed", failed]["error"]), ({"in": 1}, "no luck"))
    same(of["job.progress", done]["progress"], 40)
    assert "data" not in of["job.pushed", done]
    for path, headers, body in receiver.calls:
        same((path, headers["Content-Type"], headers["Host"]), ("/hook?a=1", "application/json", f"127.0.0.1:{receiver.server.server_port}"))
        same(headers["X-Webhook-Signature"], hmac.new(b"hidden in plain sight", body, hashlib.sha256).hexdigest())
        same((headers["X-Webhook-Event"], int(headers["X-Webhook-Timestamp"])), (json.loads(body)["event"], json.loads(body)["timestamp"]))
    assert not any("hidden" in line for line in broker.output), "the secret is in the log"


def test_retries(broker, start_receiver):
    """a receiver that fails at first gets the same call again; one that goes on failing is given up after three tries, one that is gone at once"""
    shaky, broken, gone = start_receiver(statuses=[500, 503]), start_receiver(statuses=[404] * 99), start_receiver(statuses=[410] * 99)
    with broker.connect() as wire:
        good, bad, left = (hooked(wire, receiver.url(), ["job.pushed"], queue="shaky") for receiver in (shaky, broken, gone))
        wire.call("PUSH", queue="shaky", name="n", data=1)
        until("all have ended", lambda: figures(wire, good)["successCount"] and all(figures(wire, hook)["failureCount"] for hook in (bad, left)))
        same((figures(wire, good)["failureCount"], figures(wire, bad)["successCount"]), (0, 0))
    same((len(shaky.calls), len(broken.calls), len(gone.calls)), (3, 3, 1))
    same(len({(headers["X-Webhook-Id"], body) for _, headers, body in shaky.calls}), 1)
    same(len({receiver.calls[0][1]["X-Webhook-Id"] for receiver in (shaky, broken, gone)}), 3)


def test_bad_receivers(broker, start_receiver):
    """a dead, a silent and a slow receiver hold up neither the broker nor other receivers"""
    fast, slow = start_receiver(), start_receiver(pause=3.0)
    with broker.connect() as wire, closed_port() as port, socket.create_server(("127.0.0.1", 0)) as deaf:
        one = ["job.pushed"]
        dead = hooked(wire, f"http://127.0.0.1:{port}/", one, queue="bad")
        hooked(wire, f"http://127.0.0.1:{deaf.getsockname()[1]}/", one, queue="bad")
        hooked(wire, slow.url(), one, queue="bad")
        good = hooked(wire, fast.url(), one, queue="bad")
        wire.many([{"cmd": "PUSH", "queue": "bad", "name": "n", "data": number} for number in range(200)])
        assert len(slow.calls) < 100, f"the adds waited for {len(slow.calls)} calls of the slow one"
        until("the fast one has all", lambda: figures(wire, good)["successCount"] == 200)
        assert len(slow.calls) < 100, f"the fast one waited for {len(slow.calls)} calls of the slow one"
        until("the dead one is given up", lambda: figures(wire, dead)["failureCount"] == 200)
        assert slow.most <= 4, f"{slow.most} calls of one webhook at once"
        # Beyond the bound of 1,000 calls that wait, they are given up at once, and that is counted.
        many = [{"name": "n", "data": 0} for _ in range(1000)]
        wire.call("PUSHB", queue="bad", jobs=many)
        wire.call("PUSHB", queue="bad", jobs=many)
        listed = wire.call("ListWebhooks")["data"]["webhooks"]
        slow_hook = next(hook["id"] for hook in listed if hook["url"] == slow.url())
        until("the slow one loses some", lambda: figures(wire, slow_hook)["failureCount"] >= 900)
        for hook in listed:
            wire.call("RemoveWebhook", webhookId=hook["id"])


def test_switching(broker, start_receiver):
    """one that is switched off or removed is not called"""
    receiver = start_receiver()
    with broker.connect() as wire:
        hook = hooked(wire, receiver.url(), ["job.pushed"], queue="switch")
        push = lambda: wire.call("PUSH", queue="switch", name="n", data=1)["id"]  # noqa: E731
        first = push()
        until("the first", lambda: len(receiver.calls) == 1)
        same(wire.call("SetWebhookEnabled", id=hook, enabled=False)["ok"], True)
        push()
        same(wire.call("SetWebhookEnabled", id=hook, enabled=True)["ok"], True)
        third = push()
        until("the third", lambda: len(receiver.calls) >= 2)
        same(wire.call("RemoveWebhook", webhookId=hook)["data"], {"removed": True})
        push()
        same(wire.call("RemoveWebhook", webhookId=hook)["error"], "Webhook not found")
        # A call for the earlier add would have started before this one.
        marker = hooked(wire, receiver.url(), ["job.pushed"], queue="switch")
        last = push()
        until("the last", lambda: figures(wire, marker)["successCount"])
        same([body["jobId"] for body in receiver.bodies()], [first, third, last])


def test_restart(start_receiver):
    """webhooks, their secrets and their counters survive a kill"""
    receiver = start_receiver()
    with Broker(env=ENV) as broker:
        with broker.connect() as wire:
            hook = hooked(wire, receiver.url(), ["job.pushed"], secret="kept")
            off = hooked(wire, receiver.url("/off"), ["job.pushed"])
            wire.call("SetWebhookEnabled", id=off, enabled=False)
            wire.call("PUSH", queue="q", name="n", data=1)
            until("the call is counted", lambda: figures(wire, hook)["successCount"] == 1)
            before = wire.call("ListWebhooks")["data"]
        broker.kill()
        broker.start()
        with broker.connect() as wire:
            same(wire.call("ListWebhooks")["data"], before)
            wire.call("PUSH", queue="q", name="n", data=2)
            until("the call after it", lambda: len(receiver.calls) == 2)
            _, headers, body = receiver.calls[1]
            same(headers["X-Webhook-Signature"], hmac.new(b"kept", body, hashlib.sha256).hexdigest())


def test_strict(start_receiver):
    """a strict broker refuses addresses of this machine, and does not call a name that leads there"""
    # The machine's own name leads to itself, in whatever way it is known here.
    name = socket.gethostname()
    try:
        address = socket.gethostbyname(name)
    except OSError:
        address = "127.0.0.1"
    receiver = start_receiver(address=address)
    with Broker(env={**ENV, "WEBHOOK_STRICT": "true"}) as broker, broker.connect() as wire:
        # All other addresses are told apart by `crates/wire/src/decode_webhook_tests.rs`, without anything being called.
        for host in ("localhost", "127.0.0.1", "2130706433"):
            same(wire.call("AddWebhook", url=receiver.url(host=host), events=["job.pushed"])["error"], "Webhook URL cannot point to localhost")
        if ipaddress.ip_address(address).is_private:
            hook = hooked(wire, receiver.url(host=name), ["job.pushed"])
            wire.call("PUSH", queue="q", name="n", data=1)
            until("it is given up", lambda: figures(wire, hook)["failureCount"] == 1)
        same(receiver.calls, [])


@pytest.mark.parametrize(("trusted", "wanted"), [(True, "successCount"), (False, "failureCount")], ids=["trusted", "untrusted"])
def test_over_tls(start_receiver, tmp_path, trusted, wanted):
    """a receiver with a certificate that the system trusts is called over TLS, one without trust is not"""
    ca, certificate, key = authority(tmp_path, "receiver")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    receiver = start_receiver(tls=context)
    env = {**ENV, **({"SSL_CERT_FILE": ca} if trusted else {})}
    with Broker(env=env) as broker, broker.connect() as wire:
        hook = hooked(wire, receiver.url(host="localhost"), ["job.pushed"])
        wire.call("PUSH", queue="q", name="n", data=1)
        until(wanted, lambda: figures(wire, hook)[wanted] == 1)
    same(len(receiver.calls), 1 if trusted else 0)


def test_bad_input(broker):
    """bad fields are refused by name, and a secret in a refused frame is shown nowhere"""
    with broker.connect() as wire:
        refused = wire.call("AddWebhook", url="nowhere", events=["job.pushed"], secret="never shown anywhere")
        same(refused["error"], "Invalid URL format")
        contains(wire.call("AddWebhook", url="http://h/", events=["job.done"])["error"], "Invalid webhook event(s): job.done. Valid: job.pushed")
    shown = json.dumps(broker.rpc({"type": "overview"})) + json.dumps(broker.rpc({"type": "clients"}))
    assert "never shown" not in shown and "6e65766572" not in shown
