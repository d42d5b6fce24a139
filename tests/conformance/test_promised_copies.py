"""A change saves the copies that its preview has promised, or is refused."""
import pytest

from conformance.session import Refused
from conformance.test_saved_jobs import copies, on
from kit.assertions import contains

pytestmark = pytest.mark.usefixtures("own_activity_log")
DEFERRING = {"deduplication": {"id": "k", "keepLastIfActive": True}}


@pytest.fixture
def form(t):
    """The server's fields in the connection form."""
    return t.rpc("openPlace", address=t.address)["server"]


def turn_saving_off(t, form):
    assert t.host.rpc({"type": "saveConnection", "draft": {"server": form, "savesJobs": False}})["connection"]
    t.change("allowChanges", allowed=True)


def assert_refused(t, kind, **fields):
    with pytest.raises(Refused) as refusal:
        t.change(kind, **fields)
    contains(refusal.value.message, "turned off after the preview")


@on("bullmq", "bunqueue")
def test_a_removal(t, form):
    job = t.server.add("q")
    t.connect(allow_changes=True)
    removal = {"action": "remove", "jobs": {"by": "ids", "ids": [f"q/{job}"]}}
    plan = t.rpc("jobsPreview", **removal)["plan"]
    turn_saving_off(t, form)
    assert_refused(t, "bulkJobs", **removal, plan=plan)
    assert t.server.state("q", job) == "waiting"
    t.change("bulkJobs", **removal, plan=t.rpc("jobsPreview", **removal)["plan"])
    assert (t.server.state("q", job), copies(t.address)) == (None, [])


@on("bullmq", "bunqueue")
def test_a_retry_has_promised_no_copy(t, form):
    job = t.server.add_in_state("q", "failed")
    t.connect(allow_changes=True)
    retry = {"action": "retry", "jobs": {"by": "ids", "ids": [f"q/{job}"]}}
    plan = t.rpc("jobsPreview", **retry)["plan"]
    turn_saving_off(t, form)
    t.change("bulkJobs", **retry, plan=plan)
    assert t.server.state("q", job) == "waiting"


@on("bullmq")
def test_the_release_of_a_key_with_a_deferred_add(t, form):
    def preview(text):
        one = t.rpc("releasePreview", queue="q", key="k")
        assert one["text"].count(text) == 1 and one["risky"]
        return {name: one[name] for name in ("queue", "key", "ownerId", "generation", "wasSaving")}

    owner = t.server.add_in_state("q", "active", **DEFERRING)
    t.server.add("q", **DEFERRING)
    t.server.redis("DEL", f"bull:q:{owner}", f"bull:q:{owner}:lock", "bull:q:active")
    t.connect(allow_changes=True)
    # BullMQ ignores a TTL with `keepLastIfActive`.
    assert "Give the key a TTL" not in str(t.rpc("key", queue="q", key="k")["diagnosis"]["prevention"])
    key = preview("7 days")
    keys = t.rpc("keysPreview", keys={"by": "refs", "keys": [key | {"wasSaving": None}]})["keys"]
    turn_saving_off(t, form)
    assert_refused(t, "releaseKey", **key)
    keys = t.rpc("keysPreview", keys={"by": "refs", "keys": keys})["keys"]
    assert_refused(t, "releaseKeys", keys=keys, leaveOutActive=False)
    assert t.server.redis("EXISTS", "bull:q:dn:k") == 1
    key = preview("turned off")
    t.server.redis("HSET", "bull:q:dn:k", "data", '{"is_newer":true}')
    assert "its deferred add changed" in t.rpc("releaseKey", **key)["message"]
    t.change("releaseKey", **preview("turned off"))
    assert t.server.redis("EXISTS", "bull:q:dn:k") == 0
