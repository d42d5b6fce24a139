"""The desktop app serves BullMQ beside bunqueue. Pictures of its screens are saved in target/window."""
import os

from browser.libraries import BullMq
from kit.ports import reserve_port
from window.app import PICTURES, App, at

DUPLICATE = at("adds.row", key="user:42", decision="existing.key")
SCREENS = {
    "start": "BullMQ", "keys": "inv-7", "jobs": "shop:orders", "queues": "shop:orders", "schedules": "nightly", "clients": "Producer",
    "history": "user:42", "settings": "Redis", "adds": "user:42",
}


def test_a_bullmq_duplicate_is_explained(display, data):
    os.makedirs(PICTURES, exist_ok=True)
    with App(display, data, reserve_port()) as app:
        app.connect()
        with BullMq(app) as bullmq, BullMq(app, 3) as other:
            app.add("mail", "order-1")
            other.add("mail", "order-2", {})
            bullmq.add("shop:orders", "order-3", {})
            bullmq.call("send", "bills", options={"jobId": "inv-7"})
            bullmq.fail_next("bills")
            bullmq.call("send", "bills", options={"jobId": "inv-7"})
            bullmq.call("schedule", "mail", id="nightly", repeat={"pattern": "0 3 * * *"})
            for plan in ("free", "pro"):
                bullmq.add("mail", "user:42", {"plan": plan})
            for screen, text in SCREENS.items():
                app.show(screen)
                app.window.expect_text(at("screen"), text)
                app.window.picture(os.path.join(PICTURES, f"mixed-{screen}.png"))
        app.window.click(DUPLICATE)
        app.window.expect_text(at("adds.why"), "Deduplicated", "user:42")
        app.window.picture(os.path.join(PICTURES, "mixed-add.png"))
