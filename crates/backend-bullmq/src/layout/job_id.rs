//! Tells generated job IDs from custom ones. An ID's form cannot, because Bull, BullMQ 4 and the Python client accept numbers.

use crate::layout::fields::Record;
use serde_json::Value;

/// Parses an ID that a queue's counter could have produced.
pub fn counter_value(id: &str) -> Option<i64> {
    id.parse().ok().filter(|_| !id.starts_with(['0', '+', '-']))
}

/// Returns whether a job's add chose no ID, or `None` if its options could not be read. A flow or a schedule also leaves the option unset.
pub fn is_generated(job: &Record) -> Option<bool> {
    Some(!is_chosen(&job.text("opts")?.parse().ok()?))
}

/// Returns whether a job's options have a custom ID.
pub fn is_chosen(options: &Value) -> bool {
    !options["jobId"].is_null() && options["jobId"] != ""
}

/// Returns whether the queue's counter produced the ID, or `None` if the job's options could not be read.
pub fn is_from_counter(id: &str, job: &Record) -> Option<bool> {
    Some(is_generated(job)? && counter_value(id).is_some())
}
