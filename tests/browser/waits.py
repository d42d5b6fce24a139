"""Waits for states of the web UI, and delays its requests. `page` is a Playwright page."""
from contextlib import contextmanager

from playwright.sync_api import expect


def expect_parts(locator, *parts):
    """Waits until the element's visible text contains each part, ignoring case."""
    for part in parts:
        expect(locator).to_contain_text(part, ignore_case=True, use_inner_text=True)


def expect_focus_within(page, testid):
    """Waits until a dialog, drawer or menu has taken the focus. Earlier key presses would go to another element."""
    expect(page.locator(f'[data-testid="{testid}"]:focus-within')).to_be_visible()


class HeldRequests:
    """The requests of one type that have not been passed to the broker yet."""

    def __init__(self, page, request_type):
        self.page, self.request_type, self.routes = page, request_type, []
        self.is_holding = True

    def intercept(self, route):
        if self.is_holding and route.request.post_data_json["type"] == self.request_type:
            self.routes.append(route)
        else:
            route.fallback()

    def take(self):
        """Returns the route of the oldest request, or None. The caller must respond to it."""
        # Playwright runs route handlers only during one of its own calls.
        self.page.evaluate("0")
        return self.routes.pop(0) if self.routes else None


@contextmanager
def requests_held(page, request_type):
    """Delays the UI's requests of this type until the end of the block."""
    held = HeldRequests(page, request_type)
    page.route("**/rpc", held.intercept)
    yield held
    held.is_holding = False
    for route in held.routes:
        route.fallback()
