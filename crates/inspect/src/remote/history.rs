//! The past of a place, as far as it tells: adds from its log, ended jobs from its counters, durations from the jobs that it keeps.

use crate::api::request::{HistoryQuery, HotspotsQuery};
use crate::api::view::{ApiError, HistoryView, HotspotsView};
use crate::history::curves::{period, shown};
use crate::history::hotspots::{EndedJob, Hotspots};
use crate::query::limits::{REMOTE_HISTORY_JOBS_MAX, REMOTE_HISTORY_QUEUES_MAX, REMOTE_ROW_BYTES_MAX};
use crate::remote::adds::code;
use crate::remote::cache::Cache;
use crate::remote::connection::{Connection, locked};
use crate::text::content::text_or_size;
use crate::text::words::{ago, is_deduplicated, plural};
use onceover_backend::{Backend, Job, JobState, JobsQuery, MinuteCount, QueueName};
use onceover_engine::model::history::Curve;
use onceover_engine::time::{Millis, Timestamp};
use std::cmp::Reverse;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// A sample is read anew when it is older.
const FRESH: Duration = Duration::from_secs(25);

/// The newest ended jobs of some queues, without their data.
pub struct Sample {
    queues: Vec<QueueName>,
    jobs: Vec<Job>,
    read_at: Instant,
}

/// # Errors
/// The place does not answer.
pub async fn curves(at: &Connection, query: HistoryQuery) -> Result<HistoryView, ApiError> {
    let (now, sample) = (Timestamp(at.backend.now().await?), sample(at, query.queue.as_deref()).await?);
    let (mut curve, mut uncounted) = (Curve::new(period(query.period), now), 0);
    for queue in &sample.queues {
        let counted = at.backend.counts_per_minute(&queue.to_string(), curve.from.0).await?;
        uncounted += u64::from(counted.is_none());
        let kept = sample.jobs.iter().filter(|job| job.queue == *queue);
        let kept = kept.filter_map(|job| {
            Some(MinuteCount { at: job.finished_at?, failed: job.state == JobState::Failed, jobs: 1 })
        });
        for MinuteCount { at, failed, jobs } in counted.unwrap_or_else(|| kept.collect()) {
            curve
                .count(Timestamp(at), |tally| *(if failed { &mut tally.failed } else { &mut tally.completed }) += jobs);
        }
    }
    for job in &sample.jobs {
        let (Some(added), Some(started), Some(ended)) = (job.added_at, job.started_at, job.finished_at) else {
            continue;
        };
        curve.count(Timestamp(ended), |tally| {
            tally.waited.record(Millis(started - added));
            tally.ran.record(Millis(ended - started));
        });
    }
    let known = at.cache();
    for add in known.log.since(curve.from.0).filter(|add| query.queue.is_none() || sample.queues.contains(&add.queue)) {
        curve.count(Timestamp(add.at), |tally| tally.count_adds(code(&add.decision), add.count));
    }
    let queues = known.queues.keys().map(|queue| known.names.of(queue).to_owned()).collect();
    Ok(shown(&curve, now, queues, notes(&known, &sample, uncounted)))
}

/// # Errors
/// The place does not answer.
pub async fn hotspots(at: &Connection, query: HotspotsQuery) -> Result<HotspotsView, ApiError> {
    let (from, sample) = (query.from, sample(at, query.queue.as_deref()).await?);
    let (known, mut found) = (at.cache(), Hotspots::new(query));
    for job in &sample.jobs {
        let error = job.error.as_ref().map(text_or_size);
        found.take_job(&EndedJob {
            queue: known.names.of(&job.queue),
            name: &job.name,
            started_at: job.started_at,
            ended_at: job.finished_at.unwrap_or_default(),
            failed: job.state == JobState::Failed,
            error: error.as_deref(),
        });
    }
    for add in known.log.since(from.min(known.now())).filter(|add| is_deduplicated(code(&add.decision))) {
        if let Some(key) = &add.key {
            found.take_absorbed(known.names.of(&add.queue), key, add.at);
        }
    }
    Ok(found.view())
}

fn notes(known: &Cache, sample: &Sample, uncounted: u64) -> Vec<String> {
    let adds = match known.log.oldest() {
        Some(add) => format!(
            "This server's add history began {}. Earlier adds are not counted.",
            ago(Millis(known.now() - add.at))
        ),
        None => "This server has not reported any adds yet.".to_owned(),
    };
    let (jobs, queues) = (plural(sample.jobs.len() as u64, "job"), plural(sample.queues.len() as u64, "queue"));
    let times = format!(
        "Wait and run times are based on the most recently finished jobs ({jobs} in {queues}). Wait time starts \
         when a job is added. This server does not report how many adds it rejected or how old its oldest waiting job was."
    );
    let ends = (uncounted > 0).then(|| {
        let queues = plural(uncounted, "queue");
        format!("Job metrics are not recorded for {queues}, so the charts count only the jobs that are still stored.")
    });
    [adds, times].into_iter().chain(ends).collect()
}

async fn sample(at: &Connection, queue: Option<&str>) -> Result<Arc<Sample>, ApiError> {
    let queues = wanted(&at.cache(), queue);
    let before = locked(&at.sample).clone();
    if let Some(sample) = before.filter(|sample| sample.queues == queues && sample.read_at.elapsed() < FRESH) {
        return Ok(sample);
    }
    let mut jobs = Vec::new();
    for queue in &queues {
        for state in [JobState::Failed, JobState::Completed] {
            let enough = jobs.len() + REMOTE_HISTORY_JOBS_MAX / queues.len();
            let mut parts = at.backend.jobs(JobsQuery {
                queue: Some(queue.to_string()),
                states: vec![state],
                words: String::new(),
                skip_data: true,
            });
            while jobs.len() < enough
                && let Some(part) = parts.next().await?
            {
                jobs.extend(part.rows.into_iter().map(|job| job.truncated(REMOTE_ROW_BYTES_MAX)));
            }
        }
    }
    Ok(Arc::clone(locked(&at.sample).insert(Arc::new(Sample { queues, jobs, read_at: Instant::now() }))))
}

/// The queue that is called so, or the largest ones, by name.
fn wanted(known: &Cache, called: Option<&str>) -> Vec<QueueName> {
    if let Some(called) = called {
        return known.names.find(called).cloned().into_iter().collect();
    }
    let mut all: Vec<_> = known.queues.values().collect();
    all.sort_by_key(|queue| Reverse(queue.counts.values().sum::<u64>()));
    let mut largest: Vec<_> = all.into_iter().take(REMOTE_HISTORY_QUEUES_MAX).map(|queue| queue.name.clone()).collect();
    largest.sort();
    largest
}
