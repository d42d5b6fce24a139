"""Each way to install Onceover ends with a first add that the page shows.

`cargo install` compiles all our crates again, so it runs only with `test_install.py from_repository` (`make check-install`). It makes a
clone of its own, of the last commit. It is given the compiled libraries of the other tests, but nothing that was made of our own source,
and its programs need not be quick.
"""
import glob
import gzip
import os
import shutil
import subprocess
import sys
import tempfile

from playwright.sync_api import expect, sync_playwright

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
from kit.broker import ROOT, TARGET, VERSION, Broker
from kit.ports import reserve_port
from kit.assertions import contains
from kit.scenes import CHROMIUM, FLAGS
from browser.test_browser import Page
from test_window import App, at
from window.webdriver import Display

# Compiles sooner.
PLAIN = ["--config", "profile.dev.debug=false", "--config", "profile.dev.incremental=false"]


def call(*command, **options):
    done = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **options)
    assert done.returncode == 0, f"{command} ended with {done.returncode}: {done.stdout[-3000:]}"
    return done.stdout


def libraries():
    """A target folder with links to what was compiled of others' source. In a shared one, cargo takes our own for unchanged."""
    folder = os.path.join(TARGET, "install")
    shutil.rmtree(folder, ignore_errors=True)
    ours = shutil.ignore_patterns("onceover*", "libonceover*")
    for part in (".fingerprint", "build", "deps"):
        shutil.copytree(os.path.join(TARGET, "debug", part), os.path.join(folder, "debug", part), copy_function=os.link, ignore=ours)
    return folder


def shown_in_window(program, display, folder):
    """The window of this program shows the first add."""
    os.environ["ONCEOVER"] = program
    with App(display, os.path.join(folder, "data"), reserve_port()) as app:
        app.connect()
        app.add("emails", "first")
        app.show("adds")
        app.window.find(at("adds.row", key="first"))


def shown_in_browser(program):
    """The same of `onceoverd` and its page."""
    os.environ["ONCEOVERD"] = program
    with sync_playwright() as playwright, Broker(ui_port=reserve_port()) as broker:
        browser = playwright.chromium.launch(executable_path=CHROMIUM, args=FLAGS)
        page = Page(browser, broker)
        page.add("emails", "first")
        page.show("adds")
        expect(page.at("adds.row", key="first")).to_be_visible()
        browser.close()


def test_from_sources(_display, folder):
    """the build script builds the web UI from the committed sources alone, as it must for cargo install, and leaves them unchanged"""
    sources, out = os.path.join(folder, "sources"), os.path.join(folder, "out")
    os.makedirs(out)
    call("git", "checkout-index", f"--prefix={sources}/", "--", *call("git", "ls-files", "ui", "crates/http/Cargo.toml").splitlines())
    before = sorted(os.listdir(os.path.join(sources, "ui")))
    script = max(glob.glob(os.path.join(TARGET, "debug", "build", "onceover-http-*", "build-script-build")), key=os.path.getmtime)
    call(script, env={**os.environ, "CARGO_MANIFEST_DIR": os.path.join(sources, "crates", "http"), "OUT_DIR": out})
    with open(os.path.join(out, "page_files.rs"), encoding="utf-8") as table:
        contains(table.read(), '"/index.html"', '"/assets/index-')
    assert sorted(os.listdir(os.path.join(sources, "ui"))) == before


def from_repository(display, folder):
    """cargo install makes the app from a git address alone, page included"""
    call("cargo", *PLAIN, "install", "--quiet", "--debug", "--locked", "--git", f"file://{ROOT}", "--root", folder, "onceover",
         env={**os.environ, "CARGO_TARGET_DIR": libraries()})
    program = os.path.join(folder, "bin", "onceover")
    commit = call("git", "rev-parse", "--short=7", "HEAD").strip()
    contains(call(program, "--version"), f"commit {commit}")
    shown_in_window(program, display, folder)


def test_from_package(display, folder):
    """the Debian package holds both programs and what belongs to them"""
    call("scripts/package", "debug")
    package = os.path.join(TARGET, "debug", "bundle", "deb", f"Onceover_{VERSION}_amd64.deb")
    call("dpkg-deb", "--extract", package, folder)
    programs = os.path.join(folder, "usr", "bin")
    shown_in_browser(os.path.join(programs, "onceoverd"))
    shown_in_window(os.path.join(programs, "onceover"), display, folder)
    for name in ("onceover", "onceoverd"):
        with gzip.open(os.path.join(folder, "usr", "share", "man", "man1", f"{name}.1.gz"), "rt") as manual:
            contains(manual.read(), f".SH NAME\n{name} ", r"\fB\-\-data\fR \fI<FOLDER>\fR")
        complete = f"source usr/share/bash-completion/completions/{name}; COMP_WORDS=({name} re); COMP_CWORD=1; _{name} {name} re {name} 2>&-; echo ${{COMPREPLY[@]}}"
        contains(call("bash", "-c", f"cd {folder}; {complete}"), "restore reset")


def main():
    if sys.argv[1:] == [from_repository.__name__]:
        checks(from_repository)
    with Display() as display, tempfile.TemporaryDirectory(prefix="onceover-install-") as folder:
        return checks.run(display, folder)


if __name__ == "__main__":
    sys.exit(main())
