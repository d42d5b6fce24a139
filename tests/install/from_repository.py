"""Installs the last commit with `cargo install --git`, and runs both programs.

This compiles all our crates again, so pytest collects the file only when it is named, as `make check-install` does. The build reuses
the compiled dependencies in the target folder, but nothing that was built from our source.
"""
import os
import shutil

import pytest

from install.steps import call, runs_readme_programs, shown_in_window
from kit.assertions import contains
from kit.broker import ROOT, TARGET

# Shortens the build.
PLAIN = ["--config", "profile.dev.debug=false", "--config", "profile.dev.incremental=false"]


def libraries():
    """Returns a target folder with links to the compiled dependencies. In the shared folder, Cargo would not rebuild our crates."""
    folder = os.path.join(TARGET, "install")
    shutil.rmtree(folder, ignore_errors=True)
    ours = shutil.ignore_patterns("onceover*")
    shutil.copytree(os.path.join(TARGET, "debug", "build"), os.path.join(folder, "debug", "build"), copy_function=os.link, ignore=ours)
    return folder


@pytest.mark.timeout(3600)
@pytest.mark.usefixtures("npm_registry")
def test_from_repository(tmp_path, monkeypatch):
    """cargo install builds both programs and their UI from a Git URL alone"""
    env = {**os.environ, "CARGO_TARGET_DIR": libraries()}
    for package in ("onceover", "onceover-headless"):
        call("cargo", *PLAIN, "install", "--quiet", "--debug", "--locked", "--git", f"file://{ROOT}", "--root", tmp_path, package, env=env)
    runs_readme_programs(tmp_path / "bin" / "onceoverd", tmp_path, monkeypatch)
    program = os.path.join(tmp_path, "bin", "onceover")
    commit = call("git", "rev-parse", "--short=7", "HEAD").strip()
    contains(call(program, "--version"), f"commit {commit}")
    shown_in_window(program, tmp_path, monkeypatch)
