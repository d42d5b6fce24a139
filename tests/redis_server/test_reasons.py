"""The reason for each add agrees with what ran, and following its advice gives the promised result."""
import copy
import itertools
import json
import os
import re
import subprocess
import urllib.request
from pathlib import Path

import pytest

from attach.servers import onceoverd, rows
from kit.assertions import contains, same
from kit.broker import BARE_ENV, PATIENCE_S, ROOT
from kit.ephemeral import EphemeralBroker
from kit.mcp import Mcp
from redis_server.test_libraries import NODE_MODULES

LIBRARIES = ["bullmq5", "bullmq6", "bull3", "bull4", "bunqueue"]
TTL, DELAY = 3_600_000, 600_000
# For each state of the first job: the steps that lead to it, the options that it needs, and how a reason names it.
STATES = {
    "waiting": ([], {}, "waiting"),
    "delayed": ([], {"delay": DELAY}, "delayed"),
    "active": (["start"], {}, "started|active|running"),
    "active after a delay": (["start"], {"delay": DELAY}, "started|active|running"),
    "completed": (["start", "complete"], {}, "completed"),
    "failed": (["start", "fail"], {}, "failed"),
    "gone": (["start", "complete"], {"removeOnComplete": True}, "removed|completed|no longer exist"),
    "waiting beyond the TTL": ([TTL + 1], {}, "waiting|not finished"),
}
LATE = ["add", "add", "start", "add", "complete"]
NAMES = (f"doc-{number}" for number in itertools.count())


@pytest.fixture
def ephemeral():
    with EphemeralBroker() as broker:
        yield broker


def address(broker):
    return f"redis://127.0.0.1:{broker.port}"


def key_option(library):
    return "debounce" if library in ("bull3", "bull4") else "deduplication"


def play(library, urls, cases):
    """Returns the payloads that ran in each case, which is a pair of options and steps."""
    done = subprocess.run(
        ["node", str(Path(__file__).with_name("play_adds.js")), library, *urls], capture_output=True, text=True, timeout=4 * PATIENCE_S,
        input=json.dumps([{"options": options, "steps": steps} for options, steps in cases]), env={**os.environ, "NODE_PATH": str(NODE_MODULES)})
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def play_apart(library, broker, cases):
    """Gives each case its own key and job ID, in place of `NAME`."""
    named = [(json.loads(json.dumps(options).replace("NAME", next(NAMES))), steps) for options, steps in cases]
    return play(library, [address(broker), broker.url], named)


def logged(broker):
    with urllib.request.urlopen(f"{broker.url}/adds?system=all&after=0&limit=1000", timeout=PATIENCE_S) as response:
        return [add for add in json.load(response)["adds"] if add["client"] != "broker"]


def combinations(library):
    yield {"jobId": "NAME"}
    if library == "bull3":
        return
    yield {"jobId": "NAME", key_option(library): {"id": "NAME"}}
    flags = ["ttl", "replace"] if library == "bull4" else ["ttl", "extend", "replace", "keepLastIfActive"]
    for size in range(len(flags) + 1):
        for chosen in itertools.combinations(flags, size):
            yield {key_option(library): {"id": "NAME", **{flag: TTL if flag == "ttl" else True for flag in chosen}}}
    if library.startswith("bullmq"):
        yield {"deduplication": {"id": "NAME", "reschedule": True}}


def follow(sentence, options, library):
    """Changes options as a sentence says. Fails if it sets an option that is already set, or removes one that is not."""
    options = copy.deepcopy(options)
    key = options.get(key_option(library), {"id": "NAME"})
    for names in re.findall(r"(?:remove|replace) `(\w+)`(?: and `(\w+)`)?", sentence):
        for name in filter(None, names):
            del (options if name == "jobId" else key)[name]
    for name in re.findall(r"(\w+): true", sentence) + re.findall(r"\ba (?:longer )?`(\w+)`", sentence):
        target = options if name == "delay" else key
        assert name not in target, sentence
        target[name] = {"ttl": TTL, "delay": 2 * TTL}.get(name, True)
    if "shorter than `delay`" in sentence:
        key["ttl"] = options["delay"] // 2
    if "keep completed jobs" in sentence:
        del options["removeOnComplete"]
    if f"`{key_option(library)}" in sentence:
        options[key_option(library)] = key
    return options


def check_reason(library, options, state, add, ran):
    key, why, has_started = options.get(key_option(library), {}), add["why"], "start" in STATES[state][0]
    is_lost = 2 not in ran
    same(why.startswith(("Deduplicated", "Extended", "Rejected")), is_lost)
    same(why.startswith("Replaced"), 1 not in ran)
    same(add.get("late", False), is_lost and has_started)
    if has_started or add["decision"] == "existing.key" or (ran == [1, 2] and "ttl" in key):
        assert re.search(STATES[state][2], why) or add["decision"] == "extended.no_ttl"
    if state == "waiting beyond the TTL":
        same("expired" in why, ran == [1, 2])
    if is_lost:
        same(add["ownerState"], state.split()[0])
        assert add["advice"]
        idle = " ".join(re.findall(r"((?:`\w+`(?: and )?)+) had no effect", why))
        same("replace" in idle, "replace" in key)
        same("extend" in idle, "extend" in key and ("ttl" not in key or "keepLastIfActive" in key))
        same("reschedule" in idle, "reschedule" in key and (library, state) != ("bullmq6", "delayed"))


@pytest.mark.parametrize("library", LIBRARIES)
def test_each_option_in_each_state(ephemeral, library):
    table = [({**options, **STATES[state][1]}, state) for options in combinations(library) for state in STATES]
    cases = [(options, ["add", *STATES[state][0], "add"]) for options, state in table]
    results, advised = play_apart(library, ephemeral, cases), []
    for (options, state), (_, steps), ran, add in zip(table, cases, results, logged(ephemeral)[1::2], strict=True):
        print(state, options, ran, add["why"], "|", add.get("advice"))
        check_reason(library, options, state, add, ran)
        separate, advice = re.fullmatch(r"(If these are different tasks.*?\. )?(.*)", add.get("advice", "")).groups()
        same(bool(separate), add.get("payloadDiscarded", False))
        for sentence in filter(None, advice.split(" Or ")):
            if "load the data in the handler" in sentence:
                assert "start" not in steps, "the handler would have loaded the data before the add"
            else:
                assert ". " in sentence or ", which" in sentence, "the advice names no cost"
                advised.append((follow(sentence.split(". ")[0], options, library), steps, 2 not in ran, sentence))
    assert len(advised) > len(table) / 3
    results = play_apart(library, ephemeral, [case[:2] for case in advised])
    for (options, steps, was_lost, sentence), ran in zip(advised, results, strict=True):
        assert ran[-1] == 2 if was_lost else len(ran) == 1, (sentence, options, steps, ran)


@pytest.mark.parametrize(("library", "column"), [("bunqueue", 1), ("bullmq5", 2), ("bullmq6", 2), ("bull4", 3)])
def test_recipes_of_the_guide(ephemeral, library, column):
    goals = {
        "Idempotency": [([*LATE, "add"], [1, 4])],
        "Throttle": [([*LATE, "add", TTL, "add"], [1, 5])],
        "Debounce": [(["add", 3_000, "add", 3_000, "add", 3_000, "add"], [4])],
        "Last write wins": [(LATE, [2, 3])],
        "Process every change": [(["add", "start", "add"], [1, 2]), (["add", "start", "complete", "add"], [1, 2])],
    }
    guide = Path(ROOT, "docs/strategies.md").read_text(encoding="utf-8")
    ephemeral_post(ephemeral, "/testing/reset", {"frozen": True})
    for goal, runs in goals.items():
        cell = re.search(rf"^\| \[{goal}\].*", guide, re.M)[0].strip("|").split("|")[column].strip()
        if cell == "Not available":
            same(library, "bull4")
            continue
        code = cell.strip("`").replace("{ id", '{ id: "NAME"').replace("_", "")
        options = json.loads(re.sub(r"(\w+):", r'"\1":', f"{{{code}}}"))
        assert play_apart(library, ephemeral, [(options, steps) for steps, _ in runs]) == [ran for _, ran in runs], goal


def ephemeral_post(broker, path, body):
    request = urllib.request.Request(broker.url + path, json.dumps(body).encode(), {"Content-Type": "application/json"})
    urllib.request.urlopen(request, timeout=PATIENCE_S).close()


def check_late(url, is_late):
    same([add.get("late", False) for add in rows("adds", url)][:3], [False, False, is_late])
    same(len(rows("adds", url, "--filter", "late:true")), int(is_late))
    same("no job with this key has started since" in onceoverd("why", url, "--queue", "docs", "doc")[1], is_late)


@pytest.mark.parametrize("library", ["bullmq6", "bull4", "bunqueue"])
def test_a_duplicate_is_late_until_another_job_starts(broker, library):
    options = {key_option(library): {"id": "doc"}}
    for steps, is_late in ((LATE, True), (["add"], False)):
        play(library, [address(broker), broker.url], [(options, steps)])
        broker.stop()
        broker.start()
        check_late(f"bunqueue://127.0.0.1:{broker.port}", is_late)
        page = broker.rpc({"type": "adds", "chip": "late", "limit": 5})
        same((page["counts"]["late"], len(page["rows"])), (int(is_late), int(is_late)))


@pytest.mark.parametrize("library", ["bullmq5", "bullmq6"])
def test_late_duplicates_on_redis(redis, library):
    options = {"deduplication": {"id": "doc"}}
    play(library, [redis.url], [(options, LATE), ({}, ["add"] * 60)])
    check_late(redis.url, True)
    contains(rows("adds", redis.url)[2]["advice"], "keepLastIfActive")
    redis("HSET", "bull:docs:meta", "version", "bullmq:5.60.0")
    assert "keepLastIfActive" not in rows("adds", redis.url)[2]["advice"]
    play(library, [redis.url], [({"removeOnComplete": True}, ["add"])])
    contains(rows("adds", redis.url, "--filter", "late:unknown")[0]["why"], "do not show whether")
    play(library, [redis.url], [(options, ["add"])])
    check_late(redis.url, False)
    play(library, [redis.url], [({"deduplication": {"id": "doc", "replace": True}}, LATE)])
    contains(rows("why", redis.url, "--queue", "docs", "doc")[0]["recentAddsNote"], "dropped 2 adds")
    same([add["count"] for add in rows("adds", redis.url, "--filter", "decision:unknown")], [2])


@pytest.mark.parametrize("library", ["bullmq5", "bullmq6", "bull4"])
def test_warnings(broker, library):
    key = {key_option(library): {"id": "doc", "ttl": TTL}}
    cases = [
        ({"jobId": "a", **key}, []),
        ({"jobId": "a", "priority": 5, **key}, ["options discarded", "key not taken"]),
        ({"jobId": "b", **key}, ["job ID not used"]),
        ({"jobId": "c", "removeOnComplete": True}, []),
        ({"jobId": "c"}, []),
        ({"id": "d", key_option(library): {"id": "other", "tll": 5}}, ["unknown option"]),
    ]
    play(library, [address(broker)], [(options, ["add"]) for options, _ in cases])
    details = [broker.rpc({"type": "add", "seq": add["seq"]}) for add in logged(broker)]
    same([[fact["label"] for fact in add["row"]["facts"] if fact["warn"]] for add in details], [labels for _, labels in cases])
    contains(details[-1]["row"]["facts"][0]["text"], "mean `jobId`?", f"mean `{key_option(library)}.ttl`?")
    contains(" ".join(details[2]["steps"]), "job `a` held", "had already completed", "left")
    same([fact["label"] for fact in details[4]["row"]["facts"]], ["ID reused"])
    same(details[2]["answered"], '"a"')
    contains(onceoverd("why", f"bunqueue://127.0.0.1:{broker.port}", "--queue", "docs", "other")[1], "mean `jobId`?")


@pytest.mark.parametrize("library", ["bullmq6", "bunqueue"])
def test_an_old_add_does_not_link_to_a_job_that_reused_its_id(broker, library):
    play(library, [address(broker), broker.url], [({"jobId": "a", "removeOnComplete": True}, ["add", "add"]), ({"jobId": "a"}, ["add"])])
    same([broker.rpc({"type": "add", "seq": add["seq"]}).get("isJobGone", False) for add in logged(broker)], [True, True, False])


@pytest.mark.parametrize("library", ["bullmq6", "bunqueue"])
def test_mcp_gives_the_advice_of_why(broker, library):
    play(library, [address(broker), broker.url], [({"deduplication": {"id": "user:42"}}, ["add", "add"])])
    url = f"bunqueue://127.0.0.1:{broker.port}"
    newest = rows("why", url, "--queue", "docs", "user:42")[0]["recentAdds"][0]["why"]
    contains(newest, "set `replace: true`")
    with Mcp("mcp", url, env=BARE_ENV) as mcp:
        contains(mcp.call("explain_key", queue="docs", key="user:42")[1], newest)
