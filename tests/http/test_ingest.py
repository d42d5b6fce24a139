"""`POST /queues/:queue/ingest`: another service's webhook becomes a job as it is."""
import json
import subprocess
from urllib.parse import urlencode

from kit.assertions import contains, same
from kit.broker import Broker, program
from kit.rest import Client

FORM = "application/x-www-form-urlencoded"


def post(client, path, body, content_type="application/json", **headers):
    return client.ask("POST", path, body, **{"Content-Type": content_type}, **headers)


def job_of(client, response):
    return client.good("GET", f"/jobs/{response['id']}")["job"]


def test_whole_body(broker):
    """any JSON value is the payload, even one with fields that are named like an add's options"""
    client = Client(broker)
    for body in ({"name": "#1001", "data": 1, "delay": 5, "queue": "other", "cmd": "Drain"}, [{"event": "open"}], "text", {}):
        job = job_of(client, client.good("POST", "/queues/whole/ingest", body))
        same((job["queue"], job["name"], job["data"], job["state"]), ("whole", "default", body, "waiting"))
    for content_type in ("application/json; charset=utf-8", "application/cloudevents+json"):
        _, added = post(client, "/queues/whole/ingest?name=paid&shop=a", b'\xef\xbb\xbf{"a": 1}\r\n', content_type)
        job = job_of(client, added)
        same((job["name"], job["data"], added["ignored"]), ("paid", {"a": 1}, ["shop"]))
    for body, error in ((b"", "empty"), (b'{"a": 1}\n{"a": 2}', "line 2"), (b"{", "Invalid JSON")):
        status, response = post(client, "/queues/whole/ingest", body)
        same(status, 400)
        contains(response["error"], error)
    operation = client.ask("GET", "/openapi.json")[1]["paths"]["/queues/{queue}/ingest"]["post"]
    same(operation["requestBody"]["required"], True)


def test_notes_in_the_terminal(broker):
    """only the sender sees a webhook's response, so `onceoverd adds` also reports a missing rule field and a rounded number"""
    client = Client(broker)
    client.good("PUT", "/queues/noted/deduplication-rule", {"same": ["data.objcet.id"]})
    client.good("POST", "/queues/noted/ingest", {"data": {"object": {"id": 820982911946154509}}})
    output = subprocess.check_output([program(), "adds", "--port", str(broker.port), "--queue", "noted"], text=True)
    contains(output, "The rule was not applied: the payload has no `data.objcet.id`.", "`data.object.id` was rounded.")


def test_nested_rule(broker):
    """a rule matches nested fields of an event, and What if offers its ID"""
    client = Client(broker)
    for queue, path in (("dots", "data.object.id"), ("jsonpath", "$.data.object.id")):
        client.good("PUT", f"/queues/{queue}/deduplication-rule", {"same": ["type", path]})
        events = [{"id": f"evt_{at}", "type": "paid", "data": {"object": {"id": 2**60 + at // 2}}} for at in range(4)]
        codes = [client.good("POST", f"/queues/{queue}/ingest", event)["decision"]["code"] for event in events]
        same(codes, ["created", "existing.key"] * 2)
    what_if = broker.rpc({"type": "whatIf", "queue": "dots", "rule": None, "withOwn": False, "after": 0, "limit": 10})
    same({part["name"]: part["values"] for part in what_if["parts"]}["data.object.id"], 2)


def test_ordinary_route(broker):
    """the ordinary add routes refuse a bare payload and point to /ingest"""
    client, event = Client(broker), {"action": "opened", "number": 1}
    for route, body in (("", b""), ("", event), ("", {**event, "name": "#1001"}), ("", [event]), ("/bulk", {"jobs": [{"data": 1}, event]})):
        status, response = client.ask("POST", f"/queues/bare/jobs{route}", body)
        same(status, 400)
        contains(response["error"], "/ingest")
    same(client.good("GET", "/queues/bare/count")["count"], 0)
    for body in ({}, {"name": "tick"}, {"attempts": 2}, {"name": "tick", "prioriti": 1}):
        client.good("POST", "/queues/bare/jobs", body)


def test_other_origins(broker):
    """a page of another origin cannot post, with or without a preflight request"""
    client, path = Client(broker), "/queues/origins/ingest?token=guess"
    same(post(client, path, {}, Origin="https://example.com")[0], 403)
    same([post(client, path, {}, kind)[0] for kind in ("text/plain", FORM, "multipart/form-data", "text/plain; a=+json")], [415] * 4)
    same(client.good("GET", "/queues/origins/count")["count"], 0)


def test_token_in_url():
    """a token in the URL opens this route only, also for forms and plain text, and never a read-only interface"""
    token, event = "s3cret+/s3cret", {"action": "opened & closed"}
    path = f"/queues/hooks/ingest?token={token}"
    with Broker(env={"AUTH_TOKENS": token}) as broker:
        sender, owner = Client(broker), Client(broker, Authorization=f"Bearer {token}")
        form = urlencode({"payload": json.dumps(event)}).encode()
        for body, kind in ((event, "application/json"), (event, "text/plain"), (event, FORM), (form, FORM)):
            same(job_of(owner, post(sender, path, body, kind)[1])["data"], event)
        same(post(sender, path, b"a=1", FORM)[0], 400)
        same(post(sender, path, event, Origin="https://example.com")[0], 403)
        same(post(owner, "/queues/hooks/ingest", event, "text/plain")[0], 415)
        for refused in ("/queues/hooks/ingest", "/queues/hooks/ingest?token=wrong", f"/queues/hooks/drain?token={token}"):
            same(post(sender, refused, event)[0], 401)
        same(owner.good("GET", "/queues/hooks/count")["count"], 4)
        same("s3cret" in "".join(broker.output), False)
    with Broker(env={"AUTH_TOKENS": token}, args=["--read-only"]) as broker:
        same(post(Client(broker), path, event)[0], 403)
