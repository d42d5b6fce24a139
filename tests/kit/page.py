"""The web UI in Chromium, for one test."""
import json
from pathlib import Path

from playwright.sync_api import expect

from .assertions import PATIENCE_S

expect.set_options(timeout=PATIENCE_S * 1000)

WINDOW = {"ttl": 600_000}
DELAYS = Path(__file__).with_name("delays.js").read_text()


def expect_connected(page):
    """Waits for the broker's first response. Until then, the header has no address, and the UI has no session and allows no actions."""
    expect(page.get_by_test_id("header.address")).to_contain_text(":")
# The Alerts panel would open at an unpredictable moment, and cover what a test is about to click.
KEEP_ALERTS_CLOSED = """if (location.host) {
  const saved = JSON.parse(localStorage.getItem('onceover.settings') ?? '{}');
  localStorage.setItem('onceover.settings', JSON.stringify({ ...saved, opensAlerts: false }));
}"""


class Browser:
    """One test's view of a shared Chromium. Each context has its own cookies and storage. `exceptions` collects uncaught errors.

    With a `delay_seed`, every page's requests and responses are delayed.
    """

    def __init__(self, chromium, delay_seed=None):
        self.chromium, self.delay_seed, self.exceptions = chromium, delay_seed, []

    def new_context(self, opens_alerts=False, **options):
        context = self.chromium.new_context(**options)
        context.set_default_timeout(PATIENCE_S * 1000)
        context.on("weberror", lambda error: self.exceptions.append(str(error.error)))
        if not opens_alerts:
            context.add_init_script(KEEP_ALERTS_CLOSED)
        if self.delay_seed:
            context.add_init_script(f"{DELAYS}delayRequests({json.dumps(self.delay_seed)});")
        return context

    def pages(self):
        return [page for context in self.chromium.contexts for page in context.pages]

    def close(self):
        for context in self.chromium.contexts:
            context.close()


class Page:
    """The web UI of a broker, and a client of that broker. `errors` collects console errors and requests to other hosts."""

    def __init__(self, browser, broker):
        self.broker, self.wire = broker, broker.connect()
        self.context = browser.new_context(viewport={"width": 1280, "height": 800})
        self.page, self.errors = self.context.new_page(), []
        self.page.on("console", self._console)
        self.page.on("request", self._request)
        self.page.goto(f"{broker.url}/#token={broker.token}")
        expect_connected(self.page)

    def _console(self, message):
        # A broken connection to a stopped broker is reported by the browser itself.
        if message.type == "error" and "net::ERR" not in message.text and "Failed to load resource" not in message.text:
            self.errors.append(f"console: {message.text}")

    def _request(self, request):
        if not request.url.startswith((self.broker.url, "data:", "blob:")):
            self.errors.append(f"request to another host: {request.url}")

    def show(self, screen, **params):
        query = "&".join(f"{name}={value}" for name, value in params.items())
        self.page.evaluate("hash => { location.hash = hash }", f"#/{screen}" + (f"?{query}" if query else ""))
        expect(self.page.get_by_test_id("screen")).to_have_attribute("data-screen", screen)

    def at(self, testid, **attributes):
        selector = f'[data-testid="{testid}"]' + "".join(f'[data-{name}="{value}"]' for name, value in attributes.items())
        return self.page.locator(selector)

    def add(self, queue, key=None, data=None, **fields):
        if key is not None:
            fields = {"uniqueKey": key, "dedup": WINDOW, **fields}
        return self.wire.call("PUSH", queue=queue, name="task", data=data or {"n": 1}, **fields)

    def owner(self, queue, key):
        return self.wire.call("GetDeduplicationJobId", queue=queue, deduplicationId=key)["data"]["jobId"]
