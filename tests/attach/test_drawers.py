"""Drawers and lists of BullMQ queues in the web UI."""
import json
import re

import pytest
from playwright.sync_api import expect

from attach.servers import onceoverd, rows
from kit.assertions import contains, same, until
from kit.connections import connect

KEY = {"deduplication": {"id": "order-42"}}


@pytest.fixture
def call(bullmq):
    return lambda action, queue="mail", **fields: bullmq.ask(action, "bullmq5", "bull", queue, **fields)


def show(stage, redis, screen):
    connect(stage, redis.url)
    stage.see("keys.table")
    stage.click(f"nav.{screen}")


def open_replay(stage, redis):
    show(stage, redis, "jobs")
    stage.click("jobs.row")
    stage.see("jobs.answer")
    stage.at("jobs.drawer").get_by_role("button", name="More actions").click()
    stage.page.get_by_role("menuitem", name="Replay…").click()
    expect(stage.at("composer")).to_contain_text("will be deduplicated")


def write_payload(stage, text):
    """`fill` selects the old text in the DOM, and the editor can reset that selection when it gets the focus."""
    stage.at("composer.data").get_by_role("textbox").press("ControlOrMeta+a")
    stage.page.keyboard.insert_text(text)


def test_release_and_replay(stage, redis, call):
    call("send", options=KEY)
    open_replay(stage, redis)
    expect(stage.at("replay.replace")).to_have_count(0)
    # The owner is waiting, so both jobs would run.
    expect(stage.at("replay.release")).not_to_have_class(re.compile("primary"))
    stage.click("replay.release")
    expect(stage.at("keys.release.confirm")).to_have_text("Allow changes and release key and replay")
    stage.click("keys.release.confirm")
    expect(stage.at("jobs.row")).to_have_count(2)
    same(redis("GET", "bull:mail:de:order-42"), "2")


def test_a_replay_that_was_shown_as_a_duplicate_creates_no_job(stage, redis, call):
    call("send", options=KEY)
    open_replay(stage, redis)
    call("release", key="order-42")
    stage.click("composer.send")
    stage.click("allow.confirm")
    expect(stage.at("composer.ifSent")).to_contain_text(re.compile(r"Nothing was added.*This add will create a job", re.S))
    expect(stage.at("replay.release")).to_have_count(0)
    # The second click of a double click.
    stage.at("composer.send").dispatch_event("click", {"detail": 2})
    stage.settle()
    same(redis("LLEN", "bull:mail:wait"), 1)
    stage.click("composer.send")
    expect(stage.at("jobs.row")).to_have_count(2)


def test_an_invalid_payload_stays_in_the_dialog_and_releases_no_key(stage, redis, call):
    call("send", options=KEY)
    open_replay(stage, redis)
    write_payload(stage, '{"to": "ann",}')
    expect(stage.at("composer.ifSent")).to_contain_text("The payload is not valid JSON")
    expect(stage.at("replay.release")).to_have_count(0)
    write_payload(stage, '{"to": "ann"}')
    stage.click("replay.release")
    stage.click("keys.release.confirm")
    expect(stage.at("jobs.row")).to_have_count(2)
    expect(stage.at("composer")).to_have_count(0)
    same(json.loads(redis("HGET", "bull:mail:2", "data")), {"to": "ann"})


def test_a_replay_that_would_be_refused_releases_no_key(stage, redis, call):
    call("send", options=KEY)
    open_replay(stage, redis)
    # Redis now refuses adds, but still releases keys.
    redis("CONFIG", "SET", "maxmemory", 1)
    stage.click("replay.release")
    expect(stage.at("composer.ifSent")).to_contain_text(re.compile(r"will be rejected.*memory", re.S))
    expect(stage.at("keys.release.dialog")).to_have_count(0)
    redis("CONFIG", "SET", "maxmemory", 0)
    same(redis("GET", "bull:mail:de:order-42"), "1")


def test_a_replay_is_predicted_again_after_its_job_was_removed(stage, redis, call):
    job = call("send", options=KEY)
    open_replay(stage, redis)
    call("remove", id=job)
    stage.click("replay.release")
    expect(stage.at("composer.ifSent")).to_contain_text(re.compile(r"Nothing was added.*This add will create a job", re.S))
    same(redis("LLEN", "bull:mail:wait"), 0)


def test_an_add_is_checked_again_after_changes_are_allowed(stage, redis, call):
    call("send", options=KEY)
    show(stage, redis, "jobs")
    stage.see("jobs.row")
    stage.page.keyboard.press("n")
    stage.at("composer.queue").fill("mail")
    stage.at("composer.dedup.key").fill("order-42")
    expect(stage.at("composer.ifSent")).to_have_attribute("data-decision", "existing.key")
    stage.click("composer.send")
    allow = stage.at("allow.confirm")
    expect(allow).to_be_visible()
    call("release", key="order-42")
    allow.click()
    expect(stage.at("composer.ifSent")).to_contain_text(re.compile(r"Nothing was added.*This add will create a job", re.S))
    same(redis("LLEN", "bull:mail:wait"), 1)
    stage.click("composer.send")
    expect(stage.at("jobs.row")).to_have_count(2)


@pytest.mark.parametrize(("library", "job_id", "note_bytes"), [("bullmq5", "invoice-7", 0), ("bull4", 7, 0), ("bull4", 7, 100_000)])
def test_a_replay_is_deduplicated_by_its_job_id_as_predicted(stage, redis, bullmq, library, job_id, note_bytes):
    bullmq.ask("send", library, "bull", "mail", options={"jobId": job_id, "note": "x" * note_bytes})
    open_replay(stage, redis)
    stage.click("composer.send")
    stage.click("allow.confirm")
    expect(stage.at("toast", kind="done")).to_contain_text("Deduplicated")
    same(redis("LLEN", "bull:mail:wait"), 1)


@pytest.mark.parametrize(("library", "is_full"), [("bullmq5", False), ("bull4", False), ("bullmq6", True)])
def test_a_job_is_replayed_after_its_own_removal(stage, redis, bullmq, library, is_full):
    bullmq.ask("send", library, "bull", "mail", options={"jobId": "invoice-7", "attempts": 7})
    open_replay(stage, redis)
    write_payload(stage, '{"to": "ann"}')
    stage.click("replay.remove")
    stage.see("jobs.remove.dialog")
    redis("CONFIG", "SET", "maxmemory", int(is_full))
    stage.click("jobs.remove.confirm")
    if is_full:
        expect(stage.at("composer.error")).to_contain_text("memory")
        expect(stage.at("composer.ifSent")).to_contain_text("will be rejected")
        redis("CONFIG", "SET", "maxmemory", 0)
        stage.click("composer.send")
    expect(stage.at("composer")).to_have_count(0)
    data, options = map(json.loads, redis("HMGET", "bull:mail:invoice-7", "data", "opts"))
    same((data, options["attempts"]), ({"to": "ann"}, 7))


def test_names_from_redis_cli_lead_to_their_key(stage, redis, call):
    call("send", options=KEY)
    call("send", options={"jobId": "invoice-7"})
    for command, name, meant in (("release", '"bull:mail:de:order-42"', "order-42"), ("remove", "bull:mail:invoice-7", "invoice-7")):
        code, _, error = onceoverd(command, redis.url, "--queue", "mail", name, "--yes")
        same(code, 3)
        contains(error, f"Did you mean `{meant}`?")
    show(stage, redis, "keys")
    stage.at("keys.filter").fill("bull:mail:de:order-42")
    expect(stage.at("keys.why")).to_contain_text("New jobs with key order-42 are blocked")
    expect(stage.page.get_by_text("No matching keys")).to_have_count(0)
    stage.at("keys.filter").fill("mail order-43")
    expect(stage.page.get_by_text("No matching keys")).to_be_visible()
    unquoted = [(key, f"bull:mail:de:{key}") for key in ("order 43", 'say "hi"', '{"a":1,"b":2}')]
    for key, pasted in (*unquoted, ("café 7", r'"bull:mail:de:caf\xc3\xa9 7"'),
                        ("a\tb", r' 2) "bull:mail:de:a\tb"'), ("c\\td", r'"bull:mail:de:c\\td"')):
        job = call("send", options={"deduplication": {"id": key}})
        stage.at("keys.filter").fill(pasted)
        expect(stage.at("keys.why").filter(has_text=f"job {job} ")).to_have_attribute("data-blocked", "true")


def test_replace_the_job(stage, redis, call):
    call("send", options={**KEY, "delay": 3_600_000, "attempts": 7})
    open_replay(stage, redis)
    stage.click("replay.replace")
    stage.click("replay.replace.dialog.confirm")
    stage.see("jobs.row", id="mail/2")
    same((redis("GET", "bull:mail:de:order-42"), redis("EXISTS", "bull:mail:1")), ("2", 0))
    same(json.loads(redis("HGET", "bull:mail:2", "opts"))["attempts"], 7)


def test_replace_spares_a_job_that_the_dialog_did_not_name(stage, redis, call):
    options = {**KEY, "delay": 3_600_000}
    call("send", options=options)
    open_replay(stage, redis)
    stage.click("replay.replace")
    call("release", key="order-42")
    later = call("send", options=options)
    stage.click("replay.replace.dialog.confirm")
    expect(stage.page.get_by_text("Nothing was added.").first).to_be_visible()
    same(redis("GET", "bull:mail:de:order-42"), later)


def test_blocked_parent(stage, redis, call):
    call("flow", tree={"name": "send-invoice", "queueName": "mail", "opts": KEY, "children": [{"name": "fetch-tax", "queueName": "tax"}]})
    child = call("take", "tax")
    call("fail", "tax", id=child)
    show(stage, redis, "keys")
    stage.click("keys.row")
    expect(stage.at("keys.answer").get_by_role("link")).to_have_text(["send-invoice", "fetch-tax"])
    stage.at("keys.answer").get_by_role("link").first.click()
    expect(stage.at("jobs.answer").locator("h2")).to_have_text("Blocked: fetch-tax failed")
    expect(stage.at("jobs.failure")).to_contain_text("no stock")
    stage.click("jobs.retryChild")
    stage.click("jobs.retryChild.confirm")
    expect(stage.at("jobs.answer").locator("h2")).to_have_text("Waiting for children")
    same(call("state", "tax", id=child), "waiting")


def test_an_old_add_says_what_has_changed(stage, redis, call):
    for _ in range(2):
        job = call("send", options=KEY)
    call("take")
    call("complete", id=job)
    show(stage, redis, "adds")
    stage.click("adds.row", decision="existing.key")
    expect(stage.at("adds.why")).to_contain_text("Job 1 (waiting) held the key order-42.")
    expect(stage.at("adds.since")).to_have_text("The job has since completed. The key is no longer held.")


def test_a_duplicate_is_late_until_the_next_job_starts(stage, redis, call):
    job = call("send", options=KEY)
    call("take")
    show(stage, redis, "adds")
    expect(stage.at("adds.row")).to_have_count(1)
    call("send", options=KEY)
    stage.click("adds.chip.late")
    stage.click("adds.row", decision="existing.key")
    expect(stage.at("adds.late")).to_contain_text("No job with this key has started since")
    expect(stage.at("adds.advice")).to_contain_text("keepLastIfActive")
    call("complete", id=job)
    call("send", options=KEY)
    call("take")
    expect(stage.at("adds.late")).to_have_count(0)
    expect(stage.at("adds.note")).to_have_count(0)


def test_an_add_says_when_its_key_expires(stage, redis, call):
    for _ in range(2):
        call("send", options={"deduplication": {"id": "order-42", "ttl": 3 * 86_400_000}})
    show(stage, redis, "adds")
    stage.click("adds.row", decision="existing.key")
    expect(stage.at("timeline")).to_contain_text("Job 1 is waiting, and the key is held")
    expect(stage.at("timeline")).to_have_text(re.compile("Expires in [23]d"))


def test_a_duplicate_is_not_replayed_under_the_name_of_another_job(stage, redis, call):
    call("send", name="welcome", options=KEY)
    connect(stage, redis.url, environment="staging")
    for testid in ("nav.adds", "adds.closely.ask", "adds.closely.dialog.confirm"):
        stage.click(testid)
    until("the capture has started", lambda: "cmd=monitor" in redis("CLIENT", "LIST"))
    call("send", name="receipt", options=KEY)
    stage.click("adds.row", decision="existing.key")
    stage.at("adds.drawer").get_by_role("button", name="More actions").click()
    stage.click("adds.unavailable")
    expect(stage.at("adds.unavailable.replay")).to_contain_text("the job has another name")


def test_a_key_in_a_paused_queue_suggests_resuming(stage, redis, call):
    call("send", options=KEY)
    call("pause")
    show(stage, redis, "keys")
    stage.click("keys.row")
    stage.see("keys.owner")
    expect(stage.at("keys.release")).to_have_count(0)
    contains(rows("why", redis.url, "--queue", "mail", "order-42")[0]["fixes"][0]["effect"], "It is safer to resume the queue.")


def test_a_restart_is_reported_with_the_name_of_its_server(stage, redis, call):
    call("send", options=KEY)
    show(stage, redis, "keys")
    stage.see("keys.row")
    redis.stop()
    redis.start()
    expect(stage.at("toast")).to_contain_text("restarted or replaced")
    stage.click("footer.home")
    expect(stage.at("toast.target")).to_contain_text(str(redis.port))


def test_stuck_keys_have_one_count_and_keep_their_order(stage, redis, call):
    for key in ("a", "b"):
        call("lose", id=call("add", key=key)["id"])
        call("add", key=key)
    failed = call("send", "invoices", options={"jobId": "invoice-1"})
    call("take", "invoices")
    call("fail", "invoices", id=failed)
    call("send", "invoices", options={"jobId": failed})
    show(stage, redis, "keys")
    expect(stage.at("keys.stuck")).to_contain_text(re.compile(r"3 stuck keys and job IDs.*2 of them can be released now", re.S))
    expect(stage.at("keys.chip.attention")).to_have_text("Stuck 3")
    keys = stage.at("keys.row", queue="mail")
    expect(keys).to_have_text([re.compile(r"Never\s*1\s*$")] * 2)
    last = keys.last.get_attribute("data-key")
    call("add", key=last)
    expect(stage.at("keys.row", key=last)).to_have_text(re.compile(r"Never\s*2\s*$"))
    # Leaving the screen discards the positions that the list keeps while it is being read.
    stage.click("nav.queues")
    stage.click("nav.keys")
    expect(keys.last).to_have_attribute("data-key", last)
    keys.last.click()
    expect(stage.at("keys.collapsed")).to_have_text("At least 2 adds")
    expect(stage.at("keys.answer")).not_to_contain_text("Onceover found")
    expect(stage.at("keys.drawer").get_by_role("link", name=re.compile(r"^(Job )?\d$"))).to_have_count(0)


def test_a_list_that_never_loaded_is_unavailable(stage, redis, call):
    call("send", options=KEY)
    show(stage, redis, "keys")
    stage.see("keys.row")
    saved = redis.saved("")
    redis.stop()
    stage.see("banner.away")
    stage.click("nav.jobs")
    expect(stage.at("jobs.empty")).to_have_text("Jobs are unavailable. Reconnecting…")
    redis.start()
    redis.restore("", saved)
    stage.see("jobs.row")
