"""The source of the official Rust client, as the registry has it: its tests and examples are not part of the library.

`tests/sdk/rust` names the version, cargo fetches and verifies it, and a copy in the target folder is what gets built:
there is one copy for each version of that project's lock file. What the client depends on comes in the versions of
`tests/sdk/rust`, and is built once for both.
"""
import hashlib
import json
import os
import shutil
import subprocess
import tempfile

from .broker import ROOT, TARGET

CLIENT = "bunqueue-client"
# The target folder of everything that uses the client. In the workspace's folder, Cargo would wait for the lock of other stages.
BUILD_FOLDER = os.path.join(TARGET, "sdk")
PROJECT = os.path.join(ROOT, "tests", "sdk", "rust")
# The profile of that project, or cargo would build everything a second time.
DEPENDENCY_PROFILE = ["debug=false", "debug-assertions=false", "overflow-checks=false", "codegen-units=1"]
# `cargo test` reuses the output of `cargo build` only if both profiles agree, whatever the environment sets for one of them.
PROFILE = [
    "--config=profile.dev.debug=false", "--config=profile.test.debug=false",
    *(f'--config=profile.dev.package."*".{setting}' for setting in DEPENDENCY_PROFILE),
]


def client_source():
    """Returns a folder with the client's source. Several processes can call this at once, and use the folder."""
    lock_file = os.path.join(PROJECT, "Cargo.lock")
    with open(lock_file, "rb") as file:
        folder = os.path.join(BUILD_FOLDER, f"{CLIENT}-{hashlib.sha256(file.read()).hexdigest()[:12]}")
    if os.path.isdir(folder):
        return folder
    manifest = os.path.join(PROJECT, "Cargo.toml")
    command = ["cargo", "metadata", "--format-version", "1", "--locked", "--manifest-path", manifest]
    packages = json.loads(subprocess.run(command, capture_output=True, text=True, check=True).stdout)["packages"]
    (package,) = [package for package in packages if package["name"] == CLIENT]
    os.makedirs(BUILD_FOLDER, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=BUILD_FOLDER) as temporary:
        copy = shutil.copytree(os.path.dirname(package["manifest_path"]), os.path.join(temporary, CLIENT))
        shutil.copy2(lock_file, copy)
        try:
            os.rename(copy, folder)
        except OSError:
            # Another process may have been first.
            if not os.path.isdir(folder):
                raise
    return folder


def cargo(folder, subcommand, *args, env=None, **options):
    """Runs cargo in the copy, in the target folder and the profile of the client's other builds."""
    command = ["cargo", *PROFILE, subcommand, "--quiet", *args]
    return subprocess.run(command, cwd=folder, stdin=subprocess.DEVNULL, env={**(env or os.environ), "CARGO_TARGET_DIR": BUILD_FOLDER}, **options)
