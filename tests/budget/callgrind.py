"""Runs a program under callgrind, which counts its instructions."""
import os
import re
import subprocess

# Which instructions the C library copies with depends on the processor, and callgrind counts one of them once for each byte.
SAME_EVERYWHERE = {"GLIBC_TUNABLES": "glibc.cpu.hwcaps=-ERMS,-FSRM"}


def callgrind(*words):
    """`words` are callgrind's options, then the program and its arguments."""
    command = ["valgrind", "--tool=callgrind", *words]
    run = subprocess.run(command, capture_output=True, text=True, check=False, stdin=subprocess.DEVNULL, env={**os.environ, **SAME_EVERYWHERE})
    assert run.returncode == 0, f"{' '.join(command)}: {run.stdout}{run.stderr}"
    return run


def instructions(dump):
    """Returns the instruction count in one of callgrind's output files."""
    with open(dump, encoding="utf-8") as file:
        return int(re.search(r"^(?:summary|totals): *(\d+)", file.read(), re.MULTILINE)[1])
