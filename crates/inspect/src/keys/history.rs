//! Reads the history of a key or job ID in a bunqueue queue.

use crate::adds::row::row;
use crate::query::core_access::read_core;
use onceover_backend::{Job, System};
use onceover_broker::add_log::AddEntry;
use onceover_broker::{BrokerHandle, CoreView};
use onceover_engine::model::ids::JobId;
use onceover_engine::model::job::Job as EngineJob;
use onceover_engine::model::key::{DedupWindow, FreedBy, ObservedRelease};
use onceover_playground::history::{KeyRecord, RecordedAdd, RecordedPayload, select};
use onceover_views::api::request::KeyHistoryQuery;
use onceover_views::api::view::ApiError;
use onceover_views::query::job_errors::finish_time;
use onceover_views::query::limits::LOG_SCAN_MAX;
use onceover_views::text::words::backend_state;
use std::collections::HashMap;

/// What is copied from the core, all between the same two turns.
struct Snapshot {
    query: KeyHistoryQuery,
    now: i64,
    entries: Vec<AddEntry>,
    note: Option<String>,
    /// The ID of the job that holds the key, and the key's expiry.
    owner: Option<(JobId, Option<i64>)>,
    last_release: Option<ObservedRelease>,
    jobs: HashMap<JobId, Job>,
    window: DedupWindow,
}

pub async fn read(broker: &BrokerHandle, query: KeyHistoryQuery) -> Result<KeyRecord, ApiError> {
    let Snapshot { query, now, entries, note, owner, last_release, jobs, window } =
        read_core(broker, |core| snapshot(core, query)).await?;
    let mut record = KeyRecord::new(query, System::Onceover, now, entries.iter().filter_map(recorded_add).collect());
    record.releases_when_done = window == DedupWindow::UntilDone;
    record.note_missing(note);
    if let Some((id, expires_at)) = owner {
        record.set_owner(&id.to_string(), expires_at);
    }
    let releases = entries.iter().filter_map(|entry| entry.decided()?.decision.freed.as_deref()).chain(&last_release);
    let mut releases: HashMap<String, &ObservedRelease> =
        releases.map(|release| (release.owner_id.to_string(), release)).collect();
    for job in record.jobs.iter_mut().rev() {
        let Some(release) = releases.remove(&job.id).filter(|release| release.at.0 >= job.created_at) else { continue };
        job.released_at = Some(release.at.0);
        if matches!(
            release.by,
            FreedBy::Cancelled | FreedBy::Drained | FreedBy::Cleaned | FreedBy::Obliterated | FreedBy::JobExpired
        ) {
            job.remove(release.at.0);
        }
    }
    for job in record.unsettled_jobs() {
        jobs.get(&JobId::parse(&job.id)).into_iter().for_each(|found| job.observe(found));
    }
    Ok(record)
}

fn snapshot(core: &CoreView<'_>, query: KeyHistoryQuery) -> Snapshot {
    let (engine, id) = (core.engine, JobId::parse(&query.key));
    let (entries, owner, last_release) = if query.job_id {
        // Job IDs are shared by all queues.
        let has_id =
            |entry: &&AddEntry| entry.decided().is_some_and(|record| record.add.custom_id.as_ref() == Some(&id));
        let owner = engine.job_by_id(&id).filter(|job| job.is_live()).map(|job| (job.id.clone(), None));
        (core.add_log.iter().filter(has_id).collect(), owner, None)
    } else {
        let held = engine.key(&query.queue, &query.key, core.now);
        let owner = held.map(|key| (key.owner_id.clone(), key.expires_at().map(|at| at.0)));
        let release = engine.freed(&query.queue, &query.key).map(ObservedRelease::from);
        (core.add_log.of_key(&query.queue, &query.key, LOG_SCAN_MAX).collect(), owner, release)
    };
    let (entries, note) = select(entries, |entry: &&AddEntry| Some(entry.seq) == query.seq);
    let jobs = entries.iter().filter_map(|entry| engine.job_by_generation(entry.decided()?.decision.generation?));
    let jobs = jobs.chain(owner.as_ref().and_then(|(id, _)| engine.job_by_id(id)));
    Snapshot {
        jobs: jobs.map(|job| (job.id.clone(), timing(core, job))).collect(),
        entries: entries.into_iter().cloned().collect(),
        now: core.now.0,
        window: engine.config().dedup_window,
        query,
        note,
        owner,
        last_release,
    }
}

/// Returns a job with only its state and times.
fn timing(core: &CoreView<'_>, job: &EngineJob) -> Job {
    Job {
        state: backend_state(Some(job.state_name(core.now))),
        attempts: Some(u64::from(job.attempts)),
        counts_only_failures: true,
        added_at: Some(job.created_at.0),
        runs_at: Some(job.run_at.0),
        started_at: job.started_at.map(|at| at.0),
        finished_at: (!job.is_live()).then(|| finish_time(job).0),
        ..Job::default()
    }
}

/// Returns `None` for an invalid add, which never reached the key.
fn recorded_add(entry: &AddEntry) -> Option<RecordedAdd> {
    let add = &entry.decided()?.add;
    Some(RecordedAdd {
        row: row(entry),
        add: entry.to_add(),
        runs: entry.runs(),
        payload: RecordedPayload::packed(add.data.as_deref().unwrap_or_default(), !entry.is_truncated()),
        follows: entry.ends_deferral(),
    })
}
