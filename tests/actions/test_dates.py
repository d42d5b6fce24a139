"""The payload editor shows a `Date` as text, and stores the edited text as a `Date`."""
import json

from msgpack import Timestamp

from kit.assertions import same

DATES = {
    "2026-12-24T09:00:00Z": Timestamp(1_798_102_800),
    "2026-12-24T09:00:00.125Z": Timestamp(1_798_102_800, 125_000_000),
    "1969-12-31T23:59:59.75Z": Timestamp(-1, 750_000_000),
}


def test_edit_dates(broker):
    lookalike = {"$date": "2026-12-24T09:00:00Z"}
    with broker.connect() as wire:
        job = wire.call("PUSH", queue="mail", data=list(DATES.values()))["id"]
        shown = json.loads(broker.rpc({"type": "jobData", "id": job, "part": "data"})["text"])
        same(shown, [{"$ext": ["Date", text]} for text in DATES])
        detail = broker.rpc({"type": "job", "id": job})
        version = {"id": job, "generation": detail["generation"], "dataMark": detail["dataMark"]}
        assert broker.rpc({"type": "editJobData", **version, "dataText": json.dumps({"dates": shown, "other": lookalike})})["ok"]
        same(wire.call("GetJob", id=job)["job"]["data"], {"dates": list(DATES.values()), "other": lookalike})
    exported = json.loads(broker.rpc({"type": "exportAdds", "query": {}, "format": "ndjson"})["text"])
    same(json.loads(exported["data"])[0], {"$ext": [-1, "ayzfEA=="]})
