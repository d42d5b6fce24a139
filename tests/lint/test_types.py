"""Checks the types of the packages and the examples: TypeScript with tsc, and Python with ty."""
import sys

import pytest

from lint.sources import assert_passes


@pytest.mark.parametrize("project", ["tsconfig.json", "tsconfig.examples.json"])
def test_typescript(project):
    assert_passes("packaging/npm/node_modules/.bin/tsc", "--noEmit", "--project", f"packaging/npm/{project}")


@pytest.mark.parametrize("project", ["packaging/python", "examples/double-charge"])
def test_python(project):
    assert_passes(sys.executable, "-m", "ty", "check", "--error-on-warning", "--python", sys.prefix, "--extra-search-path", "packaging/python",
                  "--project", project)
