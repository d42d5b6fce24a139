//! Summarizes the options in a job record.

use crate::dead_letters::FAILED_AT;
use crate::parse::timestamp;
use onceover_backend::ListedOptions;
use serde_json::Value;
use std::hash::{DefaultHasher, Hash, Hasher};

/// Every other field counts as an option, so that one which a newer server adds is compared too.
const NOT_OPTIONS: [&str; 12] = [
    "id",
    "data",
    "createdAt",
    "runAt",
    "startedAt",
    "completedAt",
    "lastHeartbeat",
    "timeline",
    "returnvalue",
    "failedReason",
    "stacktrace",
    FAILED_AT,
];

pub fn of_record(record: &Value) -> Option<ListedOptions> {
    let mut hasher = DefaultHasher::new();
    for (name, value) in record.as_object()? {
        if !NOT_OPTIONS.contains(&name.as_str()) {
            (name, value).hash(&mut hasher);
        }
    }
    let ready_at = timestamp(&record["runAt"])?;
    // The record has no `delay` field.
    ready_at.saturating_sub(timestamp(&record["createdAt"])?).hash(&mut hasher);
    Some(ListedOptions { digest: hasher.finish(), ready_at: Some(ready_at) })
}
