"""Runs ruff and ESLint on every Python, TypeScript, JavaScript and Svelte file that is not listed in exempt.txt."""
import sys

from lint.sources import HERE, assert_passes, linted_files


def test_ruff():
    assert_passes(sys.executable, "-m", "ruff", "check", "--quiet", "--no-cache", "--config", HERE / "ruff.toml", *linted_files(".py"))


def test_eslint():
    paths = linted_files(".ts", ".mts", ".cts", ".js", ".mjs", ".cjs", ".svelte")
    assert_passes(HERE / "node_modules/.bin/eslint", "--max-warnings=0", "--config", HERE / "eslint.config.js", *paths)
