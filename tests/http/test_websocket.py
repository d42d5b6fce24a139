"""WebSockets: events that were subscribed to, commands as over TCP, and who may come in. Each event's name is in test_events.py."""

import websocket

from kit.broker import Broker
from kit.assertions import same, until
from kit.rest import Client, Socket


def test_unsubscribed(broker):
    """before its first subscription a client is told of jobs, in the words of `SubscribeEvents`"""
    client = Client(broker)
    everything, one = Socket(client), Socket(client, "/ws/queues/first")
    # A socket that responds is also subscribed.
    same([socket.ask("Ping")["ok"] for socket in (everything, one)], [True, True])
    for queue in ("first", "second"):
        client.good("POST", f"/queues/{queue}/jobs", {"jobId": queue, "data": "secret"})
        client.good("POST", f"/queues/{queue}/jobs/pull")
    until("both queues are told of", lambda: len(everything.events()) >= 4)
    same([(event["eventType"], event["queue"], event["jobId"]) for event in everything.events()],
         [(kind, queue, queue) for queue in ("first", "second") for kind in ("pushed", "pulled")])
    assert all(event["timestamp"] > 0 and "secret" not in str(event) for event in everything.events())
    client.good("POST", "/queues/first/jobs", {"jobId": "last"})
    until("the last job is told of", lambda: any(event["jobId"] == "last" for event in one.events()))
    same({event["queue"] for event in one.events()}, {"first"})
    for socket in (everything, one):
        socket.close()


def test_subscribed(broker):
    """events come by name, by group or all, until they are unsubscribed; unknown names are refused as a whole"""
    client = Client(broker)
    jobs, queues = Socket(client), Socket(client)
    same(jobs.ask("Subscribe", events=["job:*"])["subscribed"], ["job:*"])
    same(queues.ask("Subscribe", events=["queue:paused", "stats:snapshot"])["ok"], True)
    refused = jobs.ask("Subscribe", events=["queue:*", "job:nothing"])
    same((refused["ok"], refused["error"]), (False, "Invalid: job:nothing"))
    client.good("POST", "/queues/sub/jobs", {"jobId": "s"})
    client.good("POST", "/queues/sub/pause")
    paused = until("the pause is told of", lambda: [event for event in queues.events() if event["event"] != "stats:snapshot"])[0]
    same((paused["event"], paused["data"]["queue"]), ("queue:paused", "sub"))
    assert paused["ts"] > 0
    same(until("the add is told of", jobs.events)[0]["event"], "job:pushed")
    same(jobs.ask("Unsubscribe")["subscribed"], [])
    told = len(jobs.events())
    client.good("POST", "/queues/sub/jobs", {})
    client.good("POST", "/queues/sub/resume")
    seen = len(queues.events())
    until("a snapshot", lambda: [event for event in queues.events()[seen:] if event["event"] == "stats:snapshot"])
    same(len(jobs.events()), told)
    same(client.good("GET", "/health")["connections"]["ws"], 2)
    for socket in (jobs, queues):
        socket.close()
    until("both have left", lambda: client.good("GET", "/health")["connections"]["ws"] == 0)


def test_commands(broker):
    """commands are answered as over TCP; the jobs that a client holds go back when it leaves, without having lost an attempt"""
    socket = Socket(Client(broker))
    same(socket.ask("PUSH", queue="work", name="n", data={"a": [1, None]}, jobId="w1")["id"], "w1")
    job = socket.ask("PULL", queue="work")["job"]
    same((job["id"], job["data"]), ("w1", {"a": [1, None]}))
    same(socket.ask("Nothing")["error"], "Unknown command: Nothing")
    same(socket.ask("Ping")["data"]["pong"], True)
    until("the add and the pull are told of", lambda: len(socket.events()) == 2)
    before = len(socket.told)
    for text in ("{", "5"):
        socket.send(text)
    until("both mistakes are told", lambda: len(socket.told) >= before + 2)
    same([answer["ok"] for answer in socket.told[before:]], [False, False])
    waits = Socket(Client(broker))
    waits.send({"cmd": "PULL", "queue": "work", "timeout": 60000, "reqId": "waits"})
    same(waits.ask("Ping")["ok"], True)
    socket.close()
    taken = until("the job goes to the next one", lambda: [answer for answer in waits.told if answer.get("reqId") == "waits"])[0]["job"]
    same((taken["id"], taken["attempts"]), ("w1", 0))
    same(waits.ask("ACK", id="w1", result=5)["ok"], True)
    waits.close()


def test_too_much(broker):
    """a message that is too large ends its connection, and no other"""
    first, second = Socket(Client(broker)), Socket(Client(broker))
    try:
        first.send("x" * (1 << 20) + "y")
    except (websocket.WebSocketException, OSError):
        pass  # The broker need not wait for the end of it.
    until("it is closed", lambda: not first.open)
    same(second.ask("Ping")["ok"], True)
    second.close()


def refused(status, client, **options):
    try:
        Socket(client, **options).close()
    except websocket.WebSocketBadStatusException as error:
        same(error.status_code, status)
    else:
        raise AssertionError("it was let in")


def test_strangers():
    """tokens and origins are asked for as everywhere, a token that goes takes its clients along, and who may only look does so"""
    with Broker(env={"AUTH_TOKENS": "one,two", "CORS_ALLOW_ORIGIN": "http://dash.example"}) as broker:
        known = Client(broker, Authorization="Bearer two")
        refused(401, Client(broker))
        refused(403, known, origin="http://evil.example")
        refused(403, known, host="evil.example")
        Socket(known, origin="http://dash.example").close()
        socket, page = Socket(known), Socket(Client(broker, Authorization=f"Bearer {broker.token}"))
        same([one.ask("ListQueues")["ok"] for one in (socket, page)], [True, True])
        broker.rpc({"type": "changeSetting", "change": {"setting": "tokens", "tokens": ["one"]}})
        until("its token is gone", lambda: not socket.open)
        same(page.ask("Ping")["ok"], True)
        page.close()
    with Broker(args=["--read-only"]) as broker:
        looking = Socket(Client(broker))
        same(looking.ask("PUSH", queue="q", name="n", data=1)["error"], "This broker's HTTP API is read-only")
        with broker.connect() as wire:
            wire.call("PUSH", queue="q", name="n", data=1)
        until("it is told of jobs", looking.events)
        looking.close()
