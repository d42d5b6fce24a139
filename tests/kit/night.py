"""Two hours of traffic for screenshots of the history. In the second hour, the workers stop for 12 minutes and then some jobs fail."""
import math
import random

NAMES = {"mail": ["welcome", "receipt"], "reports": ["monthly"], "sync": ["contacts"]}
SECONDS = 2 * 3600
# Seconds before the end.
OUTAGE, FAILURES = range(-2_040, -1_320), range(-1_320, -1_140)


def check_alerts(broker):
    """Returns the alerts after a new check, which the broker otherwise runs every 5s. Any action triggers one."""
    broker.rpc({"type": "muteQueue", "queue": "unused", "muted": False})
    return broker.rpc({"type": "alerts"})


def fill(broker, clock):
    """The broker's clock is `SECONDS` behind at first, and right afterwards."""
    dice = random.Random(2)
    with broker.connect() as wire:
        for at in range(-SECONDS, 0, 60):
            for queue, names in NAMES.items():
                users = [int(dice.expovariate(0.04)) for _ in range(int(16 + 4 * math.sin(at / 570) + dice.randrange(5)))]
                job = {"data": {}, "maxAttempts": 1, "dedup": {"replace": queue == "sync"}}
                jobs = [{**job, "name": dice.choice(names), "uniqueKey": f"user-{user}-{at // 120}"} for user in users]
                wire.call("PUSHB", queue=queue, jobs=jobs)
            check_alerts(broker)
            began = at + dice.randrange(2, 5)
            clock.set(began)
            working = [queue for queue in NAMES if not (queue == "mail" and at in OUTAGE)]
            taken = [one for queue in working for one in wire.call("PULLB", queue=queue, count=32)["jobs"]]
            clock.set(began + dice.randrange(2, 5))
            failed = {one["id"]: one for one in taken if dice.random() < (0.4 if at in FAILURES and one["queue"] == "mail" else 0.01)}
            for id_ in failed:
                wire.call("FAIL", id=id_, error="connect ECONNREFUSED db:5432" if at in FAILURES else f"No such user {dice.randrange(999)}")
            wire.call("ACKB", ids=[one["id"] for one in taken if one["id"] not in failed])
            # An alert counts as resolved only if the checks around its end are at most 30s apart.
            for later in (20, 40) if 0 <= at - OUTAGE.stop < 600 else ():
                clock.set(at + later)
                check_alerts(broker)
            clock.set(at + 60)
    # Without the notices about its clock.
    broker.stop()
    broker.start()
