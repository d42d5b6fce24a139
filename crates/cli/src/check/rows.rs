//! Formats the findings for `onceoverd check`.

use onceover_backend::QueueName;
use onceover_backend::trace::CallSite;
use onceover_views::rows::finding::{Finding, NextStep, is_named};
use onceover_views::text::queue_health::elapsed;
use onceover_views::text::{shell, visible};
use serde_json::{Value, json};
use std::sync::Arc;

pub struct Row {
    /// `None` for a finding about the server.
    pub queue: Option<QueueName>,
    pub finding: Finding,
    pub command: Option<String>,
    /// The places that made the adds behind the finding, newest first.
    pub sites: Vec<Arc<CallSite>>,
}

impl Row {
    /// `server` has the arguments that select the server in a command.
    pub fn new(queue: &QueueName, finding: Finding, server: &[String]) -> Row {
        Row {
            command: command(&queue.to_string(), &finding, server),
            queue: Some(queue.clone()),
            finding,
            sites: Vec::new(),
        }
    }

    /// Scripts rely on these field names.
    pub fn to_json(&self) -> Value {
        let finding = &self.finding;
        let mut row = json!({
            "prefix": null,
            "queue": null,
            "category": finding.code.category(),
            "code": finding.code.as_str(),
            "severity": finding.severity_name(),
            "pattern": finding.pattern,
            "count": finding.count,
            "countIsMinimum": finding.is_minimum,
            "example": finding.example,
            "beganAt": finding.span.began_at,
            "lastAffectedAt": finding.span.last_at,
            "dormant": finding.is_dormant,
            "problem": finding.problem,
            "fix": finding.fix,
            "command": self.command,
            "ignore": self.ignore_flag(),
        });
        if let Some(site) = self.sites.first() {
            row["callers"] = json!(site.callers);
            if !site.first_callers.is_empty() {
                row["firstCallers"] = json!(site.first_callers);
            }
        }
        match &self.queue {
            Some(queue) => queue.in_json(row),
            None => row,
        }
    }

    pub fn heading(&self) -> String {
        let pattern = self.finding.pattern.as_deref().filter(|pattern| is_named(pattern));
        let pattern = pattern.map(|pattern| format!(" ({})", visible(pattern))).unwrap_or_default();
        let queue = self.queue.as_ref().map(|queue| format!(" in {}", visible(&queue.to_string()))).unwrap_or_default();
        format!("{}: {}{queue}{pattern}", self.finding.severity_name(), self.finding.code.as_str())
    }

    /// Returns the problem with its times.
    pub fn problem(&self, now: i64) -> String {
        let ago = |at: Option<i64>| at.map(|at| elapsed(at.min(now), now));
        let problem = &self.finding.problem;
        match (ago(self.finding.span.began_at), ago(self.finding.span.last_at)) {
            (Some(began), Some(last)) if began != last => {
                format!("{problem} Began {began} ago, last affected work {last} ago.")
            }
            (Some(began), _) => format!("{problem} Began {began} ago."),
            (None, Some(last)) => format!("{problem} Last affected work {last} ago."),
            (None, None) => problem.clone(),
        }
    }

    /// Returns the flag that leaves out a row which may be intended.
    pub fn ignore_flag(&self) -> Option<String> {
        let value = format!("{}:{}", self.finding.code.as_str(), self.queue.as_ref()?.short().replace(',', "*"));
        (self.finding.may_be_intended || !self.finding.is_error).then(|| format!("--ignore {}", shell::quote(&value)))
    }
}

fn command(queue: &str, finding: &Finding, server: &[String]) -> Option<String> {
    let queue = ("queue", queue);
    let list = |name, filter: &str| match filter {
        "" => shell::flags_only(name, server, &[queue]),
        _ => shell::flags_only(name, server, &[queue, ("filter", filter)]),
    };
    match &finding.next {
        NextStep::None | NextStep::Schedules => None,
        NextStep::Jobs(filter) => list("jobs", filter),
        NextStep::FailedJobs => list("jobs", "state:failed"),
        NextStep::Adds(filter) => list("adds", filter),
        NextStep::Keys(filter) => list("keys", filter),
        NextStep::Why => shell::command("why", server, &[queue], finding.example.as_ref()?),
        NextStep::RemoveScheduled(job) => shell::command("remove", server, &[queue], job),
        NextStep::Resume => shell::flags_only("resume", server, &[queue]),
    }
}
