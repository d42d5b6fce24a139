"""What an open drawer costs a Redis server whose queue has a long event stream."""
from attach.idle import Ui, traffic
from kit.assertions import same

# The UI repeats these requests at most every 10s on an idle server, and the limit is 5 kB/s.
REFRESH_BYTES_MAX = 35_000


def test_a_drawer_reads_the_events_once(broker, bench):
    job = bench.send(jobId="invoice-1")
    bench.do("fail", id=bench.do("take"))
    bench.do("many", count=5_000, options=[{}])
    bench.send(jobId=job)
    ui = Ui(broker, bench.redis.url)
    ui.read_everything()

    def refresh():
        _, before = traffic(bench.redis)
        detail = ui.ask("key", queue=bench.queue, key=job, jobId=True)
        ui.ask("keyHistory", queue=bench.queue, key=job, jobId=True)
        return detail, traffic(bench.redis)[1] - before

    refresh()
    detail, cost = refresh()
    assert cost < REFRESH_BYTES_MAX, cost
    same([(fix["action"], fix["safe"]) for fix in detail["diagnosis"]["fixes"]], [("remove", True), ("retry", False)])

    def blocked_adds():
        return ui.ask("why", queue=bench.queue, key=job)["answers"][0]["explanation"].partition("Onceover found ")[2].partition(";")[0]

    bench.send(jobId=job)
    same(blocked_adds(), "2 blocked adds")
    bench.do("many", count=300, options=[{}])
    bench.send(jobId=job)
    same(blocked_adds(), "3 blocked adds")
