//! Resolves the selections of the UI's previews and changes in a connection's cache, and keeps the cache current afterward.

use crate::cache::{Cache, generation, key_name, name_of_add};
use crate::connection::Connection;
use crate::history::record_removed;
use crate::job::read;
use crate::jobs::{backend_query, missing_jobs_note, parse_filter};
use crate::keys::parse_query;
use onceover_actions::ui::queues::CleanPlan;
use onceover_actions::ui::{Applied, FoundJobs, FoundKey, FoundKeys, KeyCount, Plans, RowSource, Snapshot};
use onceover_actions::{Report, SkipReason};
use onceover_backend::{
    Backend, Cleanup, Error, ErrorKind, Guarded, Instant, Job, Key, Owner, Queue, QueueName, Verdict, async_trait,
};
use onceover_views::api::request::{JobsQuery, KeyRef, KeysQuery};
use onceover_views::api::view::{ApiError, ApiErrorCode, JobRow, KeyRow};
use onceover_views::query::limits::{
    BULK_JOBS_MAX, BULK_KEYS_MAX, REMOTE_BATCH_SIZE, REMOTE_ROW_BYTES_MAX, SAMPLE_ROWS,
};
use onceover_views::text::words::{code, count, plural};
use serde_json::Value;
use std::borrow::Cow;
use std::collections::HashSet;
use std::time::Duration;

const HOUR_MS: i64 = 3_600_000;
/// How long the selected jobs are checked for existence. The change itself checks every job.
const SELECTION_CHECK_TIME: Duration = Duration::from_secs(2);

#[async_trait]
impl RowSource for Connection {
    fn backend(&self) -> &Guarded {
        &self.backend
    }

    fn plans(&self) -> &Plans {
        &self.plans
    }

    fn snapshot(&self) -> Snapshot {
        let cache = self.cache();
        Snapshot { revision: cache.revision, now: cache.now() }
    }

    fn job_id(&self, queue: &QueueName, id: &str) -> String {
        self.origin.ids().job(queue, id)
    }

    fn queue_id(&self, queue: &QueueName) -> String {
        self.origin.ids().queue(queue).into_owned()
    }

    fn job_label(&self, id: &str) -> String {
        code(id)
    }

    fn key_ref(&self, key: &Key) -> KeyRef {
        KeyRef {
            queue: self.origin.ids().queue(&key.queue).into_owned(),
            key: key.key.clone(),
            owner_id: key.owner.as_ref().map_or_else(String::new, |owner| self.job_id(&key.queue, &owner.id)),
            generation: generation(key),
            owner_state: None,
            seen_ttl: None,
            was_saving: None,
        }
    }

    /// Reads a queue by its name. Some servers forget a queue that has no jobs, so one that is still displayed counts.
    async fn find_queue(&self, name: &str) -> Result<Option<Queue>, ApiError> {
        let displayed = self.cache().names.find(name).map(ToString::to_string);
        let name = &self.cache().names.qualified(name);
        let read = async {
            match &displayed {
                None if !self.backend.has_queue(name).await? => Ok(None),
                _ => self.backend.queue(displayed.as_deref().unwrap_or(name)).await.map(Some),
            }
        };
        match read.await {
            Err(error) if error.kind == ErrorKind::InvalidInput => Ok(None),
            found => Ok(found?),
        }
    }

    async fn find_jobs(&self, ids: Vec<String>, is_fresh: bool) -> Result<FoundJobs, ApiError> {
        let mut jobs = Vec::new();
        let mut gone = Vec::new();
        // A selection freezes its list, so other clients can have removed its jobs long ago.
        let deadline = (ids.len() > 1).then(|| Instant::now() + SELECTION_CHECK_TIME);
        for id in ids {
            if let Some(job) = cached_job(self, &id).filter(|_| !is_fresh) {
                let has_time = deadline.is_some_and(|deadline| Instant::now() < deadline);
                if has_time && read(self, &id).await.is_err_and(|error| error.code == ApiErrorCode::NotFound) {
                    gone.push(id);
                } else {
                    jobs.push(job);
                }
                continue;
            }
            match read(self, &id).await {
                Ok(detail) => jobs.push(detail.job.truncated(REMOTE_ROW_BYTES_MAX)),
                Err(error) if error.code == ApiErrorCode::NotFound => gone.push(id),
                Err(error) => return Err(error),
            }
        }
        let cache = self.cache();
        let sample = jobs.iter().take(SAMPLE_ROWS).map(|job| cache.job_row(job, &Value::Null)).collect();
        Ok(FoundJobs { jobs, sample, gone, ..FoundJobs::default() })
    }

    async fn search_jobs(&self, query: JobsQuery) -> Result<FoundJobs, ApiError> {
        let mut matches = FoundJobs::default();
        let filter = parse_filter(&query)?;
        let mut query = backend_query(self, &query, &filter);
        query.is_for_change = true;
        let mut pages = self.backend.jobs(query);
        let mut unsearched = 0;
        while let Some(batch) = pages.next().await? {
            let cache = self.cache();
            for job in batch.rows {
                let queue = self.origin.ids().queue(&job.queue);
                let facts = cache.job_facts(&job, &queue);
                match filter.decide(&facts) {
                    Some(true) => {
                        let row = || JobRow { found: facts.main_match(&filter), ..cache.job_row(&job, &Value::Null) };
                        matches.sample.extend((matches.jobs.len() < SAMPLE_ROWS).then(row));
                        matches.jobs.push(job.truncated(REMOTE_ROW_BYTES_MAX));
                    }
                    Some(false) => {}
                    None => unsearched += 1,
                }
            }
            if matches.jobs.len() > BULK_JOBS_MAX {
                matches.jobs.truncate(BULK_JOBS_MAX);
                matches.has_more = true;
                break;
            }
        }
        Ok(FoundJobs { missing: missing_jobs_note(&pages.omissions(), unsearched), ..matches })
    }

    async fn count_keys(&self, jobs: Vec<&Job>) -> Result<KeyCount, ApiError> {
        let cache = self.cache();
        let mut held = HashSet::new();
        let mut unknown = HashSet::new();
        for job in jobs {
            let Some(key) = cache.job_row(job, &Value::Null).key else { continue };
            if key.held {
                held.insert((&job.queue, key.key));
            } else if key.is_unknown {
                unknown.insert((&job.queue, key.key));
            }
        }
        Ok(KeyCount { held: held.len() as u64, unknown: unknown.difference(&held).count() as u64 })
    }

    async fn find_keys(&self, refs: &[KeyRef]) -> Result<Vec<FoundKey>, ApiError> {
        let cache = self.cache();
        let find = |named| match cache.unchanged(named) {
            Some(held) => FoundKey::SameOwner(held.key().into_owned()),
            None => cache.current(named).map_or(FoundKey::Free, FoundKey::OtherOwner),
        };
        Ok(refs.iter().map(find).collect())
    }

    async fn search_keys(&self, query: KeysQuery) -> Result<FoundKeys, ApiError> {
        let (query, cache) = (parse_query(self, &query)?, self.cache());
        let (keys, has_more) = cache.matching(&query, BULK_KEYS_MAX);
        Ok(FoundKeys { keys, has_more, missing: cache.unlisted_keys_warning() })
    }

    async fn key_rows(&self, keys: &[Key]) -> Result<Vec<KeyRow>, ApiError> {
        let cache = self.cache();
        Ok(keys.iter().filter_map(|key| cache.row(&key_name(key))).collect())
    }

    fn released_key(&self, key: &KeyRef) -> Option<Key> {
        self.cache().released(key).cloned()
    }

    fn forecast(&self, keys: &[Key]) -> Option<String> {
        forecast(&self.cache(), keys)
    }

    async fn plan_cleanup(
        &self,
        queue: QueueName,
        cleanup: Cleanup,
        deadline: Option<Instant>,
    ) -> Result<CleanPlan, Error> {
        self.backend.plan_clean(&queue, cleanup, deadline).await.map(CleanPlan::Oldest)
    }

    async fn refresh(&self, change: Applied<'_>) {
        crate::key_history::record_change(self, &change);
        let keys = match change {
            Applied::Queue(queue) => return refresh_queue(self, queue).await,
            Applied::Clean(queue, state) => {
                refresh_queue(self, queue).await;
                owned_keys(self, |of, owner| of == queue && owner.state == state)
            }
            Applied::Jobs(jobs) | Applied::Removal(jobs) => {
                record_removed(self, jobs.iter());
                self.cache().alerts.searches.paused_until = None;
                self.searches.lock().clear();
                let changed: HashSet<_> = jobs.iter().map(|job| (&job.queue, &job.id)).collect();
                owned_keys(self, |queue, owner| changed.contains(&(queue, &owner.id)))
            }
            Applied::Release(report) => {
                report.applied.iter().for_each(|key| self.cache().record_release(key.clone()));
                outdated(report)
            }
            Applied::Restore(keys) => keys.to_vec(),
            Applied::KeyTtl(key) => {
                // Compared with the cached key, a longer TTL would look like a renewal by duplicates.
                self.cache().take_key(&key_name(key));
                vec![key.clone()]
            }
        };
        // An error is shown as a connection problem, because the change itself has been made.
        if let Err(error) = self.refresh_keys(keys).await {
            self.cache().record_error(error);
        }
    }
}

/// Rereads a queue after a change, so that the next view shows its effect. If that fails, the next poll reports the error.
pub async fn refresh_queue(connection: &Connection, queue: &QueueName) {
    connection.cache().names.register(queue);
    connection.searches.lock().clear();
    if let Ok(queue) = connection.backend.queue(&queue.to_string()).await {
        connection.cache().insert_queues(vec![queue]);
    }
    connection.cache().revision += 1;
}

/// Returns the cached keys whose owners a change may have affected. If they exceed one request, a key scan is requested instead.
fn owned_keys(connection: &Connection, is_affected: impl Fn(&QueueName, &Owner) -> bool) -> Vec<Key> {
    // The local server reports its changes itself.
    if connection.origin.is_local() {
        return Vec::new();
    }
    let mut cache = connection.cache();
    let keys = cache.keys.values().map(|held| held.key());
    let affected = keys.filter(|key| key.owner.as_ref().is_some_and(|owner| is_affected(&key.queue, owner)));
    let affected: Vec<Key> = affected.take(REMOTE_BATCH_SIZE + 1).map(Cow::into_owned).collect();
    if affected.len() <= REMOTE_BATCH_SIZE {
        return affected;
    }
    cache.activity.keys_outdated_at = Some(Instant::now());
    Vec::new()
}

fn cached_job(connection: &Connection, name: &str) -> Option<Job> {
    let searches = connection.searches.lock();
    let mut rows = searches.iter().flat_map(|search| &search.rows);
    rows.find(|job| connection.origin.ids().job(&job.queue, &job.id) == name).cloned()
}

/// Returns the keys whose cached state is wrong or in doubt after a release, without their owners so that those are read again.
fn outdated(report: &Report<Key>) -> Vec<Key> {
    let stale = report.skipped.iter().filter(|(_, reason)| *reason == SkipReason::Stale).map(|(key, _)| key);
    stale.chain(report.unknown.iter().map(|(key, _)| key)).map(|key| Key { owner: None, ..key.clone() }).collect()
}

/// Estimates the effect on new jobs from the last hour of adds. Returns `None` if the log covers less than an hour.
fn forecast(cache: &Cache, keys: &[Key]) -> Option<String> {
    let stuck: HashSet<_> = keys.iter().filter(|key| key.verdict() != Verdict::Held).map(key_name).collect();
    let since = cache.now() - HOUR_MS;
    if stuck.is_empty() || cache.log.oldest().is_none_or(|oldest| oldest.at > since) {
        return None;
    }
    let (mut adds, mut used) = (0, HashSet::new());
    for add in cache.log.since(since) {
        let Some(name) = name_of_add(add) else { continue };
        if stuck.contains(&name) {
            adds += add.count;
            used.insert(name);
        }
    }
    Some(match adds {
        0 => "No adds used these keys in the last hour, so new jobs are unlikely right away.".to_owned(),
        _ => {
            let used = used.len() as u64;
            format!(
                "Adds with these keys will create jobs again. In the last hour, {} used {}.",
                plural(adds, "add"),
                if used == 1 { "1 of them".to_owned() } else { format!("{} of them", count(used)) }
            )
        }
    })
}

pub fn if_queue_exists<T>(result: Result<T, Error>) -> Result<Option<T>, Error> {
    match result {
        Err(error) if error.kind == ErrorKind::InvalidInput => Ok(None),
        result => result.map(Some),
    }
}
