#!/usr/bin/env -S python3 -I -S
"""A compiler wrapper for a clone that is built only once. It skips two kinds of work:

- The incremental cache, which only a second build would use. CARGO_INCREMENTAL=0 has the same effect, but then the next Cargo command
  without it would compile all our crates again.
- Checking a dependency that has already been compiled. Clippy and rustdoc need only its metadata, which the build has written.
"""
import hashlib
import os
import sys

BUILD = "--emit=dep-info,metadata,link"
CHECK = "--emit=dep-info,metadata"
# These differ between building a crate and checking it, but do not change what its metadata means.
IGNORED = ("--emit=", "metadata=", "extra-filename=")


def value_after(command: list[str], flag: str) -> str:
    return command[command.index(flag) + 1]


def output_paths(command: list[str]) -> tuple[str, str]:
    """Returns the files for the metadata and for the list of sources."""
    suffix = next(argument for argument in command if argument.startswith("extra-filename=")).partition("=")[2]
    name = value_after(command, "--crate-name") + suffix
    folder = value_after(command, "--out-dir")
    return f"{folder}/lib{name}.rmeta", f"{folder}/{name}.d"


def index_entry(command: list[str]) -> str:
    """Returns a path that is the same for the build and the check of a crate, if their options and dependencies are the same."""
    key = []
    for argument in command:
        if argument.endswith(".rmeta"):
            name, _, path = argument.partition("=")
            key.append(f"{name}={os.path.realpath(path)}")
        elif not argument.startswith(IGNORED):
            key.append(argument)
    key.append(os.environ.get("OUT_DIR", ""))
    return f"{value_after(command, '--out-dir')}/{hashlib.sha256(repr(key).encode()).hexdigest()}.built"


def record_build(command: list[str]) -> None:
    with open(index_entry(command), "w", encoding="utf-8") as entry:
        entry.write("\n".join(output_paths(command)))


def reuse_build(command: list[str]) -> bool:
    """Links the outputs of a check to those of the build. Returns False if there was no such build."""
    try:
        with open(index_entry(command), encoding="utf-8") as entry:
            built = entry.read().split("\n")
    except FileNotFoundError:
        return False
    if not all(os.path.exists(path) for path in built):
        return False
    for source, link in zip(built, output_paths(command), strict=True):
        if os.path.lexists(link):
            os.remove(link)
        os.symlink(source, link)
    return True


def main() -> None:
    # Cargo passes `-C incremental=FOLDER`. Its replacement is the default for a build that is not incremental.
    command = ["codegen-units=16" if argument.startswith("incremental=") else argument for argument in sys.argv[1:]]
    # Cargo caps the lints of crates from a registry, and of no others.
    if "--cap-lints" in command:
        if BUILD in command:
            record_build(command)
        elif CHECK in command and reuse_build(command):
            return
    os.execvp(command[0], command)


main()
