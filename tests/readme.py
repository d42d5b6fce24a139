"""Runs the examples of README.md and docs/clients.md as they stand, each against a broker of its own on another port.
The programs on the Start screen run too. The tests are in docs/test_readme.py.

An example has to end by itself and print that the second add gave the same job; those of docs/clients.md also print the
result of that job.
"""
import json
import os
import re
import subprocess
import tempfile
from pathlib import Path

from kit.broker import ROOT, TARGET, Broker
from kit.certificates import authority
from kit.client_source import BUILD_FOLDER
from kit.assertions import same

HERE = os.path.dirname(os.path.abspath(__file__))
MODULES = os.path.join(HERE, "sdk", "npm", "node_modules")
BUN = os.path.join(MODULES, ".bin", "bun")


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
                              text=True, timeout=1800, env={**os.environ, "CARGO_TARGET_DIR": BUILD_FOLDER})
        assert done.returncode == 0, f"ended with {done.returncode}: {done.stdout} {done.stderr}"
        lines = done.stdout.strip().splitlines()
        assert lines[0].lower() == "true", done.stdout
        return " ".join(lines[1:])


def with_modules(folder):
    """Links the installed packages into the folder, so that the import is found."""
    os.symlink(MODULES, os.path.join(folder, "node_modules"))
    return folder


def runs_typescript(folder, page, language="ts"):
    return runs(with_modules(folder), f"readme.{language}", language, [BUN], page)


def runs_first_bullmq_job(folder):
    """Runs the BullMQ program of README.md, which must print that its second add was deduplicated."""
    (folder / "node_modules").mkdir(parents=True)
    (folder / "node_modules/bullmq").symlink_to(Path(HERE, "attach/npm/node_modules/bullmq6"))
    [program] = re.findall(r"^```mjs\n(.*?)^```", Path(ROOT, "README.md").read_text(), re.MULTILINE | re.DOTALL)
    with Broker() as broker:
        (folder / "first.mjs").write_text(program.replace("6789", str(broker.port)))
        same(subprocess.check_output(["node", "first.mjs"], cwd=folder, text=True), "true\n")


def rust_package(program):
    """Prepares a package for a Rust program, whose name must be unique among the tests. Returns its source folder and the command that runs it."""
    package = os.path.join(TARGET, "readme", program)
    os.makedirs(package, exist_ok=True)
    for name in ("Cargo.toml", "Cargo.lock"):
        # Under a name of its own, or its program would take the place of the other one in the target folder.
        with open(os.path.join(HERE, "sdk", "rust", name), encoding="utf-8") as file:
            text = file.read().replace("onceover-sdk-smoke", program)
        with open(os.path.join(package, name), "w", encoding="utf-8") as file:
            file.write(text)
    command = ["cargo", "run", "--quiet", "--locked", "--manifest-path", os.path.join(package, "Cargo.toml")]
    return os.path.join(package, "src"), command


def runs_start_program(name, path, command, has_token=False, has_tls=False):
    """Runs a program of the Start screen, which must make two adds, of which the second is deduplicated."""
    with tempfile.TemporaryDirectory(prefix="onceover-start-") as folder:
        env = {"AUTH_TOKENS": "secret"} if has_token else {}
        if has_tls:
            ca, env["TLS_CERT_FILE"], env["TLS_KEY_FILE"] = authority(folder, "start")
            os.rename(ca, os.path.join(folder, "ca.pem"))
        with Broker(env=env) as broker:
            endpoint = {"host": "127.0.0.1", "port": broker.port, "httpUrl": broker.url, "needsToken": has_token, "needsTls": has_tls}
            programs = subprocess.check_output([BUN, os.path.join(HERE, "codegen", "generate_start.ts"), json.dumps(endpoint)])
            os.makedirs(os.path.dirname(path), exist_ok=True)
            with open(path, "w", encoding="utf-8") as file:
                file.write(json.loads(programs)[name])
            for _ in range(2 if name == "http" else 1):
                done = subprocess.run(command, cwd=folder, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=1800,
                                      env={**os.environ, "CARGO_TARGET_DIR": BUILD_FOLDER, "ONCEOVER_TOKEN": "secret"})
                assert done.returncode == 0, f"{name} ended with {done.returncode}: {done.stdout} {done.stderr}"
            same([row["chip"] for row in broker.rpc({"type": "adds", "limit": 3})["rows"]], ["returned", "created"])
