"""Cases for write permission and passwords, which belong to one window."""
import json
import urllib.error
import urllib.request

from conformance.session import case, needs
from kit.assertions import PATIENCE_S, same


def request(t, window, kind, **fields):
    """Sends a request as the browser tab with this ID, and returns the response or the error."""
    headers = {"Content-Type": "application/json", "Authorization": f"Bearer {t.host.token}", "X-Onceover-Window": window}
    body = json.dumps({"type": kind, **fields}).encode()
    try:
        with urllib.request.urlopen(urllib.request.Request(f"{t.host.url}/rpc", body, headers), timeout=PATIENCE_S) as response:
            return json.load(response)
    except urllib.error.HTTPError as error:
        return json.load(error)


@case
def windows_are_separate(t):
    """a window can use neither the password nor the write permission of another window"""
    job = t.server.add_in_state(t.queue, "delayed")
    at = request(t, "first", "openPlace", address=t.address)["address"]
    same(request(t, "first", "allowChanges", at=at, allowed=True)["ok"], True)
    same(request(t, "second", "jobs", at=at, limit=1)["code"], "notOpen")
    assert request(t, "second", "openPlace", address=at).get("code"), "the second window connected without the password"
    request(t, "second", "openPlace", address=t.address)
    same(request(t, "second", "removeJob", at=at, id=t.id(job))["code"], "lookingOnly")
    same(t.server.state(t.queue, job), "delayed")
    same(request(t, "first", "removeJob", at=at, id=t.id(job))["ok"], True)


@case
@needs("liveCapture")
def capture_needs_permission(t):
    """live capture is refused on a read-only connection, and stops when the permission ends"""
    t.connect()
    t.require("liveCapture", lambda: same(t.refusal("watch", forMs=60_000), "refused"))
    same(t.refusal("watch", forMs=60_000), "lookingOnly")
    t.change("allowChanges", allowed=True)
    t.change("watch", forMs=60_000)
    assert t.status()["closely"]["msLeft"], "the capture did not start"
    t.change("allowChanges", allowed=False)
    same(t.status()["closely"]["msLeft"], None)
