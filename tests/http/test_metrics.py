"""Metrics that monitoring can rely on: counters only grow, the start stands still, and the dashboard in docs/ asks for what there is."""
import json
import os
import re

from kit.broker import ROOT
from kit.assertions import same, until
from kit.rest import Client

LINE = re.compile(r"^([a-z_]+)(\{[^}]*\})? (\S+)$")
# What a histogram's series are called beside its name.
PARTS = ("_bucket", "_sum", "_count")
# Words of a query that are no names of metrics.
LABELS, QUOTED = re.compile(r"\{[^}]*\}|\[[^]]*\]|\b(?:by|without) \([^)]*\)"), re.compile(r'"[^"]*"')
FUNCTIONS = {"sum", "max", "rate", "histogram_quantile", "label_values"}


class Scrape:
    """One answer of `/prometheus`: the value of each series, and the type of each family."""

    def __init__(self, broker):
        text = Client(broker).raw("GET", "/prometheus")[2].decode()
        self.types = dict(re.findall(r"^# TYPE (\S+) (\S+)$", text, re.MULTILINE))
        found = [LINE.match(line) for line in text.splitlines() if not line.startswith("#")]
        self.values = {name + (labels or ""): float(value) for name, labels, value in (line.groups() for line in found)}

    def names(self):
        return {series.partition("{")[0] for series in self.values}

    def counters(self):
        """Series that must not fall, those of histograms included."""
        for series in self.values:
            name = series.partition("{")[0]
            family = next((name.removesuffix(part) for part in PARTS if name.endswith(part) and name not in self.types), name)
            if self.types[family] in ("counter", "histogram"):
                yield series


def work(broker, queue, processed):
    """A worker comes, completes one job, fails another, tells how many it has done, and goes."""
    with broker.connect() as wire:
        assert wire.call("RegisterWorker", workerId="w", name="w", queues=[queue])["ok"]
        for command in ("ACK", "FAIL"):
            wire.call("PUSH", queue=queue, name="n", data={}, maxAttempts=1)
            assert wire.call(command, id=wire.call("PULL", queue=queue)["job"]["id"])["ok"]
        assert wire.call("Heartbeat", id="w", processed=processed, failed=processed // 10)["ok"]
    with broker.connect() as wire:
        until("the worker is gone", lambda: not wire.call("ListWorkers")["data"]["workers"])


def test_only_grow(broker):
    """no counter falls and the start stands still while workers restart and jobs, queues and connections go"""
    scrapes = []
    for round_, processed in enumerate((100, 40, 70)):
        work(broker, f"round-{round_}", processed)
        scrapes.append(Scrape(broker))
        with broker.connect() as wire:
            assert wire.call("Clean", queue=f"round-{round_}", grace=0, state="completed")["ok"]
            assert wire.call("Obliterate", queue=f"round-{round_}")["ok"]
        scrapes.append(Scrape(broker))
    for before, after in zip(scrapes, scrapes[1:]):
        fallen = {series: (before.values[series], after.values.get(series)) for series in before.counters() if after.values.get(series, -1) < before.values[series]}
        same(fallen, {})
        same(after.values["process_start_time_seconds"], before.values["process_start_time_seconds"])
    last = scrapes[-1].values
    told = [last[f"bunqueue_{name}_total"] for name in ("workers_processed", "workers_failed", "jobs_pushed", "jobs_completed", "jobs_failed")]
    same(told, [210, 21, 6, 3, 3])
    # What the usual alerts ask of a healthy server.
    same((last["bunqueue_storage_degraded"], last["bunqueue_storage_disk_full"], last["bunqueue_jobs_dlq"]), (0, 0, 0))


def queries(board):
    """Each expression of the dashboard, of its panels and of its variables."""
    for panel in board["panels"]:
        for target in panel["targets"]:
            yield target["expr"]
    for variable in board["templating"]["list"]:
        if variable["type"] == "query":
            yield variable["query"]["query"]


def test_dashboard(broker):
    """the dashboard in docs/grafana.json asks only for metrics that the broker has"""
    with open(os.path.join(ROOT, "docs", "grafana.json"), encoding="utf-8") as file:
        board = json.load(file)
    with broker.connect() as wire:
        wire.call("PUSH", queue="shown", name="n", data={})
    known = Scrape(broker).names()
    asked = [(query, set(re.findall(r"[a-z_]{3,}", LABELS.sub("", QUOTED.sub("", query)))) - FUNCTIONS) for query in queries(board)]
    assert len(asked) > 15, "the queries were not found"
    for query, names in asked:
        names -= {"instance", "queue"} if query.startswith("label_values") else set()
        assert names and names <= known, f"{query} asks for {sorted(names - known) or 'nothing'}"
