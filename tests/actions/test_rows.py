"""Lists and answers include the facts that identify a row or decide a case."""
from actions.places import HOUR, on
from attach.servers import onceoverd, rows
from kit.assertions import contains, same, until


@on("local bullmq6", "redis bullmq5")
def test_progress(place):
    job = place.do("send")
    place.do("take")
    for value, label in ((42.25, "42.2%"), ({"step": "upload"}, '{"step":"upload"}'), (1200, "1200")):
        place.do("progress", id=job, value=value)
        same(place.ask("job", id=place.id(job))["row"]["progress"], label)
    same([row["progress"] for row in place.ask("jobs", limit=9)["rows"]], ["1200"])


@on("local bullmq6")
def test_options_have_their_documented_names(place):
    job = place.do("send", options={"keepLogs": 3, **place.key("k")})
    same({option["name"] for option in place.ask("job", id=place.id(job))["options"]}, {"keepLogs", "deduplication"})
    same(rows("adds", f"127.0.0.1:{place.broker.port}")[0]["name"], "ship")


@on("local bullmq6", "redis bullmq6")
def test_why_names_the_deciding_facts(place):
    def why(name):
        return onceoverd("why", place.server.url, "--queue", "mail", name)[1]

    place.do("send", options={"jobId": "kept", "removeOnComplete": {"count": 100, "age": 3600}})
    place.do("complete", id=place.do("take"))
    contains(why("kept"), "an age of 1h and keeps the newest 100 jobs")
    for delay in (HOUR, 2 * HOUR):
        place.do("send", options={"jobId": "post", "delay": delay})
    contains(why("post"), "replace: true", *["different ones (`delay`)"] * place.is_local)


@on("redis bullmq5")
def test_a_parent_that_waits_for_children_is_not_called_waiting(place):
    for _ in range(2):
        place.do("flow", tree={"name": "root", "queueName": "mail", "opts": place.key("k"), "children": [{"name": "n", "queueName": "parts"}]})
    contains(rows("adds", place.server.url, "--queue", "mail")[-1]["why"], "(waiting-children)")


@on("local bullmq6", "redis bullmq6")
def test_a_search_covers_more_than_20_queues(place):
    for number in range(21):
        place.do("send", f"queue-{number}")
    place.do("send", "zips", options={"jobId": "done"})
    place.do("complete", "zips", id=place.do("take", "zips"))

    def complete_answers():
        found = place.ask("why", queue=None, key="done")
        return None if found.get("note") else found["answers"]

    # A search that reaches its time limit has a note.
    [answer] = until("the search covers every queue", complete_answers)
    contains(answer["queue"], "zips")
