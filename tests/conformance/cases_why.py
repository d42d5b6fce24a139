"""Cases for the question what an add with a key or job ID would do now. `test_why.py` checks the predictions themselves."""
import subprocess

from conformance.session import case
from kit.assertions import PATIENCE_S, contains, same
from kit.broker import BARE_ENV

FIELDS = ("blocked", "stuck", "kind", "owner", "ownerState", "ttlMs", "explanation")


def facts(answer):
    return {field: answer[field] for field in FIELDS}


@case
def why_in_every_front_end(t):
    """the command line, the UI's search and MCP give the same answer about a job ID and about an unused text"""
    job = t.server.add_in_state(t.queue, "delayed", jobId=f"{t.queue}-order")
    t.connect()
    with t.mcp() as mcp:
        for text, expected in [(job, (True, "job-id", job, "delayed")), ("unused", (False, None, None, None))]:
            [answer] = t.cli("why", text)
            same((answer["blocked"], answer["kind"], answer["owner"], answer["ownerState"]), expected)
            same([facts(one) for one in t.rpc("why", queue=t.queue, key=text)["answers"]], [facts(answer)])
            contains(mcp.call("explain_key", queue=t.queue, key=text)[1], answer["explanation"], *(fix["command"] for fix in answer["fixes"]))
    t.queue_row()
    same([(one["queue"], one["owner"]) for one in t.rpc("why", key=job)["answers"]], [(t.queue, job)])
    refused = subprocess.run(t.command("release", job), env=BARE_ENV, capture_output=True, text=True, timeout=PATIENCE_S)
    contains(refused.stderr, "It is a job ID", t.cli("why", job)[0]["fixes"][0]["command"])


@case
def why_names_similar_queues(t):
    """a question about a misspelled queue is an error that names the queue"""
    t.server.add(f"{t.queue}invoices")
    t.connect()
    t.queue += "invioces"
    done = subprocess.run(t.command("why", "order"), env=BARE_ENV, capture_output=True, text=True, timeout=PATIENCE_S)
    same((done.returncode, done.stdout), (1, ""))
    contains(done.stderr, "invoices")
    same(t.refusal("why", queue=t.queue, key="order"), "notFound")
