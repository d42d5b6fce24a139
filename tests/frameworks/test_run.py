"""`onceoverd run` records the line of each add, and changes nothing in the program that it runs."""
import json
import os
import re
import shutil
import signal
import subprocess
from collections import Counter
from pathlib import Path

import pytest

from kit.assertions import PATIENCE_S, until
from kit.broker import ROOT, program
from kit.ephemeral import EphemeralBroker
from kit.mcp import Mcp
from kit.ports import reserve_port
from kit.rest import Client

TESTS = Path(ROOT) / "tests"
BUN = TESTS / "sdk/npm/node_modules/.bin/bun"
PACKAGES = {"attach": "bull3 bull4 bullmq5 bullmq513 bullmq6", "frameworks": "@nestjs bullmq jest", "sdk": "bunqueue"}
OPEN = "import { queue, flows } from './open.cjs';"
CLOSE = "await flows?.waitUntilReady(); await queue.close(); await flows?.close();"


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    folder = shutil.copytree(Path(__file__).parent / "run", tmp_path / "my shop")
    for name in ("node_modules", "temporary files"):
        (folder / name).mkdir()
    for suite, names in PACKAGES.items():
        for name in names.split():
            (folder / "node_modules" / name).symlink_to(TESTS / suite / "npm/node_modules" / name)
    monkeypatch.chdir(folder)


@pytest.fixture
def broker_options():
    """`run` notices every client, and another test's client may still reconnect to a port that the kernel assigns."""
    return {"port": reserve_port()}


def execute(*command, stdin="", **env):
    env = {**os.environ, "LIBRARY": "bullmq6", "TMPDIR": os.path.abspath("temporary files"), **env}
    return subprocess.run([*map(str, command)], input=stdin, env=env, capture_output=True, text=True, timeout=PATIENCE_S)


def run(port, *command, **env):
    return execute(program(), "run", "--check", "--port", port, "--", *command, **env)


def run_lines(port, *lines, **env):
    """The first of `lines` is line 2 of main.mjs."""
    Path("main.mjs").write_text("\n".join([OPEN, *lines, CLOSE]))
    return run(port, "node", "main.mjs", **env)


def rows(broker, *args):
    return [json.loads(line) for line in execute(program(), *args, "--json", "--port", broker.port).stdout.splitlines()]


def place(file, name):
    [line] = [number for number, text in enumerate(Path(file).read_text().splitlines(), 1) if f"'{name}'" in text]
    return {"file": file, "line": line}


@pytest.mark.parametrize("library", ["bullmq513", "bullmq5", "bullmq6", "bull4", "bunqueue"])
def test_each_add_has_its_line_in_every_front_end_after_a_restart(broker, library):
    done = run(broker.port, BUN if library == "bunqueue" else "node", "adds.cjs", LIBRARY=library)
    first, again, thrown = (place("adds.cjs", name) for name in ("first", "again", "thrown"))
    both = f"This add: `adds.cjs:{again['line']}`. The first: `adds.cjs:{first['line']}`."
    assert done.returncode == 3 and "1 not run, 3 rejected). 3 findings." in done.stderr and both in done.stderr, done.stderr
    assert done.stderr.startswith("Onceover: "), "the hook has made the program print a warning"
    broker.stop()
    broker.start()

    adds = rows(broker, "adds")
    once = ["first", "again", "innocent", "guilty", "thrown"] + ["parent", "child"] * (library != "bull4")
    assert Counter(add["name"] for add in adds) == Counter(once, left=50, right=50, bulk=2)
    assert [add["callers"][0] for add in adds] == [place("adds.cjs", add["name"]) for add in adds]
    [duplicate] = rows(broker, "adds", "--filter", f"caller:adds.cjs:{again['line']}")
    assert duplicate["firstCallers"][0] == first
    assert rows(broker, "why", "--queue", "mail", "order-7")[0]["recentAdds"][0]["callers"][0] == again
    assert thrown in [row["callers"][0] for row in rows(broker, "check") if row["code"] == "thrown-add"]
    drawer = broker.rpc({"type": "add", "seq": duplicate["seq"]})
    assert (drawer["callers"][0], drawer["firstCallers"][0]) == (again, first)
    assert broker.rpc({"type": "job", "id": drawer["row"]["jobId"]})["callers"][0] == first
    with Mcp("mcp", "--port", str(broker.port)) as mcp:
        assert both in mcp.call("check")[1]
    if library != "bunqueue":
        assert [add["callers"] for add in rows(broker, "adds", "redis://127.0.0.1")] == [add["callers"] for add in adds]


@pytest.mark.parametrize("library", ["bullmq5", "bullmq6", "bull4"])
def test_a_real_redis_gets_the_same_scripts_and_the_program_the_same_errors(broker, redis, library):
    Path("fixed.cjs").write_text("Date.now = () => 1_700_000_000_000;")
    command = ["node", "--require", "./fixed.cjs", "adds.cjs"]
    redis("CONFIG", "SET", "slowlog-log-slower-than", "0", "slowlog-max-len", "10000")

    def record(*launcher):
        redis("FLUSHALL")
        redis("SLOWLOG", "RESET")
        done = execute(*launcher, *command, LIBRARY=library, PORT=str(redis.port))
        scripts = [repr(entry[3]) for entry in redis("SLOWLOG", "GET", "-1") if "eval" in repr(entry[3][0])]
        # Bull sends a random token.
        return done, [re.sub(r"[0-9a-f-]{36}", "", script) for script in scripts]

    plain, expected = record()
    hooked, scripts = record(program(), "run", "--port", broker.port, "--")
    assert len(scripts) > 100 and scripts == expected
    assert "No client connected" in hooked.stderr and hooked.stderr.count(f"adds jobs on 127.0.0.1:{redis.port}") == 1
    assert "circular" in plain.stdout and hooked.stdout == plain.stdout


@pytest.mark.parametrize("library", ["bullmq5", "bullmq6", "bull4"])
def test_adds_with_extra_waits_keep_their_lines_and_plain_adds_need_no_promise_hooks(broker, library):
    done = run(broker.port, "node", "waits.cjs", LIBRARY=library)
    assert done.stdout == "async ID 0\n", done.stderr
    names = ["early", "bulk", "patched", "late", "alone"] + ["repeated"] * (library != "bullmq6")
    assert {add["name"]: add["callers"][0] for add in rows(broker, "adds")} == {name: place("waits.cjs", name) for name in names}


@pytest.mark.parametrize("library", ["bullmq513", "bullmq6", "bull4"])
def test_a_call_site_follows_its_add_and_survives_a_lost_script_or_connection(broker, library):
    lines = [
        "const client = await (queue.backend?.client ?? queue.client); await queue.add('first', {});",
        "await client.script('flush'); await queue.add('flushed', {});",
        "client.stream.write = () => client.stream.destroy(); queue.on('error', () => {}); await queue.add('resent', {});",
        "await client.ping(); const sent = []; const { stream } = client; const { write } = stream;",
        "stream.write = (bytes) => sent.push(String(bytes).includes('main.mjs')) && write.call(stream, bytes);",
        "await queue.add('watched', {}); console.log(sent.join());",
    ]
    done = run_lines(broker.port, *lines, LIBRARY=library)
    assert (done.stdout, done.stderr) == ("false,true\n", "Onceover: 4 adds (4 pending). No findings.\n")
    assert [add["callers"] for add in rows(broker, "adds")] == [[place("main.mjs", name)] for name in ["first", "flushed", "resent", "watched"]]


def test_a_late_call_site_belongs_only_to_the_previous_request_and_reaches_its_duplicates(broker):
    script = """const { Queue } = require('bullmq6');
        const connection = { host: '127.0.0.1', port: Number(process.env.PORT) };
        const [one, two] = [1, 2].map(() => new Queue('mail', { connection }));
        const call = async (queue, ...args) => (await queue.backend.client).call(...args);
        const send = (queue, line) => call(queue, 'onceover', 'callsite', JSON.stringify({ callers: [{ file: 'a.js', line }] }));
        for (const queue of [one, two]) await queue.waitUntilReady().then(() => call(queue, 'ping'));
        await one.add('first', {}, { jobId: 'a' });
        await two.add('again', {}, { jobId: 'a' });
        await send(two, 2);
        await send(one, 1);
        await send(one, 3);
        await one.add('other', {});
        await call(one, 'ping');
        await send(one, 4);
        process.exit();"""
    assert execute("node", "-e", f"(async () => {{ {script} }})()", PORT=str(broker.port)).returncode == 0
    lines = [[caller["line"] for caller in add.get("callers", []) + add.get("firstCallers", [])] for add in rows(broker, "adds")]
    assert lines == [[1], [2, 1], []]


def test_an_add_whose_response_is_dropped_keeps_its_line():
    with EphemeralBroker() as broker:
        Client(broker).good("POST", "/testing/faults", {"queue": "mail", "fault": "drop-response", "count": 1})
        run_lines(broker.port, "await queue.add('dropped', {});")
        assert [add["callers"] for add in rows(broker, "adds")] == [[place("main.mjs", "dropped")]] * 2


def test_a_check_is_incomplete_if_one_add_went_to_another_server(redis):
    Path("one.mjs").write_text(f"{OPEN} await queue.add('a', {{}}); {CLOSE}")
    done = run(0, "sh", "-c", f"node one.mjs && PORT={redis.port} node one.mjs")
    assert done.returncode == 1 and "1 add (1 pending). No findings, but the check is incomplete." in done.stderr


def test_a_temporary_broker_names_an_intended_duplicate_and_the_setup_line_is_harmless_in_node():
    setup = re.search(r"```js\n(.*)", Path(ROOT, "docs/run.md").read_text())[1]
    done = run_lines(0, setup, *(f"await queue.add('a', {{ total: {total} }}, {{ deduplication: {{ id: 'k' }} }});" for total in (1, 2)))
    assert done.returncode == 0 and "No findings" in done.stderr and "This add: `main.mjs:4`. The first: `main.mjs:3`." in done.stderr


def test_bun_gets_the_same_stack_for_an_add_that_the_broker_rejects(broker):
    add = "await queue.addBulk([{ name: 'a', data: {}, opts: { priority: 'high' } }]);"
    Path("bad.mjs").write_text(f"{OPEN}\nasync function main() {{ {add} }}\nmain().catch((e) => {{ console.log(e.stack); process.exit(); }});")
    plain = execute(BUN, "bad.mjs", LIBRARY="bunqueue", PORT=str(broker.port))
    hooked = run(broker.port, BUN, "bad.mjs", LIBRARY="bunqueue")
    assert "async main" in plain.stdout and hooked.stdout == plain.stdout
    assert "1 add (1 rejected). 1 finding." in hooked.stderr


def test_an_add_inside_another_add_keeps_its_line_and_its_error_stays_unhandled_in_bun(broker):
    lines = [
        f"{OPEN} let inner;",
        "const addInner = () => { inner ??= queue.addBulk([{ name: 'inner', data: {} }]); };",
        "await queue.add('outer', {}, { durable: true, get delay() { addInner(); } });",
        "await inner;",
        "queue.add('ignored', {}, { get delay() { throw new Error('no delay'); } });",
    ]
    Path("nested.mjs").write_text("\n".join(lines))
    done = run(broker.port, BUN, "nested.mjs", LIBRARY="bunqueue")
    assert done.returncode == 1 and "error: no delay" in done.stderr, done.stderr
    expected = {name: place("nested.mjs", name) for name in ["inner", "outer", "ignored"]}
    assert {add["name"]: add["callers"][0] for add in rows(broker, "adds")} == expected


def test_bun_without_the_setup_line_gets_that_advice_and_no_other(broker):
    add = "await require('./open.cjs').queue.add('a', {});"
    Path("bare.mjs").write_text(f"delete process.env.ONCEOVER_HOOK; {add} process.exit();")
    done = run(broker.port, BUN, "bare.mjs", LIBRARY="bunqueue")
    assert "1 add arrived without a source line" in done.stderr
    assert "real Redis" not in done.stderr


def test_source_maps_of_a_compiled_nest_application(broker):
    flags = "--noCheck --sourceMap --experimentalDecorators --module nodenext --target es2022 --outDir dist".split()
    assert execute(f"{ROOT}/packaging/npm/node_modules/.bin/tsc", *flags, "nest.mts").returncode == 0
    done = run(broker.port, "node", "dist/nest.mjs")
    assert (done.returncode, done.stderr) == (0, "Onceover: 1 add (1 pending). No findings.\n")
    assert rows(broker, "adds")[0]["callers"][0] == place("nest.mts", "nest")


def test_jest_with_the_setup_line_of_the_manual(broker):
    Path("setup.js").write_text(re.search(r"```js\n(.*)", Path(ROOT, "docs/run.md").read_text())[1])
    Path("package.json").write_text(json.dumps({"jest": {"setupFiles": ["./setup.js"], "testTimeout": round(PATIENCE_S * 1000)}}))
    start = "const { queue, flows } = require('./open.cjs');"
    Path("a.test.js").write_text(f"{start}\ntest('a', async () => {{\nawait queue.add('jest', {{}});\n{CLOSE} }});")
    done = run(broker.port, "node", "node_modules/jest/bin/jest.js", LIBRARY="bullmq")
    assert done.returncode == 0, done.stderr
    assert rows(broker, "adds")[0]["callers"][0] == place("a.test.js", "jest")


def test_threads_and_child_processes_that_share_a_helper():
    Path("helper.mjs").write_text(f"{OPEN}\nexport const send = async (n) => {{ await queue.add('a', {{ n }}, {{ jobId: 'a' }}); {CLOSE} }};")
    for number, name in enumerate(["child", "thread"]):
        Path(f"{name}.mjs").write_text(f"import {{ send }} from './helper.mjs';\nawait send({number});")
    done = run(0, "node", "-e", "child_process.execSync('node child.mjs'); new worker_threads.Worker('./thread.mjs', { execArgv: [] })")
    assert "This add: `helper.mjs:2`, called from `thread.mjs:2`. The first: `helper.mjs:2`, called from `child.mjs:2`." in done.stderr


@pytest.mark.parametrize("library", ["bullmq6", "bunqueue"])
@pytest.mark.parametrize("stack", ["standard(error, frames)", "frames"])
def test_a_program_keeps_its_stack_settings_and_each_caller_of_a_helper_its_line(broker, library, stack):
    lines = [
        f"{OPEN} const send = async (name) => {{ await queue.add(name, {{}}); }};",
        "const standard = Error.prepareStackTrace;",
        f"const format = (error, frames) => {stack};",
        "Object.assign(Error, { stackTraceLimit: 0, prepareStackTrace: format });",
        "for (let round = 0; round < 3; round++) {",
        "  await send('left');",
        "  await send('right');",
        "}",
        f"console.log(`${{Error.stackTraceLimit}} ${{Error.prepareStackTrace === format}}`); {CLOSE}",
    ]
    Path("own.mjs").write_text("\n".join(lines))
    done = run(broker.port, BUN if library == "bunqueue" else "node", "own.mjs", LIBRARY=library)
    assert done.stdout == "0 true\n", done.stderr
    assert [add["callers"][1] for add in rows(broker, "adds")] == [place("own.mjs", name) for name in ["left", "right"] * 3]


def test_an_ignored_error_stays_unhandled_and_is_not_held_against_the_next_command(broker):
    done = run_lines(broker.port, "await queue.add('a', {}, { jobId: 'a-undefined' });", "queue.add('a', {}, { jobId: 'a:b' });")
    assert done.returncode == 1 and "Error: Custom Id cannot contain :" in done.stderr
    assert "2 findings" in done.stderr and "Added at `main.mjs:3`." in done.stderr
    assert rows(broker, "why", "--queue", "mail", "a:b")[0]["recentAdds"][0]["callers"] == [{"file": "main.mjs", "line": 3}]
    done = run_lines(broker.port, "await queue.add('b', {}, { jobId: 'a-1' });")
    assert (done.returncode, done.stderr) == (0, "Onceover: 1 add (1 pending). No findings.\n")


def test_a_flush_keeps_thrown_adds_and_is_reported(broker):
    flush = "await (await queue.backend.client).flushdb();"
    run_lines(broker.port, "await flows.add({ name: 'a', queueName: 'new', opts: { jobId: 'a:b' } }).catch(() => {});")
    done = run_lines(broker.port, "await queue.add('a', {});", flush)
    assert done.returncode == 1 and "the check is incomplete" in done.stderr and "up to 1 more add" in done.stderr
    assert [(row["code"], row["queue"]) for row in rows(broker, "check")] == [("thrown-add", "new")]


def test_a_process_that_outlives_the_command_runs_and_sends_no_callers(broker):
    env = json.loads(run(broker.port, "node", "-p", "JSON.stringify(process.env)").stdout)
    Path("late.mjs").write_text(f"{OPEN} await queue.add('late', {{}}); {CLOSE}")
    assert execute("node", "late.mjs", **env).returncode == 0
    assert [add.get("callers") for add in rows(broker, "adds")] == [None]


def test_a_hook_folder_that_others_can_write_to_is_refused():
    folder = Path(f"temporary files/onceover-run-{os.geteuid()}")
    folder.mkdir()
    folder.chmod(0o777)
    done = run(0, "echo", "ran")
    assert (done.returncode, done.stdout) == (1, "") and "is not a private folder" in done.stderr


def test_an_unknown_version_is_left_alone_with_one_warning():
    Path("old.mjs").write_text(f"{OPEN} await queue.add({{ user: process.argv[2] }}); {CLOSE}")
    done = run(0, "sh", "-c", "node old.mjs ada && node old.mjs bob", LIBRARY="bull3")
    assert done.returncode == 0 and done.stderr.count("does not recognize bull 3.") == 1 and "2 adds (2 pending)" in done.stderr


@pytest.mark.parametrize("broker_options", [{"env": {"AUTH_TOKENS": "s/cret@1"}}])
def test_a_broker_with_a_token(broker):
    refused = run(broker.port, "echo", "ran")
    assert (refused.returncode, refused.stdout) == (1, "") and "AUTH_TOKENS" in refused.stderr
    Path("url.cjs").write_text("""const queue = new (require('bullmq6').Queue)('mail', { connection: { url: process.env.REDIS_URL } });
        queue.add('a').then(() => queue.close());""")
    assert run(broker.port, "node", "url.cjs", AUTH_TOKENS="s/cret@1").stderr == "Onceover: 1 add (1 pending). No findings.\n"


def test_streams_options_and_exit_codes_pass_through(redis):
    script = "console.log(fs.readFileSync(0, 'utf8'), process.title, fs.statSync(path.join(process.env.ONCEOVER_HOOK, '../../..')).mode & 0o777)"
    done = run(reserve_port(), "node", "-e", f"{script}; process.exit(7)", stdin="typed", NODE_OPTIONS="--title=mine")
    assert (done.returncode, done.stdout) == (7, f"typed mine {0o700}\n")
    assert "Web UI: http://" in done.stderr and "No client connected" in done.stderr
    commands = (["./missing"], ["./open.cjs"], ["sh", "-c", "kill $$"], ["true"])
    assert [run(reserve_port(), *command).returncode for command in commands] == [127, 126, 143, 1]
    assert "sh -c" in run(0, "node main.js").stderr
    assert list(Path("temporary files").glob("*/*.jsonl")) == []
    refused = run(redis.port, "echo", "ran")
    assert (refused.returncode, refused.stdout) == (1, "") and "is not an Onceover broker" in refused.stderr


@pytest.mark.parametrize("send", [os.kill, os.killpg])
def test_an_interrupt_arrives_once_and_the_temporary_broker_survives_it(send):
    script = """const { queue } = require('./open.cjs');
        process.on('SIGINT', () => console.log('interrupted'));
        process.on('SIGTERM', () => queue.add('last', {}).then(() => process.exit(9)));
        setInterval(() => {}, 1000);
        console.log('ready');"""
    command = [program(), "run", "--port", "0", "--", "node", "-e", script]
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen(command, env={**os.environ, "LIBRARY": "bull4"}, text=True, start_new_session=True, **pipes) as process:
        assert process.stdout.readline() == "ready\n"
        send(process.pid, signal.SIGINT)
        assert process.stdout.readline() == "interrupted\n"
        process.terminate()
        assert (process.wait(PATIENCE_S), process.stdout.read()) == (9, "")
        assert "1 add (1 pending)" in process.stderr.read()


def test_a_signal_ends_a_slow_summary(broker):
    script = f"trap '' TERM; kill -STOP {broker.process.pid}; echo stopped"
    command = [program(), "run", "--check", "--port", str(broker.port), "--", "sh", "-c", script]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:

        def has_ended():
            process.terminate()
            return process.poll() is not None

        try:
            assert process.stdout.readline() == "stopped\n"
            until("the summary is interrupted", has_ended)
        finally:
            broker.process.send_signal(signal.SIGCONT)
        assert process.returncode == 1 and "Interrupted before" in process.stderr.read()


def test_caller_text_is_bounded_and_escaped_and_a_replay_has_none(broker):
    long = json.dumps({"callers": [{"file": "é" * 400 + "\x1b[2J", "line": 1}] * 9})
    with broker.connect() as wire:
        for site in (long, "not JSON", '{"callers": [{"file": "a", "line": -1}]}', "x" * 100_000):
            assert wire.call("PUSH", queue="mail", name="a", data={}, callSite=site)["ok"]
        assert wire.call("PUSH", queue="mail", name="a", data={}, callSite=[long[:99], long[99:]])["ok"]
    broker.replay(1)
    lengths = [[len(caller["file"]) for caller in add.get("callers", [])] for add in rows(broker, "adds")]
    assert lengths == [[301] * 5, [], [], [], [301] * 5, []]
    text = execute(program(), "adds", "--port", broker.port).stdout
    assert "[2J" in text and "\x1b" not in text
