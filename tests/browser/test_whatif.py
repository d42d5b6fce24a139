"""Rules: a rule is tried on the adds of a program that sends no keys, used, watched in Adds, and stopped."""
import re

from playwright.sync_api import expect

from kit.assertions import same, until

QUEUE = "invoices"


def send(page, invoice, amount):
    """An add as a program sends it that knows nothing of deduplication."""
    return page.wire.call("PUSH", queue=QUEUE, name="sync", data={"invoice": invoice, "amount": amount})["id"]


def asks(page):
    """each press is answered: how many adds would have been absorbed, and which data lost"""
    for invoice, amount in (("A-1", 10), ("A-1", 12), ("A-2", 5), ("A-1", 12)):
        send(page, invoice, amount)
    page.show("queues")
    page.at("queues.row", queue=QUEUE).get_by_test_id("queues.actions").click()
    page.at("queues.whatif").click()
    expect(page.at("whatif.answer")).to_contain_text("This rule would have deduplicated 1 of the last 4 adds, leaving 3 jobs.")
    page.at("whatif.parts").check()
    page.at("whatif.part", part="amount").uncheck()
    expect(page.at("whatif.answer")).to_contain_text("This rule would have deduplicated 2 of the last 4 adds, leaving 2 jobs.")
    expect(page.at("whatif.data")).to_have_text("Both duplicates match on the selected fields but differ elsewhere in the payload. Each job would keep its original payload.")
    page.at("whatif.group", loses="true").click()
    expect(page.at("whatif.add")).to_have_count(3)
    page.at("whatif.repeat", repeat="replace").check()
    expect(page.at("whatif.data")).to_have_text(re.compile("would use the newest payload"))
    page.at("whatif.repeat", repeat="ignored").check()


def accepts_any_ttl(page):
    """a typed TTL is used, and text that is no duration blocks the rule"""
    ttl = page.at("whatif.ttl")
    for text in ("soon", "0"):
        ttl.fill(text)
        expect(page.at("whatif.ttl.hint")).to_contain_text("TTL: ")
        expect(page.at("whatif.use")).to_be_disabled()
    page.at("whatif.ttl.preset.1h").check()
    expect(ttl).to_have_value("1h")
    ttl.fill("")
    ttl.press_sequentially("1h 30m")
    page.at("whatif.use").click()
    expect(page.at("whatif.use.dialog")).to_contain_text("in the last 1h 30m")
    expect(ttl).to_have_value("1h 30m")


def marks(page):
    """a rule that only marks changes no answer, and Adds says what it would have done"""
    page.at("whatif.use.dialog.confirm").click()
    expect(page.at("whatif.rule", queue=QUEUE, mark="true")).to_be_visible()
    assert send(page, "B-1", 1) != send(page, "B-1", 2)
    page.show("adds", q=f"queue:{QUEUE}")
    expect(page.at("adds.row", decision="created.marked")).to_contain_text("(dry run): the invoices rule would treat this as a duplicate")


def absorbs(page):
    """the same rule absorbs once it is enforced; the program gets the first job, and the sentence names the rule"""
    page.show("whatif", queue=QUEUE)
    page.at("whatif.rule.absorb").click()
    page.at("whatif.use.dialog.confirm").click()
    expect(page.at("whatif.rule", queue=QUEUE, mark="false")).to_be_visible()
    same(send(page, "C-1", 1), send(page, "C-1", 2))
    page.show("adds", q=f"queue:{QUEUE}")
    expect(page.at("adds.row", decision="existing.key")).to_contain_text("by the invoices rule")
    page.show("queues")
    expect(page.at("queues.row", queue=QUEUE).get_by_test_id("queues.rule")).to_be_visible()


def stops(page):
    """a stopped rule frees its keys; one press brings it back"""
    page.show("whatif", queue=QUEUE)
    for button, answer in (("whatif.use", "cancel"), ("whatif.rule.stop", "confirm")):
        page.at(button).click()
        expect(page.at("whatif.use.keys")).to_contain_text("1 key")
        page.at(f"whatif.use.dialog.{answer}").click()
    expect(page.at("whatif.rule")).to_have_count(0)
    assert send(page, "C-1", 1) != send(page, "C-1", 2)
    page.at("toast").filter(has_text="Removed the invoices rule").get_by_role("button", name="Undo").click()
    expect(page.at("whatif.rule", queue=QUEUE)).to_be_visible()


def plays(page):
    """the adds of the log run in the playground, without and under the rule"""
    page.at("whatif.play").click()
    page.at("whatif.play.log").click()
    expect(page.at("playground.lane")).to_have_count(2)
    expect(page.at("playground.clock")).to_have_attribute("data-clock", "done")
    figures = page.at("playground.counts")
    expect(figures).to_have_count(2)

    def has_fewer_jobs():
        without_rule, with_rule = (int(text.split()[0]) for text in figures.all_inner_texts())
        return with_rule < without_rule

    until("the rule leaves fewer jobs", has_fewer_jobs)


def test_rule_lifecycle(page):
    """a rule is simulated, applied as a dry run, enforced, stopped, restored and replayed in the Playground"""
    # Each step continues from the state that the previous one leaves.
    for step in (asks, accepts_any_ttl, marks, absorbs, stops, plays):
        step(page)
