"""Cases for the UI's queue actions, the composer and the payload editor, and for their entries in the activity log."""
import json

import msgpack

from conformance.driver_bull import Bull
from conformance.drivers import HOUR, BullMq, Bunqueue
from conformance.session import case, needs
from kit.assertions import contains, same
from kit.clock import NOT_DUE


def activity(t):
    """Returns the case's entries, oldest first."""
    rows = [row for page in t.pages("activity", limit=3) for row in page["rows"] if row["queue"] == t.queue]
    return [(row["outcome"], row["summary"].replace(f"`{t.queue}`", "Q")) for row in reversed(rows)]


def allowed(statuses):
    return [status["action"] for status in statuses if status["allowed"]]


def editor(t, job):
    """Opens a job's payload as the UI does, and returns its text and the fields of the request that saves it."""
    detail = t.rpc("job", id=t.id(job))
    text = t.rpc("jobData", id=t.id(job))["text"]
    return text, {"id": t.id(job), "generation": detail["generation"], "dataMark": detail["dataMark"]}


@case
def queue_actions(t):
    """pause, resume and clean are refused while read-only, then do what the preview says, and are logged"""
    jobs = [t.server.add_in_state(t.queue, state) for state in ("completed", "completed", "failed", "delayed", "waiting")]
    t.connect()
    same(allowed(t.queue_row()["can"]), ["pause", "clean"])
    clean = {"queue": t.queue, "state": "completed", "olderThanMs": 0}
    young, old = t.rpc("cleanPreview", **clean | {"olderThanMs": HOUR}), t.rpc("cleanPreview", **clean)
    same([(preview["matching"], preview["total"], preview["exact"]) for preview in (young, old)], [(0, 2, True), (2, 2, True)])
    same(young["kept"], "2 completed jobs, and all jobs in other states.")
    for state in old["states"]:
        same(state["allowed"], state["state"] in ("completed", "failed") or not t.lacks("cleanUnfinished"))
        if state["allowed"]:
            same(t.rpc("cleanPreview", **clean | {"state": state["state"]})["matching"], {"completed": 2, "prioritized": 0}.get(state["state"], 1))
    same([t.refusal("pauseQueue", queue=t.queue), t.refusal("cleanQueue", **clean)], ["lookingOnly"] * 2)
    t.change("allowChanges", allowed=True)
    same(t.refusal("pauseQueue", queue="no-such-queue"), "gone")
    t.change("pauseQueue", queue=t.queue)
    t.wait("the queue is paused", lambda: allowed(t.queue_row()["can"]) == ["resume", "clean"] and t.queue_row()["paused"])
    t.change("resumeQueue", queue=t.queue)
    t.change("cleanQueue", **clean, until=young["until"])
    t.change("cleanQueue", **clean)
    same([t.server.state(t.queue, job) for job in jobs], [None, None, "failed", "delayed", "waiting"])
    same(t.server.take(t.queue), jobs[-1])
    same(activity(t), [("readOnly", "Pause queue Q"), ("readOnly", "Clean completed jobs in Q"), ("done", "Paused queue Q"),
                       ("done", "Resumed queue Q"), ("done", "Cleaned 0 completed jobs in Q"), ("done", "Cleaned 2 completed jobs in Q")])


@case
def composer(t):
    """an add is predicted, stored as the library would store it, and refused if an option would be ignored"""
    options = {"delay": HOUR, "priority": 3, "backoff": {"type": "fixed", "delay": 5000}, "removeOnFail": True}
    twin = t.server.add(t.queue, data={"z": "a \" b", "a": 1}, **options, **({"attempts": 1} if isinstance(t.server, BullMq) else {}))
    add = {"queue": t.queue, "name": "ship", "dataText": '{ "z": "a \\" b",\n "a": 1 }', "delayMs": HOUR, "priority": 3, "attempts": 1,
           "backoff": {"kind": "fixed", "delayMs": 5000}, "removeOnFail": True}
    t.connect()
    same((t.rpc("dryRun", **add)["decision"], t.refusal("sendAdd", **add)), ("created", "lookingOnly"))
    t.change("allowChanges", allowed=True)

    def stored(job):
        fields = t.server.stored_add(t.queue, job)
        options = json.loads(fields.pop("opts", "{}"))
        return {name: value for name, value in (fields | options).items() if name not in ("timestamp", "durable")}

    same(stored(t.change("sendAdd", **add)["jobId"].split("/", 1)[1]), stored(twin))
    invalid = {"timeout": {"timeoutMs": 5}, "dedup.hash": {"dedupHash": True}, "dedup.ttl": {"ttlMs": 5}, "data": {"dataText": "{"}}
    if not isinstance(t.server, (BullMq, Bunqueue)):
        invalid = {"dedup.key": {"ttlMs": 5}, "data": {"dataText": "{"}}
    for field, extra in invalid.items():
        same((t.rpc("dryRun", **add | extra)["field"], t.refusal("sendAdd", **add | extra)), (field, "rejected"))
    keyed, custom = add | {"dedupId": "k"}, add | {"jobId": f"{t.queue}-order"}
    steps = [(keyed, "created"), (keyed, "existing.key"), (custom, "created"), (custom, "existing.job_id")]
    if isinstance(t.server, Bull):
        contains(t.rpc("dryRun", **keyed, replace=True)["why"], "neither `extend` nor `replace`")
    else:
        steps.append((keyed | {"replace": True}, "replaced"))
    for request, decision in steps:
        same(t.rpc("dryRun", **request)["decision"], decision)
        same(t.change("sendAdd", **request)["message"].startswith("Created"), decision in ("created", "replaced"))
    same(len(t.cli("jobs")), 4)


@case
def edit_payload(t):
    """an edit changes only what was edited, and is refused if the job or its payload has changed"""
    active, failed = t.server.add_in_state(t.queue, "active"), t.server.add_in_state(t.queue, "failed")
    is_redis = isinstance(t.server, BullMq)
    data = {"z": "old", "a": "x" * 100_000} | ({} if is_redis else {"date": msgpack.Timestamp(10**9), "bytes": b"\x00\xff"})
    job, small = t.server.add(t.queue, data=data, delay=HOUR), t.server.add(t.queue, data={"n": 1})
    t.connect()
    editable = ["edit" in allowed(t.rpc("job", id=t.id(other))["can"]) for other in (active, failed, job)]
    same(editable, [False, not isinstance(t.server, Bunqueue), True])
    text, request = editor(t, job)
    long = {} if isinstance(t.server, Bunqueue) else {"long": 2**60 + 1}
    edited = json.dumps(json.loads(text) | {"z": "new"} | long, indent=2)
    same(t.refusal("editJobData", **request, dataText=edited), "lookingOnly")
    t.change("allowChanges", allowed=True)
    same(t.refusal("editJobData", **request, dataText="{secret"), "rejected")
    t.change("editJobData", **request, dataText=edited)
    same(list(t.server.data(t.queue, job).items()), list((data | {"z": "new"} | long).items()))
    if is_redis:
        same(t.server.stored_add(t.queue, job)["data"], json.dumps(data | {"z": "new"} | long, separators=(",", ":")))
    same((t.refusal("editJobData", **request, dataText=text), t.server.state(t.queue, job)), ("changed", "delayed"))
    _, request = editor(t, small)
    t.change("editJobData", **request, dataText='{"n": 2}')
    same(t.refusal("editJobData", **request, dataText='{"n": 3}'), "changed")
    _, request = editor(t, small)
    same(t.server.take(t.queue), small)
    same((t.refusal("editJobData", **request, dataText='{"n": 4}'), t.server.data(t.queue, small)), ("notPossible", {"n": 2}))
    same([outcome for outcome, _ in activity(t)], ["readOnly", "failed", "done", "failed", "done", "failed", "failed"])


@case
@needs("flows")
def flows_and_schedules(t):
    """a flow's job can be edited, and a clean preview leaves out the jobs that a flow or a schedule needs"""
    t.server.add(t.queue)
    t.server.add_flow(t.queue)
    t.server.add_schedule(t.queue, f"{t.queue}-nightly", NOT_DUE)
    t.connect(allow_changes=True)
    for job in t.cli("jobs", "--state", "waiting", "--state", "waiting-children"):
        before, (text, request) = t.server.data(t.queue, job["id"]), editor(t, job["id"])
        t.change("editJobData", **request, dataText=json.dumps(json.loads(text) | {"edited": True}))
        same(t.server.data(t.queue, job["id"]), before | {"edited": True})
    for state in () if t.lacks("cleanUnfinished") else ("delayed", "waiting"):
        request = {"queue": t.queue, "state": state, "olderThanMs": 0}
        preview = t.rpc("cleanPreview", **request)
        t.change("cleanQueue", **request, until=preview["until"])
        same(len(t.cli("jobs", "--state", state)), preview["total"] - preview["matching"])
