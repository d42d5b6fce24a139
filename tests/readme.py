#!/usr/bin/env python3
"""Runs the examples of README.md and docs/clients.md as they stand, each against a broker of its own on another port.

An example has to end by itself and print that the second add gave the same job; those of docs/clients.md also print the
result of that job.
"""
import os
import re
import subprocess
import sys

from kit.broker import ROOT, TARGET, Broker
from kit.checks import Checks, contains, same

checks = Checks("readme")
HERE = os.path.dirname(os.path.abspath(__file__))


def example(page, language, broker):
    with open(os.path.join(ROOT, page), encoding="utf-8") as file:
        blocks = re.findall(rf"^```{language}\n(.*?)^```", file.read(), re.MULTILINE | re.DOTALL)
    assert len(blocks) == 1, f"{len(blocks)} examples in {language} on {page}"
    assert "6789" in blocks[0] or "6790" in blocks[0], "the example names no port"
    return blocks[0].replace("6789", str(broker.port)).replace("http://localhost:6790", broker.url)


def runs(folder, name, language, command, page="docs/clients.md"):
    """Writes the example to a folder, runs it, and returns what it prints after the first line."""
    os.makedirs(folder, exist_ok=True)
    with Broker() as broker:
        path = os.path.join(folder, name)
        with open(path, "w", encoding="utf-8") as file:
            file.write(example(page, language, broker))
        done = subprocess.run([*command, path] if name != "main.rs" else command, cwd=ROOT, stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, timeout=1800, env={**os.environ, "CARGO_TARGET_DIR": TARGET})
        assert done.returncode == 0, f"ended with {done.returncode}: {done.stdout} {done.stderr}"
        lines = done.stdout.strip().splitlines()
        assert lines[0].lower() == "true", done.stdout
        return " ".join(lines[1:])


def runs_typescript(page, language="ts"):
    # Beside the installed packages, so that the import is found.
    sdk = os.path.join(HERE, "sdk", "npm", "node_modules")
    return runs(os.path.join(sdk, ".readme"), f"readme.{language}", language, [os.path.join(sdk, ".bin", "bun")], page)


@checks
def first_job():
    """the first job of README.md"""
    same(runs_typescript("README.md"), "")


@checks
def typescript():
    """the example in TypeScript"""
    contains(runs_typescript("docs/clients.md"), "42")


@checks
def rule():
    """the example of a rule, over both ports"""
    contains(runs_typescript("docs/clients.md", "js"), "Deduplicated by the `reports` rule", "holds the key")


@checks
def node():
    """the example for Node"""
    contains(runs(os.path.join(TARGET, "readme"), "readme.mjs", "mjs", ["node"]), "42")


@checks
def python():
    """the example in Python"""
    contains(runs(os.path.join(TARGET, "readme"), "readme.py", "python", [sys.executable]), "42")


@checks
def rust():
    """the example in Rust"""
    package = os.path.join(TARGET, "readme", "rust")
    os.makedirs(package, exist_ok=True)
    for name in ("Cargo.toml", "Cargo.lock"):
        # Under a name of its own, or its program would take the place of the other one in the target folder.
        with open(os.path.join(HERE, "sdk", "rust", name), encoding="utf-8") as file:
            text = file.read().replace("onceover-sdk-smoke", "onceover-readme")
        with open(os.path.join(package, name), "w", encoding="utf-8") as file:
            file.write(text)
    command = ["cargo", "run", "--quiet", "--locked", "--manifest-path", os.path.join(package, "Cargo.toml")]
    contains(runs(os.path.join(package, "src"), "main.rs", "rust", command), "42")


if __name__ == "__main__":
    sys.exit(checks.run())
