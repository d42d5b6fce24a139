"""TLS to Redis and to brokers: private CAs, self-signed certificates, other server names and client certificates."""
import contextlib
import json
import os
import shutil
import subprocess
import time
import urllib.error
from pathlib import Path

import pytest

from attach.servers import Redis, keys, onceoverd
from kit.assertions import contains, same, until
from kit.broker import Broker, closed_port
from kit.mcp import Mcp
from kit.ports import reserve_port

LOOPBACK = "subjectAltName=IP:127.0.0.1"
PROTOCOLS = ("TLSv1.2", "TLSv1.3")


class Certificates:
    """Creates `NAME.pem` and `NAME.key` as OpenSSL's usual commands do."""

    def __init__(self, folder):
        self.folder = Path(folder)
        for name in ("ca", "other-ca"):
            self.create(name)
        self.create("self-signed", LOOPBACK)
        self.create("server", LOOPBACK, issuer="ca")
        self.create("named", "subjectAltName=DNS:redis.internal", issuer="ca")
        self.create("expired", LOOPBACK, issuer="ca", days=0)
        self.create("plain", issuer="ca")
        self.create("stranger", issuer="other-ca")
        # A CA with the trusted one's name, but another key.
        self.create("fake-ca", subject="ca")
        self.create("forged", issuer="fake-ca", subject="plain")

    def __call__(self, name, suffix="pem"):
        return str(self.folder / f"{name}.{suffix}")

    def create(self, name, extension=None, issuer=None, days=2, subject=None):
        def openssl(*words):
            subprocess.run(["openssl", *map(str, words)], check=True, capture_output=True)

        key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", self(name, "key"), "-subj", f"/CN={subject or name}"]
        if not issuer:
            openssl("req", "-x509", *key, "-days", days, "-out", self(name), *(["-addext", extension] if extension else []))
            return
        openssl("req", *key, "-out", self(name, "csr"))
        Path(self(name, "ext")).write_text(extension or "")
        signer = ["-CA", self(issuer), "-CAkey", self(issuer, "key"), "-CAcreateserial", "-days", days]
        openssl("x509", "-req", "-in", self(name, "csr"), *signer, "-out", self(name), *(["-extfile", self(name, "ext")] if extension else []))


@pytest.fixture(scope="module")
def certs(tmp_path_factory):
    return Certificates(tmp_path_factory.mktemp("certificates"))


@contextlib.contextmanager
def redis_with(certs, name, **options):
    """Yields the TLS address of a Redis with this certificate and one key."""
    port = reserve_port()
    files = {"tls_cert_file": certs(name), "tls_key_file": certs(name, "key"), "tls_ca_cert_file": certs("ca")}
    with Redis(tls_port=port, **files, **{"tls_auth_clients": "no", **options}) as redis:
        redis("HSET", "bull:orders:meta", "version", "bullmq:5.81.6")
        redis("SET", "bull:orders:de:order-42", "1")
        yield f"rediss://127.0.0.1:{port}"


def connects(*words, **env):
    same([row["key"] for row in keys(*words, **env)], ["order-42"])


def failure(*words, code=1, **env):
    result = onceoverd("keys", *words, **env)
    same(result[:2], (code, ""))
    return result[2]


def test_private_ca(certs, tmp_path):
    """a private CA is trusted only if a flag, the address or SSL_CERT_FILE names it"""
    with redis_with(certs, "server") as address:
        contains(failure(address), "not signed by a trusted CA", "--cacert")
        contains(failure(address, "--cacert", certs("other-ca"), SSL_CERT_FILE=certs("ca")), "not signed by a trusted CA")
        contains(failure(address.replace("rediss", "redis")), "rediss://")
        connects(address.replace("rediss://", ""), "--cacert", certs("ca"))
        connects(f"{address}?cacert={certs('ca')}")
        connects(f"redis-cli --tls -u {address} --cacert {certs('ca')}")
        connects(address, SSL_CERT_FILE=certs("ca"))
        connects(address, "--insecure")
        windows = tmp_path / "windows.pem"
        windows.write_text(Path(certs("ca")).read_text().replace("\n", "\r\n"), encoding="utf-16")
        connects(address, "--cacert", windows)
        with Mcp("mcp", address, "--cacert", certs("ca")) as mcp:
            contains(mcp.call("list_keys")[1], "order-42")


def test_unusual_certificates(certs):
    """a self-signed certificate and a certificate for another name work, but none is accepted unverified"""
    ca = ["--cacert", certs("ca")]
    with redis_with(certs, "self-signed") as address:
        contains(failure(address, *ca), "not signed by a trusted CA", "self-signed")
        connects(address, "--cacert", certs("self-signed"))
        contains(failure(address, "--cacert", certs("self-signed"), "--sni", "shop"), "is for 127.0.0.1, not for shop")
    with redis_with(certs, "named") as address:
        contains(failure(address, *ca), "is for redis.internal, not for 127.0.0.1", "--sni")
        contains(failure(address, *ca, "--sni", "named"), "not for named")
        connects(address, *ca, "--sni", "redis.internal")
    with redis_with(certs, "forged") as address:
        contains(failure(address, *ca, "--sni", "plain"), "not signed by a trusted CA")
    # The certificate is valid until the end of the second in which it was created.
    until("the certificate has expired", lambda: time.time() > os.path.getmtime(certs("expired")) + 2)
    with redis_with(certs, "expired") as address:
        for trusted in ("ca", "expired"):
            contains(failure(address, "--cacert", certs(trusted)), "has expired")


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_certificate_without_extensions(certs, protocol):
    """a certificate without extensions works, but only for its common name"""
    with redis_with(certs, "plain", tls_protocols=protocol) as address:
        contains(failure(address, "--cacert", certs("ca")), "is for plain")
        connects(address, "--cacert", certs("ca"), "--sni", "plain")


def identity(certs, name, key=None):
    return ["--cacert", certs("ca"), "--cert", certs(name), "--key", certs(key or name, "key")]


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_client_certificates(certs, protocol):
    """a server that requires a client certificate gets one, and a missing or rejected one is named"""
    with redis_with(certs, "server", tls_auth_clients="yes", tls_protocols=protocol) as address:
        connects(address, *identity(certs, "plain"))
        contains(failure(address, "--cacert", certs("ca")), "asked for a client certificate", "--cert")
        contains(failure(address, *identity(certs, "stranger")), "after receiving the client certificate")


def test_unusable_files(certs):
    """an unusable certificate or key is named before a connection is made"""
    with closed_port() as port:
        address = f"rediss://127.0.0.1:{port}"
        contains(failure(address, *identity(certs, "plain", "stranger")), "does not belong to the certificate")
        contains(failure(address, "--cert", certs("plain")), "no PEM private key", "--key")
        contains(failure(address, "--tls-key", certs("plain", "key"), code=2), "--cert is required")
        assert "s3cret" not in failure("--port", str(port), "--cacert", f"rediss://:s3cret@127.0.0.1:{port}", code=2)
        contains(failure(address, "--cacert", certs("missing")), "Cannot use the CA certificate", "missing.pem")
        contains(failure(address, "--cacert", certs("ca", "key")), "BEGIN CERTIFICATE")


def test_brokers(certs):
    """the options apply to a broker's client port and link, and the local broker needs none"""
    with Broker(args=["--tls-cert", certs("named"), "--tls-key", certs("named", "key")], env={"AUTH_TOKENS": "t0ken"}) as broker:
        same(keys("--port", str(broker.port), AUTH_TOKENS="t0ken"), [])
        at, trust = f"t0ken@127.0.0.1:{broker.port}", ["--cacert", certs("ca"), "--sni", "redis.internal"]
        contains(failure(f"bunqueue://{at}"), "requires TLS", "bunqueues://")
        contains(failure(f"bunqueues://{at}"), "not signed by a trusted CA")
        same(keys(f"bunqueue://{at}", *trust), [])
        link = broker.url.split("#")[0]
        same(keys(link, AUTH_TOKENS=broker.token), [])
        contains(failure(link, *trust, code=2, AUTH_TOKENS=broker.token), "https://")


def test_web_ui_files(certs):
    """the web UI uses client certificates only from the certs folder, and does not reveal which other files exist"""
    with Broker() as broker, redis_with(certs, "server", tls_auth_clients="yes") as address:
        def refusal(request):
            try:
                return broker.rpc(request)["message"]
            except urllib.error.HTTPError as error:
                return json.load(error)["message"]

        def open_with(query):
            return {"type": "openPlace", "address": f"{address}?{query}"}

        folder = Path(broker.data) / "certs"
        folder.mkdir()
        (folder / "link.pem").symlink_to(certs("plain"))
        outside = [certs("plain"), certs("missing"), folder / "link.pem", folder / os.path.relpath(certs("plain"), folder)]
        [message] = {refusal(open_with(f"cert={path}&key={certs('plain', 'key')}")) for path in outside}
        contains(message, str(folder))
        same(len({refusal(open_with(f"cacert={path}")) for path in (certs("missing"), certs("ca", "key"), certs.folder)}), 1)
        move = {"setting": "moveOut", "address": f"bunqueues://127.0.0.1:{broker.port}?cert={certs('plain')}", "queue": None, "preview": True}
        same(refusal({"type": "changeSetting", "change": move}), message)
        cert, key = (shutil.copy(certs("plain", suffix), folder) for suffix in ("pem", "key"))
        contains(broker.rpc(open_with(f"cacert={certs('ca')}&cert={cert}&key={key}"))["title"], "127.0.0.1")
