//! Brings the records of jobs up to date after a crash. Jobs are stored before each response and the log later, so the jobs are right.

use crate::add_log::job_record::{JobRecord, JobStep, Worker};
use crate::add_log::stored_jobs::{Found, StoredJob, StoredJobs};
use crate::add_log::{AddEntry, AddLog};
use onceover_backend::JobState;
use onceover_engine::time::Timestamp;

impl AddLog {
    pub(crate) fn reconcile(&mut self, jobs: &mut StoredJobs<'_>, now: Timestamp) {
        let numbers: Vec<u64> = self.after(0).map(|entry| entry.seq).collect();
        for seq in numbers {
            let Some(entry) = self.get(seq) else { continue };
            let steps = match jobs.find(self, entry) {
                Some(Found::Job(job)) => missing_steps(entry, job, now.0),
                Some(Found::Removed) => vec![(now.0, JobStep::Lost { is_removed: true })],
                Some(Found::Unclear) => vec![(now.0, JobStep::Lost { is_removed: false })],
                None => continue,
            };
            for (at, step) in steps {
                self.record_step_of(seq, at, step);
            }
        }
    }
}

/// Returns the steps that the stored job proves and its record lacks, with their times.
fn missing_steps(entry: &AddEntry, job: StoredJob, now: i64) -> Vec<(i64, JobStep)> {
    let empty = JobRecord::default();
    let record = entry.record.as_deref().unwrap_or(&empty);
    let last_run = record.runs.last();
    let last_start = last_run
        .map(|run| run.worker.as_ref().and_then(|worker| worker.processed_on).map_or(run.started_at, i64::from));
    let has_new_run = job.started_at > last_start;
    let is_same_run = job.started_at == last_start && job.runs <= record.run_count();
    // The stored times may come from a worker's clock, and must not precede the recorded ones.
    let mut at = last_run.map_or(entry.at().0, |run| run.ended_at.unwrap_or(run.started_at));
    let mut steps = Vec::new();
    if has_new_run {
        at = at.max(job.started_at.unwrap_or(at));
        steps.push((at, JobStep::Started(Worker::default())));
        steps.push((now, JobStep::Disconnected));
    }
    if let Some(data) = job.edited_data {
        if has_new_run {
            steps.push((now, JobStep::OrderLost));
        }
        steps.push((now, JobStep::Edited { data, editor: None }));
    }
    // A job can fail or return to its queue for other reasons than its run's outcome.
    let is_outcome_known = (has_new_run || is_same_run) && matches!(job.state, JobState::Active | JobState::Completed);
    if (has_new_run || record.current_run().is_some()) && !is_outcome_known {
        steps.push((now, JobStep::EndLost));
    }
    let finished_at = at.max(job.finished_at.unwrap_or(now));
    match job.state {
        state if state == record.state && !has_new_run => {}
        JobState::Completed => steps.push((finished_at, JobStep::Completed { result: job.result })),
        JobState::Failed => steps.push((finished_at, JobStep::Failed { error: job.error })),
        _ if record.finished_at.is_some() => steps.push((now, JobStep::Retried)),
        _ => {}
    }
    steps
}
