//! The local broker's list, counts, alerts and bulk selections agree on which keys are stuck.

use crate::testing::{TestBroker, spec};
use onceover_engine::api::command::{Command, JobCommand};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job_spec::{Add, DedupRequest, JobSpec, RareOptions};
use serde_json::{Value, json};

fn act(bench: &TestBroker, command: Command) {
    bench.block_on(bench.broker.as_ref().unwrap().handle().act(command)).unwrap();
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
    let bench = TestBroker::new("stuck");
    let child = JobId::parse("child");
    push(&bench, Add { custom_id: Some(child.clone()), ..Add::new(spec(None)) });
    let rare = RareOptions { depends_on: vec![child.clone()], ..RareOptions::default() };
    push(&bench, keyed("blocked", JobSpec { rare: Some(rare.into()), ..spec(None) }));
    act(&bench, Command::Job(JobCommand::Cancel { id: child }));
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
