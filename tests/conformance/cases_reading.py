"""Cases that read queues, keys, jobs and schedules."""
import json
import time

from conformance.drivers import HOUR
from conformance.session import case, needs
from kit.assertions import contains, same, until

STATES = ("completed", "failed", "active", "waiting", "delayed", "prioritized")
MB = 1_000_000


def distinct(t, states):
    """Returns the states that the server distinguishes."""
    return [state for state in states if state != "prioritized" or t.server.has_prioritized]


def one_in_each_state(t):
    return {state: t.server.add_in_state(t.queue, state, data={"kind": state}) for state in distinct(t, STATES)}


@case
def queue_counts(t):
    """a queue is listed with its job counts, which follow changes"""
    for state in STATES:
        t.server.add_in_state(t.queue, state)
    t.server.add(t.queue, delay=HOUR)
    t.connect()
    row = t.queue_row()
    # Waiting jobs include prioritized ones.
    counts = {"waiting": 2, "active": 1, "delayed": 2, "waitingChildren": 0, "failed": 1, "completed": 1, "paused": False}
    same({field: row[field] for field in counts}, counts)
    with t.mcp() as mcp:
        contains(mcp.call("list_queues")[1], t.queue)
    t.server.add(t.queue)
    t.wait("the new job is counted", lambda: t.queue_row()["waiting"] == 3)


@case
def paused_queue(t):
    """a paused queue is marked, and its jobs are still waiting and hold their keys"""
    before = t.server.add(t.queue, key="before")
    t.server.pause(t.queue)
    after = t.server.add(t.queue, key="after")
    t.connect()
    same((t.queue_row()["paused"], t.queue_row()["waiting"]), (True, 2))
    same([row["id"] for row in t.rows("jobs", state="waiting")], [t.id(before), t.id(after)])
    same({(key["owner"], key["ownerState"], key["verdict"]) for key in t.cli("keys")}, {(job, "waiting", "rightful") for job in (before, after)})


@case
def keys_and_verdicts(t):
    """held keys are listed with their owner, its state and their TTL, and none is called stuck"""
    t.server.add_in_state(t.queue, "completed", key="finished")
    owners = {state: t.server.add_in_state(t.queue, state, key=state) for state in distinct(t, ("active", "waiting", "delayed", "prioritized"))}
    timed = t.server.add(t.queue, key="timed", ttl=HOUR)
    t.connect()
    t.require_list("keys", "keys")
    expected = {state: (job, state) for state, job in owners.items()} | {"timed": (timed, "waiting")}
    rows, printed = t.rows("keys"), t.cli("keys")
    same(sorted((row["key"], (row["ownerId"], row["ownerState"])) for row in rows),
         sorted((key, (t.id(job), state)) for key, (job, state) in expected.items()))
    same([row["key"] for row in rows if row["expiresAt"]], ["timed"])
    same({key["key"]: (key["owner"], key["ownerState"]) for key in printed}, expected)
    same({key["verdict"] for key in printed}, {"rightful"})
    same([(key["key"], HOUR / 2 < key["ttlMs"] <= HOUR) for key in printed if key["ttlMs"] is not None], [("timed", True)])
    same(t.cli("keys", "--stuck"), [])
    with t.mcp() as mcp:
        contains(mcp.call("list_keys", queue=t.queue)[1], *expected)


@case
def key_outlives_job(t):
    """a key with a TTL is listed after its job completes if the server still holds it"""
    job = t.server.add_in_state(t.queue, "completed", key="timed", ttl=HOUR)
    t.connect()
    t.require_list("keys", "keys")
    expected = [(job, "completed", "window")] if t.server.owner(t.queue, "timed") else []
    same([(key["owner"], key["ownerState"], key["verdict"]) for key in t.cli("keys")], expected)
    same([row["ownerId"] for row in t.rows("keys")], [t.id(owner) for owner, _, _ in expected])


@case
@needs("replace")
def one_key(t):
    """one key is read as it is now: held, replaced by another job, and free"""
    first = t.server.add(t.queue, key="order:42/ü", delay=HOUR, ttl=HOUR, replace=True)
    t.connect()
    t.require_list("keys", "keys")
    same(t.key_ref("order:42/ü")["ownerId"], t.id(first))
    second = t.server.add(t.queue, key="order:42/ü", delay=HOUR, ttl=HOUR, replace=True)
    assert second != first
    same(t.key_ref("order:42/ü")["ownerId"], t.id(second))
    t.server.release(t.queue, "order:42/ü")
    same(t.refusal("key", queue=t.queue, key="order:42/ü"), "notFound")
    same(t.refusal("key", queue=t.queue, key="never-used"), "notFound")


@case
def explain_key(t):
    """MCP explains a key with its owner and the owner's state"""
    job = t.server.add_in_state(t.queue, "delayed", key="order")
    t.connect()
    t.require_list("keys", "keys")
    with t.mcp() as mcp:
        is_ok, text = mcp.call("explain_key", queue=t.queue, key="order")
    assert is_ok, text
    contains(text, job[-6:], "delayed")


@case
def released_key_disappears(t):
    """a key that a client releases leaves the list"""
    for key in ("stays", "goes"):
        t.server.add(t.queue, key=key)
    t.connect()
    t.require_list("keys", "keys")
    same(len(t.rows("keys")), 2)
    t.server.release(t.queue, "goes")
    t.wait("the key is gone", lambda: [row["key"] for row in t.rows("keys", filter=f"queue:{t.queue}")] == ["stays"])
    same([key["key"] for key in t.cli("keys")], ["stays"])


@case
def no_keys(t):
    """a queue without keys has an empty list with an explanation, not an error"""
    t.server.add(t.queue)
    t.connect()
    t.require_list("keys", "keys")
    same((t.rows("keys"), t.cli("keys")), ([], []))
    contains(t.status()["pass"]["text"], "no ", "key")


@case
def jobs_by_state(t):
    """each job is listed once, under its state"""
    jobs = one_in_each_state(t)
    t.connect()
    same(sorted((row["id"], row["state"]) for row in t.rows("jobs")), sorted((t.id(job), state) for state, job in jobs.items()))
    for state, job in jobs.items():
        same([row["id"] for row in t.rows("jobs", state=state)], [t.id(job)])
        same([(row["id"], row["state"], row["data"]) for row in t.cli("jobs", "--state", state)], [(job, state, {"kind": state})])
    with t.mcp() as mcp:
        contains(mcp.call("list_jobs", queue=t.queue, state="failed")[1], jobs["failed"][-6:], "no stock")


@case
def search(t):
    """a search matches a job's error, payload, name and key, in any case, and requires all words"""
    found = {
        "stock": t.server.add_in_state(t.queue, "failed"),
        "LISBON": t.server.add(t.queue, data={"city": "Lisbon", "street": "Augusta"}),
        "invoice": t.server.add(t.queue, name="invoice"),
        "customer-seven": t.server.add(t.queue, key="customer-seven"),
    }
    found["augusta lisbon"] = found["LISBON"]
    t.connect()
    for words, job in [*found.items(), ("lisbon invoice", None)]:
        same((words, [row["id"] for row in t.rows("jobs", filter=words)]), (words, [t.id(job)] if job else []))
        same((words, [row["id"] for row in t.cli("jobs", "--find", words)]), (words, [job] if job else []))


@case
def paging(t):
    """long lists come in pages, in order, with no row missing or repeated"""
    jobs = [t.server.add(t.queue, key=f"key-{number:03}") for number in range(130)]
    t.connect()
    pages = t.pages("jobs", queue=t.queue, state="waiting", limit=50)
    same(max(len(page["rows"]) for page in pages), 50)
    same([row["id"] for page in pages for row in page["rows"]], [t.id(job) for job in jobs])
    same([row["id"] for row in t.cli("jobs", "--limit", "1000")], jobs)
    same([row["id"] for row in t.cli("jobs", "--limit", "7")], jobs[:7])
    t.require_list("keys", "keys")
    same([row["ownerId"] for row in t.rows("keys", filter=f"queue:{t.queue}", sort="key", limit=50)], [t.id(job) for job in jobs])
    same(sorted(key["owner"] for key in t.cli("keys")), sorted(jobs))


@case
def job_detail(t):
    """a job's details have its payload, result, error and logs, and a missing job is not found"""
    data = {"text": "Grüße 👋", "nested": [1, 2.5, None, True]}
    completed = t.server.add_in_state(t.queue, "completed", data=data, name="invoice")
    failed = t.server.add_in_state(t.queue, "active")
    t.server.log(t.queue, failed, "checking the warehouse")
    t.server.fail(t.queue, failed)
    t.connect()
    detail = t.rpc("job", id=t.id(completed))
    same((detail["row"]["name"], detail["row"]["state"], detail["notLoaded"]), ("invoice", "completed", []))
    same((json.loads(detail["data"]["text"]), json.loads(detail["result"]["text"])), (data, "done"))
    assert abs(detail["row"]["createdAt"] - time.time() * 1000) < HOUR and detail["row"]["finishedAt"] >= detail["row"]["createdAt"], detail
    detail = t.rpc("job", id=t.id(failed))
    same((detail["row"]["error"], detail["row"]["attemptsMade"]), ("no stock", 1))
    contains(detail["logs"][0]["text"], "checking the warehouse")
    same([(row["data"], row["result"]) for row in t.cli("jobs", "--id", completed)], [(data, "done")])
    same(t.refusal("job", id=t.id("missing")), "notFound")
    t.cli("jobs", "--id", "missing", code=3)
    with t.mcp() as mcp:
        contains(mcp.call("show_job", queue=t.queue, id=failed)[1], "no stock", "checking the warehouse")
        same(mcp.call("show_job", queue=t.queue, id="missing")[0], False)


@case
def large_values(t):
    """a large payload is left out of lists, and is complete on request"""
    data = {"file": "x" * MB + "end"}
    job = t.server.add(t.queue, data=data)
    t.connect()
    (row,) = t.rows("jobs")
    assert row["largeBytes"] >= MB and len(json.dumps(row)) < MB / 100, row["largeBytes"]
    detail = t.rpc("job", id=t.id(job))
    assert not detail["data"]["complete"] and len(json.dumps(detail)) < MB, "the details have the whole payload"
    assert json.loads(t.rpc("jobData", id=t.id(job), part="data", plain=True)["text"]) == data, "the payload differs"
    (printed,) = t.cli("jobs")
    assert printed["data"] == data or (printed["data"] is None and "data" in printed["notLoaded"]), "the payload is missing without a note"


@case
@needs("flows")
def flows(t):
    """a parent waits for its child, and each links to the other"""
    parent, child = t.server.add_flow(t.queue)
    t.connect()
    same([row["id"] for row in t.rows("jobs", state="waiting-children")], [t.id(parent)])
    same([t.rpc("job", id=t.id(job))["inFlow"] for job in (parent, child)], [True, True])
    (relative,) = t.cli("jobs", "--id", parent)[0]["children"]
    assert relative.endswith(child) and t.cli("jobs", "--id", child)[0]["parent"].endswith(parent), relative
    tree = t.rpc("flow", id=t.id(child))["jobs"]
    same([(job["name"], job["state"], job["children"]) for job in tree], [("parent", "waiting-children", [1]), ("child", "waiting", [])])


@case
def schedules(t):
    """a schedule is listed with its pattern and next run"""
    t.server.add(t.queue)
    name = t.server.add_schedule(t.queue, f"{t.queue}-yearly", "0 3 1 7 *") or f"{t.queue}-yearly"
    t.connect()
    t.require_list("schedules", "schedules")
    (row,) = t.rows("schedules")
    same((row["name"], row["jobName"], row["pattern"]), (name, "nightly", "0 3 1 7 *"))
    assert row["nextRun"] > time.time() * 1000, row


@case
def schedule_without_jobs(t):
    """a schedule names its queue even if nothing was ever added to that queue"""
    t.server.add_schedule(t.queue, f"{t.queue}-yearly", "0 3 1 7 *")
    t.connect()
    t.require_list("schedules", "schedules")
    same([row["queue"] for row in t.rpc("schedules", filter=f"{t.queue}-yearly", limit=10)["rows"]], [t.queue])


@case
def history(t):
    """the history counts completed and failed jobs"""
    for state in ("completed", "failed", "failed"):
        t.server.add_in_state(t.queue, state)
    until("the jobs are listed", lambda: len(t.cli("jobs")) == 3)
    t.connect()

    def totals():
        total = t.rpc("history", queue=t.queue, period="hour")["total"]
        return total["completed"], total["failed"]

    t.wait("the jobs are counted", lambda: totals() == (1, 2))
