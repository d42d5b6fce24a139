"""The tests that a changed path can affect, for `make test-changed`.

The first rule with a matching pattern applies, and `*` also matches `/`. A rule lists stages, groups, files in `tests`, and single Rust
tests as `unit::NAME`. A Python file in `tests` needs no rule, because its imports decide. Any other path selects everything.

Almost every test passes through the UI or `crates/views`. Their rules list the stages that check that code, not all that run it.
"""
ALWAYS = "tidy"
LINTS = {
    ".rs": "format clippy",
    ".py": "linters",
    **dict.fromkeys([".ts", ".mts", ".cts", ".js", ".mjs", ".cjs", ".svelte"], "linters"),
}

RUST = "unit rustdoc"
UI_SOURCE = "format ui-check ui-test"
# `looks` opens every screen, drawer and dialog.
UI = f"{UI_SOURCE} browser looks budget"

RULES = [
    # The manual, whose commands, programs and tables are tested.
    ("README.md", "docs readme install/test_npm.py"),
    ("docs/bullmq.md", "docs attach/test_server.py attach/test_check_limits.py"),
    ("docs/cli.md", "docs unit::command_guide_lists_each_command_and_only_flags_that_exist"),
    ("docs/cli-reference.md", "docs unit::the_command_reference_is_current"),
    ("docs/clients.md", "docs readme fleet/test_values.py"),
    ("docs/commands.md", "docs unit::commands_are_documented_as_they_are_decoded"),
    ("docs/comparison.md", "docs unit::comparison_page_matches_the_rule_sets"),
    ("docs/grafana.json", "http/test_metrics.py"),
    ("docs/http.md", "docs proxy unit::the_manual_describes_every_route"),
    ("docs/limits.md", "docs hostile/test_limits.py"),
    ("docs/options.md", "docs readme"),
    ("docs/redis-server.md", "docs redis_server/test_libraries.py"),
    ("docs/run.md", "docs frameworks/test_run.py"),
    ("docs/settings.md", "docs unit::settings_page_lists_the_broker_flags"),
    ("docs/strategies.md", "docs reasons"),
    ("docs/testing.md", "docs wheel install/test_npm.py"),
    ("docs/*.md", "docs"),
    ("docs/*.png docs/*.gif ARCHITECTURE.md CHANGELOG.md CONTRIBUTING.md tests/lint/*.txt", "linters"),

    ("ui/src/*.test.ts ui/src/test/*", UI_SOURCE),
    ("ui/src/bindings/*", f"{UI_SOURCE} unit actions ordering"),
    ("ui/src/lib/durations.ts", f"{UI} composer settings types npm-api"),
    ("ui/src/lib/blankAdd.ts ui/src/lib/endpoint.ts ui/src/code/*", f"{UI} codegen readme redis_server/test_app.py"),
    ("ui/src/composer/*", f"{UI} composer redis_server/test_replay.py attach/test_drawers.py attach/test_plan_dialogs.py"),
    ("ui/src/playground/* ui/src/screens/Playground.svelte", f"{UI} playground codegen"),
    ("ui/src/whatif/* ui/src/screens/Rules.svelte", f"{UI} whatif codegen browser/test_lesson.py"),
    ("ui/src/history/* ui/src/alerts/* ui/src/screens/History.svelte", f"{UI} history attach/test_history.py attach/test_alerts.py"),
    ("ui/src/connections/*", f"{UI} attach-ui ordering"),
    ("ui/src/settings/* ui/src/screens/Settings.svelte", f"{UI} settings attach/test_move.py"),
    ("ui/src/start/* ui/src/screens/Start.svelte", f"{UI} readme redis_server/test_app.py"),
    ("ui/src/platform/*", f"{UI} delays ordering proxy window desktop cli/test_web_ui.py"),
    ("ui/src/*[aA]ction* ui/src/*Menu.svelte ui/src/*/Palette.svelte ui/src/*/BulkBar.svelte ui/src/lib/harmless.ts", f"{UI} actions"),
    ("ui/src/*", f"{UI} lists rows keyboard markup redis_server/test_app.py"),

    ("crates/*/tests/*", "unit simulations"),
    ("crates/*_tests.rs src-tauri/*_tests.rs", "unit"),
    ("crates/sim/src/* fuzz/src/* fuzz/tests/* fuzz/corpus/*", "simulations rustdoc"),
    ("crates/bench/src/*", "instructions rustdoc"),
    ("crates/views/src/*",
     f"{RUST} cli http one-server browser redis-server sentences reasons conformance attach-checks attach-verdicts previews agreement check"),
    ("src-tauri/src/*", f"{RUST} window desktop ends maintenance install"),

    ("packaging/npm/src/hook/*", "types npm frameworks"),
    ("packaging/npm/src/*", "types npm"),
    ("packaging/python/*", "types wheel"),
    ("examples/*", "types npm-package wheel compose"),
    ("tests/dedup/*.json", "dedup"),
]
