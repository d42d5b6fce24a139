"""Operates the Playground screen."""
import json
import re

from playwright.sync_api import expect

from kit.controls import choose
from kit.page import expect_connected


class Play:
    """The playground on a page, and short ways to look at it."""

    def __init__(self, page):
        self.all, self.page = page, page.page

    def on_bunqueue(self):
        """Saves bunqueue on Onceover as the library of the lessons, unless another is chosen later."""
        self.page.context.add_init_script("""if (location.host) {
          const saved = JSON.parse(localStorage.getItem('onceover.settings') ?? '{}');
          localStorage.setItem('onceover.settings', JSON.stringify({ ...saved, lessonRules: saved.lessonRules ?? 'onceover' }));
        }""")
        # Once the page is connected, its token has become a session, which a reload and other tabs need.
        expect_connected(self.page)
        self.page.reload()
        expect_connected(self.page)
        return self

    def open(self, scenario, speed="5"):
        """Opens a scenario at its start, with all controls."""
        self.show(scenario)
        if self.at("edit").get_attribute("aria-pressed") == "false":
            self.at("edit").click()
        self.at("reset").click()
        self.set_speed(speed)
        expect(self.at("clock")).to_have_attribute("data-clock", "ready")
        # The clock changes at once, and the lanes only with the broker's response.
        expect(self.at("add-mark")).to_have_count(0)
        return self

    def show(self, scenario):
        self.all.show("playground", s=scenario)
        self.loaded(scenario)

    def loaded(self, scenario):
        """Waits for a built-in scenario. The list's value follows the URL, so it changes before the scenario is loaded."""
        listed = self.all.broker.rpc({"type": "scenarios", "rules": "onceover"})["scenarios"]
        wanted = next(one for one in listed if one["id"] == scenario)
        expect(self.at("scenario")).to_have_attribute("data-value", scenario)
        expect(self.at("title")).to_have_text(wanted["title"])
        question = wanted["text"][0].replace("`", "") if wanted["text"] else "press Space to add a job."
        expect(self.at("text")).to_contain_text(question)

    def set_speed(self, speed):
        choose(self.page, "playground.speed", speed)
        expect(self.at("speed")).to_have_attribute("data-value", speed)

    def pause(self):
        """Pauses a run at time zero, so that manual actions do not start its clock."""
        self.at("run").evaluate("(button) => { button.click(); button.click(); }")
        expect(self.at("clock")).to_have_attribute("data-clock", "paused")

    def finish(self, scenario):
        self.open(scenario)
        self.at("run").click()
        self.ended()

    def load(self, scenario):
        """Opens a scenario as a file. The lanes may still show the previous run when this returns."""
        self.at("share").click()
        self.at("share.file").set_input_files({"name": "x.json", "mimeType": "application/json", "buffer": json.dumps(scenario).encode()})
        expect(self.at("scenario")).to_have_attribute("data-value", scenario["id"])

    def choose(self, at, action):
        """Chooses an item in a lane's menu."""
        self.lane(at, "lane.actions").click()
        self.at(f"lane.{action}").click()

    def at(self, part):
        return self.page.get_by_test_id(f"playground.{part}")

    def lane(self, at, part):
        return self.at("lane").nth(at).get_by_test_id(f"playground.{part}")

    def press(self, *keys):
        for key in keys:
            self.page.keyboard.press(key)

    def tab_to(self, testid):
        """Moves the focus by Tab alone, as someone without a mouse does."""
        for _ in range(80):
            self.press("Tab")
            if self.page.evaluate("document.activeElement?.dataset.testid") == testid:
                return
        raise AssertionError(f"Tab does not reach {testid}")

    def pick(self, part, value):
        """Chooses an option of the focused drop-down list with the keyboard."""
        self.press("Enter")
        options = self.at(f"{part}.options")
        highlighted = options.locator("[data-highlighted]")
        expect(highlighted).to_have_count(1)
        for _ in range(options.get_by_role("option").count()):
            current = highlighted.get_attribute("data-option")
            if current == value:
                break
            self.press("ArrowDown")
            expect(highlighted).not_to_have_attribute("data-option", current)
        self.press("Enter")
        expect(self.at(part)).to_have_attribute("data-value", value)
        expect(options).to_be_hidden()

    def ended(self):
        expect(self.at("clock")).to_have_attribute("data-clock", "done")

    def expect_jobs(self, at, jobs):
        expect(self.lane(at, "counts")).to_have_text(re.compile(rf"^{jobs} job"))

    def point_at(self, ms):
        """Returns the window coordinates of a time on the row of adds."""
        row, first = self.at("track").bounding_box(), self.at("handle").first
        edge = 8 * row["width"] / self.at("track").evaluate("(row) => row.clientWidth")
        return row["x"] + edge + (row["width"] - 2 * edge) * ms / int(first.get_attribute("aria-valuemax")), row["y"] + row["height"] / 2

    def handle(self, name):
        return self.page.get_by_role("slider", name=name, exact=True)
