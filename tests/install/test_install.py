"""Each way to install Onceover ends with a first add that the page shows.

`cargo install` compiles all our crates again, so it is tested separately, in `from_repository.py`.
"""
import glob
import gzip
import os
import shutil

import pytest
from playwright.sync_api import expect

from install.steps import call, runs_readme_programs, shown_in_window
from kit.assertions import contains
from kit.broker import TARGET, VERSION, Broker
from kit.page import Page


def shown_in_browser(program, browser, monkeypatch):
    """The page of this `onceoverd` shows the first add."""
    monkeypatch.setenv("ONCEOVERD", program)
    with Broker() as broker:
        page = Page(browser, broker)
        page.add("emails", "first")
        page.show("adds")
        expect(page.at("adds.row", key="first")).to_be_visible()
        page.context.close()


@pytest.mark.usefixtures("npm_registry")
def test_from_sources(tmp_path):
    """the build script builds the web UI from the committed sources alone, as it must for cargo install, and leaves them unchanged"""
    sources, out = os.path.join(tmp_path, "sources"), os.path.join(tmp_path, "out")
    os.makedirs(out)
    call("git", "checkout-index", f"--prefix={sources}/", "--", *call("git", "ls-files", "ui", "crates/ui-files/Cargo.toml").splitlines())
    before = sorted(os.listdir(os.path.join(sources, "ui")))
    script = max(glob.glob(os.path.join(TARGET, "debug", "build", "onceover-ui-files", "*", "out", "build_script_build")), key=os.path.getmtime)
    call(script, env={**os.environ, "CARGO_MANIFEST_DIR": os.path.join(sources, "crates", "ui-files"), "OUT_DIR": out})
    with open(os.path.join(out, "page_files.rs"), encoding="utf-8") as table:
        contains(table.read(), '"/index.html"', '"/assets/index-')
    assert sorted(os.listdir(os.path.join(sources, "ui"))) == before


def test_from_package(browser, tmp_path, monkeypatch):
    """the Debian package holds both programs and what belongs to them"""
    # The bundler opens the app for writing, which fails while another test runs the same file.
    copies = tmp_path / "target" / "debug"
    copies.mkdir(parents=True)
    for name in ("onceover", "onceoverd"):
        shutil.copy(os.path.join(TARGET, "debug", name), copies)
    call("scripts/package", "debug", env={**os.environ, "CARGO_TARGET_DIR": str(copies.parent)})
    package = os.path.join(copies, "bundle", "deb", f"Onceover_{VERSION}_amd64.deb")
    call("dpkg-deb", "--extract", package, tmp_path)
    programs = os.path.join(tmp_path, "usr", "bin")
    shown_in_browser(os.path.join(programs, "onceoverd"), browser, monkeypatch)
    runs_readme_programs(os.path.join(programs, "onceoverd"), tmp_path, monkeypatch)
    shown_in_window(os.path.join(programs, "onceover"), tmp_path, monkeypatch)
    for name in ("onceover", "onceoverd"):
        with gzip.open(os.path.join(tmp_path, "usr", "share", "man", "man1", f"{name}.1.gz"), "rt") as manual:
            contains(manual.read(), f".SH NAME\n{name} ", r"\fB\-\-data\fR \fI<FOLDER>\fR")
        complete = f"source usr/share/bash-completion/completions/{name}; COMP_WORDS=({name} re); COMP_CWORD=1; _{name} {name} re {name} 2>&-; echo ${{COMPREPLY[@]}}"
        contains(call("bash", "-c", f"cd {tmp_path}; {complete}"), "restore reset")
