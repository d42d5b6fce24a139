"""After `import`, flows and schedules are in the state that bunqueue restores from the same file."""
from attach.bunqueue_servers import Server
from attach.import_tools import ok, run_import, sql, stop
from kit.assertions import same, until
from kit.broker import Broker

# The child of "wait" has no failure policy; `lifo` is only a harmless option.
POLICIES = {"ignore": "ignoreDependencyOnFailure", "continue": "continueParentOnFailure", "remove": "removeDependencyOnFailure",
            "fail": "failParentOnFailure", "wait": "lifo"}


class Jobs:
    """Each job has a queue of its own, named like its ID."""

    def __init__(self, wire):
        self.wire = wire

    def add(self, name, **options):
        ok(self.wire.call("PUSH", queue=name, name="job", data={}, jobId=name, durable=True, **options))

    def finish(self, name, command="ACK", **fields):
        pulled = self.wire.call("PULL", queue=name, owner="worker", timeout=30_000)
        ok(self.wire.call(command, id=pulled["job"]["id"], token=pulled["token"], **fields))

    def state(self, name):
        return self.wire.call("GetState", id=name)["state"]

    def add_flow(self, name, **options):
        """Adds a parent with the children NAME-1, which has the options, and NAME-2."""
        children = [f"{name}-1", f"{name}-2"]
        self.add(children[0], parentId=name, maxAttempts=1, **options)
        self.add(children[1], parentId=name)
        self.add(name, dependsOn=children, childrenIds=children)


def fill(jobs):
    """Returns the names of the parents that still have a child to run, and of the other jobs to compare."""
    jobs.add_flow("removed", removeOnComplete=True)
    jobs.finish("removed-1")
    jobs.add_flow("kept")
    jobs.finish("kept-1", result={"sum": 3})
    for mode, policy in POLICIES.items():
        jobs.add_flow(mode, **{policy: True})
        jobs.finish(f"{mode}-1", "FAIL", error="no")
        jobs.add_flow(f"unapplied-{mode}")
    jobs.add("early", removeOnComplete=True)
    jobs.add("ready", dependsOn=["early"])
    jobs.finish("early")
    jobs.add("parked")
    jobs.finish("parked", "MoveToWaitingChildren")
    until("bunqueue has resolved the flows", lambda: [jobs.state(name) for name in ("ready", "continue", "fail")] == ["waiting", "waiting", "failed"])
    return ["removed", "kept", *POLICIES, *(f"unapplied-{mode}" for mode in POLICIES)], ["ready", "parked"]


def observe(jobs, names):
    commands = ("GetChildrenValues", "GetFailedChildrenValues", "GetIgnoredChildrenFailures")
    responses = {name: [jobs.wire.call(command, id=name) for command in commands] for name in names}
    return {name: (jobs.state(name), [response.get("data", response)["values"] for response in responses[name]]) for name in names}


def differences(ours, theirs, names):
    found, expected = observe(ours, names), observe(theirs, names)
    return {name: (found[name], expected[name]) for name in names if found[name] != expected[name]}


def schedules(wire):
    return {cron["name"]: [cron[field] for field in ("nextRun", "executions", "maxLimit")] for cron in wire.call("CronList")["crons"]}


def test_same_state_as_bunqueue():
    """both programs restore one file to the same states, and release the same parents afterward"""
    with Server() as server, Broker() as broker:
        parents, others = fill(Jobs(server.wire))
        ok(server.wire.call("Cron", name="hourly", queue="reports", data={}, repeatEvery=3_600_000, maxLimit=5))
        stop(server)
        sql(server.file, "UPDATE cron_jobs SET executions = 2, next_run = next_run - 1000000")
        # bunqueue records a child's failure first and applies it to the parent afterward. A crash can come in between.
        for mode in ("ignore", "continue", "remove", "fail"):
            sql(server.file, "DELETE FROM jobs WHERE id = ?", f"unapplied-{mode}-1")
            sql(server.file, "INSERT INTO flow_failures VALUES (?1, ?2, ?2, ?3, 'no', 1)", f"unapplied-{mode}", f"unapplied-{mode}-1", mode)
        run_import(server.file, broker.data)
        theirs = Jobs(server.start().wire)
        with broker.connect() as wire:
            same(differences(Jobs(wire), theirs, parents + others), {})
        broker.kill()
        with broker.start().connect() as wire:
            ours = Jobs(wire)
            same(differences(ours, theirs, parents + others), {})
            same(schedules(wire), schedules(server.wire))
            for side in (ours, theirs):
                for parent in parents:
                    side.finish(f"{parent}-2", result=parent)
                side.add("follower", dependsOn=["early"])
            released = ["removed", "kept", "ignore", "remove", "unapplied-ignore", "unapplied-remove", "follower"]
            until("bunqueue has released the parents", lambda: all(theirs.state(name) == "waiting" for name in released))
            same({name: ours.state(name) for name in parents + released}, {name: theirs.state(name) for name in parents + released})


def test_active_jobs():
    """an interrupted attempt counts as it does in bunqueue"""
    with Server() as server, Broker() as broker, broker.connect() as wire:
        for name, attempts in (("once", 1), ("thrice", 3)):
            Jobs(server.wire).add(name, maxAttempts=attempts)
            ok(server.wire.call("PULL", queue=name, owner="worker"))
        until("bunqueue has stored the deliveries", lambda: sql(server.file, "SELECT state FROM jobs") == [("active",)] * 2)
        server.process.kill()
        server.kill()
        run_import(server.file, broker.data)
        for side in (wire, server.start().wire):
            same((Jobs(side).state("once"), side.call("GetJob", id="thrice")["job"]["attempts"]), ("failed", 1))
        same(Jobs(wire).state("thrice"), "waiting")
