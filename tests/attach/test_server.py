#!/usr/bin/env python3
"""Servers that refuse, are replicas, or go away: what is said then, and that nothing is touched without a right to it."""
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import threading

from servers import Program, Redis, keys, make, onceoverd, rows
from kit.broker import free_port
from kit.certificates import authority
from kit.checks import PATIENCE_S, Checks, contains, same, until

checks = Checks("server")
LOOK = "-@all +ping +info +time +scan +type +exists +get +pttl +hmget +hstrlen +hlen +hkeys +llen +lrange +lpos +zcard +zscore +zrange +zrevrange +sscan +xrange +xrevrange +multi +exec +eval_ro"
WORK = "+eval +del +set +persist +hset +hdel +incr +zadd +zrem +zrevrangebyscore +lpush +rpush +lrem +xadd"


def refusal(*words, code=1, **env):
    got, out, said = onceoverd(*words, **env)
    same((got, out), (code, ""))
    return said


def release(address, queue="at-waiting"):
    return onceoverd("release", address, "--queue", queue, "order-42", "--yes")


@checks
def passwords():
    """a missing and a wrong password are told apart, and no text repeats one"""
    with Redis(requirepass="s3cret/word") as redis:
        at = f"127.0.0.1:{redis.port}"
        contains(refusal("keys", at), "requires a password")
        said = refusal("keys", f"redis://:wr0ng@{at}")
        contains(said, "wrong username or password")
        assert "wr0ng" not in said
        contains(refusal("keys", f"redis://:wr0ng@{at}/word", code=2), "database must be a number")
        for words, env in (((f"redis://:s3cret%2Fword@{at}",), {}), ((at,), {"REDISCLI_AUTH": "s3cret/word"})):
            code, _, said = onceoverd("keys", *words, **env)
            same(code, 0)
            contains(said, "No BullMQ queues were found in database 0")
            assert "s3cret" not in said


@checks
def tls():
    """over TLS the certificate has to be vouched for; each side without it is named"""
    with tempfile.TemporaryDirectory() as folder:
        ca, certificate, key = authority(folder, "redis")
        secure = free_port()
        files = {"tls_cert_file": certificate, "tls_key_file": key, "tls_ca_cert_file": ca, "tls_auth_clients": "no"}
        with Redis(tls_port=secure, **files) as redis:
            make(redis, "waiting")
            same(keys(f"rediss://localhost:{secure}", SSL_CERT_FILE=ca)[0]["owner"], "1")
            contains(refusal("keys", f"rediss://localhost:{secure}"), "not signed by a trusted CA", "SSL_CERT_FILE")
            contains(refusal("keys", f"redis://localhost:{secure}"), "rediss://")
            contains(refusal("keys", f"rediss://localhost:{redis.port}"), "use redis://")


@checks
def rights():
    """a user with the permissions in docs/bullmq.md sees all, may not change anything, and hears so"""
    with Redis() as redis:
        make(redis, "waiting", "stray-owner-lost", "other-prefix")
        redis("ACL", "SETUSER", "looker", "on", ">a", "resetkeys", "%R~bull:*", "resetchannels", *LOOK.split())
        redis("ACL", "SETUSER", "scripts", "on", ">a", "resetkeys", "~bull:*", "resetchannels", *LOOK.split(), "+eval", "+del")
        redis("ACL", "SETUSER", "watcher", "on", ">a", "resetkeys", "~bull:*", "resetchannels", *LOOK.split(), "+watch", "+del")
        redis("ACL", "SETUSER", "blind", "on", ">a", "allkeys", "resetchannels", "-@all", "+info", "+get")
        address = "redis://{}:a@127.0.0.1:%d" % redis.port
        same({row["queue"] for row in keys(address.format("looker"))}, {"at-waiting", "at-stray-owner-lost"})
        code, _, said = release(address.format("looker"))
        same(code, 1)
        contains(said, "This Redis user is read-only")
        same(redis("GET", "bull:at-waiting:de:order-42"), "1")
        same(release(address.format("scripts"))[0], 0)
        same(release(address.format("watcher"), "at-stray-owner-lost")[0], 0)
        same(keys(address.format("looker")), [])
        same(len(rows("jobs", address.format("looker"), "--queue", "at-waiting")), 1)
        same(onceoverd("replay", address.format("looker"), "--queue", "at-waiting", "1", "--yes")[0], 1)
        redis("ACL", "SETUSER", "worker", "on", ">a", "resetkeys", "~bull:*", "resetchannels", *LOOK.split(), *WORK.split())
        same(onceoverd("replay", address.format("worker"), "--queue", "at-waiting", "1", "--yes")[0], 0)
        same(onceoverd("remove", address.format("worker"), "--queue", "at-waiting", "1", "--yes")[0], 0)
        contains(refusal("keys", address.format("blind")), "does not have permission to list keys")


@checks
def replica():
    """a replica shows its keys, and a release there says where to go"""
    with Redis() as primary:
        make(primary, "waiting")
        with Redis(replicaof=f"127.0.0.1 {primary.port}") as copy:
            until("the replica has the key", lambda: copy("EXISTS", "bull:at-waiting:de:order-42"))
            same([row["owner"] for row in keys(copy.url)], ["1"])
            code, _, said = release(copy.url)
            same(code, 1)
            contains(said, "is a read-only replica", "its primary")


@checks
def cluster():
    """of a cluster any server does: its queues are found wherever they are, and a key is released there"""
    with Redis(cluster_enabled="yes", cluster_port=free_port()) as one, Redis(cluster_enabled="yes", cluster_port=free_port()) as other:
        one("CLUSTER", "ADDSLOTSRANGE", 0, 8191)
        other("CLUSTER", "ADDSLOTSRANGE", 8192, 16383)
        other("CLUSTER", "SET-CONFIG-EPOCH", 2)
        one("CLUSTER", "MEET", "127.0.0.1", other.port, other.options["cluster_port"])
        for server in (one, other):
            until("the cluster stands", lambda: "cluster_state:ok" in server("CLUSTER", "INFO"))
        halves = {}
        for number in range(100):
            prefix = f"{{shop-{number}}}"
            halves.setdefault(one("CLUSTER", "KEYSLOT", prefix) < 8192, prefix)
        for server, prefix in ((one, halves[True]), (other, halves[False])):
            bullmq = Program(server)
            bullmq.ask("add", "bullmq5", prefix, "orders", key="order-42")
            bullmq.end()
        for server in (one, other):
            same({row["prefix"] for row in keys(server.url)}, set(halves.values()))
            same([row["job"] for row in rows("adds", server.url)], ["1", "1"])
        for prefix in halves.values():
            same(onceoverd("release", one.url, "--queue", f"{prefix}:orders", "order-42", "--yes")[0], 0)
        same(keys(one.url), [])


class Sentinel:
    """Watches servers by name, without a password of its own."""

    def __init__(self, **watched):
        self.port, self.folder = free_port(), tempfile.mkdtemp(prefix="onceover-sentinel-")
        file = os.path.join(self.folder, "sentinel.conf")
        with open(file, "w", encoding="utf-8") as config:
            config.write(f"port {self.port}\nbind 127.0.0.1\ndir {self.folder}\n")
            for name, redis in watched.items():
                config.write(f"sentinel monitor {name} 127.0.0.1 {redis.port} 1\n")
                config.write(f"sentinel auth-pass {name} {redis.options['requirepass']}\n")
        self.process = subprocess.Popen(["redis-server", file, "--sentinel"], stdout=subprocess.DEVNULL)
        until("Sentinel listens", self._listens)

    def _listens(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.wait(PATIENCE_S)
        shutil.rmtree(self.folder, ignore_errors=True)


@checks
def sentinel():
    """a Sentinel leads to the server that it watches, and asks which one if there are several"""
    with Redis(requirepass="a") as orders, Redis(requirepass="a") as mails:
        orders("HSET", "bull:orders:meta", "version", "bullmq:5.81.6")
        orders("SET", "bull:orders:de:order-42", "1")
        with Sentinel(orders=orders) as watcher:
            same([row["key"] for row in keys(f"redis://:a@127.0.0.1:{watcher.port}")], ["order-42"])
        with Sentinel(orders=orders, mails=mails) as watcher:
            at = f"redis://:a@127.0.0.1:{watcher.port}"
            contains(refusal("keys", at), "monitors", "orders", "mails", "#")
            same([row["key"] for row in keys(f"{at}#orders")], ["order-42"])


@checks
def evictions():
    """a server that throws keys away is told of, because BullMQ's keys get stuck by it"""
    with Redis(maxmemory="100mb", maxmemory_policy="allkeys-lru") as redis:
        make(redis, "waiting")
        contains(onceoverd("keys", redis.url)[2], "allkeys-lru", "noeviction")


@checks
def nobody():
    """a port without a server, one with something else, a Redis without queues, and an address that is none"""
    with Redis() as redis:
        redis("SELECT", 3)
        redis("SET", "x", 1)
        code, out, said = onceoverd("keys", redis.url)
        same((code, out), (0, ""))
        contains(said, "No BullMQ queues were found in database 0", "Database 3 contains Redis keys")
        redis.stop()
        contains(refusal("keys", redis.url), f"Cannot connect to 127.0.0.1:{redis.port}: connection refused")
    contains(refusal("keys", "http://localhost", code=2), "redis://")
    with socket.create_server(("127.0.0.1", 0)) as other:
        def answer():
            connection, _ = other.accept()
            with connection:
                connection.recv(1000)
                connection.sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n")

        threading.Thread(target=answer, daemon=True).start()
        contains(refusal("keys", "127.0.0.1:%d" % other.getsockname()[1]), "is not a Redis server")


@checks
def gentle():
    """only commands that take no longer however much there is, and few names at a time"""
    with Redis(slowlog_log_slower_than=0, slowlog_max_len=100_000) as redis:
        make(redis)
        redis("SLOWLOG", "RESET")
        same(len(keys(redis.url)), 20)
        seen = [entry[3] for entry in redis("SLOWLOG", "GET", -1)]
        names = {words[0].lower() for words in seen} - {"slowlog"}
        same(names - {word[1:] for word in LOOK.split()}, {"dbsize"})
        scans = [words for words in seen if words[0] == "SCAN"]
        assert scans and all(int(words[words.index("COUNT") + 1]) <= 250 for words in scans), scans
        assert json.dumps(seen).count("LRANGE") < 40, "a list is read for each key"


if __name__ == "__main__":
    sys.exit(checks.run())
