"""The driver for Bull, BullMQ's predecessor."""
from types import MappingProxyType

from conformance.drivers import BullMq


class Bull(BullMq):
    has_prioritized = False
    # tests/attach/test_bull.py and test_bull_changes.py check how the product reports these.
    lacks = MappingProxyType({
        "pastAdds": "Bull does not record adds.",
        "liveAdds": "Bull announces only duplicates.",
        "retryCompleted": "Bull retries only failed jobs.",
        "limits": "Bull has no global limits.",
        "newQueues": "An add creates a new queue for BullMQ.",
        "liveCapture": "Live capture reads only BullMQ's adds.",
        "replace": "Bull has no `replace` option.",
        "extend": "Bull has no `extend` option.",
        "flows": "Bull has no flows.",
    })

    def add(self, queue, data=None, name="ship", key=None, ttl=None, replace=False, **options):
        if replace:
            raise NotImplementedError(self.lacks["replace"])
        if key:
            options["debounce"] = {"id": key, **({"ttl": ttl} if ttl else {})}
        return super().add(queue, data, name, **options)

    def add_flow(self, queue):
        raise NotImplementedError(self.lacks["flows"])

    def add_chain(self, queue, key):
        return self.add_flow(queue)

    def renew(self, queue, key, ttl):
        raise NotImplementedError(self.lacks["extend"])

    def add_schedule(self, queue, name, pattern):
        """Returns the key that Bull gives the schedule instead of its name."""
        super().add_schedule(queue, name, pattern)
        return f"nightly:{name}:::{pattern}"
