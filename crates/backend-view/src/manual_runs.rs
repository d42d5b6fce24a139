//! Remembers each schedule's last **Run now**. Its job is an ordinary one, so the server does not link it to the schedule.

use crate::connection::Connection;
use onceover_backend::Decision;
use onceover_views::api::request::ScheduleRef;
use onceover_views::api::view::{ActionResult, ScheduleRow};
use std::collections::HashMap;

/// By the ID of the queue and the name of the schedule.
#[derive(Debug, Default)]
pub struct ManualRuns(HashMap<(String, String), ManualRun>);

#[derive(Debug)]
struct ManualRun {
    at: i64,
    job: Option<String>,
    is_created: bool,
}

impl ManualRuns {
    /// Makes the manual run the row's last run, unless the schedule has run since.
    pub fn show_in(&self, row: &mut ScheduleRow) {
        let Some(run) = self.0.get(&(row.queue.clone(), row.name.clone())) else { return };
        if row.last_at > Some(run.at) {
            return;
        }
        row.last_at = Some(run.at);
        row.last_job.clone_from(&run.job);
        if row.last.is_empty() {
            row.last = if run.is_created { "added" } else { "deduplicated" }.to_owned();
        }
    }
}

impl Connection {
    /// Records the result of a `runSchedule`, if its add was sent.
    pub(crate) fn record_manual_run(&self, schedule: ScheduleRef, result: &ActionResult) {
        let Some((_, decision)) = result.ending.as_ref().and_then(|ending| ending.added.as_ref()) else { return };
        let mut cache = self.cache();
        let Some(queue) = cache.names.find(&schedule.queue) else { return };
        let queue = self.origin.ids().queue(queue).into_owned();
        let is_created = matches!(decision, Decision::Created | Decision::Replaced);
        let run = ManualRun { at: cache.now(), job: result.job_id.clone(), is_created };
        cache.manual_runs.0.insert((queue, schedule.name), run);
    }
}
