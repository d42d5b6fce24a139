"""Sends the requests of the UI, for the local broker or for a connection to it."""
import json
import re
from typing import Any
from urllib.parse import unquote

from agreement.facts import Facts, Item, LoggedAdd, Questions, obstacle_facts, plain, short_queue, warning_facts, why_facts
from agreement.libraries import TOKEN, Json, Library
from kit.broker import Broker
from kit.rest import Client

OUTCOMES = {"created": "creates", "moved": "creates", "twin": "creates", "replaced": "replaces", "returned": "duplicate",
            "extended": "duplicate", "held": "deferred", "rejected": "rejected"}
FINISHED = ("completed", "failed", "gone")


class Refused(Exception):
    pass


def job_id(qualified: str | None) -> str | None:
    return qualified and unquote(qualified.rpartition("/")[2])


def job_of(row: Json) -> Item:
    return Item(short_queue(row["queue"]), job_id(row["id"]))


def key_of(row: Json) -> Item:
    return Item(short_queue(row["queue"]), row["key"])


def job_facts(row: Json) -> Json:
    facts = {name: row[name] for name in ("name", "state", "error", "createdAt", "runAt", "finishedAt", "attemptsMade")}
    return facts | {"key": row["key"] and row["key"]["key"], "holds_key": row["key"] and row["key"]["held"]}


def key_facts(row: Json) -> Json:
    return {"owner": job_id(row["ownerId"]), "stuck": row["stuck"], "expires": row["expiresAt"] is not None, "shown_state": row["ownerState"]}


def add_facts(row: Json) -> Json:
    end = row.get("end")
    return {"decision": row["decision"], "job": job_id(row["jobId"]), "at": row["at"], "identity": row["idText"], "reason": plain(row["why"]),
            "end": end and (end["state"], end["isRemoved"], end["error"]), "status": row.get("status")}


class Ui:
    def __init__(self, facts: Facts, broker: Broker, library: Library, is_connection: bool) -> None:
        self.facts = facts
        self.http = Client(broker, Authorization=f"Bearer {broker.token}")
        self.name = "connection" if is_connection else "ui"
        self.suffix = "" if is_connection else library.suffix
        self.at = None
        if is_connection:
            # A connection that is opened with a password starts with an empty cache.
            self.at = self.ask("openPlace", address=library.address, password=TOKEN)["address"]
        self.jobs = {job_of(row): row for row in self.rows("jobs", sort="created")}
        self.adds = self.rows("adds")[::-1]
        self.removed_rows = [] if is_connection else self.rows("jobs", removed="only")

    def ask(self, kind: str, **fields: Any) -> Json:
        status, response = self.http.ask("POST", "/rpc", {"type": kind, "at": self.at, **fields})
        assert status < 500, response
        if status != 200:
            raise Refused(response["message"])
        return response

    def rows(self, kind: str, **fields: Any) -> list[Json]:
        page = self.ask(kind, limit=200, **fields)
        rest = self.rows(kind, **fields | {"after": page["next"]}) if page["next"] else []
        return page["rows"] + rest

    def report(self, topic: str, subject: Any = "", /, **facts: Any) -> None:
        self.facts.report(self.name, topic, subject, **facts)

    def report_drawer(self, topic: str, subject: Any, /, **facts: Any) -> None:
        self.facts.report(f"{self.name} drawer", topic, subject, **facts)

    def answer(self, questions: Questions) -> None:
        self.list_jobs(questions.filter)
        self.list_keys(questions.names)
        self.list_queues()
        self.report("adds", count=len(self.adds))
        for position, row in enumerate(self.adds):
            self.report("add", position, **add_facts(row))
        for job in questions.jobs:
            self.open_job("job", job, self.ask("job", id=self.jobs[job]["id"]))
        for job in [] if self.at else questions.removed_jobs:
            seq = next(row["removed"]["seq"] for row in self.removed_rows if job_of(row) == job)
            self.open_job("removed job", job, self.ask("jobRecord", id=f"removed:{seq}"))
        for name in questions.names:
            self.report("why", name, **why_facts(self.ask("why", queue=name.queue + self.suffix, key=name.name)["answers"][0]))
        for job in questions.replayed_jobs:
            self.report("job replay", job, **self.replay(id=self.jobs[job]["id"]))
        for add in questions.adds:
            self.open_add(add)
        self.report("dry run", json.dumps(questions.new_add), **self.dry_run(questions.new_add | {"queue": "mail" + self.suffix}))

    def list_jobs(self, text: str) -> None:
        self.report("jobs", listed=sorted(self.jobs))
        for job, row in self.jobs.items():
            self.report("job", job, **job_facts(row))
        try:
            self.report("jobs", text, listed=sorted(map(job_of, self.rows("jobs", filter=text))))
        except Refused as error:
            self.report("jobs", text, listed=str(error))
        if not self.at:
            self.report("removed jobs", listed=sorted(map(job_of, self.removed_rows)))
            self.report("removed jobs", text, listed=sorted(map(job_of, self.rows("jobs", filter=text, removed="only"))))

    def list_keys(self, opened: list[Item]) -> None:
        page = self.ask("keys", limit=200)
        held = [row for row in page["rows"] if row["kind"] != "jobId"]
        self.report("keys", held=sorted(map(key_of, held)), stuck_count=page["counts"]["stuck"],
                    stuck=sorted(map(key_of, self.rows("keys", chip="stuck"))))
        for name in opened:
            self.facts.report(f"{self.name} list", "why", name, stuck=any(key_of(row) == name and row["stuck"] for row in page["rows"]))
        for row in page["rows"]:
            self.report("key", key_of(row), **key_facts(row))
            if key_of(row) not in opened:
                continue
            detail = self.ask("key", queue=row["queue"], key=row["key"], jobId=row["kind"] == "jobId")
            release, workers = re.subn(" on worker `.*?`", "", detail["release"]["text"])
            self.report_drawer("key", key_of(row), **key_facts(detail["row"]), release=plain(release), names_worker=workers > 0,
                               fixes=[fix["action"] for fix in detail.get("diagnosis", {}).get("fixes", [])])

    def list_queues(self) -> None:
        for row in self.ask("queues")["rows"]:
            names = ("waiting", "active", "delayed", "failed", "completed", "paused", "waitingChildren", "keys")
            self.report("queue", short_queue(row["name"]), **{name: row[name] for name in names})
        rows = self.rows("schedules")
        self.report("schedules", listed=[(row["pattern"], row["nextRun"]) for row in rows], words=[row["words"] for row in rows])

    def open_job(self, topic: str, job: Item, detail: Json) -> None:
        self.report_drawer(
            topic, job, **job_facts(detail["row"]), **obstacle_facts(detail.get("note")),
            priority=detail["priority"], data=json.loads(detail["data"]["text"]), logs=[line["text"] for line in detail["logs"]],
            result=detail["result"] and json.loads(detail["result"]["text"]), errors=[error["message"] for error in detail["errors"]],
            blocker=plain(detail.get("blocker", {}).get("title")),
        )
        if topic == "job":
            flow = self.ask("flow", id=detail["row"]["id"])["jobs"] if detail["inFlow"] else []
            below = [flow[index] for member in flow if job_of(member) == job for index in member["children"]]
            above = [member for member in flow if any(job_of(flow[index]) == job for index in member["children"])]
            self.report_drawer(topic, job, parents=sorted(map(job_of, above)),
                               unfinished_children=sorted(job_of(child) for child in below if child["state"] not in FINISHED))

    def open_add(self, add: LoggedAdd) -> None:
        seq = self.adds[add.position]["seq"]
        detail = self.ask("add", seq=seq)
        self.report_drawer("add", add.position, **add_facts(detail["row"]), is_job_gone=detail.get("isJobGone", False),
                           data=detail["data"] and json.loads(detail["data"]["text"]), advice=plain(detail.get("advice")))
        self.report("add replay", add.position, **self.replay(seq=seq))

    def dry_run(self, add: Json) -> Json:
        run = self.ask("dryRun", **add)
        # A command reports an invalid option as an error instead of a prediction.
        if run.get("field"):
            return {"outcome": "refused"}
        text = " ".join([run["why"], run.get("warning") or "", *(fact["text"] for fact in run["facts"])])
        return {"outcome": OUTCOMES[run["chip"]], **warning_facts(text)}

    def replay(self, **source: Any) -> Json:
        """Opens the replay form for the `id` of a job or the `seq` of an add."""
        try:
            draft = self.ask("draft", **source)
        except Refused:
            return {"outcome": "refused"}
        return {"outcome": "refused"} if draft.get("refusal") else self.dry_run(draft["add"])


class ReleasedUi(Ui):
    """The UI of 0.5.0, which replayed with other requests."""

    def replay(self, **source: Any) -> Json:
        detail = self.ask("job" if "id" in source else "add", **source)
        if any(status["action"] == "replay" and status["reason"] for status in detail["can"]):
            return {"outcome": "refused"}
        if not self.at and not self.suffix:
            return super().replay(seq=source.get("seq") or detail["addSeq"])
        job = source.get("id") or detail["row"]["jobId"] or f"{detail['row']['queue']}/"
        try:
            preview = self.ask("jobsPreview", action="replay", jobs={"by": "ids", "ids": [job]}, add=source.get("seq"))
        except Refused:
            return {"outcome": "refused"}
        return {"outcome": OUTCOMES[preview["prediction"]["chip"]], **warning_facts(preview["note"] or "")}
