"""The files that the linters check, and a way to run a tool on them."""
import subprocess
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
GENERATED = "ui/src/bindings/"


def linted_files(*suffixes):
    """Returns the tracked and new files with these suffixes, except those in exempt.txt."""
    exempt = set((HERE / "exempt.txt").read_text().splitlines())
    listed = subprocess.check_output(["git", "ls-files", "--cached", "--others", "--exclude-standard"], cwd=ROOT, text=True).splitlines()
    paths = [path for path in listed if path.endswith(suffixes) and path not in exempt and not path.startswith(GENERATED)]
    # Without paths, a linter would check everything.
    assert paths, suffixes
    return [path for path in paths if (ROOT / path).is_file()]


def assert_passes(*command):
    """Runs a tool in the repository's root. pytest shows its output if it fails."""
    __tracebackhide__ = True
    code = subprocess.call(command, cwd=ROOT, stdin=subprocess.DEVNULL)
    assert code == 0, f"{command[0]} exited with {code}"
