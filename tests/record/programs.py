"""Runs the programs of programs.js, and reads what the broker has recorded."""
import json
from pathlib import Path

from attach.servers import rows
from redis_server.node import run

LIBRARIES = ["bullmq4", "bullmq513", "bullmq5", "bullmq6", "bull3", "bull4"]


def play(broker, program, library, given=None):
    return run("node", str(Path(__file__).with_name("programs.js")), program, library, str(broker.port), json.dumps(given))


def address(broker):
    return f"127.0.0.1:{broker.port}"


def job(broker, job_id, *flags):
    return rows("jobs", address(broker), "--queue", "work", "--id", job_id, *flags)[0]


def outcomes(record):
    return [run["outcome"] for run in record["runs"]]


def play_steps(broker, library, plans, connections):
    """Runs the program `steps`, or does the same with a bunqueue producer and worker. A bunqueue job has its queue's name as its ID."""
    if library != "bunqueue":
        return play(broker, "steps", library, plans)
    producer, worker = connections
    received = {queue: [] for queue in plans}
    for queue, steps in plans.items():
        for step in steps:
            action, _, text = step.partition(":")
            match action:
                case "add":
                    response = producer.call("PUSH", queue=queue, name="task", data={"text": text}, jobId=queue, maxAttempts=1)
                case "take":
                    response = worker.call("PULL", queue=queue, timeout=10_000)
                    received[queue].append(response["job"]["data"]["text"])
                case "complete":
                    response = worker.call("ACK", id=queue, result=text)
                case "fail":
                    response = worker.call("FAIL", id=queue, error="declined")
                case "retry":
                    response = producer.call("RetryDlq", queue=queue)
                case "remove":
                    response = producer.call("Obliterate", queue=queue)
                case _:
                    response = {"edit": producer, "save": worker}[action].call("Update", id=queue, data={"text": text})
            assert response["ok"], (queue, step, response)
    return received
