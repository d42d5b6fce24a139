"""Real bunqueue servers for one test: on a file of their own, or several on one PostgreSQL."""
import glob
import json
import os
import shutil
import signal
import subprocess
import tempfile
import types
import uuid

from kit.broker import NAMES, ROOT, program
from kit.ports import reserve_port
from kit.assertions import PATIENCE_S, same, until
from kit.wire import Wire

MODULES = os.path.join(ROOT, "tests", "sdk", "npm", "node_modules")
BUNQUEUE = os.environ.get("BUNQUEUE_PACKAGE") or os.path.join(MODULES, "bunqueue")
BUNQUEUE_28 = os.path.join(ROOT, "tests", "attach", "npm", "node_modules", "bunqueue28")
TOKEN = "a token"
SILENT = {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}


class Postgres:
    """A server on a free port of 127.0.0.1, with an empty database."""

    def __enter__(self):
        self.folder, port = tempfile.TemporaryDirectory(prefix="onceover-postgres-"), str(reserve_port())
        self.url = f"postgres://ada@127.0.0.1:{port}/postgres"
        initdb = os.environ.get("INITDB") or max(glob.glob("/usr/lib/postgresql/*/bin/initdb"), default=shutil.which("initdb"))
        self.programs = programs = os.path.dirname(initdb)
        options = {"cwd": self.folder.name, **SILENT}
        # It refuses to run as root.
        if os.geteuid() == 0:
            options["user"] = "nobody"
            shutil.chown(self.folder.name, "nobody")
        subprocess.run([f"{programs}/initdb", "-D", ".", "-U", "ada", "-E", "UTF8", "--no-locale", "--no-sync"], check=True, **options)
        self.process = subprocess.Popen([f"{programs}/postgres", "-D", ".", "-h", "127.0.0.1", "-p", port, "-k", "", "-F"], **options)
        try:
            until("PostgreSQL answers", self._is_ready)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        self.process.send_signal(signal.SIGQUIT)
        self.process.wait(PATIENCE_S)
        self.folder.cleanup()

    def _is_ready(self):
        assert self.process.poll() is None, f"PostgreSQL exited with {self.process.returncode}"
        return subprocess.call([f"{self.programs}/pg_isready", "-d", self.url], **SILENT) == 0

    def create_database(self):
        """Returns another empty database, to pass to `Server`."""
        name = f"test_{uuid.uuid4().hex}"
        subprocess.run([f"{self.programs}/createdb", "--maintenance-db", self.url, name], check=True, timeout=PATIENCE_S)
        return types.SimpleNamespace(url=f"{self.url.rpartition('/')[0]}/{name}")


class Server:
    """bunqueue from npm. `package` is the folder of another version."""

    def __init__(self, postgres=None, env=None, package=None):
        self.package = package or BUNQUEUE
        self.env = env or {}
        self.folder, self.port = tempfile.TemporaryDirectory(prefix="onceover-bunqueue-"), reserve_port()
        self.file, self.url = os.path.join(self.folder.name, "data.db"), f"bunqueue://127.0.0.1:{self.port}"
        self.storage = {"BUNQUEUE_POSTGRES_URL": postgres.url} if postgres else {"BUNQUEUE_DATA_PATH": self.file}

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.kill()
        self.folder.cleanup()

    def start(self):
        clean = {key: value for key, value in os.environ.items() if key not in NAMES}
        env = {"HOST": "127.0.0.1", "TCP_PORT": str(self.port), "HTTP_PORT": str(reserve_port()), "AUTH_TOKENS": TOKEN}
        command = [os.path.join(MODULES, ".bin", "bun"), os.path.join(self.package, "dist", "cli", "index.js"), "start"]
        self.process = subprocess.Popen(command, env={**clean, **env, **self.storage, **self.env}, **SILENT)
        try:
            self.wire = until("bunqueue listens", self._connect)
            same(self.wire.call("Auth", token=TOKEN)["ok"], True)
        except BaseException:
            self.process.kill()
            raise
        return self

    def kill(self):
        self.wire.close()
        self.process.kill()
        self.process.wait(PATIENCE_S)

    def _connect(self):
        assert self.process.poll() is None, "bunqueue has ended"
        try:
            return Wire(self.port)
        except OSError:
            return None

    def ask(self, command, *args, code=0):
        """The objects that a command of the terminal prints."""
        command = [program(), command, self.url, "--json", *args]
        done = subprocess.run(command, env={**os.environ, "AUTH_TOKENS": TOKEN}, capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        same((done.returncode, done.stderr if done.returncode != code else None), (code, None))
        return [json.loads(line) for line in done.stdout.splitlines()], done.stderr
