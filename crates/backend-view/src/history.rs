//! Builds a remote server's history from its add log, its per-minute metrics, the finished jobs that it retains, and what
//! Onceover saw of its queues earlier.

use crate::activity::MinuteCounts;
use crate::cache::{Cache, name_of_add};
use crate::connection::Connection;
use onceover_backend::{Backend, Capability, Instant, Job, JobState, JobsQuery, MinuteCount, QueueName};
use onceover_broker::alert_store::{FinishedJobs, Sample as QueueSample, Samples};
use onceover_engine::model::history::Series;
use onceover_engine::model::key::DecisionCode;
use onceover_engine::time::{Millis, Timestamp};
use onceover_monitoring::history::charts::{build_view, period};
use onceover_monitoring::history::hotspots::{FinishedJob, Hotspots};
use onceover_views::api::request::{HistoryQuery, HotspotsQuery};
use onceover_views::api::view::{ApiError, HistoryView, HotspotsView};
use onceover_views::query::limits::{REMOTE_HISTORY_JOBS_MAX, REMOTE_HISTORY_QUEUES_MAX, REMOTE_ROW_BYTES_MAX};
use onceover_views::text::content::text_or_size;
use onceover_views::text::words::{ago, decision_code, is_deduplicated, plural};
use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// How long a sample is reused.
const SAMPLE_MAX_AGE: Duration = Duration::from_secs(25);
/// How far a worker's clock may be ahead of the estimate of the server's, in ms.
const CLOCK_MARGIN_MS: i64 = 5_000;

/// The most recently finished jobs of some queues, without payloads.
pub struct Sample {
    queues: Vec<QueueName>,
    jobs: Vec<Job>,
    /// The same jobs, counted per interval.
    retained: Samples,
    read_at: Instant,
}

pub async fn charts(connection: &Connection, query: HistoryQuery) -> Result<HistoryView, ApiError> {
    let (now, sample) = (Timestamp(connection.backend.now().await?), sample(connection, query.queue.as_deref()).await?);
    let (mut curve, mut with_metrics) = (Series::new(period(query.period), now), BTreeSet::new());
    for queue in &sample.queues {
        let Some(counts) = counts_per_minute(connection, queue, curve.from.0).await? else { continue };
        with_metrics.insert(queue.id().into_owned());
        for MinuteCount { at, failed, jobs } in counts {
            curve
                .count(Timestamp(at), |tally| *(if failed { &mut tally.failed } else { &mut tally.completed }) += jobs);
        }
    }
    connection.refresh_alerts();
    let name = query.queue.as_ref().map(|name| connection.cache().names.id(name));
    let (query, (tracker, _)) = (HistoryQuery { queue: name, ..query }, connection.tracker());
    let observed = tracker.lock().samples(&query);
    count_observed(&mut curve, &observed, &sample.retained, &with_metrics);
    for job in &sample.jobs {
        let (Some(added), Some(started), Some(finished)) = (job.added_at, job.started_at, job.finished_at) else {
            continue;
        };
        curve.count(Timestamp(finished), |tally| {
            tally.wait_time.record(Millis(started - added));
            tally.run_time.record(Millis(finished - started));
        });
    }
    let cache = connection.cache();
    for add in cache.log.since(curve.from.0).filter(|add| query.queue.is_none() || sample.queues.contains(&add.queue)) {
        curve.count(Timestamp(add.at), |tally| tally.count_adds(counted_as(add), add.count));
    }
    let queues = cache.queues.keys().map(|queue| queue.id().into_owned()).collect();
    let uncounted = (sample.queues.len() - with_metrics.len()) as u64;
    let (mut view, adds_since) =
        (build_view(&curve, now, queues, notes(&cache, &sample, uncounted)), adds_since(connection, &cache));
    drop(cache);
    tracker.lock().complete_history(&mut view, &query, &observed, Some(adds_since));
    Ok(view)
}

/// Counts the finished jobs of queues without metrics. Every source is a lower bound, so the largest one is used.
fn count_observed(curve: &mut Series, observed: &Samples, retained: &Samples, with_metrics: &BTreeSet<String>) {
    let period = curve.period;
    for step in 0..curve.tallies.len() {
        let at = curve.step_start(step).0;
        let Some(interval) = observed.interval(period, at) else { continue };
        for (queue, sample) in interval.iter().filter(|(queue, _)| !with_metrics.contains(*queue)) {
            let find = |samples: &Samples, at| samples.interval(period, at)?.get(queue).copied();
            let (before, now) = (find(observed, at - period.step.0), find(retained, at));
            let [before, now] = [before, now].map(Option::unwrap_or_default);
            let tally = &mut curve.tallies[step];
            tally.completed += finished(sample.completed, before.completed, now.completed.retained);
            tally.failed += finished(sample.failed, before.failed, now.failed.retained);
        }
    }
}

/// A check counts jobs a few seconds after they finish. Those that the previous interval has but did not count may be counted here.
fn finished(jobs: FinishedJobs, before: FinishedJobs, retained_now: u64) -> u64 {
    let counted_late = before.retained.max(before.removed).saturating_sub(before.counted);
    jobs.retained.max(retained_now + jobs.removed).max(jobs.counted.saturating_sub(counted_late))
}

/// Remembers when jobs finished that have just been retried or removed, because the server no longer has that.
pub fn record_removed<'a>(connection: &Connection, jobs: impl Iterator<Item = &'a Job>) {
    let removed = finished_samples(&connection.cache(), jobs, FinishedJobs { removed: 1, ..FinishedJobs::default() });
    // The cached jobs may include them.
    connection.sample.lock().take();
    connection.tracker().0.lock().add_samples(&removed);
}

/// Records `one` for each finished job, at the time when it finished.
fn finished_samples<'a>(cache: &Cache, jobs: impl Iterator<Item = &'a Job>, one: FinishedJobs) -> Samples {
    let (mut samples, now) = (Samples::default(), cache.now());
    for job in jobs {
        let sample = match job.state {
            JobState::Completed => QueueSample { completed: one, ..QueueSample::default() },
            JobState::Failed => QueueSample { failed: one, ..QueueSample::default() },
            _ => continue,
        };
        if let Some(at) = job.finished_at {
            samples.record(at, now + CLOCK_MARGIN_MS, &job.queue.id(), sample);
        }
    }
    samples
}

/// Returns the time from which the add log has every add that the server reports.
fn adds_since(connection: &Connection, cache: &Cache) -> i64 {
    let is_following = connection.backend.capabilities().supports(Capability::LiveAdds) && !cache.log.is_full();
    let followed_since = cache.alerts.first_check_at.filter(|_| is_following);
    cache.log.oldest().map(|add| add.at).into_iter().chain(followed_since).min().unwrap_or(i64::MAX)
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
    let (from, queue) = (query.from, query.queue.as_ref().map(|name| connection.cache().names.id(name)));
    let mut hotspots = Hotspots::new(HotspotsQuery { queue, ..query });
    record_finished_jobs(connection, &mut hotspots).await?;
    let cache = connection.cache();
    for add in cache.log.since(from.min(cache.now())).filter(|add| is_deduplicated(counted_as(add))) {
        if let Some((_, name, kind)) = name_of_add(add) {
            hotspots.record_duplicate(&add.queue.id(), &name, kind, add.at);
        }
    }
    Ok(hotspots.view())
}

pub async fn record_finished_jobs(connection: &Connection, hotspots: &mut Hotspots) -> Result<(), ApiError> {
    for job in &sample(connection, hotspots.query.queue.as_deref()).await?.jobs {
        let error = job.error.as_ref().map(text_or_size);
        hotspots.record_job(&FinishedJob {
            queue: &connection.origin.ids().queue(&job.queue),
            name: &job.name,
            started_at: job.started_at,
            finished_at: job.finished_at.unwrap_or_default(),
            failed: job.state == JobState::Failed,
            error: error.as_deref(),
        });
    }
    Ok(())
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
        format!("Job metrics are not enabled for {queues}, so the charts only include jobs that are still stored or that Onceover saw earlier.")
    });
    let depth = "Queue depth and alerts are recorded while this connection is open.".to_owned();
    [adds, times, depth].into_iter().chain(metrics).collect()
}

async fn sample(connection: &Connection, queue: Option<&str>) -> Result<Arc<Sample>, ApiError> {
    let queues = select_queues(&connection.cache(), queue);
    let before = connection.sample.lock().clone();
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
                is_for_change: false,
                with_options: false,
                data_bytes_max: None,
                removed: false,
                queue: Some(queue.to_string()),
                states: vec![state],
                search: None,
                skip_data: true,
                order: None,
            });
            while jobs.len() < target
                && let Some(batch) = pages.next().await?
            {
                jobs.extend(batch.rows.into_iter().map(|job| job.truncated(REMOTE_ROW_BYTES_MAX)));
            }
        }
    }
    let one = FinishedJobs { counted: 1, ..FinishedJobs::default() };
    let retained = finished_samples(&connection.cache(), jobs.iter(), one).counted_as_retained();
    connection.tracker().0.lock().add_samples(&retained);
    let sample = Arc::new(Sample { queues, jobs, retained, read_at: Instant::now() });
    Ok(Arc::clone(connection.sample.lock().insert(sample)))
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

/// Returns the decision under which the charts count an add. An unknown one has created no job.
fn counted_as(add: &onceover_backend::Add) -> DecisionCode {
    decision_code(&add.decision).unwrap_or(DecisionCode::ExistingKey)
}
