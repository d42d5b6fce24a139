//! Bounds when a worker left its active jobs, which Redis does not record. Had it stayed for a whole run, one of them would have ended.

use super::history::{is_retained, read_options};
use super::sample::{Sample, job_ids, query};
use crate::layout::recent_events;
use crate::queues::counts::Reading;
use crate::transport::connection::Connection;
use crate::transport::events::{Entry, EventKind};
use crate::transport::keyspace::Keyspace;
use crate::transport::value::{list, text};
use onceover_backend::{COMPLETED_SAMPLES, Error, MAX_WAIT_MS, SampledState};
use redis::Pipeline;
use std::collections::HashMap;

pub async fn complete(conn: &Connection, reading: &mut Reading, sample: &Sample) -> Result<(), Error> {
    if sample.has_running_job() || reading.queue.workers > Some(0) {
        return Ok(());
    }
    let abandoned = sample.jobs.iter().filter(|job| job.state == SampledState::Abandoned);
    let Some(oldest) = abandoned.min_by_key(|job| job.started_at) else { return Ok(()) };
    let Some(started_at) = oldest.started_at.filter(|at| *at > reading.at - MAX_WAIT_MS) else { return Ok(()) };
    let keyspace = Keyspace::from(&reading.queue.name);
    let mut run_ms = longest_retained_run(conn, &keyspace).await?;
    if run_ms.is_none() {
        let is_end = |entry: &Entry| matches!(entry.kind, EventKind::Finished { .. });
        let events = recent_events::read(conn, &keyspace, |entry| is_end(entry) && entry.at() < started_at).await?;
        run_ms = longest_announced_run(&events.entries);
        if run_ms.is_none() && !events.is_whole {
            let options = read_options(conn, &keyspace, std::slice::from_ref(oldest)).await?.pop().unwrap_or_default();
            if options.is_object() && !is_retained(&options) {
                reading.queue.timing.unrecorded_until = Some(reading.at);
            }
        }
    }
    reading.queue.timing.busy_until = run_ms.map(|ms| started_at.saturating_add(ms).min(reading.at));
    Ok(())
}

/// Returns the longest run time of the newest completed jobs, in ms.
async fn longest_retained_run(conn: &Connection, keyspace: &Keyspace) -> Result<Option<i64>, Error> {
    let mut newest = Pipeline::new();
    newest.cmd("ZRANGE").arg(keyspace.key("completed")).arg(-(COMPLETED_SAMPLES as isize)).arg(-1);
    let mut times = Pipeline::new();
    for id in job_ids(&query(conn, &newest).await?.pop().unwrap_or_default()) {
        times.cmd("HMGET").arg(keyspace.key(&id)).arg("processedOn").arg("finishedOn");
    }
    let mut longest = None;
    for response in query(conn, &times).await? {
        let time = |index: usize| text(list(&response).get(index)?)?.parse::<i64>().ok();
        if let (Some(started_at), Some(finished_at)) = (time(0), time(1)) {
            longest = longest.max(Some(finished_at.saturating_sub(started_at)));
        }
    }
    Ok(longest)
}

/// Returns the longest run time of the jobs that have finished in the events, in ms.
fn longest_announced_run(entries: &[Entry]) -> Option<i64> {
    let mut starts = HashMap::new();
    let mut longest = None;
    for entry in entries {
        match &entry.kind {
            EventKind::Active { job } => _ = starts.insert(job, entry.at()),
            EventKind::Finished { job, .. } => longest = longest.max(starts.remove(job).map(|at| entry.at() - at)),
            _ => {}
        }
    }
    longest
}
