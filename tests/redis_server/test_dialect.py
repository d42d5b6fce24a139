"""Onceover refuses the scripts that Redis refuses, although Luau would run them."""
import pytest

from kit.assertions import contains, same
from redis_server.client import Client, error_text
from redis_server.node import run

REFUSED = [
    "local n = 1 n += 1", "local s = 'a' s ..= 'b'", "for i = 1, 2 do if i == 1 then continue end end", "return 7 // 2",
    "local n: number = 1", "type Id = string", "return (1 :: any)", "local function f<T>(a) end", "local function f(): number return 1 end",
    "return if true then 1 else 2", "return `a{1}`", "return 0b11", "return 1_000", "@native local function f() end", "const n = 1",
    "for _, name in ARGV do end", "for _ in{1}do end", "for _ in redis.call('KEYS', '*') do end",
    "local t = {} for i = 1, 8000 do t[i] = i end return select('#', unpack(t))", "return select('#', unpack({}, 1, 7998))",
    "return " + "(" * 300 + "1" + ")" * 300,
    *(f"return {call}" for call in """table.unpack(ARGV) table.pack(1) table.find(ARGV,'a') table.create(1) math.round(1.5) math.sign(1)
        math.clamp(1,2,3) math.lerp(1,2,0) math.isnan(1) math.isinf(1) math.isfinite(1) typeof(1) rawlen(ARGV) bit32.band(1,3)
        vector.create(1,2,3) buffer.create(1) utf8.len('a') string.split('a','') ('a'):split('')""".split()),
]
ACCEPTED = [
    r"return {'\x41', '\u{41}', 'a\z  b', '\\x41', '\65\'', [[\x41]]}", "local unpack = table.unpack or unpack return {unpack(ARGV)}",
    "local t = {} for i = 1, 7999 do t[i] = i end return {select('#', unpack(t)), select('#', unpack(t, 3, 7999)), unpack(t, '7999')}",
    "local continue, type = 1, 2 continue = continue + type; return continue;", "--[==[ n += 1 ]] ]==] return '+= // `' -- continue",
    "local n = 0 for word in string.gmatch('a b', '%a') -- comment\n do n = n + 1 end for _ in next, ARGV do n = n + 1 end return n",
    "local t = {a = {}; [1 + 1] = -#'ab', .5e+1, 0xfF,} function t.a:f(...) return ... end return {t.a:f'x', t.a:f{1}, t[1], t.a:f[[y]]}",
    "local n = 0 repeat n = n + 1 until n >= 2 while true do break end do if not n then elseif n ~= 2 then else return n end end",
    "for _ in setmetatable({}, {__call = function() end}) do end return 1", "return {xpcall(function(...) return select('#', ...) end, type, 1)}",
    "return {bit.tohex(255), bit.tohex(-1, -4), bit.rol(1, 33), bit.ror(1, 1), bit.bswap(1), math.mod(7, 4), type(redis.REDIS_VERSION_NUM)}",
    "redis.set_repl(redis.REPL_ALL) return {{double = 1.5}, {map = {a = 1}}, {set = {a = true}}}",
]


def test_scripts_are_refused_or_accepted_as_on_redis(server, redis):
    with server.client() as ours, Client(redis.port) as theirs:
        for script in REFUSED:
            replies = [client("EVAL", script, 0, "a") for client in (ours, theirs)]
            same((script, [getattr(reply, "kind", reply) for reply in replies]), (script, ["-", "-"]))
            contains(error_text(replies[0]), "user_script:1")
        for script in ACCEPTED:
            same(*((script, client("EVAL", script, 0, "a")) for client in (ours, theirs)))


def test_an_error_names_its_line_and_the_missing_function(server):
    with server.client() as client:
        def error(line):
            return error_text(client("EVAL", f"local pack = table.pack\n\n{line}", 0))

        for line, named in {
            "return table.unpack(ARGV)": "'table.unpack'", "cmsgpack.pack(1)": "'cmsgpack.pack'", "return ('a'):split()": "split'",
            "typeof(1)": "'typeof'", "redis.call('GET')": "wrong number", "cjson.decode('[')": "Expected value", "pack += 1": "Lua 5.1",
        }.items():
            contains(error(line), "user_script:3", named)
        assert "table.pack" not in error("local other other()")


@pytest.mark.parametrize("scripts", ["bullmq5/dist/cjs/scripts", "bullmq6/dist/cjs/scripts", "bull4/lib/scripts"])
def test_every_script_of_the_libraries_compiles(server, scripts):
    sources = run("node", "-p", f"JSON.stringify(Object.values(require(process.env.NODE_PATH + '/{scripts}/index.js')).map((lua) => lua.content))")
    assert len(sources) > 20
    with server.client() as client:
        same([reply for source in sources if not isinstance(reply := client("SCRIPT", "LOAD", source), bytes)], [])
