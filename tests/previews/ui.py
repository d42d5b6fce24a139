"""Applies an action with the requests that the UI sends, on the local broker or on a connection."""
import json
from urllib.error import HTTPError

from kit.assertions import until
from previews.command_line import PAYLOAD, FrontEnd
from previews.libraries import OnBroker
from previews.world import SENT

# The decision that each result of an add reports. The first match counts.
RESULTS = {
    "Rejected": None,
    "eplaced": "replaced",
    "` was deleted": "replaced",
    "Created": "created",
    "Deferred": "next.held",
    "TTL was reset": "extended",
    "Deduplicated": "existing.key",
}
# The decision that each predicted chip promises.
CHIPS = {
    "created": "created",
    "moved": "created",
    "replaced": "replaced",
    "held": "next.held",
    "extended": "extended",
    "returned": "existing.key",
    "rejected": None,
}


class RefusedError(Exception):
    """The UI shows a reason instead of a confirmation."""


class Ui(FrontEnd):
    def __init__(self, host, world, action):
        super().__init__(host, world, action)
        self.target = {}
        self.is_local_bunqueue = self.library.broker and isinstance(self.library, OnBroker)
        self.id = self.job if self.is_local_bunqueue else f"{self.queue}/{self.job}"
        if not self.library.broker:
            self.target = {"at": host.rpc({"type": "openPlace", "address": self.library.driver.address()})["address"]}
            self._ask("allowChanges", allowed=True)

    def apply(self):
        try:
            super().apply()
        except RefusedError as refusal:
            self.action.preview += str(refusal)

    def _ask(self, kind, **fields):
        try:
            return self.host.rpc({"type": kind, **self.target, **fields})
        except HTTPError as error:
            refusal = json.load(error)
        assert refusal["code"] == "refused", (kind, refusal)
        raise RefusedError(refusal["message"])

    def _show(self, *texts):
        self.action.preview += " ".join(text for text in texts if text)

    def _confirm(self, kind, **fields):
        self.action.sent.add(kind)
        try:
            result = self._ask(kind, **fields)
        except RefusedError as refusal:
            result = {"ok": False, "message": str(refusal), "jobId": None}
        # An obliterate that keeps some jobs reports the rest of its work as a refusal.
        is_partial = kind == "obliterateQueue" and "The queue will be kept" in self.action.preview
        self.action.is_applied = result["ok"] or is_partial
        self.action.late_refusal = None if self.action.is_applied else result["message"]
        return result

    def _require(self, detail, action):
        """Stops where the UI disables a button."""
        for status in detail["can"]:
            if status["action"] == action and status["reason"]:
                raise RefusedError(status["reason"])

    def _one_job(self):
        return {"by": "ids", "ids": [self.id]}

    def _matching(self, state):
        return {"by": "matching", "queue": self.queue, "state": state, "filter": ""}

    def _plan(self, action, jobs):
        preview = self._ask("jobsPreview", action=action, jobs=jobs)
        self._show(preview["note"], preview["keys"] and "This will release any key that it holds.")
        self.action.listing = json.dumps(preview)
        self.action.count = preview["possible"]
        if not preview["possible"]:
            raise RefusedError("")
        return preview["plan"]

    def _change(self):
        kind = self.action.kind
        if self.action.is_all:
            jobs = self._matching(self.state)
            self._confirm("bulkJobs", action=kind, jobs=jobs, plan=self._plan(kind, jobs))
        else:
            self._confirm(f"{kind}Job", id=self.id, plan=self._plan(kind, self._one_job()))

    retry = promote = remove = fail = _change

    def _purge(self):
        self._confirm(f"{self.action.kind}Queue", queue=self.queue, plan=self._plan(self.action.kind, self._matching(None)))

    drain = _purge

    def obliterate(self):
        # The dialog takes this count from the queue's row. It includes the keys of removed jobs.
        if any(row["name"] == self.queue and row["keys"] for row in self._ask("queues")["rows"]):
            self._show("The queue's keys will be deleted. ")
        self._purge()

    def requeue(self):
        if self.library.broker:
            self.library.disconnect_worker()
            until("the broker sees that the worker has left", lambda: "still connected" not in str(self._ask("job", id=self.id)["can"]))
        self._confirm("returnJob", id=self.id, plan=None if self.is_local_bunqueue else self._plan("return", self._one_job()))

    def clean(self):
        request = {"queue": self.queue, "state": self.state, "olderThanMs": 0}
        preview = self._ask("cleanPreview", **request)
        self.action.listing = json.dumps(preview)
        self.action.count = preview["matching"]
        if preview["matching"]:
            self._confirm("cleanQueue", **request, plan=preview["plan"])

    def edit(self):
        detail = self._ask("job", id=self.id)
        self._require(detail, "edit")
        data = json.dumps(self.world.data(self.action.chosen) | {"edited": True})
        self._confirm("editJobData", id=self.id, generation=detail["generation"], dataMark=detail["dataMark"], dataText=data)

    def pause(self):
        self._confirm("pauseQueue", queue=self.queue)
        self._read_paused()
        self._confirm("resumeQueue", queue=self.queue)

    def _key(self):
        preview = self._ask("releasePreview", queue=self.queue, key=self.chosen.key)
        if not preview["allowed"]:
            raise RefusedError(preview["reason"])
        return preview, {name: preview[name] for name in ("queue", "key", "ownerId", "generation")}

    def release(self):
        preview, key = self._key()
        self._show(preview["text"])
        self._confirm("releaseKey", **key)

    def release_keys(self):
        preview = self._ask("keysPreview", keys={"by": "refs", "keys": [self._key()[1]]})
        self._show(preview["note"], preview["outlook"], json.dumps(preview["groups"]))
        self._confirm("releaseKeys", keys=preview["keys"], leaveOutActive=False)

    def restore(self):
        preview, key = self._key()
        if preview["undoable"]:
            undo = self._confirm("releaseKey", **key)["undo"]
            self._confirm(undo["type"], keys=undo["keys"])

    def expire(self):
        self._require(self._ask("key", queue=self.queue, key=self.chosen.key), "window")
        if self._confirm("setKeyWindow", **self._key()[1], ttlMs=50, expiresAt=None)["ok"]:
            until("the key expires", lambda: not self.world.owner(self.chosen))

    def _preview_and_confirm(self, kind, **subject):
        preview = self._ask(f"{kind}Preview", **subject)
        self._show(preview["text"], preview["warning"])
        self.action.listing = json.dumps(preview)
        self._confirm(kind, **subject, plan=preview["plan"])

    def remove_flow(self):
        self.action.flow_section = json.dumps(self._ask("flow", id=self.id))
        self._preview_and_confirm("removeFlow", id=self.id)

    def replay_flow(self):
        self._preview_and_confirm("replayFlow", seq=self._logged_add()["seq"])

    def run_schedule(self):
        self._preview_and_confirm("runSchedule", queue=self.queue, name=self.world.schedules[self.action.chosen])

    def delete_schedule(self):
        self._confirm("actOnSchedule", act="delete", queue=self.queue, name=self.world.schedules[self.action.chosen])

    def _form(self):
        add = self.world.adds[SENT]
        strategy = {name: name in add.strategy for name in self.library.strategies}
        return {"jobId": self.library.custom_id(add.id), "dedupId": add.key, "ttlMs": add.ttl} | strategy

    def _send(self, add):
        prediction = self._ask("dryRun", **add)
        self._show(prediction["why"], prediction.get("warning"), *prediction["notes"])
        self.action.predicted = {CHIPS[prediction["chip"]]}
        result = self._confirm("sendAdd", **add, plan=prediction.get("plan"))
        self.action.decision = next((decision for text, decision in RESULTS.items() if text in result["message"]), None)
        if result["jobId"]:
            self.world.label_of(self.chosen.queue, result["jobId"].rpartition("/")[2])

    def add(self):
        self._send({"queue": self.queue, "name": "job", "dataText": PAYLOAD} | self._form())

    def _draft(self, **source):
        draft = self._ask("draft", **source)
        if draft.get("refusal"):
            raise RefusedError(draft["refusal"])
        return draft["add"] | {"dataText": PAYLOAD}

    def replay(self):
        self._send(self._draft(id=self.id))

    def replay_add(self):
        self._send(self._draft(seq=self._logged_add()["seq"]))

    def edited_replay(self):
        self._send(self._draft(id=self.id) | self._form())
