"""Compares the copies that an action has saved with the jobs that it has deleted."""
import contextlib
import json
import os
import sqlite3
from collections import Counter


class SavedCopies:
    """Reads the file directly, because a broker's list of removed jobs also has those of its add log."""

    def __init__(self, host):
        self.path = host.activity_env["ONCEOVER_SAVED_JOBS"]
        self.last = max((number for number, in self._query("SELECT coalesce(max(number), 0) FROM jobs")), default=0)

    def _query(self, query, *values):
        if not os.path.exists(self.path):
            return []
        with contextlib.closing(sqlite3.connect(self.path, timeout=60)) as database:
            return database.execute(query, values).fetchall()

    def faults(self, world, payloads, after):
        rows = self._query("SELECT id, state, data, coalesce(status, 'removed') FROM jobs LEFT JOIN unconfirmed ON number BETWEEN low AND high "
                           "WHERE number > ? AND NOT is_deferred", self.last)
        saved = Counter((job, state == "failed", json.loads(data)["label"], status) for job, state, data, status in rows)
        deleted = Counter((world.ids[label], state == "failed", payloads[label]["label"], "removed")
                          for label, state in world.before.items() if label not in after and state != "completed")
        return [*(f"{job} was deleted without a copy" for job in deleted - saved), *(f"{job} was saved, but not deleted" for job in saved - deleted)]
