//! Finds the jobs that were overwritten because their queue generated their custom ID.

use super::counted;
use onceover_backend::{Add, JobState};
use onceover_views::rows::finding::{Code, Finding, NextStep, Span};
use onceover_views::text::words::code;

/// Separates this finding from the queue's other lost changes.
pub const PATTERN: &str = "jobId";
const FIX: &str = "Find the overwritten job's payload in the add log, and add it again with another ID. Give custom job IDs a prefix, such as `order-42`.";

/// Returns whether an add overwrote a job whose work had not been done.
pub fn has_overwritten_work(add: &Add) -> bool {
    add.trace.overwritten.as_ref().is_some_and(|job| job.state != JobState::Completed)
}

#[derive(Debug, Default)]
pub struct OverwrittenJobs {
    /// The time of each add, and the ID that it generated.
    jobs: Vec<(i64, String)>,
}

impl OverwrittenJobs {
    pub fn record(&mut self, add: &Add) {
        if has_overwritten_work(add)
            && let Some(job) = &add.job
        {
            self.jobs.push((add.at, job.clone()));
        }
    }

    pub fn finish(self, is_minimum: bool) -> Option<Finding> {
        let (_, newest) = self.jobs.iter().max()?;
        let count = self.jobs.len() as u64;
        let problem = format!(
            "{} overwrote a job that had not completed, because the generated ID was that job's custom ID. The latest ID was {}.",
            counted(count, "add", is_minimum),
            code(newest)
        );
        Some(Finding {
            pattern: Some(PATTERN.to_owned()),
            count,
            is_minimum,
            example: Some(newest.clone()),
            span: Span::of(self.jobs.iter().map(|(at, _)| *at)),
            next: NextStep::Adds(format!("job:={newest}")),
            ..Finding::warning(Code::LostChange, problem, FIX)
        })
    }
}
