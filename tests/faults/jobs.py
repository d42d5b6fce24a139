"""Adds to a broker whose data file is under attack, and what must be left of them."""
import os
import shutil
import tempfile

from kit.assertions import contains, same, until


class Folder:
    """A folder that is gone afterwards, with a data folder in it."""

    def __enter__(self):
        self.path = tempfile.mkdtemp(prefix="onceover-storage-")
        self.data = os.path.join(self.path, "data")
        os.mkdir(self.data)
        return self

    def __exit__(self, *_):
        shutil.rmtree(self.path, ignore_errors=True)

    @property
    def file(self):
        return os.path.join(self.data, "onceover.db")


def add(broker, count=1, pad=10):
    """The ids of acknowledged adds, or the error of the first that is refused."""
    with broker.connect() as wire:
        ids = []
        for _ in range(count):
            answer = wire.call("PUSH", queue="q", data={"pad": "x" * pad})
            if not answer["ok"]:
                return ids, answer["error"]
            ids.append(answer["id"])
        return ids, None


def accepted(broker, count=1, pad=10):
    ids, error = add(broker, count, pad)
    same(error, None)
    return ids


def refused(broker, *parts):
    ids, error = add(broker)
    same(ids, [])
    contains(error, "storage error", *parts)


def overview(broker):
    return broker.rpc({"type": "overview"})


def expect(broker, ids):
    """Every one of these jobs is there."""
    with broker.connect() as wire:
        states = list(wire.many({"cmd": "GetState", "id": id_} for id_ in ids))
    lost = [id_ for id_, state in zip(ids, states) if state.get("state") != "waiting"]
    same((len(lost), lost[:3]), (0, []))


def expect_after_kill(broker, ids):
    """They are also there for whoever starts next."""
    broker.kill()
    broker.start()
    expect(broker, ids)


def expect_trouble(broker, *parts):
    """The window shows the error that clients get."""
    trouble = until("the window tells", lambda: overview(broker)["storageTrouble"])
    contains(trouble, *parts)


def expect_no_trouble(broker):
    until("the window tells that it is over", lambda: overview(broker)["storageTrouble"] is None)


def told(broker, part):
    return until(f"a notice about '{part}'", lambda: any(part in notice["text"] for notice in overview(broker)["notices"]))
