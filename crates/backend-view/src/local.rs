//! Keeps the cache of a local Redis database current. Nothing is polled: the server reports which Redis keys have changed, and only the
//! rows that depend on them are read again.

use crate::cache::{Cache, KeyName};
use crate::connection::Connection;
use crate::key_index::KeyIndex;
use crate::omissions::Source;
use crate::origin::Origin;
use crate::{alerts, history, queues};
use onceover_backend::scripted::{is_uuid, schedule};
use onceover_backend::{
    Backend, Decision, Guarded, JobIdScope, JobState, Key, KeyKind, Owner, Pages, QueueName, System, WriteAccess,
};
use onceover_broker::add_log::scripted::ScriptedAdd;
use onceover_broker::{BrokerDown, BrokerHandle};
use onceover_views::api::view::{ApiError, ApiErrorCode, UndetectedAlert};

use crate::other_libraries::Sampling;
use onceover_monitoring::alerts::monitor::Check;
use onceover_monitoring::history::hotspots::Hotspots;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The most keys of flow parents that are read after any change, and the most duplicated keys that are read ahead of a scan.
const EXTRA_KEYS_MAX: usize = 500;
/// The most custom IDs that are read one by one after a failure. A scan finds any others.
const FAILED_IDS_MAX: usize = 20;

/// What has happened in a database since the last update.
pub struct LocalChanges {
    /// The Redis keys that have changed, or `None` if any may have.
    pub names: Option<Vec<Arc<[u8]>>>,
    /// The new entries of the add log, oldest first.
    pub adds: Vec<Arc<ScriptedAdd>>,
    /// The time of the log's oldest entry.
    pub logged_since: i64,
}

pub struct LocalCounts {
    pub queues: u64,
    pub jobs: u64,
    pub keys: u64,
    pub stuck: u64,
    pub schedules: u64,
    pub next_expiry: Option<i64>,
}

/// Updates one connection.
pub struct LocalReader {
    pub connection: Arc<Connection>,
    scan: Option<Box<dyn Pages<Key>>>,
    /// Whether keys may have changed unnoticed since the last scan began.
    needs_scan: bool,
    /// Whether so many keys have changed since then that the server could not list them.
    is_scan_outdated: bool,
    sampling: Sampling,
}

impl LocalReader {
    #[must_use]
    pub fn new(broker: BrokerHandle, database: u8, backend: Guarded) -> LocalReader {
        backend.set_write_access(WriteAccess::Always);
        let mut connection = Connection::new(String::new(), backend);
        connection.cache().record_response(broker.now().0);
        connection.origin = Origin::Local { broker, database };
        connection.cache().names.ids = connection.origin.ids();
        connection.cache().index = Some(KeyIndex::default());
        LocalReader {
            connection: Arc::new(connection),
            scan: None,
            needs_scan: true,
            is_scan_outdated: false,
            sampling: Sampling::default(),
        }
    }

    /// Reads the queues, and the keys that have changed. Returns the number of rows that it read.
    ///
    /// # Errors
    /// The database cannot be read. The changes are lost then, so the reader must be replaced.
    pub async fn update(&mut self, changes: LocalChanges) -> Result<usize, ApiError> {
        let connection = &*self.connection;
        let queues = read_queues(connection).await?;
        let mut names = connection.cache().count_adds(&changes.adds);
        connection.cache().prune_stats(changes.logged_since);
        let mut has_schedule_changed = true;
        if let Some(changed) = &changes.names {
            let changed = || changed.iter().filter_map(|name| str::from_utf8(name).ok());
            has_schedule_changed = changed().any(|name| name.contains(":repeat"));
            let (dependent, has_more_parents) = connection.cache().dependent_keys(changed());
            names.extend(dependent);
            self.needs_scan |= has_more_parents;
            self.needs_scan |= !read_failed_ids(connection, changed().collect()).await?;
        } else {
            self.needs_scan = true;
            self.is_scan_outdated = true;
            connection.cache().scan.is_done = false;
            names = names.into_iter().take(EXTRA_KEYS_MAX).collect();
        }
        if changes.names.is_none_or(|names| !names.is_empty()) {
            // A search that started over after each change would never finish.
            connection.searches.lock().retain(|search| search.interrupted_at.is_some());
            connection.sample.lock().take();
        }
        let keys = connection.cache().rows_to_read(names);
        let mut rows = queues + keys.len();
        connection.refresh_keys(keys).await?;
        if has_schedule_changed {
            let (schedules, _) = queues::read_schedules(connection).await?;
            rows += schedules.len();
            connection.cache().alerts.set_schedules(schedules);
        }
        Ok(rows)
    }

    /// Looks for the data of other job libraries, if the changes give a reason to.
    ///
    /// # Errors
    /// The database cannot be read.
    pub async fn find_other_libraries(
        &mut self,
        changed: Option<&[Arc<[u8]>]>,
        key_count: usize,
    ) -> Result<(), ApiError> {
        if self.sampling.is_due(changed, key_count, !self.connection.other_libraries().is_empty()) {
            self.connection.read_other_libraries().await?;
        }
        Ok(())
    }

    /// Returns whether the keys are incomplete until [`LocalReader::scan_page`] has read them all.
    #[must_use]
    pub fn is_scan_pending(&self) -> bool {
        self.needs_scan || self.scan.is_some()
    }

    /// Abandons a scan that began before a bulk change, because another scan has to follow it anyway.
    pub fn drop_outdated_scan(&mut self) {
        if self.is_scan_outdated {
            self.scan = None;
        }
    }

    /// Reads the next page of a scan of all keys.
    ///
    /// # Errors
    /// The database cannot be read.
    pub async fn scan_page(&mut self) -> Result<(), ApiError> {
        let connection = &*self.connection;
        let scan = self.scan.get_or_insert_with(|| {
            self.needs_scan = false;
            self.is_scan_outdated = false;
            connection.cache().begin_scan();
            connection.backend.scan_keys(None, JobIdScope::All)
        });
        if let Some(page) = scan.next().await? {
            connection.cache().insert_keys(page);
            return Ok(());
        }
        let job_ids = {
            let mut cache = connection.cache();
            cache.record_omissions(Source::Keys, scan.omissions());
            // The add log knows of duplicates that left no event.
            cache.rows_to_read(cache.stats.keys().filter(|name| name.2 == KeyKind::JobId).cloned().collect())
        };
        connection.refresh_keys(job_ids).await?;
        let mut cache = connection.cache();
        cache.end_scan(None);
        (cache.scan.is_done, self.scan) = (!self.needs_scan, None);
        Ok(())
    }
}

/// Lists the custom IDs of the jobs that have just failed. Returns false if that needs a scan.
async fn read_failed_ids(connection: &Connection, changed: Vec<&str>) -> Result<bool, ApiError> {
    let has_parents =
        connection.cache().queues.values().any(|queue| queue.counts.get(&JobState::WaitingChildren) > Some(&0));
    let is_custom = |id: &str| id.parse::<u64>().is_err();
    let (mut jobs, bases) = (BTreeSet::new(), changed.iter().filter_map(|name| name.strip_suffix(":failed")));
    for base in bases.filter(|base| connection.cache().queues.contains_key(&QueueName::from_redis_id(base))) {
        let ids = changed.iter().filter_map(|name| name.strip_prefix(base)?.strip_prefix(':'));
        let is_wanted = |id: &&str| {
            (has_parents || is_custom(id)) && !id.starts_with("repeat:") && !System::BullMq.is_reserved_job_id(id)
        };
        jobs.extend(ids.filter(is_wanted).map(|id| (base, id)));
    }
    // Only a scan tells a custom UUID from that of a flow.
    if jobs.len() > FAILED_IDS_MAX || jobs.iter().any(|(_, id)| is_uuid(id)) {
        return Ok(false);
    }
    for (queue, id) in jobs {
        let row = connection.backend.job_id(queue, id).await?.filter(|row| row.lasting_block().is_some());
        let Some(row) = row else { continue };
        // A failed child blocks its ancestors without changing them.
        if has_parents && connection.backend.job(queue, id).await?.is_some_and(|job| job.parent.is_some()) {
            return Ok(false);
        }
        if is_custom(id) {
            connection.cache().offer_key(row, false);
        }
    }
    Ok(true)
}

async fn read_queues(connection: &Connection) -> Result<usize, ApiError> {
    let (mut queues, mut pages) = (Vec::new(), connection.backend.queues());
    while let Some(page) = pages.next().await? {
        queues.extend(page.rows);
    }
    for queue in &queues {
        let is_new = !connection.cache().libraries.contains_key(&queue.name);
        // The queue may have been deleted since it was listed.
        if is_new && let Ok(policy) = connection.backend.policy(&queue.name.to_string()).await {
            connection.cache().libraries.insert(queue.name.clone(), policy.system);
        }
    }
    let cache = &mut *connection.cache();
    cache.record_omissions(Source::Queues, pages.omissions());
    cache.queues.clear();
    cache.insert_queues(queues);
    cache.libraries.retain(|name, _| cache.queues.contains_key(name));
    cache.names.is_complete = true;
    Ok(cache.queues.len())
}

impl Cache {
    /// Counts each key's adds since its owner was created. Returns the keys and job IDs that had duplicates.
    fn count_adds(&mut self, adds: &[Arc<ScriptedAdd>]) -> BTreeSet<KeyName> {
        let mut duplicated = BTreeSet::new();
        for add in adds.iter().filter(|add| add.error.is_none() && (add.key.is_some() || add.custom_id.is_some())) {
            let (Some(queue), decision) = (self.names.find(&add.queue), add.backend_decision()) else { continue };
            let named = |text: Option<&str>, kind| Some((queue.clone(), text?.to_owned(), kind));
            let name = match decision {
                Decision::Created if !self.stats.is_empty() => {
                    let names =
                        [named(add.key.as_deref(), KeyKind::Key), named(add.custom_id.as_deref(), KeyKind::JobId)];
                    names.iter().flatten().for_each(|name| _ = self.stats.remove(name));
                    None
                }
                Decision::Created | Decision::Unknown => None,
                Decision::ExistingJobId => {
                    named(add.job.as_deref(), KeyKind::JobId).filter(|name| schedule(&name.1).is_none())
                }
                _ => named(add.key.as_deref(), KeyKind::Key),
            };
            let Some(name) = name else { continue };
            if !duplicated.contains(&name) {
                duplicated.insert(name.clone());
            }
            let stats = self.stats.entry(name).or_default();
            stats.record(&decision, add.at.0, 1);
            stats.data_differs += u64::from(add.existing_data.is_some());
        }
        duplicated
    }

    /// Returns the keys and job IDs whose rows depend on these Redis keys, and whether there are more parents than it has returned.
    fn dependent_keys<'a>(&self, changed: impl Iterator<Item = &'a str>) -> (BTreeSet<KeyName>, bool) {
        let (Some(index), mut names, mut is_changed) = (&self.index, BTreeSet::new(), false) else {
            return (BTreeSet::new(), false);
        };
        // Any colon could end the name of the queue.
        let splits = changed.flat_map(|name| name.match_indices(':').map(|(at, _)| (&name[..at], &name[at + 1..])));
        for (base, rest) in splits.filter(|(base, _)| base.contains(':')) {
            let Some(queue) = self.names.find(&self.names.ids.queue(&QueueName::from_redis_id(base))) else { continue };
            is_changed = true;
            let key = rest.strip_prefix("de:").or(rest.strip_prefix("dn:"));
            names.extend(key.map(|key| (queue.clone(), key.to_owned(), KeyKind::Key)));
            let job = rest.strip_suffix(":lock").unwrap_or(rest);
            names.extend(self.names_of(index.owned_by(queue, job)));
            names.extend(
                Some((queue.clone(), job.to_owned(), KeyKind::JobId)).filter(|name| self.stats.contains_key(name)),
            );
        }
        names.extend(self.names_of(index.parents().take(if is_changed { EXTRA_KEYS_MAX } else { 0 })));
        (names, is_changed && index.parents().nth(EXTRA_KEYS_MAX).is_some())
    }

    /// Returns each key as it is cached, or else without details.
    fn rows_to_read(&self, names: BTreeSet<KeyName>) -> Vec<Key> {
        let row = |name: KeyName| match (self.keys.get(&name), name) {
            (Some(held), _) => held.key().into_owned(),
            (None, (queue, key, KeyKind::Key)) => Key::new(queue, key, None, 0),
            (None, (queue, id, KeyKind::JobId)) => Key::job_id(queue, Owner::new(id, JobState::Gone), 0),
        };
        names.into_iter().map(row).collect()
    }
}

impl Connection {
    /// Sets the time, and drops the keys that have expired. Returns whether there were any.
    pub fn advance_to(&self, now: i64) -> bool {
        let mut cache = self.cache();
        cache.record_response(now);
        let expired: Vec<KeyName> =
            cache.names_of(cache.index.iter().flat_map(|index| index.expiring_before(now))).collect();
        expired.iter().for_each(|name| cache.remove_key(name, "expired"));
        !expired.is_empty()
    }

    #[must_use]
    pub fn local_counts(&self) -> LocalCounts {
        let cache = self.cache();
        LocalCounts {
            queues: cache.queues.len() as u64,
            jobs: cache.job_counts(None).all,
            keys: cache.keys.len() as u64,
            stuck: cache.limits.cached.stuck as u64,
            schedules: cache.activity.schedules.as_ref().map_or(0, |(_, schedules, _)| schedules.len() as u64),
            next_expiry: cache.index.as_ref().and_then(KeyIndex::next_expiry),
        }
    }

    /// Explains why the cached keys may not be all keys.
    #[must_use]
    pub fn incomplete_keys_note(&self) -> Option<String> {
        let cache = self.cache();
        let scanning = || "Many BullMQ keys have changed, and they have not all been read yet.".to_owned();
        if cache.scan.is_done { cache.missing_keys_note() } else { Some(scanning()) }
    }

    #[must_use]
    pub fn doubtful_keys_note(&self) -> Option<UndetectedAlert> {
        alerts::doubtful_keys(&self.cache())
    }

    /// Returns the facts for an alert check.
    #[must_use]
    pub fn alert_check(&self, findings: &crate::findings::Findings, is_unchanged: bool) -> Check {
        alerts::check(&self.cache(), findings, |_, _| is_unchanged)
    }

    /// Adds the most recently finished jobs to the hotspots.
    ///
    /// # Errors
    /// The database cannot be read.
    pub async fn record_hotspots(&self, hotspots: &mut Hotspots) -> Result<(), ApiError> {
        history::record_finished_jobs(self, hotspots).await
    }
}

pub fn broker_down(error: BrokerDown) -> ApiError {
    ApiError::new(ApiErrorCode::NotRunning, error.to_string())
}
