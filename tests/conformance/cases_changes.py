"""Cases that change keys and jobs. Each checks the result on the server itself."""
from conformance.drivers import HOUR
from conformance.session import case
from kit.assertions import same

# For each action: the state that it applies to, and the state afterward.
ACTIONS = {"retry": ("failed", "waiting"), "promote": ("delayed", "waiting"), "remove": ("delayed", None)}


def require_release(t, key):
    t.require("release", lambda: t.refusal("releaseKey", **t.key_ref(key)))


def require_job_changes(t, job):
    t.require("changeJobs", lambda: t.refusal("removeJob", id=t.id(job)))


def states(t, jobs):
    return [t.server.state(t.queue, job) for job in jobs]


@case
def release(t):
    """a release frees only that key and keeps its job, so the next add creates a job"""
    jobs = {key: t.server.add(t.queue, key=key, ttl=HOUR if key == "cli" else None) for key in ("ui", "cli", "mcp", "other")}
    t.connect(allow_changes=True)
    require_release(t, "ui")
    preview = t.rpc("releasePreview", queue=t.queue, key="ui")
    same((preview["allowed"], preview["ownerId"], t.server.owner(t.queue, "ui")), (True, t.id(jobs["ui"]), jobs["ui"]))
    t.change("releaseKey", **t.key_ref("ui"))
    same([(row["released"], row["owner"]) for row in t.cli("release", "cli", "--yes")], [(True, jobs["cli"])])
    with t.mcp("--allow-changes") as mcp:
        same(mcp.call("release_key", queue=t.queue, key="mcp", owner=jobs["mcp"])[0], True)
    same([t.server.owner(t.queue, key) for key in jobs], [None, None, None, jobs["other"]])
    same(states(t, jobs.values()), ["waiting"] * 4)
    same([t.server.add(t.queue, key=key) == job for key, job in jobs.items()], [False, False, False, True])


@case
def release_many(t):
    """a bulk release frees the previewed keys, and can leave out those of active jobs"""
    active = t.server.add_in_state(t.queue, "active", key="active")
    for key in "abc":
        t.server.add(t.queue, key=key)
    t.connect(allow_changes=True)
    require_release(t, "a")
    preview = t.rpc("keysPreview", keys={"by": "matching", "filter": f"queue:{t.queue}", "chip": "all"})
    keys = [key for key in preview["keys"] if key["queue"] == t.queue]
    same((len(keys), preview["active"]), (4, 1))
    t.change("releaseKeys", keys=keys, leaveOutActive=True)
    same([t.server.owner(t.queue, key) for key in ("a", "b", "c", "active")], [None, None, None, active])


@case
def release_after_owner_changed(t):
    """a release is refused if another job has taken the key since it was read"""
    first = t.server.add(t.queue, key="order")
    t.connect(allow_changes=True)
    require_release(t, "order")
    seen = t.key_ref("order")
    t.server.release(t.queue, "order")
    second = t.server.add(t.queue, key="order")
    same(t.refusal("releaseKey", **seen), "changed")
    t.cli("release", "order", "--owner", first, "--yes", code=3)
    with t.mcp("--allow-changes") as mcp:
        same(mcp.call("release_key", queue=t.queue, key="order", owner=first)[0], False)
    same(t.server.owner(t.queue, "order"), second)


@case
def restore(t):
    """undoing a release gives the key back, unless another job has taken it"""
    job = t.server.add(t.queue, key="order", ttl=HOUR)
    t.connect(allow_changes=True)
    require_release(t, "order")
    seen = t.key_ref("order")
    undo = t.change("releaseKey", **seen)["undo"]

    def verify_refusal():
        t.refusal("restoreKeys", keys=[seen])
        same((undo, t.server.owner(t.queue, "order")), (None, None))

    t.require("restore", verify_refusal)
    same(undo, {"type": "restoreKeys", "keys": [seen]})
    t.change("restoreKeys", keys=[seen])
    same(t.server.add(t.queue, key="order"), job)
    assert HOUR / 2 < t.cli("keys")[0]["ttlMs"] <= HOUR
    seen = t.key_ref("order")
    t.change("releaseKey", **seen)
    second = t.server.add(t.queue, key="order")
    t.refusal("restoreKeys", keys=[seen])
    same(t.server.owner(t.queue, "order"), second)


def change_jobs(t, action):
    before, after = ACTIONS[action]
    jobs = ui, cli, assistant, bulk, _ = [t.server.add_in_state(t.queue, before) for _ in range(5)]
    t.connect(allow_changes=True)
    require_job_changes(t, ui)
    t.change(f"{action}Job", id=t.id(ui))
    same([row["id"] for row in t.cli(action, cli, "--yes")], [cli])
    with t.mcp("--allow-changes") as mcp:
        same(mcp.call(f"{action}_job", queue=t.queue, id=assistant)[0], True)
    chosen = {"by": "ids", "ids": [t.id(bulk)]}
    same(t.rpc("jobsPreview", action=action, jobs=chosen)["possible"], 1)
    t.change("bulkJobs", action=action, jobs=chosen)
    same(states(t, jobs), [after] * 4 + [before])


@case
def retry(t):
    """retrying returns the selected failed jobs to waiting"""
    change_jobs(t, "retry")


@case
def promote(t):
    """promoting moves the selected delayed jobs to waiting"""
    change_jobs(t, "promote")


@case
def remove(t):
    """removing deletes the selected jobs"""
    change_jobs(t, "remove")


@case
def remove_with_key(t):
    """removing a waiting job releases its key"""
    job = t.server.add(t.queue, key="order")
    t.connect(allow_changes=True)
    require_job_changes(t, job)
    t.change("removeJob", id=t.id(job))
    same((t.server.state(t.queue, job), t.server.owner(t.queue, "order")), (None, None))


@case
def remove_failed(t):
    """a failed job can be removed"""
    job = t.server.add_in_state(t.queue, "failed")
    t.connect(allow_changes=True)
    require_job_changes(t, job)
    t.change("removeJob", id=t.id(job))
    same(t.server.state(t.queue, job), None)


@case
def remove_completed(t):
    """a completed job can be removed"""
    job = t.server.add_in_state(t.queue, "completed")
    t.connect(allow_changes=True)

    def is_not_offered():
        same([can["allowed"] for can in t.rpc("job", id=t.id(job))["can"] if can["action"] == "remove"], [False])
        t.refusal("removeJob", id=t.id(job))
        same(t.server.state(t.queue, job), "completed")

    t.require("removeCompleted", is_not_offered)
    t.change("removeJob", id=t.id(job))
    same(t.server.state(t.queue, job), None)


@case
def wrong_state(t):
    """an action that does not apply to a job's state is refused"""
    jobs = active, waiting = [t.server.add_in_state(t.queue, state) for state in ("active", "waiting")]
    t.connect(allow_changes=True)
    for action, job in (("remove", active), ("retry", waiting), ("promote", waiting)):
        t.refusal(f"{action}Job", id=t.id(job))
        t.cli(action, job, "--yes", code=3)
    same(states(t, jobs), ["active", "waiting"])


@case
def stale_change(t):
    """a change is refused if a worker has taken the job since it was listed"""
    job = t.server.add_in_state(t.queue, "delayed")
    t.connect(allow_changes=True)
    same([row["state"] for row in t.rows("jobs")], ["delayed"])
    t.server.promote(t.queue, job)
    same(t.server.take(t.queue), job)
    t.refusal("removeJob", id=t.id(job))
    same(t.server.state(t.queue, job), "active")


@case
def stale_remove(t):
    """a job that was listed as delayed is not removed once it has failed"""
    job = t.server.add_in_state(t.queue, "delayed")
    t.connect(allow_changes=True)
    same([row["state"] for row in t.rows("jobs")], ["delayed"])
    t.server.promote(t.queue, job)
    t.server.fail(t.queue, t.server.take(t.queue))
    t.refusal("removeJob", id=t.id(job))
    same(t.server.state(t.queue, job), "failed")


@case
def replay(t):
    """a replay creates a job with the original or a new payload"""
    job = t.server.add_in_state(t.queue, "completed", data={"n": 1}, name="invoice")
    t.connect(allow_changes=True)
    t.require("replay", lambda: t.refusal("draft", id=t.id(job)))
    copy = t.change("sendAdd", **t.draft(job))["jobId"].removeprefix(t.id(""))
    (edited,) = t.cli("replay", job, "--data", '{"n": 2}', "--yes")
    same([t.server.data(t.queue, new) for new in (copy, edited["job"])], [{"n": 1}, {"n": 2}])
    with t.mcp("--allow-changes") as mcp:
        same(mcp.call("replay_add", queue=t.queue, id=job)[0], True)
    same(t.refusal("sendAdd", **t.draft(job) | {"dataText": "{"}), "rejected")
    same([row["name"] for row in t.cli("jobs", "--state", "waiting")], ["invoice"] * 3)


@case
def replay_deduplicated(t):
    """a replay is deduplicated while the job holds its key"""
    job = t.server.add(t.queue, key="order")
    t.connect(allow_changes=True)
    t.require("replay", lambda: t.refusal("draft", id=t.id(job)))
    same(t.change("sendAdd", **t.draft(job))["jobId"], t.id(job))
    same([(row["decision"], row["job"]) for row in t.cli("replay", job, "--yes", code=3)], [("existing.key", job)])
    same([row["id"] for row in t.cli("jobs")], [job])
