//! Decides all findings of a queue from what has been read. It does no I/O, so the alerts can repeat it as time passes.

use super::{Found, Streak, keys, queue, runs, streaks};
use onceover_backend::{Key, MAX_WAIT_MS, Queue, QueueIdentity, QueueName, QueueStatus};
use onceover_views::rows::finding::{Code, Finding, NextStep};
use std::collections::HashMap;

/// A queue or key that nothing has touched for this long, in ms, is dormant.
pub const DORMANT_MS: i64 = 7 * 86_400_000;
const DORMANT_ADVICE: &str = "Nothing has touched this for at least a week. Check whether the work is still wanted, and then remove it or ignore the queue.";

/// What is known about one queue.
#[derive(Clone, Copy)]
pub struct Facts<'a> {
    pub queue: &'a Queue,
    /// Its [notable](super::is_notable) keys and job IDs.
    pub keys: &'a [&'a Key],
    pub found: &'a Found,
    /// Until when `found` is known to be current.
    pub found_until: i64,
    /// See [`Streak::counted`].
    pub counted_streaks: &'a [Streak],
    /// The result of [`served_queues`].
    pub served: &'a HashMap<QueueIdentity, String>,
    pub now: i64,
    pub max_wait_ms: Option<i64>,
}

/// How much missing evidence weakens a result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Weight {
    None,
    /// Nothing points to an error, but not everything was checked.
    Partial,
    /// Errors may have been missed.
    Missing,
}

#[derive(Debug, Default)]
pub struct Judgment {
    pub findings: Vec<Finding>,
    /// What could not be judged, and why.
    pub doubts: Vec<(Code, Weight, String)>,
    /// The finding that follows if the missing workers are not just restarting.
    pub missing_workers: Option<Finding>,
}

impl Judgment {
    pub(super) fn doubt(&mut self, code: Code, weight: Weight, text: String) {
        self.doubts.push((code, weight, text));
    }
}

impl Facts<'_> {
    pub(super) fn is_too_long(&self, since: i64) -> bool {
        self.found_until.saturating_sub(since) >= self.max_wait_ms.unwrap_or(MAX_WAIT_MS)
    }

    /// Returns when a job was last added, became due or ran.
    pub(super) fn touched_at(&self) -> Option<i64> {
        let timing = &self.queue.timing;
        let found = self.found;
        let last_run_at = found.history.runs.last().map(|run| run.at).max(found.history.completed_at);
        let last_add_at = found.adds.last_at.max(found.newest_job_at).max(timing.last_ready_at);
        last_add_at.max(last_run_at).max(timing.moved_at).max(self.queue.overdue_since(self.now))
    }

    /// A queue with a worker is in use. Only Redis shows the newest job of a queue that was not read to its end.
    pub(super) fn is_dormant(&self) -> bool {
        let knows_newest =
            self.found.partial.is_none() || self.found.adds.last_at.is_some() || self.queue.name.prefix.is_some();
        let is_served = self.queue.workers > Some(0) && self.queue.is_paused != Some(true);
        knows_newest && !is_served && self.touched_at().is_some_and(|at| self.now.saturating_sub(at) >= DORMANT_MS)
    }

    pub(super) fn served_namesake(&self) -> Option<&String> {
        self.served.get(&without_prefix(&self.queue.name))
    }
}

fn without_prefix(queue: &QueueName) -> QueueIdentity {
    let mut identity = QueueIdentity::parse(&queue.name);
    identity.name.prefix = None;
    identity
}

/// Returns the full names of the queues that have workers, by their names without a prefix.
pub fn served_queues<'a>(queues: impl IntoIterator<Item = &'a Queue>) -> HashMap<QueueIdentity, String> {
    let served = queues.into_iter().filter(|queue| queue.workers > Some(0));
    served.map(|queue| (without_prefix(&queue.name), queue.name.to_string())).collect()
}

/// Takes a [`Backend::rejection`](onceover_backend::Backend::rejection).
#[must_use]
pub fn rejected_adds(rejection: &str) -> Finding {
    let (problem, fix) = rejection.split_once(". ").unwrap_or((rejection, ""));
    Finding::error(Code::RejectedAdds, format!("{problem}."), fix)
}

#[must_use]
pub fn judge(facts: &Facts<'_>) -> Judgment {
    let mut judgment = Judgment::default();
    let health = facts.queue.health(facts.now, facts.max_wait_ms);
    // A queue that the server no longer lists can still have keys, adds and schedules.
    if facts.queue.is_paused.is_some() || !facts.queue.counts.is_empty() {
        queue::judge(facts, health, &mut judgment);
    }
    let has_cause = judgment
        .findings
        .iter()
        .any(|finding| finding.is_error && !matches!(finding.code, Code::Overtaken | Code::LongRunning));
    let is_paused = health.status == QueueStatus::Paused;
    if !has_cause && !is_paused {
        runs::no_completions(facts, health.status, &mut judgment);
    }
    let is_reported = is_paused || judgment.findings.iter().any(|finding| finding.is_error);
    if !has_cause {
        judgment.findings.extend(runs::stalled_jobs(facts));
        judgment.findings.extend(runs::disconnected_workers(facts));
    }
    judgment.findings.extend(queue::stopped_schedules(facts));
    judgment.findings.extend(runs::failure_rate(facts));
    judgment.findings.extend(streaks::judge(facts, is_reported));
    judgment.findings.extend_from_slice(&facts.found.findings);
    if facts.is_dormant() {
        for finding in &mut judgment.findings {
            finding.is_dormant = true;
            finding.next = NextStep::Jobs(String::new());
        }
    }
    keys::judge(facts, &mut judgment);
    for finding in judgment.findings.iter_mut().filter(|finding| finding.is_dormant) {
        finding.is_error = false;
        DORMANT_ADVICE.clone_into(&mut finding.fix);
    }
    if let Some(text) = &facts.found.partial {
        judgment.doubt(Code::QueuedCopies, Weight::Partial, text.clone());
    }
    if facts.found.has_unrecorded_ids {
        let text = "The server has no record of adds, so the IDs of completed jobs were not checked.";
        judgment.doubt(Code::CompletedId, Weight::None, text.to_owned());
    }
    judgment
}
