"""Measures the time from a pointer event of a drag until the playground's lanes are painted, in full screen at 1920x1080."""
import statistics
import sys
from pathlib import Path

from playwright.sync_api import sync_playwright

sys.path.insert(0, str(Path(__file__).parents[1]))
from browser.playground import Play
from kit.broker import Broker
from kit.page import Browser, Page
from kit.scenes import CHROMIUM, FLAGS

MEDIAN_MAX_MS = 50
TIMES_MS = [*range(1_600, 5_000, 100), *range(5_000, 1_400, -100)] * 2
# The last lane changes only when the simulation's response arrives. A message from a frame callback is handled after the paint.
MEASURE_NEXT = """() => {
    window.delay = new Promise((resolve) => addEventListener('pointermove', ({ timeStamp }) => {
        const observer = new MutationObserver(() => {
            observer.disconnect();
            const { port1, port2 } = new MessageChannel();
            port1.onmessage = () => resolve(performance.now() - timeStamp);
            requestAnimationFrame(() => port2.postMessage(null));
        });
        observer.observe(document.querySelector('[data-testid="playground.picture"][data-lane="2"]'), { subtree: true, attributes: true });
    }, { once: true, capture: true }));
}"""


def measure(play):
    play.page.set_viewport_size({"width": 1920, "height": 1080})
    play.show("ttl-extend-replace")
    play.at("present").click()
    play.press("End")
    play.ended()
    play.handle("v3").hover()
    points = {ms: play.point_at(ms) for ms in set(TIMES_MS)}
    play.page.mouse.down()
    delays = []
    for ms in TIMES_MS:
        play.page.evaluate(MEASURE_NEXT)
        play.page.mouse.move(*points[ms])
        delays.append(play.page.evaluate("delay"))
    return delays


def main():
    with Broker() as broker, sync_playwright() as playwright:
        chromium = playwright.chromium.launch(executable_path=CHROMIUM, args=FLAGS)
        delays = measure(Play(Page(Browser(chromium), broker)))
        chromium.close()
    median = statistics.median(delays)
    print(f"{len(delays)} moves: median {median:.0f}ms, p95 {statistics.quantiles(delays, n=20)[-1]:.0f}ms (goal: median under {MEDIAN_MAX_MS}ms)")
    return 0 if median < MEDIAN_MAX_MS else 1


if __name__ == "__main__":
    sys.exit(main())
