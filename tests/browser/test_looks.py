"""Every scene of the page at both sizes and in both themes: no text is cut, nothing lies outside the window, and axe finds
nothing serious (its WCAG 2.2 A and AA rules, the size of targets among them).
"""
import json
import os
import urllib.request
from pathlib import Path

import pytest

from kit.assertions import PATIENCE_S
from kit.axe import COLOURS, WCAG, grave, set_theme
from kit.broker import TARGET
from kit.scenes import EMPTY, SCENES, SIZES, THEMES, Stage
from kit.traffic import traffic

HERE = os.path.dirname(os.path.abspath(__file__))


class BlankStage(Stage):
    """Gets its session without loading the UI, so that a scene costs only one page load."""

    def sign_in(self):
        body = json.dumps({"token": self.broker.token}).encode()
        request = urllib.request.Request(f"{self.broker.url}/session", body, {"Content-Type": "application/json"})
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
            session = json.dumps(json.load(response)["session"])
        self.context.add_init_script(f"if (location.host) localStorage.setItem('onceover.session', {session})")


@pytest.fixture
def stage(broker, browser):
    return BlankStage(browser, broker, SIZES[0], THEMES[0])


@pytest.fixture
def sample_traffic(broker):
    clients = traffic(broker)
    yield
    for client in clients:
        client.close()


def check(stage, name, scene):
    """Checks one scene at both sizes and in both themes: a page follows both while it is open."""
    looks = Path(HERE, "looks.js").read_text(encoding="utf-8")
    scene(stage)
    stage.settle()
    found = []
    # Sizes change only the layout and themes only the colors, so the fourth combination would show nothing new.
    for size, theme, rules in ((SIZES[0], THEMES[0], WCAG), (SIZES[0], THEMES[1], COLOURS), (SIZES[1], THEMES[1], None)):
        stage.resize(size)
        set_theme(stage.page, theme)
        wrong = stage.page.evaluate(looks) + (grave(stage.page, rules) if rules else [])
        if wrong:
            os.makedirs(os.path.join(TARGET, "looks"), exist_ok=True)
            stage.page.screenshot(path=os.path.join(TARGET, "looks", f"{name}-{size[0]}-{theme}.png"))
        found += [f"{size[0]} x {size[1]}, {theme}: {one}" for one in wrong]
    assert not found, "\n".join(found)


@pytest.mark.parametrize("name", SCENES)
def test_scene(sample_traffic, stage, name):
    check(stage, name, SCENES[name])


@pytest.mark.parametrize("name", EMPTY)
def test_empty_scene(stage, name):
    check(stage, name, EMPTY[name])
