"""axe-core in a page: finds what keeps people from reading or using it."""
import os

from .broker import ROOT

# Its WCAG 2.2 A and AA rules, the size of targets among them.
WCAG = {"type": "tag", "values": ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa"]}
# Those that can tell one theme from another.
COLOURS = {"type": "rule", "values": ["color-contrast", "link-in-text-block"]}
FIND = """rules => axe.run(document, { runOnly: rules, resultTypes: ['violations'] }).then((found) =>
    found.violations.filter((one) => ['serious', 'critical'].includes(one.impact)).map((one) =>
        `${one.id}: ${one.help}: ${one.nodes.slice(0, 3).map((node) => node.target.join(' ')).join(' | ')}`))"""
with open(os.path.join(ROOT, "ui", "node_modules", "axe-core", "axe.min.js"), encoding="utf-8") as _file:
    _AXE = _file.read()


def grave(page, rules=WCAG):
    """Sentences about what is seriously wrong, none when all is well."""
    if not page.evaluate("'axe' in window"):
        # `page.evaluate` would copy the library several times and serialize all that it returns.
        session = page.context.new_cdp_session(page)
        session.send("Runtime.evaluate", {"expression": f"{_AXE};0"})
        session.detach()
    return page.evaluate(FIND, rules)


def drawn(page):
    """Waits until the page has drawn itself anew, in another size for example."""
    page.evaluate("() => new Promise((drawn) => requestAnimationFrame(() => requestAnimationFrame(() => setTimeout(drawn))))")
