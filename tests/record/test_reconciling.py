"""After a crash, a job's record can lack facts, but has no wrong ones."""
import itertools
import json
import sqlite3
from contextlib import closing

import pytest

from kit.assertions import same, until
from kit.broker import Broker
from record.programs import outcomes, play_steps
from record.test_crashes import get, stored

LIFE = ["add:old", "take", "fail", "retry", "edit:fixed", "take", "complete:fixed", "remove", "add:new"]
# The job's state after each of the steps before its removal. A record calls an unfinished job gone.
STATES = ["gone", "gone", "failed", "gone", "gone", "gone", "completed"]
RUNS = {"old": "failed", "fixed": "completed"}


def execute(broker, statement):
    with closing(sqlite3.connect(f"{broker.data}/onceover.db", isolation_level=None, timeout=60)) as file:
        file.execute(statement)


def crash(broker, library, saved, lost):
    """Plays two sets of steps, and kills the broker with only the first in its stored log."""
    with broker.connect() as producer, broker.connect() as worker:
        play_steps(broker, library, saved, (producer, worker))
        until("the log is saved", lambda: stored(broker)[1])
        execute(broker, "CREATE TRIGGER refuse BEFORE INSERT ON last_adds BEGIN SELECT RAISE(ABORT, 'refused'); END")
        play_steps(broker, library, lost, (producer, worker))
        broker.kill()
    # A second crash comes before the corrected records are saved.
    broker.start().kill()
    broker.start()
    execute(broker, "DROP TRIGGER refuse")


def record_of(broker, library, queue):
    [add] = get(broker, f"/adds?system=all&queue={queue}&jobId={queue if library == 'bunqueue' else 'task'}")["adds"]
    return add["record"]


@pytest.mark.parametrize("library", ["bullmq6", "bull4", "bunqueue"])
def test_a_crash_loses_any_part_of_a_jobs_life(library):
    cuts = {f"q{saved}-{done}": (saved, done) for saved, done in itertools.combinations_with_replacement(range(1, len(LIFE) + 1), 2)}
    del cuts["q9-9"]
    with Broker() as broker:
        crash(broker, library, {queue: LIFE[:cut[0]] for queue, cut in cuts.items()}, {queue: LIFE[slice(*cut)] for queue, cut in cuts.items()})
        with broker.connect() as wire:
            play_steps(broker, library, {queue: ["take", "complete:new"] for queue, cut in cuts.items() if cut[1] == len(LIFE)}, (wire, wire))
        broker.stop()
        broker.start()
        for queue, (saved, done) in cuts.items():
            record = record_of(broker, library, queue)
            case = (queue, record)
            was_active = LIFE[done - 1] == "take"
            assert (record["removedAt"] is not None) == ("remove" in LIFE[:done]), case
            assert record.get("result") in (None, "fixed") and record["data"]["text"] in RUNS, case
            assert len(record["runs"]) <= LIFE[:done].count("take"), case
            assert "running" not in outcomes(record)[:-1 if was_active else None], case
            for run in record["runs"]:
                if "payload" in run and run["outcome"] in RUNS.values():
                    assert run["outcome"] == RUNS[json.loads(run["payload"])["text"]], case
            # Without its edit, a BullMQ or Bull job cannot be told from another one with its ID and timestamp.
            is_ambiguous = library != "bunqueue" and ("edit:fixed" in LIFE[saved:done] or (saved, done) == (2, 4))
            assert record.get("isLost", False) == (is_ambiguous or "remove" in LIFE[saved:done]), case
            if done <= len(STATES) and not is_ambiguous and not was_active:
                assert record["state"] == STATES[done - 1], case
            if record["state"] == "completed":
                assert (record["result"], outcomes(record)[-1]) == ("fixed", "completed"), case


def test_a_job_with_many_attempts_gets_its_last_error():
    with Broker() as broker:
        with broker.connect() as wire:
            wire.call("PUSH", queue="work", jobId="work", data={}, maxAttempts=12, backoff=0)
            until("the log is saved", lambda: stored(broker)[1])
            execute(broker, "CREATE TRIGGER refuse BEFORE INSERT ON last_adds BEGIN SELECT RAISE(ABORT, 'refused'); END")
            for attempt in range(1, 13):
                pulled = until("the job is ready", lambda: (response := wire.call("PULL", queue="work", owner="worker")).get("job") and response)
                wire.call("FAIL", id="work", token=pulled["token"], error=f"attempt {attempt}")
            broker.kill()
        execute(broker, "DROP TRIGGER refuse")
        broker.start()
        same(record_of(broker, "bunqueue", "work")["error"], "attempt 12")


def test_two_jobs_with_one_id_and_timestamp_stay_apart():
    with Broker() as broker:
        crash(broker, "bullmq6", {"work": ["addDated:old"]}, {"work": ["remove", "addDated:new"]})
        play_steps(broker, "bullmq6", {"work": ["take", "complete:new"]}, None)
        record = record_of(broker, "bullmq6", "work")
        same((record["data"], record["runs"], record["isLost"]), ({"text": "old"}, [], True))


def test_a_deferred_add_does_not_get_the_job_of_a_lost_one():
    with Broker() as broker:
        queues = ["kept", "overwritten"]
        crash(broker, "bullmq6", dict.fromkeys(queues, ("addKeyed:a", "take", "addKeyed:b")), {"overwritten": ["addKeyed:c"]})
        same(play_steps(broker, "bullmq6", dict.fromkeys(queues, ("complete:a", "take")), None), {"kept": ["b"], "overwritten": ["c"]})
        same([get(broker, f"/adds?system=all&queue={queue}")["adds"][0]["status"] for queue in queues], ["pending", "unknown"])
