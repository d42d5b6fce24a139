#!/usr/bin/env python3
"""Everything that has to be green, stage by stage: `run.py [STAGE...]`, without names all of them.

`run.py list` describes the stages, and `run.py quick` runs a fast subset. Stages run in parallel, each after those that it needs.
A failed stage stops only the stages that need it. During compilation, the limit is one stage more than there are cores. Afterwards it is
two stages per core, or three while cores are idle, because tests also wait. `JOBS` sets a fixed limit.

A stage's output is printed when it ends, or immediately if only one runs at a time. The run ends with a table of each stage's wall
and CPU time, and "N passed, N failed". A command that hangs is stopped and fails its stage.
"""
import contextlib
import dataclasses
import os
import shutil
import signal
import subprocess
import sys
import threading
import time

from processes import family, idle_s

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
TARGET = os.path.abspath(os.environ.get("CARGO_TARGET_DIR", os.path.join(ROOT, "target")))
PYTHON = sys.executable
BUN = "tests/sdk/npm/node_modules/.bin/bun"
RUST_SDK = "tests/sdk/rust/Cargo.toml"
# Cargo that lets clippy read our crates while it builds them. What it builds is its own: a plain `cargo build` does not take it over.
CARGO = ["env", f"RUSTC_WORKSPACE_WRAPPER={os.path.join(ROOT, 'tests', 'build-and-lint')}", "cargo"]
BUILD = [*CARGO, "build", "--quiet", "--profile", "test", "--workspace", "--bins", "--tests", "--examples", "--keep-going"]
# Where the TypeScript of the window's types is kept, and where the unit tests write it anew.
BINDINGS, WRITTEN = os.path.join(ROOT, "ui", "src", "bindings"), os.path.join(TARGET, "bindings")
# A command that has not ended by then hangs: the longest takes five minutes, and one that compiles a quarter of an hour.
HANGS_AFTER_S, COMPILER_HANGS_AFTER_S = 20 * 60, 60 * 60
# An extra stage starts if at least this many cores were idle, on average, for this many seconds.
IDLE_CORES_MIN, IDLE_INTERVAL_S = 0.25, 3


@dataclasses.dataclass
class Stage:
    """Commands that all must succeed, once the stages in `needs` have. `cargo`: compiles, so it keeps the target folder to itself.

    `online`: runs npm against its registry.
    """

    name: str
    about: str
    commands: list
    needs: tuple = ()
    cargo: bool = False
    online: bool = False


def npm(script):
    return ["npm", "--prefix", "ui", "run", "--silent", script]


def python(*args):
    return [PYTHON, *args]


def attach(*names):
    return [python(f"tests/attach/test_{name}.py") for name in names]


def with_broker(*command):
    return python("tests/with_broker.py", *command, "{port}")


# Stages that others need come first, then the long ones. The short ones come last, so that all cores are busy until the end.
STAGES = [
    Stage("format", "Formatting (rustfmt and prettier)",
          [["cargo", "fmt", "--all", "--check"], ["cargo", "fmt", "--manifest-path", RUST_SDK, "--check"], npm("format:check")]),
    Stage("tidy", "Dependency rules, file sizes, and documentation links", [python("tests/tidy.py")]),
    Stage("linters", "Lints (ruff and ESLint)", [python("tests/lint/run.py")]),
    Stage("types", "Type checks of the npm package and the examples (tsc and ty)", [python("tests/lint/typecheck.py")]),
    Stage("ui-build", "Build the front end that the executables embed", [npm("build")]),
    Stage("clients", "Build the official Rust client and the test programs that use it", [
        [*CARGO, "build", "--quiet", "--locked", "--manifest-path", RUST_SDK],
        python("tests/sdk/rust/build.py"),
    ], cargo=True),
    Stage("build", "Build the executables and tests, and run clippy", [BUILD], ("ui-build",), cargo=True),
    Stage("unit", "Rust unit and integration tests", [[*CARGO, "test", "--quiet", "--workspace", "--tests", "--no-fail-fast"]], ("build",)),
    Stage("rustdoc", "Rust documentation examples pass, and the documentation builds without warnings",
          [python("tests/rustdoc.py", *BUILD)], ("build",)),
    Stage("install", "The web UI builds from a clean checkout, and the packaged programs show an add", [python("tests/install/test_install.py")], ("build",),
          online=True),
    Stage("instructions", "Instruction budget for each operation", [python("tests/budget/instructions.py")], ("build",)),
    Stage("looks", "Every UI view is legible, with no clipping or overflow", [python("tests/browser/test_looks.py")], ("build",)),
    Stage("attach-fixes", "Changes to BullMQ and Bull queues leave the same data as the libraries do",
          attach("changes", "paused", "bull_changes", "commands"), ("build",)),
    Stage("attach-reads", "Reading BullMQ and Bull queues while real programs run, within the limits on load",
          attach("keys", "adds", "stuck", "reads", "bull", "large_values"), ("build",)),
    Stage("attach-ui", "The web UI connected to each type of server", attach("connections", "window", "history", "alerts", "addresses", "targets"), ("build",)),
    Stage("attach-setup", "Saved connections, and connecting to Redis with ACLs, TLS, a cluster or a Sentinel", attach("server", "tls", "topology", "saved_connections"), ("build",)),
    Stage("conformance", "The same cases pass on BullMQ 5 and 6, a cluster, a Sentinel, bunqueue and a remote Onceover",
          [python("tests/conformance/test_conformance.py"), python("tests/conformance/test_why.py")], ("build",)),
    Stage("bunqueue", "Connecting to, importing from and moving to bunqueue servers", [
        python("tests/attach/test_bunqueue.py"), python("tests/attach/test_broker_reads.py"), python("tests/attach/test_import.py"), python("tests/attach/test_move.py"),
        python("tests/attach/test_import_values.py"), python("tests/attach/test_import_flows.py"), python("tests/attach/test_import_repeat.py"),
    ], ("build",)),
    Stage("fleet", "Workers in three languages lose no jobs and repeat none needlessly after kills and disconnects",
          [python("tests/fleet/test_fleet.py", "--jobs", "6000"), python("tests/fleet/test_fleet.py", "--jobs", "4000", "--broker-kills", "3")], ("build", "clients")),
    Stage("soak", "No memory, disk or file handle leaks under mixed traffic", [python("tests/soak/soak.py")], ("build",)),
    Stage("hostile", "Abusive clients cannot block other clients or exhaust memory",
          [python("tests/hostile/test_limits.py"), python("tests/hostile/test_hostile.py")], ("build",)),
    Stage("ratelimit", "A move waits for bunqueue's default rate limit (mostly idle)", [python("tests/attach/test_move_rate_limit.py")], ("build",)),
    Stage("http", "REST API, rules, event streams, WebSockets, webhooks and metrics", [
        python("tests/http/test_rest.py"), python("tests/http/test_rules.py"), python("tests/http/test_events.py"), python("tests/http/test_websocket.py"), python("tests/http/test_webhooks.py"),
        python("tests/http/test_metrics.py"), python("tests/http/test_why.py"), python("tests/http/test_elsewhere.py"),
        python("tests/http/test_long_numbers.py"), python("tests/http/test_rule_input.py"), python("tests/http/test_ingest.py"),
        python("tests/http/test_keys_and_adds.py"), python("tests/http/test_access.py"), python("tests/http/test_ephemeral.py"),
    ], ("build",)),
    Stage("cli", "Exit codes and JSON output of onceoverd match the recording; terminal output, health checks and MCP", [
        python("tests/cli/test_activity.py"),
        python("tests/cli/test_recorded.py"), python("tests/cli/test_terminal.py"), python("tests/cli/test_mcp.py"), python("tests/cli/test_web_ui.py"),
    ], ("build",)),
    Stage("playground", "The Playground matches the broker's behavior", [python("tests/browser/test_playground.py")], ("build",)),
    Stage("rows", "List rows are legible at every width and with any content", [python("tests/browser/test_rows.py")], ("build",)),
    Stage("budget", "The UI stays within its size and work budgets and does not slow down clients",
          [python("tests/budget/bundle.py"), python("tests/budget/test_page.py"), python("tests/browser/test_frozen.py")], ("build",)),
    Stage("growth", "List queries use the same number of instructions with 1,000 and 20,000 jobs", [python("tests/budget/growth.py")], ("build",)),
    Stage("composer", "Writing, previewing and sending an add in the UI", [python("tests/browser/test_composer.py")], ("build",)),
    Stage("browser", "End-to-end web UI tests in Chromium", [python("tests/browser/test_browser.py"), python("tests/browser/test_settings.py"), python("tests/browser/test_fields.py")], ("build",)),
    Stage("lists", "Filters, selection and bulk actions in long lists", [python("tests/browser/test_lists.py")], ("build",)),
    Stage("window", "The desktop app on a virtual display", [python("tests/window/test_window.py")], ("build",)),
    Stage("ui-test", "Front-end unit tests", [npm("test")]),
    Stage("ui-check", "Front-end type check", [npm("check")]),
    Stage("dedup", "Deduplication scenarios", [python("tests/dedup/run.py")], ("build",)),
    Stage("kill", "Acknowledged changes survive kill -9", [python("tests/kill/test_kill.py"), python("tests/kill/test_flows.py")], ("build",)),
    Stage("storage", "Full disks, backups, and deleted, moved, unrecognized or externally modified databases", [
        python("tests/faults/test_storage.py"), python("tests/faults/test_locked.py"), python("tests/faults/test_data_file.py"),
    ], ("build",)),
    Stage("maintenance", "Backup, restore, reset and move act on the selected broker and stop when their caller exits",
          [python("tests/maintenance/test_maintenance.py")], ("build",)),
    Stage("schedules", "Cron run times match an independent implementation", [python("tests/schedules/test_schedules.py")], ("build",)),
    Stage("sdk-rust", "The official Rust client's methods and its own test suite", [
        with_broker(os.path.join(TARGET, "debug", "onceover-sdk-smoke")),
        python("tests/sdk/rust/conformance.py"),
        python("tests/sdk/rust/suite.py"),
    ], ("build", "clients")),
    Stage("sdk-python", "Every method of the official Python client", [python("tests/sdk/python/test_python.py")], ("build",)),
    Stage("sdk-npm", "Every method of the official TypeScript client, the bunqueue CLI, and MCP", [
        with_broker(BUN, "tests/sdk/npm/test_npm.ts"),
        python("tests/sdk/npm/test_cli.py"),
        with_broker(BUN, "tests/sdk/npm/test_mcp.ts", os.path.join(TARGET, "debug", "onceoverd")),
    ], ("build",)),
    Stage("crossing", "Clients in different languages share a queue, including over TLS and across restarts",
          [python("tests/fleet/test_crossing.py"), python("tests/fleet/test_values.py"), python("tests/fleet/test_secure.py"), python("tests/fleet/test_restart.py")], ("build", "clients")),
    Stage("readme", "Example programs in the manual run as written", [python("tests/readme.py")], ("build", "clients")),
    Stage("npm", "The npm package installs offline; its API, the examples and the testing guide work", [python("tests/install/test_npm.py")], ("build",)),
    Stage("docs", "Shell commands in the manual run as written", [python("tests/docs/test_commands.py")], ("build",)),
    Stage("openapi", "Generated requests get only the responses that /openapi.json documents", [python("tests/http/test_openapi.py")], ("build",)),
    Stage("move", "A move overwrites nothing and removes only what the server has stored", [python("tests/attach/test_move_safety.py")], ("build",)),
    Stage("history", "Charts match the job counts; job timelines, flows and alerts are shown", [python("tests/browser/test_history.py")], ("build",)),
    Stage("sentences", "Every decision has an explanation", [python("tests/browser/test_sentences.py")], ("build",)),
    Stage("keyboard", "The UI is fully usable with a keyboard", [python("tests/browser/test_keyboard.py")], ("build",)),
    Stage("desktop", "Single-instance handling, notifications, the keychain, file dialogs and the tray icon", [python("tests/window/test_desktop.py")], ("build",)),
    Stage("ends", "Quitting by any method does not cost an active job an attempt", [python("tests/window/test_ends.py")], ("build",)),
    Stage("markup", "The UI never renders client-supplied text as HTML", [python("tests/browser/test_markup.py")], ("build",)),
    Stage("codegen", "Code copied from the UI reproduces the original add", [python("tests/codegen/test_code.py"), python("tests/codegen/test_systems.py")], ("build", "clients")),
    Stage("rule-sets", "Playground lanes predict what real BullMQ 5 and 6 and bunqueue do", [python("tests/rule_sets/test_differential.py")], ("build",)),
    Stage("whatif", "Simulating, enforcing, monitoring and removing a rule", [python("tests/browser/test_whatif.py")], ("build",)),
    Stage("bad-input", "Invalid requests are rejected with specific errors", [python("tests/badinput/test_wire.py")], ("build",)),
    Stage("bad-start", "Invalid flags and files are rejected with specific errors", [python("tests/badinput/test_start.py")], ("build",)),
    Stage("proxy", "The web UI, the API and links work under a sub-path of nginx", [python("tests/http/test_proxy.py")], ("build",)),
    Stage("time", "System clock jumps", [python("tests/faults/test_time.py")], ("build",)),
    Stage("alerts", "The alert log and mutes survive crashes, long stops and resets", [python("tests/faults/test_alerts.py")], ("build",)),
    Stage("bad-door", "Unauthorized HTTP requests are rejected", [python("tests/badinput/test_door.py")], ("build",)),
    Stage("audit", "Dependencies have no known vulnerabilities", [python("tests/audit/test_audit.py")]),
]
# Names that stand for others: those for after a change, and one that scripts may still use.
GROUPS = {
    "quick": ["format", "tidy", "build", "unit", "dedup"],
    "attach": ["attach-fixes", "attach-reads", "attach-ui", "attach-setup"],
    "lint": ["build", "linters"],
}


def renew_bindings():
    """Takes over the TypeScript that the unit tests wrote: they fail when it is not the one that is kept."""
    if os.path.isdir(WRITTEN):
        shutil.copytree(WRITTEN, BINDINGS, dirs_exist_ok=True)


class Run:
    """Stages on their way: which wait, which have passed or failed, who may begin. `jobs` is 0 for as many as the machine takes."""

    def __init__(self, stages, jobs):
        self.waiting, self.jobs, self.running, self.done = list(stages), jobs, set(), {}
        self.names, self.changed = {stage.name for stage in stages}, threading.Condition()
        self.has_idle_cores = False

    def all(self):
        """Runs them and returns name → (passed, seconds, seconds of the processor)."""
        with self.changed:
            while self.waiting or self.running:
                stage = self.next()
                if stage is None:
                    self.wait()
                    continue
                self.has_idle_cores = False
                self.waiting.remove(stage)
                if missing := self.missing(stage):
                    print(f"--- {stage.name}: not run, because {missing} failed\n", flush=True)
                    self.done[stage.name] = (False, 0.0, 0.0)
                    continue
                self.running.add(stage.name)
                threading.Thread(target=self.carry_out, args=(stage,)).start()
        return self.done

    def wait(self):
        """Waits until a stage ends or an interval passes, and notes whether cores were idle for that interval."""
        before = idle_s()
        stage_ended = self.changed.wait(IDLE_INTERVAL_S)
        self.has_idle_cores = not stage_ended and idle_s() - before >= IDLE_CORES_MIN * IDLE_INTERVAL_S

    def next(self):
        """The first that may begin now: what it needs is done, a place is free, and one at a time compiles."""
        compiling = any(stage.cargo for stage in STAGES if stage.name in self.running)
        for stage in self.waiting:
            ready = all(need in self.done for need in stage.needs if need in self.names)
            if ready and (self.missing(stage) or (len(self.running) < self.places() and not (stage.cargo and compiling))):
                return stage
        return None

    def places(self):
        """How many may run side by side."""
        cores = os.cpu_count() or 1
        compiles = any(stage.cargo and (stage in self.waiting or stage.name in self.running) for stage in STAGES)
        return self.jobs or (cores + 1 if compiles else (3 if self.has_idle_cores else 2) * cores)

    def missing(self, stage):
        return next((need for need in stage.needs if need in self.done and not self.done[need][0]), None)

    def carry_out(self, stage):
        began, passed, worked = time.monotonic(), True, 0.0
        heading = f"=== {stage.name}\n"
        if self.jobs == 1:
            print(heading, end="", flush=True)
        log = os.path.join(TARGET, "stages", f"{stage.name}.log")
        os.makedirs(os.path.dirname(log), exist_ok=True)
        with open(log, "wb") as file:
            for command in stage.commands:
                code, seconds = call(command, None if self.jobs == 1 else file, stage)
                passed, worked = passed and code == 0, worked + seconds
                if not passed and stage.cargo:
                    break
        with open(log, encoding="utf-8", errors="replace") as file:
            said = file.read()
        if stage.name == "unit" and not passed:
            renew_bindings()
        seconds = time.monotonic() - began
        with self.changed:
            print(f"{'' if self.jobs == 1 else heading}{said}--- {stage.name}: {'passed' if passed else 'FAILED'} in {seconds:.1f} s\n", flush=True)
            self.done[stage.name] = (passed, seconds, worked)
            self.running.remove(stage.name)
            self.changed.notify()


def abort(process):
    """Ends a command that hangs. At this signal Python prints where each of its threads stands."""
    print(f"{' '.join(process.args)} hangs, and is ended", flush=True)
    for pid in family(process.pid):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGABRT if pid == process.pid else signal.SIGKILL)


def call(command, output, stage):
    """Exit code, and seconds that the command and what it waited for kept a processor busy."""
    # One target folder for all cargo calls, the official Rust client's own project included.
    env = {**os.environ, "CARGO_TARGET_DIR": TARGET, "TS_RS_EXPORT_DIR": WRITTEN, "PYTHONFAULTHANDLER": "1"}
    env["ONCEOVER_ACTIVITY_LOG"] = os.path.join(TARGET, "activity.jsonl")
    # Node 22 and newer, including the copy that Playwright starts for each browser test, keep compiled scripts here.
    env["NODE_COMPILE_CACHE"] = os.path.join(TARGET, "node-cache")
    if not stage.online:
        # With this variable, Node parses all CA certificates at every start, which takes three times as long as the start itself.
        env.pop("NODE_EXTRA_CA_CERTS", None)
    process = subprocess.Popen(command, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=output, stderr=output and subprocess.STDOUT, env=env)
    watchdog = threading.Timer(COMPILER_HANGS_AFTER_S if stage.cargo else HANGS_AFTER_S, abort, [process])
    watchdog.start()
    _, status, used = os.wait4(process.pid, 0)
    watchdog.cancel()
    process.returncode = os.waitstatus_to_exitcode(status)
    return process.returncode, used.ru_utime + used.ru_stime


def wanted(names):
    """The stages of these names, in the order of the table."""
    names = [one for name in names for one in GROUPS.get(name, [name])]
    if unknown := set(names) - {stage.name for stage in STAGES}:
        sys.exit(f"no such stage: {', '.join(sorted(unknown))}; `make test STAGES=list` tells them")
    return [stage for stage in STAGES if not names or stage.name in names]


def main():
    if sys.argv[1:] == ["list"]:
        print("\n".join(f"{stage.name:<13}{stage.about}" for stage in STAGES))
        print(f"{'quick':<13}{', '.join(GROUPS['quick'])}: for after a change")
        print(f"{'attach':<13}{', '.join(GROUPS['attach'])}")
        return 0
    stages, began = wanted(sys.argv[1:]), time.monotonic()
    shutil.rmtree(WRITTEN, ignore_errors=True)
    jobs = 1 if len(stages) == 1 else int(os.environ.get("JOBS") or 0)
    done = Run(stages, jobs).all()
    for name, (passed, seconds, worked) in done.items():
        print(f"{'ok  ' if passed else 'FAIL'} {name:<12}{seconds:8.1f} s{worked:9.1f} s of the processor")
    print(f"{'':5}{'all':<12}{time.monotonic() - began:8.1f} s")
    failed = sum(not passed for passed, _, _ in done.values())
    print(f"{len(done) - failed} passed, {failed} failed")
    return 1 if failed or not done else 0


if __name__ == "__main__":
    sys.exit(main())
