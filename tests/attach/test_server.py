"""Servers that refuse, are replicas, or go away: what is said then, and that nothing is touched without a right to it."""
import contextlib
import json
import socket
import threading

from attach.servers import Redis, documented_rules, keys, make, onceoverd, rows
from kit.assertions import contains, same
from kit.broker import closed_port

READ = documented_rules("read")


def refusal(*words, code=1, **env):
    got, out, said = onceoverd(*words, **env)
    same((got, out), (code, ""))
    return said


def release(address, queue="at-waiting"):
    return onceoverd("release", address, "--queue", queue, "order-42", "--yes")


def test_passwords():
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


def test_user_without_password():
    """a user name without a password never falls back to the default user"""
    with Redis() as redis:
        make(redis, "waiting")
        redis("ACL", "SETUSER", "reader", *READ, ">a")
        redis("ACL", "SETUSER", "open", *READ, "nopass")
        address = f"redis://{{}}@127.0.0.1:{redis.port}"
        for user in ("reader", "nobody"):
            contains(refusal("keys", address.format(user)), "requires a password for this user")
        for user in ("open", "default"):
            same([row["key"] for row in keys(address.format(user))], ["order-42"])
        contains(release(address.format("open"))[2], "This Redis user is read-only")
        same(redis("GET", "bull:at-waiting:de:order-42"), "1")


def test_rights():
    """a user with the permissions in docs/bullmq.md sees all, may not change anything, and hears so"""
    with Redis() as redis:
        make(redis, "waiting", "stray-owner-lost", "other-prefix")
        redis("ACL", "SETUSER", "looker", *READ, ">a")
        redis("ACL", "SETUSER", "scripts", *documented_rules("release"), ">a")
        redis("ACL", "SETUSER", "watcher", *READ, ">a", "~bull:*", "+watch", "+del")
        redis("ACL", "SETUSER", "blind", "on", ">a", "allkeys", "resetchannels", "-@all", "+info", "+get")
        address = "redis://{}:a@127.0.0.1:%d" % redis.port
        same({row["queue"] for row in keys(address.format("looker"))}, {"at-waiting", "at-stray-owner-lost"})
        same(keys(address.format("looker") + "/3"), [])
        code, _, said = release(address.format("looker"))
        same(code, 1)
        contains(said, "This Redis user is read-only")
        same(redis("GET", "bull:at-waiting:de:order-42"), "1")
        same(release(address.format("scripts"))[0], 0)
        same(release(address.format("watcher"), "at-stray-owner-lost")[0], 0)
        same(keys(address.format("looker")), [])
        same(len(rows("jobs", address.format("looker"), "--queue", "at-waiting")), 1)
        same(onceoverd("replay", address.format("looker"), "--queue", "at-waiting", "1", "--yes")[0], 1)
        redis("ACL", "SETUSER", "worker", *documented_rules("change"), ">a")
        same(onceoverd("replay", address.format("worker"), "--queue", "at-waiting", "1", "--yes")[0], 0)
        same(onceoverd("remove", address.format("worker"), "--queue", "at-waiting", "1", "--yes")[0], 0)
        contains(refusal("keys", address.format("blind")), "does not have permission to list keys")


def test_replica():
    """a replica shows its keys, and a release there says where to go"""
    with Redis(repl_diskless_sync_delay=0) as primary:
        make(primary, "waiting")
        with Redis(replicaof=f"127.0.0.1 {primary.port}") as copy:
            copy.wait_for_sync()
            same([row["owner"] for row in keys(copy.url)], ["1"])
            code, _, said = release(copy.url)
            same(code, 1)
            contains(said, "is a read-only replica", "its primary")


def test_evictions():
    """a server that throws keys away is told of, because BullMQ's keys get stuck by it"""
    with Redis(maxmemory="100mb", maxmemory_policy="allkeys-lru") as redis:
        make(redis, "waiting")
        contains(onceoverd("keys", redis.url)[2], "allkeys-lru", "noeviction")


def test_nobody():
    """a port without a server, one with something else, a Redis without queues, and an address that is none"""
    with Redis() as redis:
        redis("SELECT", 3)
        redis("SET", "x", 1)
        code, out, said = onceoverd("keys", redis.url)
        same((code, out), (0, ""))
        contains(said, "No BullMQ queues were found in database 0", "Database 3 contains Redis keys")
        redis.stop()
        contains(refusal("keys", redis.url), f"Cannot connect to 127.0.0.1:{redis.port}: connection refused")
    with closed_port() as port:
        contains(refusal("keys", f"http://127.0.0.1:{port}", code=2), "redis://")
    with socket.create_server(("127.0.0.1", 0)) as other:
        def answer():
            connection, _ = other.accept()
            with connection, contextlib.suppress(OSError):
                connection.recv(1000)
                connection.sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n")
                # Closing with unread data would reset the connection, possibly before the client has read the response.
                connection.shutdown(socket.SHUT_WR)
                while connection.recv(1000):
                    pass

        threading.Thread(target=answer, daemon=True).start()
        contains(refusal("keys", "127.0.0.1:%d" % other.getsockname()[1]), "is not a Redis server")
        threading.Thread(target=answer, daemon=True).start()
        contains(refusal("keys", "rediss://127.0.0.1:%d" % other.getsockname()[1]), "does not support TLS", "use redis://")


def test_gentle():
    """only commands that take no longer however much there is, and few names at a time"""
    with Redis(slowlog_log_slower_than=0, slowlog_max_len=100_000) as redis:
        make(redis)
        redis("SLOWLOG", "RESET")
        same(len(keys(redis.url)), 20)
        seen = [entry[3] for entry in redis("SLOWLOG", "GET", -1)]
        names = {words[0].lower() for words in seen} - {"slowlog"}
        same(names - {rule[1:] for rule in READ}, set())
        scans = [words for words in seen if words[0] == "SCAN"]
        assert scans and all(int(words[words.index("COUNT") + 1]) <= 250 for words in scans), scans
        assert json.dumps(seen).count("LRANGE") < 40, "a list is read for each key"
