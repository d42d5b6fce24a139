"""The desktop app opens the files that 0.3.0 wrote beside its database. `faults/test_formats.py` covers the databases."""
import json
import shutil
import subprocess
from pathlib import Path

from kit.assertions import same
from kit.broker import program
from kit.ports import reserve_port
from window.app import App

HERE = Path(__file__).parent


def test_settings_connections_mutes_and_activity_are_kept(display, data, monkeypatch):
    shutil.copytree(HERE / "data-0.3.0", data, dirs_exist_ok=True)
    shutil.copy(HERE.parent / "faults/format-18.sqlite", Path(data, "onceover.db"))
    monkeypatch.setenv("ONCEOVER_ACTIVITY_LOG", str(Path(data, "activity.jsonl")))
    with App(display, data, reserve_port()) as app:
        app.connect()
        settings, saved, alerts = (app.window.invoke("rpc", {"type": kind}) for kind in ("settings", "savedConnections", "alerts"))
        same((settings["authTokens"], settings["dedupWindow"]), (["example-token"], "untilDone"))
        same([(row["name"], row["environment"], row["readOnly"], row["address"]) for row in saved["connections"]], [
            ("Orders (Zürich)", "production", True, "rediss://app@redis.example:6380/2?sni=queues.example"),
            ("Staging", "staging", True, "bunqueue://jobs.example:6789"),
        ])
        same((alerts["mutedQueues"], alerts["storageError"]), ([{"queue": "mail", "until": None}], None))
        # Saving one setting keeps the others.
        app.window.invoke("rpc", {"type": "changeSetting", "change": {"setting": "dedupWindow", "window": "ttl"}})
    same(json.loads(Path(data, "settings.json").read_text()), {"authTokens": ["example-token"], "http": False, "dedupWindow": "ttl"})
    entries = [json.loads(line) for line in subprocess.check_output([program(), "activity", "--json"]).splitlines()]
    same(sorted((entry["action"], entry["outcome"]) for entry in entries), [("pause", "done")] + [("setting", "done")] * 6)
