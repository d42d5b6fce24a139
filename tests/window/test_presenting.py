"""A teacher answers three questions in the desktop app, without leaving full screen."""
import os

from kit.assertions import until
from kit.ports import reserve_port
from window.app import PICTURES, App, at

# Finds an element by hit testing, because WebKit's rectangles inside a zoomed element are not in the window's pixels.
EXTENT = """
    const element = document.querySelector(arguments[0]);
    for (let y = 0; y < innerHeight; y += 12) {
        const hits = (x) => document.elementFromPoint(x, y) === element;
        for (let x = 0; x < innerWidth; x += 12) {
            if (!hits(x)) continue;
            y += 8;
            let left = x, right = x;
            while (hits(left - 1)) left -= 1;
            while (hits(right + 1)) right += 1;
            return [left, right, y];
        }
    }
"""
TEXTS = "return [...document.querySelectorAll(arguments[0])].map((element) => element.textContent.trim())"


def answer_questions(window):
    def point(selector, share=0.5):
        left, right, y = window.run(EXTENT, selector)
        return left + (right - left) * share, y

    def slide(timing, start, end):
        slider = at(f"playground.slider.{timing}")
        window.drag(point(slider, start), point(slider, end))

    def expect_replace_lane(caption):
        until(caption, lambda: window.run(TEXTS, at("playground.caption"))[2] == caption)

    def undo():
        window.press("Control+z")
        expect_replace_lane("The last add, v5, ran: it replaced v4.")

    window.find(at("playground.lane"))
    window.click(at("playground.present"))
    window.expect_text(at("playground.ran"), "No adds yet")
    window.press("End")
    expect_replace_lane("The last add, v5, ran: it replaced v4.")

    # What if the third save came two seconds later? The first and the last save are 2.4s apart.
    first, third, last = (point(at("playground.handle", step=step)) for step in (0, 2, 4))
    window.drag(third, (third[0] + (last[0] - first[0]) * 2 / 2.4, third[1]))
    window.expect_text(at("playground.selected"), "v3", "at 3.5s")
    expect_replace_lane("The last add, v3, ran: it replaced v5.")
    window.picture(os.path.join(PICTURES, "lesson.png"))
    undo()

    # What if the TTL were shorter?
    slide("ttl", 0.39, 0.12)
    expect_replace_lane("The last add, v5, ran: the TTL had expired.")
    undo()

    # What if the job were already running?
    slide("delay", 0.73, 0)
    slide("runTime", 0.16, 0.32)
    expect_replace_lane("The last add, v5, never ran: v4 was already running.")
    window.press("ArrowLeft")
    window.find(at("playground.clock", clock="paused"))
    window.expect_text(at("playground.present"), "Exit")


def test_three_questions_in_full_screen(display, data):
    os.makedirs(PICTURES, exist_ok=True)
    with App(display, data, reserve_port()) as app:
        app.show("playground")
        answer_questions(app.window)
