"""The stages of `make test` (MAIN) and `make lint` (LINT), and those that `make test-all` adds (EXTENDED). Each test has one stage."""
import sys
from dataclasses import dataclass, field

# Cargo's integration test targets. The slow ones belong to `make test-all`.
RUST_TESTS, SLOW_RUST_TESTS = ["args", "protocol", "sockets"], ["corpus", "mailbox_model", "memory", "model", "worlds"]
# `cargo test --lib` would compile and link an empty test program for each of these.
CRATES_WITHOUT_UNIT_TESTS = ["bench", "maintenance", "sim", "tls", "ui-files", "version"]
BOTH_PROGRAMS = ("onceover", "onceoverd")
# Lets the test programs print each test's time, which is an unstable option. Set for Cargo itself, the variable would cause a rebuild.
TIMED_TESTS = """--config=target."cfg(all())".runner=["env", "RUSTC_BOOTSTRAP=1"]"""


@dataclass
class Stage:
    """`tests` are folders, files or `FILE::FUNCTION`, relative to this folder. If several match a test, the most specific one wins.

    `commands` run in the repository's root. `programs` are the Cargo binaries and examples that are built first.
    """

    name: str
    about: str
    tests: list[str] = field(default_factory=list)
    commands: list[list[str]] = field(default_factory=list)
    programs: tuple[str, ...] = ("onceoverd",)


def files(folder, names):
    return [f"{folder}/test_{name}.py" for name in names.split()]


def cargo(words):
    return ["cargo", *words.split()]


def cargo_test(targets, *flags):
    tests = [f"--test={name}" for name in targets]
    return ["cargo", TIMED_TESTS, "test", *flags, *tests, "--no-fail-fast", "--", "-Zunstable-options", "--report-time"]


# These stages must be quick. They must pass on Linux and macOS, with Redis or Valkey, for an ordinary user who has only 127.0.0.1.
MAIN = [
    Stage("ui-build", "Build the UI that the executables embed", programs=()),
    Stage("build", "Build the executables", programs=BOTH_PROGRAMS),
    Stage("unit", "Rust unit and integration tests", programs=(), commands=[
        cargo_test(RUST_TESTS, "--lib", "--bin=onceoverd", "--workspace", *(f"--exclude=onceover-{name}" for name in CRATES_WITHOUT_UNIT_TESTS)),
    ]),
    Stage("ui-test", "UI unit tests", programs=(), commands=[
        ["env", "NO_COLOR=1", "npm", "--prefix", "ui", "run", "--silent", "test", "--", "--reporter=verbose"],
    ]),
    Stage("sdk-python", "Every method of the official Python client", ["sdk/python"]),
    Stage("sdk-npm", "Every method of the official TypeScript client, the bunqueue CLI, and MCP", ["sdk/npm"]),
    Stage("kill", "Acknowledged changes survive kill -9", ["kill"]),
    Stage("browser", "The main flows of the web UI in Chromium", files("browser", "browser both_libraries")),
    Stage("redis-server", "Redis commands, scripts and BullMQ programs behave on --redis-port as they do on Redis", ["redis_server"]),
    Stage("one-server", "The UI, commands, MCP, REST and metrics agree about a mixed workload", files("redis_server", "front_ends")),
    Stage("cli", "Exit codes and JSON output of onceoverd match the recording; terminal output, health checks and MCP", ["cli"]),
    Stage("http", "REST API, rules, event streams, WebSockets, webhooks and metrics", files(
        "http", "rest rules events websocket webhooks metrics why long_numbers rule_input ingest keys_and_adds access ephemeral")),
    Stage("npm-api", "The API of the installed npm package", ["install/test_npm.py::test_api", "install/test_npm_bullmq.py::test_api"]),
    Stage("dedup", "Deduplication scenarios", ["dedup"]),
]

LINT = [
    Stage("clippy", "Rust lints", commands=[cargo("clippy --all-targets -- --deny warnings")], programs=()),
    Stage("ui-check", "UI type check", files("lint", "ui_types"), programs=()),
    Stage("format", "Formatting (rustfmt and Prettier)", files("lint", "format"), programs=()),
    Stage("linters", "Lints (ruff and ESLint)", files("lint", "linters browser_assertions"), programs=()),
    Stage("types", "Type checks of the packages and the examples (tsc and ty)", files("lint", "types"), programs=()),
    Stage("tidy", "Dependency rules, file sizes, documentation links, and the build and test setup", ["tooling"], programs=()),
    Stage("clients", "Lints of the programs that use the official Rust client", files("lint", "rust_client"), programs=()),
]

# Wide matrices, slow tests, and tests that need Linux or more programs.
EXTENDED = [
    Stage("simulations", "The engine's model test, crash simulations, memory limits and the fuzz corpus", programs=(), commands=[
        cargo_test(SLOW_RUST_TESTS),
    ]),
    Stage("redis-stress", "BullMQ and Bull on --redis-port with large queues and storage errors", files("redis_server", "large_queues outages")),
    Stage("sdk-rust", "The official Rust client's methods", ["sdk/rust/test_rust.py::test_client"]),
    Stage("sdk-rust-suite", "The official Rust client's own test suite and conformance driver", ["sdk/rust"]),
    Stage("rustdoc", "Rust documentation examples pass, and the documentation builds without warnings", programs=(), commands=[
        cargo("test --doc"), ["scripts/check-rustdoc"],
    ]),
    Stage("settings", "Settings and form fields in the UI", files("browser", "settings fields")),
    Stage("composer", "Writing, previewing and sending an add in the UI", files("browser", "composer")),
    Stage("lists", "Filters, selection and bulk actions in long lists", files("browser", "lists current_row confirmations drawers job_list")),
    Stage("conformance", "The same cases pass on BullMQ, Bull, a cluster, a Sentinel, bunqueue and a remote Onceover",
          files("conformance", "conformance consequences expected_state filters search plans server_identity why why_mixed "
                "numeric_ids bull_evidence")),
    Stage("ratelimit", "A move waits for bunqueue's rate limit", files("attach", "move_rate_limit")),
    Stage("install", "The web UI builds from a clean checkout, and the packaged programs show an add", files("install", "install"),
          programs=BOTH_PROGRAMS),
    Stage("instructions", "Instruction budget for each operation", files("budget", "instructions"), programs=("onceover-turns",)),
    Stage("growth", "List queries use the same number of instructions with 1,000 and 20,000 jobs", files("budget", "growth"), programs=("growth",)),
    Stage("soak", "No memory, disk or file handle leaks under mixed traffic", ["soak"]),
    Stage("fleet", "Workers in three languages lose no jobs and repeat none needlessly after kills and disconnects", files("fleet", "fleet")),
    Stage("hostile", "Abusive clients cannot block other clients or exhaust memory", ["hostile"]),
    Stage("actions", "No action in the UI changes data before it is confirmed", files("browser", "actions")),
    Stage("looks", "Every UI view is legible, with no clipping or overflow", files("browser", "looks")),
    Stage("attach-fixes", "Changes to BullMQ and Bull queues leave the same data as the libraries do",
          files("attach", "changes paused bull_changes commands other_libraries large_clean")),
    Stage("attach-reads", "Reading BullMQ and Bull queues while real programs run, within the limits on load",
          files("attach", "keys adds stuck reads bull large_values refreshes details")),
    Stage("attach-verdicts", "Mixed libraries, replicas and colliding names give no false verdict, and advice works",
          files("attach", "untidy advice")),
    Stage("attach-checks", "keys, why, queues, the alerts and MCP agree on troubled and healthy queues", files("attach", "checks check_limits")),
    Stage("attach-ui", "The web UI connected to each type of server", files("attach", "connections window history alerts addresses targets drawers")),
    Stage("attach-setup", "Saved connections, and connecting to Redis with ACLs, TLS, a cluster or a Sentinel",
          files("attach", "server tls topology saved_connections")),
    Stage("bunqueue", "Connecting to, importing from and moving to bunqueue servers",
          files("attach", "bunqueue broker_reads import move import_values import_flows import_repeat")
          + files("conformance", "postgres_keys postgres_load new_postgres last_failure")),
    Stage("move", "A move applies only its plan, overwrites nothing and removes only what the server has stored",
          [*files("attach", "move_safety move_plan"), "redis_server/test_front_ends.py::test_move_names_the_queues_that_stay"]),
    Stage("linux", "Process metrics, /dev/full, and commands that find an ephemeral broker by its abstract socket", [
        "http/test_metrics.py::test_dashboard", "http/test_rest.py::test_memory", "http/test_ephemeral.py::test_maintenance",
        "cli/test_terminal.py::test_write_errors", "redis_server/test_one_address.py::test_the_redis_server_starts_with_its_first_client",
        "redis_server/test_memory.py",
    ]),
    Stage("http-remote", "The HTTP API from another address, over TLS and behind a proxy; webhooks to this machine's name",
          ["http/test_elsewhere.py", "http/test_webhooks.py::test_strict"]),
    Stage("ipv6", "The HTTP API on IPv6 loopback", files("http", "ipv6")),
    Stage("openapi", "Generated requests get only the responses that /openapi.json documents", files("http", "openapi")),
    Stage("proxy", "The web UI, the API and links work under a sub-path of nginx", files("http", "proxy")),
    Stage("playground", "The Playground teaches, and matches the broker's behavior", files("browser", "playground lesson timeline")),
    Stage("rows", "List rows are legible at every width and with any content", files("browser", "rows")),
    Stage("history", "Charts match the job counts; job timelines, flows and alerts are shown", files("browser", "history")),
    Stage("delays", "The main flows of the web UI pass with delayed requests and responses", commands=[[
        "env", "DELAY_SEED=12", sys.executable, "-m", "pytest", "--quiet", "--numprocesses=3", "-m", "browser",
        "tests/browser/test_browser.py", "tests/attach/test_window.py", "tests/conformance/test_server_identity.py",
    ]]),
    Stage("ordering", "Responses and row IDs do not depend on which request or queue came first",
          files("conformance", "first_request") + files("attach", "queue_identity namesakes") + files("browser", "late_responses")),
    Stage("sentences", "Every decision has an explanation", files("browser", "sentences")),
    Stage("keyboard", "The UI is fully usable with a keyboard", files("browser", "keyboard")),
    Stage("markup", "The UI never renders client-supplied text as HTML", files("browser", "markup")),
    Stage("whatif", "Simulating, enforcing, monitoring and removing a rule", files("browser", "whatif")),
    Stage("budget", "The UI stays within its size and work budgets and does not slow down clients",
          files("budget", "bundle page") + files("browser", "frozen")),
    Stage("window", "The desktop app on a virtual display", files("window", "window mixed_queues upgrade presenting"), programs=BOTH_PROGRAMS),
    Stage("desktop", "Single-instance handling, notifications, the keychain, file dialogs and the tray icon", files("window", "desktop"),
          programs=BOTH_PROGRAMS),
    Stage("ends", "Quitting by any method does not cost an active job an attempt", files("window", "ends"), programs=BOTH_PROGRAMS),
    Stage("storage", "Full disks, backups, and deleted, moved, unrecognized or externally modified databases",
          files("faults", "storage full_disk locked data_file formats same_turn")),
    Stage("check", "Findings in buggy programs, and none in correct ones", ["check", "browser/test_findings.py"]),
    Stage("job-actions", "Edited replays, schedule runs, requeues and changes to flows, locally and on Redis",
          ["actions", "browser/test_bullmq_actions.py", "browser/test_recovery.py"]),
    Stage("record", "The add log has every add and run, survives crashes, and keeps removed jobs", ["record", "browser/test_record.py"]),
    Stage("time", "System clock jumps", files("faults", "time")),
    Stage("alerts", "The alert log and mutes survive crashes, long stops and resets", files("faults", "alerts")),
    Stage("maintenance", "Backup, restore, reset and move act on the selected broker and stop when their caller exits", ["maintenance"],
          programs=BOTH_PROGRAMS),
    Stage("schedules", "Cron run times match an independent implementation", ["schedules"], programs=("occurrences",)),
    Stage("crossing", "Clients in different languages share a queue, including over TLS and across restarts",
          files("fleet", "crossing values secure restart")),
    Stage("readme", "Example programs in the manual run as written", files("docs", "readme")),
    Stage("docs", "Shell commands in the manual run as written", files("docs", "commands")),
    Stage("npm-package", "The npm package works with each test runner and package manager, as do the examples and the testing guide",
          files("install", "npm npm_bullmq release")),
    Stage("explore", "broker.explore() finds known races on BullMQ 5 and 6, and passes correct programs", files("install", "explore")),
    Stage("wheel", "The Python wheel installs, and its pytest plugin runs the guide and the example", files("install", "wheel")),
    Stage("codegen", "Code copied from the UI reproduces the original add", ["codegen"]),
    Stage("plan-effects", "Previews cover rules, other jobs with the same key, and reused job IDs",
          files("conformance", "reused_ids rule_plans twins bulk_order clean_completed clean_children early_refusals siblings blocked_parents")
          + files("attach", "plan_dialogs")),
    Stage("saved-jobs", "Removed jobs are saved, and can be brought back",
          files("conformance", "saved_jobs saved_local local_replay replace_races bunqueue_races last_check shifting_lists many_parents changed_jobs")
          + files("conformance", "copy_matches copy_fates bring_back_once interrupts round_trips rollbacks")
          + files("conformance", "indirect_losses reverted_edits tied_jobs saved_format promised_copies group_removal missing_copies replayed_flows")
          + files("conformance", "exact_numbers older_payloads numeric_keys restricted_redis old_bunqueue new_bunqueue deferred_adds deferred_ids")
          + files("conformance", "rejected_adds failing_servers mcp_undo erase_errors incomplete_undo superseded restored_work selected_jobs")
          + files("conformance", "group_order repeated_undo shared_keys scripted_undo") + files("attach", "removed_tab")),
    Stage("previews", "Previews name every effect that random programs show, and keep their promises", ["previews"]),
    Stage("agreement", "The UI, a connection, commands, MCP and REST report the same facts about random programs", ["agreement"]),
    Stage("verdicts", "The checks pass random programs whose work finishes, fail the others, and print fixes that work", ["verdicts"]),
    Stage("status", "Each add's status matches what workers received, and missing work is recovered once", ["status"]),
    Stage("redis-cases", "The conformance cases pass on BullMQ queues that --redis-port stores", files("conformance", "redis_port")),
    Stage("local-actions", "Replay, drain, obliterate and the other actions on local BullMQ and Bull queues",
          files("redis_server", "actions replay replay_requests")),
    Stage("reasons", "The reason and advice for each option and job state agree with what each library runs",
          files("redis_server", "reasons advice_versions")),
    Stage("compose", "The Compose example works across network namespaces", files("redis_server", "compose")),
    Stage("frameworks", "NestJS and Bull Board run on --redis-port; onceoverd run records the lines of adds", ["frameworks"]),
    Stage("rule-sets", "Playground lanes predict what real BullMQ 5 and 6 and bunqueue do", ["rule_sets"]),
    Stage("bad-input", "Invalid requests are rejected with specific errors", files("badinput", "wire")),
    Stage("bad-start", "Invalid flags and files are rejected with specific errors", files("badinput", "start")),
    Stage("bad-door", "Unauthorized HTTP requests are rejected", files("badinput", "door")),
    Stage("audit", "Dependencies have no known vulnerabilities", ["audit"], programs=()),
]

STAGES = MAIN + LINT + EXTENDED
QUICK_LINTS = ["format", "linters", "types", "tidy"]
GROUPS = {
    "main": [stage.name for stage in MAIN],
    "lint": [stage.name for stage in LINT],
    "quick-lint": QUICK_LINTS,
    "slow-lint": [stage.name for stage in LINT if stage.name not in QUICK_LINTS],
    "extended": [stage.name for stage in EXTENDED],
    "quick": ["build", "clippy", "unit", "format", "tidy", "dedup"],
    "npm": ["npm-api", "npm-package", "explore"],
    "attach": ["attach-fixes", "attach-reads", "attach-verdicts", "attach-checks", "attach-ui", "attach-setup"],
}


def select(names):
    """Returns the stages with these names or in these groups. Exits if a name is unknown."""
    wanted = {member for name in names for member in GROUPS.get(name, [name])}
    if unknown := wanted - {stage.name for stage in STAGES}:
        sys.exit(f"Unknown stage: {', '.join(sorted(unknown))}. `make test STAGES=list` describes the stages.")
    return [stage for stage in STAGES if stage.name in wanted]


def stage_of(test):
    """Returns the name of the stage that runs a file or a pytest node ID, both relative to this folder, or None."""
    matches = [(len(path), stage.name) for stage in STAGES for path in stage.tests if f"{test}/".startswith((f"{path}/", f"{path}::", f"{path}["))]
    return max(matches)[1] if matches else None
