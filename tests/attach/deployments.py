"""A Redis cluster and a Sentinel on loopback, made of real servers."""
import contextlib

from attach.servers import Redis, Refused
from kit.assertions import until
from kit.ports import reserve_port

SLOT_COUNT = 16384


class Cluster:
    """`shards` primaries that share the slots evenly, followed by `spares` nodes without slots. `options` are those of redis.conf."""

    def __init__(self, stack: contextlib.ExitStack, shards=3, spares=0, **options):
        options = {"cluster_enabled": "yes", "repl_diskless_sync_delay": 0, **options}
        self.nodes = [stack.enter_context(Redis(cluster_port=reserve_port(), **options)) for _ in range(shards + spares)]
        self.port = self.nodes[0].port
        for index, node in enumerate(self.nodes):
            node("CLUSTER", "SET-CONFIG-EPOCH", index + 1)
            if index < shards:
                node("CLUSTER", "ADDSLOTSRANGE", SLOT_COUNT * index // shards, SLOT_COUNT * (index + 1) // shards - 1)
        for index, node in enumerate(self.nodes):
            for other in self.nodes[:index]:
                node("CLUSTER", "MEET", "127.0.0.1", other.port, other.options["cluster_port"])
        ids = [node("CLUSTER", "MYID") for node in self.nodes]
        until("the cluster is ready", lambda: all(self._is_ready(node, ids) for node in self.nodes))

    @staticmethod
    def _is_ready(node, ids):
        return "cluster_state:ok" in node("CLUSTER", "INFO") and all(name in node("CLUSTER", "NODES") for name in ids)

    def __call__(self, *words):
        """Sends a command with a key to the node that serves it, and any other command to the first node."""
        try:
            return self.nodes[0](*words)
        except Refused as error:
            if not str(error).startswith("MOVED"):
                raise
            port = int(str(error).rsplit(":", 1)[1])
            return next(node for node in self.nodes if node.port == port)(*words)

    def slot(self, key):
        return self("CLUSTER", "KEYSLOT", key)


def sentinel(options=None, **masters):
    """Returns a running Sentinel that monitors these servers under their names. `options` are those of sentinel.conf."""
    lines = []
    for name, redis in masters.items():
        lines.append(f"sentinel monitor {name} 127.0.0.1 {redis.port} 1")
        if password := redis.options.get("requirepass"):
            lines.append(f'sentinel auth-pass {name} "{password}"')
    return Redis(sentinel=lines, **(options or {}))
