#!/usr/bin/env python3
"""Checks the types of the npm package and the examples: TypeScript with tsc, and Python with ty."""
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PACKAGE, PYTHON_EXAMPLE = ROOT / "packaging/npm", ROOT / "examples/double-charge"
TSC = [PACKAGE / "node_modules/.bin/tsc", "--noEmit", "--project"]
TY = [sys.executable, "-m", "ty", "check", "--error-on-warning", "--python", sys.prefix, "--project"]
CHECKERS = {
    "the npm package": [*TSC, PACKAGE],
    "the TypeScript examples": [*TSC, PACKAGE / "tsconfig.examples.json"],
    "the Python example": [*TY, PYTHON_EXAMPLE],
}


def main():
    failed = [name for name, command in CHECKERS.items() if subprocess.call(command) != 0]
    for name in failed:
        print(f"FAIL types: {name}")
    print(f"{len(CHECKERS) - len(failed)} passed, {len(failed)} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
