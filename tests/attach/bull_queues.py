"""Bull queues for tests, driven by the real library."""
from attach.servers import onceoverd, rows
from kit.assertions import same, until

VERSIONS = ("bull3", "bull4")
HOUR = 3_600_000


class BullQueue:
    """One queue, used by one version of Bull."""

    def __init__(self, redis, program, version, name, prefix="bull"):
        self.redis, self.program, self.version, self.name, self.prefix = redis, program, version, name, prefix
        self.base = f"{prefix}:{name}"

    def do(self, action, **arguments):
        return self.program.ask(action, self.version, self.prefix, self.name, **arguments)

    def add(self, **options):
        return self.do("send", options=options)

    def add_active(self, **options):
        job = self.add(**options)
        same(self.do("take"), job)
        return job

    def add_finished(self, action, **options):
        """Adds a job with a log line, and lets it `complete` or `fail`."""
        job = self.add_active(**options)
        self.do("log", id=job, line="checking the warehouse")
        self.do(action, id=job)
        return job

    def rows(self, command, *words):
        return rows(command, self.redis.url, "--queue", self.base, *words)

    def run(self, command, *words):
        """Returns the exit code and all output of a command."""
        code, out, err = onceoverd(command, self.redis.url, "--queue", self.base, *words)
        return code, out + err

    def work_until(self, jobs):
        """Runs a real worker until it has completed these jobs, and returns the order in which it ran them."""
        self.do("work")
        try:
            until("the worker runs the jobs", lambda: set(jobs) <= set(self.do("ran")))
            return [job for job in self.do("ran") if job in jobs]
        finally:
            self.do("stop")
