"""Runs ruff and ESLint on every Python, TypeScript, JavaScript and Svelte file that is not listed in exempt.txt."""
import sys

from lint.sources import HERE, assert_passes, linted_files


def test_ruff():
    assert_passes(sys.executable, "-m", "ruff", "check", "--quiet", "--no-cache", "--config", HERE / "ruff.toml", *linted_files(".py"))


def test_eslint():
    paths = linted_files(".ts", ".mts", ".cts", ".js", ".mjs", ".cjs", ".svelte")
    # Installing other versions of the linters deletes this cache.
    cache = ["--cache", "--cache-strategy=content", "--cache-location", HERE / "node_modules/.cache/eslint"]
    assert_passes(HERE / "node_modules/.bin/eslint", "--max-warnings=0", *cache, "--config", HERE / "eslint.config.js", *paths)
