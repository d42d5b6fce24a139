//! Tests of event names and fields.

use super::*;
use onceover_engine::model::ids::{Generation, JobId};
use onceover_engine::time::{Millis, Timestamp};

#[test]
fn events_of_jobs_carry_no_data() {
    let render = |kind| {
        let event = Event { queue: "q".into(), job: Some(JobId::parse("j")), at: Timestamp(5), kind };
        let item = item(&FeedItem::Event(event));
        (item.name, item.fields.to_string())
    };
    let members = |more: &str| format!(r#"{{"jobId":"j"{more},"queue":"q","timestamp":5}}"#);
    assert_eq!(render(EventKind::Completed { result: Some(vec![1].into()) }), ("job:completed", members("")));
    assert_eq!(render(EventKind::Pulled), ("job:active", members("")));
    let failed =
        EventKind::Failed { generation: Generation(1), error: Some("e".to_owned()), data: None, terminal: None };
    assert_eq!(render(failed).1, r#"{"error":"e","jobId":"j","queue":"q","timestamp":5}"#);
    assert_eq!(
        render(EventKind::Delayed { delay: Millis(7) }).1,
        r#"{"delay":7,"jobId":"j","queue":"q","timestamp":5}"#
    );
}

#[test]
fn notices_carry_their_fields() {
    let fields = vec![("queue", Field::from("q")), ("count", Field::from(2_u64)), ("share", Field::Number(0.5))];
    let notice = DashboardEvent { at: Timestamp(0), name: "queue:drained", fields };
    let render = item(&FeedItem::Notice(notice));
    assert_eq!((render.name, render.job_queue), ("queue:drained", None));
    assert_eq!(render.fields, json!({"queue": "q", "count": 2, "share": 0.5}));
}
