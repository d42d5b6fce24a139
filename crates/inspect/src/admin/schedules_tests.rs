//! Tests listing, running and deleting schedules.

use super::*;
use crate::testing::TestBroker;
use onceover_engine::api::command::{Command, SaveSchedule, ScheduleCommand};
use onceover_engine::model::job_spec::{JobSpec, RareOptions};
use onceover_engine::model::schedule::ScheduleSpec;
use onceover_engine::time::Millis;
use onceover_engine::time::calendar::Pattern;
use onceover_views::text::words::exact_duration;
use serde_json::{Value, json};

fn save(bench: &TestBroker, name: &str, timing: Timing, timezone: Option<&str>, key: Option<&str>) {
    let rare = RareOptions { schedule: Some(name.into()), ..RareOptions::default() };
    let rule = ScheduleSpec {
        name: name.into(),
        timing,
        also_every: None,
        timezone: timezone.map(Arc::from),
        limit: Some(7),
        skip_missed_on_restart: true,
        skip_if_no_worker: false,
        spec: Arc::new(JobSpec { rare: Some(Box::new(rare)), ..JobSpec::new("reports", "j") }),
        dedup_key: key.map(Arc::from),
    };
    let save = SaveSchedule { rule: Arc::new(rule), data: None, immediately: false, removes_queued_job: false };
    let request = Command::Schedule(ScheduleCommand::Save(Box::new(save)));
    bench.block_on(bench.broker.as_ref().unwrap().handle().execute(request)).unwrap();
}

fn list(bench: &TestBroker, filter: &str) -> Value {
    bench.call(json!({ "type": "schedules", "filter": filter, "limit": 200 }))
}

#[test]
fn intervals_use_the_common_duration_format() {
    let cases = [(86_400_000, "1d"), (5_400_000, "1h 30m"), (30_000, "30s"), (1_500, "1.5s"), (7_200_000, "2h")];
    for (millis, text) in cases {
        assert_eq!(exact_duration(Millis(millis)), text);
    }
}

#[test]
fn a_schedule_is_listed_run_and_deleted() {
    let bench = TestBroker::new();
    assert_eq!((&list(&bench, "")["all"], &list(&bench, "")["rows"]), (&json!(0), &json!([])));
    let nightly = Timing::Calendar(Pattern::parse("0 8 * * mon", Some("Asia/Tokyo")).unwrap());
    save(&bench, "nightly", nightly, Some("Asia/Tokyo"), Some("cron:nightly"));
    save(&bench, "own zone", Timing::Calendar(Pattern::parse("@daily", None).unwrap()), None, None);
    save(&bench, "tick", Timing::Every(Millis(90_000)), None, None);
    let all = list(&bench, "");
    let words: Vec<&Value> = all["rows"].as_array().unwrap().iter().map(|row| &row["words"]).collect();
    assert_eq!(words, ["Mondays at 08:00", "Daily at 00:00", "Every 1m 30s"]);
    assert_eq!((&all["rows"][0]["zone"], &all["rows"][0]["ownZone"]), (&json!("Asia/Tokyo"), &json!(false)));
    assert_eq!((&all["rows"][1]["ownZone"], &all["rows"][2]["zone"]), (&json!(true), &json!("")));
    let found = list(&bench, "NIGHT");
    assert_eq!((&found["all"], &found["total"], &found["rows"][0]["name"]), (&json!(3), &json!(1), &json!("nightly")));
    assert_eq!(list(&bench, "report")["total"], 3, "by queue");
    assert_eq!((&found["rows"][0]["executions"], &found["rows"][0]["limit"]), (&json!(0), &json!(7)));

    let act = |act: &str| bench.call(json!({ "type": "actOnSchedule", "name": "nightly", "act": act }));
    let run = json!({ "type": "runSchedule", "name": "nightly", "queue": "reports" });
    for decision in ["Created", "Deduplicated"] {
        assert!(bench.call(run.clone())["message"].as_str().unwrap().starts_with(decision));
    }
    let row = list(&bench, "nightly")["rows"][0].clone();
    assert_eq!((&row["last"], &row["executions"]), (&json!("deduplicated"), &json!(0)), "manual runs are not counted");
    assert!(row["lastJob"].is_string() && row["nextRun"] == found["rows"][0]["nextRun"], "{row}");
    assert_eq!(act("delete")["message"], "Deleted schedule `nightly`. Its existing jobs were kept.");
    assert_eq!(bench.call_err(run).message, "Schedule `nightly` no longer exists.");
    assert_eq!((&list(&bench, "")["all"], &act("delete")["ok"]), (&json!(2), &json!(false)));
}

#[test]
fn a_schedule_that_changed_after_the_preview_is_kept() {
    let bench = TestBroker::new();
    let every = |ms| save(&bench, "tick", Timing::Every(Millis(ms)), None, None);
    let preview = || bench.call(json!({ "type": "deleteSchedulePreview", "name": "tick", "queue": "reports" }));
    let delete = |preview: Value| {
        let request = json!({ "type": "actOnSchedule", "name": "tick", "act": "delete", "plan": preview["plan"] });
        bench.call(request)["message"].clone()
    };
    every(90_000);
    let outdated = preview();
    every(60_000);
    assert_eq!(delete(outdated), "Schedule `tick` changed after the preview. Nothing was changed.");
    assert_eq!(list(&bench, "")["all"], 1);

    let current = preview();
    every(60_000);
    bench.call(json!({ "type": "runSchedule", "name": "tick", "queue": "reports" }));
    assert_eq!(delete(current), "Deleted schedule `tick`. Its existing jobs were kept.");
}

#[test]
fn pagination_returns_each_schedule_once_in_every_order() {
    let bench = TestBroker::new();
    for index in 0..450 {
        save(&bench, &format!("s{index:03}"), Timing::Every(Millis(1_000_000 - 1_000 * (index / 2))), None, None);
    }
    let read_all_pages = |sort: &str, reverse: bool| {
        let (mut names, mut after, mut pages) = (Vec::new(), Value::Null, 0);
        loop {
            let page = bench.call(json!({ "type": "schedules", "filter": "", "sort": sort, "reverse": reverse, "after": after, "limit": 200 }));
            names.extend(page["rows"].as_array().unwrap().iter().map(|row| row["name"].as_str().unwrap().to_owned()));
            pages += 1;
            assert_eq!((&page["total"], &page["all"]), (&json!(450), &json!(450)));
            after = page["next"].clone();
            if after.is_null() {
                return (names, pages);
            }
        }
    };
    let (by_name, pages) = read_all_pages("name", false);
    assert_eq!((by_name.len(), pages, by_name.is_sorted()), (450, 3, true));
    let (soonest, _) = read_all_pages("next", false);
    assert_eq!((soonest[0].as_str(), soonest.len()), ("s448", 450));
    for sort in ["name", "queue", "next", "executions"] {
        let (mut forward, backward) = (read_all_pages(sort, false).0, read_all_pages(sort, true).0);
        forward.reverse();
        assert_eq!(forward, backward, "{sort}");
    }
    bench.call_err(json!({ "type": "schedules", "after": "x" }));
}
