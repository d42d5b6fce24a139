"""The queues of a shop in Redis, for pictures: filled by a real BullMQ program, with keys that are stuck, and a page that looks at them."""
from kit.connections import connect

HOUR = 3_600_000


def fill(redis, program):
    """Some jobs were thrown away by Redis, as it does when its memory is full; their keys stayed."""

    def send(queue, key, data, deduplication=None, **options):
        asked = {"deduplication": {"id": key, **(deduplication or {})}, **options}
        return program.ask("send", "bullmq5", "bull", queue, name=queue.rstrip("s"), data=data, options=asked)

    for number, absorbed in enumerate((11, 8, 5, 3, 2, 1)):
        key, data = f"nightly-report:2026-12-{14 + number}", {"day": f"2026-12-{14 + number}", "format": "pdf"}
        redis("DEL", f"bull:reports:{send('reports', key, data)}")
        for _ in range(absorbed):
            send("reports", key, data)
    for account in (4711, 4712):
        ended = send("contacts", f"sync-account-{account:06}", {"account": account}, {"ttl": HOUR})
        program.ask("take", "bullmq5", "bull", "contacts")
        program.ask("complete", "bullmq5", "bull", "contacts", id=ended)
        for _ in range(6):
            send("contacts", f"sync-account-{account:06}", {"account": account}, {"ttl": HOUR, "extend": True, "keepLastIfActive": True})
    for user in range(30):
        send("mails", f"welcome-mail-user-{user + 123:06}", {"user": user + 123, "lang": "de"}, delay=HOUR if user % 3 else 0)
    for event in range(12):
        for _ in range(1 + event % 3):
            send("webhooks", f"evt_1PqZ8nLkdIwHu7{event:02}", {"event": "invoice.paid", "invoice": f"2026-{1187 + event}"}, {"ttl": HOUR + event * 97_000})


def look(stage, redis, screen="keys"):
    """Brings a page there."""
    is_saved = stage.broker.rpc({"type": "savedConnections"})["connections"]
    connect(stage, redis.url, name=None if is_saved else "Shop production")
    stage.see("keys.stuck", keys="8")
    if screen != "keys":
        stage.click(f"nav.{screen}")
    stage.see(f"{screen}.row")


def opened(testid):
    """A scene with a row or a question opened."""

    def scene(stage, redis):
        look(stage, redis)
        stage.at(testid).first.click()
        stage.see("keys.drawer" if testid == "keys.row" else "keys.bulk.groups")

    return scene


def history(stage, redis):
    look(stage, redis)
    stage.click("nav.history")
    stage.see("history.key")


def connections(stage, redis):
    look(stage, redis, "queues")
    stage.click("header.places")
    stage.click("places.manage")
    stage.click("connect.test")
    stage.see("connect.success")


SCENES = {
    "attach": look,
    "attach-key": opened("keys.row"),
    "attach-release": opened("keys.stuck.release"),
    "attach-history": history,
    "attach-connect": connections,
    **{f"attach-{screen}": lambda stage, redis, screen=screen: look(stage, redis, screen) for screen in ("adds", "jobs", "queues")},
}
