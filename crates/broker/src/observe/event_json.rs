//! Formats events for dashboards (docs/http.md, "Event streams"): a name, and JSON fields that contain no job data.

use crate::observe::event_feed::FeedItem;
use onceover_engine::api::event::{Event, EventKind};
use onceover_engine::api::notice::{DashboardEvent, Field};
use serde_json::{Map, Value, json};
use std::sync::Arc;

/// A formatted event.
#[derive(Clone, Debug, PartialEq)]
pub struct Item {
    /// Such as `job:completed`.
    pub name: &'static str,
    /// The queue of a job event. `None` for other events.
    pub job_queue: Option<Arc<str>>,
    /// The event's fields, as a JSON object.
    pub fields: Value,
}

#[must_use]
pub fn item(item: &FeedItem) -> Item {
    match item {
        FeedItem::Event(event) => {
            let fields = event_fields(event);
            Item { name: event_name(&event.kind), job_queue: Some(Arc::clone(&event.queue)), fields }
        }
        FeedItem::Notice(notice) => Item { name: notice.name, job_queue: None, fields: notice_fields(notice) },
    }
}

fn event_name(kind: &EventKind) -> &'static str {
    match kind {
        EventKind::Pushed => "job:pushed",
        EventKind::Duplicated { .. } => "job:duplicated",
        EventKind::Pulled => "job:active",
        EventKind::Progress { .. } => "job:progress",
        EventKind::Completed { .. } => "job:completed",
        EventKind::Failed { .. } => "job:failed",
        EventKind::Retried => "job:retried",
        EventKind::Stalled { .. } => "job:stalled",
        EventKind::Delayed { .. } => "job:delayed",
        EventKind::Waiting { .. } => "job:waiting",
        EventKind::WaitingChildren => "job:waiting-children",
        EventKind::Removed { .. } => "job:removed",
        EventKind::Paused => "job:paused",
        EventKind::Resumed => "job:resumed",
    }
}

fn event_fields(event: &Event) -> Value {
    let mut fields = Map::new();
    let mut put = |name: &str, value: Value| drop(fields.insert(name.to_owned(), value));
    put("queue", json!(&*event.queue));
    put("jobId", json!(event.job.as_ref().map(ToString::to_string).unwrap_or_default()));
    put("timestamp", json!(event.at.0));
    match &event.kind {
        EventKind::Progress { progress, .. } => put("progress", json!(progress)),
        EventKind::Failed { error: Some(error), .. } => put("error", json!(error)),
        EventKind::Stalled { detail: Some((stalls, is_dead)) } => {
            put("stallCount", json!(stalls));
            put("action", json!(if *is_dead { "move_to_dlq" } else { "retry" }));
        }
        EventKind::Retried => put("prev", json!("failed")),
        EventKind::Waiting { prev } | EventKind::Removed { prev } => put("prev", json!(prev.as_str())),
        EventKind::WaitingChildren => put("prev", json!("active")),
        EventKind::Delayed { delay } => put("delay", json!(delay.0)),
        EventKind::Duplicated { strategy, .. } => put("strategy", json!(strategy)),
        _ => {}
    }
    Value::Object(fields)
}

fn notice_fields(notice: &DashboardEvent) -> Value {
    Value::Object(notice.fields.iter().map(|(name, field)| ((*name).to_owned(), value(field))).collect())
}

fn value(field: &Field) -> Value {
    match field {
        Field::Text(text) => json!(&**text),
        Field::Number(number) if number.fract() == 0.0 && number.abs() < 9e15 => json!(*number as i64),
        Field::Number(number) => json!(number),
        Field::Flag(flag) => json!(flag),
        Field::Texts(texts) => texts.iter().map(|text| json!(&**text)).collect(),
        Field::Settings(settings) => {
            let member =
                |(name, given): &(&str, Option<Field>)| ((*name).to_owned(), given.as_ref().map_or(Value::Null, value));
            Value::Object(settings.iter().map(member).collect())
        }
    }
}

#[cfg(test)]
#[path = "event_json_tests.rs"]
mod event_json_tests;
