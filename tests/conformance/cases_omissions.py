"""Cases in which an empty or short list would be a wrong result."""
import subprocess

from conformance.session import case
from kit.assertions import PATIENCE_S, contains, same
from kit.broker import BARE_ENV


@case
def misspelled_queue(t):
    """a misspelled queue is an error that names the similar queue, and an empty name is an error too"""
    right, t.queue = f"{t.queue}orders", f"{t.queue}ordres"
    t.server.add(right, key="order")
    for command in ("keys", "jobs"):
        done = subprocess.run(t.command(command), env=BARE_ENV, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        same((command, done.returncode, done.stdout), (command, 1, ""))
        contains(done.stderr, "ordres", "Did you mean", "orders")
    with t.mcp() as mcp:
        for tool in ("list_keys", "list_jobs"):
            is_ok, text = mcp.call(tool, queue=t.queue)
            same((tool, is_ok), (tool, False))
            contains(text, "Did you mean", "orders")
        same(mcp.call("list_jobs", queue="")[0], False)
        assert "None found" not in mcp.call("list_jobs", queue="unrelated")[1], "an unknown queue looks like an empty one"
        is_ok, text = mcp.call("list_jobs", queue=right, state="failed")
        same((is_ok, text.splitlines()[0]), (True, "None found."))


@case
def complete_lists(t):
    """a list that was read completely is not called incomplete, and a requested limit is not an error"""
    for key in ("first", "second"):
        t.server.add(t.queue, key=key)
    t.connect()
    row = t.queue_row()
    incomplete = [note["list"] for note in t.status().get("incomplete", [])]
    same((incomplete, row.get("unknown"), row["keys"]), (["adds"] if "pastAdds" in t.server.lacks else [], None, 2))
    page = t.rpc("jobs", queue=t.queue, limit=10)
    same((page["total"], page["counted"], page["note"]), (2, True, None))
    same(len(t.cli("jobs", "--limit", "1")), 1)
