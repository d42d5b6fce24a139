"""Steps that the installation tests share."""
import subprocess

from readme import runs_first_bullmq_job, runs_typescript

from kit.broker import ROOT
from kit.ports import reserve_port
from window.app import App, at
from window.webdriver import Display


def call(*command, **options):
    done = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **options)
    assert done.returncode == 0, f"{command} exited with {done.returncode}: {done.stdout[-3000:]}"
    return done.stdout


def runs_readme_programs(program, folder, monkeypatch):
    """Asserts that this `onceoverd` deduplicates the second add of the manual's first BullMQ and bunqueue programs."""
    monkeypatch.setenv("ONCEOVERD", str(program))
    runs_first_bullmq_job(folder / "bullmq")
    (folder / "bunqueue").mkdir()
    runs_typescript(folder / "bunqueue", "docs/clients.md")


def shown_in_window(program, folder, monkeypatch):
    """Asserts that this desktop app shows the first add."""
    monkeypatch.setenv("ONCEOVER", str(program))
    with Display() as display, App(display, str(folder / "data"), reserve_port()) as app:
        app.connect()
        app.add("emails", "first")
        app.show("adds")
        app.window.find(at("adds.row", key="first"))
