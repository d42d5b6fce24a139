#!/usr/bin/env python3
"""What lists cost as they grow: `growth.py [--keep FOLDER] [JOBS...]`, without numbers at 1,000 and at 20,000 jobs.

The example `growth` of `onceover-inspect` asks the questions of clients and of the window at each size, under callgrind, which
counts the instructions of each answer: the same on every machine and under any load. So a list that is gone through shows at 20,000
jobs as clearly as at a million. `make bench-lists` tells what the answers take in time. `--keep` leaves callgrind's files in a folder,
for callgrind_annotate.
"""
import argparse
import glob
import os
import sys
import tempfile

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.dirname(HERE))
from budget.callgrind import callgrind, instructions  # noqa: E402
from kit.broker import TARGET  # noqa: E402

PROGRAM = os.path.join(TARGET, "debug", "examples", "growth")
# Instructions more for each job more. A tree that is one level deeper makes less than one of it, a list that is gone through ten.
MORE_MAX = 3
MORE = {
    # Every tenth job has a group of its own, and each group is asked for prioritized jobs.
    "window: jobs, first page": 50,
    # Its curves of the last minute begin with the broker, so they are longer at the second size.
    "window: queues": 200,
}


def measure(sizes, folder):
    """Question → its instructions at each size."""
    out = os.path.join(folder, "growth.callgrind")
    counted = "growth::counted"
    run = callgrind(f"--toggle-collect={counted}", f"--dump-after={counted}", f"--callgrind-out-file={out}", PROGRAM, *map(str, sizes))
    asked = [line.split("\t")[1] for line in run.stdout.splitlines()]
    dumps = len(glob.glob(f"{out}.*"))
    assert dumps == len(asked), f"{dumps} dumps of {len(asked)} questions"
    found = {}
    for number, question in enumerate(asked, 1):
        found.setdefault(question, []).append(instructions(f"{out}.{number}"))
    return found


def main(args=None):
    parser = argparse.ArgumentParser()
    parser.add_argument("--keep")
    parser.add_argument("jobs", nargs="*", type=int)
    options = parser.parse_args(args)
    sizes, failed = options.jobs or [1_000, 20_000], 0
    with tempfile.TemporaryDirectory() as folder:
        found = measure(sizes, options.keep or folder)
    print(f"{'instructions at so many jobs':<51}" + "".join(f"{size:>12,}" for size in sizes))
    for question, counts in found.items():
        more = max((count - counts[0]) / (size - sizes[0]) for size, count in zip(sizes[1:], counts[1:]))
        good = more <= MORE.get(question, MORE_MAX)
        failed += not good
        print(f"{'ok  ' if good else 'FAIL'} {question:<46}" + "".join(f"{count:>12,}" for count in counts) + f"{more:>+9.2f} a job")
    print(f"{len(found) - failed} questions cost the same at every size, {failed} grow with the list")
    return 1 if failed or not found else 0


if __name__ == "__main__":
    sys.exit(main())
