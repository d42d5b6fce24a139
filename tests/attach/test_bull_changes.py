"""Changes in Bull queues leave the same data and publish the same events as the methods of the real Bull 3 and 4."""
import copy

import pytest

from attach.bull_queues import HOUR, VERSIONS, BullQueue
from attach.servers import onceoverd
from kit.assertions import contains, same, until

OPTIONS = ({}, {"priority": 3}, {"lifo": True})


def dump(queue):
    """Returns the queue's data. Timestamps are replaced, because they differ between two runs."""
    data = queue.redis.meaning(f"{queue.base}:")
    for job in (value for value in data.values() if isinstance(value, dict) and "opts" in value):
        job["opts"]["timestamp"] = "a timestamp"
        job.update({"retriedOn": "a timestamp"} if "retriedOn" in job else {})
    data["priorities"] = queue.redis("ZRANGE", f"{queue.base}:priority", 0, -1, "WITHSCORES")
    scores = queue.redis("ZRANGE", f"{queue.base}:delayed", 0, -1, "WITHSCORES")
    added = {job: int(queue.redis("HGET", f"{queue.base}:{job}", "timestamp")) for job in scores[::2]}
    data["delays"] = {job: int(float(score)) - added[job] * 4096 for job, score in zip(scores[::2], scores[1::2], strict=True)}
    data.pop(f"{queue.base}:delayed", None)
    return data


def events(queue, action):
    """Runs `action`, and returns the events that it published, without the sender's token and without timestamps."""
    listener, found = copy.copy(queue.redis), []
    listener.reader = None
    listener("PSUBSCRIBE", f"{queue.base}:*")
    action()
    response = listener("PING")
    while response[0] == "pmessage":
        name = response[2].removeprefix(f"{queue.base}:").split("@")[0]
        found.append((name, "a timestamp" if name == "delayed" else response[3]))
        response = listener._read()
    listener.reader.close()
    return found


def compare(queue, steps, reference=None):
    """Runs each step's command, then each step's Bull method from the same start. Leaves Onceover's result in Redis."""
    reference, redis, prefix = reference or queue, queue.redis, f"{queue.base}:"
    for command, calls in steps:
        start = redis.saved(prefix)
        their_events = events(queue, lambda calls=calls: [reference.do(action, **arguments) for action, arguments in calls])
        theirs = dump(queue)
        redis.restore(prefix, start)
        results = []
        our_events = events(queue, lambda command=command, results=results: results.append(queue.run(*command, "--yes")))
        ours = dump(queue)
        differing = {name: (ours.get(name), theirs.get(name)) for name in {*ours, *theirs} if ours.get(name) != theirs.get(name)}
        assert not differing, f"{command} in {queue.name} differs from {reference.version}: {differing}; output: {results}"
        assert redis.saved(prefix).keys() != start.keys() or our_events or results[0][0] == 0, f"{command} did nothing: {results}"
        # Bull 3 does not announce duplicates.
        same([event for event in our_events if reference.version == "bull4" or event[0] != "duplicated"], their_events)


def on_job(command, job):
    return (command, job), [(command, {"id": job})]


def replay(job, **options):
    return ("replay", job), [("send", {"options": options})]


def add(*flags, **options):
    return ("add", "--name", "ship", "--data", '{"order":42}', *flags), [("send", {"options": options})]


@pytest.mark.parametrize("is_paused", [False, True], ids=["running", "paused"])
@pytest.mark.parametrize("version", VERSIONS)
def test_jobs(shared_bullmq, version, is_paused):
    """retry, promote, replay and remove match Bull with priorities, LIFO, logs and a paused queue, and a worker then runs the jobs"""
    redis = shared_bullmq.redis
    queue = BullQueue(redis, shared_bullmq, version, f"jobs-{version}-{is_paused}")
    # Bull 3 puts a retried job into the `wait` list of a paused queue, where a resume deletes it.
    reference = BullQueue(redis, shared_bullmq, "bull4" if is_paused else version, queue.name)
    failed = [queue.add_finished("fail", **options) for options in OPTIONS]
    completed, kept = queue.add_finished("complete"), queue.add_finished("fail", jobId="order:7")
    waiting = [queue.add(**options) for options in ({"priority": 1}, {"priority": 3}, {"priority": 5}, {})]
    delayed = [queue.add(delay=HOUR, **options) for options in OPTIONS]
    if is_paused:
        queue.do("pause")
    compare(queue, [
        *(replay(job, **options) for job, options in zip(failed, OPTIONS, strict=True)), replay(delayed[1], delay=HOUR, priority=3),
        replay(kept, jobId="order:7"), *(on_job("promote", job) for job in delayed[:2]), *(on_job("retry", job) for job in failed),
        *(on_job("remove", job) for job in (completed, kept, waiting[1], delayed[2])),
    ], reference)
    if is_paused:
        compare(queue, [(("resume",), [("resume", {})])])
    ready = redis("LRANGE", f"{queue.base}:wait", 0, -1)
    assert {*failed, *delayed[:2]} <= set(ready), ready
    same(queue.work_until(ready), ready[::-1])


@pytest.mark.parametrize("version", VERSIONS)
def test_adds(shared_bullmq, version):
    """add, pause and resume match Bull, for new jobs and for duplicates"""
    queue = BullQueue(shared_bullmq.redis, shared_bullmq, version, f"adds-{version}")
    queue.add()
    pause, resume = (((name,), [(name, {})]) for name in ("pause", "resume"))
    steps = [add(), add("--delay", "1h", delay=HOUR), pause, *[add("--job-id", "7:a", jobId="7:a")] * 2, resume]
    if version == "bull4":
        steps += [add("--key", "a", debounce={"id": "a"})] * 2 + [add("--key", "b", "--ttl", "1h", debounce={"id": "b", "ttl": HOUR})]
    compare(queue, steps)


def test_first_add(redis, bullmq):
    """the first add to a queue is Bull's if a Bull worker waits on it, and is refused if the queue's library is unknown"""
    queue = BullQueue(redis, bullmq, "bull4", "first")
    queue.do("work")
    until("the worker subscribes", lambda: redis("PUBSUB", "NUMSUB", f"{queue.base}:delayed")[1])
    (added,) = queue.rows("add", "--data", "{}", "--yes")
    until("the worker runs the job", lambda: queue.do("ran") == [added["job"]])
    queue.do("stop")
    same((redis("HGET", f"{queue.base}:{added['job']}", "name"), redis("EXISTS", f"{queue.base}:events")), ("__default__", 0))
    idle = BullQueue(redis, bullmq, "bull4", "idle", "shop")
    idle.add_finished("complete", removeOnComplete=True)
    refused(idle, "whether it belongs to Bull", "add", "--data", "{}")


def test_keys(redis, bullmq):
    """release, replay and remove treat debounce keys and the rate limiter's index as Bull 4 does"""
    queue = BullQueue(redis, bullmq, "bull4", "keys")
    older = queue.add_finished("fail", debounce={"id": "shared"})
    owners = {key: queue.add(debounce={"id": key}) for key in ("running", "limited", "shared", "removed", "released")}
    timed = queue.add(debounce={"id": "timed", "ttl": HOUR})
    same([queue.do("takeLimited") for _ in range(2)], [owners["running"], None])
    assert redis("HEXISTS", f"{queue.base}:limiter:index", owners["limited"])
    compare(queue, [
        (("release", "released"), [("release", {"key": "released"})]), *[replay(owners["released"], debounce={"id": "released"})] * 2,
        (("release", "timed"), [("release", {"key": "timed"})]), replay(timed, debounce={"id": "timed", "ttl": HOUR}),
        *(on_job("remove", job) for job in (owners["removed"], owners["limited"])),
    ])
    # Bull would also delete the key that the newer job holds.
    same((queue.run("remove", older, "--yes")[0], redis("GET", f"{queue.base}:de:shared")), (0, owners["shared"]))


@pytest.mark.parametrize("version", VERSIONS)
def test_clean(shared_bullmq, version):
    """clean removes the same jobs and keys as Bull, in more than one step"""
    queue = BullQueue(shared_bullmq.redis, shared_bullmq, version, f"clean-{version}")
    for state, action in (("completed", "complete"), ("failed", "fail")):
        queue.add_finished(action, debounce={"id": state, "ttl": HOUR})
    queue.add_active()
    for number in range(120):
        queue.add(priority=number % 3, debounce={"id": f"key-{number}"})
    queue.add(delay=HOUR, debounce={"id": "delayed"})
    names = {"completed": "completed", "failed": "failed", "delayed": "delayed", "waiting": "wait"}
    compare(queue, [(("clean", "--state", "waiting", "--older-than", "1h"), [("clean", {"state": "wait", "grace": HOUR})])])
    compare(queue, [(("clean", "--state", state, "--older-than", "0s"), [("clean", {"state": name})]) for state, name in names.items()])
    same([job["state"] for job in queue.rows("jobs")], ["active"])


def refused(queue, reason, *command):
    before = queue.redis.exact(f"{queue.base}:")
    code, output = queue.run(*command, "--yes")
    assert code != 0, output
    contains(output, reason)
    same(queue.redis.exact(f"{queue.base}:"), before)


def test_refusals(redis, bullmq):
    """a change that Bull refuses, or that would lose a job or stop a schedule, is refused with the reason"""
    queue = BullQueue(redis, bullmq, "bull3", "refusals")
    completed, locked, failed, active = queue.add_finished("complete"), queue.add_finished("fail"), queue.add_finished("fail"), queue.add_active()
    redis("SET", f"{queue.base}:{locked}:lock", "a worker")
    scheduled = queue.do("schedule", repeat={"pattern": "0 3 1 7 *"})
    refused(queue, "only failed jobs", "retry", completed, "--state", "completed")
    for command, job in (("retry", locked), ("remove", locked), ("remove", active)):
        refused(queue, "locked", command, job)
    for command in ("remove", "replay"):
        refused(queue, "schedule", command, scheduled)
    refused(queue, "replace", "add", "--data", "{}", "--key", "a", "--replace")
    refused(queue, "Redis keys", "add", "--data", "{}", "--job-id", "priority")
    queue.run("clean", "--state", "delayed", "--older-than", "0s", "--yes")
    same(queue.do("state", id=scheduled), "delayed")
    queue.add(jobId=int(redis("GET", f"{queue.base}:id")) + 2)
    refused(queue, "overwrite", "add", "--data", "{}")
    queue.do("pause")
    queue.do("retry", id=failed)
    refused(queue, "would lose", "resume")


def test_missing_permission(redis, bullmq):
    """a user who lacks one of a change's commands changes nothing, and one without channels can still make it"""
    queue = BullQueue(redis, bullmq, "bull4", "permissions")
    queue.add(priority=1)
    job = queue.add(priority=2, delay=HOUR)
    redis("ACL", "SETUSER", "limited", "on", ">secret", "~*", "resetchannels", "+@all", "-linsert")
    command = ("promote", redis.url.replace("//", "//limited:secret@"), "--queue", queue.name, job, "--yes")
    before = redis.exact(f"{queue.base}:")
    code, out, err = onceoverd(*command)
    assert code != 0 and "linsert" in out + err, out + err
    same(redis.exact(f"{queue.base}:"), before)
    redis("ACL", "SETUSER", "limited", "+linsert")
    same((onceoverd(*command)[0], queue.do("state", id=job)), (0, "waiting"))
