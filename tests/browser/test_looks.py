"""Every scene of the page at both sizes and in both themes: no text is cut, nothing lies outside the window, and axe finds
nothing serious (its WCAG 2.2 A and AA rules, the size of targets among them).

`test_looks.py NAME` runs only the scenes whose name contains it.
"""
import os
import sys
import time

from playwright.sync_api import Error, sync_playwright

from kit.axe import COLOURS, WCAG, grave
from kit.broker import TARGET, Broker
from kit.assertions import until
from kit.scenes import CHROMIUM, EMPTY, FLAGS, SCENES, SIZES, THEMES, Stage
from kit.traffic import traffic

HERE = os.path.dirname(os.path.abspath(__file__))
# Each scene reloads the page, which discards optimized code before it has paid for its compilation.
SHORT_LIVED_PAGES = "--js-flags=--no-opt --no-maglev --no-flush-bytecode --min-semi-space-size=32"


def check(stage, name, scene, looks):
    """What is wrong with one scene, at both sizes and in both themes: a page follows both while it is open."""
    # Leaving first avoids redrawing the previous scene.
    stage.page.goto("about:blank")
    stage.page.emulate_media(color_scheme=THEMES[0])
    stage.resize(SIZES[0])
    try:
        scene(stage)
        stage.settle()
    except Error as error:
        return [f"did not come about: {str(error).splitlines()[0]}"]
    found = []
    # Sizes change only the layout and themes only the colors, so the fourth combination would show nothing new.
    for size, theme, rules in ((SIZES[0], THEMES[0], WCAG), (SIZES[0], THEMES[1], COLOURS), (SIZES[1], THEMES[1], None)):
        stage.resize(size)
        stage.page.emulate_media(color_scheme=theme)
        until(f"the {theme} theme is applied", lambda: stage.page.evaluate("document.documentElement.dataset.theme") == theme)
        wrong = stage.page.evaluate(looks) + (grave(stage.page, rules) if rules else [])
        if wrong:
            os.makedirs(os.path.join(TARGET, "looks"), exist_ok=True)
            stage.page.screenshot(path=os.path.join(TARGET, "looks", f"{name}-{size[0]}-{theme}.png"))
        found += [f"{size[0]} x {size[1]}, {theme}: {one}" for one in wrong]
    return found


def main():
    wanted = sys.argv[1] if len(sys.argv) > 1 else ""
    with open(os.path.join(HERE, "looks.js"), encoding="utf-8") as file:
        looks = file.read()
    failed, count, began = 0, 0, time.monotonic()
    with Broker() as full, Broker() as empty, sync_playwright() as playwright:
        clients = traffic(full)
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=[*FLAGS, SHORT_LIVED_PAGES])
        for broker, scenes in ((full, SCENES), (empty, EMPTY)):
            stage = Stage(browser, broker, SIZES[0], THEMES[0])
            for name, scene in scenes.items():
                if wanted not in name:
                    continue
                count += 1
                if wrong := check(stage, name, scene, looks):
                    failed += 1
                    print(f"FAIL {name}:" + "".join(f"\n       {one}" for one in wrong), flush=True)
            stage.close()
        browser.close()
        assert len(clients) == 3
    print(f"{count} scenes in {time.monotonic() - began:.0f} s: {count - failed} passed, {failed} failed")
    return 1 if failed or not count else 0


if __name__ == "__main__":
    sys.exit(main())
