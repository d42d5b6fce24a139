//! Formats a job as the JSON record that a client would receive, with the protocol's field names.
//!
//! Nil fields are omitted. The payload and result are inserted as text, so numbers are not rounded.

use onceover_broker::CoreView;
use onceover_engine::model::job::Job;
use onceover_views::payload::quoted;
use onceover_views::text::options::options;
use std::fmt::Write as _;

/// Formats the record, using `format_payload` for the payload and the result.
pub fn record(
    core: &CoreView<'_>,
    job: &Job,
    data: Option<&[u8]>,
    result: Option<&[u8]>,
    format_payload: impl Fn(&[u8]) -> String,
) -> String {
    // Indent nested lines by one level.
    let nested = |bytes: &[u8]| format_payload(bytes).replace('\n', "\n  ");
    let mut fields: Vec<(String, String)> = Vec::new();
    let mut push = |name: &str, value: String| fields.push((name.to_owned(), value));
    let number = |number: i64| number.to_string();
    push("id", quoted(&job.id.to_string()));
    push("queue", quoted(&job.spec.queue));
    push("name", quoted(&job.spec.name));
    push("state", quoted(job.state_name(core.now).as_str()));
    if let Some(data) = data {
        push("data", nested(data));
    }
    push("priority", number(i64::from(job.priority)));
    push("lifo", job.lifo.to_string());
    push("createdAt", number(job.created_at.0));
    push("runAt", number(job.run_at.0));
    if let Some(at) = job.started_at {
        push("startedAt", number(at.0));
    }
    if let Some(at) = job.completed_at {
        push("completedAt", number(at.0));
    }
    push("lastHeartbeat", number(job.last_heartbeat.0));
    push("attempts", number(i64::from(job.attempts)));
    push("maxAttempts", number(i64::from(job.spec.max_attempts)));
    push("stallCount", number(i64::from(job.stall_count)));
    push("progress", job.progress.to_string());
    if job.has_custom_id {
        push("customId", quoted(&job.id.to_string()));
    }
    for option in options(&job.spec, job.dedup_key.as_deref()) {
        if !fields.iter().any(|(name, _)| *name == option.name) {
            fields.push((option.name, json_scalar(&option.value)));
        }
    }
    if let Some(result) = result {
        fields.push(("returnvalue".to_owned(), nested(result)));
    }
    if let Some(error) = job.last_error() {
        fields.push(("failedReason".to_owned(), quoted(error)));
    }
    json_object(&fields)
}

fn json_object(fields: &[(String, String)]) -> String {
    let mut text = String::from("{");
    for (index, (name, value)) in fields.iter().enumerate() {
        let comma = if index == 0 { "" } else { "," };
        write!(text, "{comma}\n  {}: {value}", quoted(name)).expect("writing to a String cannot fail");
    }
    text.push_str("\n}");
    text
}

/// Leaves numbers and booleans as they are and quotes everything else.
fn json_scalar(value: &str) -> String {
    let is_literal = matches!(value, "true" | "false") || value.parse::<f64>().is_ok_and(f64::is_finite);
    if is_literal { value.to_owned() } else { quoted(value) }
}
