"""The differences that are allowed, each with the evidence that is missing or the released behavior that requires it."""
from dataclasses import dataclass
from fnmatch import fnmatch

from agreement.facts import Difference, differ


@dataclass
class Allowed:
    """Leaves some views out of one comparison. The others must still agree. `*` is a wildcard."""

    library: str
    fact: str
    views: str
    reason: str


ALLOWED = [
    Allowed("bunqueue", "key.names_worker", "connection*", "bunqueue's protocol does not say which connection has pulled a job."),
]


def is_allowed(difference: Difference, library: str) -> bool:
    values = difference.values
    for allowed in ALLOWED:
        if fnmatch(library, allowed.library) and fnmatch(f"{difference.topic}.{difference.fact}", allowed.fact):
            values = {view: value for view, value in values.items() if not fnmatch(view, allowed.views)}
    return not differ(values)
