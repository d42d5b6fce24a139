"""Values of all kinds cross languages: sent by each official client and over HTTP, read by each worker and over HTTP.

What does not arrive as it was sent stands in the table of `docs/clients.md`, which is made of the same list: `UPDATE_SNAPSHOTS=1`
rewrites it.
"""
import json
import os

import pytest

from kit.broker import ROOT
from kit.assertions import contains, same
from kit.peers import PROGRAMS, PeerWorker, add, adder
from kit.rest import Client
from kit.tagged import tag, untag

PAGE, HEAD = os.path.join(ROOT, "docs", "clients.md"), "| Value sent | TypeScript | Python | Rust | HTTP |\n|---|---|---|---|---|\n"
READERS = [*PROGRAMS, "http"]
ALL, TYPED, NPM = READERS, list(PROGRAMS), ["npm"]
# The Rust client reads moments and sends none.
MOMENTS = ["npm", "python"]
MOMENT = 1_798_102_800_120
AS_SENT = object()


class Sent:
    """A value in the form of `kit/tagged.py`, who can send it, and how it is read where it does not arrive as it was sent."""

    def __init__(self, what, value, by=ALL, read=AS_SENT, listed=True, **of_one):
        self.what, self.value, self.by, self.listed = what, value, by, listed
        self.differs = read is not AS_SENT or bool(of_one)
        self.read = {reader: of_one.get(reader, value if read is AS_SENT else read) for reader in READERS}


VALUES = [
    Sent("null", None),
    Sent("yes and no", [True, False]),
    Sent("an empty text", ""),
    Sent("quotes, line ends, a NUL", "\" \\ \n \r\n \t \0 \u2028"),
    Sent("letters of many languages", "grüße 数据 می‌خواهم \u202e"),
    Sent("emoji", "🦊 👩‍💻"),
    Sent("a long text", "x" * 70_000),
    Sent("A string truncated in the middle of an emoji", {"$cut": "fox "}, NPM, read="fox \ufffd\ufffd\ufffd"),
    Sent("0 and small numbers", [0, 1, -1, 127, 128, -129, 65_536]),
    Sent("-0 (the TypeScript client sends it as 0)", {"$number": "-0"}, ["python", "rust", "http"], http=0),
    Sent("-0 of TypeScript", {"$number": "-0"}, NPM, read=0, listed=False),
    Sent("fractions", [1.5, 0.1 + 0.2, -1.2345678901234567e-7]),
    Sent("the smallest and the largest number", [5e-324, 1.7976931348623157e308]),
    Sent("1e21", 1e21),
    Sent("numbers around 32 bits", [2**31, -(2**31) - 1, 2**32 - 1, 2**32]),
    Sent("a time in milliseconds", MOMENT),
    Sent("the largest whole numbers that are exact", [2**53 - 1, 1 - 2**53]),
    Sent("An integer above 2^53, such as 1234567890123456789", 1234567890123456789, read=1234567890123456768),
    Sent("A `BigInt` up to 2^53", {"$integer": "5"}, NPM, read=5, npm={"$integer": "5"}),
    Sent("a larger `BigInt`", {"$integer": "9223372036854775807"}, NPM),
    Sent("the largest `BigInt`", {"$integer": "18446744073709551615"}, NPM),
    Sent("`NaN`", {"$number": "NaN"}, TYPED, http=None),
    Sent("`Infinity`", {"$number": "Infinity"}, TYPED, http=None),
    Sent("`-Infinity`", {"$number": "-Infinity"}, TYPED, http=None, listed=False),
    Sent("A timestamp", {"$date": MOMENT}, MOMENTS, http="2026-12-24T09:00:00.120Z"),
    Sent("a moment before 1970", {"$date": -1_500}, MOMENTS, listed=False, http="1969-12-31T23:59:58.500Z"),
    Sent("An invalid `Date`", {"$date": None}, NPM, read=None),
    Sent("Binary data", {"$bytes": "00ff80"}, TYPED, http="data:AP+A"),
    Sent("no bytes", {"$bytes": ""}, TYPED, listed=False, http="data:"),
    Sent("an empty list", []),
    Sent("lists in lists", [1, [2, ["3", []]], {"a": [None]}]),
    Sent("a list of a thousand", list(range(1_000))),
    Sent("an empty object", {}),
    Sent("members with odd names", {"": 1, "a b": 2, "__proto__": 3, "constructor": {"prototype": 4}, "7": 5, "é\"": 6}),
    Sent("many members", {f"member {number}": number for number in range(300)}),
    Sent("`{a: undefined, b: [undefined]}`", {"a": {"$undefined": True}, "b": [{"$undefined": True}]}, NPM, read={"b": [None]}),
    Sent("A `Set`", {"$set": [1, "two"]}, NPM, read=[1, "two"]),
    Sent("A `Map`", {"$map": [["a", 1], ["b", {"$map": []}]]}, NPM, read={"a": 1, "b": {}}),
    Sent("A `Map` with non-string keys", {"$map": [[1, "gold"], [True, 2], [None, 3]]}, NPM, read={"1": "gold", "true": 2, "null": 3}),
    Sent("A `Map` with `Date` keys", {"$map": [[{"$date": MOMENT}, 1]]}, NPM, read={"2026-12-24T09:00:00.120Z": 1}),
    # The Rust client reads some 470.
    Sent("450 objects in one another", {"$nested": 450}),
]
# What is refused, and what is said of it.
REFUSED = [
    ("Objects nested 600 levels deep", {"$nested": 600}, ["npm", "rust", "http"], "nested deeper than 512 levels"),
    ("A `Map` with object keys", {"$map": [[{"id": 1}, "a"]]}, NPM, "has a list or an object as a key"),
]
# How a value of a kind is written in a cell, by who reads it.
NATIVE = {
    "$date": {"npm": "`Date`", "python": "`msgpack.Timestamp`", "rust": "`Value::Ext(-1, …)`"},
    "$bytes": {"npm": "`Buffer`", "python": "`bytes`", "rust": "`Value::Binary`"},
    "$integer": {"npm": "a `BigInt`", "python": "an `int`", "rust": "`Value::Integer`"},
}


def comparable(value):
    """With one kind of number, as JSON has it."""
    if isinstance(value, list):
        return [comparable(item) for item in value]
    if isinstance(value, dict):
        return {name: comparable(member) for name, member in value.items()}
    return float(value) if isinstance(value, int) and not isinstance(value, bool) else value


def read_over_http(client, job):
    return tag(client.good("GET", f"/jobs/{job}")["job"]["data"]["echo"])


def add_over_http(client, queue, values):
    return [client.good("POST", f"/queues/{queue}/jobs", {"name": "value", "data": {"echo": untag(value)}})["id"] for value in values]


@pytest.mark.usefixtures("rust_client")
@pytest.mark.parametrize("worker", PROGRAMS)
def test_read_by(broker, tmp_path, worker):
    """the values from each client and HTTP reach a worker, and HTTP, as the table says"""
    client, queue = Client(broker), f"values-{worker}"
    with PeerWorker(worker, broker.port, queue, tmp_path, worker) as running:
        jobs = {}
        for sender in READERS:
            sent = [value for value in VALUES if sender in value.by]
            if sender == "http":
                ids = add_over_http(client, queue, [value.value for value in sent])
                for job in ids:
                    assert client.good("POST", f"/jobs/{job}/wait", {"timeout": 60_000})["completed"], job
            else:
                answers = add(sender, broker.port, queue, [{"name": "value", "data": {"echo": value.value}} for value in sent])
                ids = [answer["id"] for answer in answers]
                for value, answer in zip(sent, answers):
                    # What one language alone has, another one's worker may not be able to send back.
                    if not value.differs and value.by is not NPM:
                        same((value.what, comparable(answer["result"]["echo"])), (value.what, comparable(value.value)))
            jobs.update({job: (sender, value) for job, value in zip(ids, sent)})
        starts = {line["job"]: line["data"]["echo"] for line in running.lines() if line["what"] == "start"}
        same(running.stop(), 0)
    reads = [(sender, value, reader, read) for job, (sender, value) in jobs.items()
             for reader, read in ((worker, starts[job]), ("http", read_over_http(client, job)))]
    same([(value.what, sender, reader, read) for sender, value, reader, read in reads if comparable(read) != comparable(value.read[reader])], [])


@pytest.mark.usefixtures("rust_client")
def test_refused(broker):
    """what no client could read is refused at once, by name"""
    client = Client(broker)
    for what, value, senders, text in REFUSED:
        for sender in senders:
            if sender == "http":
                status, answer = client.ask("POST", "/queues/refused/jobs", {"data": {"echo": untag(value)}})
                same((what, status), (what, 400))
                contains(answer["error"], text)
            else:
                ended = adder(sender, broker.port, "refused", [{"name": "value", "data": {"echo": value}}])
                assert ended.returncode != 0, f"{sender} added {what}"
                contains(ended.stderr, text)


def cell(reader, value):
    kind, given = next(iter(value.items()), ("", None)) if isinstance(value, dict) else ("", None)
    if kind in NATIVE:
        return NATIVE[kind][reader]
    return f"`{given if kind == '$number' else json.dumps(value, ensure_ascii=False)}`"


def table():
    rows = [(value.what, *(cell(reader, value.read[reader]) for reader in READERS)) for value in VALUES if value.differs and value.listed]
    rows += [(what, *["Rejected"] * len(READERS)) for what, *_ in REFUSED]
    return HEAD + "".join(f"| {' | '.join(row)} |\n" for row in rows)


def test_documented():
    """the table in docs/clients.md says what was found here"""
    with open(PAGE, encoding="utf-8") as file:
        page = file.read()
    before, rest = page.split(HEAD)
    after = rest[rest.index("\n\n") + 1:]
    renewed = before + table() + after
    if os.environ.get("UPDATE_SNAPSHOTS") == "1":
        with open(PAGE, "w", encoding="utf-8") as file:
            file.write(renewed)
    else:
        assert renewed == page, "docs/clients.md is out of date. Run this test with UPDATE_SNAPSHOTS=1."
