//! Builds a remote server's history from its add log, its per-minute metrics and the finished jobs that it retains.

use crate::api::request::{HistoryQuery, HotspotsQuery};
use crate::api::view::{ApiError, HistoryView, HotspotsView};
use crate::history::charts::{build_view, period};
use crate::history::hotspots::{FinishedJob, Hotspots};
use crate::query::limits::{REMOTE_HISTORY_JOBS_MAX, REMOTE_HISTORY_QUEUES_MAX, REMOTE_ROW_BYTES_MAX};
use crate::remote::activity::MinuteCounts;
use crate::remote::adds::code;
use crate::remote::cache::{Cache, name_of_add};
use crate::remote::connection::{Connection, locked};
use crate::text::content::text_or_size;
use crate::text::words::{ago, is_deduplicated, plural};
use onceover_backend::{Backend, Job, JobState, JobsQuery, MinuteCount, QueueName};
use onceover_engine::model::history::Curve;
use onceover_engine::time::{Millis, Timestamp};
use std::cmp::Reverse;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How long a sample is reused.
const SAMPLE_MAX_AGE: Duration = Duration::from_secs(25);

/// The most recently finished jobs of some queues, without payloads.
pub struct Sample {
    queues: Vec<QueueName>,
    jobs: Vec<Job>,
    read_at: Instant,
}

pub async fn charts(connection: &Connection, query: HistoryQuery) -> Result<HistoryView, ApiError> {
    let (now, sample) = (Timestamp(connection.backend.now().await?), sample(connection, query.queue.as_deref()).await?);
    let (mut curve, mut uncounted) = (Curve::new(period(query.period), now), 0);
    for queue in &sample.queues {
        let counted = counts_per_minute(connection, queue, curve.from.0).await?;
        uncounted += u64::from(counted.is_none());
        let retained = sample.jobs.iter().filter(|job| job.queue == *queue);
        let retained = retained.filter_map(|job| {
            Some(MinuteCount { at: job.finished_at?, failed: job.state == JobState::Failed, jobs: 1 })
        });
        for MinuteCount { at, failed, jobs } in counted.unwrap_or_else(|| retained.collect()) {
            curve
                .count(Timestamp(at), |tally| *(if failed { &mut tally.failed } else { &mut tally.completed }) += jobs);
        }
    }
    for job in &sample.jobs {
        let (Some(added), Some(started), Some(finished)) = (job.added_at, job.started_at, job.finished_at) else {
            continue;
        };
        curve.count(Timestamp(finished), |tally| {
            tally.waited.record(Millis(started - added));
            tally.ran.record(Millis(finished - started));
        });
    }
    let cache = connection.cache();
    for add in cache.log.since(curve.from.0).filter(|add| query.queue.is_none() || sample.queues.contains(&add.queue)) {
        curve.count(Timestamp(add.at), |tally| tally.count_adds(code(&add.decision), add.count));
    }
    let queues = cache.queues.keys().map(|queue| cache.names.display(queue).to_owned()).collect();
    Ok(build_view(&curve, now, queues, notes(&cache, &sample, uncounted)))
}

/// Reads a queue's metrics, unless it has not changed since they were last read.
async fn counts_per_minute(
    connection: &Connection,
    queue: &QueueName,
    since: i64,
) -> Result<Option<Vec<MinuteCount>>, ApiError> {
    {
        let activity = &connection.cache().activity;
        let is_current =
            |known: &&MinuteCounts| known.since <= since && activity.is_unchanged(Some(queue), known.read_at);
        if let Some(known) = activity.minute_counts.get(queue).filter(is_current) {
            return Ok(known.counts.clone());
        }
    }
    let read_at = Instant::now();
    let counts = connection.backend.counts_per_minute(&queue.to_string(), since).await?;
    connection
        .cache()
        .activity
        .minute_counts
        .insert(queue.clone(), MinuteCounts { read_at, since, counts: counts.clone() });
    Ok(counts)
}

pub async fn hotspots(connection: &Connection, query: HotspotsQuery) -> Result<HotspotsView, ApiError> {
    let (from, sample) = (query.from, sample(connection, query.queue.as_deref()).await?);
    let (cache, mut hotspots) = (connection.cache(), Hotspots::new(query));
    for job in &sample.jobs {
        let error = job.error.as_ref().map(text_or_size);
        hotspots.record_job(&FinishedJob {
            queue: cache.names.display(&job.queue),
            name: &job.name,
            started_at: job.started_at,
            finished_at: job.finished_at.unwrap_or_default(),
            failed: job.state == JobState::Failed,
            error: error.as_deref(),
        });
    }
    for add in cache.log.since(from.min(cache.now())).filter(|add| is_deduplicated(code(&add.decision))) {
        if let Some((_, name, kind)) = name_of_add(add) {
            hotspots.record_duplicate(cache.names.display(&add.queue), &name, kind, add.at);
        }
    }
    Ok(hotspots.view())
}

fn notes(cache: &Cache, sample: &Sample, uncounted: u64) -> Vec<String> {
    let adds = match cache.log.oldest() {
        Some(add) => format!(
            "This server's add history began {}. Earlier adds are not counted.",
            ago(Millis(cache.now() - add.at))
        ),
        None => "This server has not reported any adds yet.".to_owned(),
    };
    let jobs = plural(sample.jobs.len() as u64, "job");
    let times = format!(
        "Wait times and run times are based on the last {jobs} that finished. Wait time starts \
         when a job is added. This server does not report how many adds it rejected or how old its oldest waiting job was."
    );
    let metrics = (uncounted > 0).then(|| {
        let queues = plural(uncounted, "queue");
        format!("Job metrics are not enabled for {queues}, so the charts only include jobs that are still stored.")
    });
    [adds, times].into_iter().chain(metrics).collect()
}

async fn sample(connection: &Connection, queue: Option<&str>) -> Result<Arc<Sample>, ApiError> {
    let queues = select_queues(&connection.cache(), queue);
    let before = locked(&connection.sample).clone();
    let is_current = |sample: &Sample| {
        let is_unchanged = |queue| connection.cache().activity.is_unchanged(Some(queue), sample.read_at);
        sample.read_at.elapsed() < SAMPLE_MAX_AGE || queues.iter().all(is_unchanged)
    };
    if let Some(sample) = before.filter(|sample| sample.queues == queues && is_current(sample)) {
        return Ok(sample);
    }
    let mut jobs = Vec::new();
    for queue in &queues {
        for state in [JobState::Failed, JobState::Completed] {
            let target = jobs.len() + REMOTE_HISTORY_JOBS_MAX / queues.len();
            let mut pages = connection.backend.jobs(JobsQuery {
                queue: Some(queue.to_string()),
                states: vec![state],
                words: String::new(),
                skip_data: true,
            });
            while jobs.len() < target
                && let Some(batch) = pages.next().await?
            {
                jobs.extend(batch.rows.into_iter().map(|job| job.truncated(REMOTE_ROW_BYTES_MAX)));
            }
        }
    }
    Ok(Arc::clone(locked(&connection.sample).insert(Arc::new(Sample { queues, jobs, read_at: Instant::now() }))))
}

/// Returns the named queue, or else the largest queues sorted by name.
fn select_queues(cache: &Cache, name: Option<&str>) -> Vec<QueueName> {
    if let Some(name) = name {
        return cache.names.find(name).cloned().into_iter().collect();
    }
    let mut all: Vec<_> = cache.queues.values().collect();
    all.sort_by_key(|queue| Reverse(queue.counts.values().sum::<u64>()));
    let mut largest: Vec<_> = all.into_iter().take(REMOTE_HISTORY_QUEUES_MAX).map(|queue| queue.name.clone()).collect();
    largest.sort();
    largest
}
