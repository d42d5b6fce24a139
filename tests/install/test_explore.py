"""`broker.explore()` finds known races, passes correct programs, and refuses to pass without testing."""
import shutil
from pathlib import Path

import pytest

from kit.assertions import contains

HERE = Path(__file__).parent
TEST_COUNTS = {"bugs": 26, "correct": 15, "guards": 14}


@pytest.mark.parametrize("suite", TEST_COUNTS)
@pytest.mark.parametrize("variables", ["LIBRARY=bullmq", "LIBRARY=bullmq5 SHARED=1"], ids=["bullmq6", "bullmq5"])
def test_suite(project, variables, suite):
    shutil.copytree(HERE / "explore", project.folder, dirs_exist_ok=True)
    shutil.copy(HERE / "npm_worker.cjs", project.folder)
    contains(project.call(f"{variables} node {suite}.test.cjs"), f"pass {TEST_COUNTS[suite]}")
