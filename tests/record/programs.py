"""Runs the programs of programs.js, and reads what the broker has recorded."""
from pathlib import Path

from attach.servers import rows
from redis_server.node import run

LIBRARIES = ["bullmq4", "bullmq513", "bullmq5", "bullmq6", "bull3", "bull4"]


def play(broker, program, library):
    return run("node", str(Path(__file__).with_name("programs.js")), program, library, str(broker.port))


def address(broker):
    return f"127.0.0.1:{broker.port}"


def job(broker, job_id, *flags):
    return rows("jobs", address(broker), "--queue", "work", "--id", job_id, *flags)[0]


def outcomes(record):
    return [run["outcome"] for run in record["runs"]]
