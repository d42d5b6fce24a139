"""`scripts/setup` accepts exactly the Node versions that can build the UI."""
import json
from pathlib import Path

import pytest
from semantic_version import NpmSpec, Version

ROOT = Path(__file__).resolve().parents[2]
VERSIONS = ["18.20.8", "20.2.0", "20.18.3", "20.19.0", "20.20.2", "21.7.3", "22.2.0", "22.11.0", "22.12.0", "22.21.1", "23.11.1", "24.0.0", "30.1.0"]


def build_tools_support(version):
    """Ignores the WebAssembly fallback of the bundler, which npm does not install on supported platforms."""
    packages = json.loads((ROOT / "ui/package-lock.json").read_text())["packages"]
    needed = [package for name, package in packages.items() if name and not package.get("dev") and "wasm" not in name]
    ranges = {package.get("engines", {}).get("node", "*").replace(">= ", ">=") for package in needed}
    return all(Version(version) in NpmSpec(allowed) for allowed in ranges)


@pytest.mark.parametrize("version", VERSIONS)
def test_setup_and_the_manifest_agree_with_the_build_tools(version, machine):
    machine.add("node", f"echo v{version}")
    done = machine.run("setup", "npm")

    is_supported = build_tools_support(version)
    assert (done.returncode == 0) == is_supported, done.stderr
    assert (f"Node v{version} cannot build the UI" in done.stderr) != is_supported
    assert (Version(version) in NpmSpec(json.loads((ROOT / "ui/package.json").read_text())["engines"]["node"])) == is_supported
