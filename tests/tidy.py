#!/usr/bin/env python3
"""Checks what no compiler checks: who may depend on whom, and the shape of the files.

Reads only tracked and new files of the repository (what git lists), so build products do not matter.
Limits and directions are those of ARCHITECTURE.md and of the rules of the house.
"""
import os
import re
import subprocess
import sys
import tomllib

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
FILE_LINES_MAX = 500

# Which of our crates a crate may use. A crate that is not listed here fails the check.
OURS = {
    "onceover-engine": set(),
    "onceover-keyspace": set(),
    "onceover-lua": {"onceover-keyspace"},
    "onceover-redis-server": {"onceover-backend", "onceover-broker", "onceover-engine", "onceover-keyspace", "onceover-lua", "onceover-wire"},
    "onceover-wire": {"onceover-engine"},
    "onceover-store": {"onceover-engine", "onceover-keyspace"},
    "onceover-broker": {"onceover-backend", "onceover-engine", "onceover-keyspace", "onceover-wire", "onceover-store"},
    "onceover-migrate": {"onceover-activity", "onceover-engine", "onceover-wire", "onceover-store", "onceover-broker", "onceover-backend", "onceover-backend-bunqueue", "onceover-connect"},
    "onceover-activity": {"onceover-backend", "onceover-broker"},
    "onceover-backend": {"onceover-engine"},
    "onceover-tls": {"onceover-backend"},
    "onceover-backend-bullmq": {"onceover-backend", "onceover-tls"},
    "onceover-backend-bunqueue": {"onceover-backend", "onceover-engine", "onceover-tls", "onceover-wire"},
    "onceover-connect": {"onceover-backend", "onceover-backend-bullmq", "onceover-backend-bunqueue", "onceover-tls"},
    "onceover-hidden-chars": set(),
    "onceover-views": {"onceover-hidden-chars", "onceover-engine", "onceover-backend", "onceover-wire"},
    "onceover-playground": {"onceover-views", "onceover-engine", "onceover-backend", "onceover-wire"},
    "onceover-actions": {"onceover-views", "onceover-activity", "onceover-engine", "onceover-connect", "onceover-backend"},
    "onceover-monitoring": {"onceover-views", "onceover-engine", "onceover-broker", "onceover-backend"},
    "onceover-backend-view": {"onceover-views", "onceover-playground", "onceover-actions", "onceover-monitoring", "onceover-activity", "onceover-engine", "onceover-broker", "onceover-connect", "onceover-backend"},
    "onceover-inspect": {"onceover-backend-bunqueue", "onceover-views", "onceover-playground", "onceover-actions", "onceover-monitoring", "onceover-backend-view", "onceover-activity", "onceover-engine", "onceover-broker", "onceover-migrate", "onceover-connect", "onceover-backend", "onceover-redis-server", "onceover-wire"},
    "onceover-http": {"onceover-activity", "onceover-engine", "onceover-wire", "onceover-broker", "onceover-inspect", "onceover-views"},
    "onceover-maintenance": {"onceover-activity", "onceover-connect", "onceover-terminal", "onceover-migrate", "onceover-broker", "onceover-store"},
    "onceover-terminal": {"onceover-hidden-chars"},
    "onceover-ui-files": set(),
    "onceover-version": {"onceover-broker"},
    "onceover-args": {"onceover-activity", "onceover-backend", "onceover-broker", "onceover-connect", "onceover-views", "onceover-maintenance", "onceover-terminal"},
    "onceover-cli": {"onceover-activity", "onceover-broker", "onceover-maintenance", "onceover-args", "onceover-views", "onceover-actions", "onceover-backend", "onceover-connect", "onceover-terminal"},
    "onceover-headless": {"onceover-activity", "onceover-args", "onceover-backend", "onceover-connect", "onceover-cli", "onceover-broker", "onceover-http", "onceover-inspect", "onceover-backend-view", "onceover-maintenance", "onceover-redis-server", "onceover-terminal", "onceover-ui-files", "onceover-version"},
    "onceover-sim": {"onceover-engine", "onceover-keyspace", "onceover-store", "onceover-broker"},
    "onceover-test-features": set(),
    "onceover-bench": {"onceover-engine", "onceover-wire", "onceover-store", "onceover-broker"},
    "onceover-fuzz": {"onceover-keyspace", "onceover-redis-server", "onceover-engine", "onceover-wire", "onceover-store"},
    "onceover": {"onceover-activity", "onceover-args", "onceover-backend", "onceover-broker", "onceover-http", "onceover-inspect", "onceover-views", "onceover-backend-view", "onceover-connect", "onceover-maintenance", "onceover-terminal", "onceover-ui-files", "onceover-version"},
}
# Which crates may use a library: bytes, SQL, JSON for the window, sockets and the desktop each have one home.
HOMES = {
    "rusqlite": {"onceover-activity", "onceover-sim", "onceover-store", "onceover-migrate"},
    "tokio": {"onceover-inspect", "onceover-redis-server", "onceover-migrate", "onceover-backend", "onceover-broker", "onceover-http", "onceover-backend-bullmq", "onceover-backend-bunqueue", "onceover-connect", "onceover-maintenance", "onceover-cli", "onceover-headless", "onceover-test-features", "onceover"},
    "redis": {"onceover-backend-bullmq"},
    "mlua": {"onceover-lua"},
    "axum": {"onceover-http"},
    "tauri": {"onceover", "onceover-test-features"},
    "rmp": {"onceover-wire"},
    "rmpv": {"onceover-wire"},
}
# The folders of a crate and of the app's pages, lowest first: a file imports only from its own folder and from lower ones.
FOLDERS = {
    "crates/engine/src/": "time collections model api state rules",
    "crates/broker/src/": "common http_config outbox add_log observe webhook core scheduler net load",
    "crates/backend-bullmq/src/": "transport layout queues keys jobs schedules adds changes",
    "crates/views/src/": "api text payload query rows compose changes",
    "crates/inspect/src/": "query server compose adds jobs keys core_backend admin history alerts whatif demo activity",
}
# What the engine must not touch: it is given the time and has no world around it.
ENGINE_FORBIDS = ["std::time::Instant", "SystemTime", "std::fs", "std::net", "std::thread", "std::sync::Mutex", "tokio", "rusqlite"]
# Output of the programs must go through crates/terminal, which escapes it and reports write errors.
PRINTING_CRATES = ("crates/args/src/", "crates/cli/src/", "crates/headless/src/", "crates/maintenance/src/", "src-tauri/src/")
RAW_OUTPUT = re.compile(r"\b(?:e?print(?:ln)?!|std(?:out|err)\(\))")
UNFINISHED = ["todo" + "!", "unimplemented" + "!", "#[ig" + "nore"]
# Ways to make markup or code of a text; the window shows what clients send, and needs none of them.
MARKUP = ["{@html", "innerHTML", "outerHTML", "insertAdjacentHTML", "document.write", "new Function", "eval("]
# Paths and hosts of one machine have no place in a project that others clone; ada is the user of examples.
MACHINE = [re.compile(text) for text in (r"/home/(?!ada/)\w", r"/ro" + r"ot/", r"/wo" + r"rk/", r"/Users/\w", r"registry\.npmjs" + r"\.org")]
TEXT = (".rs", ".toml", ".py", ".ts", ".svelte", ".css", ".html", ".json", ".md", ".mjs", ".mts", ".sh", "Makefile", "run")


def files():
    listed = subprocess.run(
        ["git", "ls-files", "--cached", "--others", "--exclude-standard"], cwd=ROOT, capture_output=True, text=True, check=True
    ).stdout.splitlines()
    return [path for path in listed if path.endswith(TEXT) and os.path.isfile(os.path.join(ROOT, path))]


def read(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


def directions(paths):
    """Dependencies between our crates, and the home of each library."""
    for path in paths:
        if not path.endswith("Cargo.toml") or path.startswith("tests/"):
            continue
        manifest = tomllib.loads(read(path))
        if "package" not in manifest:
            continue
        name = manifest["package"]["name"]
        if name not in OURS:
            yield f"{path}: the crate {name} is not in the list of allowed directions"
            continue
        for dependency in manifest.get("dependencies", {}):
            if dependency.startswith("onceover") and dependency not in OURS[name]:
                yield f"{path}: {name} must not depend on {dependency}"
            if name not in HOMES.get(dependency, {name}):
                yield f"{path}: {dependency} belongs to {', '.join(sorted(HOMES[dependency]))}"


def without_texts(source):
    """The source with strings, characters and comments blanked, lines kept, so that only code is searched."""
    token = re.compile(
        r'//[^\n]*|/\*.*?\*/|r(#*)"(?:.|\n)*?"\1|b?"(?:\\.|[^"\\])*"|b?\'(?:\\.[^\']*|[^\'\\\n])\'', re.DOTALL
    )
    return token.sub(lambda found: "\n" * found[0].count("\n"), source)


def shape(paths):
    """File headers, lengths, and what must not be left in."""
    for path in paths:
        source = read(path)
        if path.endswith((".rs", ".py", ".ts", ".svelte", ".mjs")) and "bindings/" not in path:
            lines = source.count("\n")
            if lines > FILE_LINES_MAX and path != "tests/dedup/replay.py":
                yield f"{path}: {lines} lines, at most {FILE_LINES_MAX}"
        if path != "tests/tidy.py" and not path.endswith("package-lock.json"):
            for number, line in enumerate(source.splitlines(), 1):
                if any(pattern.search(line) for pattern in MACHINE):
                    yield f"{path}:{number}: names a path or host of one machine"
        if path.startswith("ui/src/") and not path.endswith(".test.ts"):
            yield from (f"{path}: makes markup or code of a text: {word}" for word in MARKUP if word in source)
        if path.endswith(".svelte"):
            yield from (f"{path}: :global(.{name}) may meet a class of another component: give it two words, or move it to app.css"
                        for name in re.findall(r"^\s*:global\(\.([a-z]+)[^a-z-]", source, re.MULTILINE))
        if not path.endswith(".rs"):
            continue
        if not source.startswith("//!"):
            yield f"{path}: does not begin with //!"
        for word in UNFINISHED:
            if word in without_texts(source):
                yield f"{path}: contains {word}"
        if path.startswith(PRINTING_CRATES) and (found := RAW_OUTPUT.search(without_texts(source))):
            yield f"{path}: uses {found[0]}; print with onceover_terminal instead"
        if path.startswith(("crates/engine/src/", "crates/keyspace/src/")):
            for word in ENGINE_FORBIDS:
                if word in without_texts(source):
                    yield f"{path}: the engine and the keyspace must not use {word}"


def imported(root, name):
    """The folders and files right below `root` that a file names in its imports and paths."""
    source = read(root + name)
    if name.endswith(".rs"):
        code = without_texts(source)
        grouped = re.findall(r"\bcrate::\{([^;]*)\};", code)
        return {*re.findall(r"\bcrate::(\w+)", code), *(word for group in grouped for word in re.findall(r"(?:^|,)\s*(\w+)", group))}
    targets = re.findall(r"""(?:\bfrom|\bimport|\bimport\()\s*['"](\.[^'"]+)""", source)
    return {os.path.normpath(os.path.join(os.path.dirname(name), target)).split("/")[0].split(".")[0] for target in targets}


def folders(paths):
    """No import runs from a lower folder to a higher one. What stands beside the folders is above them, tests may use everything."""
    for root, order in ((root, names.split()) for root, names in FOLDERS.items()):
        inside = [path[len(root):] for path in paths if path.startswith(root)]
        beside = {name.split(".")[0] for name in inside if "/" not in name}
        for name in inside:
            own, *rest = name.split("/")
            if not rest or own == "test" or name.endswith(("_tests.rs", ".test.ts")):
                continue
            if own not in order:
                yield f"{root}{name}: the folder {own} has no place in FOLDERS of tests/tidy.py"
                continue
            higher = beside.union(order[order.index(own) + 1:])
            yield from (f"{root}{name}: {own} must not import from {other}" for other in sorted(higher & imported(root, name)))


def listed_files():
    """Files that ARCHITECTURE.md names exist: a back-quoted path with a slash and an ending."""
    if not os.path.isfile(os.path.join(ROOT, "ARCHITECTURE.md")):
        yield "ARCHITECTURE.md is missing"
        return
    for path in re.findall(r"`((?:[\w.-]+/)+[\w-]+\.(?:rs|ts|py|toml|json|md|svelte))`", read("ARCHITECTURE.md")):
        if not os.path.exists(os.path.join(ROOT, path)):
            yield f"ARCHITECTURE.md names {path}, which does not exist"


def headings(path):
    """The headings of a document, as text."""
    fenced = re.sub(r"^```.*?^```", "", read(path), flags=re.MULTILINE | re.DOTALL)
    return {line.lstrip("#").strip() for line in fenced.splitlines() if re.match(r"#+ ", line)}


def anchor(heading):
    """What a link to a heading is called."""
    return re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-")


def citations(paths):
    """Comments cite documents that are here, by headings that they have: `docs/dedup.md, "Key lifecycle"`."""
    for path in paths:
        if path.endswith((".md", ".json")) or path == "tests/tidy.py":
            continue
        # A citation may go on in the next line of a comment.
        source = re.sub(r"\n[ \t]*(?://[/!]?|#)?[ \t]*", " ", read(path))
        # What stands right behind a quote is a path in code, not a citation.
        for document, heading, number in re.findall(r'(?<![\w/)}."-])((?:[\w.-]+/)*[\w-]+\.md)\b(?:, "([^"]+)"|( \d))?', source):
            if not os.path.isfile(os.path.join(ROOT, document)):
                yield f"{path}: names {document}, which does not exist"
            elif heading and heading not in headings(document):
                yield f"{path}: cites {document}, which has no heading {heading!r}"
            elif number:
                yield f"{path}: cites {document} by a number; cite its heading"
        for found in re.findall(r"\barchitecture, \d+|\bD-\d+\b", source):
            yield f"{path}: cites {found}, which nobody can look up"


def links(paths):
    """Links between documents lead somewhere."""
    for path in (path for path in paths if path.endswith(".md")):
        for target in re.findall(r"\]\(([^)\s]+)\)", read(path)):
            if re.match(r"\w+:", target):
                continue
            name, _, wanted = target.partition("#")
            to = os.path.normpath(os.path.join(os.path.dirname(path), name)) if name else path
            if not os.path.isfile(os.path.join(ROOT, to)):
                yield f"{path}: links to {target}, which does not exist"
            elif wanted and wanted not in map(anchor, headings(to)):
                yield f"{path}: links to {target}, which has no such heading"


def main():
    paths = files()
    problems = [*directions(paths), *shape(paths), *folders(paths), *listed_files(), *citations(paths), *links(paths)]
    for problem in problems:
        print("UNTIDY", problem)
    print(f"{len(paths)} files looked at, {len(problems)} problems")
    return 1 if problems or not paths else 0


if __name__ == "__main__":
    sys.exit(main())
