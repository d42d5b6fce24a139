#!/usr/bin/env python3
"""What the window costs and how it feels under load, by the clock: `run.py [--full] [--release] [chromium|webkit]`.

Adds come at 5,000 a second while the Adds screen is open and somebody clicks. Every figure stands beside one that was measured
in the same run, so that a slow machine shows in both. `--full` takes 30 s and three rounds and judges by the limits that are
promised for a quiet machine; otherwise nothing is judged. What can be counted is tested by `test_page.py`.
`--release` measures `target/release`, otherwise the debug programs are measured, which are several times slower.
"""
import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.dirname(HERE))
sys.path.insert(0, HERE)
from kit.broker import TARGET, Broker, program  # noqa: E402
from kit.ports import reserve_port  # noqa: E402
from kit.wire import Wire  # noqa: E402
from processes import processor_s  # noqa: E402
from budget.viewers import MB, PROBE, Chromium, WebKit  # noqa: E402

RATE, CONNECTIONS = 5_000, 4
# What is clicked, one after the other: a chip, all again, the newest row, and its drawer closed.
CLICKS = ['[data-testid="adds.chip.collapsed"]', '[data-testid="adds.chip.all"]', '[data-testid="adds.row"]', None]
SCREENS = ["keys", "jobs", "queues", "clients", "settings", "adds"]
# Rates move for some seconds after the last add.
REST_S = 8


# Works for 10 ms of processor time ten times a second, as a page does, and counts how often that took more than 50 ms: then
# others had the processors.
NEIGHBOUR = """
import sys, time, select
stalls = 0
while not select.select([sys.stdin], [], [], 0.1)[0]:
    began, end = time.perf_counter(), time.process_time() + 0.010
    while time.process_time() < end:
        pass
    stalls += time.perf_counter() - began > 0.050
print(stalls)
"""


class Report:
    """Figures with what they are measured against. With `judges`, a figure over its limit fails the run."""

    def __init__(self, judges):
        self.judges, self.failed = judges, 0

    def __call__(self, what, value, unit="", beside="", most=None, least=None):
        good = (most is None or value <= most) and (least is None or value >= least)
        self.failed += self.judges and not good
        limit = f"at most {most:g}" if most is not None else f"at least {least:g}" if least is not None else ""
        verdict = "" if not self.judges or not limit else f"   {'ok' if good else 'FAIL'}: {limit}"
        print(f"{what:<58}{value:>9g} {unit:<3}  {beside}{verdict}", flush=True)


def load(port, rate, seconds):
    command = [sys.executable, os.path.join(HERE, "load.py"), str(port), str(rate), str(seconds), str(CONNECTIONS)]
    return subprocess.Popen(command, stdout=subprocess.PIPE, text=True)


def result(process):
    out, _ = process.communicate(timeout=120)
    assert process.returncode == 0, "the load generator failed"
    answer = json.loads(out)
    return {**answer, "per_s": answer["adds"] / answer["seconds"]}


def click_on(viewer, going, seconds):
    """Clicks three times a second for as long as something goes on. Returns how long 95 % of the clicks took at most."""
    viewer.run("probe.clicks.length = 0")
    at, end = 0, time.monotonic() + seconds
    while going() and time.monotonic() < end:
        selector = CLICKS[at % len(CLICKS)]
        if selector is None:
            viewer.press("Escape")
        else:
            viewer.click(selector)
        at += 1
        time.sleep(0.3)
    clicks = sorted(viewer.run("return Array.from(probe.clicks)"))
    return clicks[int(0.95 * (len(clicks) - 1))]


def cost(viewer, programs, port, seconds, report):
    """Processor time of the page and the program behind it, at rest and under load. Nothing else runs in the page."""
    def share(going_on):
        before, began = (processor_s(viewer.processes()), processor_s(programs)), time.monotonic()
        going_on()
        took = time.monotonic() - began
        return [round(100 * (now - then) / took, 1) for now, then in zip((processor_s(viewer.processes()), processor_s(programs)), before, strict=True)]

    time.sleep(REST_S)
    page, broker = share(lambda: time.sleep(seconds))
    report(f"{viewer.name}: processor at rest", page, "%", f"the broker {broker} %", most=1)
    page, broker = share(lambda: result(load(port, RATE, seconds)))
    report(f"{viewer.name}: processor under load", page, "%", f"the broker {broker} %")


def under_load(viewer, port, seconds, report):
    """One round with the window. Returns what the load generator says."""
    traced = isinstance(viewer, Chromium)
    # The page comes to its full size first: what a first screenful of rows takes is no growth.
    result(load(port, RATE, 3))
    calm = click_on(viewer, lambda: True, 3)
    heap = viewer.heap_bytes()
    viewer.run("probe.lags.length = 0")
    if traced:
        viewer.begin_trace()
    neighbour = subprocess.Popen([sys.executable, "-c", NEIGHBOUR], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    process = load(port, RATE, seconds)
    click = click_on(viewer, lambda: process.poll() is None, seconds + 5)
    answer = result(process)
    met, name, tens = int(neighbour.communicate("end\n", timeout=20)[0]), viewer.name, seconds / 10
    if traced:
        report(f"{name}: tasks over 50 ms of processor time, per 10 s", len(viewer.long_tasks()) / tens, most=1)
    lags = viewer.run("return probe.lags.length")
    report(f"{name}: stalls over 50 ms, per 10 s", lags / tens, "", f"a small program beside it {met / tens:g}", most=1)
    report(f"{name}: 95 % of the clicks answered within", round(click), "ms", f"at rest {calm:.0f} ms, {click / calm:.1f} times", most=100)
    # WebKitGTK tells the memory of the whole process only, which goes up and down like a saw while garbage is collected.
    report(f"{name}: memory of the page grew by", round((viewer.heap_bytes() - heap) / MB, 1), "MB", f"from {heap / MB:.0f}", most=20 if traced else 100)
    return answer


def switches(viewer, report):
    """Every screen, from the click on its name to the frame that shows its rows."""
    took = {}
    for screen in SCREENS * 2:
        begin = f"document.querySelector('[data-testid=\"nav.{screen}\"]').click()"
        took[screen] = viewer.until(f'[data-testid="screen"][data-screen="{screen}"] :is([role="row"][data-index], [data-testid$=".empty"], form, fieldset, section)', begin)
        assert took[screen] >= 0, f"the screen {screen} did not come"
    worst = max(took, key=took.get)
    report(f"{viewer.name}: the slowest switch of a screen", round(took[worst]), "ms", f"{worst}; the median {statistics.median(took.values()):.0f} ms", most=100)


def compare(name, without, with_, report):
    median = lambda answers, what: statistics.median(answer[what] for answer in answers)  # noqa: E731
    share = median(with_, "per_s") / median(without, "per_s")
    report(f"{name}: adds answered, of those without a window", round(100 * share, 1), "%", f"p99 {median(with_, 'p99_ms')} ms, without {median(without, 'p99_ms')} ms", least=95)


def chromium(seconds, rounds, report):
    with Chromium() as viewer, Broker() as broker:
        viewer.open(broker)
        cost(viewer, [broker.process.pid], broker.port, seconds, report)
        viewer.close()
        without, with_ = [], []
        for _ in range(rounds):
            without.append(result(load(broker.port, RATE, seconds)))
            viewer.open(broker, script=PROBE)
            with_.append(under_load(viewer, broker.port, seconds, report))
            viewer.close()
        compare(viewer.name, without, with_, report)
        viewer.open(broker, script=PROBE)
        switches(viewer, report)
        viewer.close()
        with Broker() as broker:
            broker.kill()
            began = time.monotonic()
            broker.start()
            listens = time.monotonic()
            viewer.open(broker)
            viewer.page.locator('[role="row"], [data-testid$=".empty"]').first.wait_for()
            report("Chromium: from the start to a page that can be used", round((time.monotonic() - began) * 1000), "ms", f"the broker listened after {(listens - began) * 1000:.0f} ms", most=1_500)
            viewer.close()


def webkit(seconds, rounds, report):
    with WebKit(program("onceover")) as viewer:
        without, with_ = [], []
        for at in range(rounds + 1):
            with tempfile.TemporaryDirectory(prefix="onceover-budget-") as data:
                port, began = reserve_port(), time.monotonic()
                viewer.open(port, data, "" if at == 0 else PROBE)
                started = (time.monotonic() - began) * 1000
                Wire(port).close()
                viewer.run("location.hash = '#/adds'")
                if at == 0:
                    report("WebKitGTK: from the start to a window that can be used", round(started), "ms", most=1_500)
                    cost(viewer, [], port, seconds, report)
                else:
                    with_.append(under_load(viewer, port, seconds, report))
                    switches(viewer, report)
                viewer.close()
            if at > 0:
                with Broker() as broker:
                    without.append(result(load(broker.port, RATE, seconds)))
        compare(viewer.name, without, with_, report)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--full", action="store_true")
    parser.add_argument("--release", action="store_true")
    parser.add_argument("viewer", nargs="?", choices=["chromium", "webkit"])
    options = parser.parse_args()
    if options.release:
        for name in ("onceover", "onceoverd"):
            os.environ[name.upper()] = os.path.join(TARGET, "release", name)
    report, (seconds, rounds) = Report(options.full), (30, 3) if options.full else (10, 1)
    for name in [options.viewer] if options.viewer else ["chromium", "webkit"]:
        {"chromium": chromium, "webkit": webkit}[name](seconds, rounds, report)
    if options.full:
        print(f"{report.failed} limits broken")
    return 1 if report.failed else 0


if __name__ == "__main__":
    sys.exit(main())
