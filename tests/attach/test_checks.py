"""`keys`, `why`, `queues`, the UI, the alerts and MCP agree on troubled and healthy queues. CHECK_SEED selects which events are lost."""
import json
import os
import random
import subprocess
import time
from typing import NamedTuple

import pytest

from attach.idle import Ui
from attach.servers import HERE, Program, Redis, onceoverd, rows
from conformance.drivers import HOUR, Bunqueue, Onceover
from kit.assertions import contains, same, until
from kit.broker import BARE_ENV
from kit.clock import Clock
from kit.mcp import Mcp
from redis_server.client import Client

SEED = os.environ.get("CHECK_SEED", "1")
PASSES, MAY_BE_STUCK, STUCK = 0, 1, 3
HEALTHY = ("ok", "paused", "throttled")
# A broker raises no alert about old jobs for two minutes after its start.
AFTER_START_S = 125


class Expected(NamedTuple):
    """The diagnosis of a queue, and of its key or job ID `text`."""

    key: int = PASSES
    status: str = "ok"
    alert: str | None = None
    why: tuple = ()
    text: str = "x"


ON_REDIS = {
    "repeatedId": Expected(STUCK, alert="stuck_job_ids"),
    "unusedId": Expected(why=("has not blocked an add",)),
    "completedId": Expected(),
    "generatedId": Expected(),
    "timestampTtl": Expected(MAY_BE_STUCK, alert="far_future", why=("looks like a timestamp",)),
    "throttle": Expected(),
    "longDelay": Expected(why=("due in about 3d", "No action is needed")),
    "overdue": Expected(status="no-workers", alert="no_worker", why=("due 1d ago", "safer to start a worker")),
    "ignored": Expected(status="not-moving", alert="long_wait", why=("due 1d ago", "connected, but not taking jobs")),
    "hung": Expected(status="long-running", alert="long_wait", why=("running for 9h", "renewing the lock")),
    "paused": Expected(status="paused", alert="long_pause", why=("added 8h", "safer to resume")),
    "stranded": Expected(status="partly-resumed", alert="long_wait", why=("where no worker looks", "safer to resume")),
    "stoppedSchedule": Expected(status="stopped-schedule", alert="stopped_schedules"),
    "moving": Expected(why=("last started or finished a job",)),
    "busy": Expected(),
    "rateLimited": Expected(status="throttled", why=("rate-limited",)),
}


def run_check(command, address, *flags):
    code, out, _ = onceoverd(command, address, "--check", "--json", *flags)
    return code, [json.loads(line) for line in out.splitlines()]


def level(is_stuck, may_be_stuck):
    return STUCK if is_stuck else MAY_BE_STUCK if may_be_stuck else PASSES


def assert_commands_agree(address, expected):
    with Mcp("mcp", address, env=BARE_ENV) as mcp:
        queue_lines = mcp.call("list_queues")[1].splitlines()
        for name, case in expected.items():
            code, listed = run_check("keys", address, "--queue", name)
            same((name, code), (name, MAY_BE_STUCK if case.status == "partly-resumed" else case.key))
            [why], text = rows("why", address, "--queue", name, case.text), mcp.call("list_keys", queue=name, stuck=True)[1]
            levels = [level(why["stuck"], not why["certain"]), level("stuck: true" in text, "mayBeStuck: true" in text)]
            levels.append(max((level(row["stuck"], row.get("mayBeStuck")) for row in listed), default=PASSES))
            same((name, levels), (name, [case.key] * 3))
            contains(json.dumps(why), *case.why)
            contains(mcp.call("explain_key", queue=name, key=case.text)[1], why["title"], *case.why)
            code, [row] = run_check("queues", address, "--queue", name)
            [line] = [line for line in queue_lines if line.removeprefix("bull:").startswith((f"{name}:", f"{name}@"))]
            is_stuck = case.status not in HEALTHY
            same((name, row["status"], code, "stuck: true" in line), (name, case.status, level(is_stuck, False), is_stuck))
    same(run_check("queues", address)[0], STUCK)


def assert_ui_agrees(ask, wait, expected):
    def name(queue):
        return queue.removesuffix("@bullmq")

    def alerts():
        # The cases fill their queues with equal jobs, and the doubtful IDs are compared below.
        return {(name(alert["queue"]), alert["kind"]) for alert in ask("alerts")["active"]
                if alert["kind"] not in ("queued_copies", "unverified_job_id")}

    raised = {(queue, case.alert) for queue, case in expected.items() if case.alert}
    wait(f"{raised} are raised", lambda: alerts() >= raised)
    same(alerts(), raised)
    same({name(row["name"]) for row in ask("queues")["rows"] if row.get("noteKind") in ("noWorkers", "stuck")},
         {queue for queue, case in expected.items() if case.status not in HEALTHY})
    for query, wanted in (({"chip": "stuck"}, STUCK), ({"filter": "alert:may_be_stuck"}, MAY_BE_STUCK)):
        same({name(row["queue"]) for row in ask("keys", limit=100, **query)["rows"]},
             {queue for queue, case in expected.items() if case.key == wanted})


def assert_connection_agrees(broker, address, expected):
    ui = Ui(broker, address)
    ui.read_everything()
    assert_ui_agrees(ui.ask, ui.wait, expected)


def assert_local_ui_agrees(broker, clock, expected):
    clock.set(AFTER_START_S)
    assert_ui_agrees(lambda kind, **fields: broker.rpc({"type": kind, **fields}), until, expected)


def create_on_redis(stack, port, library, fates):
    """Returns the expected diagnoses on a server without an add log. `fates` says what happens to each queue's events."""
    words = [name + ("+flood" if fate == "flood" else "") for name, fate in fates.items()]
    command = ["node", os.path.join(HERE, "troubles.js"), str(port), library, *words]
    program = stack.enter_context(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
    same(program.stdout.readline(), "ready\n")
    with Client(port, 2) as client:
        for name in (name for name, fate in fates.items() if fate == "trim"):
            client("XTRIM", f"bull:{name}:events", "MAXLEN", 0)
    unrecorded = [name for name in ("repeatedId", "unusedId") if library == "bull4" or fates[name] != "keep"]
    return {name: Expected(MAY_BE_STUCK) if name in unrecorded else ON_REDIS[name] for name in fates}


def choose_fates(library, id_fate):
    chance = random.Random(f"{SEED} {library} {id_fate}")
    # Bull has no limiter state to read. The worker of `moving` is between two jobs, so its events are the only sign of progress.
    # The same holds for `rateLimited`.
    names = [name for name in ON_REDIS if (library, name) != ("bull4", "rateLimited")]
    fates = {name: chance.choice(["keep", "flood", "trim"]) for name in chance.sample(names, len(names))}
    return fates | {"repeatedId": id_fate, "unusedId": id_fate, "moving": "keep"} | {name: "keep" for name in names if name == "rateLimited"}


@pytest.mark.parametrize("library, id_fate", [("bullmq5", "flood"), ("bullmq6", "keep"), ("bullmq6", "trim"), ("bull4", "flood")])
def test_redis(stack, broker, library, id_fate):
    redis = stack.enter_context(Redis())
    expected = create_on_redis(stack, redis.port, library, choose_fates(library, id_fate))
    assert_commands_agree(redis.url, expected)
    assert_connection_agrees(broker, redis.url, expected)
    same(run_check("keys", redis.url, "--queue", "repeatedId", "--no-job-ids"), (PASSES, []))
    contains(onceoverd("keys", redis.url, "--queue", "overdue")[2], "found no worker")
    for name in ("overdue", "ignored", "hung"):
        same([run_check("queues", redis.url, "--queue", name, "--max-wait", wait)[0] for wait in ("8h", "2d")], [STUCK, PASSES])


@pytest.mark.parametrize("library", ["bullmq6", "bull4"])
def test_local_redis(stack, tmp_path, library):
    """the add log still shows a blocked add when the events do not"""
    clock = Clock(tmp_path)
    broker = stack.enter_context(clock.broker())
    expected = create_on_redis(stack, broker.port, library, choose_fates(library, "flood") | {"unusedId": "keep"})
    expected["repeatedId"] = ON_REDIS["repeatedId"]
    assert_commands_agree(f"bunqueue://127.0.0.1:{broker.port}", expected)
    assert_local_ui_agrees(broker, clock, expected)
    [why] = broker.rpc({"type": "why", "queue": "repeatedId@bullmq", "key": "x"})["answers"]
    contains(why["title"] + why["explanation"], "Stuck job ID", "blocked in `repeatedId`.")


def create_on_broker(wire):
    # bunqueue cannot add a 64-bit integer to a number.
    now = time.time() * 1000 // 1

    def call(command, **fields):
        response = wire.call(command, **fields)
        assert response["ok"], response
        return response

    def add(queue, age=25 * HOUR, **options):
        return call("PUSH", queue=queue, data={}, maxAttempts=1, durable=True, timestamp=now - age, **options)["id"]

    def finish(queue, command="ACK"):
        pulled = call("PULL", queue=queue, owner="test", lockTtl=HOUR)
        call(command, id=pulled["job"]["id"], token=pulled["token"])

    call("RateLimit", queue="rateLimited", limit=1, duration=HOUR)
    for queue in ("moving", "rateLimited"):
        add(queue, removeOnComplete=True)
        finish(queue)
    # Every 10s, bunqueue deletes the parents that have waited for an hour.
    add("blockedId", age=HOUR // 2, jobId="parent", dependsOn=[add("blockedId")])
    finish("blockedId", "FAIL")
    for queue in ("overdue", "ignored", "paused", "moving", "rateLimited"):
        add(queue, uniqueKey="x", delay=HOUR)
    add("longDelay", uniqueKey="x", delay=100 * HOUR)
    add("timestampTtl", uniqueKey="x", delay=100 * HOUR, dedup={"ttl": now})
    call("Pause", queue="paused")
    call("RegisterWorker", name="worker", queues=["ignored", "moving", "rateLimited"])
    # A broker makes a delayed job ready itself, so the job is waiting instead of overdue.
    names = ("overdue", "ignored", "paused", "rateLimited", "longDelay", "timestampTtl")
    expected = {name: ON_REDIS[name]._replace(why=ON_REDIS[name].why[-1:]) for name in names}
    return expected | {"moving": Expected(), "blockedId": Expected(STUCK, alert="blocked_keys", text="parent")}


@pytest.mark.parametrize("driver", [Bunqueue, Onceover])
def test_broker(stack, broker, driver):
    server = driver(stack)
    expected, address = create_on_broker(server.wire), server.address()
    assert_commands_agree(address, expected)
    assert_connection_agrees(broker, address, expected)
    same([run_check(command, address, "--queue", "nonexistent")[0] for command in ("keys", "queues")], [MAY_BE_STUCK] * 2)


@pytest.mark.parametrize("options", [{}, {"jobId": "6f1c2b9e-3d4a-4b5c-8d6e-7f8091a2b3c4"}], ids=["generated", "custom"])
def test_a_blocked_parent_is_stuck_only_with_a_custom_id(redis, broker, options):
    tree = {"name": "parent", "queueName": "q", "opts": options, "children": [{"name": "child", "queueName": "c"}]}
    with Program(redis) as program, broker.connect() as wire:
        on_redis = program.ask("flow", "bullmq5", "bull", "q", tree=tree)
        program.ask("fail", "bullmq5", "bull", "c", id=program.ask("take", "bullmq5", "bull", "c"))
        redis("XTRIM", "bull:q:events", "MAXLEN", 0)
        child = wire.call("PUSH", queue="c", data={}, maxAttempts=1)["id"]
        on_broker = wire.call("PUSH", queue="q", data={}, dependsOn=[child], **options)["id"]
        wire.call("FAIL", id=child, token=wire.call("PULL", queue="c", owner="test")["token"])
    for address, parent in ((redis.url, on_redis), (f"bunqueue://127.0.0.1:{broker.port}", on_broker)):
        (why,) = rows("why", address, "--queue", "q", parent)
        same((why["blocked"], why["stuck"], run_check("keys", address)[0]), (True, bool(options), STUCK if options else PASSES))


def test_local_broker(stack, tmp_path):
    clock = Clock(tmp_path)
    broker = stack.enter_context(clock.broker())
    expected = create_on_broker(stack.enter_context(broker.connect()))
    # The local broker lists its job IDs in a tab of their own.
    same([(row["key"], row["stuck"]) for row in broker.rpc({"type": "keys", "chip": "jobIds", "limit": 10})["rows"]], [("parent", True)])
    assert_local_ui_agrees(broker, clock, expected)
