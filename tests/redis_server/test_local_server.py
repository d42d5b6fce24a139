"""The local broker's lists, alerts and add log cover bunqueue's queues and those of BullMQ."""
import json
import random
from contextlib import ExitStack
from types import SimpleNamespace

import pytest

from attach.servers import Program, rows
from kit.assertions import contains, same, until
from kit.rest import Client as Rest
from redis_server.client import Client

HOUR = 3_600_000


class Local:
    def __init__(self, broker, stack):
        self.broker, self.stack, self.programs = broker, stack, {}

    def ask(self, kind, **fields):
        return self.broker.rpc({"type": kind, **fields})

    def bullmq(self, do, queue="mail", prefix="bull", db=0, **more):
        if db not in self.programs:
            self.programs[db] = self.stack.enter_context(Program(SimpleNamespace(url=f"redis://127.0.0.1:{self.broker.port}/{db}")))
        return self.programs[db].ask(do, "bullmq6", prefix, queue, **more)

    def push(self, **fields):
        with self.broker.connect() as wire:
            assert wire.call("PUSH", queue="mail", data={}, **fields)["ok"]

    def pages(self, kind, limit=200, **query):
        found, after = [], None
        while True:
            page = self.ask(kind, limit=limit, after=after, **query)
            found += page["rows"]
            if not (after := page["next"]):
                return found

    def fill(self, count):
        """Spreads the keys over four queues named `mail`."""
        places = [None, {}, {"prefix": "shop"}, {"db": 3}]
        for number in range(count):
            key, ttl = f"user:{number:02}", HOUR * (number + 1)
            if (place := places[number % 4]) is None:
                self.push(uniqueKey=key, dedup={"ttl": ttl})
            else:
                self.bullmq("send", options={"deduplication": {"id": key, "ttl": ttl}}, **place)


@pytest.fixture
def local(broker):
    with ExitStack() as stack:
        yield Local(broker, stack)


def test_one_log_with_search_groups_export_and_restart(local, broker):
    for word in ("first", "second", "third"):
        local.bullmq("send", data={"pad": "x" * 2000, "word": word}, options={"deduplication": {"id": "user:42"}})
        local.push()
    local.stack.close()
    for _ in range(2):
        adds = local.pages("adds")
        same([(add["seq"], add["queue"]) for add in adds], [(seq, "mail@bullmq" if seq % 2 else "mail") for seq in range(6, 0, -1)])
        same([add["lost"] for add in local.pages("adds", filter="third")], ['word="third" (job will use "first")'])
        same(sum(add["group"]["count"] for add in local.pages("adds", grouped=True, chip="dataDiffers")), 2)
        contains(local.ask("add", seq=5)["ownerData"]["text"], "first")
        exported = json.loads(local.ask("exportAdds", query={"filter": "third"}, format="ndjson")["text"])
        same((exported["key"], exported["job"], json.loads(exported["data"])["word"]), ("user:42", "1", "third"))
        total = local.ask("history", period="hour")["total"]
        same((total["created"], total["absorbed"]), (4, 2))
        same([(key["collapsed"], key["lastDecision"]["chip"]) for key in local.pages("keys")], [(2, "returned")])
        broker.stop()
        broker.start()


def test_a_flush_removes_only_its_own_rows(local, broker):
    local.fill(4)
    same(len(local.pages("keys")), 4)
    with Client(broker.port) as client:
        client("FLUSHDB")
    for kind in ("adds", "keys", "jobs"):
        same(sorted(row["queue"] for row in local.pages(kind)), ["mail", "mail@bullmq-3"])


def test_pages_have_each_row_once_and_in_order(local):
    local.fill(22)
    keys = [f"user:{number:02}" for number in range(22)]
    for limit in (1, 5, 22):
        for sort in ("attention", "timeLeft", "key"):
            same([row["key"] for row in local.pages("keys", limit, sort=sort)], keys)
        same([row["key"] for row in local.pages("keys", limit, sort="key", reverse=True)], keys[::-1])
        same(sorted(row["key"]["key"] for row in local.pages("jobs", limit)), keys)
        times = [row["createdAt"] for row in local.pages("jobs", limit, sort="created")]
        same((len(times), times), (22, sorted(times, reverse=True)))
    counts = local.ask("overview")["counts"]
    same([local.ask("overview")["workers"], sum(queue["workers"] for queue in local.ask("queues")["rows"])], [3, 3])
    same([counts[name] for name in ("logged", "keys", "jobs", "queues")], [22, 22, 22, 4])
    for kind in ("adds", "keys", "jobs"):
        for queue, wanted in (("mail", "mail"), ("mail@bullmq", "mail@bullmq"), ("shop:mail", "shop:mail@bullmq")):
            same({row["queue"] for row in local.pages(kind, filter=f'queue:="{queue}"')}, {wanted})
    contains(local.ask("jobs", filter="reason:stalled", limit=5)["note"], "BullMQ queues were not searched")


def test_a_mixed_selection_changes_only_what_its_preview_showed(local):
    local.fill(3)
    everything = {"by": "matching", "filter": ""}
    released = local.ask("releaseKeys", keys=local.ask("keysPreview", keys={**everything, "chip": "all"})["keys"], leaveOutActive=False)
    same((released["message"], local.pages("keys")), ("Released 3 keys.", []))
    preview = local.ask("jobsPreview", action="remove", jobs=everything)
    same(preview["possible"], 3)
    contains(preview["copies"]["text"], "bunqueue: A copy will be kept", "BullMQ: Copies of 2 jobs")
    later = [f"mail@bullmq-3/{local.bullmq('send', db=3)}", f"mail@bullmq/{local.bullmq('send')}"]
    assert local.ask("bulkJobs", action="remove", jobs=everything, plan=preview["plan"])["ok"]
    for queue in (None, "mail"):
        local.ask("bulkJobs", action="remove", jobs={**everything, "queue": queue})
    same(sorted(row["id"] for row in local.pages("jobs")), later)


def test_keys_follow_every_commit(local, broker):
    """Compares the incrementally updated list with a scan by the command line."""
    chance, active = random.Random(1), []
    for step in range(90):
        name = f"k{chance.randrange(5)}"
        match chance.choice(["key", "ttl", "id", "take", "take", "finish", "finish", "release", "clean"]):
            case "key" | "ttl" as kind:
                local.bullmq("send", options={"deduplication": {"id": f"{kind}:{name}", **({"ttl": HOUR} if kind == "ttl" else {})}})
            case "id":
                for _ in range(2):
                    local.bullmq("send", options={"jobId": name})
            case "take":
                active += filter(None, [local.bullmq("take")])
            case "finish" if active:
                local.bullmq(chance.choice(["complete", "fail"]), id=active.pop())
            case "release":
                local.bullmq("release", key=f"ttl:{name}")
            case "clean":
                local.bullmq("clean", state="failed", limit=1)
        listed = sorted((row["key"], row["ownerState"], row["stuck"]) for row in local.pages("keys"))
        if step % 10 == 9:
            same(listed, sorted((row["key"], row["ownerState"], row["stuck"]) for row in rows("keys", f"redis://127.0.0.1:{broker.port}")))


def test_more_changes_than_the_server_lists_are_found_by_a_scan(local, broker):
    local.bullmq("add", key="released")
    same(len(local.pages("keys")), 1)
    with Client(broker.port) as client:
        filler = [word for number in range(5000) for word in (f"cache:{number}", "")]
        client.pipeline([["MSET", *filler], ["DEL", "bull:mail:de:released"], ["SET", "bull:mail:de:stray", "99"]])
    same([(row["key"], row["ownerState"]) for row in local.pages("keys")], [("stray", "gone")])


def test_a_stuck_job_id_raises_an_alert_without_a_window(local, broker):
    local.bullmq("send", options={"jobId": "order-42"})
    local.bullmq("fail", id=local.bullmq("take"))
    local.bullmq("send", options={"jobId": "order-42"})
    until("the alert is logged", lambda: "Stuck" in "".join(broker.output))
    same([(alert["kind"], alert["queue"]) for alert in local.ask("alerts")["active"]], [("stuck_job_ids", "mail@bullmq")])
    assert local.ask("why", queue="mail", key="order-42")["answers"][0]["stuck"]
    same(local.ask("history", queue="mail", period="hour")["total"]["failed"], 1)


def test_a_namesake_hides_no_stuck_job_id(local, broker):
    local.push()
    local.bullmq("send", options={"jobId": "order-42"})
    local.bullmq("fail", id=local.bullmq("take"))
    local.bullmq("send", options={"jobId": "order-42"})
    api = Rest(broker)
    for answer in (*rows("why", "--port", str(broker.port), "--queue", "mail", "order-42"), api.good("GET", "/queues/mail/why/order-42")):
        same((answer["queueId"], answer["stuck"]), ("mail@bullmq", True))
    for path in ("/queues/mail/counts?system=bullmq", "/queues/mail@bullmq/counts"):
        contains(api.ask("GET", path)[1]["error"], "only bunqueue queues")


def test_an_add_does_not_describe_a_later_job_with_its_id(local):
    local.bullmq("remove", id=local.bullmq("send", options={"jobId": "order-42"}))
    local.bullmq("send", options={"jobId": "order-42"})
    same([local.ask("add", seq=seq)["since"] for seq in (1, 2)], ["The job no longer exists. A later add reused its ID.", "The job is now waiting."])


def test_an_add_is_not_stuck_because_of_a_later_job_with_its_id(local):
    def send():
        return local.bullmq("send", options={"jobId": "order-42"})

    send()
    local.bullmq("remove", id=send())
    send()
    local.bullmq("fail", id=local.bullmq("take"))
    send()
    same([row["seq"] for row in local.pages("adds") if any(fact["label"] == "stuck job ID" for fact in row["facts"])], [4])


def test_the_queues_are_listed_and_writable_after_a_reset(local):
    local.fill(4)
    same(len(local.pages("keys")), 4)
    assert local.ask("changeSetting", change={"setting": "startAfresh"})["ok"]
    same([local.pages(kind) for kind in ("adds", "keys", "jobs")], [[], [], []])
    added = local.ask("sendAdd", queue="sms@bullmq", name="n", dataText="1")
    same([(row["seq"], row["jobId"], row["client"]) for row in local.pages("adds")], [(added["seq"], "sms@bullmq/1", "UI")])


def add_flow(local, parent, child):
    children = [{"name": "part", "queueName": "parts", "opts": {"jobId": child}}]
    local.bullmq("flow", tree={"name": "report", "queueName": "mail", "opts": {"jobId": parent}, "children": children})


@pytest.mark.parametrize("child", [0, 1], ids=["custom ID", "generated ID"])
def test_a_parent_is_listed_while_its_child_has_failed(local, child):
    add_flow(local, "rep-1", "part-1")
    local.bullmq("send", "parts", options={"parent": {"id": "rep-1", "queue": "bull:mail"}})
    failed = [local.bullmq("take", "parts") for _ in range(2)][child]
    same(local.pages("keys"), [])
    local.bullmq("fail", "parts", id=failed)
    same([row["missingOwner"] for row in local.pages("keys", filter="rep-1")], ["Job rep-1 is waiting for a failed job"])
    local.bullmq("retry", "parts", id=failed, state="failed")
    same(local.pages("keys"), [])


def test_a_parent_whose_only_child_was_rejected_is_blocked(local, broker):
    for parent in ("rep-1", "rep-2"):
        add_flow(local, parent, "part-1")
    assert "blocker" not in local.ask("job", id="mail@bullmq/rep-1")
    same(local.ask("job", id="mail@bullmq/rep-2")["blocker"]["title"], "Blocked: no children")
    contains(json.dumps(rows("adds", "--port", str(broker.port))), "another parent. The requested job ID was `part-1`.")


def test_a_bunqueue_job_that_waits_without_children_is_blocked(local, broker):
    local.push(jobId="rep-1")
    with broker.connect() as wire:
        wire.call("PULL", queue="mail")
        assert wire.call("MoveToWaitingChildren", id="rep-1")["ok"]
    same(local.ask("job", id="rep-1")["blocker"]["title"], "Blocked: no children")


def test_a_deferred_add_says_what_became_of_it(local, broker):
    def send():
        local.bullmq("send", options={"deduplication": {"id": "doc", "keepLastIfActive": True}})
        local.push(uniqueKey="doc", dedup={"keepLastIfActive": True})

    with broker.connect() as wire:
        send()
        active = local.bullmq("take"), wire.call("PULL", queue="mail")["job"]["id"]
        send()
        send()
        local.bullmq("complete", id=active[0])
        assert wire.call("ACK", id=active[1])["ok"]
        created = f"`{local.bullmq('take')}`", "…" + wire.call("PULL", queue="mail")["job"]["id"][-6:]
    adds = [local.ask("add", seq=seq) for seq in range(3, 7)]
    overwritten = ["A later add overwrote this one, so it never ran."] * 2
    same([add["since"] for add in adds], overwritten + [f"This add later became job {job}." for job in created])
    for add in adds:
        contains(add["steps"][-1], "was active")


def test_an_add_says_that_its_queue_is_paused(local, broker):
    local.fill(2)
    with broker.connect() as wire:
        for command in ("Pause", "Resume"):
            assert wire.call(command, queue="mail")["ok"]
            local.bullmq(command.lower())
            same(["The queue is paused." in (local.ask("add", seq=seq).get("since") or "") for seq in (1, 2)], [command == "Pause"] * 2)
