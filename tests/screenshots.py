#!/usr/bin/env python3
"""Pictures of every scene (`kit/scenes.py`), in both themes and at both sizes, of a broker with made-up but real traffic.

All of them go to the target folder's `screenshots`; those that the manual shows are copied to `docs`. Port 6789 must be free.
`screenshots.py NAME` makes only those whose name contains it, and `screenshots.py docs` only the manual's, with its animation.
"""
import os
import shutil
import sys

from playwright.sync_api import Error, sync_playwright

import lesson_animation
from attach import shop
from attach.servers import Program, Redis
from kit import night, showcase
from kit.broker import ROOT, TARGET, Broker
from kit.clock import Clock
from kit.page import KEEP_ALERTS_CLOSED
from kit.scenes import CHROMIUM, EMPTY, FLAGS, SCENES, SIZES, THEMES, Stage
from kit.traffic import traffic

FOLDER = os.path.join(TARGET, "screenshots")
SHOWN = {"showcase-1280x800-dark": "adds", "showcase-key-1280x800-dark": "keys", "showcase-playground-1280x800-light": "playground",
         "attach-1280x800-dark": "attach", "night-1280x800-dark": "history"}


def file_name(name, size, theme):
    return f"{name}-{size[0]}x{size[1]}-{theme}"


def is_wanted(wanted, name, size, theme):
    return file_name(name, size, theme) in SHOWN if wanted == "docs" else wanted in name


def shoot(stage, name, scene):
    file = file_name(name, stage.size, stage.theme)
    path = os.path.join(FOLDER, file + ".png")
    try:
        # Closes any dialog that the previous scene left open.
        stage.go("adds")
        scene(stage)
        stage.settle()
    except (Error, AssertionError) as error:
        print(f"no picture of {file}: {str(error).splitlines()[0]}", flush=True)
        return False
    stage.page.screenshot(path=path)
    if file in SHOWN:
        shutil.copy(path, os.path.join(ROOT, "docs", SHOWN[file] + ".png"))
    return True


def main():
    wanted = sys.argv[1] if len(sys.argv) > 1 else ""
    os.makedirs(FOLDER, exist_ok=True)
    os.makedirs(os.path.join(ROOT, "docs"), exist_ok=True)
    missing, clock = 0, Clock(FOLDER)
    with Broker() as full, Broker() as empty, Broker(port=6789) as store, clock.broker(-night.SECONDS) as past, Redis() as redis, sync_playwright() as playwright:
        clients = traffic(full)
        night.fill(past, clock)
        program = Program(redis)
        shop.fill(redis, program)
        elsewhere = {name: lambda stage, scene=scene: scene(stage, redis) for name, scene in shop.SCENES.items()}
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=FLAGS)
        # The showcase comes first, before its queues get alerts for having no workers.
        showcase.fill(store)
        for broker, scenes in ((store, showcase.SCENES), (full, SCENES), (empty, EMPTY), (empty, elsewhere), (past, {"night": SCENES["history"]})):
            for size in SIZES:
                for theme in THEMES:
                    names = [name for name in scenes if is_wanted(wanted, name, size, theme)]
                    if not names:
                        continue
                    stage = Stage(browser, broker, size, theme)
                    # On a connection, the alerts panel would open and cover the scene.
                    stage.context.add_init_script(KEEP_ALERTS_CLOSED)
                    stage.page.reload()
                    missing += sum(not shoot(stage, name, scenes[name]) for name in names)
                    stage.close()
        if wanted in ("", "docs", "lesson"):
            lesson_animation.record(Stage(browser, store, lesson_animation.SIZE, "light"), os.path.join(ROOT, "docs", "lesson.gif"))
        browser.close()
        program.end()
        assert len(clients) == 3
    print(f"pictures are in {FOLDER}")
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main())
