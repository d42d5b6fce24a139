"""`make test-changed` selects the tests that a change can affect, and everything if it cannot tell."""
import re
import subprocess

import pytest

from stages import STAGES
from suite import changes
from suite.affected import RULES
from suite.builds import ROOT


def selected(*paths):
    """Returns the name and the test paths of each selected stage."""
    targets = {target for path in paths for target in changes.targets_of(path)}
    return {stage.name: stage.tests for stage in changes.stages_of(targets)}


@pytest.fixture
def clone(tmp_path, monkeypatch):
    def git(*args):
        subprocess.run(["git", "-c", "user.name=Ada", "-c", "user.email=ada@example.com", "-c", "commit.gpgsign=false", *args],
                       cwd=tmp_path, check=True)

    (tmp_path / "docs").mkdir()
    for name in ("edited", "renamed", "committed"):
        (tmp_path / f"docs/{name}.md").write_text(name)
    git("init", "--quiet")
    git("add", ".")
    git("commit", "--quiet", "--message=First")
    monkeypatch.setattr(changes, "ROOT", tmp_path)
    return git


def test_every_kind_of_change_is_found(clone, tmp_path):
    assert changes.select_changed("HEAD") == []
    (tmp_path / "docs/committed.md").write_text("new")
    clone("commit", "--quiet", "--all", "--message=Second")
    (tmp_path / "docs/edited.md").write_text("new")
    (tmp_path / "docs/für-dich.md").touch()
    clone("mv", "docs/renamed.md", "docs/moved.md")
    uncommitted = ["docs/edited.md", "docs/für-dich.md", "docs/moved.md", "docs/renamed.md"]
    assert changes.changed_paths("HEAD") == uncommitted
    assert changes.changed_paths("HEAD~1") == ["docs/committed.md", *uncommitted]
    assert [stage.name for stage in changes.select_changed("HEAD")] == ["tidy", "docs"]
    (tmp_path / "unknown.txt").touch()
    assert changes.select_changed("HEAD") == STAGES


def test_commits_of_another_branch_are_not_changes(clone, tmp_path):
    clone("checkout", "--quiet", "-b", "other")
    (tmp_path / "docs/committed.md").write_text("new")
    clone("commit", "--quiet", "--all", "--message=Second")
    clone("checkout", "--quiet", "-")
    (tmp_path / "docs/edited.md").write_text("new")
    assert changes.changed_paths("other") == ["docs/edited.md"]


@pytest.mark.parametrize("commit", ["missing", "--all", "HEAD:docs"])
def test_a_wrong_commit_is_an_error(clone, commit):
    with pytest.raises(SystemExit, match=f"'{commit}' is not a commit"):
        changes.changed_paths(commit)


@pytest.mark.parametrize("path", [
    "Cargo.lock", "crates/engine/src/lib.rs", "crates/views/Cargo.toml", "ui/package.json", "tests/conftest.py", "tests/stages.py",
    "tests/kit/page.py", "tests/attach/servers.py", "tests/attach/program.js", "tests/unused.py",
])
def test_shared_and_unknown_paths_select_everything(path):
    assert changes.targets_of(path) is None


def test_a_test_file_selects_its_stages_and_the_files_that_import_it():
    assert selected("tests/http/test_rest.py").items() >= {"http": ["http/test_rest.py"], "linux": ["http/test_rest.py"]}.items()
    assert "attach/test_check_limits.py" in selected("tests/attach/test_stuck.py")["attach-checks"]
    assert set(selected("tests/budget/test_growth.py")) == {"growth", "linters", "tidy"}


def test_a_helper_selects_its_folder_and_its_other_users():
    assert {"conformance", "redis-cases"} <= set(selected("tests/conformance/cases_adds.py"))
    assert {"window", "ends", "install"} <= set(selected("tests/window/app.py"))
    assert "readme" in selected("tests/readme.py")


def test_a_rule_for_a_folder_wins_over_a_rule_for_a_file_name():
    assert "whatif" in selected("ui/src/whatif/PlayMenu.svelte")
    assert "actions" in selected("ui/src/components/RowMenu.svelte")
    assert "simulations" in selected("crates/engine/tests/model/new_tests.rs")


def test_every_rule_names_tests_that_exist():
    for _, targets in RULES:
        for target in targets.split():
            assert changes.stages_of({target}), target
            if target.endswith(".py"):
                assert (ROOT / "tests" / target).exists(), target
            if target.startswith("unit::"):
                subprocess.run(["git", "grep", "--quiet", f"fn {target.removeprefix('unit::')}()", "crates"], cwd=ROOT, check=True)


def test_every_pattern_matches_a_file():
    paths = changes.git("ls-files")
    for patterns, _ in RULES:
        for pattern in patterns.split():
            assert any(changes.fnmatchcase(path, pattern) for path in paths), pattern


def test_a_page_that_a_test_reads_has_its_own_rule():
    sources = ["tests/*.py", "crates/*_tests.rs", "crates/*/tests/*.rs", ":!tests/suite", ":!tests/tooling"]
    lines = subprocess.check_output(["git", "grep", "-h", r'\.md"', "--", *sources], cwd=ROOT, text=True)
    pages = set(re.findall(r'docs(?:/|", ")([\w-]+\.md)"', lines))
    assert "limits.md" in pages
    assert [page for page in pages if changes.targets_of(f"docs/{page}") == changes.targets_of("docs/other.md")] == []
