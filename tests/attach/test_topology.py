"""Clusters and Sentinels: failover, resharding, tunnels, and servers that deny or disable commands."""
import contextlib
import socket

import pytest

from attach.deployments import Cluster, sentinel
from attach.servers import Redis, Refused, keys, onceoverd
from attach.test_large_values import Screens
from conformance.test_replace_races import ADD_MARKERS
from kit.assertions import contains, same, until
from kit.broker import Broker, closed_port
from kit.mcp import Mcp
from kit.prompt import Prompt
from kit.proxy import Proxy

# These hash tags belong to the first, second and third of three shards.
TAGS = ["{b}", "{c}", "{a}"]


@pytest.fixture
def stack():
    with contextlib.ExitStack() as servers:
        yield servers


@pytest.fixture
def cluster(stack):
    """Three shards and two spare nodes. The long timeout leaves every failover to the test."""
    return Cluster(stack, spares=2, cluster_allow_replica_migration="no", cluster_node_timeout=3_600_000)


def add_stuck_key(redis, queue="orders", key="order-42"):
    redis("HSET", f"bull:{queue}:meta", "version", "bullmq:5.81.6", "opts.maxLenEvents", 10000)
    redis("SET", f"bull:{queue}:de:{key}", "1")


def remove_job(address, queue):
    """Adds and removes a job. Returns a function that says whether the preview of its undo warns about a failover."""
    same(onceoverd("add", address, "--queue", queue, "--data", "{}", "--job-id", "saved", "--yes")[0], 0)
    same(onceoverd("remove", address, "--queue", queue, "saved", "--yes")[0], 0)

    def warns():
        said = onceoverd("replay", address, "--queue", queue, "--removed", "saved", answer="n")[2]
        contains(said, "Bring back to")
        return "failover" in said

    assert not warns()
    return warns


def queues_with_keys(address, **env):
    return sorted(row["queue"] for row in keys(address, **env))


def failure(*words, **env):
    code, out, said = onceoverd(*words, **env)
    same((code, out), (1, ""))
    return said


def is_accepted(redis, *words):
    with contextlib.suppress(Refused):
        return redis(*words)
    return None


def test_restricted_cluster(cluster):
    """any node leads to the whole cluster, also for a user without INFO"""
    for tag, node in zip(TAGS, cluster.nodes, strict=False):
        add_stuck_key(node, tag)
    for node in cluster.nodes:
        node("ACL", "SETUSER", "app", "on", ">pw", "~*", "+@all", "-@dangerous")
        node("ACL", "SETUSER", "lost", "on", ">pw", "~*", "+@all", "-cluster")
    for node in cluster.nodes:
        same(queues_with_keys(f"app:pw@127.0.0.1:{node.port}"), sorted(TAGS))
    contains(failure("keys", f"lost:pw@127.0.0.1:{cluster.port}"), "+cluster|slots")


def test_resharding(cluster):
    """a queue is found or reported as unavailable while its slot moves to a new node, and can be changed afterward"""
    _, _, source, target, _ = cluster.nodes
    queue, slot, target_id = "{a}moving", cluster.slot("{a}"), target("CLUSTER", "MYID")
    add_stuck_key(source, queue)
    with Mcp("mcp", cluster.nodes[0].url, "--allow-changes") as mcp:
        contains(mcp.call("list_keys")[1], queue)
        target("CLUSTER", "SETSLOT", slot, "IMPORTING", source("CLUSTER", "MYID"))
        source("CLUSTER", "SETSLOT", slot, "MIGRATING", target_id)
        source("MIGRATE", "127.0.0.1", target.port, "", 0, 60_000, "KEYS", *source("CLUSTER", "GETKEYSINSLOT", slot, 100))
        contains(mcp.call("list_queues")[1], queue, "resharding")
        code, out, said = onceoverd("keys", cluster.nodes[0].url)
        assert queue in out if code == 0 else "is resharding or unavailable" in said, (code, out, said)
        for node in (target, *cluster.nodes):
            node("CLUSTER", "SETSLOT", slot, "NODE", target_id)
        same(mcp.call("release_key", queue=queue, key="order-42", owner="1")[0], True)
        same(target("GET", f"bull:{queue}:de:order-42"), None)
        add_stuck_key(target, queue, "order-43")
        contains(mcp.call("list_keys")[1], "order-43")


def test_changes_wait_for_a_moving_slot(cluster):
    """a change does not run on a slot's new node while some of the queue's keys are still on the old one"""
    _, _, source, target, _ = cluster.nodes
    queue, slot, target_id = "{a}moving", cluster.slot("{a}"), target("CLUSTER", "MYID")
    same(onceoverd("add", cluster.nodes[0].url, "--queue", queue, "--data", "{}", "--yes")[0], 0)

    def start_moving(chunk):
        if b"-- Removes jobs" in chunk:
            target("CLUSTER", "SETSLOT", slot, "IMPORTING", source("CLUSTER", "MYID"))
            source("CLUSTER", "SETSLOT", slot, "MIGRATING", target_id)

    with Proxy(source.port, start_moving, announced=[node.port for node in cluster.nodes]) as proxy:
        code, _, said = onceoverd("remove", f"127.0.0.1:{proxy.port}", "--queue", queue, "1", "--yes")
    same(code, 1)
    contains(said, "Try again once the queue's slot has moved.")
    same(source("LLEN", f"bull:{queue}:wait"), 1)


def test_dead_seed(cluster):
    """an open connection survives the loss of the node that the address names"""
    seed, *others, replica = cluster.nodes
    add_stuck_key(seed, "{b}seed")
    undo_warns = remove_job(others[0].url, "{b}removed")
    prompt = Prompt("replay", others[0].url, "--queue", "{b}removed", "--removed", "saved")
    with Mcp("mcp", seed.url) as mcp:
        contains(mcp.call("list_keys")[1], "{b}seed")
        replica("CLUSTER", "REPLICATE", seed("CLUSTER", "MYID"))
        replica.wait_for_sync()
        seed.stop()
        is_listed, text = mcp.call("list_keys")
        assert not is_listed, text
        replica("CLUSTER", "FAILOVER", "TAKEOVER")
        for node in others:
            until("the replica has taken over", lambda node=node: min(node("CLUSTER", "SLOTS"))[2][1] == replica.port)
        text = mcp.call("list_keys")[1]
        same(("{b}seed" in text, "restarted or replaced" in text), (True, False))
    assert undo_warns()
    contains(prompt.confirm()[2], "failover since the preview")


def test_tunnel(stack):
    """a cluster with one shard works through a tunnel, and ?nat= maps any other announced address"""
    [node] = Cluster(stack, shards=1, cluster_announce_ip="127.0.0.1", cluster_announce_port=stack.enter_context(closed_port())).nodes
    add_stuck_key(node, "{a}")
    with Proxy(node.port) as proxy:
        same(queues_with_keys(f"127.0.0.1:{proxy.port}"), ["{a}"])
        same(onceoverd("release", f"127.0.0.1:{proxy.port}", "--queue", "{a}", "order-42", "--yes")[0], 0)
    with Redis() as primary, closed_port() as port:
        add_stuck_key(primary)
        with Redis(sentinel=[f"sentinel monitor shop 127.0.0.1 {port} 1"]) as watcher:
            contains(failure("keys", watcher.url), f"?nat=127.0.0.1:{port}=")
            same(queues_with_keys(f"{watcher.url}?nat=127.0.0.1:{port}=127.0.0.1:{primary.port}"), ["orders"])


def test_sentinel_logins():
    """a Sentinel may have no password, the primary's or its own, and the database applies only to the primary"""
    with Redis(requirepass="pw") as orders, Redis() as mails:
        orders("SELECT", 3)
        add_stuck_key(orders)
        for password in (None, "pw", "own"):
            with sentinel({"requirepass": password} if password else {}, orders=orders) as watcher:
                address = f"redis://:pw@127.0.0.1:{watcher.port}/3"
                if password == "own":
                    contains(failure("keys", f"{address}?sentinelPassword=wrong"), "neither the password nor the Sentinel password")
                    same(queues_with_keys(address, REDIS_SENTINEL_PASSWORD="own"), ["orders"])
                    address += "?sentinelPassword=own"
                same(queues_with_keys(address), ["orders"])
        with sentinel(orders=orders, mails=mails) as watcher:
            address = f"redis://:pw@127.0.0.1:{watcher.port}/3"
            contains(failure("keys", address), "monitors", "orders", "mails", "#")
            same(queues_with_keys(f"{address}#orders"), ["orders"])
            contains(failure("keys", f"redis://:wrong@127.0.0.1:{watcher.port}/3#orders"), "wrong username or password")


def test_failover(stack):
    """a change after a failover goes to the new primary, and none is made without a Sentinel"""
    old = stack.enter_context(Redis(repl_diskless_sync_delay=0))
    new = stack.enter_context(Redis(replicaof=f"127.0.0.1 {old.port}"))
    # A Sentinel looks for replicas when it starts, and then only every 10s.
    new.wait_for_sync()
    watcher = stack.enter_context(sentinel(shop=old))
    undo_warns = remove_job(watcher.url, "removed")
    for key in ("first", "second"):
        add_stuck_key(old, key=key)
    until("the replica has the keys", lambda: new("EXISTS", "bull:orders:de:second"))
    prompt = Prompt("replay", watcher.url, "--queue", "removed", "--removed", "saved")
    with Mcp("mcp", watcher.url, "--allow-changes") as mcp, Mcp("mcp", watcher.url, "--allow-changes") as idle_mcp:
        for session in (mcp, idle_mcp):
            contains(session.call("list_keys")[1], "first")
        until("the failover starts", lambda: is_accepted(watcher, "SENTINEL", "FAILOVER", "shop"))
        is_released, text = mcp.call("release_key", queue="orders", key="first", owner="1")
        # A change waits 10s for a failover. If this one takes longer, the change must be refused for that reason.
        if not is_released:
            contains(text, "failover")
            until("the failover ends", lambda: "failover_in_progress" not in str(watcher("SENTINEL", "MASTER", "shop")))
            is_released, text = mcp.call("release_key", queue="orders", key="first", owner="1")
        assert is_released, text
        # The Sentinel closed the connections of the new primary.
        new.reconnect()
        same(("role:master" in new("INFO", "replication"), new("EXISTS", "bull:orders:de:first")), (True, 0))
        assert undo_warns()
        contains(idle_mcp.call("replay_add", queue="removed", removed="saved")[1], "failover", "preview")
        contains(prompt.confirm()[2], "failover since the preview")
        same(new("EXISTS", "bull:removed:saved"), 0)
        watcher.stop()
        contains(mcp.call("list_keys")[1], "second")
        contains(mcp.call("release_key", queue="orders", key="second", owner="1")[1], "No Sentinel")
        same(new("EXISTS", "bull:orders:de:second"), 1)


def test_failover_with_the_ui_open(stack, monkeypatch):
    broker = stack.enter_context(Broker())
    for name, value in broker.activity_env.items():
        monkeypatch.setenv(name, value)
    old = stack.enter_context(Redis(repl_diskless_sync_delay=0))
    new = stack.enter_context(Redis(replicaof=f"127.0.0.1 {old.port}"))
    new.wait_for_sync()
    watcher = stack.enter_context(sentinel(shop=old))
    for queue in ("removed", "back"):
        remove_job(watcher.url, queue)
    same(onceoverd("replay", watcher.url, "--queue", "back", "--removed", "saved", "--yes")[0], 0)
    until("the replica has the job", lambda: new("EXISTS", "bull:back:saved"))
    ui = Screens(broker, watcher.url)
    ui.ask("allowChanges", allowed=True)
    plan = ui.ask("bringBackPreview", id="saved:1")["plan"]
    until("the failover starts", lambda: is_accepted(watcher, "SENTINEL", "FAILOVER", "shop"))
    until("the failover ends", lambda: "failover_in_progress" not in str(watcher("SENTINEL", "MASTER", "shop")))
    # Any change makes the connection go to the new primary.
    assert ui.ask("pauseQueue", queue="back", paused=True)["ok"]
    contains(ui.refusal("bringBack", id="saved:1", plan=plan), "failover since the preview")
    contains(onceoverd("activity", "--limit", "1")[1], "failover since the preview")
    assert "failover" not in ui.ask("savedCopy", id="saved:2")["note"]
    new.reconnect()
    new("DEL", "bull:back:saved")
    contains(ui.ask("savedCopy", id="saved:2")["note"], "no longer has that job", "failover")
    contains(onceoverd("jobs", watcher.url, "--queue", "back", "--removed", "--id", "saved")[2], "no longer has that job")
    same(new("EXISTS", "bull:removed:saved"), 0)


def test_failover_during_an_undo(stack):
    """an undo stops once it has reached a new primary, where the removed jobs may have returned"""
    def fail_over(chunk):
        if any(marker in chunk for marker in ADD_MARKERS):
            proxy.on_request = None
            until("the failover starts", lambda: is_accepted(watcher, "SENTINEL", "FAILOVER", "shop"))
            until("the failover ends", lambda: "failover_in_progress" not in str(watcher("SENTINEL", "MASTER", "shop")))

    old = stack.enter_context(Redis(repl_diskless_sync_delay=0))
    new = stack.enter_context(Redis(replicaof=f"127.0.0.1 {old.port}"))
    new.wait_for_sync()
    watcher = stack.enter_context(sentinel(shop=old))
    proxy = stack.enter_context(Proxy(watcher.port, announced=[old.port, new.port]))
    queue = [f"127.0.0.1:{proxy.port}", "--queue", "q", "--yes"]
    for _ in range(4):
        same(onceoverd("add", *queue, "--data", "{}")[0], 0)
    change = onceoverd("remove", *queue, "--all", "--state=waiting")[2].split()[-1]
    proxy.on_request = fail_over
    code, _, said = onceoverd("replay", *queue, "--change", change)
    same((code, proxy.on_request), (1, None))
    contains(said, "Stopped with")


def test_disabled_commands():
    """optional commands may be disabled, a required one is named, and no error repeats the password"""
    optional = ["INFO", "HELLO", "CLIENT", "CONFIG", "KEYS", "MONITOR", "DBSIZE", "MEMORY", "CLUSTER", "EVAL_RO"]
    with Redis(disabled=optional) as redis:
        add_stuck_key(redis)
        same(queues_with_keys(redis.url), ["orders"])
        for command in ("jobs", "adds"):
            same((command, onceoverd(command, redis.url)[0]), (command, 0))
        same(onceoverd("release", redis.url, "--queue", "orders", "order-42", "--yes")[0], 0)
        contains(failure("keys", f"{redis.url}/99"), "has no database 99")
    with Redis(disabled=["SCAN", "AUTH"]) as redis:
        contains(failure("keys", redis.url), "disabled or renamed the SCAN command")
        said = failure("keys", redis.url, REDISCLI_AUTH="s3cret")
        assert "AUTH command" in said and "s3cret" not in said, said


def test_busy():
    """a server that is blocked by a script is reported as unavailable, not as empty"""
    with Redis(lua_time_limit=1) as redis, Mcp("mcp", redis.url) as mcp, socket.create_connection(("127.0.0.1", redis.port)) as blocker:
        add_stuck_key(redis)
        contains(mcp.call("list_keys")[1], "order-42")
        blocker.sendall(b"EVAL 'while true do end' 0\r\n")
        try:
            until("the server is busy", lambda: not is_accepted(redis, "PING"))
            results = [mcp.call("explain_key", queue="orders", key="order-42"), mcp.call("list_keys"), mcp.call("list_queues")]
        finally:
            redis("SCRIPT", "KILL")
        for is_ok, text in results:
            assert not is_ok and "temporarily unavailable" in text, text
