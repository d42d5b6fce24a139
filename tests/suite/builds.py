"""The programs that tests run, and the commands that build them."""
import os
from pathlib import Path

from stages import Stage

# kit.broker has these too, but it imports installed packages, and listing the stages needs no setup.
ROOT = Path(__file__).resolve().parents[2]
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target")).absolute()
EXAMPLES = {"growth", "occurrences"}
# Without this, the build script of crates/ui-files would build a copy of the UI for each Cargo command.
BUILD_UI = ["make", "--silent", "ui/dist/index.html"]


def build_commands(stages: list[Stage]) -> list[list[str]]:
    """Builds the programs of these stages, except those that a variable such as ONCEOVERD replaces."""
    targets = []
    for name in sorted({name for stage in stages for name in stage.programs}):
        if name.upper() not in os.environ:
            targets.append(f"--example={name}" if name in EXAMPLES else f"--bin={name}")
    return [BUILD_UI, ["cargo", "build", *targets]] if targets else []
