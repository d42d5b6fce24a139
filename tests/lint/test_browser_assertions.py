"""Rejects browser assertions that read the page once, and fixed waits. Both depend on the machine's speed. Use `expect` or `until`."""
import ast

import pytest

from lint.sources import ROOT, linted_files

# Playwright methods that return the page's state at one instant.
READERS = {
    "all_inner_texts", "all_text_contents", "get_attribute", "inner_text", "input_value", "is_checked", "is_disabled", "is_enabled",
    "is_hidden", "is_visible", "text_content",
}


def method(node):
    return node.func.attr if isinstance(node, ast.Call) and isinstance(node.func, ast.Attribute) else None


def is_assertion(node):
    return isinstance(node, ast.Assert) or (isinstance(node, ast.Call) and getattr(node.func, "id", None) in ("same", "contains"))


def reads_page(node):
    """Ignores lambdas, which `until` calls repeatedly. `count` without arguments is a locator's, not a list's."""
    if method(node) in READERS or (method(node) == "count" and not node.args):
        return True
    children = [node.test] if isinstance(node, ast.Assert) else ast.iter_child_nodes(node)
    return not isinstance(node, ast.Lambda) and any(map(reads_page, children))


def racy_lines(source):
    nodes = ast.walk(ast.parse(source))
    return [node.lineno for node in nodes if method(node) == "wait_for_timeout" or (is_assertion(node) and reads_page(node))]


def test_no_test_depends_on_the_speed_of_the_page():
    assert [f"{path}:{line}" for path in linted_files(".py") for line in racy_lines((ROOT / path).read_text())] == []


@pytest.mark.parametrize(("source", "lines"), [
    ("same(row.inner_text().strip(), 'a')", [1]),
    ("assert rows.count() == 2", [1]),
    ("page.wait_for_timeout(250)", [1]),
    ("expect(rows).to_have_count(2)", []),
    ("assert names.count('a') == 2", []),
    ("same(until('text', lambda: row.inner_text()), 'a')", []),
])
def test_the_rule(source, lines):
    assert racy_lines(source) == lines
