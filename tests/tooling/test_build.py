"""`make run`, `make test` and plain Cargo share one build."""
import re
import subprocess
import tomllib
from pathlib import Path

from stages import CRATES_WITHOUT_UNIT_TESTS

ROOT = Path(__file__).resolve().parents[2]


def features(edges, *packages):
    """Returns a pair of package and enabled features for each build of a package."""
    command = ["cargo", "tree", "--locked", *packages, "--edges", edges, "--prefix", "none", "--format", "{p}|{f}"]
    lines = subprocess.check_output(command, cwd=ROOT, text=True).splitlines()
    return {tuple(line.removesuffix(" (*)").split("|")) for line in lines if line}


def test_tests_enable_no_more_features_than_the_executables():
    missing = features("normal,build") - features("normal,build,dev")
    assert missing == set(), "a dev-dependency adds features to these packages; add them to crates/test-features/Cargo.toml"


def test_leaving_out_crates_without_tests_changes_no_features():
    excluded = [f"--exclude=onceover-{name}" for name in CRATES_WITHOUT_UNIT_TESTS]
    assert features("normal,build,dev", "--workspace", *excluded) <= features("normal,build,dev")


def test_only_the_programs_depend_on_the_ui_and_the_commit():
    for package in ("onceover-ui-files", "onceover-version"):
        dependents = {name.split()[0] for name, _ in features("normal,build,dev", f"--invert={package}")}
        assert dependents == {package, "onceover", "onceover-headless"}


def test_there_is_one_development_profile():
    assert "test" not in tomllib.loads((ROOT / "Cargo.toml").read_text())["profile"]
    for path in ("Makefile", ".ci/run"):
        assert "CARGO_PROFILE_" not in (ROOT / path).read_text(), path


def test_the_documented_install_has_the_flags_of_a_clone():
    documented = dict(re.findall(r'^export (\w+FLAGS)="(.*)"$', (ROOT / "docs/install.md").read_text(), re.MULTILINE))
    assert documented == tomllib.loads((ROOT / ".cargo/config.toml").read_text())["env"]


def test_crates_that_use_debug_assertions_have_them():
    manifest = tomllib.loads((ROOT / "Cargo.toml").read_text())
    enabled = {name for name, settings in manifest["profile"]["dev"]["package"].items() if settings.get("debug-assertions")}
    pattern = r"debug_assert|allow\(unsafe_code|expect\(unsafe_code"
    paths = subprocess.check_output(["git", "grep", "--untracked", "-lE", pattern, "--", "crates/*/src/*.rs", "src-tauri"], cwd=ROOT, text=True)
    needed = {f"onceover-{path.split('/')[1]}" if path.startswith("crates/") else "onceover" for path in paths.splitlines()}
    assert enabled == needed, "set debug-assertions for these crates in the dev profile of Cargo.toml"
