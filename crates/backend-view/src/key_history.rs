//! Reads the history of a key or job ID on a connection, or in a local BullMQ or Bull queue.

use crate::cache::key_name;
use crate::connection::Connection;
use crate::local::broker_down;
use crate::origin::Origin;
use crate::row_source::if_queue_exists;
use onceover_actions::ui::Applied;
use onceover_backend::scripted::parse_dedup;
use onceover_backend::trace::AddOptions;
use onceover_backend::{
    Add, AddsMode, Backend, Capability, Decision, Instant, JobDetail, JobState, Key, KeyKind, System, sleep,
};
use onceover_broker::add_log::AddEntry;
use onceover_playground::history::{self, KeyRecord, OwnChange, RecordedAdd, RecordedPayload, select};
use onceover_views::api::request::KeyHistoryQuery;
use onceover_views::api::view::{ApiError, Reply};
use onceover_views::text::words::plural;
use serde_json::Value;
use std::collections::{HashMap, HashSet};
use std::time::Duration;

/// The most jobs that are read one by one.
const JOBS_MAX: usize = 20;
/// The most past adds of the queue that are searched for the attempts of the key's jobs.
const PAST_ADDS_MAX: usize = 3_000;
/// After such a search, the next one waits this many times as long as it took, but no longer than `REST_MAX`.
const REST_PER_SEARCH: u32 = 5;
const REST_MAX: Duration = Duration::from_secs(5);
const OWN_CHANGES_MAX: usize = 10_000;

/// The attempts of the jobs in the history that was shown last. The cached add log does not have them.
#[derive(Clone, Debug, Default)]
pub struct Traces {
    /// The queue and the key.
    name: (String, String),
    /// The unsettled jobs when the traces were read. The traces stay valid until one of these jobs changes.
    jobs: Vec<JobVersion>,
    /// The adds as the server reported them then, without payloads, by ID.
    adds: HashMap<String, Add>,
    next_search_at: Option<Instant>,
}

/// A job's ID and creation time and, if it exists, its state and the start of its last attempt.
type JobVersion = (String, i64, Option<(JobState, Option<i64>)>);
type Adds = Vec<(u64, Add)>;

pub async fn view(connection: &Connection, query: KeyHistoryQuery) -> Result<Reply, ApiError> {
    Ok(Reply::KeyHistory(Box::new(history::view(&Box::pin(read(connection, query)).await?))))
}

pub async fn scenario(connection: &Connection, query: KeyHistoryQuery) -> Result<Reply, ApiError> {
    Ok(Reply::Scenario(Box::new(history::scenario(&Box::pin(read(connection, query)).await?)?)))
}

async fn read(connection: &Connection, query: KeyHistoryQuery) -> Result<KeyRecord, ApiError> {
    let (backend, queue) = (&connection.backend, connection.cache().names.qualified(&query.queue));
    let (mut held, mut system) = (None, backend.system());
    if backend.capabilities().supports(Capability::Keys) {
        let key = if query.job_id { backend.job_id(&queue, &query.key) } else { backend.key(&queue, &query.key) };
        held = if_queue_exists(key.await)?.flatten();
        system = if_queue_exists(backend.policy(&queue).await)?.map_or(system, |policy| policy.system);
    }
    let mut record = assemble(connection, &query, system, held.as_ref()).await?;
    let newest = record.jobs.last().filter(|_| record.options.is_none()).map(|job| job.id.clone());
    let unsettled: Vec<String> = record.unsettled_jobs().take(JOBS_MAX).map(|job| job.id.clone()).collect();
    let mut jobs = HashMap::new();
    for id in unsettled.iter().chain(&newest).collect::<HashSet<_>>() {
        let found = if_queue_exists(backend.job(&queue, id).await)?.flatten();
        let has_key = |found: &JobDetail| query.job_id || found.job.key.as_ref() == Some(&query.key);
        jobs.extend(found.filter(has_key).map(|found| (id.clone(), found)));
    }
    if !unsettled.is_empty() {
        if !connection.origin.is_local() && backend.capabilities().supports(Capability::PastAdds) {
            update_traces(connection, &mut record, &jobs).await?;
        }
        // A job that has just finished and been removed now has its last event.
        record = assemble(connection, &query, system, held.as_ref()).await?;
    }
    for job in record.unsettled_jobs() {
        match jobs.get(&job.id) {
            Some(found) => job.observe(&found.job),
            None if connection.origin.is_local() && !unsettled.contains(&job.id) => job.assume_unfinished(),
            None => {}
        }
    }
    record.options = record.options.or_else(|| options(newest.and_then(|id| jobs.get(&id)), held.as_ref()));
    record.now = record.now.max(backend.now().await?);
    let cache = connection.cache();
    for ((queue, text, kind), change) in &cache.own_changes {
        if *text == query.key
            && (*kind == KeyKind::JobId) == query.job_id
            && cache.names.find(&query.queue) == Some(queue)
        {
            record.apply(change);
        }
    }
    Ok(record)
}

/// Remembers the user's releases and removals on a remote server. The local broker records them itself.
pub fn record_change(connection: &Connection, applied: &Applied<'_>) {
    if connection.origin.is_local() {
        return;
    }
    let mut cache = connection.cache();
    let at = cache.now();
    let changes = &mut cache.own_changes;
    match applied {
        Applied::Release(report) => {
            for key in &report.applied {
                let Some(owner) = &key.owner else { continue };
                changes.push_back((
                    key_name(key),
                    OwnChange { job: owner.id.clone(), added_at: owner.added_at, at, is_removal: false },
                ));
            }
        }
        Applied::Removal(jobs) => {
            for job in *jobs {
                let change = OwnChange { job: job.id.clone(), added_at: job.added_at, at, is_removal: true };
                changes.extend(job.key.clone().map(|key| ((job.queue.clone(), key, KeyKind::Key), change.clone())));
                changes.push_back(((job.queue.clone(), job.id.clone(), KeyKind::JobId), change));
            }
        }
        Applied::Restore(keys) => {
            let owners: HashMap<_, _> =
                keys.iter().filter_map(|key| Some((key_name(key), &key.owner.as_ref()?.id))).collect();
            changes.retain(|(name, change)| change.is_removal || owners.get(name) != Some(&&change.job));
        }
        _ => {}
    }
    changes.drain(..changes.len().saturating_sub(OWN_CHANGES_MAX));
}

/// Builds the record from the add log.
async fn assemble(
    connection: &Connection,
    query: &KeyHistoryQuery,
    system: System,
    held: Option<&Key>,
) -> Result<KeyRecord, ApiError> {
    let owner = held.and_then(|key| key.owner.as_ref());
    let mut runs = HashMap::new();
    let (adds, note) = match &connection.origin {
        Origin::Local { broker, .. } => {
            let query = query.clone();
            let (entries, note) =
                broker.view(move |core| local_adds(core.add_log.iter(), &query)).await.map_err(broker_down)?;
            runs.extend(entries.iter().map(|entry| (entry.seq, entry.runs())));
            (entries.iter().filter_map(|entry| Some((entry.seq, connection.convert(entry)?))).collect(), note)
        }
        Origin::Remote => cached_adds(connection, query, owner.map(|owner| &*owner.id)),
    };
    let reused = connection.with_reused_job_id(Vec::from_iter(adds.iter().map(|(seq, _)| *seq))).await?;
    let cache = connection.cache();
    let recorded = adds.into_iter().map(|(seq, add): (u64, Add)| RecordedAdd {
        row: cache.add_row(seq, &add, &reused),
        runs: runs.remove(&seq).unwrap_or_default(),
        payload: add.data.as_ref().and_then(RecordedPayload::json),
        follows: add.ends_deferral(),
        add,
    });
    let mut record = KeyRecord::new(query.clone(), system, cache.now(), recorded.collect());
    record.note_missing(note);
    if !connection.origin.is_local()
        && (system == System::Bull || !connection.backend.capabilities().supports(Capability::PastAdds))
    {
        record.note_missing(Some("This server keeps no record of adds, so some may be missing.".to_owned()));
    }
    if let Some(owner) = owner {
        record.set_owner(&owner.id, held.and_then(Key::expires_at));
        record.is_ttl_minimum = held.is_some_and(|key| key.is_ttl_minimum);
    }
    Ok(record)
}

fn local_adds<'a>(log: impl Iterator<Item = &'a AddEntry>, query: &KeyHistoryQuery) -> (Vec<AddEntry>, Option<String>) {
    let is_wanted = |entry: &&AddEntry| {
        entry.scripted().is_some_and(|add| {
            let name = if query.job_id { &add.custom_id } else { &add.key };
            name.as_deref() == Some(&query.key) && *add.queue == *query.queue
        })
    };
    let (entries, note) = select(log.filter(is_wanted).collect(), |entry| Some(entry.seq) == query.seq);
    (entries.into_iter().cloned().collect(), note)
}

/// Returns the key's adds with their traces. The add of a removed job has no key, so it is found through the job's duplicates.
fn cached_adds(connection: &Connection, query: &KeyHistoryQuery, owner: Option<&str>) -> (Adds, Option<String>) {
    let cache = connection.cache();
    let queue = cache.names.find(&query.queue);
    let (mut adds, mut jobs, mut unattributed) = (Vec::new(), HashSet::<&str>::from_iter(owner), 0);
    for (seq, add) in cache.log.before(u64::MAX).filter(|(_, add)| Some(&add.queue) == queue) {
        let is_creator = add.decision == Decision::Created && add.job.as_deref().is_some_and(|id| jobs.remove(id));
        let name = if query.job_id { add.requested_id.as_ref().or(add.job.as_ref()) } else { add.key.as_ref() };
        if name.map_or(is_creator, |name| *name == query.key) {
            jobs.extend(
                add.replaced_job.as_deref().or(add.job.as_deref()).filter(|_| add.decision != Decision::Created),
            );
            adds.push((seq, add));
        } else if name.is_none() && add.data.is_none() && add.decision != Decision::ExistingJobId {
            unattributed += add.count;
        }
    }
    let (adds, note) = select(adds, |(seq, _)| Some(*seq) == query.seq);
    let traced = |(seq, add): (u64, &Add)| match cache.traces.adds.get(&add.id).filter(|past| past.queue == add.queue) {
        Some(past) => {
            let mut add = Add { existing_state: add.existing_state.or(past.existing_state), ..add.clone() };
            add.trace.job.clone_from(&past.trace.job);
            if matches!(past.decision, Decision::Deferred | Decision::DeferredUpdated) {
                add.decision = past.decision.clone();
            }
            (seq, add)
        }
        None => (seq, add.clone()),
    };
    let doubt = || {
        format!(
            "The key of {} in this queue is unknown, so some may be missing here.",
            plural(unattributed, "other add")
        )
    };
    (adds.into_iter().map(traced).collect(), note.or_else(|| (unattributed > 0 && !query.job_id).then(doubt)))
}

/// Reads the queue's past adds back to the oldest job that has changed since the last time.
async fn update_traces(
    connection: &Connection,
    record: &mut KeyRecord,
    found: &HashMap<String, JobDetail>,
) -> Result<(), ApiError> {
    let (name, mut traces) =
        ((record.query.queue.clone(), record.query.key.clone()), connection.cache().traces.clone());
    if traces.name != name {
        traces = Traces { name, ..Traces::default() };
    }
    let (mut jobs, mut oldest) = (Vec::new(), None);
    for job in record.unsettled_jobs() {
        let state =
            (job.id.clone(), job.created_at, found.get(&job.id).map(|found| (found.job.state, found.job.started_at)));
        oldest = job.add.filter(|_| !traces.jobs.contains(&state)).or(oldest);
        jobs.push(state);
    }
    let Some(since) = oldest.map(|add| record.adds[add].add.at) else { return Ok(()) };
    if let Some(at) = traces.next_search_at {
        sleep(at.saturating_duration_since(Instant::now())).await;
    }
    let wanted: HashSet<&str> = record.adds.iter().map(|add| &*add.add.id).collect();
    traces.adds.retain(|id, _| wanted.contains(&**id));
    let (queue, started) = (connection.cache().names.qualified(&record.query.queue), Instant::now());
    let (mut pages, mut searched) = (connection.backend.adds(Some(&queue), AddsMode::Past), 0);
    while let Some(page) = if_queue_exists(pages.next().await)?.flatten() {
        searched += page.rows.len().max(1);
        let is_last = searched >= PAST_ADDS_MAX || page.rows.iter().any(|add| add.at < since);
        let adds = page.rows.into_iter().filter(|add| wanted.contains(&*add.id));
        traces
            .adds
            .extend(adds.map(|add| (add.id.clone(), Add { data: None, existing_data: None, options: None, ..add })));
        if is_last {
            break;
        }
    }
    let next_search_at = Some(Instant::now() + REST_MAX.min(started.elapsed() * REST_PER_SEARCH));
    connection.cache().traces = Traces { jobs, next_search_at, ..traces };
    Ok(())
}

/// Returns the options of the newest job, for a server that does not record those of adds.
fn options(job: Option<&JobDetail>, held: Option<&Key>) -> Option<AddOptions> {
    let json: Value = job.and_then(|job| job.options.text()?.parse().ok()).unwrap_or_default();
    let dedup = parse_dedup(&json).or_else(|| held?.owner.as_ref()?.dedup)?;
    Some(AddOptions { dedup, delay_ms: json["delay"].as_u64().unwrap_or(0), ..AddOptions::default() })
}
