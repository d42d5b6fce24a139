"""Runs the code that the UI generates for BullMQ 5, BullMQ 6 and bunqueue against real servers, and checks the stored jobs."""
import json
import os
import subprocess
import tempfile
from pathlib import Path

import pytest

from attach.bunqueue_servers import MODULES, SILENT, Server
from attach.servers import Redis
from kit.assertions import PATIENCE_S, contains, same, until
from kit.broker import NAMES, ROOT
from kit.ports import reserve_port

BUN = os.path.join(MODULES, ".bin", "bun")
HOUR = 3_600_000
PASSWORD = "s3cret"
# Every strategy that both systems have, with the deduplication options that it must send besides the key.
KEY_OPTIONS = {
    "none": None,
    "jobId": None,
    "plain": {},
    "ttl": {"ttl": HOUR},
    "extend": {"ttl": HOUR, "extend": True},
    "replace": {"replace": True},
    "extendReplace": {"ttl": HOUR, "extend": True, "replace": True},
}
AWKWARD = ['" + process.exit(9) + "', "${process.exit(9)}", "a\u2028process.exit(9)//", "b\nprocess.exit(9)//", "*/ \\ \u202e é"]


class OpenServer(Server):
    """A bunqueue server that requires no token, as on its default settings."""

    def start(self):
        env = {name: value for name, value in os.environ.items() if name not in NAMES}
        env |= {"HOST": "127.0.0.1", "TCP_PORT": str(self.port), "HTTP_PORT": str(reserve_port()), **self.storage}
        self.process = subprocess.Popen([BUN, os.path.join(MODULES, "bunqueue", "dist", "cli", "index.js"), "start"], env=env, **SILENT)
        self.wire = until("bunqueue listens", self._connect)
        return self


def lane(strategy, options):
    return {"strategy": strategy, "ttlMs": (options or {}).get("ttl"), "delayMs": HOUR, "removeWhenFinished": strategy == "jobId"}


def generate(cases):
    command = [BUN, os.path.join(ROOT, "tests", "codegen", "generate_systems.ts")]
    text = json.dumps([{"language": "typescript", **case} for case in cases])
    return json.loads(subprocess.run(command, input=text, stdout=subprocess.PIPE, text=True, check=True).stdout)


def run(runtime, package, source, programs, **env):
    """Runs the programs unchanged, in order, with the folder `source` installed as `package`. Returns the job IDs that they print."""
    with tempfile.TemporaryDirectory(prefix="onceover-codegen-") as name:
        folder = Path(name)
        (folder / "node_modules").mkdir()
        (folder / "node_modules" / package).symlink_to(source)
        for index, program in enumerate(programs):
            (folder / f"{index}.mjs").write_text(program, encoding="utf-8")
        (folder / "all.mjs").write_text("".join(f"await import('./{index}.mjs');\n" for index in range(len(programs))))
        command = [runtime, folder / "all.mjs"]
        done = subprocess.run(command, env={**os.environ, **env}, stdout=subprocess.PIPE, text=True, timeout=PATIENCE_S, check=True)
    ids = done.stdout.split()
    same(len(ids), len(programs))
    return ids


def bullmq_cases():
    """Returns each queue's case, and the payload and options that BullMQ must store for it."""
    cases = {}
    for strategy, options in {**KEY_OPTIONS, "keepLast": {"keepLastIfActive": True}}.items():
        stored = {"attempts": 0, "delay": HOUR}
        if options is not None:
            stored["de"] = {"id": f"key-{strategy}", **options}
        if strategy == "jobId":
            stored |= {"jobId": "key-jobId", "removeOnComplete": True, "removeOnFail": True}
        cases[strategy] = {"lane": lane(strategy, options)}, {"text": "cat"}, stored
    alike = {"priority": 3, "attempts": 7, "lifo": True, "stackTraceLimit": 4, "sizeLimit": 4096}
    add = {**alike, "keepLogs": 20, "backoff": {"kind": "fixed", "delayMs": 250, "maxDelayMs": 900}, "tags": AWKWARD, "dedupHash": True}
    cases["shop:{eu}:options"] = {"add": add}, {}, {**alike, "kl": 20, "backoff": {"type": "fixed", "delay": 250}}
    data = {"texts": AWKWARD, **dict.fromkeys(AWKWARD, 1), "__proto__": {"$bytes": "not base64"}, "large": 2**53}
    cases["texts"] = {"add": {"dataText": json.dumps(data), "dedupId": AWKWARD[2]}}, data, {"attempts": 0, "de": {"id": AWKWARD[2]}}
    return cases


@pytest.mark.parametrize("version", [5, 6])
def test_bullmq(version):
    """programs for BullMQ 5 and 6 log in, and store the payload and options of their lane or draft"""
    cases = bullmq_cases()
    with Redis(requirepass=PASSWORD) as redis:
        target = {"system": "bullmq", "address": f"{redis.url}/{version}"}
        programs = generate([{"target": target, "queue": queue, **case} for queue, (case, _, _) in cases.items()])
        source = os.path.join(ROOT, "tests", "attach", "npm", "node_modules", f"bullmq{version}")
        ids = run("node", "bullmq", source, programs, REDIS_PASSWORD=PASSWORD)
        redis("SELECT", version)
        for (queue, (_, data, options)), job_id in zip(cases.items(), ids, strict=True):
            base = queue if ":" in queue else f"bull:{queue}"
            stored = [json.loads(text) for text in redis("HMGET", f"{base}:{job_id}", "data", "opts")]
            same((queue, stored), (queue, [data, options]))
    contains(programs[-2], "does not support the option tags", "has no hash option", "backoff.maxDelay")


@pytest.mark.parametrize("language", ["typescript", "raw"])
def test_bunqueue(language):
    """TypeScript programs and raw commands for bunqueue create the lane's job and hold its key"""
    with OpenServer() as server:
        target = {"system": "bunqueue", "address": server.url}
        cases = [
            {"target": target, "language": language, "queue": f"{strategy}-{language}", "lane": lane(strategy, options)}
            for strategy, options in KEY_OPTIONS.items()
        ]
        programs = generate(cases)
        if language == "raw":
            ids = [server.wire.read(server.wire.send(json.loads(program)))["id"] for program in programs]
        else:
            ids = run(BUN, "bunqueue", os.path.join(MODULES, "bunqueue"), programs)
        for case, job_id in zip(cases, ids, strict=True):
            check_bunqueue_job(server.wire.call("GetJob", id=job_id)["job"], case)


def check_bunqueue_job(job, case):
    strategy, key = case["lane"]["strategy"], f"key-{case['queue']}"
    options = KEY_OPTIONS[strategy]
    same((job["queue"], job["data"], job["runAt"] - job["createdAt"]), (case["queue"], {"text": "cat"}, HOUR))
    same(job["uniqueKey"], None if options is None else key)
    same((job["id"] == key, job["removeOnComplete"]), (strategy == "jobId",) * 2)
    stored = {name: job.get(f"deduplication{name.title()}") for name in ("ttl", "extend", "replace")}
    same({name: value for name, value in stored.items() if value}, options or {})
