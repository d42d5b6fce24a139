"""Asks the command line, MCP and REST."""
import json
import re
import subprocess
from functools import partial
from random import Random
from urllib.parse import urlencode

from agreement.facts import Facts, Item, Questions, obstacle_facts, plain, preview_facts, short_queue, why_facts
from agreement.libraries import TOKEN, Json
from kit.assertions import PATIENCE_S
from kit.broker import Broker, program
from kit.mcp import Mcp
from kit.rest import Client


def items(rows: list[Json], field: str) -> list[Item]:
    return sorted(Item(row["queue"], row[field]) for row in rows)


def key_list_facts(rows: list[Json]) -> Json:
    stuck = items([row for row in rows if row["stuck"]], "key")
    return {"held": items([row for row in rows if row.get("kind") != "job-id"], "key"), "stuck": stuck, "stuck_count": len(stuck)}


def queue_facts(row: Json) -> Json:
    counts = row["counts"]
    facts = {state: counts[state] for state in ("active", "delayed", "failed", "completed")}
    return facts | {"waiting": counts["waiting"] + counts["prioritized"], "paused": row["paused"]}


def job_facts(row: Json) -> Json:
    facts = {name: row[name] for name in ("name", "state", "key", "error", "data")}
    return facts | {"createdAt": row["addedAt"], "runAt": row["runsAt"], "finishedAt": row["endedAt"]}


def add_facts(row: Json) -> Json:
    end = row.get("end")
    facts = {name: row.get(name) for name in ("decision", "at", "data", "status")}
    return facts | {"end": end and (end["state"], end["isRemoved"], end.get("error"))}


class CommandLine:
    """Each question starts a process, so a seed asks only some of them."""

    def __init__(self, facts: Facts, broker: Broker, suffix: str) -> None:
        self.report = partial(facts.report, "command")
        self.port = broker.port
        self.suffix = suffix

    def run(self, name: str, *args: str) -> subprocess.CompletedProcess:
        command = [program(), name, "--port", str(self.port), *args]
        return subprocess.run(command, capture_output=True, text=True, stdin=subprocess.DEVNULL, timeout=PATIENCE_S)

    def rows(self, *args: str) -> list[Json]:
        done = self.run(*args, "--json")
        assert done.returncode == 0, done
        return [json.loads(line) for line in done.stdout.splitlines()]

    def answer(self, questions: Questions, random: Random) -> None:
        calls = [self.list_keys, self.list_adds, self.list_queues, partial(self.list_jobs, questions.filter)]
        calls += [partial(self.show_job, "job", job) for job in questions.jobs[:1]]
        calls += [partial(self.show_job, "removed job", job, "--removed") for job in questions.removed_jobs[:1]]
        calls += [partial(self.why, name) for name in questions.names[:1]]
        calls += [partial(self.replay, "job replay", job, job.queue, job.name) for job in questions.replayed_jobs[:1]]
        calls += [partial(self.replay, "add replay", add.position, add.queue, "--add", str(add.seq)) for add in questions.adds[:1]]
        for call in random.sample(calls, 2):
            call()

    def list_keys(self) -> None:
        rows = self.rows("keys")
        self.report("keys", **key_list_facts(rows))
        for row in rows:
            self.report("key", Item(row["queue"], row["key"]), owner=row["owner"], stuck=row["stuck"], expires=row["ttlMs"] is not None)

    def list_adds(self) -> None:
        rows = self.rows("adds")
        self.report("adds", count=len(rows))
        for position, row in enumerate(rows):
            self.report("add", position, job=row["job"], **add_facts(row))

    def list_queues(self) -> None:
        for row in self.rows("queues"):
            self.report("queue", row["queue"], **queue_facts(row), waitingChildren=row["counts"]["waiting-children"])

    def list_jobs(self, text: str) -> None:
        rows = self.rows("jobs", *([f"--filter={text}"] if text else []))
        self.report("jobs", text, listed=items(rows, "id"))
        for row in rows:
            self.report("job", Item(row["queue"], row["id"]), **job_facts(row))

    def show_job(self, topic: str, job: Item, *flags: str) -> None:
        [row] = self.rows("jobs", "--queue", job.queue + self.suffix, "--id", job.name, *flags)
        self.report(topic, job, **job_facts(row), result=row["result"], logs=row["logs"],
                    priority=(row["options"] or {}).get("priority", 0))

    def why(self, name: Item) -> None:
        self.report("why", name, **why_facts(self.rows("why", "--queue", name.queue + self.suffix, name.name)[0]))

    def replay(self, topic: str, subject: Item | int, queue: str, *args: str) -> None:
        """Without input, the command prints its preview and changes nothing."""
        self.report(topic, subject, **preview_facts(self.run("replay", "--queue", queue + self.suffix, *args).stderr))


def ask_mcp(facts: Facts, mcp: Mcp, suffix: str, questions: Questions) -> None:
    report = partial(facts.report, "mcp")

    def call(tool: str, **arguments: object) -> str:
        is_ok, text = mcp.call(tool, **arguments)
        assert is_ok, text
        return text

    keys = re.findall(r"^(\S+) in (\S+) .*kind: (\S+), stuck: (\w+)", call("list_keys"), re.M)
    rows = [{"queue": short_queue(queue), "key": key, "kind": kind, "stuck": stuck == "true"} for key, queue, kind, stuck in keys]
    report("keys", **key_list_facts(rows))
    for topic, jobs, is_removed in (("job", questions.jobs, False), ("removed job", questions.removed_jobs, True)):
        found = re.findall(r"^(\S+) .*?\) in (\S+)[,:] ", call("list_jobs", filter=questions.filter, removed=is_removed), re.M)
        report(f"{topic}s", questions.filter, listed=sorted(Item(short_queue(queue), job) for job, queue in found))
        for job in jobs:
            text = call("show_job", queue=job.queue + suffix, id=job.name, removed=is_removed)
            fields = dict(re.findall(r"^(\w+)  +(.*)", text, re.M))
            report(topic, job, **obstacle_facts(text), key=fields.get("key"), error=fields.get("error"), data=json.loads(fields["payload"]),
                   priority=json.loads(fields.get("options", "{}")).get("priority", 0))
    for name in questions.names:
        title, explanation, *_ = filter(None, call("explain_key", queue=name.queue + suffix, key=name.name).splitlines())
        report("why", name, title=plain(title).rstrip("."), explanation=plain(explanation))
    for job in questions.replayed_jobs:
        report("job replay", job, **preview_facts(mcp.call("replay_add", queue=job.queue + suffix, id=job.name, preview=True)[1]))
    for add in questions.adds:
        report("add replay", add.position, **preview_facts(mcp.call("replay_add", queue=add.queue + suffix, add=add.seq, preview=True)[1]))


def ask_rest(facts: Facts, broker: Broker, suffix: str, questions: Questions) -> None:
    report = partial(facts.report, "rest")
    http = Client(broker, Authorization=f"Bearer {TOKEN}")

    def get(path: str, **query: object) -> Json:
        return http.good("GET", f"{path}?{urlencode({'system': 'all', **query})}")

    keys = get("/deduplication-keys")["keys"]
    report("keys", **key_list_facts(keys))
    for row in keys:
        report("key", Item(row["queue"], row["key"]), owner=row["jobId"], stuck=row["stuck"], expires=row["expiresAt"] is not None)
    _, page = http.ask("GET", f"/jobs?{urlencode({'system': 'all', 'filter': questions.filter})}")
    jobs = page.get("jobs", [])
    # A slow search ends its page early.
    while page.get("next"):
        page = get("/jobs", filter=questions.filter, after=page["next"])
        jobs += page["jobs"]
    report("jobs", questions.filter, listed=page.get("error") or items(jobs, "id"))
    for row in jobs:
        report("job", Item(row["queue"], row["id"]), name=row["name"], state=row["state"], key=row["key"])
    adds = get("/adds", after=0)["adds"]
    report("adds", count=len(adds))
    for position, row in enumerate(adds):
        report("add", position, job=row["jobId"], **add_facts(row))
    for row in get("/queues/summary"):
        report("queue", short_queue(row["name"]), **queue_facts(row))
    report("schedules", listed=[(row["schedule"], row["nextRun"]) for row in get("/crons")["crons"]])
    for name in questions.names:
        report("why", name, **why_facts(http.good("GET", f"/queues/{name.queue}{suffix}/why/{name.name}")))
    metrics = http.raw("GET", "/prometheus")[2].decode()
    facts.report("metrics", "keys", stuck_count=int(re.search(r"^onceover_stuck_keys (\d+)", metrics, re.M)[1]))
