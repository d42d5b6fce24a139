//! The local broker's list, counts, alerts and bulk selections agree on which keys are stuck.

use crate::testing::{TestBroker, spec};
use onceover_engine::api::command::{Command, JobCommand};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job_spec::{Add, DedupRequest, JobSpec, RareOptions};
use onceover_engine::time::Millis;
use serde_json::{Value, json};

fn act(bench: &TestBroker, command: Command) {
    bench.block_on(bench.broker.as_ref().unwrap().handle().execute(command)).unwrap();
}

fn push(bench: &TestBroker, add: Add) {
    act(bench, Command::Push { add, replay_of: None });
}

fn keyed(key: &str, spec: JobSpec) -> Add {
    Add { dedup_key: Some(key.into()), ..Add::new(spec) }
}

fn names(rows: &Value) -> Vec<&str> {
    rows.as_array().unwrap().iter().map(|row| row["key"].as_str().unwrap()).collect()
}

#[test]
fn a_blocked_key_is_stuck_everywhere_and_a_postponed_one_nowhere() {
    let bench = TestBroker::new();
    let child = JobId::parse("child");
    push(&bench, Add { custom_id: Some(child.clone()), ..Add::new(spec(None)) });
    let rare = RareOptions { depends_on: vec![child.clone()], ..RareOptions::default() };
    push(&bench, keyed("blocked", JobSpec { rare: Some(rare.into()), ..spec(None) }));
    act(&bench, Command::Job(JobCommand::Cancel { id: child, may_delete: None }));
    let replace = DedupRequest { replace: true, ..DedupRequest::default() };
    (0..60).for_each(|_| push(&bench, keyed("postponed", JobSpec { dedup: replace.clone(), ..spec(None) })));

    let page = bench.call(json!({ "type": "keys", "chip": "stuck", "limit": 10 }));
    assert_eq!(names(&page["rows"]), ["blocked"]);
    assert_eq!(
        (&page["rows"][0]["stuck"], &page["rows"][0]["attention"][0]["code"]),
        (&json!(true), &json!("blocked"))
    );
    assert_eq!((&page["counts"]["stuck"], &page["counts"]["attention"]), (&json!(1), &json!(2)));
    let alerts = bench.call(json!({ "type": "alerts" }))["active"].clone();
    assert_eq!((alerts.as_array().unwrap().len(), &alerts[0]["kind"]), (1, &json!("blocked_keys")));
    let selected =
        bench.call(json!({ "type": "keys", "chip": "all", "filter": alerts[0]["fix"]["filter"], "limit": 10 }));
    assert_eq!(names(&selected["rows"]), ["blocked"]);

    for (chip, selected) in [("stuck", "blocked"), ("attention", "postponed")] {
        let keys = json!({ "by": "matching", "filter": "", "chip": chip });
        assert_eq!(names(&bench.call(json!({ "type": "keysPreview", "keys": keys }))["keys"]), [selected]);
    }
}

#[test]
fn the_starving_alert_describes_what_the_adds_do_to_the_job() {
    let bench = TestBroker::new();
    let replace = DedupRequest { replace: true, ..DedupRequest::default() };
    let extend = DedupRequest { extend: true, ttl: Some(Millis(600_000)), ..DedupRequest::default() };
    let replaced = "Replaced 51 times, and the newest job has not started";
    let cases = [
        ("debounced", &replace, 600_000, replaced, "creates a new job and restarts the delay."),
        ("waiting", &replace, 0, replaced, "removes the waiting job and creates a new one."),
        ("extended", &extend, 600_000, "Extended 51 times, and the job has not started", "does not postpone the job."),
    ];
    for (key, dedup, delay, ..) in cases {
        let add = keyed(key, JobSpec { dedup: dedup.clone(), delay: Millis(delay), ..spec(None) });
        (0..52).for_each(|_| push(&bench, add.clone()));
    }

    let page = bench.call(json!({ "type": "keys", "chip": "all", "filter": "alert:starving", "limit": 10 }));
    for (key, _, _, title, ending) in cases {
        let row = page["rows"].as_array().unwrap().iter().find(|row| row["key"] == key).unwrap();
        let alert = &row["attention"][0];
        assert_eq!(alert["title"], title);
        assert!(alert["text"].as_str().unwrap().ends_with(ending), "{alert}");
    }
    let group = &bench.call(json!({ "type": "attention" }))["causes"][0]["what"];
    assert_eq!(group["title"], "`q`: 3 keys are held by jobs that have not started");
    assert!(group["text"].as_str().unwrap().ends_with("`extend` only resets the key's TTL."), "{group}");
}
