//! Finds the payload edits that came after their job's last run had started.

use super::counted;
use onceover_backend::runs::EVIDENCE_MS;
use onceover_backend::{Add, hash_of};
use onceover_views::query::filter::quoted;
use onceover_views::rows::finding::{Code, Finding, NextStep, Span};
use onceover_views::text::words::code;
use std::collections::HashSet;

const FIX: &str = "A run keeps the payload that it started with. Unless the worker reads the job again, send such a change as a new job.";

#[derive(Debug, Default)]
pub struct LateEdits {
    /// The hashes of the keys and IDs for which a newer add has created a job.
    renewed: HashSet<u64>,
    /// The time and job ID of each edit.
    edits: Vec<(i64, String)>,
}

impl LateEdits {
    /// Takes the adds newest first.
    pub fn record(&mut self, add: &Add, now: i64) {
        let deferred_job = add.trace.job.as_ref().and_then(|job| job.deferred_job.as_ref());
        if !add.is_created() && deferred_job.is_none() {
            return;
        }
        let mut is_renewed = false;
        for name in add.key.iter().chain(&add.requested_id) {
            is_renewed |= self.renewed.contains(&hash_of(name));
        }
        self.renewed.extend(add.key.iter().chain(&add.requested_id).map(hash_of));
        if let Some(at) = add.trace.late_edit_at
            && let Some(job) = deferred_job.or(add.job.as_ref())
            && !is_renewed
            && now.saturating_sub(at) <= EVIDENCE_MS
        {
            self.edits.push((at, job.clone()));
        }
    }

    pub fn finish(self, is_minimum: bool) -> Option<Finding> {
        let (_, newest) = self.edits.iter().max()?;
        let count = self.edits.len() as u64;
        let problem = format!(
            "{} completed without a payload edit that arrived after the run had started. The latest was {}.",
            counted(count, "job", is_minimum),
            code(newest)
        );
        Some(Finding {
            count,
            is_minimum,
            example: Some(newest.clone()),
            span: Span::of(self.edits.iter().map(|(at, _)| *at)),
            next: NextStep::Jobs(quoted(newest)),
            ..Finding::warning(Code::LostChange, problem, FIX)
        })
    }
}
