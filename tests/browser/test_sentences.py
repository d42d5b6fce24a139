"""Every decision that an add can end with, made by the official Python client and read from the page.

Each case has a queue of its own. What the client has no option for (Conveyor's hash, keepLastIfActive, groups) goes through
its public `connection.call`, the very frames it would send. The last add of a case is the one whose sentence is read.
"""
import resource
import signal

import pytest
from bunqueue import CommandError, Queue
from playwright.sync_api import expect

from kit.assertions import contains, until

HOUR = {"id": "k", "ttl": 3_600_000}


class Case:
    """A queue of its own, and short ways to add and to work."""

    def __init__(self, port, name):
        self.queue = Queue(name.replace(".", "-"), host="127.0.0.1", port=port)
        self.name = self.queue.name

    def add(self, data=None, **options):
        return self.queue.add("task", data or {"n": 1}, **options)

    def raw(self, **fields):
        return self.queue.connection.call({"cmd": "PUSH", "queue": self.name, "name": "task", "data": {"n": 1}, **fields})

    def start(self):
        """A worker takes the next job."""
        return self.queue.connection.call({"cmd": "PULL", "queue": self.name, "owner": "worker"})

    def complete(self, taken):
        self.queue.connection.call({"cmd": "ACK", "id": taken["job"]["id"], "token": taken["token"]})

    def refused(self, action):
        try:
            action()
        except CommandError as error:
            return str(error)
        raise AssertionError("the add was not refused")


def created(case):
    case.add(deduplication=HOUR)
    return ["Created: The key k was not in use."]


def created_freed(case):
    first = case.add(deduplication={"id": "k"})
    case.complete(case.start())
    case.add(deduplication={"id": "k"})
    return ["Created: The key k was not in use. The previous owner, job", first.id[-6:], "completed"]


def created_freed_by_a_client(case):
    case.add(deduplication=HOUR)
    case.queue.remove(case.queue.get_waiting()[0].id)
    case.add(deduplication=HOUR)
    return ["The key k was not in use", "was canceled", "before the TTL would have expired"]


def created_twin(case):
    first = case.add(deduplication=HOUR)
    case.queue.connection.call({"cmd": "RemoveDeduplicationKey", "queue": case.name, "deduplicationId": "k"})
    case.add(deduplication=HOUR)
    return ["Created: The key k was released by a client, but job", first.id[-6:], "had not finished. Both jobs could run"]


def created_again(case):
    case.add(job_id="order-122")
    case.complete(case.start())
    case.add(job_id="order-122")
    return ["Created again: the job with the ID order-122 completed", "ago. A job ID deduplicates only until its job finishes."]


def existing_key(case):
    first = case.add(deduplication=HOUR)
    case.add(deduplication=HOUR)
    return ["Deduplicated, no job created: Job", first.id[-6:], "(waiting) held the key k, with", "with 59m|with 1h"]


def existing_key_until_it_ends(case):
    case.add(deduplication={"id": "k"})
    case.start()
    case.add(deduplication={"id": "k"})
    return ["held the key k, and had already started"]


def existing_job_id(case):
    case.add(job_id="order-123")
    case.add(job_id="order-123")
    return ["Deduplicated, no job created: A waiting job already had the ID order-123."]


def existing_elsewhere(case):
    case.raw(queue="notifications", jobId="order-124")
    case.add(job_id="order-124")
    return ["Deduplicated, no job created: Job order-124 already existed in queue notifications", "shared by all queues", "nothing was added to existing-elsewhere"]


def existing_hash(case):
    case.raw(dedup={"hash": True})
    case.raw(dedup={"hash": True})
    return ["Deduplicated, no job created: Job", "had the same payload hash"]


def extended(case):
    case.add(deduplication=HOUR)
    case.add(deduplication={**HOUR, "ttl": 60_000, "extend": True})
    return ["Extended, no job created: Job", "(waiting) kept the key k. The remaining TTL was reset from ", " to 1m."]


def extended_no_ttl(case):
    case.add(deduplication=HOUR)
    case.add(deduplication={"id": "k", "extend": True})
    return ["`extend` had no effect because the add had no `ttl`.".replace("`", "")]


def replaced(case):
    first = case.add(deduplication=HOUR)
    case.add({"n": 2}, deduplication={**HOUR, "replace": True})
    return ["Replaced: Job", first.id[-6:], "(waiting, never started) was removed. The new job, ", ", has the new payload"]


def moved(case):
    first = case.add(deduplication=HOUR)
    case.start()
    case.add({"n": 2}, deduplication={**HOUR, "replace": True})
    return ["Key transferred: The key k passed to job", "(waiting)", f"{first.id[-6:]} was active and kept running."]


def next_held(case):
    case.raw(uniqueKey="k", dedup={"keepLastIfActive": True})
    case.start()
    case.raw(uniqueKey="k", dedup={"keepLastIfActive": True})
    return ["was active, so this add was saved to run after it."]


def next_updated(case):
    next_held(case)
    case.raw(uniqueKey="k", dedup={"keepLastIfActive": True})
    return ["was active. This add replaced an earlier deferred add, whose payload was discarded."]


def rejected_extend(case):
    case.add(deduplication=HOUR)
    case.start()
    contains(case.refused(lambda: case.add(deduplication={**HOUR, "extend": True})), "Duplicate unique_key (extended TTL)")
    return ["which was already running. Although the add was rejected, extend reset the key's TTL to 1h."]


def rejected_dependents(case):
    first = case.add(deduplication=HOUR)
    case.add(depends_on=[first.id])
    contains(case.refused(lambda: case.add(deduplication={**HOUR, "replace": True})), "live jobs depend on it")
    return ["Rejected: Job", first.id[-6:], "could not be replaced because unfinished jobs depended on it. Nothing was changed."]


def rejected_invalid(case):
    contains(case.refused(lambda: case.raw(uniqueKey=["k"])), "uniqueKey must be a string")
    return ["Rejected: uniqueKey must be a string"]


def rejected_limit(case):
    case.raw(groupId="g", groupMaxSize=1)
    contains(case.refused(lambda: case.raw(groupId="g", groupMaxSize=1)), "maximum size of 1")
    return ["Group g has reached its maximum size of 1"]


# The decision's code, what makes it, and the facts that stand beside its sentence.
CASES = [
    ("created", created, []),
    ("created.freed", created_freed, []),
    ("created.freed", created_freed_by_a_client, []),
    ("created.twin", created_twin, []),
    ("created.again", created_again, ["may run twice"]),
    ("existing.key", existing_key, []),
    ("existing.key", existing_key_until_it_ends, []),
    ("existing.job_id", existing_job_id, []),
    ("existing.elsewhere", existing_elsewhere, ["other queue"]),
    ("existing.hash", existing_hash, []),
    ("extended", extended, []),
    ("extended.no_ttl", extended_no_ttl, []),
    ("replaced", replaced, []),
    ("moved", moved, []),
    ("next.held", next_held, []),
    ("next.updated", next_updated, []),
    ("rejected.extend", rejected_extend, []),
    ("rejected.dependents", rejected_dependents, []),
    ("rejected.invalid", rejected_invalid, []),
    ("rejected.limit", rejected_limit, []),
]


def data_differs(case):
    case.add({"n": 1}, deduplication=HOUR)
    case.add({"n": 2}, deduplication=HOUR)
    return ["Deduplicated, payload discarded: Job"]


def key_not_taken(case):
    case.add(job_id="order-125")
    case.add(job_id="order-125", deduplication=HOUR)
    return ["Deduplicated, no job created: A waiting job already had the ID order-125"]


def job_id_not_used(case):
    case.add(deduplication=HOUR)
    case.add(job_id="order-126", deduplication=HOUR)
    return ["Deduplicated, no job created: Job"]


CASES += [
    ("existing.key", data_differs, []),
    ("existing.job_id", key_not_taken, ["key not taken"]),
    ("existing.key", job_id_not_used, ["job id not used"]),
]


def read(request, queue, code, wanted):
    """Opens the queue's add with this decision, and waits for each wanted part of its sentence. Returns the facts' locator."""
    # The page opens after the adds, so that no row moves under the pointer.
    page = request.getfixturevalue("page")
    page.show("adds", q=f"queue:{queue}")
    page.at("adds.row", queue=queue, decision=code).click()

    def sentence():
        # The drawer shows the decision as a headline above its reason.
        return ": ".join(" ".join(part.text_content().split()) for part in (page.at("adds.why").locator("h2"), page.at("adds.reason")))

    for part in wanted:
        until(f"{part!r} is in {sentence()!r}", lambda: any(option in sentence() for option in part.split("|")))
    return page.at("adds.fact")


@pytest.mark.parametrize(("code", "make", "facts"), CASES, ids=[make.__name__ for _, make, _ in CASES])
def test_sentence(request, broker, code, make, facts):
    case = Case(broker.port, make.__name__.replace("_", "-"))
    request.addfinalizer(case.queue.close)
    seen = read(request, case.name, code, make(case))
    for fact in facts:
        expect(seen.filter(has_text=fact)).not_to_have_count(0)


def small_files():
    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_FSIZE, (3_000_000, 3_000_000))


@pytest.mark.parametrize("broker_options", [{"setup": small_files}], ids=["small_files"])
def test_rejected_storage(request, broker):
    """The file cannot grow any more: the add is refused with the very text that the page shows."""
    with broker.connect() as wire:
        while (answer := wire.call("PUSH", queue="rejected-storage", name="task", data={"pad": "x" * 50_000}))["ok"]:
            pass
    read(request, "rejected-storage", "rejected.storage", [answer["error"]])
