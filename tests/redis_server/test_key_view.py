"""The broker's own view of many keys, which it reads in bulk, agrees with `onceoverd keys`, which sends ordinary commands."""
from urllib.parse import urlencode

from kit.assertions import contains, same, until
from kit.rest import Client
from redis_server.node import run
from redis_server.test_front_ends import pick, rows

FILL = """
const { Queue } = require('bullmq6');
(async () => {
  for (const [name, db] of [['mail', 0], ['docs', 0], ['mail', 2]]) {
    const queue = new Queue(name, { connection: { port: Number(process.argv[1]), host: '127.0.0.1', db } });
    const ids = ['\\0\\x01\\x02', 'a\\r\\n$1', 'ü:de:*', ...Array.from({ length: 397 }, (_, n) => `user:${n}`)];
    const options = [{}, { delay: 3600000 }, { priority: 2 }];
    await queue.addBulk(ids.map((id, n) => ({ name: 'job', data: {}, opts: { ...options[n % 3], deduplication: { id } } })));
    await queue.close();
  }
  console.log('true');
})();"""


def listed(server, **query):
    found = []
    while True:
        page = Client(server).good("GET", "/deduplication-keys?" + urlencode({"system": "all", "limit": 170, **query}))
        if page["note"]:
            return None
        found += page["keys"]
        query["after"] = page["next"]
        if not page["next"]:
            same(page["total"], len(found))
            return pick(found, "key", "stuck")


def test_pages_have_every_key_once(server):
    run("node", "-e", FILL, str(server.port))
    with server.client() as client:
        same(client("LREM", "bull:docs:wait", 0, "1"), 1)
    # The view does not follow manual edits of a list.
    server.kill()
    server.start()
    keys = until("the view is complete", lambda: listed(server))
    same(len(keys), 1200)
    same(sorted(keys), sorted(pick(rows(server, "keys"), "key", "stuck")))
    same([key for key in keys if key[2]], [("docs@bullmq", "\0\x01\x02", True)])
    for state, count in [("delayed", 399), ("prioritized", 399)]:
        same(server.rpc({"type": "keys", "filter": f"state:{state}"})["total"], count)
    same(listed(server, queue="docs"), [key for key in keys if key[0] == "docs@bullmq"])
    api = Client(server)
    same(pick(api.good("GET", "/deduplication-keys?system=all&offset=700&limit=5")["keys"], "key", "stuck"), keys[700:705])
    same(api.raw("GET", "/deduplication-keys?system=all&after=bullmq:x")[0], 400)
    for method in ("GET", "DELETE"):
        status, _, body = api.raw(method, "/queues/docs/deduplication-keys/user:1")
        same(status, 404)
        contains(body.decode(), "No bunqueue job holds", "`docs@bullmq`")
    contains(api.raw("GET", "/prometheus")[2].decode(), "\nonceover_stuck_keys 1\n", "\nonceover_deduplication_keys 1200\n")
    server.kill()
    server.start()
    same(until("the view is complete", lambda: listed(server)), keys)
