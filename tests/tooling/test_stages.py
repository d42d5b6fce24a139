"""The stages together run every test, and each test once."""
import json
import subprocess
from pathlib import Path

import pytest

from stages import CRATES_WITHOUT_UNIT_TESTS, RUST_TESTS, SLOW_RUST_TESTS, STAGES, stage_of

TESTS = Path(__file__).resolve().parents[1]
PATHS = [path for stage in STAGES for path in stage.tests]


def test_every_test_file_has_a_stage():
    listed = subprocess.check_output(["git", "ls-files", "--cached", "--others", "--exclude-standard"], cwd=TESTS, text=True).splitlines()
    files = [path for path in listed if Path(path).match("test_*.py") and (TESTS / path).exists()]
    assert files
    assert [file for file in files if stage_of(file) is None] == [], "list each test file in tests/stages.py"


def test_every_rust_test_target_has_a_stage():
    packages = json.loads(subprocess.check_output(["cargo", "metadata", "--no-deps", "--format-version=1"], cwd=TESTS))["packages"]
    targets = {target["name"] for package in packages for target in package["targets"] if target["test"] and target["kind"] != ["lib"]}
    assert targets == {"onceoverd", *RUST_TESTS, *SLOW_RUST_TESTS}, "list each test target in tests/stages.py"


def test_no_crate_with_tests_is_left_out():
    for name in CRATES_WITHOUT_UNIT_TESTS:
        crate = TESTS.parent / "crates" / name
        with_tests = [file for file in crate.glob("src/**/*.rs") if "test]" in file.read_text() or "cfg(test)" in file.read_text()]
        with_tests += [target for target in RUST_TESTS if list(crate.glob(f"tests/{target}*"))]
        assert with_tests == [], f"remove {name} from CRATES_WITHOUT_UNIT_TESTS in tests/stages.py"


def test_no_path_is_listed_twice():
    assert [path for path in PATHS if PATHS.count(path) > 1] == []


def test_every_path_of_a_stage_exists():
    for path in PATHS:
        file, _, function = path.partition("::")
        assert (TESTS / file).exists(), path
        assert not function or f"def {function}(" in (TESTS / file).read_text(), path


@pytest.mark.parametrize(("test", "stage"), [
    ("install/test_npm.py::test_api", "npm-api"),
    ("install/test_npm.py::test_api[node]", "npm-api"),
    ("install/test_npm.py::test_api_errors", "npm-package"),
    ("kill/test_new.py::test_new", "kill"),
    ("killed/test_new.py", None),
])
def test_the_most_specific_path_decides(test, stage):
    assert stage_of(test) == stage
