"""Plays a seeded random program. It uses few keys and job IDs, so that they collide."""
import time
from datetime import UTC, datetime, timedelta
from random import Random

from agreement.libraries import HOUR, Json, Library

KEYS = ("key-a", "key-b")
JOB_IDS = ("id-a", "id-b")
# Nothing that takes this long happens while the front ends are asked.
LONG = 20 * HOUR
EXPIRED = 1
STEPS = {"add": 9, "parent": 3, "repeat": 4, "complete": 4, "fail": 3, "fail child": 3, "complete child": 1, "take": 1, "lose": 0.5}


def choose_options(random: Random, library: Library) -> Json:
    options: Json = {"attempts": random.choice([1, 1, 1, 2]), "backoff": {"type": "fixed", "delay": LONG}}
    chances = {"jobId": 0.35, "priority": 0.3, "delay": 0.2, "removeOnComplete": 0.4, "removeOnFail": 0.25}
    values = {"jobId": random.choice(JOB_IDS), "priority": random.randint(1, 9), "delay": LONG}
    for name, chance in chances.items():
        if random.random() < chance:
            options[name] = values.get(name, True)
    if random.random() < 0.6:
        key = {"id": random.choice(KEYS)} | random.choice([{}, {"ttl": EXPIRED}, {"ttl": LONG}])
        if library.strategies and random.random() < 0.3:
            key[random.choice(library.strategies)] = True
        options["deduplication"] = key
    return options


def work(library: Library, step: str) -> str | None:
    queue = "parts" if "child" in step else "mail"
    job = library.take(queue)
    if job is not None:
        library.log(queue, job)
        if step == "lose":
            library.lose(queue, job)
        elif step != "take":
            library.finish(queue, job, fails="fail" in step)
    return job


def play(random: Random, library: Library) -> list[str]:
    """Returns a description of each step."""
    library.open()
    lines = []
    sent: list[Json] = []
    for step in ["add", *random.choices(list(STEPS), list(STEPS.values()), k=random.randint(4, 16))]:
        if step in ("add", "repeat", "parent"):
            data = {"order": random.randint(1, 3)}
            options = random.choice(sent) if step == "repeat" else choose_options(random, library)
            sent.append(options)
            if step == "parent":
                library.add_parent(data, options, {"attempts": 1, "removeOnFail": random.random() < 0.2})
            else:
                library.add("mail", data, options)
            lines.append(f"{step} {data} {options}")
        else:
            lines.append(f"{step} {work(library, step)}")
        # Lets a key expire, and gives each step its own timestamp.
        time.sleep(0.003)
    if random.random() < 0.2:
        month = (datetime.now(UTC) + timedelta(days=100)).month
        library.schedule(f"30 9 1 {month} *")
        lines.append("schedule")
    if random.random() < 0.2:
        library.pause("mail")
        lines.append("pause")
    return lines
