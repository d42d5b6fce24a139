"""Onceover and Redis give the same replies to the same commands and scripts, and end up with the same data."""
from random import Random

import msgpack
import pytest

from kit.assertions import same
from redis_server.client import Client, Typed
from redis_server.commands import BLOCKING, TEMPLATES, command, dump, normalize

pytestmark = pytest.mark.parametrize("protocol", [2, 3])

CALL = "return redis.pcall(unpack(ARGV))"
SCRIPTS = [
    "return {1, 2.9, -2.9, 'a', true, false, {2, {}}, nil, 'after nil'}",
    "return", "return false", "return {}", "return cjson.null", "return {KEYS, ARGV, #KEYS}", "return {a = 1}",
    "return {ok = 'fine'}", "return {err = 'MINE went wrong'}", "return {{err = 'INNER went wrong'}, {ok = 'fine'}}",
    "return redis.status_reply('fine')", "return redis.error_reply('MINE went wrong')", "return redis.error_reply('wrong')",
    "error({err = 'MINE went wrong'})", "return redis.sha1hex('')",
    "redis.call('SET', KEYS[1], 'kept') redis.call('LPUSH', KEYS[1], 'x') redis.call('SET', KEYS[1], 'never')",
    "return {redis.call('GET', KEYS[1]), redis.call('GET', 'missing') == false, redis.call('TYPE', KEYS[1]).ok}",
    "return redis.pcall('LPUSH', KEYS[1], 'x').err", "return {pcall(redis.call, 'LPUSH', KEYS[1], 'x')}",
    "return redis.call('SET', KEYS[1], {})", "return redis.call('SET', KEYS[1], nil)", "return redis.call()", "return redis.call('MULTI')",
    "redis.call('SELECT', 1) return redis.call('SET', 'other', 'database')", "return redis.call('EXISTS', 'other')",
    "redis.call('ZADD', 'delayed', 1798329600123 * 0x1000 + 4095, 'job') return redis.call('ZRANGE', 'delayed', 0, -1, 'WITHSCORES')",
    "return math.floor(tonumber(redis.call('ZSCORE', 'delayed', 'job')) / 0x1000)",
    "redis.call('RPUSH', 'numbers', 1e15, 2^53, -7, 0.5, 2097152 * 0x100000000 - 1) return redis.call('LRANGE', 'numbers', 0, -1)",
    "return {1798329600123 .. '', tostring(12), 10 / 2 .. '', 0.5 .. '', '10' + 1, -7 % 3, tonumber('0x10'), tonumber('1e2')}",
    "return {string.format('%d %s %5.2f %.0f', 7, 'a', 1.5, 2^53), string.match('a:b:c', '.*:(.*)'), ('x'):rep(3)}",
    "local t = {3, 1, 2} table.sort(t) table.insert(t, 1, 9) table.remove(t) return {table.concat(t, ','), table.getn(t), unpack(t, 2)}",
    "return {bit.band('4099', 0xfff), bit.bor(1, 2, 4), bit.bxor(5, 1), bit.bnot(0), bit.tobit(2^32 + 5), bit.band(2^40 - 1, -1)}",
    "return {bit.lshift(1, 31), bit.rshift(-1, 28), bit.arshift(-16, 2)}",
    "return {cjson.encode({}), cjson.encode({{}}), cjson.encode({a = {1, cjson.null, true}}), cjson.encode({[1] = 1, [3] = 3})}",
    "return cjson.encode({1798329600123, 7365958041600001, 1e14, 0.1, 1 / 3, -1e-7, 1e100, 123456.789})",
    r"return {cjson.encode('a/b\"\\\n\t\1\127\195\169\255'), cjson.encode({[0] = 1}), cjson.encode(nil)}",
    r"""local v = cjson.decode(' {"a": [1, 2.5e1, null, "\\u00e9\\ud83d\\ude00\\n\\/"], "b": {}, "c": false} ')
        return {v.a[1], v.a[2], v.a[3] == cjson.null, v.a[4], #v.a, next(v.b) == nil, v.c == false}""",
    *(f"return (pcall(cjson.decode, [==[{text}]==]))" for text in ["", "[1,]", '{"a"}', "[1 2]", '"\\ud83d"', '"a', "1 1", "{,}", "[[]] "]),
    *(f"return (pcall(cjson.encode, {value}))" for value in ["0 / 0", "{[20] = 1}", "type", "{[true] = 1}"]),
    "return {redis.acl_check_cmd('GET', 'a'), (pcall(redis.acl_check_cmd, 'NONSENSE'))}",
    "return (pcall(function() return undefined end))", "return (pcall(function() defined = 1 end))",
]
PACKED = [0, 127, 128, 65_536, 1798329600123, -1, -33, -40_000, -(2**40), 0.5, True, "", "é" * 40, "x" * 70_000, [], [1, None, "a"],
          list(range(20)), {"a": {"b": [False]}}, {"none": None}]


@pytest.fixture
def clients(server, redis, protocol):
    with server.client(protocol) as ours, Client(redis.port, protocol) as theirs:
        yield ours, theirs


def compare(clients, commands, like=None):
    """`like` has the command whose kind of reply each one returns."""
    ours, theirs = (client.pipeline(commands) for client in clients)
    for words, plain, got, wanted in zip(commands, like or commands, ours, theirs, strict=True):
        assert normalize(plain, got) == normalize(plain, wanted), f"{words}: got {got}, but Redis gave {wanted}"


def compare_transaction(clients, commands):
    results = []
    for client in clients:
        *queued, replies = client.pipeline([["MULTI"], *commands, ["EXEC"]])
        replies = list(map(normalize, commands, replies)) if isinstance(replies, list) else normalize(["EXEC"], replies)
        results.append([[normalize(["MULTI"], reply) for reply in queued], replies])
    assert results[0] == results[1], commands


@pytest.mark.parametrize("seed", range(3))
def test_random_commands(server, clients, protocol, seed):
    random = Random(seed * 2 + protocol)
    for _ in range(40):
        compare(clients, [command(random) for _ in range(150)])
        called = [command(random) for _ in range(30)]
        compare(clients, [["EVAL", CALL, 0, *words] for words in called], like=called)
        for _ in range(4):
            compare_transaction(clients, [command(random, may_block=True) for _ in range(5)])
        same(*map(dump, clients))
    server.kill()
    with server.start().client(protocol) as restarted:
        same(dump(restarted), dump(clients[1]))


def test_every_data_command_is_generated(clients):
    """the commands that are not generated concern connections, or have results that depend on the server"""
    others = """auth client command config dbsize discard eval eval_ro evalsha evalsha_ro exec flushall flushdb hello info memory multi
        onceover psubscribe pubsub punsubscribe quit randomkey reset script ssubscribe subscribe sunsubscribe time unsubscribe unwatch
        watch"""
    generated = set(f"{TEMPLATES} {BLOCKING}".lower().replace("|", " ").replace(";", " ").split())
    same(sorted({name.decode() for name in clients[0]("COMMAND", "LIST")} - generated), others.split())


def test_scripts(clients):
    compare(clients, [["EVAL", script, 1, "key", "first", b"\xff"] for script in SCRIPTS])
    compare(clients, [["EVAL", "return cjson.encode({cmsgpack.unpack(ARGV[1])})", 0, msgpack.packb(value)] for value in PACKED])
    compare(clients, [["EVAL", "return {pcall(cmsgpack.unpack, ARGV[1])}", 0, data] for data in [b"\x01\x02", b"\x92\x01", b"\xc1", b"\xc4\x00"]])
    same(*map(dump, clients))


def test_script_cache(clients):
    name = clients[0]("SCRIPT", "LOAD", "return ARGV")
    compare(clients, [
        ["SCRIPT", "LOAD", "return ARGV"], ["EVALSHA", name.upper(), 0, "a"], ["EVALSHA_RO", name, 1, "a", "b"], ["SCRIPT", "EXISTS", name, "x"],
        ["EVALSHA", name, 2, "a"], ["EVALSHA", name, -1], ["SCRIPT", "FLUSH"], ["EVALSHA", name, 0], ["EVAL", "return (", 0],
        ["EVAL_RO", "return redis.call('DEL', 'a')", 0], ["EVAL_RO", "return redis.call('GET', 'a')", 0],
    ])


def test_connection_commands(clients):
    lines = """CLIENT GETNAME; CLIENT SETNAME worker; CLIENT GETNAME; CLIENT SETNAME é; CLIENT SETNAME; CLIENT NONSENSE; NONSENSE; GET; HELLO 4
        EXEC; DISCARD; MULTI; EXEC; MULTI; MULTI; WATCH a; SET a 1; DISCARD; MULTI; NONSENSE; SET a 1; EXEC; GET a
        WATCH a; SET a 1; MULTI; SET a 2; EXEC; WATCH a; DEL b; MULTI; INCR a; EXEC; WATCH a; FLUSHDB; UNWATCH; MULTI; SET a 3; EXEC
        BLPOP list 0.01; BRPOPLPUSH list other 0.01; BZPOPMIN set 0.01; XREAD BLOCK 10 STREAMS events $; BLPOP list -1; BLPOP a 0
        CONFIG GET maxmemory-policy; MEMORY USAGE missing; SELECT 1; SET b 1; DBSIZE; FLUSHALL ASYNC; DBSIZE; SET b 1; RESET; GET b; QUIT"""
    for line in lines.replace("\n", ";").split(";"):
        compare(clients, [line.split()])


def test_publish_and_subscribe(server, redis, clients):
    compare(clients, [["UNSUBSCRIBE"], ["SUBSCRIBE", "news"], ["PSUBSCRIBE", "n*"], ["PING"], ["GET", "a"]])
    with server.client() as ours, Client(redis.port) as theirs:
        compare([ours, theirs], [
            ["PUBSUB", "NUMSUB", "news", "other"], ["PUBSUB", "CHANNELS"], ["PUBSUB", "NUMPAT"], ["PUBLISH", "news", "first"],
            ["EVAL", "return redis.call('PUBLISH', 'next', 'second')", 0],
        ])
    same(*([client.read() for _ in range(3)] for client in clients))
    compare(clients, [["UNSUBSCRIBE"], ["PUNSUBSCRIBE", "other"], ["PUNSUBSCRIBE"], ["GET", "a"]])
    same(clients[0]("PING"), Typed("+", b"PONG"))


def test_sharded_publish_and_subscribe(server, redis, clients):
    compare(clients, [["SUNSUBSCRIBE"], ["PSUBSCRIBE", "*"], ["SSUBSCRIBE", "news"], ["SSUBSCRIBE", "other"], ["SUBSCRIBE", "news"]])
    with server.client() as ours, Client(redis.port) as theirs:
        compare([ours, theirs], [
            ["PUBSUB", "SHARDNUMSUB", "news", "none"], ["PUBSUB", "SHARDCHANNELS", "o*"], ["PUBSUB", "CHANNELS"], ["SPUBLISH", "news", "first"],
            ["PUBLISH", "other", "second"], ["CLIENT", "LIST", "ID", 999_999], ["COMMAND", "LIST", "FILTERBY", "PATTERN", "SPUB*"],
        ])
    same(*([client.read() for _ in range(2)] for client in clients))
    compare(clients, [["UNSUBSCRIBE"], ["PUNSUBSCRIBE"], ["SUNSUBSCRIBE", "other"], ["GET", "a"], ["SUNSUBSCRIBE"], ["GET", "a"]])
