#!/usr/bin/env python3
"""Repeats the BullMQ benchmark on `--redis-port` to find a rare hang: `hang.py [--rounds N]`.

A round that fails or takes too long leaves its logs, exit codes, sockets and thread stacks in target/hangs. The stacks need gdb.
"""
import argparse
import os
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryFile

sys.path.insert(0, str(Path(__file__).parents[1]))
from kit.broker import TARGET
from redis_server.client import RedisBroker, redis_port
from rivals.measure import HERE, driver

JOBS = 30_000


def output_of(command):
    try:
        return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60).stdout
    except (OSError, subprocess.TimeoutExpired) as error:
        return str(error)


def run_round(drive, timeout):
    """Returns the evidence by file name, or None if the round has succeeded."""
    with RedisBroker() as server:
        command = [*drive, "bullmq", str(redis_port(server)), str(JOBS)]
        env = {**os.environ, "CONCURRENCY": "100"}
        with TemporaryFile("w+") as log, subprocess.Popen(command, cwd=HERE, env=env, stdout=log, stderr=log) as client:
            with suppress(subprocess.TimeoutExpired):
                client.wait(timeout)
            if client.poll() == 0 and server.alive() and "for 30s" not in "".join(server.output):
                return None
            evidence = {
                "exit-codes": f"server: {server.process.poll()}\nclient: {client.poll()}\n",
                "sockets": output_of(["ss", "-tnp", f"sport = :{redis_port(server)} or dport = :{redis_port(server)}"]),
                "stacks": output_of(["gdb", "--batch", "--pid", str(server.process.pid), "-ex", "thread apply all backtrace"]),
                "server-log": "".join(server.output),
            }
            client.kill()
            log.seek(0)
            return {**evidence, "client-log": log.read()}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=300)
    parser.add_argument("--timeout", type=float, default=120, help="seconds after which a round counts as hung")
    options = parser.parse_args()
    drive = driver(on_node=True)
    failures = 0
    for number in range(1, options.rounds + 1):
        began = time.monotonic()
        evidence = run_round(drive, options.timeout)
        result = "ok"
        if evidence:
            failures += 1
            folder = Path(TARGET, "hangs", f"{os.getpid()}-{number}")
            folder.mkdir(parents=True)
            for name, text in evidence.items():
                (folder / f"{name}.txt").write_text(text, encoding="utf-8")
            result = f"FAILED, see {folder}"
        print(f"Round {number}: {time.monotonic() - began:.1f}s {result}", flush=True)
    print(f"{failures} of {options.rounds} rounds failed")
    return failures > 0


if __name__ == "__main__":
    sys.exit(main())
