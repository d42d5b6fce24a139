"""The REST routes for keys and the add log, `Idempotency-Key`, unknown options, and the deduplication metrics."""
from urllib.parse import quote

import msgpack

from kit.assertions import contains, same, until
from kit.rest import Client

DAY_MS = 86_400_000


def add(client, queue, key=None, **fields):
    return client.good("POST", f"/queues/{queue}/jobs", {"data": {}, "uniqueKey": key, **fields})


def metrics(client):
    lines = client.raw("GET", "/prometheus")[2].decode().splitlines()
    return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines if not line.startswith("#"))}


def test_keys(broker):
    """keys are paged without gaps while earlier ones are released, and one key can be read by any name"""
    client, names = Client(broker), ["a", "b", "tenant/1?x#y%", "42", "grüß"]
    owners = [add(client, "keys", name)["id"] for name in names]
    add(client, "keys-other", "a")
    first = client.good("GET", "/deduplication-keys?queue=keys&limit=2")
    same((first["total"], [row["key"] for row in first["keys"]]), (5, names[:2]))
    client.good("DELETE", "/queues/keys/deduplication-keys/a")
    rest = client.good("GET", f"/queues/keys/deduplication-keys?after={first['next']}")
    same(([row["key"] for row in rest["keys"]], rest["next"]), (names[2:], None))
    for name, owner in list(zip(names, owners, strict=True))[1:]:
        row = client.good("GET", f"/queues/keys/deduplication-keys/{quote(name, safe='')}")
        same((row["key"], row["jobId"], row["state"], row["stuck"]), (name, owner, "waiting", False))
    same(client.ask("GET", "/queues/keys/deduplication-keys/a")[0], 404)
    for path, error in (("/deduplication-keys?limit=x", "limit must be a number"), ("/adds?qeue=keys", "`qeue`"), ("/jobs/%ff", "UTF-8")):
        status, response = client.ask("GET", path)
        same(status, 400)
        contains(response["error"], error)


def test_release(broker):
    """a conditional release changes nothing unless the named job holds the key"""
    client, path = Client(broker), "/queues/release/deduplication-keys/k"
    owner = add(client, "release", "k")["id"]
    status, response = client.ask("DELETE", f"{path}?owner=another")
    same((status, response["jobId"]), (409, owner))
    same([client.ask("DELETE", f"{path}?owner=")[0], client.ask("DELETE", f"{path}?ownr=x")[0], client.ask("DELETE", path, {"owner": "x"})[0]],
         [409, 400, 400])
    same(add(client, "release", "k")["id"], owner)
    same(client.good("DELETE", f"{path}?owner={owner}"), {"ok": True, "released": True, "jobId": owner})
    same(client.ask("DELETE", path)[0], 404)
    assert add(client, "release", "k")["id"] != owner


def test_add_log(broker):
    """following `after` returns every add once, oldest first, and a replay is decided like any add"""
    client = Client(broker)
    for number in range(7):
        add(client, "log", "k" if number % 2 else None, data={"n": number}, priority=3)
        add(client, "log-other")
    seen, more = [], True
    while more:
        page = client.good("GET", f"/adds?queue=log&limit=3&after={seen[-1]['seq'] if seen else 0}")
        seen, more = seen + page["adds"], page["hasMore"]
    same([row["data"]["n"] for row in seen], list(range(7)))
    same(client.good("GET", "/adds?queue=log&limit=2")["adds"], seen[:-3:-1])
    contains(seen[3]["why"], "Deduplicated")
    replay = f"/adds/{seen[3]['seq']}/replay"
    same(client.good("POST", replay)["decision"]["code"], "existing.key")
    client.good("DELETE", "/queues/log/deduplication-keys/k")
    job = client.good("GET", f"/jobs/{client.good('POST', replay)['id']}")["job"]
    same((job["data"], job["priority"], job["uniqueKey"]), ({"n": 3}, 3, "k"))
    same([client.ask("POST", path, body)[0] for path, body in (("/adds/99999/replay", None), ("/adds/x/replay", None), (replay, {"data": 1}))],
         [404, 400, 400])


def test_idempotency_key(broker):
    """the header is the key of an add with a TTL of a day, unless the body says otherwise"""
    def send(key, path="jobs", **body):
        return Client(broker, **{"Idempotency-Key": key}).ask("POST", f"/queues/once/{path}", body)

    def key(name):
        return Client(broker).ask("GET", f"/queues/once/deduplication-keys/{name}")[1]

    first = send("a", data=1)[1]["id"]
    same([send(*request, data=2)[1]["id"] for request in (("a",), ('"a"',), ("a", "ingest"))], [first] * 3)
    same(key("a")["ttl"], DAY_MS)
    same(send("b", data=1, deduplication={"ttl": 600_000})[1].get("ignored"), None)
    send("c", data=1, deduplication={"id": "own"})
    same((key("b")["ttl"], key("c")["ok"], key("own")["ttl"]), (600_000, False, None))
    replaced = [send("d", data=n, dedup={"replace": True})[1]["decision"]["code"] for n in (1, 2)]
    same((replaced, key("d")["ttl"]), (["created", "replaced"], DAY_MS))
    ids = [send("e", "jobs/bulk", jobs=[{"data": 1}, {"data": 2}])[1]["ids"] for _ in range(2)]
    same((ids[1], len(set(ids[0])), key("e%1F1")["jobId"]), (ids[0], 2, ids[0][1]))
    same([send("", data=1)[0], send("f", data=1, dedup="x")[0]], [400, 400])


def test_idempotency_key_with_another_payload(broker):
    """a reused key returns the first job, and the decision says whether a different payload was discarded"""
    client = Client(broker, **{"Idempotency-Key": "reused"})
    for path, body in (("jobs", lambda n: {"data": {"n": n}}), ("ingest", lambda n: {"n": n})):
        responses = [client.good("POST", f"/queues/reused-{path}/{path}", body(n)) for n in (1, 1, 2)]
        same([response["id"] for response in responses], [responses[0]["id"]] * 3)
        same([response["decision"].get("payloadDiscarded") for response in responses], [None, None, True])
    batches = [client.good("POST", "/queues/reused/jobs/bulk", {"jobs": [{"data": 1}, {"data": n}]}) for n in (2, 3)]
    same([decision.get("payloadDiscarded") for decision in batches[1]["decisions"]], [None, True])


def test_idempotency_keys_of_a_batch_do_not_collide(broker):
    """a batch with the header `order` blocks neither the header `order:0` nor the key `order:1`"""
    Client(broker, **{"Idempotency-Key": "order"}).good("POST", "/queues/apart/jobs/bulk", {"jobs": [{"data": 1}, {"data": 2}]})
    by_header = Client(broker, **{"Idempotency-Key": "order:0"}).good("POST", "/queues/apart/jobs", {"data": 3})
    by_key = add(Client(broker), "apart", "order:1")
    same([response["decision"]["code"] for response in (by_header, by_key)], ["created", "created"])


def test_unknown_options(broker):
    """an unknown option is named in the add's row, and once on the Clients screen"""
    with broker.connect() as wire:
        for _ in range(3):
            assert wire.call("PUSH", queue="typos", data={}, prioriti=1, backoff={"delay": 5, "jitter": 0.5}, maxAttempts=float("inf"))["ok"]
        problems = until("the problem is listed", lambda: broker.rpc({"type": "clients"})["problems"])
    same([problem["text"] for problem in problems], ["Ignored the unknown PUSH options backoff.jitter, prioriti."])
    logged = Client(broker).good("GET", "/adds?queue=typos")["adds"][0]
    same(logged["ignored"], ["backoff.jitter", "prioriti"])
    contains(str(broker.rpc({"type": "add", "seq": logged["seq"]})["row"]["facts"]), "`backoff.jitter`, `prioriti`")


def test_malformed_adds(broker):
    """every route logs and counts a malformed add as TCP does, and the JSON response has the decision"""
    client, bad = Client(broker), {"name": "n", "data": {}, "uniqueKey": "k", "lifo": "false"}
    add(client, "bad")

    def newest():
        return client.good("GET", "/adds?limit=1")["adds"][0]

    def rejected():
        return broker.rpc({"type": "history", "period": "hour", "queue": "bad"})["total"]["rejected"]

    def check_logged(before, error, queue="bad"):
        row = newest()
        same([row[name] for name in ("seq", "client", "queue", "decision", "error")], [before + 1, "HTTP", queue, "rejected.invalid", error])
        return row

    def check(path, body, status=400, queue="bad", **headers):
        before = newest()["seq"]
        actual, response = client.ask("POST", path, body, **headers)
        row = check_logged(before, response["error"], queue)
        decision = {"code": "rejected.invalid", "why": broker.rpc({"type": "add", "seq": row["seq"]})["row"]["why"]}
        fields = {"decisions": [decision]} if path.endswith(("/bulk", "/PUSHB")) else {"decision": decision}
        same((path, actual, response), (path, status, {"ok": False, "error": row["error"], **fields}))
        return row

    flow = {"jobs": [{"id": "parent", "queue": "bad", "input": {"name": "n", "data": {}, "lifo": "false"}}]}
    commands = (("PUSH", {"queue": "bad", **bad}, "jobs"), ("PUSHB", {"queue": "bad", "jobs": [{"data": 1}, bad]}, "jobs/bulk"),
                ("PUSHF", flow, None))
    for cmd, body, route in commands:
        with broker.connect() as wire:
            error = wire.call(cmd, **body)["error"]
        contains(error, "lifo")
        rows = [newest()]
        status, _, packed = client.raw("POST", f"/commands/{cmd}", msgpack.packb(body), **{"Content-Type": "application/msgpack"})
        same((status, msgpack.unpackb(packed)), (200, {"ok": False, "error": error}))
        rows += [check_logged(rows[0]["seq"], error), check(f"/commands/{cmd}", body, 200)]
        rows += [check(f"/queues/bad/{route}", body)] if route else []
        same({(row["name"], row["deduplicationId"], row["error"]) for row in rows}, {("n", "k" if route else None, error)})
    same(rejected(), 11)

    for route, body in (("jobs", b""), ("jobs", b"{"), ("jobs", {"event": 1}), ("jobs/bulk", {"jobs": 5}), ("jobs/bulk", {"jobs": [{"event": 1}]}),
                        ("ingest", b""), ("ingest", b"{"), (f"ingest?name={'n' * 300}", {})):
        check(f"/queues/bad/{route}", body)
    for path in ("/queues/bad/jobs", "/queues/bad/ingest", "/commands/PUSH"):
        check(path, {"queue": "bad", "data": 1}, **{"Idempotency-Key": ""})
    check("/queues/b%20d/ingest", {}, queue="b d")
    check("/commands/PUSH", b"{", queue=None)
    same((rejected(), client.good("GET", "/queues/bad/count")["count"]), (22, 1))

    before = newest()
    for path, body in (("/queues/bad/clean", b"{"), ("/commands/Pause", {}), ("/crons", {"name": "c", "queue": "bad"})):
        same(sorted(client.ask("POST", path, body)[1]), ["error", "ok"])
    same(client.ask("POST", "/queues/bad/jobs", bad, **{"Content-Type": "text/plain"})[0], 415)
    same(newest(), before)


def test_series_across_restarts(broker):
    """a program that adds its named series at every start has one series, also after the broker restarts"""
    ids = set()
    for _ in range(3):
        ids.add(add(Client(broker), "series", repeat={"pattern": "0\u00a03 * * *", "jobId": "report"})["id"])
        broker.stop()
        broker.start()
    same((len(ids), Client(broker).good("GET", "/queues/series/count")["count"]), (1, 1))


def test_deduplication_metrics(broker):
    """Prometheus counts adds by decision, held keys and stuck keys"""
    client = Client(broker)
    before = metrics(client)
    child = add(client, "stuck-child")["id"]
    for _ in range(3):
        add(client, "stuck", "parent", dependsOn=[child])
    job = client.good("POST", "/queues/stuck-child/jobs/pull", {})["job"]
    client.good("POST", f"/jobs/{job['id']}/fail", {"error": "no", "unrecoverable": True})
    after = metrics(client)
    names = ['onceover_adds_total{decision="existing.key",outcome="deduplicated"}', 'onceover_adds_total{decision="created",outcome="created"}',
             "onceover_deduplication_keys", "onceover_stuck_keys", 'onceover_queue_stuck_keys{queue="stuck"}']
    same([after[name] - before.get(name, 0) for name in names], [2, 2, 1, 1, 1])
    same(client.good("GET", "/queues/stuck/deduplication-keys/parent")["stuck"], True)
