"""The cursor, the drawer, the context menu, the palette and the shortcuts all act on one row, and a filter never selects hidden rows."""
import random
import re

import pytest
from playwright.sync_api import expect

from browser.waits import requests_held

KEYS = [f"user:{number}" for number in range(1, 7)]
DIALOG = '[role="dialog"]'


@pytest.fixture
def keys(page):
    for key in KEYS:
        page.add("mail", key, data={"to": key})
    page.show("keys")
    expect(page.at("keys.row")).to_have_count(len(KEYS))
    return page


def press(page, *keys):
    for key in keys:
        page.page.keyboard.press(key)


def expect_focus_in(page, selector):
    expect(page.page.locator(f"{selector}:focus-within")).to_be_visible()


def open_from_palette(page, screen, name):
    press(page, "Control+k")
    page.at("palette.input").fill(name)
    page.at("palette.found", kind="Job" if screen == "jobs" else "Key").click()
    expect(page.at("palette")).to_have_count(0)


def test_the_page_accepts_input_after_a_dialog_for_another_key(keys):
    keys.at("keys.row", key="user:1").click()
    expect(keys.at("keys.release")).to_be_visible()
    keys.at("keys.row", key="user:2").click(button="right")
    keys.at("keys.menu.release").click()
    expect(keys.at("keys.release.dialog")).to_contain_text("Release key user:2?")
    keys.at("keys.release.cancel").click()
    keys.at("keys.row", key="user:3").click()
    expect(keys.at("keys.drawer")).to_have_attribute("aria-label", "Key user:3")


def test_a_shortcut_acts_on_the_key_that_the_palette_opened(keys):
    keys.at("keys.row", key="user:1").click()
    open_from_palette(keys, "keys", "user:4")
    expect(keys.at("keys.drawer")).to_have_attribute("aria-label", "Key user:4")
    press(keys, "x")
    expect(keys.at("keys.release.confirm")).to_be_focused()
    press(keys, "Enter")
    expect(keys.at("keys.gone")).to_be_visible()
    assert [key for key in KEYS if keys.owner("mail", key) is None] == ["user:4"]


def test_a_shortcut_acts_on_the_drawers_key_when_the_filter_hides_it(keys):
    keys.at("keys.row", key="user:1").click()
    keys.at("keys.filter").fill("user:2")
    expect(keys.at("keys.row")).to_have_count(1)
    keys.at("keys.answer").locator("h2").click()
    press(keys, "x")
    expect(keys.at("keys.release.dialog")).to_contain_text("Release key user:1?")


def test_the_list_has_the_focus_after_navigation(keys):
    press(keys, "g", "j")
    expect(keys.at("jobs.row")).to_have_count(len(KEYS))
    expect(keys.at("jobs.table")).to_be_focused()
    press(keys, "ArrowDown")
    expect(keys.at("jobs.row", index=0)).to_have_class(re.compile(r"\bactive\b"))


def test_select_all_takes_only_the_keys_that_match_a_text_with_a_colon(keys):
    keys.at("keys.filter").fill("user:2")
    press(keys, "ArrowDown")
    expect(keys.at("keys.row")).to_have_count(1)
    expect(keys.at("keys.table")).to_be_focused()
    press(keys, "Control+a")
    expect(keys.at("keys.bulk.release")).to_have_text("Release 1…")


def test_the_palette_acts_on_a_selection_and_an_invalid_filter_selects_nothing(keys):
    keys.at("table.checkAll").click()
    expect(keys.at("keys.bulk.release")).to_have_text("Release 6…")
    press(keys, "Control+k")
    expect(keys.at("palette.item").first).to_contain_text("Release 6…")
    press(keys, "Enter")
    expect(keys.page.locator(DIALOG)).to_contain_text("6 keys")
    press(keys, "Escape")
    keys.at("keys.filter").fill("left:soon")
    press(keys, "Enter")
    expect(keys.at("keys.filter.problem")).to_contain_text("is not a duration")
    press(keys, "Control+a", "Control+a")
    expect(keys.at("keys.row")).to_have_count(0)
    expect(keys.at("keys.bulk")).to_have_count(0)
    keys.at("filter.asText").click()
    expect(keys.at("keys.filter")).to_have_value('"left:soon"')
    expect(keys.at("keys.filter.problem")).to_have_count(0)


def test_opening_a_row_keeps_the_selection_and_the_scroll_position(page):
    assert page.wire.call("PUSHB", queue="mail", jobs=[{"data": {}, "uniqueKey": f"k{n}"} for n in range(40)])["ok"]
    page.show("jobs")
    page.at("jobs.row", index=0).click(modifiers=["Control"])
    press(page, "End")
    last = page.at("jobs.row", index=39)
    last.click()
    expect(page.at("jobs.drawer")).to_be_visible()
    expect(page.at("jobs.bulk")).to_contain_text("1 selected")
    expect(last).to_be_in_viewport()


def test_rows_of_the_previous_filter_cannot_stay_selected(keys):
    with requests_held(keys.page, "keys"):
        keys.at("keys.filter").fill("user:2")
        press(keys, "Enter")
        expect(keys.at("keys.table")).to_be_focused()
        press(keys, "Control+a")
        expect(keys.page.locator('[data-testid="keys.row"][aria-selected="true"]')).to_have_count(len(KEYS))
        expect(keys.at("keys.bulk")).to_have_count(0)
    expect(keys.at("keys.row")).to_have_count(1)
    expect(keys.at("keys.bulk.release")).to_have_text("Release 1…")


def test_release_and_replay_by_keyboard(keys):
    owner = keys.owner("mail", "user:2")
    press(keys, "/")
    keys.page.keyboard.type("user:2")
    press(keys, "Enter")
    expect(keys.page.locator(".table-row.active")).to_have_attribute("data-key", "user:2")
    press(keys, "Enter")
    expect(keys.at("keys.drawer")).to_be_focused()
    press(keys, "x")
    expect(keys.at("keys.release.confirm")).to_be_focused()
    press(keys, "Enter")
    expect(keys.at("keys.gone")).to_be_visible()
    # Beside this job, the replay would have a warning, and its button would not get the focus.
    assert keys.wire.call("Cancel", id=owner)["ok"]
    expect(keys.page.locator(DIALOG)).to_have_count(0)
    press(keys, "g", "a")
    expect(keys.at("adds.table")).to_be_focused()
    press(keys, "/")
    keys.page.keyboard.type("user:2")
    press(keys, "ArrowDown")
    expect(keys.page.locator(".table-row.active")).to_have_attribute("data-key", "user:2")
    press(keys, "r")
    expect(keys.at("composer.send")).to_be_focused()
    press(keys, "Enter")
    expect(keys.at("adds.row", key="user:2")).to_have_count(2)
    assert keys.owner("mail", "user:2") not in (None, owner)


def test_release_and_replay_by_mouse(keys):
    owner = keys.owner("mail", "user:2")
    keys.at("keys.filter").fill("user:2")
    expect(keys.at("keys.row")).to_have_count(1)
    keys.at("keys.row").click()
    keys.at("keys.release").click()
    keys.at("keys.release.confirm").click()
    expect(keys.at("keys.gone")).to_be_visible()
    keys.at("keys.showAdds").click()
    keys.at("adds.row", key="user:2").click()
    keys.at("adds.replay").click()
    keys.at("composer.send").click()
    expect(keys.at("adds.row", key="user:2")).to_have_count(2)
    assert keys.owner("mail", "user:2") not in (None, owner)


class RandomUser:
    """Takes random steps on one screen, and tracks which row should be current."""

    # The attribute that names a row, and the menu item and shortcut of an action that opens a dialog.
    SCREENS = {"adds": ("key", "replay", "r"), "keys": ("key", "release", "x"), "jobs": ("id", "remove", "Delete")}

    def __init__(self, page, screen, seed):
        self.page, self.screen, self.random = page, screen, random.Random(seed)
        self.attribute, self.menu_item, self.shortcut = self.SCREENS[screen]
        self.rows = page.at(f"{screen}.row")
        expect(self.rows).to_have_count(len(KEYS))
        self.names = self.rows.evaluate_all(f"rows => rows.map((row) => row.dataset.{self.attribute})")
        self.current, self.is_open, self.is_in_drawer = None, False, False
        self.click()

    def step(self):
        steps = [self.click, self.dismiss_menu, self.choose_from_menu, self.use_shortcut, self.arrow, self.enter, self.escape]
        step = self.random.choice(steps if self.screen == "adds" else [*steps, self.palette])
        print(step.__name__, "from", self.current)
        step()
        self.check()

    def check(self):
        expect(self.page.page.locator(".table-row.active")).to_have_attribute(f"data-{self.attribute}", self.current)
        drawer = self.page.at(f"{self.screen}.drawer")
        if self.is_open:
            expect(self.page.page.locator(".table-row.open")).to_have_attribute(f"data-{self.attribute}", self.current)
            expect(drawer).to_contain_text(self.current)
        else:
            expect(drawer).to_have_count(0)
        expect_focus_in(self.page, f'[data-testid="{self.screen}.{"drawer" if self.is_in_drawer else "table"}"]')
        self.page.at(f"{self.screen}.filter").click(trial=True)
        assert self.page.errors == []

    def click(self, button="left"):
        self.current, self.is_in_drawer = self.random.choice(self.names), False
        self.page.at(f"{self.screen}.row", **{self.attribute: self.current}).click(button=button, position={"x": 60, "y": 6})
        self.is_open |= button == "left"

    def dismiss_menu(self):
        self.click("right")
        self.dismiss('[role="menu"]')

    def choose_from_menu(self):
        self.click("right")
        self.page.at(f"{self.screen}.menu.{self.menu_item}").click()
        self.dismiss_dialog()

    def use_shortcut(self):
        press(self.page, self.shortcut)
        self.dismiss_dialog()

    def arrow(self):
        if not self.is_in_drawer:
            key, offset = self.random.choice([("ArrowUp", -1), ("ArrowDown", 1)])
            press(self.page, key)
            self.current = self.names[max(0, min(self.names.index(self.current) + offset, len(self.names) - 1))]

    def enter(self):
        press(self.page, "Enter")
        self.is_open = self.is_in_drawer = True

    def escape(self):
        press(self.page, "Escape")
        self.is_open = self.is_in_drawer = False

    def palette(self):
        name = self.random.choice([name for name in self.names if name != self.current])
        open_from_palette(self.page, self.screen, name)
        self.current, self.is_open, self.is_in_drawer = name, True, False

    def dismiss_dialog(self):
        expect(self.page.page.locator(DIALOG)).to_contain_text(self.current)
        self.dismiss(DIALOG)
        # These dialogs belong to the drawer, which opens with them.
        self.is_open |= self.screen != "adds"

    def dismiss(self, selector):
        expect_focus_in(self.page, selector)
        press(self.page, "Escape")
        expect(self.page.page.locator(selector)).to_have_count(0)


@pytest.mark.parametrize(("screen", "seed"), [("adds", 1), ("keys", 2), ("jobs", 3)])
def test_random_steps(page, screen, seed):
    for key in KEYS:
        page.add("mail", data={"to": key}, **({"jobId": key} if screen == "jobs" else {"key": key}))
    page.show(screen)
    user = RandomUser(page, screen, seed)
    for _ in range(30):
        user.step()
