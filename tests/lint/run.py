#!/usr/bin/env python3
"""Runs ruff and ESLint on every Python, TypeScript, JavaScript and Svelte file that is not listed in exempt.txt."""
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
GENERATED = "ui/src/bindings/"
LINTERS = {
    (".py",): [sys.executable, "-m", "ruff", "check", "--quiet", "--no-cache", "--config", HERE / "ruff.toml"],
    (".ts", ".mts", ".cts", ".js", ".mjs", ".cjs", ".svelte"): [
        HERE / "node_modules/.bin/eslint", "--max-warnings=0", "--config", HERE / "eslint.config.js",
    ],
}


def main():
    exempt = set((HERE / "exempt.txt").read_text().splitlines())
    listed = subprocess.check_output(["git", "ls-files", "--cached", "--others", "--exclude-standard"], cwd=ROOT, text=True).splitlines()
    files = [path for path in listed if path not in exempt and not path.startswith(GENERATED) and (ROOT / path).is_file()]
    failed = 0
    for suffixes, command in LINTERS.items():
        paths = [path for path in files if path.endswith(suffixes)]
        # This script and ESLint's configuration always match. Without paths, a linter would check everything.
        assert paths, suffixes
        failed += subprocess.call([*command, *paths], cwd=ROOT) != 0
        print(f"{len(paths)} files checked: {' '.join(suffixes)}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
