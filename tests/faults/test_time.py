"""A broker that stood still, one whose wall clock is set, and machines in other time zones.

What is looked at are the moments that the broker plans, so nothing depends on how fast the machine is.
"""
import os
import signal
import struct
import subprocess
import tempfile
import time

import pytest

from kit.broker import Broker, program
from kit.assertions import PATIENCE_S, same, until

MINUTE_MS, HOUR_MS = 60_000, 3_600_000


def add(wire, **options):
    answer = wire.call("PUSH", **{"queue": "q", "data": {}, **options})
    assert answer["ok"], answer
    return answer["id"]


def state(wire, job):
    return wire.call("GetState", id=job)["state"]


def is_held(wire, key):
    return wire.call("GetDeduplicationJobId", queue="q", deduplicationId=key)["data"]["jobId"] is not None


def told(broker, part):
    shown = lambda: any(part in notice["text"] for notice in broker.rpc({"type": "overview"})["notices"])  # noqa: E731
    return until(f"a notice about '{part}'", shown)


def now():
    """The right time."""
    return time.time() * 1000


def planned(wire, name):
    answer = wire.call("CronGet", name=name)
    assert answer["ok"], answer
    return answer["cron"]["nextRun"]


def save(wire, name, **fields):
    answer = wire.call("Cron", name=name, queue="timed", **fields)
    assert answer["ok"], answer
    return answer["cron"]["nextRun"]


def test_stood_still():
    """after standing still a broker does what was due meanwhile"""
    with Broker() as broker, broker.connect() as wire:
        later = add(wire, delay=1000)
        add(wire, uniqueKey="k", dedup={"ttl": 1000})
        broker.process.send_signal(signal.SIGSTOP)
        time.sleep(2)
        broker.process.send_signal(signal.SIGCONT)
        until("the delayed job is ready", lambda: state(wire, later) == "waiting")
        until("the window has ended", lambda: not is_held(wire, "k"))


def test_a_day_ahead(clock):
    """the clock set ahead by a day ends windows and delays, and no lease; the window tells"""
    with clock.broker() as broker, broker.connect() as wire:
        taken = add(wire)
        token = wire.call("PULL", queue="q", owner="w", lockTtl=10 * MINUTE_MS)["token"]
        later = add(wire, delay=HOUR_MS, uniqueKey="k", dedup={"ttl": HOUR_MS})
        clock.set(86_400)
        until("the delayed job is ready", lambda: state(wire, later) == "waiting")
        assert not is_held(wire, "k")
        told(broker, "The system clock jumped forward by 1d,")
        assert wire.call("JobHeartbeat", id=taken, token=token)["ok"]
        assert wire.call("ACK", id=taken, token=token)["ok"]
        same(state(wire, taken), "completed")


def ask_for_much(wire):
    """Of everything that waits one, for ten minutes at most."""
    add(wire, jobId="at once")
    add(wire, jobId="later", queue="later", delay=10 * MINUTE_MS)
    add(wire, jobId="owner", queue="keys", uniqueKey="k", dedup={"ttl": 10 * MINUTE_MS})
    save(wire, "interval", repeatEvery=10 * MINUTE_MS)


def expect_much(wire):
    """Nothing waits for more than ten minutes, and what had no delay can be taken."""
    same(wire.call("PULL", queue="q")["job"]["id"], "at once")
    keys = wire.call("ListDeduplicationKeys", queue="keys")["data"]["keys"]
    moments = {
        "the delay": wire.call("GetJob", id="later")["job"]["runAt"],
        "the window": keys[0]["expiresAt"],
        "the interval": planned(wire, "interval"),
    }
    for what, at in moments.items():
        left = at - now()
        assert left <= 10 * MINUTE_MS, f"{what} lasts for another {left / MINUTE_MS:.1f} minutes"


def test_ahead_and_put_right(clock):
    """a clock that was two hours ahead is put right while the broker runs: nothing waits longer, new jobs are dated right"""
    with clock.broker(ahead=7200) as broker, broker.connect() as wire:
        ask_for_much(wire)
        clock.set(0)
        told(broker, "The system clock was set back by 2h.")
        expect_much(wire)
        dated = wire.call("GetJob", id=add(wire, jobId="new"))["job"]["createdAt"]
        assert abs(dated - now()) < 10 * MINUTE_MS, f"a new job is dated {(dated - now()) / MINUTE_MS:.1f} minutes ahead"


def test_ahead_until_the_end(clock):
    """a clock that was two hours ahead until the broker ended: after the next start nothing waits longer than was asked for"""
    with clock.broker(ahead=7200) as broker:
        with broker.connect() as wire:
            ask_for_much(wire)
        broker.stop()
        clock.set(0)
        broker.start()
        with broker.connect() as wire:
            expect_much(wire)
        broker.stop(signal.SIGKILL)
        broker.start()
        with broker.connect() as wire:
            same(state(wire, "later"), "delayed")


def test_times_of_day_after_it_was_put_right(clock):
    """a daily run that came two hours early comes at its time, too"""
    with clock.broker(ahead=7200) as broker, broker.connect() as wire:
        at = time.gmtime(now() / 1000 + 7200 + 1800)
        due = save(wire, "daily", schedule=f"{at.tm_min} {at.tm_hour} * * *", timezone="UTC")
        # It is due now, by this clock.
        clock.set(7200 + 3600)
        until("it moves on", lambda: planned(wire, "daily") > due)
        clock.set(0)
        until("it comes at its time", lambda: planned(wire, "daily") == due)


def shown(seconds, zone):
    """The time of day as every other program shows it."""
    return subprocess.run(["date", "-d", f"@{int(seconds)}", "+%H:%M"], env={**os.environ, "TZ": zone}, capture_output=True, text=True, check=True).stdout.strip()


@pytest.mark.parametrize("zone", ["America/Vancouver", "EST5EDT,M3.2.0,M11.1.0", "CET-1CEST", "<+0545>-5:45", "/usr/share/zoneinfo/Europe/Berlin", ":Asia/Tokyo"])
def test_the_zone_that_tz_says(zone):
    """nine o'clock is nine o'clock by `date`, however TZ is written"""
    with Broker(env={"TZ": zone}) as broker, broker.connect() as wire:
        same((zone, shown(save(wire, "daily", schedule="0 9 * * *") / 1000, zone)), (zone, "09:00"))


def zone_file(folder, name, hours_west):
    """A zone with one difference to universal time, as zic(8) writes it."""
    part = lambda version: b"TZif" + version + bytes(15) + struct.pack(">6I", 0, 0, 0, 0, 1, 4) + struct.pack(">iBB", -3600 * hours_west, 0, 0) + b"XXX\0"  # noqa: E731
    path = os.path.join(folder, name)
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path + ".new", "wb") as file:
        file.write(part(b"2") + part(b"2") + f"\nXXX{hours_west}\n".encode())
    os.replace(path + ".new", path)


def nine(hours_west):
    return lambda at: at % (24 * HOUR_MS) == (9 + hours_west) % 24 * HOUR_MS


def test_another_zone_while_it_runs():
    """a machine that is given another time zone runs its schedules by that one at once"""
    with tempfile.TemporaryDirectory(prefix="onceover-zone-") as folder:
        zone_file(folder, "localtime", -1)
        with Broker(env={"TZ": f":{folder}/localtime"}) as broker, broker.connect() as wire:
            assert nine(-1)(save(wire, "daily", schedule="0 9 * * *"))
            zone_file(folder, "localtime", 5)
            until("it is planned anew", lambda: nine(5)(planned(wire, "daily")))
            assert nine(5)(save(wire, "daily", schedule="0 9 * * *"))
            # A reset keeps the new zone, and is not logged as another change.
            subprocess.run([program(), "reset", "--data", broker.data], env=broker.activity_env, capture_output=True, check=True, timeout=PATIENCE_S)
            with broker.connect() as reconnected:
                assert nine(5)(save(reconnected, "daily", schedule="0 9 * * *"))
            same(broker.stop(), 0)
            until("the change is logged", lambda: "time zone settings" in "".join(broker.output))
            same("".join(broker.output).count("time zone settings"), 1)


def rules(folder, version, hours_west):
    zone_file(folder, "America/Vancouver", hours_west)
    with open(os.path.join(folder, "tzdata.zi.new"), "w", encoding="utf-8") as file:
        file.write(f"# version {version}\n")
    os.replace(file.name, os.path.join(folder, "tzdata.zi"))


def test_newer_rules():
    """the newer rules of a zone count, the system's or those in the program; new ones count while it runs"""
    vancouver = {"schedule": "0 9 * * *", "timezone": "America/Vancouver"}
    with tempfile.TemporaryDirectory(prefix="onceover-rules-") as folder:
        rules(folder, "2001a", 3)
        with Broker(env={"TZDIR": folder}) as broker, broker.connect() as wire:
            assert nine(7)(save(wire, "daily", **vancouver)), "since 2026 it is seven hours behind all year"
            rules(folder, "2999a", 4)
            until("it is planned anew", lambda: nine(4)(planned(wire, "daily")))
            same(broker.rpc({"type": "schedules", "filter": "", "sort": "name", "reverse": False, "after": None, "limit": 1})["zoneRules"], f"2999a, from {folder}")
