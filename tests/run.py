#!/usr/bin/env python3
"""Runs the stages of `stages.py`. `JOBS` sets the number of pytest workers.

    run.py STAGE...          runs these stages or groups
    run.py --since COMMIT    runs the stages that the changes since that commit can affect; add stages to limit them, or `list`
    run.py list              describes the stages
"""
import argparse
import os
import resource
import subprocess
import sys

from stages import GROUPS, LINT, MAIN, STAGES, Stage, select
from suite import changes, order
from suite.builds import BUILD_UI, ROOT, TARGET, build_commands
from suite.steps import Runner, Step
from suite.summary import PYTEST, summarize

LOGS = TARGET / "test-logs"
# The default on macOS is 256, which is too few for tests that run in parallel.
MIN_OPEN_FILES = 4096


def command_step(name: str, commands: list[list[str]]) -> Step:
    step = Step(name, LOGS)
    for command in commands:
        step.commands.append([*command, "--no-build", f"--record={step.records}"] if "pytest" in command else command)
    return step


def pytest_step(stages: list[Stage]) -> Step:
    """Runs the Python tests of all these stages together."""
    names = ",".join(stage.name for stage in stages)
    paths = dict.fromkeys("tests/" + path.split("::")[0] for stage in stages for path in stage.tests)
    cores = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    # Tests spend about half of their time waiting for servers.
    workers = os.environ.get("JOBS") or str(min(2 * cores, 16))
    flags = ["--quiet", f"--numprocesses={workers}", "--dist=worksteal", f"--stages={names}"]
    return command_step(PYTEST, [[sys.executable, "-m", "pytest", *flags, *paths]])


def uses_cargo(stage: Stage) -> bool:
    return any(command[0] == "cargo" for command in stage.commands)


def run_stages(stages: list[Stage]) -> int:
    LOGS.mkdir(parents=True, exist_ok=True)
    runner = Runner()
    builds = build_commands(stages)
    if not builds and any(uses_cargo(stage) or stage.name == "ui-build" for stage in stages):
        builds = [BUILD_UI]
    if builds:
        runner.run([Step("build", LOGS, builds)])
    if all(step.has_passed for step in runner.steps):
        # The steps that need Cargo's lock run one at a time, and use the CPU time that the others spend waiting.
        with_cargo = [command_step(stage.name, stage.commands) for stage in stages if uses_cargo(stage)]
        others = [command_step(stage.name, stage.commands) for stage in stages if stage.commands and not uses_cargo(stage)]
        if with_tests := [stage for stage in stages if stage.tests]:
            others.append(pytest_step(with_tests))
        runner.run(with_cargo, others)
    if os.environ.get("UPDATE_SLOW_TESTS") == "1":
        order.update_slow_tests([result for step in runner.steps if step.name == PYTEST for result in step.totals().results])
    print("\n".join(summarize(runner.steps, runner.elapsed(), LOGS)))
    return 0 if all(step.has_passed for step in runner.steps) else 1


def describe_stages() -> None:
    for stage in STAGES:
        print(f"{stage.name:<18}{'main' if stage in MAIN else 'lint' if stage in LINT else 'extended':<10}{stage.about}")
    for name, members in GROUPS.items():
        print(f"{name:<18}{'group':<10}{' '.join(members)}")


def set_up(stages: list[Stage]) -> bool:
    names = {stage.name for stage in stages}
    for mode, group in (("test-all", "extended"), ("lint", "lint"), ("test", "main")):
        if names.intersection(GROUPS[group]) and subprocess.call([ROOT / "scripts/setup", mode]) != 0:
            return False
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if 0 <= soft < MIN_OPEN_FILES:
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(MIN_OPEN_FILES, hard), hard))
    # Otherwise every worker, and every Python program that a test starts, would compile the same modules again.
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, usage=argparse.SUPPRESS)
    parser.add_argument("names", nargs="*", help=argparse.SUPPRESS)
    parser.add_argument("--since", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.names == ["list"] and options.since is None:
        describe_stages()
        return 0
    if options.since is None:
        stages = select(options.names or ["main"])
    else:
        stages = changes.select_changed(options.since)
        if not stages or options.names == ["list"]:
            return 0
        if options.names:
            allowed = {stage.name for stage in select(options.names)}
            stages = [stage for stage in stages if stage.name in allowed]
        if not stages:
            print(f"None of them is in STAGES='{' '.join(options.names)}', so no test ran.")
            return 0
    return run_stages(stages) if set_up(stages) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
