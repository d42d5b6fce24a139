#!/usr/bin/env python3
"""Checks the documentation of every crate in a build, including private items, and fails on any warning: `rustdoc.py cargo build ARGS...`.

This is `cargo doc --no-deps --document-private-items` with warnings denied. `cargo doc` cannot use compiled libraries and would first
type-check every third-party crate, which takes minutes. This script passes rustdoc the libraries that the build command reports.
It also runs the documentation examples, without starting rustdoc for the crates that have none.
"""
import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

LIBRARY_KINDS = {"lib", "rlib", "proc-macro"}
# A code fence in a comment, or documentation from an attribute. A fence in a string literal is not an example.
EXAMPLE = re.compile(r"^\s*(//|/?\*).*```|#!?\[doc\s*=", re.MULTILINE)


def is_library(artifact):
    return bool(LIBRARY_KINDS.intersection(artifact["target"]["kind"]))


def crate_name(artifact):
    return artifact["target"]["name"].replace("-", "_")


def has_examples(artifact):
    sources = Path(artifact["target"]["src_path"]).parent.rglob("*.rs")
    return is_library(artifact) and any(EXAMPLE.search(source.read_text(encoding="utf-8")) for source in sources)


class Build:
    """The output of a build command. Dictionaries are keyed by package ID."""

    def __init__(self, command):
        output = subprocess.check_output([*command, "--message-format", "json-render-diagnostics"])
        messages = [json.loads(line) for line in output.splitlines()]
        metadata = json.loads(subprocess.check_output(["cargo", "metadata", "--format-version", "1", "--filter-platform", "host-tuple"]))
        self.members = {package["id"]: package for package in metadata["packages"] if package["id"] in metadata["workspace_members"]}
        self.dependencies = {node["id"]: node["deps"] for node in metadata["resolve"]["nodes"]}
        self.scripts = {message["package_id"]: message for message in messages if message["reason"] == "build-script-executed"}
        self.artifacts = [message for message in messages if message["reason"] == "compiler-artifact" and not message["profile"]["test"]]
        self.libraries = {}
        for artifact in filter(is_library, self.artifacts):
            self.libraries.setdefault(artifact["package_id"], []).append(Path(artifact["filenames"][0]))
        self.search_path = Path(metadata["target_directory"], "debug", "deps")

    def externs(self, artifact):
        """Yields `name=path` for each library that a target can use. Optional dependencies that were not built are omitted."""
        package = artifact["package_id"]
        used = [(dep["name"], dep["pkg"]) for dep in self.dependencies[package] if any(kind["kind"] is None for kind in dep["dep_kinds"])]
        if not is_library(artifact):
            used += [(crate_name(own), package) for own in self.artifacts if own["package_id"] == package and is_library(own)]
        for name, dependency in used:
            paths = self.libraries.get(dependency, [])
            if len(paths) > 1:
                paths = [path for path in paths if self.is_used_by_members(path)]
                if len(paths) != 1:
                    sys.exit(f"{name} was compiled several times, and it is unclear which build {crate_name(artifact)} uses: {paths}")
            yield from (f"{name}={path}" for path in paths)

    def is_used_by_members(self, library):
        """Tells a library's build for our crates from its build for build scripts. A crate's metadata has its dependencies' file suffixes."""
        suffix = library.stem.rpartition("-")[2].encode()
        members = (paths[0] for package, paths in self.libraries.items() if package in self.members)
        return any(suffix in path.read_bytes() for path in members)

    def environment(self, artifact):
        """Returns the variables that Cargo sets for `env!` and procedural macros."""
        package, script = self.members[artifact["package_id"]], self.scripts.get(artifact["package_id"])
        fields = ("name", "version", "description", "license", "repository", "homepage")
        return {
            **os.environ,
            **{f"CARGO_PKG_{field.upper()}": package[field] or "" for field in fields},
            "CARGO_PKG_AUTHORS": ":".join(package["authors"]),
            "CARGO_CRATE_NAME": crate_name(artifact),
            "CARGO_MANIFEST_DIR": os.path.dirname(package["manifest_path"]),
            **({"OUT_DIR": script["out_dir"], **dict(script["env"])} if script else {}),
        }

    def document(self, artifact):
        """Runs rustdoc on one target and returns whether it passed."""
        target = artifact["target"]
        if is_library(artifact) and not target["doctest"]:
            print(f"{artifact['manifest_path']}: remove `doctest = false`, which keeps documentation examples from running")
            return False
        cfgs = [f'feature="{name}"' for name in artifact["features"]] + self.scripts.get(artifact["package_id"], {}).get("cfgs", [])
        with tempfile.TemporaryDirectory(prefix="onceover-rustdoc-") as output:
            command = [
                "rustdoc", target["src_path"], "--crate-name", crate_name(artifact), "--crate-type", target["crate_types"][0],
                "--edition", target["edition"], "-L", f"dependency={self.search_path}",
                *(f"--cfg={cfg}" for cfg in cfgs), *(f"--extern={extern}" for extern in self.externs(artifact)),
            ]
            own_library = f"--extern={crate_name(artifact)}={artifact['filenames'][0]}"
            if has_examples(artifact) and subprocess.call([*command, "--test", own_library], env=self.environment(artifact)) != 0:
                return False
            # `--check` runs the same lints without writing HTML. It is unstable, but rust-toolchain.toml pins the version.
            command += ["--document-private-items", "--deny", "warnings", "--out-dir", output, "-Zunstable-options", "--check"]
            if not is_library(artifact):
                # Cargo allows these too: an executable has no public documentation.
                command += ["--allow", "rustdoc::private_intra_doc_links"]
            return subprocess.call(command, env={**self.environment(artifact), "RUSTC_BOOTSTRAP": crate_name(artifact)}) == 0


def main():
    build = Build(sys.argv[1:])
    targets = [artifact for artifact in build.artifacts if artifact["package_id"] in build.members and artifact["target"]["doc"]]
    failed = 0
    for artifact in targets:
        passed = build.document(artifact)
        failed += not passed
        print(f"{'ok  ' if passed else 'FAIL'} rustdoc: {artifact['target']['name']}", flush=True)
    print(f"{len(targets) - failed} passed, {failed} failed")
    return 1 if failed or not targets else 0


if __name__ == "__main__":
    sys.exit(main())
