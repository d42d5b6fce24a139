//! Finds when a queue without a running job last ran one. Finished jobs need not be retained, so their events may be the only record.

use super::sample::Sample;
use crate::layout::fields::{self, Selection};
use crate::layout::recent_events;
use crate::queues::counts::Reading;
use crate::transport::connection::Connection;
use crate::transport::events::{Entry, EventKind};
use crate::transport::keyspace::Keyspace;
use crate::transport::probe::is_disconnected;
use onceover_backend::{Error, SampledJob, SampledState};
use serde_json::Value;

pub async fn complete(conn: &Connection, reading: &mut Reading, sample: &mut Sample) -> Result<(), Error> {
    let keyspace = Keyspace::from(&reading.queue.name);
    let has_finished_jobs = reading.size_of("completed") + reading.size_of("failed") > 0;
    let timing = &mut reading.queue.timing;
    let Some(oldest) = sample.oldest_waiting().cloned() else { return Ok(()) };
    if sample.has_running_job() || timing.has_never_run {
        return Ok(());
    }
    let since = oldest.ready_at.max(timing.moved_at.unwrap_or(i64::MIN));
    let is_run = |entry: &Entry| matches!(entry.kind, EventKind::Active { .. } | EventKind::Finished { .. });
    let events = recent_events::read(conn, &keyspace, |entry| is_run(entry) || entry.at() < since).await?;
    record_returns(&events.entries, &mut sample.jobs);
    if let Some(run) = events.entries.iter().rfind(|entry| is_run(entry)) {
        timing.moved_at = timing.moved_at.max(Some(run.at()));
    } else if events.is_whole {
        timing.has_never_run = !has_finished_jobs && sample.jobs.iter().all(|job| job.started_at.is_none());
    } else if !events.covers(since) {
        let is_retried = sample.retried.contains(&oldest.id);
        let options = read_options(conn, &keyspace, &[oldest]).await?.pop().unwrap_or_default();
        if is_retried || !is_retained(&options) {
            timing.unrecorded_until = Some(events.entries.first().map_or(reading.at, Entry::at));
        }
    }
    Ok(())
}

/// Returns whether a job with these options stays in the queue after it has completed.
pub fn is_retained(options: &Value) -> bool {
    let retention = &options["removeOnComplete"];
    options.is_object()
        && *retention != true
        && *retention != 0
        && retention["count"] != 0
        && retention["age"].is_null()
}

/// Corrects the ready time of the jobs that have been delayed, retried or waiting for children since their add.
pub fn record_returns(entries: &[Entry], jobs: &mut [SampledJob]) {
    for pair in entries.windows(2) {
        let Some(id) = returned_job(pair) else { continue };
        for job in jobs.iter_mut().filter(|job| job.id == *id && job.state == SampledState::Waiting) {
            job.ready_at = job.ready_at.max(pair[1].at());
        }
    }
}

/// Returns the job that the second of two consecutive events makes ready, unless the first one added it.
pub fn returned_job(pair: &[Entry]) -> Option<&String> {
    let EventKind::Waiting { job: id } = &pair[1].kind else { return None };
    let is_new = matches!(&pair[0].kind, EventKind::Added { job, .. } if job == id);
    (!is_new).then_some(id)
}

/// Returns each job's options, which are null if they cannot be read.
pub async fn read_options(conn: &Connection, keyspace: &Keyspace, jobs: &[SampledJob]) -> Result<Vec<Value>, Error> {
    let hashes: Vec<String> = jobs.iter().map(|job| keyspace.key(&job.id)).collect();
    let records = match fields::read(conn, &hashes, Selection { values: &["opts"], ..Selection::default() }).await {
        Ok(records) => records,
        Err(error) if is_disconnected(&error) => return Err(error),
        Err(_) => return Ok(vec![Value::Null; jobs.len()]),
    };
    Ok(records.iter().map(|job| job.text("opts").and_then(|json| json.parse().ok()).unwrap_or_default()).collect())
}
