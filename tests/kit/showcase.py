"""The BullMQ traffic for the manual's screenshots: an online shop with a discarded payload, an extend and a replace."""
from types import SimpleNamespace

from attach.servers import Program

from .scenes import newest, plain


def fill(broker):
    with Program(SimpleNamespace(url=f"redis://127.0.0.1:{broker.port}")) as program:
        def add(queue, name, key, data, ttl=600_000, delay=0, **strategy):
            options = {"delay": delay, "deduplication": {"id": key, "ttl": ttl, **strategy}}
            program.ask("send", "bullmq6", "bull", queue, name=name, data=data, options=options)

        def order(number, total=4900):
            data = {"order": f"ord_{number}", "to": "mia@example.com", "total": total, "locale": "en"}
            add("emails", "receipt", f"receipt:ord_{number}", data)

        def charge(number):
            add("payments", "charge", f"charge:ord_{number}", {"order": f"ord_{number}"}, ttl=(number - 8837) * 240_000)

        for number in range(8838, 8842):
            charge(number)
            order(number)
        add("crm", "sync", "contact:cus_4417", {"contact": 4417}, ttl=60_000, extend=True)
        add("search", "index", "product:sku-2210", {"price": 24}, delay=60_000, replace=True)
        add("crm", "sync", "contact:cus_4417", {"contact": 4417}, ttl=300_000, extend=True)
        charge(8842)
        add("search", "index", "product:sku-2210", {"price": 29}, delay=60_000, replace=True)
        order(8842)
        order(8841, total=5400)
        charge(8843)
        order(8843)


def show_add(stage):
    stage.go(f"adds?open={newest(stage.broker, 'key:receipt:ord_8841')}")
    stage.see("adds.diff")


def show_key(stage):
    stage.go("keys?open=crm%2540bullmq/contact%253Acus_4417")
    stage.see("timeline.event")


SCENES = {"showcase": show_add, "showcase-key": show_key, "showcase-playground": plain("playground", "playground.explanation")}
