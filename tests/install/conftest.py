import fcntl
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

import pytest

from install.project import ATTACH_MODULES, FRAMEWORK_MODULES, GUIDE, INSTALL, SDK_MODULES, TARBALLS, Project, command
from kit.broker import ROOT, program


@pytest.fixture(scope="session")
def installed(tmp_path_factory):
    """The folder of a project in which the tarball was installed. The workers of a run share it."""
    own = tmp_path_factory.getbasetemp()
    shared = own.parent if "PYTEST_XDIST_WORKER" in os.environ else own
    link = shared / "installed"
    with open(shared / "installed.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not link.exists():
            project = Project(Path(tempfile.mkdtemp(prefix="npm-", dir=shared)))
            subprocess.run([Path(ROOT, "scripts/package-npm"), "debug", project.clone / TARBALLS], env={**os.environ, "ONCEOVERD": program()},
                           stdout=subprocess.DEVNULL, check=True)
            project.call(command(GUIDE, INSTALL))
            link.symlink_to(project.folder)
    return link.resolve()


@pytest.fixture
def project(installed, tmp_path):
    """A project with hard links to the installed files."""
    project = Project(tmp_path)
    shutil.copytree(installed, project.folder, symlinks=True, copy_function=os.link, dirs_exist_ok=True)
    # Node and Bun look for packages in every parent folder.
    shared = project.folder.parent / "node_modules"
    shared.mkdir()
    (shared / "bunqueue").symlink_to(SDK_MODULES / "bunqueue")
    for name in ("bullmq5", "bull4"):
        (shared / name).symlink_to(ATTACH_MODULES / name)
    # Only `make test-all` installs the frameworks. They must share their own copies of BullMQ and ioredis with the project.
    packages = {"bullmq": ATTACH_MODULES / "bullmq6", "ioredis": ATTACH_MODULES / "ioredis"}
    for name, package in (packages | {package.name: package for package in FRAMEWORK_MODULES.glob("*")}).items():
        (shared / name).symlink_to(package)
    return project
