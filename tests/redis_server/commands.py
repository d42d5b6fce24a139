"""Generates random commands, and removes from replies what two correct servers may disagree on."""
import functools
import re

from redis_server.client import Typed

# A word in lowercase stands for one of these values. Scores are exact in binary, because Redis versions round differently.
VALUES = {
    "m": ["a", "b", "c", "d", "e", "", "7", "-3", "a b", b"\xff\x00\r\n"],
    "n": [0, 0, 1, 1, 2, 3, 5, -1, -1, -2, -4, 100, -100],
    "count": [0, 1, 1, 2, 3, 100],
    "step": [1, -2, 40, 2**62],
    "score": [0, 1, 1, 2, 2.5, -1, -0.25, "inf", "-inf", 7365958041600001, "1e3"],
    "bound": [0, 1, "(1", 2, "(2.5", "-inf", "+inf", "(-inf", 7365958041600001],
    "lex": ["-", "+", "[a", "(a", "[c", "(d", "["],
    "float": [0.5, -1.25, 3, "1e2"],
    "seconds": [100_000, 200_000],
    "millis": [100_000_000, 300_000_000],
    "at": [1, 4_000_000_000, 4_100_000_000],
    "atms": [1, 4_000_000_000_000, 4_200_000_000_000],
    "id": ["0-1", "1", "1-1", "2-0", "3-5", "5", "7-7", "9-1", "12-0", "15-3"],
    "newid": ["0-0", "1-*", "3-*", "3-5", "5", "7-*", "9-1", "12-*", "15-*", "15-*"],
    "from": ["-", "+", "1", "3-5", "(3-5", "(7", "15"],
    "pattern": ["*", "s*", "?1", "[hl]*", "[^a-h]?", "a"],
    "db": [0, 0, 0, 0, 1, 16],
}
# The first letter of the keys that usually have each type. All members of "o" keys have one score, as lexical ranges require.
KEYS = {"string": "s", "hash": "h", "list": "l", "set": "t", "zset": "z", "ordered": "o", "stream": "x"}
MIXED = "shltzx"

# `[A]` is optional, and `A|B` is a choice.
TEMPLATES = """
DEL key [key]; UNLINK key; EXISTS key [key]; TOUCH key; TYPE key; RENAME key key; RENAMENX key key; KEYS pattern; SELECT db
EXPIRE key seconds [NX|XX]; PEXPIRE key millis; PEXPIRE key 0|-5; EXPIREAT key at [NX|XX|GT|LT]; PEXPIREAT key atms [XX] [GT|LT]
TTL key; PTTL key; EXPIRETIME key; PEXPIRETIME key; PERSIST key; SCAN 0 COUNT 1000 [MATCH pattern] [TYPE HASH|TYPE ZSET]
GET string; SET string m [NX|XX] [GET] [EX seconds|PX millis|PXAT atms|EXAT at|KEEPTTL]; SET string n; SETNX string m; GETSET string m
SETEX string seconds m; PSETEX string millis m; SETEX string 0 m; GETDEL string; GETEX string [PERSIST|EX seconds|PXAT atms]
MGET string key; MSET string m string n; MSETNX string m string m; INCR string; DECR string; INCRBY string step; DECRBY string step
APPEND string m; STRLEN string; GETRANGE string count n; INCRBYFLOAT decimal float
HSET hash m m [m n]; HMSET hash m m; HSETNX hash m m; HGET hash m; HMGET hash m m; HGETALL hash; HDEL hash m [m]; HEXISTS hash m
HLEN hash; HKEYS hash; HVALS hash; HSTRLEN hash m; HINCRBY hash m step; HINCRBYFLOAT hash decimal float; HSCAN hash 0 [MATCH pattern]
LPUSH list m [m m]; RPUSH list m [m m]; RPUSH list m m m m; LPUSHX list m; RPUSHX list m; LPOP list [count]; RPOP list [count]; LLEN list
LINDEX list n; LSET list n m; LRANGE list n n; LTRIM list n n; LREM list n m; LINSERT list BEFORE|AFTER m m; RPOPLPUSH list list
LPOS list m [RANK n] [COUNT count] [MAXLEN count]; LMOVE list list LEFT|RIGHT LEFT|RIGHT
SADD set m [m m]; SREM set m [m]; SCARD set; SISMEMBER set m; SMISMEMBER set m m; SMEMBERS set; SMOVE set set m; SPOP set 0|100
SRANDMEMBER set 0|100
SUNION set set; SINTER set set; SDIFF set set; SSCAN set 0 COUNT 1000; SUNIONSTORE|SINTERSTORE|SDIFFSTORE set set [set]
COPY key key [DB db] [REPLACE]; ZDIFF 2 zset zset|set [WITHSCORES]; ZDIFFSTORE zset 2 zset zset; SPUBLISH m m
ZUNION|ZINTER 2 zset zset|set [WEIGHTS 1 2] [AGGREGATE MIN|AGGREGATE MAX] [WITHSCORES]
ZUNIONSTORE|ZINTERSTORE zset 2 ordered|set ordered|set [WEIGHTS count count] [AGGREGATE SUM|AGGREGATE MAX]
ZADD zset score m [score m]; ZADD zset score m score m score m; ZADD zset [NX|XX] [GT|LT] [CH] [INCR] score m; ZINCRBY zset n m
ZREM zset m [m]; ZCARD zset; ZSCORE zset m; ZMSCORE zset m m; ZRANK zset m; ZREVRANK zset m; ZCOUNT zset bound bound; ZSCAN zset 0
ZRANGE zset n n [REV] [WITHSCORES]; ZREVRANGE zset n n [WITHSCORES]; ZRANGE zset bound bound BYSCORE [REV] [LIMIT n n] [WITHSCORES]
ZRANGEBYSCORE|ZREVRANGEBYSCORE zset bound bound [WITHSCORES] [LIMIT n n]; ZREMRANGEBYRANK zset n n; ZREMRANGEBYSCORE zset bound bound
ZPOPMIN|ZPOPMAX zset [count]; ZADD ordered 0 m 0 m 0 m; ZRANGEBYLEX|ZREVRANGEBYLEX ordered lex lex [LIMIT count n]
ZRANGE ordered lex lex BYLEX [REV]; ZLEXCOUNT ordered lex lex; ZREMRANGEBYLEX ordered lex lex
XADD stream [NOMKSTREAM] [MAXLEN count|MAXLEN = count|MINID id] newid m m [m m]; XADD stream 15-* m m; XLEN stream; XDEL stream id [id]
XRANGE|XREVRANGE stream from from [COUNT n]; XTRIM stream MAXLEN count; XTRIM stream MINID id; XTRIM stream MAXLEN ~ 1000
XREAD [COUNT count] STREAMS stream id|$; XREAD STREAMS x1 x2 id id; PING [m]; ECHO m; PUBLISH m m
"""
# These would wait, except in a transaction.
BLOCKING = "BLPOP|BRPOP list list 0; BRPOPLPUSH list list 1; BLMOVE list list LEFT|RIGHT LEFT 0.5; BZPOPMIN|BZPOPMAX zset zset 0"
UNORDERED = {"KEYS", "SMEMBERS", "SUNION", "SINTER", "SDIFF", "SPOP", "SRANDMEMBER", "HKEYS", "HVALS"}
# Redis and Valkey agree only on the code of these errors.
REWORDED_ERRORS = re.compile(rb"arguments must be strings or integers|can not be nested|inside MULTI|inside a transaction")


@functools.cache
def templates(text):
    return [template.strip() for template in re.split(r"[;\n]", text) if template.strip()]


def fill(random, word):
    if word == "key" or (word in KEYS and word != "ordered" and random.random() < 0.04):
        return f"{random.choice(MIXED)}{random.randint(1, 3)}"
    if word in KEYS:
        return f"{KEYS[word]}{random.randint(1, 3)}"
    return random.choice(VALUES[word]) if word in VALUES else word


def command(random, may_block=False):
    template = random.choice(templates(TEMPLATES) + (templates(BLOCKING) * 3 if may_block else []))
    template = re.sub(r"\[(.*?)\]", lambda found: random.choice(found[1].split("|")) if random.random() < 0.5 else "", template)
    words = [random.choice(word.split("|")) for word in template.split()]
    # Any other value could give the members of an "o" key different scores, or start a scan at a cursor that was never returned.
    may_break = "ordered" not in words and "SCAN" not in words[0] and not words[0].startswith("RENAME")
    words = [fill(random, word) for word in words]
    if may_break and len(words) > 2 and random.random() < 0.05:
        if random.random() < 0.5:
            words[random.randrange(2, len(words))] = random.choice(["x", "-x"])
        # Redis 7.2 gave these commands an option, so an extra word no longer aborts a transaction.
        elif words[0] not in ("ZRANK", "ZREVRANK"):
            words.append("x")
    return words


def shuffled(reply, size):
    """Sorts the items of a collection, in groups of `size`."""
    items = reply.value if isinstance(reply, Typed) else reply
    if not isinstance(items, list):
        return reply
    groups = sorted(items[at:at + size] for at in range(0, len(items), size))
    return Typed(reply.kind, groups) if isinstance(reply, Typed) else groups


def normalize(words, reply):
    name = words[0]
    if isinstance(reply, Typed) and reply.kind == "-":
        # The second word tells the causes of ERR apart. The rest differs between Redis versions.
        return Typed("-", reply.value.lower().split()[:1 if REWORDED_ERRORS.search(reply.value) else 2])
    if name in UNORDERED or name == "HGETALL":
        return shuffled(reply, 2 if name == "HGETALL" else 1)
    if name.endswith("SCAN"):
        return [reply[0], shuffled(reply[1], 2 if name in ("HSCAN", "ZSCAN") else 1)]
    if name in ("TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME") and reply >= 0:
        seconds = reply / 1000 if name.startswith("P") else reply
        if name.endswith("TTL"):
            return "absolute" if seconds > 1e6 else round(seconds, -4)
        return reply if seconds >= 4e9 else "relative"
    return reply


def dump(client):
    """Returns the contents of the first two databases."""
    readers = {b"string": ["GET"], b"hash": ["HGETALL"], b"list": ["LRANGE", 0, -1], b"set": ["SMEMBERS"],
               b"zset": ["ZRANGE", 0, -1, "WITHSCORES"], b"stream": ["XRANGE", "-", "+"]}
    found = {}
    for db in (1, 0):
        client("SELECT", db)
        for key in client("KEYS", "*"):
            name, *rest = readers[client("TYPE", key).value]
            reads = [[name, key, *rest], ["PEXPIRETIME", key]]
            found[db, key] = [normalize(words, client(*words)) for words in reads]
    return found
