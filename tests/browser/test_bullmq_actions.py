"""A BullMQ developer's everyday actions in the UI. `tests/actions` checks what each does to the data."""
from types import SimpleNamespace

import pytest
from playwright.sync_api import expect

from attach.servers import Program
from kit.assertions import same, until


def start(page):
    return Program(SimpleNamespace(url=f"redis://127.0.0.1:{page.broker.port}"))


def open_job_menu(page, **row):
    """Uses the drawer's menu. After a slow response, a context menu opens without knowing which actions the broker allows."""
    page.at("jobs.row", **row).click()
    expect(page.at("jobs.answer")).to_be_visible()
    page.at("jobs.actions").click()


@pytest.fixture
def do(page):
    with start(page) as program:
        yield lambda action, queue="mail", **fields: program.ask(action, "bullmq6", "bull", queue, **fields)


def test_run_a_schedule_and_requeue_its_job(page, do):
    do("schedule", id="report", repeat={"pattern": "0 0 1 1 *"})
    page.show("jobs")
    open_job_menu(page)
    page.at("jobs.unavailable").click()
    expect(page.at("jobs.unavailable.promote")).to_contain_text("Schedules screen")
    page.page.keyboard.press("Escape")
    page.show("schedules")
    expect(page.at("schedules.row")).to_contain_text("nightly")
    page.at("schedules.row").click(button="right")
    page.at("schedules.menu.run").click()
    page.at("schedules.run.dialog.confirm").click()
    with start(page) as worker:
        job = until("the job is added", lambda: worker.ask("take", "bullmq6", "bull", "mail"))
        do("progress", id=job, value=40)
    page.show("jobs")
    expect(page.at("jobs.row", state="active")).to_contain_text("40%")
    page.at("jobs.row", state="active").click()
    expect(page.at("jobs.name")).to_have_text("nightly")
    page.at("jobs.return").click()
    page.at("jobs.return.confirm").click()
    until("the job waits", lambda: do("state", id=job) == "waiting")


def test_edit_a_replay_as_json(page, do):
    do("send", data={"v": 1}, options={"attempts": 3, "keepLogs": 5})
    page.show("adds")
    page.at("adds.row").click()
    page.at("adds.replay").click()
    page.at("composer.tab.json").click()
    expect(page.at("composer.json")).to_contain_text('"attempts": 3')
    page.at("composer.json").get_by_test_id("editor").click()
    page.page.keyboard.press("Control+a")
    page.page.keyboard.insert_text('{"name": "send", "data": {"v": 2}, "opts": {"attempts": 3, "priority": 4}}')
    page.at("composer.send").click()
    expect(page.at("adds.row")).to_have_count(2)
    options = {option["name"]: option["value"] for option in page.broker.rpc({"type": "add", "seq": 2})["asked"]}
    same(options, {"attempts": "3", "keepLogs": "5", "priority": "4"})


def test_remove_and_replay_a_flow(page, do):
    root = do("flow", tree={"name": "order", "queueName": "mail", "children": [{"name": "charge", "queueName": "parts"}]})
    do("fail", "parts", id=do("take", "parts"))
    page.show("jobs")
    open_job_menu(page, state="failed")
    page.at("jobs.removeFlow").click()
    expect(page.at("flow.remove")).to_contain_text("2 jobs")
    page.at("flow.remove.confirm").click()
    until("the flow is removed", lambda: do("state", id=root) is None)
    page.show("adds")
    page.at("adds.row", seq=2).click()
    page.at("adds.replayFlow").click()
    page.at("flow.replay.confirm").click()
    assert until("the child is added again", lambda: do("take", "parts"))


def test_try_advice_and_replay_after_a_release(page, do):
    do("send", options={"deduplication": {"id": "user:1"}, "attempts": 3})
    do("take")
    do("send", data={"v": 2}, options={"deduplication": {"id": "user:1"}, "attempts": 3})
    page.show("adds")
    page.at("adds.row", seq=2).click()
    page.at("adds.tryIt").click()
    expect(page.at("playground.name")).to_have_text(["Key without TTL", "keepLastIfActive"])
    expect(page.at("playground.ran")).to_contain_text(["Ran once", "Ran twice"])
    same(page.broker.rpc({"type": "overview"})["counts"]["adds"], 2)
    do("send", data={"v": 3}, options={"deduplication": {"id": "user:1"}})
    page.show("keys")
    page.at("keys.row").click(button="right")
    page.at("keys.menu.release").click()
    page.at("keys.release.confirm").click()
    page.at("toast.offer").filter(has_text="Replay…").click()
    expect(page.at("recovery")).to_contain_text('"v": 3')
    expect(page.at("recovery.summary")).to_contain_text("1 job will be created")
