"""The values that a broker returns. Their fields are those of the HTTP API, with times in milliseconds."""
from typing import Any, Literal, TypedDict

Fault = Literal["duplicate-add", "drop-response", "redeliver", "stall"]


class Connection(TypedDict):
    host: str
    port: int


class UnusedFault(TypedDict):
    queue: str
    fault: Fault
    count: int


class Caller(TypedDict):
    file: str
    line: int


class _OptionalAddFields(TypedDict, total=False):
    data: Any
    dataBytes: int | None
    replaced: str
    payloadDiscarded: bool
    ownerState: str
    late: bool
    advice: str
    callers: list[Caller]
    firstCallers: list[Caller]
    fault: Fault
    ignored: list[str]
    error: str
    missingRuleField: str
    roundedField: str


class LoggedAdd(_OptionalAddFields):
    seq: int
    at: int
    queue: str
    name: str
    client: str
    decision: str
    status: Literal["completed", "pending", "failed", "repeated", "superseded", "not-run", "unknown"]
    why: str
    jobId: str | None
    deduplicationId: str | None
    customId: str | None


class _OptionalKeyFields(TypedDict, total=False):
    strategy: str
    extended: int
    renewedAt: int
    finishedAt: int
    hasDeferredAdd: bool
    blockedBy: dict[str, Any]


class HeldKey(_OptionalKeyFields):
    queue: str
    key: str
    jobId: str
    state: str
    ttl: int | None
    registeredAt: int
    expiresAt: int | None
    remainingMs: int | None
    hits: int
    stuck: bool


class Job(TypedDict):
    queue: str
    id: str
    name: str
    state: str
    data: Any
    result: Any
    error: str | None
    attempts: int
    deduplicationId: str | None
    addedAt: int
    runsAt: int | None
