"""A full disk: adds get a clear error, nothing acknowledged is lost, and no restart is needed.

The disk is a small tmpfs in a mount namespace, so these tests need root or unprivileged user namespaces.
"""
import contextlib
import ctypes
import os
import re
import subprocess
from pathlib import Path

import pytest

from faults.jobs import accepted, add, expect, expect_after_kill, expect_no_trouble, expect_trouble, told
from kit.assertions import contains, same
from kit.broker import Broker
from redis_server.client import OK, RedisBroker, error_text


class SmallDisk:
    """A file system, of 6 MiB by default, that is mounted at `folder`, but only in the namespace of the process `pid`."""

    def __init__(self, folder, pid, namespaces):
        self.folder, self.pid, self.namespaces = folder, pid, namespaces
        self.libc = ctypes.CDLL(None, use_errno=True)
        self.ballast = Path(f"/proc/{pid}/root{folder}/ballast")

    def fill(self, leave=0):
        with open(self.ballast, "wb", buffering=0) as file:
            with contextlib.suppress(OSError):
                while True:
                    file.write(b"\0" * 4096)
            file.truncate(max(0, file.tell() - leave))

    def files(self):
        """Leaves out the alert log, which a background check can create at any time."""
        return sorted(name for name in os.listdir(self.ballast.parent) if not name.startswith("onceover-alerts."))

    def broker(self, kind=Broker):
        return kind(data=str(self.folder), setup=self._enter_namespaces)

    def _enter_namespaces(self):
        directory = os.getcwd()
        for name in self.namespaces:
            if self.libc.setns(os.open(f"/proc/{self.pid}/ns/{name}", os.O_RDONLY), 0) != 0:
                raise OSError(ctypes.get_errno(), f"cannot enter the {name} namespace")
        # Entering a mount namespace resets the working directory.
        os.chdir(directory)


@pytest.fixture
def disk(tmp_path, request):
    size = getattr(request, "param", "6m")
    flags, namespaces = ("-m", ["mnt"]) if os.geteuid() == 0 else ("-rm", ["user", "mnt"])
    # The namespace lasts until the shell's standard input is closed.
    command = ["unshare", flags, "sh", "-c", f'mount -t tmpfs -o size={size} tmpfs "$0" && echo mounted && read -r _', tmp_path]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as holder:
        assert holder.stdout.readline() == "mounted\n", "Cannot mount a tmpfs. Run as root, or enable unprivileged user namespaces."
        yield SmallDisk(tmp_path, holder.pid, namespaces)


def test_full_disk(disk):
    """a full disk refuses adds with its error, loses nothing, and goes on without a restart once there is room"""
    disk.ballast.write_bytes(b"\0" * 3_000_000)
    with disk.broker() as broker:
        ids, error = add(broker, 5000, 2000)
        contains(error, "storage error", "disk is full", "free some disk space")
        assert ids, "nothing was accepted before the disk was full"
        expect_trouble(broker, "disk is full")
        expect(broker, ids)
        disk.ballast.unlink()
        ids += accepted(broker, 50, 2000)
        expect_no_trouble(broker)
        told(broker, "is writable again")
        expect_after_kill(broker, ids)


def test_full_disk_with_redis_clients(disk):
    disk.ballast.write_bytes(b"\0" * 3_000_000)
    with disk.broker(RedisBroker) as broker:
        stored = 0
        with broker.client() as client:
            while (reply := client("SET", stored, "x" * 50_000)) == OK:
                stored += 1
        contains(error_text(reply), "storage error", "disk is full")
        assert stored, "nothing was accepted before the disk was full"
        with broker.client() as client:
            same(client("DBSIZE"), stored)
            disk.ballast.unlink()
            same(client("SET", "later", 1), OK)
        broker.kill()
        with broker.start().client() as client:
            same(client("DBSIZE"), stored + 1)


def test_full_disk_without_clients(disk):
    """the broker notices free space even if no client sends a command"""
    with disk.broker() as broker:
        disk.fill()
        ids, error = add(broker, 500, 2000)
        contains(error, "disk is full")
        disk.ballast.unlink()
        expect_no_trouble(broker)
        expect_after_kill(broker, ids)


@pytest.mark.parametrize("setting", ["startAfresh", "restore"])
def test_replacing_the_database(disk, tmp_path_factory, setting):
    """however little space is left, a reset or a restore either works, or names the full disk and changes nothing"""
    backup = str(tmp_path_factory.mktemp("backups") / "empty.db")
    with disk.broker() as broker:
        same(broker.rpc({"type": "changeSetting", "change": {"setting": "backUp", "path": backup}})["ok"], True)
        ids = accepted(broker, 20, 2000)
        for free in range(0, 2_000_000, 16_384):
            disk.fill(leave=free)
            files = disk.files()
            result = broker.rpc({"type": "changeSetting", "change": {"setting": setting, "path": backup}})
            if result["ok"]:
                break
            contains(result["message"], "nothing was changed", "onceover.db: the disk is full")
            same(disk.files(), files)
            expect(broker, ids)
        assert result["ok"] and free > 0, (free, result)
        same([name for name in disk.files() if name not in files and ".kept" not in name], [])
        disk.ballast.unlink()
        expect_after_kill(broker, accepted(broker))


@pytest.mark.parametrize("disk", ["48m"], indirect=True)
@pytest.mark.parametrize(("jobs", "size", "room_mib"), [(120, 100_000, 15), (600, 1_100, 1)])
def test_saved_jobs_on_a_nearly_full_disk(disk, jobs, size, room_mib):
    """a removal saves as many jobs as its preview promised, and erasing them needs less room than they take"""
    disk.fill(leave=(32 + room_mib) << 20)
    broker = Broker(env={"ONCEOVER_SAVED_JOBS": str(disk.folder)}, setup=disk._enter_namespaces)
    with broker, broker.connect() as wire:
        for _ in range(jobs // 20):
            assert wire.call("PUSHB", queue="q", jobs=[{"data": {"text": "x" * size}}] * 20)["ok"]
        removal = {"action": "remove", "jobs": {"by": "matching", "queue": "q", "filter": ""}}
        preview = broker.rpc({"type": "jobsPreview", **removal})
        promised = int(re.search(r"too full.* Copies of (\d+) jobs", preview["copies"]["text"])[1])
        result = broker.rpc({"type": "bulkJobs", "plan": preview["plan"], **removal})
        saved = jobs - int(re.search(r"No copy was saved of (\d+)", result["detail"])[1])
        assert promised <= saved < jobs and result["isWarning"]
        contains(result["detail"], "IDs not saved: `", f"` and {jobs - saved - 20} more.")
        assert wire.call("Count", queue="q")["count"] == 0
        disk.fill(leave=400 << 10)
        contains(broker.rpc({"type": "eraseSavedJobs"})["message"], f"Erased {saved} saved jobs")
