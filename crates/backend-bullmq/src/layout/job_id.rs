//! Tells generated job IDs from custom ones. An ID's form cannot, because Bull, BullMQ 4 and the Python client accept numbers.

use crate::layout::fields::Record;
use serde_json::Value;

/// Parses an ID that a queue's counter could have produced.
pub fn counter_value(id: &str) -> Option<i64> {
    id.parse().ok().filter(|_| !id.starts_with(['0', '+', '-']))
}

/// Returns whether a job's add chose no ID, or `None` if its options could not be read. A flow or a schedule also leaves the option unset.
pub fn is_generated(job: &Record) -> Option<bool> {
    Some(!is_chosen(&job.text("opts")?.parse::<Value>().ok()?["jobId"]))
}

/// Returns whether this value of the `jobId` option is a custom ID.
pub fn is_chosen(option: &Value) -> bool {
    !option.is_null() && option != ""
}

/// Returns whether the queue's counter produced the ID of a job with this value of the `jobId` option.
pub fn is_from_counter(id: &str, option: &Value) -> bool {
    !is_chosen(option) && counter_value(id).is_some()
}
