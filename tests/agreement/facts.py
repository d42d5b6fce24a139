"""Collects what each front end says, and finds the facts that have more than one value."""
import json
import re
from collections import defaultdict
from dataclasses import dataclass
from typing import Any, NamedTuple

from agreement.libraries import Json

DURATION = re.compile(r"\b\d[\d.]{0,3}(ms|[smhd])( \d+[smh])*\b")
# The UI shortens a generated ID to its last six digits.
GENERATED_ID = re.compile(r"…|\b[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{6}")
PREDICTIONS = {"will be deduplicated": "duplicate", "will be rejected": "rejected", "will be deferred": "deferred",
               "will replace": "replaces", "will create": "creates"}


class Item(NamedTuple):
    """A job, key or job ID, by the names that the program used."""

    queue: str
    name: str


class LoggedAdd(NamedTuple):
    """A connection numbers adds differently, so `position` identifies them."""

    position: int
    queue: str
    seq: int


@dataclass
class Questions:
    filter: str
    jobs: list[Item]
    removed_jobs: list[Item]
    names: list[Item]
    replayed_jobs: list[Item]
    adds: list[LoggedAdd]
    new_add: Json


@dataclass
class Difference:
    topic: str
    subject: Any
    fact: str
    values: dict[str, Any]

    def __str__(self) -> str:
        views = defaultdict(list)
        for view, value in self.values.items():
            views[json.dumps(value, ensure_ascii=False)].append(view)
        lines = [f"\n    {', '.join(names)}: {value}" for value, names in views.items()]
        return f"{self.topic}.{self.fact} {json.dumps(self.subject)}{''.join(lines)}"


class Facts:
    def __init__(self) -> None:
        self.values: dict[tuple[str, Any, str], dict[str, Any]] = defaultdict(dict)

    def report(self, view: str, topic: str, subject: Any = "", /, **facts: Any) -> None:
        for fact, value in facts.items():
            self.values[topic, subject, fact][view] = value

    def compared_topics(self) -> set[str]:
        return {topic for (topic, _, _), values in self.values.items() if len(values) > 1}

    def differences(self) -> list[Difference]:
        return [Difference(*name, values) for name, values in self.values.items() if differ(values)]


def differ(values: dict[str, Any]) -> bool:
    return len({json.dumps(value, sort_keys=True) for value in values.values()}) > 1


def short_queue(name: str) -> str:
    return name.removeprefix("bull:").removesuffix("@bullmq")


def plain(text: str | None) -> str:
    """Removes what depends on the time of the question, and on how a front end spells names."""
    # A cache that counted adds as they arrived knows its count only as a minimum. The numbers must still be equal.
    text = re.sub(r"`|@bullmq|\bbull:|at least (?=\d)", "", text or "")
    return " ".join(DURATION.sub("TIME", GENERATED_ID.sub("", text)).split())


def why_facts(answer: Json) -> Json:
    facts = {name: answer[name] for name in ("blocked", "stuck", "certain", "kind", "owner", "ownerState")}
    facts |= {name: plain(answer[name]) for name in ("title", "explanation")}
    facts["fixes"] = [(fix["action"], fix["job"], fix["unblocks"], fix["safe"], plain(fix["effect"])) for fix in answer["fixes"]]
    facts["prevention"] = [advice["code"] for advice in answer["prevention"]]
    # The UI has its own list of adds, and buttons instead of commands.
    if answer["recentAdds"] is not None:
        facts["recent_adds"] = [(add["at"], add["decision"], add["job"], plain(add["why"])) for add in answer["recentAdds"]]
        facts["commands"] = [fix["command"] for fix in answer["fixes"]]
    return facts


def warning_facts(text: str) -> Json:
    return {"runs_twice": "twice" in text, "deletes_a_job": "deletes" in text}


def preview_facts(text: str) -> Json:
    """Reads a replay's preview as a command or tool prints it."""
    for phrase, outcome in PREDICTIONS.items():
        if phrase in text:
            return {"outcome": outcome, **warning_facts(text)}
    return {"outcome": "refused"}


def obstacle_facts(text: str | None) -> Json:
    """Reads why a job is not running."""
    return {"is_paused": "is paused" in (text or ""), "lacks_worker": "no worker" in (text or "").lower()}
