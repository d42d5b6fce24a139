"""The UI, the command line, MCP, REST and the metrics agree about a broker that BullMQ, Bull and bunqueue share."""
import json
import re
import shlex
import subprocess
import threading
from collections import Counter
from types import SimpleNamespace
from urllib.parse import urlencode

import pytest

from attach.bunqueue_servers import TOKEN as BUNQUEUE_TOKEN
from attach.bunqueue_servers import Server
from attach.servers import Program
from kit.assertions import PATIENCE_S, contains, same, until
from kit.broker import Broker, program
from kit.certificates import authority
from kit.ephemeral import EphemeralBroker
from kit.mcp import Mcp
from kit.proxy import Proxy
from kit.rest import Client
from redis_server.client import Client as RedisClient
from redis_server.node import run

TOKEN = "mixed-secret"
MAIL, ORDERS, LEGACY = ["mail", "mail@bullmq", "shop:mail@bullmq", "mail@bullmq-3"], "shop:orders@bullmq-3", "legacy@bullmq"
QUEUES = sorted([*MAIL, ORDERS, LEGACY])
ADDS = [
    *((queue, decision) for decision in ("created", "existing.key") for queue in MAIL),
    (ORDERS, "created"), (ORDERS, "existing.job_id"), (ORDERS, "created"), *[(LEGACY, "created"), (LEGACY, "existing.job_id")] * 2,
]
# The queue, the key or job ID, and whether it is stuck.
KEYS = sorted([
    *((queue, "welcome", False) for queue in MAIL),
    (ORDERS, "order-42", True), (ORDERS, "stray", True), (LEGACY, "has-failed", True), (LEGACY, "has-completed", False),
])
JOBS = sorted([*((queue, "waiting") for queue in MAIL), (ORDERS, "failed"), (ORDERS, "delayed"), (LEGACY, "failed"), (LEGACY, "completed")])


@pytest.fixture
def broker_options(monkeypatch):
    monkeypatch.setenv("AUTH_TOKENS", TOKEN)
    return {"env": {"AUTH_TOKENS": TOKEN}}


@pytest.fixture
def mixed(broker):
    run("node", "mixed.js", str(broker.port), broker.url, TOKEN)
    return broker


def cli(server, line, code=0):
    name, *args = shlex.split(line)
    address = shlex.split(server) if isinstance(server, str) else ["--port", str(server.port)]
    done = subprocess.run([program(), name, *address, *args], capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=PATIENCE_S)
    assert done.returncode == code, done
    return done


def rows(server, line, code=0):
    return [json.loads(row) for row in cli(server, f"{line} --json", code).stdout.splitlines()]


def api(broker):
    return Client(broker, Authorization=f"Bearer {TOKEN}")


def paged(broker, path, field, cursor, **query):
    found = []
    while len(found) < 100:
        page = api(broker).good("GET", f"{path}?{urlencode(query)}")
        assert len(page[field]) <= query["limit"]
        found += page[field]
        query[cursor] = page["hasMore"] and found[-1]["seq"] if field == "adds" else page["next"]
        if not query[cursor]:
            break
    return found


def pick(found, *fields):
    return [(row.get("queueId", row["queue"]), *(row[field] for field in fields)) for row in found]


def check_lists(adds, keys, jobs, queues):
    same(pick(adds, "decision"), ADDS)
    same(sorted(pick(keys, "key", "stuck")), KEYS)
    same(sorted(pick(jobs, "state")), JOBS)
    same(sorted(queues), QUEUES)


def check_metrics(broker):
    text = api(broker).raw("GET", "/prometheus")[2].decode()

    def series(name):
        return {queue: int(value) for queue, value in re.findall(rf'^{name}{{queue="(.*)"}} (\d+)$', text, re.M)}

    zero = dict.fromkeys(QUEUES, 0)
    contains(text, "\nonceover_stuck_keys 3\n", "\nonceover_deduplication_keys 5\n", "\nbunqueue_jobs_waiting 1\n")
    same(series("onceover_queue_stuck_keys"), zero | Counter(queue for queue, _, stuck in KEYS if stuck))
    for name, state in (("waiting", "waiting"), ("delayed", "delayed"), ("dlq", "failed")):
        same(series(f"bunqueue_queue_jobs_{name}"), zero | Counter(queue for queue, found in JOBS if found == state))


def check_mcp(broker):
    with Mcp("mcp", "--port", str(broker.port)) as mcp:
        adds, keys, jobs, queues = (mcp.call(f"list_{name}")[1] for name in ("adds", "keys", "jobs", "queues"))
        worded = [(queue, "Created" if code == "created" else "Deduplicated") for queue, code in ADDS]
        same(re.findall(r"^\S+ \S+ (\S+): (\w+)", adds, re.M)[::-1], worded)
        same(sorted((queue, key, stuck == "true") for key, queue, stuck in re.findall(r"^(\S+) in (\S+) .*stuck: (\w+)", keys, re.M)), KEYS)
        same(sorted((queue, state) for state, queue in re.findall(r"\((\w+)\) in (\S+),", jobs)), JOBS)
        same(sorted(re.findall(r"^(\S+): ", queues, re.M)), QUEUES)


def check_front_ends(broker):
    check_lists(rows(broker, "adds"), rows(broker, "keys --check", 3), rows(broker, "jobs"), [queue for queue, in pick(rows(broker, "queues"))])
    same([row["ignoredAdds"] for row in rows(broker, "keys") if row["kind"] == "job-id"], [1, 1, 1])
    adds, keys, jobs = (broker.rpc({"type": name, "limit": 100})["rows"] for name in ("adds", "keys", "jobs"))
    check_lists(adds[::-1], keys, jobs, [row["name"] for row in broker.rpc({"type": "queues"})["rows"]])
    for limit in (1, 3, 100):
        check_lists(
            paged(broker, "/adds", "adds", "after", system="all", limit=limit, after=0),
            paged(broker, "/deduplication-keys", "keys", "after", system="all", limit=limit),
            paged(broker, "/jobs", "jobs", "cursor", system="all", limit=limit),
            api(broker).good("GET", "/queues?system=all")["queues"],
        )
    check_mcp(broker)
    check_metrics(broker)


def test_one_workload_before_and_after_a_restart(mixed):
    counted = re.findall(r'^onceover_adds_total\{decision="(.*?)".* ([1-9]\d*)$', api(mixed).raw("GET", "/prometheus")[2].decode(), re.M)
    same({code: int(count) for code, count in counted}, dict(Counter(code for _, code in ADDS)))
    check_front_ends(mixed)
    mixed.stop()
    check_front_ends(mixed.start())


def test_rest_lists_keep_their_default(mixed):
    cases = {
        "": ["mail"], "system=bunqueue": ["mail"], "queue=orders": [], "system=bullmq": set(QUEUES) - {"mail"}, "system=all&queue=mail": MAIL,
        "system=all&queue=orders": [ORDERS], "queue=mail@bullmq-3": ["mail@bullmq-3"], "queue=mail@bunqueue": ["mail"],
        "system=all&queue=%7Bx%7D": [],
    }
    for path, field in (("/adds", "adds"), ("/deduplication-keys", "keys"), ("/jobs", "jobs")):
        for query, wanted in cases.items():
            same((path, query, {queue for queue, in pick(api(mixed).good("GET", f"{path}?{query}")[field])}), (path, query, set(wanted)))
    for path in ("/adds", "/deduplication-keys", "/jobs", "/queues", "/queues/summary", "/crons"):
        same(api(mixed).ask("GET", f"{path}?system=redis"), (400, {"ok": False, "error": "system must be all, bullmq or bunqueue"}))
    same(api(mixed).good("GET", "/queues")["queues"], ["mail"])
    same(sorted(row["name"] for row in api(mixed).good("GET", "/queues/summary?system=all")), QUEUES)
    same([pick(api(mixed).good("GET", path)["crons"], "name") for path in ("/crons", "/crons?system=all")], [[], [(ORDERS, "yearly")]])


def test_a_shared_name_reads_all_queues_and_changes_one(mixed):
    same(sorted(pick(rows(mixed, "jobs --queue mail"))), sorted((queue,) for queue in MAIL))
    for command in ("keys", "jobs", "adds"):
        same(set(pick(rows(mixed, f"{command} --queue mail@bunqueue"))), {("mail",)})
        same(set(pick(rows(mixed, f"{command} --filter queue:legacy"))), {(LEGACY,)})
    same(len(rows(mixed, "why --queue mail welcome")[0]["otherQueues"]), 3)
    same(re.findall(r"^queue +(\S+)", cli(mixed, "jobs --queue mail --id 1").stdout, re.M), sorted(MAIL[1:]))
    contains(cli(mixed, "rule legacy --same id").stderr, f"does not affect `{LEGACY}`")
    contains(cli(mixed, "keys --queue ordres", 1).stderr, f"Did you mean `{ORDERS}`?")
    contains(cli(mixed, "pause bull:mail --yes", 1).stderr, "Use `mail@bullmq` or `mail@bullmq-3`")
    cli(mixed, "remove --queue orders@bullmq-3 order-42 --yes", 1)
    for code in (0, 3):
        contains(cli(mixed, "remove --queue mail --state waiting --all --yes", code).stderr, "only to the bunqueue queue", "`mail@bullmq`")
        mixed.stop()
        mixed.start()
        until("the empty queue is unlisted", lambda: "mail" not in api(mixed).good("GET", "/queues")["queues"])
    with Mcp("mcp", "--port", str(mixed.port), "--allow-changes") as mcp:
        contains(mcp.call("remove_job", queue="mail", id="1")[1], "only to the bunqueue queue")
        same(mcp.call("remove_job", queue="mail@bullmq-3", id="1")[1].splitlines()[0], "Removed.")
    same(sorted(pick(rows(mixed, "jobs --queue mail"))), [("mail@bullmq",), ("shop:mail@bullmq",)])


def test_changes_and_printed_fixes_reach_a_bullmq_queue(mixed):
    for queue, key in (("orders", "stray"), ("orders", "order-42"), ("legacy", "has-failed"), ("shop:mail", "welcome")):
        command = rows(mixed, f"why --queue {queue} {key}")[0]["fixes"][0]["command"]
        same(api(mixed).good("GET", f"/queues/{queue}/why/{key}")["fixes"][0]["command"], command)
        cli("", command.removeprefix("onceoverd") + " --yes")
    same(sorted(queue for queue, in pick(rows(mixed, "keys --check"))), [LEGACY, "mail", "mail@bullmq", "mail@bullmq-3"])
    [added] = rows(mixed, "add orders --data {} --delay 1h --yes")
    for line in (f"promote --queue orders {added['job']}", f"replay --queue orders {added['job']}", "pause orders", "resume orders"):
        same(pick(rows(mixed, f"{line} --yes"), "prefix", "queue", "system", "database"), [(ORDERS, "shop", "orders", "bullmq", 3)])
    same(pick(rows(mixed, "clean legacy --state completed --older-than 0s --yes"), "removed"), [(LEGACY, 1)])
    same(api(mixed).good("GET", "/queues")["queues"], ["mail"])


def test_following_and_mcp_find_new_databases(broker):
    polling = threading.Event()
    proxy = Proxy(broker.port, lambda chunk: re.search(rb"after[^\xc0]", chunk) and polling.set())
    with proxy, Mcp("mcp", "--port", str(broker.port)) as mcp:
        same(mcp.call("list_queues"), (True, "None found."))
        with subprocess.Popen([program(), "adds", "--port", str(proxy.port), "--follow", "--json"], stdout=subprocess.PIPE) as follower:
            try:
                assert polling.wait(PATIENCE_S)
                run("node", "mixed.js", str(broker.port), broker.url, TOKEN)
                same(pick([json.loads(follower.stdout.readline()) for _ in ADDS], "decision"), ADDS)
            finally:
                follower.kill()
        contains(mcp.call("list_queues")[1], ORDERS)


@pytest.mark.parametrize("obstacle", ["link", "no-redis", "tls"])
def test_a_caller_is_told_about_queues_that_it_cannot_read(mixed, obstacle, tmp_path):
    mixed.stop()
    _, cert, key = authority(str(tmp_path), "broker")
    args = {"link": [], "no-redis": ["--no-redis"], "tls": ["--tls-cert", cert, "--tls-key", key, "--redis-port", "0"]}[obstacle]
    with Broker(data=mixed.data, args=args, env=mixed.env) as broker:
        address = f"{broker.url}/#token={broker.token}" if obstacle == "link" else f"--port {broker.port}"
        for line, code in (("keys --check", 1), ("keys", 0), ("jobs", 0), ("queues", 0), ("why --queue orders x", 1), (f"pause {LEGACY} --yes", 1)):
            contains(cli(address, line, code).stderr, "cannot read the broker's BullMQ and Bull queues")
        cli(address, "keys --check --queue mail@bunqueue")
        assert not rows(address, "why --queue mail unused")[0]["certain"]
        same(pick(rows(address, "adds"), "decision"), ADDS)
        with Mcp("mcp", *address.split()) as mcp:
            contains(mcp.call("list_keys", stuck=True)[1], "incomplete", LEGACY)
        check_metrics(broker)


def test_a_change_does_not_succeed_on_the_empty_namesake_of_a_hidden_queue(mixed):
    link = f"{mixed.url}/#token={mixed.token}"
    for line in ("clean --state failed --older-than 0s", "remove --all --state failed", "pause"):
        contains(cli(link, f"{line} --queue orders --yes", 1).stderr, "Nothing was changed", ORDERS, "orders@bunqueue")
    with Mcp("mcp", link, "--allow-changes") as mcp:
        contains(mcp.call("remove_job", queue="orders", id="order-42")[1], "Nothing was changed", ORDERS)
    same(sorted(pick(rows(mixed, "jobs"), "state")), JOBS)
    cli(link, "clean --state failed --older-than 0s --queue orders@bunqueue --yes")
    # The second removal finds the empty bunqueue queue in the add log.
    for code in (0, 3):
        cli(link, "remove --all --state waiting --queue mail --yes", code)
    contains(cli(link, "add --queue orders --data {} --yes").stderr, ORDERS)


def test_other_redis_data_and_deleted_queues_pass_the_check(mixed):
    link = f"{mixed.url}/#token={mixed.token}"
    cli(link, "keys --check", 1)
    with RedisClient(mixed.port) as client:
        client.pipeline([["AUTH", TOKEN], ["FLUSHALL"], ["HSET", "user:7:meta", "name", "Ada"], ["SET", "user:7:id", "ada"]])
    cli(link, "keys --check")


def test_a_connection_in_the_ui_names_the_missing_queues(mixed):
    with Broker() as host:
        at = f"bunqueue://127.0.0.1:{mixed.port}"
        host.rpc({"type": "openPlace", "address": at, "password": TOKEN})
        until("the warning appears", lambda: LEGACY in json.dumps([host.rpc({"type": name, "at": at}) for name in ("look", "overview")]))


def test_detection_with_a_slow_hello(mixed, monkeypatch):
    detected = threading.Event()
    with Proxy(mixed.port, lambda chunk: b"Hello" in chunk and detected.wait(PATIENCE_S)) as proxy:
        at = f"127.0.0.1:{proxy.port}"
        for typed, url, kind in ((at, f"bunqueue://{at}", "onceover"), (f"redis://{at}", f"redis://{at}", "bullmq")):
            found = mixed.rpc({"type": "detectServer", "server": {"url": typed, "tls": False, "insecure": False}})
            same((found["server"]["url"], found["server"]["serverType"], found["problem"]), (url, kind, None))
        detected.set()
        monkeypatch.setenv("REDISCLI_AUTH", TOKEN)
        same([len(rows(address, "queues")) for address in (at, f"bunqueue://{at}", f"redis://{at}/3")], [6, 6, 2])


def test_the_testing_routes_list_each_add_once():
    with EphemeralBroker() as broker, Program(SimpleNamespace(url=f"redis://127.0.0.1:{broker.port}")) as producer:
        http = Client(broker)
        http.good("POST", "/testing/faults", {"queue": "mail", "fault": "duplicate-add"})
        producer.ask("send", "bullmq5", "bull", "mail")
        http.good("POST", "/queues/mail/jobs", {"data": {}})
        adds = http.good("GET", "/adds?queue=mail&after=0")["adds"] + http.good("POST", "/testing/redis/adds", {"queue": "mail"})["rows"]
        same([add["seq"] for add in adds], [3, 1, 2])
        same((len(http.good("POST", "/testing/jobs", {})["rows"]), len(rows(broker, "jobs"))), (3, 3))
        http.good("POST", "/testing/reset", {})
        same((rows(broker, "queues"), rows(broker, "adds")), ([], []))


def test_move_names_the_queues_that_stay(mixed, monkeypatch):
    monkeypatch.setenv("AUTH_TOKENS", BUNQUEUE_TOKEN)
    with Server() as target:
        move = f"move {target.url} --data {mixed.data} --yes"
        contains(cli("", f"{move} --queue orders", 1).stderr, "is a BullMQ or Bull queue")
        mixed.stop()
        contains(cli("", move).stdout, "BullMQ and Bull queues stay local", ORDERS, LEGACY, *MAIL[1:])
    monkeypatch.setenv("AUTH_TOKENS", TOKEN)
    same(sorted(pick(rows(mixed.start(), "jobs"), "state")), [job for job in JOBS if job[0] != "mail"])


def test_reset_and_restore_apply_to_all_queues(mixed, tmp_path):
    cli(mixed, f"backup {tmp_path}/copy.db --data {mixed.data}")
    for line, jobs in (("reset", []), (f"restore {tmp_path}/copy.db", JOBS)):
        cli(mixed, f"{line} --data {mixed.data}")
        same(sorted(pick(rows(mixed, "jobs"), "state")), jobs)


def test_a_bunqueue_queue_with_only_a_key_keeps_its_name(mixed):
    job = api(mixed).good("POST", "/queues/orders/jobs", {"data": {}, "deduplication": {"id": "stray", "ttl": 3_600_000}, "removeOnComplete": True})
    pulled = api(mixed).good("POST", "/queues/orders/jobs/pull", {})
    api(mixed).good("POST", f"/jobs/{job['id']}/ack", {"token": pulled.get("token")})
    mixed.stop()
    same(pick([api(mixed.start()).good("GET", "/queues/orders/why/stray")], "owner"), [("orders", job["id"])])
    same(pick(rows(mixed, "release --queue orders stray --yes")), [("orders",)])
