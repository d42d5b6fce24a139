"""The libraries' own scripts finish on a large queue, and a runaway script is undone. QUEUE_SIZE=1000000 suits a release build."""
import os

import pytest

from kit.assertions import contains, same
from redis_server.client import error_text
from redis_server.node import run
from redis_server.test_storage import contents, fill

SIZE = int(os.environ.get("QUEUE_SIZE", 100_000))
COPY_JOB = """
local job = redis.call('HGETALL', 'bull:mail:1')
for id = tonumber(ARGV[1]), tonumber(ARGV[2]) do
  redis.call('HSET', 'bull:mail:' .. id, unpack(job))
  redis.call('LPUSH', 'bull:mail:wait', id)
end"""


@pytest.mark.parametrize(("library", "call"), [
    ("bullmq6", "drain()"), ("bullmq6", "obliterate()"), ("bullmq5", "clean(0, 0, 'wait')"), ("bull4", "clean(0, 'wait')"),
])
def test_removing_every_job(server, library, call):
    def waiting_after(call):
        return run("node", "-e", f"""
            const Library = require('{library}'), url = '{server.redis_url}';
            const queue = Library.Worker ? new Library.Queue('mail', {{connection: {{url}}, skipMetasUpdate: true}}) : new Library('mail', url);
            queue.{call}.then(() => queue.getWaitingCount()).then((count) => console.log(String(count))).then(() => queue.close());""")

    same(waiting_after("add('send', {user: 42})"), 1)
    with server.client() as client:
        for first in range(2, SIZE + 1, 10_000):
            client("EVAL", COPY_JOB, 0, first, min(first + 9_999, SIZE))
        same(client("LLEN", "bull:mail:wait"), SIZE)
    same(waiting_after(call), 0)
    server.kill()
    with server.start().client() as client:
        same(client("KEYS", "bull:mail:[0-9]*"), [])


def test_a_runaway_script_ends_and_leaves_no_writes(server):
    before = fill(server)
    with server.client() as client:
        reply = client("EVAL", "redis.call('DEL', 'hash') redis.call('LPOP', 'list') while true do redis.call('INCR', 'n') end", 0)
        contains(error_text(reply), "Its writes were undone")
        same(client.pipeline([["INCR", "n"], ["DEL", "n"]]), [1, 1])
    same(contents(server), before)
    server.kill()
    same(contents(server.start()), before)
