"""Installs the Python wheel in a virtual environment outside the checkout, and runs the guide, the example and the plugin's tests there."""
import os
import shutil
import subprocess
import sys
import sysconfig
import venv
from pathlib import Path

import pytest

from install.project import EXAMPLES, GUIDE, Project, blocks, command, write_script
from kit.assertions import contains
from kit.broker import ROOT, program

HERE, WHEELS = Path(__file__).parent, "target/release/bundle/python"


@pytest.fixture(scope="module")
def python_project(tmp_path_factory):
    home = tmp_path_factory.mktemp("wheel")
    project, environment = Project(home), home / "venv"
    subprocess.run([sys.executable, Path(ROOT, "packaging/python/build_wheel.py"), "debug", project.clone / WHEELS],
                   env={**os.environ, "ONCEOVERD": program()}, stdout=subprocess.DEVNULL, check=True)
    venv.create(environment, symlinks=True)
    # pip, pytest and the clients come from the tests' own environment, so nothing is downloaded.
    [packages] = environment.glob("lib/*/site-packages")
    (packages / "tests.pth").write_text(sysconfig.get_path("purelib"))
    for tool in ("pip", "pytest"):
        write_script(home / "bin" / tool, f'exec "{environment}/bin/python" -m {tool} "$@"')
    del project.env["PYTEST_DISABLE_PLUGIN_AUTOLOAD"]
    project.call("PIP_NO_INDEX=1 " + command(GUIDE, "pip install"))
    yield project
    shutil.rmtree(home)


def test_plugin(python_project, tmp_path):
    shutil.copy(HERE / "wheel_api.py", tmp_path / "test_api.py")
    contains(python_project.call("pytest", cwd=tmp_path), " 5 passed")


def test_guide(python_project, tmp_path):
    [source] = blocks(GUIDE, "python")
    (tmp_path / "test_reminder.py").write_text(source)
    contains(python_project.call(command(GUIDE, "pytest"), cwd=tmp_path), " 1 passed")


@pytest.mark.parametrize("fixture", ["plugin", "copied"])
def test_example(python_project, tmp_path, fixture):
    """the example passes with the plugin, and also with the fixture that users of 0.3.0 copied"""
    shutil.copytree(EXAMPLES / "double-charge", tmp_path / "double-charge")
    contains(command(EXAMPLES / "README.md", ".venv/bin/pip"), f"../{WHEELS}/*.whl")
    line = command(EXAMPLES / "README.md", ".venv/bin/pytest").removeprefix(".venv/bin/")
    if fixture == "copied":
        shutil.copy(HERE / "copied_fixture.py", tmp_path / "double-charge/conftest.py")
        line = f"ONCEOVERD=~/venv/bin/onceoverd {line}"
    contains(python_project.call(line, cwd=tmp_path), " 4 passed")
