//! The sandbox and its limits. `tests/redis_server` compares the results of ordinary scripts with those of Redis.

use super::*;

/// Replies with a command's words.
struct Echo;

impl Host for Echo {
    fn call(&mut self, args: &[&[u8]]) -> Result<Reply, Error> {
        match args {
            [b"fail"] => Ok(Reply::Error(Error::fixed("WRONGTYPE failed"))),
            [b"stop"] => Err(Error::fixed("OOM full.")),
            _ => Ok(Reply::bulk(args.join(&b' '))),
        }
    }

    fn key_count(&self) -> usize {
        1_000
    }

    fn has_command(&self, _: &[u8]) -> bool {
        true
    }
}

const SMALL: Limits = Limits { steps: 20_000, time: Duration::MAX, memory: 8 << 20, value_bytes: 1 << 16 };

fn scripts(limits: Limits) -> Scripts {
    Scripts::new(Rc::new(RefCell::new(Echo)), limits).unwrap()
}

fn run(scripts: &mut Scripts, source: &str) -> Reply {
    scripts.load(source.as_bytes()).and_then(|id| scripts.run(&id, &[b"key"], &[b"arg"])).into()
}

/// Checks that each script fails with the text, and that the next script still runs.
fn assert_errors(limits: Limits, cases: &[(&str, &str)]) {
    let mut scripts = scripts(limits);
    for (source, text) in cases {
        let reply = run(&mut scripts, source);
        assert!(matches!(&reply, Reply::Error(error) if error.0.contains(text)), "{source}: {reply:?}");
        assert_eq!(run(&mut scripts, "return #string.rep(KEYS[1], 100000)"), Reply::Integer(300_000), "{source}");
    }
}

#[test]
fn numbers_reach_commands_with_all_their_digits() {
    let reply = run(&mut scripts(SMALL), "return redis.call(KEYS[1], ARGV[1], 1798329600000 * 4096 + 1, 0.5, -3)");
    assert_eq!(reply, Reply::bulk("key arg 7365958041600001 0.5 -3"));
}

#[test]
fn a_command_error_keeps_its_code_and_is_caught_as_text() {
    let mut scripts = scripts(SMALL);
    let reply = run(&mut scripts, "redis.call('fail')");
    assert!(matches!(&reply, Reply::Error(error) if error.0.starts_with("WRONGTYPE failed script: ")), "{reply:?}");
    assert_eq!(run(&mut scripts, "return select(2, pcall(redis.call, 'fail'))"), Reply::bulk("WRONGTYPE failed"));
    let handled = "return select(2, xpcall(function() redis.call('fail') end, function(raised) return raised.err end))";
    assert_eq!(run(&mut scripts, handled), Reply::bulk("WRONGTYPE failed"));
    assert_eq!(run(&mut scripts, "return redis.pcall('fail').err"), Reply::bulk("WRONGTYPE failed"));
    let reply = run(&mut scripts, "return select(2, pcall(cjson.decode, '[1,'))");
    assert_eq!(reply, Reply::bulk("Expected value at character 4"));
}

#[test]
fn runaway_scripts_are_stopped() {
    let stopped = "stopped after 20000 steps";
    assert_errors(
        SMALL,
        &[
            ("while true do end", stopped),
            ("while true do pcall(function() while true do end end) end", stopped),
            ("local function spin() while true do end end while true do xpcall(spin, spin) end", stopped),
            ("return string.find(string.rep('a', 40), string.rep('a*', 40) .. 'b')", stopped),
            ("return string.rep('x', 16 * 2^20)", "not enough memory"),
            ("local all = {} for i = 1, 99 do all[i] = string.rep('x', 2^20 + i) end", "not enough memory"),
            (
                "local s, all = string.rep('x', 9999) for i = 1, 999 do all = {all, redis.call(s, i)} end",
                "not enough memory",
            ),
            (r"cmsgpack.unpack('\221\0\8\0\0' .. string.rep('\144', 2^19))", "not enough memory"),
        ],
    );
}

#[test]
fn a_script_that_works_through_the_keys_may_exceed_the_step_limit() {
    assert_eq!(run(&mut scripts(SMALL), "for i = 1, 20000 do redis.call(i) end return 1"), Reply::Integer(1));
    assert_errors(SMALL, &[("while true do redis.call('get') end", "stopped after 20000 steps")]);
}

#[test]
fn every_limit_counts_as_a_stop_and_no_other_error_does() {
    let mut scripts = scripts(SMALL);
    for (source, is_stopped) in [
        ("pcall(function() while true do end end)", true),
        ("pcall(redis.pcall, 'stop') return 1", true),
        ("string.rep('x', 16 * 2^20)", true),
        (r"cmsgpack.unpack('\221\0\8\0\0' .. string.rep('\144', 2^19))", true),
        ("return string.rep('x', 70000)", true),
        ("cjson.encode(string.rep('x', 70000))", true),
        ("redis.pcall(string.rep('x', 70000))", true),
        ("error('mine')", false),
        ("redis.call('fail')", false),
        ("redis.call({})", false),
        ("cjson.decode('[')", false),
    ] {
        let id = scripts.load(source.as_bytes()).unwrap();
        assert_eq!(scripts.run(&id, &[], &[]).is_err(), is_stopped, "{source}");
    }
}

#[test]
fn a_slow_script_is_stopped_before_it_uses_all_its_steps() {
    let mut scripts = scripts(Limits { steps: u64::MAX, time: Duration::from_millis(20), ..SMALL });
    let reply = run(&mut scripts, "while true do end");
    assert!(matches!(&reply, Reply::Error(error) if error.0.contains("stopped after 20ms")), "{reply:?}");
}

#[test]
fn large_and_deep_values_are_refused() {
    assert_errors(
        SMALL,
        &[
            ("local t = {} t[1] = t return t", "too deeply nested"),
            ("local t = {} for i = 1, 60 do t = {t, t} end return t", "too large"),
            ("local t = {} t.t = t return cjson.encode(t)", "excessive nesting"),
            ("local t = {} for i = 1, 60 do t = {t, t} end return cjson.encode(t)", "too large"),
            ("return cjson.encode({[1e9] = 1})", "sparse"),
            ("return cjson.decode(string.rep('[', 100000))", "too many nested"),
            (r"return cmsgpack.unpack(string.rep('\145', 100000))", "Too many nested"),
            (r"return cmsgpack.unpack(string.rep('\1', 100000))", "Too many values"),
            (r"return cmsgpack.unpack('\221\255\255\255\255')", "Missing bytes"),
            ("local s = string.rep('x', 40000) return redis.call(s, s)", "larger than 65536 bytes"),
        ],
    );
}

#[test]
fn scripts_cannot_load_code_or_change_their_environment() {
    let mut scripts = scripts(SMALL);
    for name in "load loadstring loadfile dofile require package os io debug getfenv setfenv coroutine print".split(' ')
    {
        let reply = run(&mut scripts, &format!("return {name}"));
        let text = format!("nonexistent global variable '{name}'");
        assert!(matches!(&reply, Reply::Error(error) if error.0.contains(&text)), "{reply:?}");
    }
    assert_errors(
        SMALL,
        &[
            ("leak = 1", "readonly"),
            ("rawset(_G, 'leak', 1)", "readonly"),
            ("setmetatable(_G, nil)", "readonly"),
            ("redis.call = nil", "readonly"),
            ("string.rep = nil", "readonly"),
            ("getmetatable('').__index = nil", "readonly"),
            ("\x06\x03\x00", "Error compiling script"),
            ("\x1bLua", "Error compiling script"),
        ],
    );
}
