"""Scenes of the Alerts panel and the History screen."""
from .night import check_alerts


def raise_lasting_alert(broker):
    """Gives two waiting jobs the same key, unless an earlier scene did."""
    with broker.connect() as wire:
        for job_id in ("export-1", "export-2"):
            if not wire.call("GetJob", id=job_id).get("job"):
                wire.call("RemoveDeduplicationKey", queue="exports", deduplicationId="orders")
                wire.call("PUSH", queue="exports", name="export", data={}, jobId=job_id, uniqueKey="orders")
    check_alerts(broker)


def panel(*clicks, shows):
    """The Alerts panel, after some clicks in it. Of a button that each alert has, the top alert's is clicked."""
    def scene(stage):
        raise_lasting_alert(stage.broker)
        stage.go("keys")
        for testid in ("header.alerts", *clicks):
            stage.at(testid).first.click()
        stage.see(shows)
    return scene


def selected_range(stage):
    stage.go("history?compare=1")
    stage.see("history.error")
    stage.at("history.queueDepth").get_by_test_id("history.plot").focus()
    stage.press("Shift+ArrowLeft")
    stage.see("history.chosen")


HISTORY_SCENES = {
    "alerts": panel("alerts.types", shows="alerts.active"),
    "alerts-mute": panel("alerts.mute", shows="alerts.mute.hour"),
    "activity": panel("alerts.tab.activity", shows="activity.row"),
    "history-selected": selected_range,
}
