"""Cases for the commands that add jobs and change whole queues."""
import json
import subprocess

from conformance.drivers import HOUR, BullMq, Bunqueue
from conformance.session import case, needs
from kit.assertions import PATIENCE_S, contains, same
from kit.broker import BARE_ENV, program


def run(t, name, *args, stdin=""):
    """Runs a command without a terminal."""
    return subprocess.run(t.command(name, *args), input=stdin, env=BARE_ENV, capture_output=True, text=True, timeout=PATIENCE_S,
                          start_new_session=True)


def add(t, *args):
    (row,) = t.cli("add", "--data", "{}", *args, "--yes")
    return row["decision"], row["job"]


@case
@needs("newQueues")
def add_decisions(t):
    """add creates the queue, and prints each decision"""
    declined = run(t, "add", "--data", "{}")
    contains(declined.stderr, "does not exist yet", "Nothing was changed")
    same((declined.returncode, declined.stdout), (1, ""))
    decision, job = add(t, "--key", "k", "--ttl", "1h", "--delay", "1h")
    same((decision, t.server.state(t.queue, job), t.server.owner(t.queue, "k")), ("created", "delayed", job))
    same(add(t, "--key", "k"), ("existing.key", job))
    same(add(t, "--key", "k", "--ttl", "2h", "--extend"), ("extended", job))
    same((add(t, "--key", "k", "--replace")[0], t.server.state(t.queue, job)), ("replaced", None))
    custom = f"{t.queue}-order"
    same([add(t, "--job-id", custom) for _ in range(2)], [("created", custom), ("existing.job_id", custom)])


@case
def add_payload(t):
    """add reads stdin, keeps the payload's order and long numbers, and sends nothing that is invalid or would be rounded"""
    text = '{"z": 1152921504606846977, "a": "é"}'
    contains(run(t, "add", "--data", "-", stdin=text).stderr, "Pass --yes")
    contains(run(t, "add", "--data", "{", "--yes").stderr, "not valid JSON")
    done = run(t, "add", "--data", "-", "--name", "ship", "--yes", stdin=f"{text}\n")
    if isinstance(t.server, Bunqueue):
        contains(done.stderr, "would round the number 1152921504606846977")
        same(done.returncode, 1)
        return
    (job,) = t.cli("jobs")
    same((job["name"], list(t.server.data(t.queue, job["id"]).items())), ("ship", [("z", 2**60 + 1), ("a", "é")]))
    if isinstance(t.server, BullMq):
        same(t.server.stored_add(t.queue, job["id"])["data"], text)


@case
def pause_and_resume(t):
    """pause and resume change the queue, and queues shows it with its counts"""
    job = t.server.add(t.queue)

    def listed():
        output = subprocess.check_output([program(), "queues", t.address, "--json"], env=BARE_ENV, stderr=subprocess.DEVNULL, timeout=PATIENCE_S)
        rows = map(json.loads, output.splitlines())
        return [(row["paused"], row["counts"]["waiting"], row["counts"]["failed"]) for row in rows if row["queue"] == t.queue]

    t.cli("pause", code=1)
    same([t.cli("pause", "--yes")[0]["changed"] for _ in range(2)], [True, False])
    same(listed(), [(True, 1, 0)])
    same(t.cli("resume", "--yes")[0]["paused"], False)
    same((listed(), t.server.take(t.queue)), ([(False, 1, 0)], job))


@case
def clean(t):
    """clean removes only old jobs in one state, up to the limit"""
    jobs = [t.server.add_in_state(t.queue, state) for state in ("completed", "completed", "failed", "delayed", "waiting")]

    def removed(*args):
        return t.cli("clean", *args, "--yes")[0]["removed"]

    contains(run(t, "clean").stderr, "Up to 2 completed jobs", "Nothing was changed")
    same([removed("--older-than", "1h"), removed("--limit", "1"), removed("--state", "failed")], [0, 1, 1])
    is_bunqueue = isinstance(t.server, Bunqueue)
    # bunqueue would also remove the waiting job.
    t.cli("clean", "--state", "delayed", "--yes", code=int(is_bunqueue))
    same([t.server.state(t.queue, job) for job in jobs], [None, "completed", None, "delayed" if is_bunqueue else None, "waiting"])


@case
def change_matching(t):
    """--all changes only the jobs that match --state and --find"""
    # Each name has a letter beyond f, so that it cannot occur in a generated ID.
    failed = [t.server.add_in_state(t.queue, "failed", data={"to": name}) for name in ("ann", "bob")]
    delayed = [t.server.add(t.queue, data={"to": name}, delay=HOUR) for name in ("ann", "bob", "eve")]
    same([row["id"] for row in t.cli("retry", "--all", "--find", "bob", "--yes")], [failed[1]])
    same([row["id"] for row in t.cli("promote", "--all", "--find", "eve", "--yes")], [delayed[2]])
    same([row["id"] for row in t.cli("remove", "--all", "--state", "delayed", "--find", "ann", "--yes")], [delayed[0]])
    same([t.server.state(t.queue, job) for job in failed + delayed], ["failed", "waiting", None, "delayed", "waiting"])
