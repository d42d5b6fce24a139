#!/usr/bin/env python3
"""What an operation costs in instructions: `instructions.py [--optimised] [--renew] [--keep FOLDER] [WORKLOAD...]`.

Each workload runs through the broker's core, from a request's bytes to those of its answer and with its commit to SQLite, but
without sockets and threads, under callgrind. So the figure is the same under any load, and varies only slightly with the processor, and a change that
makes an operation dearer is seen at once. Time is another matter: that is what `make bench` measures.

`instructions.json` holds the figures for the toolchain of rust-toolchain.toml: of the debug program, which all tests use, and with
`--optimised` of the one that `make bench-instructions` builds. More than 3 % above one fails, more than 10 % for the debug program;
as much below is told, because a budget with room in it guards nothing. What needs 100,000 jobs first takes minutes in the debug
program: `growth.py` looks after it there. `--renew` writes what was measured. `--keep` leaves
callgrind's files in a folder, for callgrind_annotate.
"""
import argparse
import json
import os
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.dirname(HERE))
from budget.callgrind import callgrind, instructions  # noqa: E402
from kit.broker import TARGET  # noqa: E402

BUDGET = os.path.join(HERE, "instructions.json")
# The folder of each kind of program.
FOLDERS = {"debug": "debug", "optimised": "profiling"}
# What the compiler inlines in a debug program shifts with changes elsewhere.
TOLERANCE = {"debug": 0.1, "optimised": 0.03}
# An add to which a queue's rule gives a key costs at most twice as much as one that brings a key. In the debug program texts are
# copied byte by byte, so that is no measure.
RULES = {"push_pipe+rule": "dedup_unique"}
# 50 turns of 128 commands, or 5 in the slower debug build. The counts are deterministic, so more turns would not reduce noise.
OPERATIONS = {"debug": 640, "optimised": 6_400}


def measure(workloads, kind, folder):
    """Runs workloads in one process, and returns the instructions per operation of each."""
    operations = {name: OPERATIONS[kind] // (10 if name.endswith("_page") else 1) for name in workloads}
    program = os.path.join(TARGET, FOLDERS[kind], "onceover-turns")
    out = f"{folder}/{workloads[0]}.callgrind"
    counted = ("--toggle-collect=onceover_turns::counted", "--dump-after=onceover_turns::run_workload", f"--callgrind-out-file={out}")
    run = callgrind(*counted, program, *(str(word) for pair in operations.items() for word in pair))
    assert list(map(int, run.stdout.split())) == list(operations.values()), f"{run.stdout} operations instead of {operations}"
    return {name: round(instructions(f"{out}.{number}") / count) for number, (name, count) in enumerate(operations.items(), 1)}


def main(args=None):
    parser = argparse.ArgumentParser()
    parser.add_argument("--optimised", action="store_const", dest="kind", const="optimised", default="debug")
    parser.add_argument("--renew", action="store_true")
    parser.add_argument("--keep")
    parser.add_argument("workloads", nargs="*")
    options = parser.parse_args(args)
    with open(BUDGET, encoding="utf-8") as file:
        budget = json.load(file)
    failed, tolerance = 0, TOLERANCE[options.kind]
    with tempfile.TemporaryDirectory() as folder:
        workloads = options.workloads or [name for name, figures in budget.items() if options.kind in figures]
        # Callgrind takes seconds to translate the debug build, so its workloads share a process. The tighter optimized budget needs a new heap.
        batches = [workloads] if options.kind == "debug" else [[name] for name in workloads]
        for workload, have in (item for batch in batches for item in measure(batch, options.kind, options.keep or folder).items()):
            allowed = budget.setdefault(workload, {}).get(options.kind)
            change = (have - allowed) / allowed if allowed else None
            good = change is not None and change <= tolerance and (options.kind == "debug" or workload not in RULES or have <= 2 * budget[RULES[workload]][options.kind])
            failed += not good and not options.renew
            verdict = "new " if options.renew else "FAIL" if not good else "less" if change < -tolerance else "ok  "
            print(f"{verdict} {workload:<16}{have:>9,} instructions each" + (f", {allowed:,} before ({change:+.1%})" if allowed else ""), flush=True)
            budget[workload][options.kind] = have
    if options.renew:
        with open(BUDGET, "w", encoding="utf-8") as file:
            file.write(json.dumps(budget, indent=2) + "\n")
    elif failed:
        print("find out what made it dearer; for a good reason, or once it is less: instructions.py --renew, and say so in the commit")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
