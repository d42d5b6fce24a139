"""The UI's previews and changes give the same results for a local bunqueue queue and a local BullMQ queue."""
import pytest

from kit.assertions import contains, same, until
from redis_server.test_actions import MAIL, Local


class Mail:
    """A queue of either library, whose jobs have custom IDs."""

    def __init__(self, local, wire, is_bullmq):
        self.local, self.wire, self.is_bullmq, self.id = local, wire, is_bullmq, MAIL if is_bullmq else "mail"
        self.ask, self.ref = local.ask, local.ref

    def add(self, job, key="user:42"):
        if self.is_bullmq:
            self.local.do("send", options={"jobId": job, "deduplication": {"id": key}})
        else:
            self.wire.call("PUSH", queue="mail", data={}, jobId=job, uniqueKey=key)

    def take(self):
        return self.local.do("take") if self.is_bullmq else self.wire.call("PULL", queue="mail")["job"]["id"]

    def complete(self):
        job = self.take()
        return self.local.do("complete", id=job) if self.is_bullmq else self.wire.call("ACK", id=job)

    def result(self, kind, **fields):
        result = self.ask(kind, **fields)
        return result["code"], result["message"]


@pytest.fixture(params=["bunqueue", "bullmq"])
def mail(request, server):
    with Local(server, "bullmq6") as local, local.program, server.connect() as wire:
        yield Mail(local, wire, request.param == "bullmq")


def test_release_and_undo(mail):
    mail.add("a")
    key = mail.ref()
    same(mail.result("releaseKey", **key), (None, "Released `user:42`."))
    same(mail.result("releaseKey", **key), ("gone", "Key `user:42` is already free. Nothing was changed."))
    same(mail.result("restoreKeys", keys=[key]), (None, "Key `user:42` is held by job `a` again."))
    assert mail.ask("releaseKey", **key)["ok"]
    mail.add("b")
    same(mail.result("restoreKeys", keys=[key]), ("keyTaken", "Cannot restore key `user:42`: it is now held by job `b`."))
    changed = ("changed", "The key has changed since it was loaded: it is now held by job `b` (waiting). Nothing was changed.")
    same([mail.result("releaseKey", **key), mail.result("setKeyWindow", ttlMs=1000, **key)], [changed, changed])


def test_owner_starts_after_the_preview(mail):
    mail.add("a")
    [key] = mail.ask("keysPreview", keys={"by": "refs", "keys": [mail.ref()]})["keys"]
    mail.take()
    same(mail.result("releaseKey", **key)[0], "changed")
    same([row["ownerState"] for row in mail.local.rows("keys")], ["active"])


def test_a_filter_retries_completed_jobs_only_if_it_selects_that_state(mail):
    mail.add("a")
    mail.complete()
    jobs = {"by": "matching", "queue": mail.id, "filter": ""}
    same(mail.result("bulkJobs", action="retry", jobs=jobs), ("notPossible", "Retried 0 jobs. 1 was skipped."))
    same(mail.result("bulkJobs", action="retry", jobs={**jobs, "state": "completed"}), (None, "Retried 1 job."))


def test_removals(mail):
    for job in "abc":
        mail.add(job, key=job)
    [row] = [row for row in mail.local.rows("jobs") if row["id"].endswith("a")]
    same(mail.result("removeJob", id=row["id"]), (None, "Removed job `a`."))
    preview = mail.local.preview("drain", mail.id)
    same((preview["possible"], preview["keys"]), (2, 2))
    mail.take()
    same(mail.result("drainQueue", queue=mail.id, plan=preview["plan"]),
         (None, "Drained `mail`: 1 job removed. Skipped 1 job that changed after the preview."))
    assert mail.local.purge("obliterate", mail.id)["ok"]
    same(mail.result("pauseQueue", queue=mail.id), ("gone", "Queue `mail` was not found."))


def test_obliterate_counts_the_jobs_that_cannot_come_back(mail):
    mail.add("a")
    if mail.is_bullmq:
        mail.local.do("flow", tree={"name": "parent", "queueName": "mail", "children": [{"name": "child", "queueName": "mail"}]})
    else:
        mail.wire.call("PUSH", queue="mail", data={}, jobId="child", parentId="pending")
        mail.wire.call("PUSH", queue="mail", data={}, dependsOn=["child"], childrenIds=["child"])
    contains(mail.local.preview("obliterate", mail.id)["copies"]["text"], "Copies of 3 jobs", "2 jobs of a flow")
    change = mail.local.purge("obliterate", mail.id)["savedChange"]
    same(mail.ask("bringBackPreview", id=change)["deletedTotal"], 1)


def test_obliterate_says_what_becomes_of_schedules(mail):
    mail.add("a")
    if mail.is_bullmq:
        mail.local.do("schedule", id="leap", repeat={"pattern": "0 0 29 2 *"})
    else:
        mail.wire.call("Cron", name="leap", queue="mail", data={}, schedule="0 0 29 2 *")
    contains(mail.local.preview("obliterate", mail.id)["note"], "1 schedule will " + ("also be deleted" if mail.is_bullmq else "be kept"))
    assert mail.local.purge("obliterate", mail.id)["ok"]
    same(len(mail.local.rows("schedules")), 0 if mail.is_bullmq else 1)


def test_a_bulk_release_warns_about_a_running_ttl(mail):
    mail.add("a")
    assert mail.ask("setKeyWindow", ttlMs=3_600_000, **mail.ref())["ok"]
    mail.complete()
    [group] = mail.ask("keysPreview", keys={"by": "refs", "keys": [mail.ref()]})["groups"]
    contains(group["next"], "only if it is safe to repeat the work")


def test_a_cleanup_warns_about_keys(mail):
    mail.add("a")
    mail.complete()
    contains(mail.ask("cleanPreview", queue=mail.id, state="completed", olderThanMs=0)["deleted"], "ID and key may become free")


def test_a_bulk_preview_lists_only_the_jobs_that_will_change(mail):
    mail.add("a")
    mail.complete()
    mail.add("b")
    ids = sorted(row["id"] for row in mail.local.rows("jobs"))
    mail.add("c", key="other")
    same(mail.take(), "b")
    preview = mail.ask("jobsPreview", action="remove", jobs={"by": "ids", "ids": ids})
    same((preview["total"], preview["possible"], [row["id"] for row in preview["sample"]]), (2, 1, ids[:1]))


def test_a_history_counts_every_unfinished_job(mail):
    mail.add("a")
    assert mail.ask("releaseKey", **mail.ref())["ok"]
    mail.add("b")
    contains(mail.ask("keyHistory", queue=mail.id, key="user:42", jobId=False)["result"], "is waiting. An older job has not finished.")


def test_obliterate_names_the_jobs_that_keep_a_queue(server):
    with Local(server, "bullmq6") as local, server.connect() as wire:
        child = wire.call("PUSH", queue="children", data={})["id"]
        wire.call("PUSH", queue="parents", data={}, dependsOn=[child])
        contains(local.purge("obliterate", "children")["message"], "still has 1 job that a parent in another queue needs")


def test_the_debounce_option_of_bunqueue_is_explained(server):
    with server.connect() as wire:
        wire.call("PUSH", queue="mail", data={}, debounceId="user:42", debounceTtl=5_000)
    notes = {fact["label"]: fact["text"] for fact in server.rpc({"type": "adds", "limit": 1})["rows"][0]["facts"]}
    contains(notes["option had no effect"], "Use `deduplication`")


def test_a_replay_recreates_a_bullmq_queue_although_its_options_look_like_those_of_bull(server):
    with Local(server, "bullmq6") as local, local.program:
        local.do("send", options={"delay": 0, "attempts": 1, "timestamp": 1_700_000_000_000})
        assert local.purge("obliterate")["ok"]
        assert server.replay(1)["ok"]
        same(local("EXISTS", "bull:mail:events"), 1)


def test_a_history_shows_that_a_key_outlived_its_job(server):
    with Local(server, "bullmq6") as local, local.program, server.client() as client, server.connect() as wire:
        Mail(local, wire, True).add("a")
        client("DEL", "bull:mail:a", "bull:mail:wait")
        deleted_at = wire.call("Ping")["data"]["time"]
        until("the clock has advanced", lambda: wire.call("Ping")["data"]["time"] > deleted_at)
        assert local.ask("releaseKey", **local.ref())["ok"]
        events = local.ask("keyHistory", queue=MAIL, key="user:42", jobId=False)["events"]
        same([event["text"] for event in events[-2:]], ["Job `a` was removed", "The key was released"])
