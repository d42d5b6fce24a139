"""Fills a broker with sample adds, jobs and settings for the scenes in `scenes.py`."""
import os
from datetime import UTC, datetime

LONG = "user-with-a-very-long-key-" + "0123456789abcdef" * 8
LONG_QUEUE = "queue-with-a-very-long-name-" + "0123456789abcdef" * 5


def traffic(broker):
    """Adds of every kind, so that each decision has a row. Returns the connections, which have to stay open."""
    web, mail, worker = broker.connect(), broker.connect(), broker.connect()

    def push(client, queue, name, data, **options):
        return client.call("PUSH", queue=queue, name=name, data=data, **options)

    def window(ttl, **more):
        return {"ttl": ttl, **more}

    limits_and_family(web)
    invoices(mail)
    worker.call("RegisterWorker", name="mailer-1", queues=["mail", "sync"], concurrency=2, hostname="localhost", pid=os.getpid())
    for user in range(38, 52):
        push(web, "profiles", "save", {"user": user, "theme": "dark"}, uniqueKey=f"user-{user}", dedup=window(300_000 * (user - 36), extend=True))
    for _ in range(6):
        push(web, "profiles", "save", {"user": 42, "theme": "dark"}, uniqueKey="user-42", dedup=window(270_000, extend=True))
    push(web, "profiles", "save", {"user": 43, "theme": "light"}, uniqueKey="user-43", dedup=window(315_000))
    push(web, "profiles", "save", {"note": "long " * 300, "n": 2**60}, uniqueKey=LONG, dedup=window(3_600_000))
    push(mail, "mail", "digest", {"day": "2026-06-01"}, uniqueKey="daily-digest", dedup=window(3_600_000))
    job = worker.call("PULL", queue="mail", owner="mailer-1")
    worker.call("ACK", id=job["job"]["id"], token=job["token"], result={"sent": 812})
    push(mail, "mail", "digest", {"day": "2026-06-01"}, uniqueKey="daily-digest", dedup=window(3_600_000))
    push(web, "billing", "charge", {"order": 123, "amount": 49.9, "currency": "EUR"}, jobId="order-123")
    push(web, "billing", "charge", {"order": 123, "amount": 49.9, "currency": "EUR"}, jobId="order-123")
    push(mail, "mail", "receipt", {"order": 123}, jobId="order-123")
    push(web, "sync", "sync-task", {"action": "sync", "since": "2026-05-31T22:00:00Z"}, uniqueKey="sync-task", dedup=window(3_600_000))
    worker.call("PULL", queue="sync", owner="mailer-1", lockTtl=3_600_000)
    for _ in range(3):
        push(mail, "sync", "sync-task", {"action": "sync"}, uniqueKey="sync-task", dedup=window(3_600_000, extend=True))
    push(web, "settings", "apply", {"tenant": 7, "plan": "basic"}, uniqueKey="tenant-7")
    worker.call("PULL", queue="settings", owner="mailer-1", lockTtl=3_600_000)
    push(web, "settings", "apply", {"tenant": 7, "plan": "pro"}, uniqueKey="tenant-7", dedup={"replace": True})
    push(web, "settings", "apply", {"tenant": 7, "plan": "team"}, uniqueKey="tenant-7", dedup={"replace": True})
    for text in ("o", "on", "once"):
        push(web, "search", "index", {"text": text}, uniqueKey="search-box", delay=240_000, dedup=window(240_000, extend=True, replace=True))
    push(mail, "reports", "nightly", {"year": 2026}, uniqueKey="nightly", backoff={"type": "fixed", "delay": 600_000})
    failed = worker.call("PULL", queue="reports", owner="mailer-1")
    worker.call("FAIL", id=failed["job"]["id"], token=failed["token"], error="connect ECONNREFUSED 10.0.0.5:5432",
                stack=["at connect (db.ts:41)", "at nightly (reports.ts:12)"])
    push(mail, "reports", "nightly", {"year": 2026}, uniqueKey="nightly")
    push(mail, "reports", "weekly", {"week": 22}, maxAttempts=1)
    failed = worker.call("PULL", queue="reports", owner="mailer-1")
    worker.call("AddLog", id=failed["job"]["id"], message="rendering 12 pages", level="info")
    worker.call("FAIL", id=failed["job"]["id"], token=failed["token"], error="Template not found: weekly.html", stack=["at render (mail.ts:8)"])
    push(web, "billing", "charge", {"order": 124}, priority="high")
    push(web, "imports", "load", {"file": "users.csv", "rows": 120_000}, dedup={"hash": True})
    push(web, "imports", "load", {"rows": 120_000, "file": "users.csv"}, dedup={"hash": True})
    mail.call("Cron", name="nightly-report", queue="reports", jobName="nightly", schedule="30 2 * * *", timezone="Europe/Berlin")
    mail.call("Cron", name="sync-contacts", queue="sync", jobName="contacts", repeatEvery=900_000, immediately=True)
    mail.call("Cron", name="trial-mails", queue="mail", jobName="trial", schedule="0 9 * * mon-fri", maxLimit=10, immediately=True)
    web.call("AddWebhook", url=f"{broker.url}/hooks/mail?team=billing", events=["job.completed", "job.failed"], queue="mail", secret="s")
    long = web.call("AddWebhook", url=f"{broker.url}/hooks/onceover/everything/that/happens/to/jobs/of/this/broker", events=["job.progress"])
    web.call("SetWebhookEnabled", id=long["data"]["webhookId"], enabled=False)
    web.call("PUSHB", queue="mail", jobs=[{"name": "welcome", "data": {"user": user}, "uniqueKey": f"welcome-{user}"} for user in range(8)])
    web.call("Nonsense", field=1)
    for action in ("pauseQueue", "resumeQueue"):
        broker.rpc({"type": action, "queue": "books"})
    return [web, mail, worker]


def invoices(client):
    """What a program sends that knows nothing of keys: everything again when in doubt, with the time in it."""
    for number in range(1, 13):
        for again in range(1 + number % 5):
            amount = 19.9 + number + (10 if again == 3 else 0)
            data = {"invoice": f"2026-{number:05}", "event": "updated", "amount": amount, "customer": {"id": number % 4, "name": "Ada"}}
            client.call("PUSH", queue="invoices", name="sync", data={**data, "sentAt": datetime.now(UTC).isoformat()})
    for queue, mark in (("orders", True), ("a-queue-with-a-rather-long-name", False)):
        client.call("SetDeduplicationRule", queue=queue, same=["order", "customer.id"], ttl=600_000, mark=mark)


def limits_and_family(client):
    """A queue with limits and groups, one with a name as long as can be, and a parent that waits for its children."""
    for tenant in ("acme", "acme", "globex", LONG):
        client.call("PUSH", queue="tenants", name="bill", data={}, groupId=tenant)
    client.call("SetConcurrency", queue="tenants", limit=20)
    client.call("RateLimit", queue="tenants", limit=100, duration=60_000)
    client.call("SetGroupConcurrency", queue="tenants", groupId="acme", concurrency=2)
    client.call("SetGroupRateLimit", queue="tenants", groupId="acme", max=10, duration=60_000)
    client.call("PauseGroup", queue="tenants", groupId="globex")
    client.call("PUSH", queue=LONG_QUEUE, name="bill", data={})
    client.call("RateLimit", queue=LONG_QUEUE, limit=100_000, duration=3_600_000)
    client.call("Cron", name=LONG, queue=LONG_QUEUE, jobName="bill", schedule="0 0 1,15 * *", timezone="America/Argentina/Buenos_Aires")
    pages = ["page-1", "page-2", "page-" + "0123456789abcdef" * 4]
    of_book = {"data": {"__parentId": "book", "__parentQueue": "books"}, "parentId": "book"}
    book = {"data": {"__childrenIds": pages}, "childrenIds": pages, "dependsOn": pages}
    jobs = [{"id": page, "queue": "books", "input": {"name": "page", **of_book}} for page in pages]
    client.call("PUSHF", jobs=[*jobs, {"id": "book", "queue": "books", "input": {"name": "book", **book}}])
