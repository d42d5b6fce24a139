//! Samples more jobs of a queue whose order differs from that of its adds, because a job in the middle of a list can then be the oldest.

use super::history::{read_options, record_returns, returned_job};
use super::sample::{self, READY_LISTS, Sample, Target};
use crate::layout::{job_id, recent_events};
use crate::queues::counts::Reading;
use crate::transport::connection::Connection;
use crate::transport::events::{Entry, EventKind};
use crate::transport::keyspace::Keyspace;
use onceover_backend::{COMPLETED_SAMPLES, Error, SampledJob, SampledState, Timing};
use redis::Pipeline;
use serde_json::Value;
use std::collections::HashSet;

/// The evenly spaced jobs that are read from each list.
const SPREAD_JOBS: u64 = 12;

/// Jobs whose times differ by less than this count as being in order, in ms.
const TOLERANCE_MS: i64 = 1_000;

pub async fn complete(conn: &Connection, reading: &mut Reading, sample: &mut Sample) -> Result<(), Error> {
    if reading.queue.workers == Some(0) || !may_be_out_of_order(sample) {
        return Ok(());
    }
    let keyspace = Keyspace::from(&reading.queue.name);
    let mut jobs = read_spread(conn, reading, &keyspace, sample).await?;
    let options = read_options(conn, &keyspace, &jobs).await?;
    let has_custom_numbers = jobs
        .iter()
        .zip(&options)
        .any(|(job, options)| job_id::counter_value(&job.id).is_some() && job_id::is_chosen(&options["jobId"]));
    for (job, options) in jobs.iter_mut().zip(options) {
        apply_options(job, &options, reading.at);
    }
    let mut timing = Timing::default();
    timing.record(&jobs);
    if let Some(overtaken) = timing.overtaken.filter(|job| job.for_ms >= TOLERANCE_MS) {
        let events = recent_events::read(conn, &keyspace, |entry| entry.at() < overtaken.ready_at).await?;
        record_returns(&events.entries, &mut jobs);
        if !has_custom_numbers && let Some(run) = last_older_run(&events.entries, &overtaken.job) {
            jobs.insert(0, SampledJob { ready_at: overtaken.ready_at, priority: overtaken.priority, ..run });
        }
    }
    sample.jobs = jobs;
    Ok(())
}

fn may_be_out_of_order(sample: &Sample) -> bool {
    let mut newest_ahead = i64::MIN;
    for job in &sample.jobs {
        if job.state == SampledState::Waiting {
            // Bull puts a retried job last whatever its priority, so the ends need not show the other priorities.
            if job.priority != sample.jobs[0].priority
                || job.priority != 0
                || newest_ahead.saturating_sub(job.ready_at) >= TOLERANCE_MS
            {
                return true;
            }
        }
        newest_ahead = newest_ahead.max(job.ready_at);
    }
    false
}

/// Returns the newest completed jobs, the sample's active ones, and evenly spaced waiting ones.
async fn read_spread(
    conn: &Connection,
    reading: &mut Reading,
    keyspace: &Keyspace,
    ends: &Sample,
) -> Result<Vec<SampledJob>, Error> {
    let mut commands = Pipeline::new();
    commands.cmd("ZRANGE").arg(keyspace.key("completed")).arg(-(COMPLETED_SAMPLES as isize)).arg(-1);
    for name in READY_LISTS {
        let size = reading.size_of(name);
        let count = size.min(SPREAD_JOBS);
        for step in 0..count {
            let rank = (step * (size - 1) / (count - 1).max(1)) as i64;
            let (command, index) = if name == "prioritized" { ("ZRANGE", rank) } else { ("LRANGE", -1 - rank) };
            commands.cmd(command).arg(keyspace.key(name)).arg(index).arg(index);
        }
    }
    let mut targets = Vec::new();
    for (position, response) in sample::query(conn, &commands).await?.iter().enumerate() {
        let state = if position == 0 { SampledState::Finished } else { SampledState::Waiting };
        targets.extend(sample::job_ids(response).into_iter().map(|id| Target { index: 0, id, state }));
    }
    let spread = sample::read_jobs(conn, &mut [reading], targets).await?.pop().unwrap_or_default();
    let mut jobs = ends.jobs.clone();
    if spread.oldest_waiting().is_some() {
        jobs.retain(|job| job.state != SampledState::Waiting);
        jobs.extend(spread.jobs);
    }
    Ok(jobs)
}

/// Adds the delay and the backoff to a job's ready time. The job's own fields no longer have them once it is ready.
fn apply_options(job: &mut SampledJob, options: &Value, now: i64) {
    let ms = |value: &Value| value.as_f64().map(|ms| ms as i64);
    job.is_lifo = options["lifo"] == true;
    let mut due_at = job.added_at.saturating_add(ms(&options["delay"]).unwrap_or(0));
    if let Some(started_at) = job.started_at.filter(|_| job.state == SampledState::Waiting) {
        let backoff = &options["backoff"];
        let longest = match (backoff["type"].as_str(), ms(&backoff["delay"])) {
            (None, _) => ms(backoff).unwrap_or(0),
            (Some("fixed"), Some(delay)) => delay,
            (Some("exponential"), Some(delay)) => {
                let retries = options["attempts"].as_u64().unwrap_or(1).saturating_sub(1);
                delay.saturating_mul(1 << retries.min(40))
            }
            _ => i64::MAX,
        };
        due_at = due_at.max(started_at.saturating_add(longest));
    }
    job.ready_at = job.ready_at.max(due_at.min(now));
}

/// Returns the last job to start that has a lower generated ID than `waiting`. A job that was requeued is no longer older.
fn last_older_run(entries: &[Entry], waiting: &str) -> Option<SampledJob> {
    let waiting: u64 = waiting.parse().ok()?;
    let mut requeued = HashSet::new();
    let mut last = None;
    for pair in entries.windows(2) {
        requeued.extend(returned_job(pair));
        if let EventKind::Active { job } = &pair[1].kind
            && job.parse::<u64>().is_ok_and(|id| id < waiting)
            && !requeued.contains(job)
        {
            last = Some((job.clone(), pair[1].at()));
        }
    }
    let (id, at) = last?;
    Some(SampledJob { id, state: SampledState::Finished, started_at: Some(at), ..SampledJob::default() })
}
