"""Cron patterns over a year in five time zones, moment by moment, against Bun's calendar: the one bunqueue runs on.

Changes of the clock included. Patterns that fire every minute are compared on the days around each change only, and so are those
that fire several times every day, except in the first zone; SCHEDULES_FULL=1 compares the latter all year in every zone. Where the two differ
is listed, with the reason.
"""
import os
import subprocess
from datetime import datetime, timezone

import pytest

from kit.broker import ROOT, TARGET

HERE = os.path.dirname(os.path.abspath(__file__))
BUN = os.path.join(ROOT, "tests", "sdk", "npm", "node_modules", ".bin", "bun")
OURS = os.path.join(TARGET, "debug", "examples", "occurrences")
# Two with a whole hour, one with half of it, one that changes at midnight, and one that never does. Bun has the rules of the
# system, which may be years old, so no zone is here whose rules have changed lately.
ZONES = ["Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "America/Santiago", "Asia/Kolkata"]
PATTERNS = [
    "0 * * * *", "30 * * * *", "15,45 * * * *", "*/20 * * * *", "7-59/13 * * * *", "0 */2 * * *", "30 */3 * * *", "5/25 1-4 * * *",
    "0 2 * * *", "30 2 * * *", "15 2 * * *", "45 1 * * *", "0 0 * * *", "30 0 * * *", "59 23 * * *", "*/10 2 * * *", "*/15 1-3 * * *",
    "0,30 2,3 * * *", "0 0-22 * * *", "0 12 1 * *", "0 12 31 * *", "0 12 29 2 *", "0 3 28-31 * *", "0 9 * * mon-fri",
    "0 9 * * 6,7", "0 9 13 * fri", "0 9 */10 * 1", "0 9 1-7 * mon", "0 0 1 jan,jul *", "0 6 * 3-5,9/2 *", "0 6 1 */5 Sunday",
    "30 1 * october,november 0", "@hourly", "@daily", "@weekly", "@monthly", "@yearly", "@midnight", "0 0 15 * */2", "0 0 1,15 * 1-5/2",
    "20 30 2 * * *", "0,30 0 */4 * * *", "*/30 15 1,2 * * *", "10-50/20 45 1 * * sat,sun", "0 0 9 1 * *",
]
DENSE = ["* * * * *", "* 1-3 * * *", "*/2 * * * *", "15,45 */5 * * * *"]
CHANGES = ["2026-03-08", "2026-03-29", "2026-04-04", "2026-09-06", "2026-10-03", "2026-10-25", "2026-11-01", "2027-03-14", "2027-03-28"]
DAY = 86_400
# These fire many times every day, and each day between two changes repeats the one before.
FREQUENT = [*PATTERNS[:8], "*/10 2 * * *", "*/15 1-3 * * *", "0 0-22 * * *", "@hourly", "0,30 0 */4 * * *", "*/30 15 1,2 * * *"]
# Moments only here and only there. 02:07 and 02:05 do not exist on one day; moved by half an hour they would come after 02:33
# and 02:30, which exist and match. Bun goes to the moved one at once and loses the other; here the earlier one comes.
DIFFERENT_ON = "2026-10-03"
DIFFERENT = {("7-59/13 * * * *", "Australia/Lord_Howe"): (1, 1), ("5/25 1-4 * * *", "Australia/Lord_Howe"): (1, 1)}


def seconds(day):
    return int(datetime.fromisoformat(day).replace(tzinfo=timezone.utc).timestamp())


def questions(zone):
    """Each pattern, zone, and the time that is looked at."""
    begin, end = seconds("2026-01-01") - 1, seconds("2027-01-01")
    sampled = [] if zone == ZONES[0] or os.environ.get("SCHEDULES_FULL") == "1" else FREQUENT
    for pattern in PATTERNS:
        if pattern not in sampled:
            yield pattern, zone, begin, end
    for day in CHANGES:
        for pattern in DENSE:
            yield pattern, zone, seconds(day) - DAY - 1, seconds(day) + DAY
        for pattern in sampled:
            yield pattern, zone, seconds(day) - 2 * DAY - 1, seconds(day) + 3 * DAY


def asked(command, lines):
    done = subprocess.run(command, input="\n".join(lines), text=True, capture_output=True, timeout=600)
    assert done.returncode == 0, done.stderr
    return done.stdout.splitlines()


@pytest.mark.parametrize("zone", ZONES)
def test_run_times(zone):
    """every pattern runs at the same times as in Bun, except for the listed differences"""
    every = list(questions(zone))
    lines = ["\t".join(map(str, one)) for one in every]
    ours, theirs = asked([OURS], lines), asked([BUN, os.path.join(HERE, "occurrences.ts")], lines)
    assert len(ours) == len(theirs) == len(every), (len(ours), len(theirs), len(every))
    moments, wrong = 0, []
    for (pattern, _, begin, end), our, their in zip(every, ours, theirs):
        moments += len(our.split())
        mine, other = set(our.split()), set(their.split())
        expected = DIFFERENT.get((pattern, zone), (0, 0)) if begin < seconds(DIFFERENT_ON) < end else (0, 0)
        if (len(mine - other), len(other - mine)) != expected:
            shown = [datetime.fromtimestamp(int(at), timezone.utc).isoformat() for at in sorted(mine ^ other)[:4]]
            wrong.append(f"{pattern}: {len(mine - other)} only here, {len(other - mine)} only there, first {shown}")
    assert not wrong, "\n".join(wrong)
    assert moments >= 20_000
