"""`scripts/setup` and the packages require the same Node versions, and the UI's build tools support them."""
import json
from pathlib import Path

import pytest
from semantic_version import NpmSpec, Version

ROOT = Path(__file__).resolve().parents[2]
IS_SUPPORTED = {"20.19.0": False, "24.15.0": False, "25.9.0": False, "26.0.0": True, "27.1.0": True, "30.1.0": True}


def build_tools_support(version):
    """Ignores the WebAssembly fallback of the bundler, which npm does not install on supported platforms."""
    packages = json.loads((ROOT / "ui/package-lock.json").read_text())["packages"]
    needed = [package for name, package in packages.items() if name and not package.get("dev") and "wasm" not in name]
    ranges = {package.get("engines", {}).get("node", "*").replace(">= ", ">=") for package in needed}
    return all(Version(version) in NpmSpec(allowed) for allowed in ranges)


@pytest.mark.parametrize(("version", "is_supported"), IS_SUPPORTED.items())
def test_setup_and_the_manifests_agree_with_the_build_tools(version, is_supported, machine):
    machine.add("node", f"echo v{version}")
    done = machine.run("setup", "npm")

    assert (done.returncode == 0) == is_supported, done.stderr
    assert (f"Node v{version} is too old. Install Node 26 or newer" in done.stderr) != is_supported
    for folder in ("ui", "packaging/npm", "examples"):
        required = json.loads((ROOT / folder / "package.json").read_text())["engines"]["node"]
        assert (Version(version) in NpmSpec(required)) == is_supported, folder
    assert build_tools_support(version) or not is_supported
