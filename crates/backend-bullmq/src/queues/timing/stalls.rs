//! Finds since when a job has been stalling. Its delay and its wait in a backlog do not count.

use super::history::read_options;
use super::sample::Sample;
use crate::layout::recent_events;
use crate::queues::counts::Reading;
use crate::transport::connection::Connection;
use crate::transport::events::{Entry, EventKind};
use crate::transport::keyspace::Keyspace;
use onceover_backend::scripted::loose_number;
use onceover_backend::{Error, SampledJob};

pub async fn complete(conn: &Connection, reading: &Reading, sample: &mut Sample) -> Result<(), Error> {
    let stalling: Vec<SampledJob> = sample.jobs.iter().filter(|job| job.is_stalling()).cloned().collect();
    let Some(added_at) = stalling.iter().map(|job| job.added_at).min() else { return Ok(()) };
    let keyspace = Keyspace::from(&reading.queue.name);
    let events = recent_events::read(conn, &keyspace, |entry| entry.at() < added_at).await?;
    let options = read_options(conn, &keyspace, &stalling).await?;
    for (job, options) in sample.jobs.iter_mut().filter(|job| job.is_stalling()).zip(options) {
        let delay = loose_number(&options["delay"]).unwrap_or(0.0);
        // A job that was promoted has started before its delay ended.
        let due_at = Some(job.added_at.saturating_add(delay as i64)).filter(|at| Some(*at) <= job.started_at);
        job.tried_since = first_stalled_start(&events.entries, job).or(due_at);
    }
    Ok(())
}

/// Returns when the first of a job's stalled runs began, if the events go back that far.
fn first_stalled_start(entries: &[Entry], stalling: &SampledJob) -> Option<i64> {
    let mut stalls = 0;
    for entry in entries.iter().rev() {
        match &entry.kind {
            EventKind::Stalled { job } if *job == stalling.id => stalls += 1,
            EventKind::Active { job } if *job == stalling.id && stalls >= stalling.stalls => return Some(entry.at()),
            _ => {}
        }
    }
    None
}
