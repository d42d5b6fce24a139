//! Finds the key, job or add that the UI asks a connection about.

use crate::cache::key_name;
use crate::connection::Connection;
use crate::local::broker_down;
use crate::origin::Origin;
use onceover_actions::ui::details::DetailSource;
use onceover_actions::ui::details::add::OpenedAdd;
use onceover_actions::ui::details::job::OpenedJob;
use onceover_actions::ui::details::key::OpenedKey;
use onceover_actions::why::recent::is_relevant;
use onceover_actions::why::server::Known;
use onceover_backend::{Add, Backend, Duplicates, JobState, Key, KeyKind, Owner, QueueName, Verdict, async_trait};
use onceover_broker::add_log::AddEntry;
use onceover_views::api::view::ApiError;
use onceover_views::query::limits::WHY_KNOWN_ADDS_MAX;

#[async_trait]
impl DetailSource for Connection {
    fn queue_name(&self, id: &str) -> String {
        self.cache().names.qualified(id)
    }

    async fn read_job(&self, id: &str) -> Result<OpenedJob, ApiError> {
        crate::job::open(self, id).await
    }

    async fn read_key(&self, queue: &str, text: &str, is_job_id: bool) -> Result<Option<OpenedKey>, ApiError> {
        crate::keys::open(self, queue, text, is_job_id).await
    }

    async fn read_add(&self, seq: u64) -> Result<OpenedAdd, ApiError> {
        crate::adds::open(self, seq).await
    }

    async fn listed_add(&self, seq: u64) -> Result<Add, ApiError> {
        let mut add = self.logged_add(seq).await?;
        if self.with_reused_job_id(vec![seq]).await?.contains(&seq) {
            add.job = None;
        }
        Ok(add)
    }

    async fn known(&self, text: &str) -> Result<Known, ApiError> {
        let mut queues: Vec<QueueName> = self.cache().queues.keys().cloned().collect();
        if queues.is_empty() {
            queues = self.backend.known_queues().await?;
        }
        let rows = self.cached_rows(text);
        queues.sort_by_cached_key(|queue| rows.iter().all(|row| row.queue != *queue));
        Ok(Known { queues, rows, adds: self.adds_with(text).await? })
    }

    fn remember(&self, row: &Key) {
        if row.duplicates.is_none_or(|adds| adds.count == 0) {
            return;
        }
        let mut cache = self.cache();
        let held = cache.keys.get(&key_name(row));
        if held.map_or(row.verdict() == Verdict::Retained, |held| row.is_unchanged_since(&held.key())) {
            cache.insert_key(row.clone());
        }
    }
}

impl Connection {
    /// Returns the cached keys and job IDs with this text, in all queues.
    #[must_use]
    pub fn cached_rows(&self, text: &str) -> Vec<Key> {
        let cache = self.cache();
        let mut rows: Vec<Key> = Vec::new();
        for queue in cache.queues.keys() {
            let held = [KeyKind::Key, KeyKind::JobId].map(|kind| cache.keys.find(queue, text, kind));
            rows.extend(held.into_iter().flatten().map(|held| held.key().into_owned()));
            let logged = Key::job_id(queue.clone(), Owner::new(text, JobState::Gone), 0);
            // Only the local log starts its count again for each job with this ID.
            if self.origin.is_local() && cache.stats_of(&logged).deduplicated > 0 {
                rows.push(Key { duplicates: Some(Duplicates::default()), ..logged });
            }
        }
        for id in rows.iter_mut().filter(|row| row.kind == KeyKind::JobId) {
            id.duplicates = cache.stats_of(id).duplicates_of(id);
        }
        rows
    }

    /// Returns the newest adds that have this key or job ID, in all queues.
    async fn adds_with(&self, text: &str) -> Result<Vec<Add>, ApiError> {
        let Origin::Local { broker, .. } = &self.origin else {
            let cache = self.cache();
            let adds = cache.log.before(u64::MAX).map(|(_, add)| add).filter(|add| is_relevant(text, add));
            return Ok(adds.take(WHY_KNOWN_ADDS_MAX).cloned().collect());
        };
        let text = text.to_owned();
        let has_text = move |entry: &&AddEntry| {
            entry.scripted().is_some_and(|add| [add.key.as_deref(), add.custom_id.as_deref()].contains(&Some(&*text)))
        };
        let entries = broker.view(|core| {
            Vec::from_iter(core.add_log.with_identity().filter(has_text).take(WHY_KNOWN_ADDS_MAX).cloned())
        });
        Ok(entries.await.map_err(broker_down)?.iter().filter_map(|entry| self.convert(entry)).collect())
    }
}
