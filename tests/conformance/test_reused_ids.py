"""A release tells the key of its preview from a new one, although both owners had the same ID and have been removed."""
import re

import pytest

from conformance.drivers import HOUR, BullMq
from conformance.test_consequences import BULL, BULLMQ, ONCEOVER, ask
from conformance.test_twins import PORT
from kit.assertions import same


def hold_key(t, ttl):
    t.server.add_in_state("q", "completed", key="sync", ttl=ttl, jobId="order-1", removeOnComplete=True)


def open_preview(t, front_end):
    """Returns a function that confirms the release, and returns whether it was applied."""
    if front_end == "cli":
        prompt = ask(t, "release", "sync")
        assert prompt.is_open, prompt.preview
        return lambda: {0: True, 3: False}[prompt.confirm()[0]]
    if front_end == "mcp":
        def call(**guard):
            with t.mcp("--allow-changes") as mcp:
                return mcp.call("release_key", queue="q", key="sync", owner="order-1", **guard)

        plan = re.search(r'"plan": "(\w+)"', call(preview=True)[1])[1]
        return lambda: call(plan=plan)[0]
    if not t.at:
        t.connect(allow_changes=True)
    if front_end == "bulk":
        keys = t.rpc("keysPreview", keys={"by": "refs", "keys": [t.key_ref("sync")]})["keys"]
    else:
        preview = t.rpc("releasePreview", queue="q", key="sync")
        keys = [{name: preview[name] for name in ("queue", "key", "ownerId", "generation", "ownerState", "seenTtl")}]

    def confirm():
        # The UI keeps reading the key while its dialog is open.
        t.key_ref("sync")
        return t.rpc("releaseKeys", keys=keys, leaveOutActive=False)["ok"]

    return confirm


@pytest.mark.parametrize("front_end", ["cli", "mcp", "ui", "bulk"])
@pytest.mark.parametrize("server", [*BULLMQ, BULL, PORT, ONCEOVER])
def test_new_key_is_kept(t, front_end):
    hold_key(t, HOUR)
    confirm = open_preview(t, front_end)
    if isinstance(t.server, BullMq):
        t.server.redis("DEL", "bull:q:de:sync")
    else:
        t.server.release("q", "sync")
    hold_key(t, 2 * HOUR)
    # A duplicate must not make the new key look renewed.
    t.server.add("q", key="sync", ttl=HOUR)
    same((confirm(), t.server.owner("q", "sync")), (False, "order-1"))
    same((open_preview(t, front_end)(), t.server.owner("q", "sync")), (True, None))


@pytest.mark.parametrize("front_end", ["cli", "mcp", "ui"])
@pytest.mark.parametrize("server", [*BULLMQ, PORT, ONCEOVER])
def test_renewed_key_is_released(t, front_end):
    hold_key(t, HOUR)
    confirm = open_preview(t, front_end)
    t.server.renew("q", "sync", 2 * HOUR)
    same((confirm(), t.server.owner("q", "sync")), (True, None))
