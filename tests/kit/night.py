"""Two hours of made-up but real traffic, for pictures of the history: a database is away for ten minutes of the second one."""
import math
import random

NAMES = [("mail", "welcome"), ("mail", "receipt"), ("reports", "monthly"), ("sync", "contacts")]
SECONDS = 2 * 3600


def fill(broker, clock):
    """The broker's clock is `SECONDS` behind at first, and right afterwards."""
    dice = random.Random(2)
    with broker.connect() as wire:
        for at in range(-SECONDS, 0, 30):
            is_away, (queue, name) = -1_400 < at < -800, dice.choice(NAMES)
            users = [int(dice.expovariate(0.4 if is_away else 0.08)) for _ in range(int(16 + 8 * math.sin(at / 570) + 15 * is_away))]
            job = {"name": name, "data": {}, "maxAttempts": 1, "dedup": {"replace": queue == "sync"}}
            wire.call("PUSHB", queue=queue, jobs=[{**job, "uniqueKey": f"user-{user}"} for user in users])
            began = at + dice.randrange(2, 5) + 12 * is_away
            clock.set(began)
            taken = wire.call("PULLB", queue=queue, count=100)["jobs"]
            clock.set(began + dice.randrange(2, 5) + 4 * (queue == "reports"))
            for one in taken:
                error = "connect ECONNREFUSED db:5432" if is_away else f"No such user {dice.randrange(999)}"
                wire.call("FAIL" if dice.random() < (0.6 if is_away else 0.02) else "ACK", id=one["id"], error=error)
            clock.set(at + 30)
    # Without the notices about its clock.
    broker.stop()
    broker.start()
