"""The same text selects the same rows in the UI, on the command line, in MCP and over HTTP, and a preview shows what matched."""
import json
import urllib.error
import urllib.request
from urllib.parse import urlencode

import pytest

from conformance.driver_bull import Bull
from conformance.drivers import HOUR, TOKEN, BullMq, Bunqueue, Onceover, OnceoverLink
from conformance.networks import BullMqCluster, BullMqSentinel
from conformance.session import Session
from conformance.test_redis_port import BullMqOnOnceover
from kit.assertions import PATIENCE_S, contains, same
from kit.prompt import Prompt
from kit.proxy import Proxy

MAIN = [(BullMq, "bullmq6"), (Onceover,)]
ALL = [*MAIN, (Bull, "bull4"), (BullMqCluster, "bullmq5"), (BullMqSentinel, "bullmq6"), (BullMqOnOnceover, "bullmq6"), (Bunqueue,), (OnceoverLink,)]
JOBS = {
    "a": ("completed", {"shop": 7, "note": ""}),
    "b": ("failed", {"shop": 7, "tags": [1, 2], "city": "Zürich"}),
    "c": ("waiting", {"order": {"shop": 7}, "price": 7.5}),
    "d": ("waiting", {"shop": 77, "note": "shop:7", "tags": [2, 3, 1]}),
    "e": ("delayed", {"workshop": 7, "shop": 8, "order": {"id": 7}, "note": 'a*z -dash 5"'}),
}
FIELDS = {
    '"shop": 7': "abc", '"shop":7': "abc", "“shop” : 7,": "abc", "{ shop: 7 }": "abc", '-"shop": 7': "de", '"shop": 7 stock': "b",
    '"note": ""': "a", '"tags":[1,2]': "b", '{"order": {"shop": 7}}': "c", '"price": 7.50': "c", r'"city": "Z\u00fcrich"': "b",
    "ZÜRICH stock": "b",
}
FILTERS = {
    "state:failed,delayed": "be", '-state:waiting "shop": 7': "ab", "error:*stock": "b", '"no stock"': "b", "-zürich": "acde",
    "work*op": "e", "shop*tags": "", "age:<1h added:>2020-01-01": "abcde", "age:>2 hours": "",
}
PLAIN_WORDS = {"-dash": "e", "a*z": "e", "work*op": "", '5"': "e", "[1,2]": "b", "mail": "", "state:failed": ""}
KEYS = ["id:1", "owner:2", "client:77", "state:CA", "age:", "key:x", '{"user":42}', '5" pipe', "data.id:1"]


def on(servers):
    return pytest.mark.parametrize("server", servers, ids=lambda server: server[0].__name__)


@pytest.fixture
def t(server, running, broker):
    driver = running(*server)
    driver.clear()
    with Proxy(driver.port, None, 0, driver.announced) as proxy:
        yield Session(broker, driver, proxy, driver.queue_template.format("mail"))


def fill(t):
    return {name: t.server.add_in_state(t.queue, state, data=data) for name, (state, data) in JOBS.items()}


def screens(t):
    """Returns a session for each UI that shows the server: a connection, and for an Onceover broker its own."""
    t.connect()
    return [t, Session(t.server.broker, t.server, t.proxy, t.queue)] if isinstance(t.server, Onceover) else [t]


def ids(rows):
    return sorted(row["id"].rpartition("/")[2] for row in rows)


def listed_by(mcp, t, **search):
    is_ok, text = mcp.call("list_jobs", **{"queue": t.queue, **search})
    assert is_ok, text
    return sorted(line.split()[0] for line in text.splitlines() if ", added " in line)


def over_http(t, **query):
    url = f"{t.server.broker.url}/jobs?{urlencode({'queue': t.queue, 'limit': 2, **query})}"
    with urllib.request.urlopen(urllib.request.Request(url, headers={"Authorization": TOKEN}), timeout=PATIENCE_S) as response:
        page = json.load(response)
    return page["jobs"] + (over_http(t, **{**query, "cursor": page["next"]}) if page["next"] else [])


@on(ALL)
def test_same_jobs_everywhere(t):
    jobs, uis = fill(t), screens(t)
    with t.mcp() as mcp:
        for text, names in (FIELDS | FILTERS).items():
            found = {f"UI {index}": ids(ui.rows("jobs", filter=text)) for index, ui in enumerate(uis)}
            found |= {"--filter": ids(t.cli("jobs", "--filter", text)), "filter": listed_by(mcp, t, filter=text)}
            if text in FIELDS:
                found |= {"--find": ids(t.cli("jobs", "--find", text)), "words": listed_by(mcp, t, words=text)}
            if isinstance(t.server, Onceover):
                found["HTTP"] = ids(over_http(t, filter=text))
            same((text, found), (text, dict.fromkeys(found, sorted(jobs[name] for name in names))))


@on(MAIN)
def test_plain_words_have_no_syntax(t):
    jobs = fill(t)
    for text, names in PLAIN_WORDS.items():
        same((text, ids(t.cli("jobs", "--find", text))), (text, [jobs[name] for name in names]))
    same(t.cli("jobs", "--find", jobs["a"], "--filter", "state:active"), [])
    same(len(t.cli("jobs", "--filter", "added:today,yesterday")), len(jobs))


@on([*MAIN, (BullMqOnOnceover, "bullmq6"), (Bunqueue,)])
def test_an_exact_key_is_found(t):
    jobs = {key: t.server.add(t.queue, key=key) for key in ["unrelated", *KEYS]}
    uis, has_adds = screens(t), isinstance(t.server, Onceover | BullMqOnOnceover)
    if has_adds:
        t.wait("the adds are read", lambda: len(t.rows("adds")) >= len(jobs))
    with t.mcp() as mcp:
        for key in KEYS:
            for ui in uis:
                same(ui.rows("keys", filter=key)[0]["key"], key)
                assert jobs[key] in ids(ui.rows("jobs", filter=key)), key
                assert not has_adds or key in [row["idText"] for row in ui.rows("adds", filter=key)], key
            same({row["key"] for row in t.cli("keys", "--filter", key)}, {row["key"] for row in t.rows("keys", filter=key)})
            contains(mcp.call("list_keys", filter=key)[1], f"{key} in ")
            same(listed_by(mcp, t, filter=key), ids(t.rows("jobs", filter=key)))
        if has_adds:
            same({row["key"] for row in t.cli("adds", "--filter", "queue:mail client:77")}, {"client:77"})
            contains(mcp.call("list_adds", filter="client:77", limit=1)[1], "key: client:77")


@on(MAIN)
def test_removal_by_field_keeps_other_jobs(t):
    jobs = [t.server.add(t.queue, data={"shop": number % 10, "order": 570 + number}) for number in range(20)]
    selection = {"by": "matching", "queue": t.queue, "state": None, "filter": '"shop": 7'}
    for ui in screens(t):
        same([row["found"]["word"] for row in ui.rpc("jobsPreview", action="remove", jobs=selection)["sample"]], ['"shop": 7'] * 2)
    with t.mcp() as mcp:
        same(mcp.call("list_jobs", words='"shop": 7')[1].count('matched payload "shop": 7'), 2)
    same(ids(t.cli("jobs", "--filter", f"id:{jobs[6]}")), [jobs[6]])
    prompt = Prompt(*t.command("remove", "--all", "--find", '"shop": 7')[1:])
    same((prompt.preview.count('matched payload "shop": 7'), prompt.confirm()[0]), (2, 0))
    same([job for job in jobs if not t.server.state(t.queue, job)], [jobs[7], jobs[17]])


@on(MAIN)
def test_preview_shows_an_accidental_match(t):
    for _ in range(22):
        t.server.add(t.queue, data={"tenant": 4})
    t.server.add(t.queue, data={"tenant": 8}, jobId="job-4", delay=HOUR)
    prompt = Prompt(*t.command("remove", "--all", "--find", "tenant 4")[1:])
    prompt.finish()
    contains(prompt.preview, 'job-4 (delayed) ship, matched `tenant` in payload {"tenant":8}; `4` in ID job-4', "and 2 more")


@on(MAIN)
def test_limit_counts_only_changed_jobs(t):
    jobs = [t.server.add_in_state(t.queue, "failed") for _ in range(5)]
    twin = t.server.add_in_state(t.queue, "failed", key="taken")
    t.server.add(t.queue, key="taken")
    for left in (3, 1):
        same([row["retried"] for row in t.cli("retry", "--all", "--limit", "2", "--yes")], [True, True])
        same([t.server.state(t.queue, job) for job in jobs].count("failed"), left)
    t.cli("retry", "--all", "--limit", "2", "--yes", code=3)
    same(ids(t.cli("jobs", "--state", "failed")), [twin])


@on([(Onceover,)])
def test_invalid_searches_change_nothing(t):
    job = t.server.add(t.queue, data={"shop": 7}, priority=3)
    for flags in (("--filter", ""), ("--filter", '""'), ("--filter", "-state:faild"), ("--filter", "-reason:timeout"), ("--find", "\ufeff"),
                  ("--find", '"shop": '), ("--find", 'shop": 7'), ("--find", "shop", "--limit", "0"), ("--limit", "1")):
        t.cli("remove", "--all", "--yes", *flags, code=2)
    t.cli("remove", job, "--yes", "--filter", "name:other", code=2)
    for command in ("jobs", "keys", "adds"):
        t.cli(command, "--filter", "age:soon", code=2)
    for ui in screens(t):
        same(ui.refusal("keys", filter="age:soon", limit=5), "badFilter")
    with pytest.raises(urllib.error.HTTPError, match="400"):
        over_http(t, filter="age:soon")
    same(ids(t.cli("jobs", "--filter", "priority:3")), [job])


@on([(BullMq, "bullmq6")])
def test_queue_terms_tell_prefixes_apart(t):
    for prefix, queue in (("bull", "mail"), ("shop", "mail"), ("shop", "sync")):
        t.server.program.ask("send", t.server.package, prefix, queue, options={"jobId": f"{prefix}-{queue}"})
    t.connect()
    t.wait("the queues are listed", lambda: len(t.rpc("queues")["rows"]) == 3)
    with t.mcp() as mcp:
        for name, job in {"mail": "bull-mail", "bull:mail": "bull-mail", "shop:mail": "shop-mail", "sync": "shop-sync"}.items():
            shown = ids(row for page in t.pages("jobs", filter=f"queue:{name}", limit=9) for row in page["rows"])
            same((name, shown, listed_by(mcp, t, queue=None, filter=f"queue:{name}")), (name, [job], [job]))
