"""Dialogs on a connection send what the server needs to check a change against its preview."""
import re

from playwright.sync_api import expect

from kit.assertions import same
from kit.broker import Broker
from kit.connections import connect

HOUR = 3_600_000


def test_release_keeps_a_new_key_whose_owner_had_the_same_id(stage, redis, bullmq):
    def hold_key(key, ttl):
        options = {"jobId": "order-1", "removeOnComplete": True, "deduplication": {"id": key, "ttl": ttl}}
        for action, fields in (("send", {"options": options}), ("take", {}), ("complete", {"id": "order-1"})):
            bullmq.ask(action, "bullmq5", "bull", "mail", **fields)

    hold_key("sync", HOUR)
    connect(stage, redis.url)
    stage.click("keys.row")
    stage.click("keys.release")
    stage.see("keys.release.preview")
    # The dialog must never find the key free, so the new owner is added under another key, which then takes its place.
    hold_key("next", 5 * HOUR)
    redis("RENAME", "bull:mail:de:next", "bull:mail:de:sync")
    bullmq.ask("send", "bullmq5", "bull", "mail")
    expect(stage.at("keys.release.preview")).to_contain_text(re.compile("[45]h"))
    stage.click("keys.release.confirm")
    expect(stage.at("keys.release.changed")).to_contain_text("Nothing was changed")
    same(redis("GET", "bull:mail:de:sync"), "order-1")


def test_edited_replay_names_the_job_that_a_rule_replaces(stage):
    with Broker() as remote, remote.connect() as wire:
        wire.call("SetDeduplicationRule", queue="docs", same=["id"], replace=True)
        replayed, other = [wire.call("PUSH", queue="docs", name="save", data={"id": n})["id"] for n in (1, 2)]
        connect(stage, f"bunqueue://127.0.0.1:{remote.port}")
        stage.see("keys.table")
        stage.click("nav.jobs")
        stage.click("jobs.row", id=f"docs/{replayed}")
        stage.see("jobs.answer")
        stage.at("jobs.drawer").get_by_role("button", name="More actions").click()
        stage.page.get_by_role("menuitem", name="Replay…").click()
        stage.see("replay.warning")
        stage.at("composer.data").get_by_role("textbox").fill('{"id": 2}')
        expect(stage.at("replay.warning")).to_contain_text(other[-6:])
        same(wire.call("GetState", id=other)["state"], "waiting")
        stage.click("composer.send")
        stage.click("allow.confirm")
        expect(stage.at("composer")).to_have_count(0)
        same(wire.call("GetState", id=other)["state"], "unknown")


def test_a_job_on_a_remote_broker_is_replayed_after_its_own_removal(stage):
    with Broker() as remote, remote.connect() as wire:
        wire.call("PUSH", queue="docs", name="save", data={"id": 1}, jobId="doc-1", maxAttempts=7)
        before = wire.call("GetJob", id="doc-1")["job"]
        connect(stage, f"bunqueue://127.0.0.1:{remote.port}")
        stage.see("keys.table")
        for testid in ("nav.jobs", "jobs.row", "jobs.actions", "jobs.replay", "replay.remove", "jobs.remove.confirm"):
            stage.click(testid)
        expect(stage.at("composer")).to_have_count(0)
        job = wire.call("GetJob", id="doc-1")["job"]
        same((job["data"], job["maxAttempts"], job["createdAt"] > before["createdAt"]), (before["data"], 7, True))
