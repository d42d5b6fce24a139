"""axe-core in a page: finds what keeps people from reading or using it."""
import functools
import os

from .broker import ROOT

# Its WCAG 2.2 A and AA rules, the size of targets among them.
WCAG = {"type": "tag", "values": ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"]}
# Those that can tell one theme from another.
COLOURS = {"type": "rule", "values": ["color-contrast", "link-in-text-block"]}
FIND = """rules => axe.run(document, { runOnly: rules, resultTypes: ['violations'] }).then((found) =>
    found.violations.filter((one) => ['serious', 'critical'].includes(one.impact)).map((one) =>
        `${one.id}: ${one.help}: ${one.nodes.slice(0, 3).map((node) => node.target.join(' ')).join(' | ')}`))"""


@functools.cache
def _source():
    with open(os.path.join(ROOT, "ui", "node_modules", "axe-core", "axe.min.js"), encoding="utf-8") as file:
        return file.read()


def grave(page, rules=WCAG):
    """Sentences about what is seriously wrong, none when all is well."""
    if not page.evaluate("'axe' in window"):
        # `page.evaluate` would copy the library several times and serialize all that it returns.
        session = page.context.new_cdp_session(page)
        session.send("Runtime.evaluate", {"expression": f"{_source()};0"})
        session.detach()
    return page.evaluate(FIND, rules)


def drawn(page):
    """Waits until the page has drawn itself anew, in another size for example."""
    page.evaluate("() => new Promise((drawn) => requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(drawn))))")


def finish_animations(page):
    """Waits until the layout is final. Endless animations, such as spinners, are ignored."""
    drawn(page)
    page.evaluate("""async () => {
        const finite = document.getAnimations().filter((animation) => isFinite(animation.effect.getComputedTiming().endTime));
        await Promise.allSettled(finite.map((animation) => animation.finished));
    }""")
    drawn(page)


def set_theme(page, theme):
    """Changes the system's color scheme, and waits until the page has applied it."""
    page.emulate_media(color_scheme=theme)
    page.locator(f'html[data-theme="{theme}"]').wait_for(state="attached")
