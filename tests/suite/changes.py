"""Selects the stages and test files that the changes since a commit can affect. `affected.py` has the rules."""
import functools
import re
import subprocess
import sys
from dataclasses import replace
from fnmatch import fnmatchcase
from pathlib import PurePosixPath

from stages import STAGES, Stage, select, stage_of
from suite.affected import ALWAYS, LINTS, RULES
from suite.builds import ROOT

IMPORT = re.compile(r"^\s*(?:from ([\w.]+) import (\([^)]*\)|.*)|import ([\w.]+))", re.MULTILINE)


def git(*args: str) -> list[str]:
    """Returns the paths that a Git command lists."""
    return subprocess.check_output(["git", args[0], "-z", *args[1:]], cwd=ROOT, text=True).split("\0")[:-1]


def changed_paths(commit: str) -> list[str]:
    """Includes uncommitted changes, new files, and both names of a renamed file, but not the commits that only another branch has."""
    found = subprocess.run(["git", "rev-parse", "--quiet", "--verify", "--end-of-options", f"{commit}^{{commit}}"], cwd=ROOT,
                           stdout=subprocess.PIPE, text=True, check=False)
    if found.returncode != 0:
        sys.exit(f"SINCE: '{commit}' is not a commit. Use a branch, a tag or a hash, as in SINCE=main.")
    changed = git("diff", "--name-only", "--no-renames", "--merge-base", found.stdout.strip(), "--")
    return sorted({*changed, *git("ls-files", "--others", "--exclude-standard")})


@functools.cache
def importers() -> dict[str, set[str]]:
    """Maps the path of each Python module in `tests` to those that import it. Paths are relative to that folder."""
    found: dict[str, set[str]] = {}
    for path in git("ls-files", "--cached", "--others", "--exclude-standard", "tests/*.py"):
        if not (ROOT / path).exists():
            continue
        file = PurePosixPath(path).relative_to("tests")
        for package, names, module in IMPORT.findall((ROOT / path).read_text(encoding="utf-8")):
            for name in [module] if module else [package, *(f"{package}.{name}" for name in re.findall(r"\w+", names))]:
                # An import is relative to `tests`, or to the file's own folder.
                imported = name.strip(".").replace(".", "/") + ".py"
                for candidate in (imported, str(file.parent / imported)):
                    found.setdefault(candidate, set()).add(str(file))
    return found


def is_test_file(path: str) -> bool:
    return PurePosixPath(path).match("test_*.py")


def users_of(module: str) -> list[str] | None:
    """Returns the test files that use a Python module, or None if any test might. A helper can serve its whole folder without an import."""
    users = [module]
    for user in users:
        users += sorted(importers().get(user, set()).difference(users))
    files = []
    for user in users:
        folder = PurePosixPath(user).parent
        if user == "conftest.py" or module.startswith("kit/"):
            return None
        if is_test_file(user):
            files.append(user)
        elif (user == module and folder.name) or user.endswith("/conftest.py"):
            files += [str(file.relative_to(ROOT / "tests")) for file in (ROOT / "tests" / folder).glob("**/test_*.py")]
    if not files:
        return None
    return [file for file in files if (ROOT / "tests" / file).exists() and "node_modules" not in file]


def targets_of(path: str) -> list[str] | None:
    """Returns what a change to this path selects, in the notation of `affected.py`, or None for everything."""
    targets = None
    for patterns, selected in RULES:
        if any(fnmatchcase(path, pattern) for pattern in patterns.split()):
            targets = selected.split()
            break
    if targets is None and fnmatchcase(path, "tests/*.py"):
        targets = users_of(path.removeprefix("tests/"))
    if targets is None:
        return None
    return [*targets, *LINTS.get(PurePosixPath(path).suffix, "").split(), *ALWAYS.split()]


def stages_of(targets: set[str]) -> list[Stage]:
    """Returns the named stages, and the parts of other stages that hold the named tests."""
    files = sorted(target for target in targets if target.endswith(".py"))
    rust_tests = sorted(target.removeprefix("unit::") for target in targets if target.startswith("unit::"))
    whole = select([target for target in targets if not target.endswith(".py") and "::" not in target])
    stages = []
    for stage in STAGES:
        own_files = [file for file in files if stage_of(file) == stage.name or any(test.startswith(f"{file}::") for test in stage.tests)]
        if stage in whole:
            stages.append(stage)
        elif own_files:
            stages.append(replace(stage, tests=own_files))
        elif stage.name == "unit" and rust_tests:
            stages.append(replace(stage, commands=[[*command, *rust_tests] for command in stage.commands]))
    return stages


def select_changed(commit: str) -> list[Stage]:
    """Also prints the selection."""
    paths = changed_paths(commit)
    if not paths:
        print(f"Nothing has changed since {commit}, so no tests are selected. Name an earlier commit with SINCE, as in SINCE=HEAD~1.")
        return []
    targets = set()
    for path in paths:
        selected = targets_of(path)
        if selected is None:
            print(f"Selected all stages, because {path} has changed since {commit} and might affect any test.", flush=True)
            return STAGES
        targets.update(selected)
    print(f"Selected for the changes since {commit}: {' '.join(sorted(targets))}", flush=True)
    return stages_of(targets)
