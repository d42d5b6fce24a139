"""The HTTP interface as others than this machine reach it: by TLS, by a proxy, and by the links that the broker prints."""
import http.client
import json
import re
import socket
import ssl
import subprocess

from kit.broker import Broker, program
from kit.certificates import authority
from kit.assertions import PATIENCE_S, contains, same, until
from kit.rest import Client

OVERVIEW, PAUSE = {"type": "overview"}, {"type": "pauseQueue", "queue": "q"}


def own_address():
    """An address by which this machine is a stranger to itself."""
    found = subprocess.run(["hostname", "-I"], capture_output=True, text=True, check=True).stdout.split()
    addresses = [address for address in found if ":" not in address]
    assert addresses, "this check needs a network interface with an IPv4 address other than loopback, but `hostname -I` lists none"
    return addresses[0]


def ask(place, method, path, body=None, token=None, ca=None, **headers):
    """Status and text of one request, by TLS if there is an authority to trust."""
    connection = http.client.HTTPSConnection(*place, timeout=PATIENCE_S, context=ca) if ca else http.client.HTTPConnection(*place, timeout=PATIENCE_S)
    try:
        headers = {**headers, **({"Authorization": f"Bearer {token}"} if token else {})}
        connection.request(method, path, None if body is None else json.dumps(body), {"Content-Type": "application/json", **headers})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()
    finally:
        connection.close()


def link(broker, words):
    """A link that was printed behind these words, and its token."""
    found = until(words, lambda: re.search(words + r" (https?://\S+#token=(\w+)\S*)", "".join(broker.output)))
    return found[1], found[2]


def terminal(*args, code=0):
    done = subprocess.run([program(), *args], capture_output=True, text=True, timeout=PATIENCE_S, check=False)
    same((done.returncode, done.stderr if done.returncode != code else None), (code, None))
    return done.stdout + done.stderr


def test_by_tls(tmp_path):
    """with tokens and TLS others come in, by TLS only; without a token they learn whether all is well, and nothing else"""
    address = own_address()
    ca, cert, key = authority(tmp_path, "here")
    env = {"HOST": "0.0.0.0", "AUTH_TOKENS": "clients-token", "TLS_CERT_FILE": cert, "TLS_KEY_FILE": key}
    with Broker(env=env) as broker:
        trusted = ssl.create_default_context(cafile=ca)
        trusted.check_hostname = False
        place = (address, Client(broker).place[1])
        for path, told in [("/live", "OK"), ("/health", '{"ok":true,"status":"healthy"}'), ("/ready", '{"ok":true,"ready":true}')]:
            same(ask(place, "GET", path, ca=trusted), (200, told))
            same(ask(place, "GET", path)[0], 400)
        contains(ask(place, "GET", "/queues", token="clients-token")[1], "https://")
        same([ask(place, "GET", "/queues", ca=trusted, token=token)[0] for token in (None, "wrong", "clients-token")], [401, 401, 200])
        same(ask(place, "POST", "/rpc", OVERVIEW, ca=trusted)[0], 401)
        # On this machine everything is as without.
        contains(ask(("127.0.0.1", place[1]), "GET", "/health")[1], "uptime")
        _, token = link(broker, "from elsewhere at")
        same(ask(place, "POST", "/rpc", OVERVIEW, ca=trusted, token=token)[0], 200)
        page = {"Origin": f"https://{address}:{place[1]}"}
        same(ask(place, "POST", "/session", {"token": token}, ca=trusted, **page)[0], 200)
        same(ask(place, "POST", "/session", {"token": token}, ca=trusted, Origin="https://evil.example")[0], 403)


def test_by_link(tmp_path):
    """`onceoverd keys LINK` shows a distant broker's keys; what a link allows decides whether they can be released"""
    _, cert, key = authority(tmp_path, "distant")
    env = {"AUTH_TOKENS": "clients-token", "TLS_CERT_FILE": cert, "TLS_KEY_FILE": key}
    with Broker(env=env, args=["--ui-host", "0.0.0.0"]) as broker:
        to_change, to_look = link(broker, "from elsewhere at")[0], link(broker, "only to look at")[0]
        deep = {"a": 1}
        for _ in range(505):
            deep = [deep]
        body = {"jobId": "owner", "deduplication": {"id": "k", "ttl": 600_000}, "data": deep}
        Client(broker, Authorization="Bearer clients-token").good("POST", "/queues/q/jobs", body)
        # Nobody has signed this certificate; the link names it.
        for address in (to_look, to_change):
            contains(terminal("keys", address), "owner")
        contains(terminal("jobs", to_look, "--queue", "q", "--id", "owner", "--json"), "[" * 505 + '{"a":1}')
        release = ("--queue", "q", "--yes", "k")
        contains(terminal("release", to_look, *release, code=1), "This link is read-only")
        contains(terminal("keys", to_look.replace(to_look[-8:], "00000000"), code=1), "certificate is not trusted")
        terminal("release", to_change, *release)
        assert "owner" not in terminal("keys", to_look)


def test_by_proxy():
    """behind a proxy any name leads here, and nobody gets in without a token, from this machine neither"""
    with Broker(env={"AUTH_TOKENS": "clients-token", "BEHIND_PROXY": "true"}) as broker:
        place, name = Client(broker).place, {"Host": "queue.example", "Origin": "https://queue.example"}
        same(ask(place, "GET", "/health", **name), (200, '{"ok":true,"status":"healthy"}'))
        same([ask(place, "GET", "/queues", token=token, **name)[0] for token in (None, "clients-token")], [401, 200])
        same(ask(place, "POST", "/rpc", OVERVIEW, token=broker.token, **name)[0], 200)
        same(ask(place, "POST", "/rpc", OVERVIEW, token=broker.token, **{**name, "Origin": "https://evil.example"})[0], 403)
        # Probes of some proxies speak HTTP/1.0.
        with socket.create_connection(place, PATIENCE_S) as probe:
            probe.sendall(b"GET /live HTTP/1.0\r\n\r\n")
            contains(probe.makefile().read(), "200 OK")


def test_only_looking():
    """the token for looking shows everything but secrets, and changes nothing at any door"""
    with Broker(env={"AUTH_TOKENS": "clients-token"}) as broker:
        place, (_, look) = Client(broker).place, link(broker, "only to look at")
        status, settings = ask(place, "POST", "/rpc", {"type": "settings"}, token=look)
        same((status, json.loads(settings)["authTokens"], json.loads(settings)["readOnly"]), (200, [], True))
        same(ask(place, "POST", "/rpc", PAUSE, token=look)[0], 403)
        same(ask(place, "GET", "/queues", token=look)[0], 200)
        # GetJob lacks its ID, which is not a permission error.
        for query in ("ListQueues", "ListAdds", "GetDeduplicationRule", "ListDeduplicationRules", "GetGroupsJobsCount", "IsGroupPaused", "GetJob"):
            same((query, ask(place, "POST", f"/commands/{query}", {"queue": "q"}, token=look)[0]), (query, 200))
        for change in ("Pause", "PauseGroup", "RemoveDeduplicationRule", "Cancel", "CompactMemory", "PULL"):
            same((change, ask(place, "POST", f"/commands/{change}", {"queue": "q"}, token=look)[0]), (change, 403))
        for path in ("/queues/q/jobs", "/commands/PUSH", "/commands/Nonsense"):
            same(ask(place, "POST", path, {"queue": "q"}, token=look)[0], 403)
        same(ask(place, "POST", "/commands/PUSH", {"queue": "q"}, token=broker.token)[0], 200)
