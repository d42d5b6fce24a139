//! Reads how a queue's recent runs have ended, from its events and from the jobs that it retains.

use crate::layout::fields::{self, Record, Selection};
use crate::layout::{job_id, recent_events};
use crate::queues::timing::is_retained;
use crate::transport::connection::Connection;
use crate::transport::events::{Entry, EventKind};
use crate::transport::keyspace::Keyspace;
use crate::transport::value::{number, scored};
use onceover_backend::record::RunOutcome;
use onceover_backend::runs::{EVIDENCE_MS, EndedRun, FAILED_SAMPLES, RunHistory, short_error};
use onceover_backend::{Error, JobState, Queue, scripted};
use redis::cmd;
use serde_json::Value;
use std::collections::{BTreeMap, HashMap, HashSet};

/// The jobs in each state whose errors and counters are read.
const JOBS_READ_MAX: usize = 20;
const VALUE_BYTES_MAX: u64 = 4_096;
/// The bytes of a sorted set's entry besides its ID.
const ENTRY_BYTES: usize = 32;

pub async fn read(conn: &Connection, keyspace: &Keyspace, queue: &Queue, now: i64) -> Result<RunHistory, Error> {
    let since = now - EVIDENCE_MS;
    let events = recent_events::read(conn, keyspace, |entry| entry.at() < since).await?;
    let has_events = !events.entries.is_empty();
    let mut history = RunHistory::default();
    history.merge(from_events(&events.entries));
    let mut stored = Vec::new();
    if !events.covers(since) {
        for (state, outcome, limit) in [
            (JobState::Completed, RunOutcome::Completed, if has_events { 1 } else { JOBS_READ_MAX }),
            (JobState::Failed, RunOutcome::Failed, FAILED_SAMPLES),
        ] {
            if queue.count(state) > 0 {
                let jobs = newest(conn, &keyspace.key(state.as_str()), limit, since).await?;
                stored.extend(jobs.iter().map(|(at, id)| EndedRun::new(id, *at, outcome, true)));
            }
        }
        history.is_truncated = has_events || stored.iter().filter(|run| run.at >= since).count() >= FAILED_SAMPLES;
        history.unrecorded_until = Some(events.entries.first().map_or(now, Entry::at));
    }
    history.merge(stored);
    let mut ids = Vec::new();
    for run in history.runs.iter().rev() {
        let is_earlier_attempt = run.outcome == RunOutcome::Failed && !run.is_final;
        let is_unexplained = run.error.is_none() && run.outcome != RunOutcome::Completed && !is_earlier_attempt;
        if run.at >= since && (is_unexplained || !has_events) && ids.len() < JOBS_READ_MAX && !ids.contains(&run.job) {
            ids.push(run.job.clone());
        }
    }
    if !has_events && queue.count(JobState::Delayed) > 0 {
        let delayed = newest(conn, &keyspace.key("delayed"), JOBS_READ_MAX, i64::MIN).await?;
        ids.extend(delayed.into_iter().map(|(_, id)| id));
    }
    let mut jobs = read_jobs(conn, keyspace, ids, &["failedReason", "opts"]).await?;
    let keeps_completed = |job: &Record| options_of(job).is_some_and(|options| is_retained(&options));
    let has_unfinished = queue.counts.iter().any(|(state, count)| state.is_unfinished() && *count > 0);
    let mut are_retained = !jobs.is_empty() && jobs.values().all(keeps_completed);
    history.has_trimmed_failures = !has_events && jobs.values().any(|job| is_at_failed_limit(job, queue));
    let mut unbroken = None;
    if !has_events && are_retained && jobs.values().any(has_failed) {
        // Other adds can have `removeOnComplete`, which only the counter of adds shows.
        if jobs.iter().all(|(id, job)| leaves_no_gap(id, job)) {
            unbroken = Some(read_unbroken_ids(conn, keyspace).await?).filter(|unbroken| unbroken.ends_at_gap);
        } else if queue.count(JobState::Completed) == 0 {
            let adds = number(&conn.query_one(cmd("GET").arg(keyspace.key("id"))).await?).unwrap_or(0);
            are_retained = adds.unsigned_abs() <= queue.counts.values().sum();
        }
    } else if !has_events && !are_retained && (has_unfinished || !jobs.is_empty()) {
        unbroken = Some(read_unbroken_ids(conn, keyspace).await?);
    }
    if let Some(UnbrokenIds { jobs: unbroken, .. }) = unbroken {
        let added_at =
            unbroken.iter().filter(|(_, job)| has_failed(job)).filter_map(|(_, job)| amount(job, "timestamp"));
        history.unrecorded_until = added_at.min().or(history.unrecorded_until);
        history.is_truncated |= unbroken.len() >= FAILED_SAMPLES;
        jobs.extend(unbroken);
    } else if are_retained {
        history.unrecorded_until = None;
    }
    explain(&mut history, &jobs, has_events);
    Ok(history)
}

/// Returns a sorted set's highest entries, or only the first if its score is below `since`. That one shows how long the IDs are.
pub async fn newest(conn: &Connection, set: &str, limit: usize, since: i64) -> Result<Vec<(i64, String)>, Error> {
    let range = |last: usize| cmd("ZREVRANGE").arg(set).arg(0).arg(last).arg("WITHSCORES").clone();
    let first = scored(&conn.query_one(&range(0)).await?);
    let Some((_, id)) = first.first().filter(|(score, _)| *score >= since && limit > 1) else { return Ok(first) };
    let fitting = conn.headroom().await?.budget() / (id.len() + ENTRY_BYTES);
    Ok(scored(&conn.query_one(&range(fitting.clamp(1, limit) - 1)).await?))
}

async fn read_jobs(
    conn: &Connection,
    keyspace: &Keyspace,
    ids: Vec<String>,
    values: &[&'static str],
) -> Result<BTreeMap<String, Record>, Error> {
    let hashes: Vec<String> = ids.iter().map(|id| keyspace.key(id)).collect();
    let selection = Selection {
        short: &["stalledCounter", "stc", "attemptsMade"],
        values,
        value_max: Some(VALUE_BYTES_MAX),
        ..Selection::default()
    };
    let records = fields::read(conn, &hashes, selection).await?;
    Ok(ids.into_iter().zip(records).filter(|(_, job)| !job.is_empty()).collect())
}

/// Adds what only the jobs show. The events of a failed attempt look like those of a job that its handler has postponed.
fn explain(history: &mut RunHistory, jobs: &BTreeMap<String, Record>, has_events: bool) {
    for (id, job) in jobs {
        let amount = |field| amount(job, field);
        if !has_events && let Some(at) = amount("processedOn") {
            if let Some(stalls) = amount("stalledCounter").or(amount("stc")) {
                let run = EndedRun::new(id, at.saturating_sub(1), RunOutcome::Stalled, false);
                history.runs.push(EndedRun { count: stalls.unsigned_abs(), ..run });
            }
            if amount("finishedOn").is_none()
                && let Some(attempts) = amount("attemptsMade")
            {
                let since = amount("timestamp").unwrap_or(at);
                let run = EndedRun::new(id, at, RunOutcome::Failed, false);
                history.runs.push(EndedRun { since, count: attempts.unsigned_abs(), ..run });
            }
        }
        let Some(error) = job.get("failedReason") else { continue };
        let may_have_failed = |run: &EndedRun| matches!(run.outcome, RunOutcome::Requeued | RunOutcome::Failed);
        let mut failures: Vec<_> =
            history.runs.iter_mut().filter(|run| run.job == *id && may_have_failed(run)).collect();
        for run in &mut failures {
            run.outcome = RunOutcome::Failed;
        }
        // The job keeps only its latest error.
        if let Some(last) = failures.into_iter().max_by_key(|run| run.at)
            && last.error.is_none()
        {
            last.error = short_error(error.known_text());
        }
    }
    // The jobs that were not read may have failed too.
    let has_failed_attempt = history.runs.iter().any(|run| run.outcome == RunOutcome::Failed && !run.is_final);
    for run in &mut history.runs {
        if has_failed_attempt && run.outcome == RunOutcome::Requeued && !jobs.contains_key(&run.job) {
            run.outcome = RunOutcome::Unknown;
        }
    }
    history.runs.sort_by_key(|run| run.at);
}

fn amount(job: &Record, field: &str) -> Option<i64> {
    job.text(field)?.parse().ok().filter(|value| *value > 0)
}

fn has_failed(job: &Record) -> bool {
    job.get("failedReason").is_some()
}

/// Returns whether a failed job's `removeOnFail` keeps no more failed jobs than the queue has.
fn is_at_failed_limit(job: &Record, queue: &Queue) -> bool {
    let Some(options) = options_of(job) else { return false };
    let retention = &options["removeOnFail"];
    let limit = retention.as_u64().or(retention["count"].as_u64());
    has_failed(job) && limit.is_some_and(|limit| (1..=queue.count(JobState::Failed)).contains(&limit))
}

/// Returns whether every add like this job's stores a job under the counter's next number. A custom ID or a duplicate skips one.
fn leaves_no_gap(id: &str, job: &Record) -> bool {
    let Some(options) = options_of(job) else { return false };
    job_id::is_from_counter(id, &options["jobId"]) && scripted::parse_dedup(&options).is_none()
}

fn options_of(job: &Record) -> Option<Value> {
    job.text("opts")?.parse().ok()
}

#[derive(Default)]
struct UnbrokenIds {
    /// Newest first.
    jobs: Vec<(String, Record)>,
    /// Whether the job before these is gone.
    ends_at_gap: bool,
}

/// Reads the newest started jobs by their numbers, back to the first that is gone. No later one can have completed and been removed.
async fn read_unbroken_ids(conn: &Connection, keyspace: &Keyspace) -> Result<UnbrokenIds, Error> {
    let mut commands = redis::Pipeline::new();
    commands.cmd("GET").arg(keyspace.key("id")).cmd("LLEN").arg(keyspace.key("wait"));
    let [counter, waiting] = &conn.query(&commands).await?[..] else { return Ok(UnbrokenIds::default()) };
    // A few of the waiting jobs may be retries.
    let unstarted = (number(waiting).unwrap_or(0) - JOBS_READ_MAX as i64 / 2).max(0);
    let mut numbers = (1..=number(counter).unwrap_or(0).saturating_sub(unstarted)).rev().take(FAILED_SAMPLES);
    let mut unbroken = UnbrokenIds::default();
    loop {
        let ids: Vec<String> = numbers.by_ref().take(JOBS_READ_MAX).map(|id| id.to_string()).collect();
        let mut jobs = read_jobs(conn, keyspace, ids.clone(), &["failedReason"]).await?;
        let batch: Vec<_> = ids.iter().map_while(|id| jobs.remove_entry(id)).collect();
        let is_last = batch.len() < JOBS_READ_MAX || !batch.iter().any(|(_, job)| has_failed(job));
        unbroken.ends_at_gap = batch.len() < ids.len();
        unbroken.jobs.extend(batch);
        if is_last {
            return Ok(unbroken);
        }
    }
}

/// Takes the events oldest first.
fn from_events(entries: &[Entry]) -> Vec<EndedRun> {
    let mut jobs: HashMap<&str, Vec<EndedRun>> = HashMap::new();
    let mut started: HashMap<&str, i64> = HashMap::new();
    let mut progressing: HashSet<&str> = HashSet::new();
    for entry in entries {
        let (job, outcome, is_final) = match &entry.kind {
            EventKind::Active { job } => {
                started.insert(job, entry.at());
                progressing.remove(&**job);
                continue;
            }
            EventKind::Progress { job } => {
                progressing.insert(job);
                continue;
            }
            EventKind::Removed { job } => {
                jobs.entry(job).or_default().retain(|run| run.is_final);
                continue;
            }
            EventKind::Finished { job, failed: false, .. } => (job, RunOutcome::Completed, true),
            EventKind::Finished { job, .. } => (job, RunOutcome::Failed, true),
            EventKind::Stalled { job } => (job, RunOutcome::Stalled, false),
            EventKind::Delayed { job, .. } | EventKind::Waiting { job } | EventKind::WaitingChildren { job }
                if started.contains_key(&**job) =>
            {
                (job, RunOutcome::Requeued, false)
            }
            _ => continue,
        };
        let runs = jobs.entry(job).or_default();
        let mut run = EndedRun::new(job, entry.at(), outcome, is_final);
        let mut since = started.remove(&**job);
        if outcome == RunOutcome::Stalled && since.is_none() {
            // The stall check has just reported the job as waiting.
            since = runs.pop_if(|last| last.outcome == RunOutcome::Requeued).map(|last| last.since);
        }
        run.since = since.unwrap_or(run.at);
        run.has_progress = progressing.remove(&**job);
        if let EventKind::Finished { error: Some(error), .. } = &entry.kind {
            run.error = Some(error.clone());
            for attempt in runs.iter_mut().rev().take_while(|run| run.outcome == RunOutcome::Requeued) {
                attempt.outcome = RunOutcome::Failed;
            }
        }
        runs.push(run);
    }
    let mut runs: Vec<EndedRun> = jobs.into_values().flatten().collect();
    runs.sort_by(|a, b| a.job.cmp(&b.job));
    runs
}
