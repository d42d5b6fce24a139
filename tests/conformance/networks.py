"""Drivers for BullMQ in a cluster and behind a Sentinel, and a network that cuts connections."""
import itertools
import re
import threading
from types import SimpleNamespace

from conformance.drivers import TOKEN, BullMq

# isort: split
from attach.deployments import Cluster, sentinel
from attach.servers import Program, documented_rules
from kit.assertions import same
from kit.proxy import Disconnect

# The start of a Redis round trip that only reads, or a broker request that only reads.
READ = re.compile(rb"^\*\d+\r\n\$\d+\r\n(TIME|SCAN|INFO|PING|DBSIZE|XREAD|HMGET)\r\n|cmd.(Ping|GetJob)")
READS_PER_CUT = 7
# A request on a new connection is not repeated, and the login comes before it.
PROTECTED_REQUESTS = 3
OPTIONAL_PERMISSIONS = ["+client|list", "+monitor", "+memory|usage"]


class BullMqCluster(BullMq):
    """Three primaries. The hash tag in each queue's name spreads the cases over all of them.

    The product connects as the user that docs/bullmq.md describes, which shows that its permissions are complete.
    """

    template = "redis://onceover:{secret}@127.0.0.1:{port}"
    queue_template = "{{{}}}"

    def __init__(self, stack, package):
        self.package, self.redis = package, Cluster(stack, requirepass=TOKEN)
        self.port, self.announced = self.redis.port, [node.port for node in self.redis.nodes]
        for node in self.redis.nodes:
            node("ACL", "SETUSER", "onceover", *documented_rules("change"), *OPTIONAL_PERMISSIONS, f">{TOKEN}")
        self.program = Program(SimpleNamespace(url=self.address().replace("onceover:", ":")), "--cluster")
        stack.callback(self.program.end)

    def clear(self):
        for node in self.redis.nodes:
            node("FLUSHALL")
            node("ACL", "LOG", "RESET")

    def verify(self):
        entries = [dict(zip(entry[::2], entry[1::2], strict=True)) for node in self.redis.nodes for entry in node("ACL", "LOG")]
        same([entry["object"] for entry in entries if entry["reason"] == "command"], [])


class BullMqSentinel(BullMq):
    """A primary with a password, behind a Sentinel without one."""

    def __init__(self, stack, package):
        super().__init__(stack, package)
        self.port, self.announced = stack.enter_context(sentinel(shop=self.redis)).port, [self.redis.port]


def cut_reads():
    """Returns a proxy hook that closes the connection instead of forwarding every seventh read. No case may notice."""
    reads, connection = itertools.count(1), threading.local()

    def hook(chunk):
        connection.requests = getattr(connection, "requests", 0) + 1
        if connection.requests > PROTECTED_REQUESTS and READ.search(chunk[:64]) and next(reads) % READS_PER_CUT == 0:
            raise Disconnect

    return hook
