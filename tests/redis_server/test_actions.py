"""The UI's changes to local BullMQ and Bull queues leave the same data as the libraries' own calls."""
import contextlib
import json
import sqlite3
from concurrent.futures import ThreadPoolExecutor
from urllib.error import HTTPError

import pytest

from attach.servers import Program, Redis
from kit.assertions import contains, same
from redis_server.client import TextClient

HOUR = 3_600_000
MAIL = "mail@bullmq"
ALL = pytest.mark.parametrize("local", ["bullmq5", "bullmq6", "bull4"], indirect=True)


class Local(TextClient):
    meaning, _value = Redis.meaning, Redis._value

    def __init__(self, broker, library):
        super().__init__(broker)
        self.broker, self.library, self.is_bull, self.program = broker, library, library == "bull4", Program(self)

    def ask(self, kind, **fields):
        try:
            return self.broker.rpc({"type": kind, **fields})
        except HTTPError as error:
            return {"ok": False, **json.load(error)}

    def rows(self, kind):
        return self.ask(kind, limit=200)["rows"]

    def do(self, action, queue="mail", prefix="bull", **fields):
        return self.program.ask(action, self.library, prefix, queue, **fields)

    def key(self, name, **options):
        return {"debounce" if self.is_bull else "deduplication": {"id": name, **options}}

    def data(self, queue):
        """Leaves out what differs between two queues that were filled alike."""
        found = {name.split(":", 2)[2]: value for name, value in self.meaning(f"bull:{queue}:").items()}
        return {name: value.get("data") if isinstance(value, dict) else name.endswith(":lock") or value for name, value in found.items()}

    def fill(self, queue):
        """Adds one finished job of each kind, an active one, three that wait, and a schedule. Returns the IDs of those three."""
        for ending in ("complete", "fail", None):
            job = self.do("send", queue, options=self.key(f"to-{ending}", ttl=HOUR))
            self.do("take", queue)
            if ending:
                self.do(ending, queue, id=job)
        jobs = [self.do("send", queue, options=options) for options in (self.key("k"), {"priority": 3}, {"delay": HOUR, "jobId": "later"})]
        self.do("log", queue, id=jobs[0], line="hello")
        self.do("schedule", queue, id="yearly", repeat={"pattern": "0 0 29 2 *"})
        return jobs

    def preview(self, action, queue=MAIL):
        return self.ask("jobsPreview", action=action, jobs={"by": "matching", "queue": queue, "filter": ""})

    def purge(self, action, queue=MAIL):
        return self.ask(f"{action}Queue", queue=queue, plan=self.preview(action, queue)["plan"])

    def ref(self):
        (row,) = self.rows("keys")
        return {name: row[name] for name in ("queue", "key", "ownerId", "generation")}


@pytest.fixture
def local(request, server):
    with Local(server, getattr(request, "param", "bullmq6")) as opened, opened.program:
        yield opened


@ALL
@pytest.mark.parametrize("is_paused", [False, True])
def test_drain(local, is_paused):
    for queue in ("mail", "twin"):
        jobs = local.fill(queue)
        local.do("pause" if is_paused else "open", queue)
    preview = local.preview("drain")
    same((preview["possible"], preview["keys"], preview["counts"]["delayed"]), (3, 1, 1))
    contains(local.purge("drain")["message"], "Drained `mail`: 3 jobs removed.", "Kept 1 job")
    if local.is_bull:
        # Bull's own `empty()` leaves stuck keys and job IDs behind, stops schedules and resumes the queue.
        for job in jobs:
            local.do("remove", "twin", id=job)
    else:
        local.do("call", "twin", method="drain", args=[True])
    same(local.data("mail"), local.data("twin"))
    same([can["allowed"] for can in local.rows("queues")[0]["can"] if can["action"] == "obliterate"], [True])


@ALL
def test_obliterate_spares_similar_names(local):
    for prefix, queue in (("bull", "mail2"), ("bull:mail", "de"), ("bull:mail", "1"), ("bull:mail", "metrics"), ("shop", "mail")):
        local.do("send", queue, prefix, options=local.key("k", ttl=HOUR))
        local.do("fail", queue, prefix, id=local.do("take", queue, prefix))
    local("SET", "bull:mail:template", "Hello")
    others = local.meaning("")
    local.fill("mail")
    contains(local.preview("obliterate")["note"], "1 schedule will also be deleted")
    contains(local.purge("obliterate")["message"], "Obliterated `mail`")
    same(local.meaning(""), others)
    same([row for kind in ("keys", "jobs", "schedules") for row in local.rows(kind) if row["queue"] == MAIL], [])
    same(local.preview("obliterate")["message"], "Queue `mail` was not found.")
    local.fill("twin")
    local.do("call", "twin", method="obliterate", args=[{"force": True}])
    # Bull leaves its keys behind.
    same([name for name in local.data("twin") if not (local.is_bull and name.startswith("de:"))], [])


@ALL
@pytest.mark.parametrize("action", ["drain", "obliterate"])
def test_jobs_that_changed_after_the_preview_are_kept(local, action):
    taken, edited, reused, planned = [local.do("send", options={"jobId": name}) for name in "abcd"]
    plan = local.preview(action)["plan"]
    local.do("take")
    local("HSET", f"bull:mail:{edited}", "data", "{}")
    local.do("remove", id=reused)
    local.do("send", options={"jobId": reused})
    added = local.do("send")
    result = local.ask(f"{action}Queue", queue=MAIL, plan=plan)
    contains(result["message"], "Skipped 3 jobs" if action == "drain" else "The queue was kept")
    same([local.do("state", id=job) for job in (taken, edited, reused, added, planned)], ["active", "waiting", "waiting", "waiting", None])
    contains(local.ask(f"{action}Queue", queue=MAIL, plan=plan)["message"], "already confirmed")


def test_flows_lose_no_child_that_a_remaining_parent_needs(local):
    family = {"name": "parent", "queueName": "mail", "children": [{"name": "child", "queueName": "mail"}]}
    for tree in (family, {"name": "report", "queueName": "reports", "children": [family]}):
        local.do("flow", tree=tree)
    same(local.preview("drain")["possible"], 0)
    contains(local.purge("obliterate")["message"], "Removed 2 jobs", "The queue was kept")
    local("SET", "bull:mail:de:stuck", "99")
    for queue in ("reports@bullmq", MAIL):
        assert local.purge("obliterate", queue)["ok"]
    same(local("KEYS", "*"), [])


def test_a_queue_of_several_pages(local):
    local.do("many", count=700, options=[{}, {"delay": HOUR}])
    contains(local.purge("drain")["message"], "1,400 jobs removed")


@ALL
def test_delete_a_schedule(local):
    for queue in ("mail", "twin"):
        local.fill(queue)
        local.do("schedule", queue, id="yearly2", repeat={"pattern": "0 0 29 2 *"})
    name = local.rows("schedules")[0]["name"]
    with local.broker.connect() as wire:
        assert wire.call("Cron", name=name, queue="other", data={}, repeatEvery=HOUR)["ok"]
        texts = [local.ask("deleteSchedulePreview", name=name, queue=queue)["text"] for queue in ("other", MAIL)]
        contains(texts[0], "Existing jobs will be kept.")
        contains(texts[1], "next run will be deleted", "A copy will be kept", "cannot be brought back")
        same([local.ask("actOnSchedule", name=name, act="delete", queue=queue)["ok"] for queue in ("mail", MAIL, MAIL)], [False, True, False])
        assert wire.call("CronGet", name=name)["ok"]
    local.do("call", "twin", method="removeRepeatableByKey" if local.is_bull else "removeJobScheduler", args=[name])
    same(local.data("mail"), local.data("twin"))


@pytest.mark.parametrize("local", ["bullmq5", "bullmq6"], indirect=True)
@pytest.mark.parametrize("action", ["delete", "obliterate"])
def test_a_schedule_that_changed_after_the_preview_is_kept(local, action):
    def preview():
        planned = local.preview(action) if action == "obliterate" else local.ask("deleteSchedulePreview", name="daily", queue=MAIL)
        kind = "obliterateQueue" if action == "obliterate" else "actOnSchedule"
        return lambda: local.ask(kind, name="daily", act="delete", queue=MAIL, plan=planned["plan"])

    repeat, template = {"pattern": "0 0 29 2 *"}, {"name": "report", "data": {}, "opts": {"attempts": 2, "removeOnFail": 5}}
    local.do("schedule", id="daily", repeat=repeat, template=template)
    for changed, change in ((repeat, {"pattern": "0 1 29 2 *"}), (repeat, {"limit": 9}), (template, {"data": {"to": "all"}})):
        confirm = preview()
        changed.update(change)
        local.do("schedule", id="daily", repeat=repeat, template=template)
        before = local.data("mail")
        contains(confirm()["message"], "The queue was kept" if action == "obliterate" else "changed after the preview")
        same(local.data("mail"), before)

    # A program saves its schedules again at each start.
    confirm = preview()
    local.do("schedule", id="daily", repeat=repeat, template=template)
    confirm()
    same(local("KEYS", "bull:mail:repeat*"), [])


@pytest.mark.parametrize("local", ["bullmq4", "bullmq5", "bull4"], indirect=True)
@pytest.mark.parametrize("action", ["delete", "obliterate"])
def test_a_repeatable_job_with_a_new_template_is_kept(local, action):
    def add(data, **options):
        for row in local.rows("schedules"):
            local.do("call", method="removeRepeatableByKey", args=[row["name"]])
        local.do("send", data=data, options={"repeat": {"cron" if local.is_bull else "pattern": "0 0 29 2 *"}, **options})

    add({"v": 1})
    schedule = {"name": local.rows("schedules")[0]["name"], "queue": MAIL}
    kind = "obliterateQueue" if action == "obliterate" else "actOnSchedule"
    for options, is_deleted in (({}, False), ({"attempts": 7}, False), ({"attempts": 7}, True)):
        planned = local.preview(action) if action == "obliterate" else local.ask("deleteSchedulePreview", **schedule)
        add({"v": 2}, **options)
        result = local.ask(kind, act="delete", plan=planned["plan"], **schedule)
        same((result["ok"], local("ZCARD", "bull:mail:repeat"), local("ZCARD", "bull:mail:delayed")), (is_deleted, *[1 - is_deleted] * 2))


@pytest.mark.parametrize("local", ["bullmq5"], indirect=True)
@pytest.mark.parametrize("action", ["delete", "obliterate"])
def test_a_repeatable_job_that_has_run_and_is_added_again_is_kept(local, action):
    def add(version, attempts):
        options = {"repeat": {"pattern": "0 0 29 2 *"}, "attempts": attempts, "removeOnComplete": True}
        return local.do("send", data={"v": version}, options=options)

    job = add(1, 3)
    schedule = {"name": local.rows("schedules")[0]["name"], "queue": MAIL}
    kind = "obliterateQueue" if action == "obliterate" else "actOnSchedule"
    for version, attempts, is_deleted in ((2, 3, False), (1, 7, False), (1, 7, True)):
        local.do("promote", id=job)
        local.do("complete", id=local.do("take"))
        planned = local.preview(action) if action == "obliterate" else local.ask("deleteSchedulePreview", **schedule)
        job = add(version, attempts)
        result = local.ask(kind, act="delete", plan=planned["plan"], **schedule)
        same((result["ok"], local("ZCARD", "bull:mail:repeat"), local("ZCARD", "bull:mail:delayed")), (is_deleted, *[1 - is_deleted] * 2))


@pytest.mark.parametrize(("local", "is_legacy"), [("bullmq5", False), ("bullmq6", False), ("bullmq5", True), ("bull4", True)], indirect=["local"])
@pytest.mark.parametrize("options", [{}, {"attempts": 3, "backoff": 50, "removeOnComplete": True, "priority": 2}], ids=["defaults", "options"])
def test_a_run_after_the_preview_does_not_keep_a_schedule(local, is_legacy, options):
    repeat = {"every": HOUR, "limit": 9}
    if is_legacy:
        first = local.do("send", options={"repeat": repeat, **options})
    else:
        first = local.do("schedule", id="daily", repeat=repeat, template={"name": "report", "data": {"all": True}, "opts": options})
    [row] = local.rows("schedules")
    schedule = {"name": row["name"], "queue": MAIL}
    plan = local.ask("deleteSchedulePreview", **schedule)["plan"]
    if local.do("state", id=first) == "delayed":
        local.do("promote", id=first)
    local.do("complete", id=local.do("take"))
    contains(local.ask("actOnSchedule", act="delete", plan=plan, **schedule)["message"], "Deleted schedule")
    same(local.rows("schedules"), [])
    contains(local.ask("deleteSchedulePreview", **schedule)["message"], "no longer exists")


@pytest.mark.parametrize("local", ["bullmq6"], indirect=True)
def test_deleting_a_schedule_saves_the_latest_version_of_its_next_job(local):
    job = local.do("schedule", id="yearly", repeat={"pattern": "0 0 29 2 *"}, template={"name": "report", "data": {}, "opts": {"attempts": 2}})
    # A removal creates the file of saved jobs.
    local.do("send")
    local.purge("drain")
    with contextlib.closing(sqlite3.connect(local.broker.activity_env["ONCEOVER_SAVED_JOBS"])) as file, ThreadPoolExecutor() as pool:
        # The lock holds the change between its read and its deletion.
        file.execute("BEGIN IMMEDIATE")
        deletion = pool.submit(local.ask, "actOnSchedule", name="yearly", act="delete", queue=MAIL)
        for version in range(500):
            local("HSET", f"bull:mail:{job}", "data", version)
        file.rollback()
        assert deletion.result()["ok"]
        same(file.execute("SELECT data FROM jobs WHERE id = ?", [job]).fetchall(), [("499",)])


@ALL
def test_set_ttl_and_release_can_be_undone(local):
    job = local.do("send", options=local.key("k"))
    before = local.data("mail")
    for kind, fields, minutes in (("setKeyWindow", {"ttlMs": HOUR}, 60), ("releaseKey", {}, 0)):
        undo = local.ask(kind, **local.ref(), **fields)["undo"]
        same(round(local("PTTL", "bull:mail:de:k") / 60_000), minutes)
        assert local.data("mail") != before
        assert local.broker.rpc(undo)["ok"]
        same(local.data("mail"), before)
    seen = local.ref()
    contains(local.ask("setKeyWindow", **seen, ttlMs=0)["message"], "ttlMs")
    local.do("remove", id=job)
    local.do("send", options=local.key("k"))
    same((local.ask("setKeyWindow", **seen, ttlMs=HOUR)["code"], local("PTTL", "bull:mail:de:k")), ("changed", -1))


@ALL
def test_a_finished_jobs_key_can_be_held_longer_but_not_forever(local):
    local.do("send", options=local.key("k", ttl=HOUR))
    local.do("complete", id=local.do("take"))
    local.do("send", options=local.key("k", ttl=HOUR))
    contains(local.ask("setKeyWindow", **local.ref())["message"], "would be stuck")
    assert local.ask("setKeyWindow", **local.ref(), ttlMs=9 * HOUR)["ok"]
    page = local.ask("keys", limit=1)
    (row,) = page["rows"]
    same((round((row["expiresAt"] - page["now"]) / HOUR), row["ttlMs"], row["attention"]), (9, None, []))


@ALL
def test_replay_after_a_restart_without_the_queue(local, server):
    options = {**local.key("k", replace=True), "attempts": 5}
    for queue, name in (("mail", "first"), ("mail", "second"), ("twin", "second")):
        local.do("send", queue, name=name, data={"v": name}, options=options)
    assert server.replay(2)["ok"]
    assert local.purge("obliterate")["ok"]
    local.program.end()
    server.stop()
    server.start()
    with Local(server, local.library) as again, again.program:
        assert server.replay(2)["ok"]
        same([(row["replayOf"], row["chip"]) for row in again.rows("adds")[:2]], [(2, "created"), (2, "returned")])
        same({**again.data("mail"), "meta": None}, {**again.data("twin"), "meta": None})
        same(len({row["library"] for row in again.rows("queues")}), 1)
        same(again.do("take"), "1")
        same([entry["summary"] for entry in again.ask("activity")["rows"][:2]],
             ["Replayed add #2 in `mail@bullmq`, which created job `1`", "Obliterated queue `mail@bullmq`"])


@ALL
def test_delete_all_queues(local):
    local("SET", "session:1", "kept")
    local.fill("mail")
    local("SELECT", 3)
    for queue in ("mail", "shop:mail@bullmq-3"):
        assert local.ask("sendAdd", queue=queue, name="n", dataText="{}")["ok"]
    contains(local.ask("changeSetting", change={"setting": "empty"})["message"], "3 queues")
    same((local("KEYS", "*"), local("SELECT", 0), local("KEYS", "*"), local.rows("queues")), ([], "OK", ["session:1"], []))


def test_bunqueues_own_features_are_refused(local):
    local.fill("mail")
    before, config = local.meaning(""), local.rows("queues")[0]["config"]
    rule = {"rule": {"extend": False, "replace": False}, "mark": False}
    by_queue = {"useRule": rule, "rulePreview": rule, "whatIf": {}, "whatIfScenario": {}, "groups": {}, "changeLimits": {"concurrency": 1},
                "pauseGroup": {"group": "g", "paused": True}, "configureQueue": {"config": config}, "deadLetterLimitPreview": {"limit": 1},
                "addWebhook": {"url": local.broker.url, "events": ["job.failed"]}}
    requests = [(kind, {**fields, "queue": queue}) for kind, fields in by_queue.items() for queue in (MAIL, "mail")]
    requests += [("failJob", {"id": f"{MAIL}/3"}),
                 ("startRun", {"add": {"queue": MAIL}, "times": 2, "gapMs": 0, "connections": 1})]
    for kind, fields in requests:
        contains(local.ask(kind, **fields)["message"], "Only bunqueue queues support", "`mail` is a BullMQ")
    same((local.meaning(""), [row["name"] for row in local.rows("queues")]), (before, [MAIL]))
    same(local.ask("job", id="gone@bullmq/1")["message"], "BullMQ queue `gone` was not found on the local broker.")


def test_a_redis_connection_cannot_be_drained(local):
    with Redis() as redis, Program(redis) as program:
        program.ask("send", "bullmq6", "bull", "mail")
        at = local.ask("openPlace", address=redis.url)["address"]
        assert local.ask("allowChanges", at=at, allowed=True)["ok"]
        for action in ("drain", "obliterate"):
            preview = local.ask("jobsPreview", at=at, action=action, jobs={"by": "matching", "queue": "mail", "filter": ""})
            contains(preview["message"], "only on the local broker")
            contains(local.ask(f"{action}Queue", at=at, queue="mail")["message"], "not supported")
        same(redis("LLEN", "bull:mail:wait"), 1)
