"""The requests of the replay dialog on the local broker, with each Redis library. test_replay.py tests the dialog itself."""
import itertools
import json

import pytest

from attach.servers import Program
from kit.assertions import contains, same
from redis_server.client import TextClient

HOUR = 3_600_000


class Mail:
    """The queue `mail` of one library. A payload is `{"v": version}`."""

    def __init__(self, broker, program, library):
        self.broker = broker
        self.program = program
        self.library = library

    def ask(self, kind, **fields):
        return self.broker.rpc({"type": kind, **fields})

    def add(self, version, key=None, **options):
        if key:
            options["debounce" if self.library == "bull4" else "deduplication"] = {"id": key}
        self.program.ask("send", self.library, "bull", "mail", data={"v": version}, options=options)

    def jobs(self):
        return [row["id"] for row in self.ask("jobs", limit=9)["rows"]]

    def versions(self):
        return sorted(json.loads(self.ask("jobData", id=job)["text"])["v"] for job in self.jobs())

    def preview_removal(self, job):
        return self.ask("jobsPreview", action="remove", jobs={"by": "ids", "ids": [job]})["plan"]

    def preview_replay(self, seq, version):
        """Returns the prediction, and the request that confirms it."""
        add = self.ask("draft", seq=seq)["add"] | {"dataText": json.dumps({"v": version})}
        prediction = self.ask("dryRun", **add)
        return prediction, add | {"plan": prediction["plan"]}


@pytest.fixture(params=["bullmq5", "bullmq6", "bull4"])
def mail(request, server):
    with TextClient(server) as client, Program(client) as program:
        yield Mail(server, program, request.param)


def test_remove_job_and_replay_spares_a_job_that_has_changed(mail):
    for version in (1, 2):
        mail.add(version, jobId="order-2", delay=HOUR)
    prediction, replay = mail.preview_replay(2, 3)
    job = prediction["blockingJob"]
    outdated = mail.preview_removal(job)
    assert mail.ask("promoteJob", id=job)["ok"]
    assert not mail.ask("removeJob", id=job, plan=outdated)["ok"]
    same(mail.versions(), [1])
    assert mail.ask("removeJob", id=job, plan=mail.preview_removal(job))["ok"]
    assert mail.ask("sendAdd", **replay)["ok"]
    same((mail.versions(), mail.ask("add", seq=3)["row"]["replayOf"]), ([3], 2))


def test_a_job_id_and_a_key_are_cleared_in_turn(mail):
    mail.add(1, jobId="order-2")
    mail.add(2, "user:42")
    mail.add(3, "user:42", jobId="order-2")
    job = mail.preview_replay(3, 4)[0]["blockingJob"]
    assert mail.ask("removeJob", id=job, plan=mail.preview_removal(job))["ok"]
    prediction, replay = mail.preview_replay(3, 4)
    key = prediction["blockingKey"]
    release = mail.ask("releasePreview", queue=key["queue"], key=key["key"])
    assert mail.ask("releaseKey", **{field: release[field] for field in ("queue", "key", "ownerId", "generation")})["ok"]
    assert mail.ask("sendAdd", **replay)["ok"]
    same(mail.versions(), [2, 4])


def test_a_replay_that_becomes_blocked_adds_nothing(mail):
    mail.add(1, "user:42")
    assert mail.ask("removeJob", id=mail.jobs()[0])["ok"]
    prediction, replay = mail.preview_replay(1, 1)
    contains(prediction["why"], "will create a job")
    mail.add(2, "user:42")
    same(mail.preview_replay(1, 1)[0]["blockingKey"]["key"], "user:42")
    contains(mail.ask("sendAdd", **replay)["message"], "Deduplicated")
    same(mail.versions(), [2])


def test_an_edited_payload_is_mentioned(mail):
    def history():
        return mail.ask("keyHistory", queue="mail@bullmq", key="user:42", jobId=False)["result"]

    mail.add(1, "user:42")
    mail.add(2, "user:42")
    same(history(), "No job has run. v1 is waiting. v2 was discarded.")
    [job] = mail.jobs()
    detail = mail.ask("job", id=job)
    assert mail.ask("editJobData", id=job, generation=detail["generation"], dataMark=detail["dataMark"], dataText='{"v": 2}')["ok"]
    contains(history(), "payload was edited after its add")


# For each decision in the add log, what the preview and the result must say.
AGREEMENT = {
    "existing.key": ("will be deduplicated", "Deduplicated"), "extended": ("will be deduplicated", "Deduplicated"),
    "replaced": ("will replace", "replaced"), "next.held": ("will be deferred", "Deferred"), "next.updated": ("will be deferred", "Deferred"),
}


@pytest.mark.parametrize("library", ["bullmq5", "bullmq6"])
@pytest.mark.parametrize("state", ["waiting", "delayed", "active", "completed"])
def test_the_preview_the_result_and_the_log_agree(server, library, state):
    options = {"ttl": HOUR, "extend": True, "replace": True, "keepLastIfActive": True}
    with TextClient(server) as client, Program(client) as program:
        mail = Mail(server, program, library)
        for number, chosen in enumerate(names for size in range(5) for names in itertools.combinations(options, size)):
            def call(action, queue=f"q{number}", **fields):
                return program.ask(action, library, "bull", queue, **fields)

            key = {"id": "k", **{name: options[name] for name in chosen}}
            job = call("send", options={"deduplication": key, "delay": HOUR if state == "delayed" else 0})
            if state in ("active", "completed"):
                call("take")
            if state == "completed":
                call("complete", id=job)
            prediction, replay = mail.preview_replay(mail.ask("adds", limit=1)["rows"][0]["seq"], 2)
            message = mail.ask("sendAdd", **replay)["message"]
            logged = mail.ask("adds", limit=1)["rows"][0]
            predicted, reported = AGREEMENT.get(logged["decision"], ("will create a job", "Created"))
            facts = (prediction["chip"], predicted in prediction["why"], reported in message,
                     "will reset" in prediction["why"], "was reset" in message)
            is_extended = logged["decision"] == "extended"
            same((chosen, facts), (chosen, (logged["chip"], True, True, is_extended, is_extended)))
