"""The two tiers together run every test file, and each file once."""
import subprocess
from pathlib import Path

from stages import STAGES

TESTS = Path(__file__).resolve().parents[1]


def test_every_test_file_is_in_exactly_one_stage():
    listed = subprocess.check_output(["git", "ls-files", "--cached", "--others", "--exclude-standard"], cwd=TESTS, text=True).splitlines()
    files = [path for path in map(Path, listed) if path.match("test_*.py") and (TESTS / path).exists()]
    stages = {str(file): [stage.name for stage in STAGES if any(map(file.is_relative_to, stage.tests))] for file in files}
    assert stages
    assert {file: names for file, names in stages.items() if len(names) != 1} == {}, "list each test file in tests/stages.py"


def test_every_path_of_a_stage_exists():
    assert [path for stage in STAGES for path in stage.tests if not (TESTS / path).exists()] == []
