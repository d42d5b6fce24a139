#!/usr/bin/env python3
"""Everything that has to be green, stage by stage: `run.py [STAGE...]`, without names all of them.

`run.py list` says what each stage is for; `run.py quick` runs those that answer soon after a change. Stages run side by side, each
once those are done whose result it needs; a failed one stops only those. While something compiles, which fills the cores, there is
one more than the machine has of them, later twice as many, since tests also wait; `JOBS` says otherwise. What a stage prints comes as
a whole when it ends, and at once while a single one runs. The end is a table, with each stage's seconds and those of the processor,
and "N passed, N failed". A command that hangs is ended, and fails its stage.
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

from processes import family

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
TARGET = os.path.abspath(os.environ.get("CARGO_TARGET_DIR", os.path.join(ROOT, "target")))
PYTHON = sys.executable
BUN = "tests/sdk/npm/node_modules/.bin/bun"
RUST_SDK = "tests/sdk/rust/Cargo.toml"
# Cargo that lets clippy read our crates while it builds them. What it builds is its own: a plain `cargo build` does not take it over.
CARGO = ["env", f"RUSTC_WORKSPACE_WRAPPER={os.path.join(ROOT, 'tests', 'build-and-lint')}", "cargo"]
# Where the TypeScript of the window's types is kept, and where the unit tests write it anew.
BINDINGS, WRITTEN = os.path.join(ROOT, "ui", "src", "bindings"), os.path.join(TARGET, "bindings")
# A command that has not ended by then hangs: the longest takes five minutes, and one that compiles a quarter of an hour.
HANGS_AFTER_S, COMPILER_HANGS_AFTER_S = 20 * 60, 60 * 60


@dataclasses.dataclass
class Stage:
    """Commands that all must succeed, once the stages in `needs` have. `cargo`: compiles, so it keeps the target folder to itself."""

    name: str
    about: str
    commands: list
    needs: tuple = ()
    cargo: bool = False


def npm(script):
    return ["npm", "--prefix", "ui", "run", "--silent", script]


def python(*args):
    return [PYTHON, *args]


def with_broker(*command):
    return python("tests/with_broker.py", *command, "{port}")


# Those that others wait for come first, then the long ones.
STAGES = [
    Stage("format", "rustfmt and prettier would change nothing",
          [["cargo", "fmt", "--all", "--check"], ["cargo", "fmt", "--manifest-path", RUST_SDK, "--check"], npm("format:check")]),
    Stage("tidy", "who may depend on whom, the size of files, what no compiler checks", [python("tests/tidy.py")]),
    Stage("linters", "ruff and ESLint find nothing in the files that they check", [python("tests/lint/run.py")]),
    Stage("ui-build", "the front end, which the programs carry inside", [npm("build")]),
    Stage("clients", "the official Rust client, and the programs that use it", [
        [*CARGO, "build", "--quiet", "--locked", "--manifest-path", RUST_SDK],
        python("tests/sdk/rust/build.py"),
    ], cargo=True),
    Stage("build", "the programs and all tests; clippy has nothing to say", [
        [*CARGO, "build", "--quiet", "--profile", "test", "--workspace", "--bins", "--tests", "--examples", "--keep-going"],
    ], ("ui-build",), cargo=True),
    Stage("unit", "the tests of the crates", [[*CARGO, "test", "--quiet", "--workspace", "--tests", "--no-fail-fast"]], ("build",)),
    Stage("install", "what is installed from the repository and from a package shows the first add", [python("tests/install/test_install.py")], ("build",), cargo=True),
    Stage("instructions", "what an operation costs, in instructions", [python("tests/budget/instructions.py")], ("build",)),
    Stage("looks", "every scene of the page: nothing cut, nothing outside, readable for everybody", [python("tests/browser/test_looks.py")], ("build",)),
    Stage("fleet", "workers in three languages under kills and cuts lose no job and run none twice without need",
          [python("tests/fleet/test_fleet.py", "--jobs", "6000"), python("tests/fleet/test_fleet.py", "--jobs", "4000", "--broker-kills", "3")], ("build", "clients")),
    Stage("soak", "mixed traffic: flat memory, bounded files, no leaked handle", [python("tests/soak/soak.py")], ("build",)),
    Stage("hostile", "others are served while somebody attacks, within bounded memory",
          [python("tests/hostile/test_limits.py"), python("tests/hostile/test_hostile.py")], ("build",)),
    Stage("ui-test", "the tests of the front end", [npm("test")]),
    Stage("ui-check", "the types of the front end", [npm("check")]),
    Stage("dedup", "the contract of deduplication, case by case", [python("tests/dedup/run.py")], ("build",)),
    Stage("kill", "nothing acknowledged is lost by kill -9", [python("tests/kill/test_kill.py"), python("tests/kill/test_flows.py")], ("build",)),
    Stage("storage", "full disks, deleted, moved and foreign files, files that others write to, backups", [
        python("tests/faults/test_storage.py"), python("tests/faults/test_locked.py"), python("tests/faults/test_data_file.py"),
    ], ("build",)),
    Stage("maintenance", "backup, restore, reset and move act on the named broker, and stop with their caller",
          [python("tests/maintenance/test_maintenance.py")], ("build",)),
    Stage("time", "clocks that jump", [python("tests/faults/test_time.py")], ("build",)),
    Stage("schedules", "moments of cron texts, against an independent search", [python("tests/schedules/test_schedules.py")], ("build",)),
    Stage("sdk-rust", "the official Rust client: its methods, and its own tests", [
        with_broker(os.path.join(TARGET, "debug", "onceover-sdk-smoke")),
        python("tests/sdk/rust/conformance.py"),
        python("tests/sdk/rust/suite.py"),
    ], ("build", "clients")),
    Stage("sdk-python", "every method of the official Python client", [python("tests/sdk/python/test_python.py")], ("build",)),
    Stage("sdk-npm", "every method of the official TypeScript client, bunqueue's command line, and an assistant's questions", [
        with_broker(BUN, "tests/sdk/npm/test_npm.ts"),
        python("tests/sdk/npm/test_cli.py"),
        with_broker(BUN, "tests/sdk/npm/test_mcp.ts", os.path.join(TARGET, "debug", "onceoverd")),
    ], ("build",)),
    Stage("crossing", "clients in different languages work on one queue, over TLS and restarts too",
          [python("tests/fleet/test_crossing.py"), python("tests/fleet/test_values.py"), python("tests/fleet/test_secure.py"), python("tests/fleet/test_restart.py")], ("build", "clients")),
    Stage("codegen", "a program copied from the window does what its add did", [python("tests/codegen/test_code.py")], ("build", "clients")),
    Stage("readme", "the examples of the manual run as they stand", [python("tests/readme.py")], ("build", "clients")),
    Stage("docs", "the shell commands in the manual run as written", [python("tests/docs/test_commands.py")], ("build",)),
    Stage("bad-input", "what clients send wrongly is refused by name", [python("tests/badinput/test_wire.py")], ("build",)),
    Stage("bad-start", "wrong flags and files are refused by name", [python("tests/badinput/test_start.py")], ("build",)),
    Stage("bad-door", "who may not use the page's port is refused", [python("tests/badinput/test_door.py")], ("build",)),
    Stage("http", "REST, rules, event streams, WebSockets, webhooks, metrics", [
        python("tests/http/test_rest.py"), python("tests/http/test_rules.py"), python("tests/http/test_events.py"), python("tests/http/test_websocket.py"), python("tests/http/test_webhooks.py"),
        python("tests/http/test_metrics.py"), python("tests/http/test_elsewhere.py"),
        python("tests/http/test_long_numbers.py"), python("tests/http/test_rule_input.py"), python("tests/http/test_ingest.py"),
    ], ("build",)),
    Stage("attach", "queues of BullMQ are read and mended beside real programs", [
        python("tests/attach/test_keys.py"), python("tests/attach/test_adds.py"), python("tests/attach/test_changes.py"), python("tests/attach/test_server.py"), python("tests/attach/test_window.py"),
        python("tests/attach/test_history.py"), python("tests/attach/test_large_values.py"), python("tests/attach/test_paused.py"),
        python("tests/attach/test_addresses.py"), python("tests/attach/test_targets.py"),
    ], ("build",)),
    Stage("bunqueue", "bunqueue servers are looked into; jobs come from them and move to them", [
        python("tests/attach/test_bunqueue.py"), python("tests/attach/test_broker_reads.py"), python("tests/attach/test_import.py"), python("tests/attach/test_move.py"),
        python("tests/attach/test_import_values.py"), python("tests/attach/test_import_flows.py"), python("tests/attach/test_import_repeat.py"),
    ], ("build",)),
    Stage("move", "a move overwrites nothing and removes only what the server has stored", [python("tests/attach/test_move_safety.py")], ("build",)),
    Stage("ratelimit", "a move waits for bunqueue's default rate limit (mostly idle)", [python("tests/attach/test_move_rate_limit.py")], ("build",)),
    Stage("browser", "the page in Chromium, as its users work", [python("tests/browser/test_browser.py"), python("tests/browser/test_backup.py"), python("tests/browser/test_fields.py")], ("build",)),
    Stage("markup", "texts of clients stay texts in the page", [python("tests/browser/test_markup.py")], ("build",)),
    Stage("playground", "the playground shows what a broker does", [python("tests/browser/test_playground.py")], ("build",)),
    Stage("history", "curves equal counts; lives, flows and alarms are told", [python("tests/browser/test_history.py")], ("build",)),
    Stage("whatif", "a rule is tried on the log, used, watched and stopped", [python("tests/browser/test_whatif.py")], ("build",)),
    Stage("lists", "long lists: filter, selection, what is done to many rows", [python("tests/browser/test_lists.py")], ("build",)),
    Stage("rows", "rows of lists can be read at every width, whatever texts they hold", [python("tests/browser/test_rows.py")], ("build",)),
    Stage("composer", "an add is written, tried and sent in the page", [python("tests/browser/test_composer.py")], ("build",)),
    Stage("sentences", "each decision has its sentence", [python("tests/browser/test_sentences.py")], ("build",)),
    Stage("keyboard", "everything can be done without a mouse", [python("tests/browser/test_keyboard.py")], ("build",)),
    Stage("window", "the desktop window under a virtual display", [python("tests/window/test_window.py")], ("build",)),
    Stage("desktop", "a second start finds the first; alarms become notifications", [python("tests/window/test_desktop.py")], ("build",)),
    Stage("ends", "however one ends a program, no running job loses an attempt", [python("tests/window/test_ends.py")], ("build",)),
    Stage("growth", "lists cost the same at 1,000 and at 20,000 jobs, in instructions", [python("tests/budget/growth.py")], ("build",)),
    Stage("budget", "the page does no more than it must, and costs clients nothing",
          [python("tests/budget/bundle.py"), python("tests/budget/test_page.py"), python("tests/browser/test_frozen.py")], ("build",)),
    Stage("audit", "no known hole in what others wrote", [python("tests/audit/test_audit.py")]),
]
# Names that stand for others: those for after a change, and one that scripts may still use.
GROUPS = {"quick": ["format", "tidy", "build", "unit", "dedup"], "lint": ["build", "linters"]}


def renew_bindings():
    """Takes over the TypeScript that the unit tests wrote: they fail when it is not the one that is kept."""
    if os.path.isdir(WRITTEN):
        shutil.copytree(WRITTEN, BINDINGS, dirs_exist_ok=True)


class Run:
    """Stages on their way: which wait, which have passed or failed, who may begin. `jobs` is 0 for as many as the machine takes."""

    def __init__(self, stages, jobs):
        self.waiting, self.jobs, self.running, self.done = list(stages), jobs, set(), {}
        self.names, self.changed = {stage.name for stage in stages}, threading.Condition()

    def all(self):
        """Runs them and returns name → (passed, seconds, seconds of the processor)."""
        with self.changed:
            while self.waiting or self.running:
                stage = self.next()
                if stage is None:
                    self.changed.wait()
                    continue
                self.waiting.remove(stage)
                if missing := self.missing(stage):
                    print(f"--- {stage.name}: not run, because {missing} failed\n", flush=True)
                    self.done[stage.name] = (False, 0.0, 0.0)
                    continue
                self.running.add(stage.name)
                threading.Thread(target=self.carry_out, args=(stage,)).start()
        return self.done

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
        return self.jobs or (cores + 1 if compiles else 2 * cores)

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
                code, seconds = call(command, None if self.jobs == 1 else file, COMPILER_HANGS_AFTER_S if stage.cargo else HANGS_AFTER_S)
                passed, worked = passed and code == 0, worked + seconds
                if not passed:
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


def call(command, output, hangs_after_s):
    """Exit code, and seconds that the command and what it waited for kept a processor busy."""
    # One target folder for all cargo calls, the official Rust client's own project included.
    env = {**os.environ, "CARGO_TARGET_DIR": TARGET, "TS_RS_EXPORT_DIR": WRITTEN, "PYTHONFAULTHANDLER": "1"}
    process = subprocess.Popen(command, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=output, stderr=output and subprocess.STDOUT, env=env)
    watchdog = threading.Timer(hangs_after_s, abort, [process])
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
