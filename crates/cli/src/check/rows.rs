//! Builds the rows of `onceoverd check`.

use onceover_actions::patterns::ids;
use onceover_backend::{Key, KeyKind, Queue, QueueHealth, QueueName, QueueStatus, ScheduleState, StuckReason};
use onceover_explain::rows::finding::{Evidence, Finding};
use onceover_explain::text::key::stuck_cause;
use onceover_explain::text::queue_health::{describe, label};
use onceover_explain::text::shell;
use onceover_explain::text::words::{capitalize, code, plural};
use serde_json::{Value, json};
use std::cmp::Reverse;

pub struct Row {
    pub category: &'static str,
    pub code: &'static str,
    pub is_error: bool,
    pub queue: QueueName,
    pub pattern: Option<String>,
    pub count: u64,
    pub is_minimum: bool,
    pub example: Option<String>,
    pub problem: String,
    pub fix: String,
    pub command: Option<String>,
}

impl Row {
    pub fn severity(&self) -> &'static str {
        if self.is_error { "error" } else { "warning" }
    }

    /// Scripts rely on these field names.
    pub fn to_json(&self) -> Value {
        self.queue.in_json(json!({
            "category": self.category,
            "code": self.code,
            "severity": self.severity(),
            "pattern": self.pattern,
            "count": self.count,
            "countIsMinimum": self.is_minimum,
            "example": self.example,
            "problem": self.problem,
            "fix": self.fix,
            "command": self.command,
        }))
    }
}

/// Returns the code of a key or job ID that is stuck, or may be.
pub fn key_code(key: &Key) -> &'static str {
    match key.lasting_block() {
        Some(StuckReason::Blocked(_)) => "blocked-flow",
        Some(StuckReason::Renewed { .. }) => "renewed-key",
        _ if key.may_be_renewed => "renewed-key",
        _ if key.kind == KeyKind::JobId => "stuck-job-id",
        _ => "stuck-key",
    }
}

/// Takes stuck keys that have the same queue and code. `server` has the arguments that select the server in a command.
pub fn of_keys(keys: Vec<Key>, server: &[String]) -> Vec<Row> {
    let mut rows = Vec::new();
    for (pattern, keys) in ids::group(keys, |key| ids::pattern(&key.key)) {
        let worst = keys.iter().min_by_key(|key| (Reverse(key.duplicates.map(|adds| adds.count)), &key.key));
        let Some(key) = worst else { continue };
        let noun = if key.kind == KeyKind::Key { "stuck key" } else { "stuck job ID" };
        let fix = match key_code(key) {
            "blocked-flow" => "Retry the job that the flow is waiting for, or remove the flow.",
            "renewed-key" => "Release the key, and remove `extend`.",
            "stuck-job-id" => {
                "Remove the job to free its ID. A retried job keeps its ID. To free the ID after each failure, set `removeOnFail: true`."
            }
            _ => "Release the key.",
        };
        let cause = stuck_cause(key);
        rows.push(Row {
            category: "key",
            code: key_code(key),
            is_error: true,
            queue: key.queue.clone(),
            pattern: Some(pattern),
            count: keys.len() as u64,
            is_minimum: false,
            example: Some(key.key.clone()),
            problem: format!(
                "{}{} {}. {}.",
                plural(keys.len() as u64, noun),
                if keys.len() == 1 { ":" } else { ", including" },
                code(&key.key),
                cause.trim_end_matches('.')
            ),
            fix: fix.to_owned(),
            command: shell::command("why", server, &[("queue", &key.queue.to_string())], &key.key),
        });
    }
    rows
}

/// Takes a stuck queue.
pub fn of_queue(queue: &Queue, health: QueueHealth, now: i64) -> Row {
    let timing = &queue.timing;
    let stopped = || queue.troubled_schedules.iter().filter(|(_, state)| matches!(state, ScheduleState::Stopped(_)));
    let (count, example) = match health.status {
        QueueStatus::Stalling => (1, timing.stalling.as_ref().map(|job| job.job.clone())),
        QueueStatus::Overtaken => (1, timing.overtaken.as_ref().map(|job| job.job.clone())),
        QueueStatus::LongRunning => (1, timing.oldest_active.as_ref().map(|(id, _)| id.clone())),
        QueueStatus::StoppedSchedule => (stopped().count() as u64, stopped().next().map(|(id, _)| id.clone())),
        QueueStatus::PartlyResumed => (queue.stranded, None),
        _ => (queue.ready(now).max(1), None),
    };
    let label = capitalize(label(health.status).unwrap_or_default());
    Row {
        category: "queue",
        code: health.status.into(),
        is_error: true,
        queue: queue.name.clone(),
        pattern: None,
        count,
        // The diagnosis samples only a few jobs.
        is_minimum: matches!(health.status, QueueStatus::Stalling | QueueStatus::Overtaken | QueueStatus::LongRunning),
        problem: if example.is_some() {
            format!("{label}.")
        } else {
            format!("{label}, with {} to run.", plural(count, "job"))
        },
        example,
        fix: describe(queue, health.status, now).unwrap_or_default(),
        command: None,
    }
}

pub fn of_finding(queue: &QueueName, finding: Finding, server: &[String]) -> Row {
    let name = queue.to_string();
    let flags = [("queue", name.as_str())];
    let command = match finding.evidence {
        Evidence::QueuedCopies { .. } => {
            shell::flags_only("jobs", server, &[flags[0], ("filter", &finding.copies_filter())])
        }
        Evidence::UnknownOption { .. } => None,
        Evidence::LostChange => shell::flags_only("adds", server, &[flags[0], ("filter", "late:true")]),
        Evidence::MissingValue { has_adds, .. } => shell::flags_only(
            if has_adds { "adds" } else { "jobs" },
            server,
            &[flags[0], ("filter", &finding.search_text())],
        ),
        Evidence::CompletedId { .. } => shell::command("why", server, &flags, &finding.example),
    };
    Row {
        category: "pattern",
        code: finding.code(),
        is_error: finding.is_error(),
        queue: queue.clone(),
        problem: finding.problem(),
        fix: finding.fix(),
        command,
        pattern: Some(finding.pattern),
        count: finding.count,
        is_minimum: finding.is_minimum,
        example: Some(finding.example),
    }
}
