//! Indexes the cached keys of the local server, so that the default page and the counts do not take a pass over all of them.

use onceover_backend::{JobState, Key, KeyKind, QueueName};
use onceover_views::api::request::{KeysChip, KeysSort};
use onceover_views::api::view::KeyCounts;
use onceover_views::rows::key::{EXPIRING, ParsedQuery};
use onceover_views::text::key::listed_doubt;
use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Bound;

/// Refers to keys by their number in the cache.
#[derive(Debug, Default)]
pub struct KeyIndex {
    by_expiry: BTreeSet<(i64, u64)>,
    /// By the hash of the queue and the owner's ID.
    by_owner: BTreeSet<(u64, u64)>,
    /// The keys that have an alert.
    flagged: BTreeSet<u64>,
    /// The keys whose owners wait for other jobs.
    parents: BTreeSet<u64>,
    /// See [`Key::is_unused_failed_id`]. Only the Job IDs tab counts them.
    unused_ids: BTreeSet<u64>,
    job_ids: u64,
    without_ttl: u64,
}

impl KeyIndex {
    pub fn insert(&mut self, id: u64, key: &Key) {
        self.by_expiry.insert((key.expires_at().unwrap_or(i64::MAX), id));
        if let Some(owner) = &key.owner {
            self.by_owner.insert((job_hash(&key.queue, &owner.id), id));
            self.flagged.extend((key.is_stuck() || listed_doubt(key).is_some() || owner.abandoned).then_some(id));
            self.parents.extend((owner.state == JobState::WaitingChildren).then_some(id));
        }
        self.unused_ids.extend(key.is_unused_failed_id().then_some(id));
        self.job_ids += u64::from(key.kind == KeyKind::JobId);
        self.without_ttl += u64::from(key.ttl_ms.is_none());
    }

    /// `key` must be as it was inserted.
    pub fn remove(&mut self, id: u64, key: &Key) {
        self.by_expiry.remove(&(key.expires_at().unwrap_or(i64::MAX), id));
        key.owner.iter().for_each(|owner| _ = self.by_owner.remove(&(job_hash(&key.queue, &owner.id), id)));
        self.flagged.remove(&id);
        self.parents.remove(&id);
        self.unused_ids.remove(&id);
        self.job_ids -= u64::from(key.kind == KeyKind::JobId);
        self.without_ttl -= u64::from(key.ttl_ms.is_none());
    }

    pub fn flagged(&self) -> impl Iterator<Item = u64> {
        self.flagged.iter().copied()
    }

    pub fn parents(&self) -> impl Iterator<Item = u64> {
        self.parents.iter().copied()
    }

    pub fn owned_by(&self, queue: &QueueName, job: &str) -> impl Iterator<Item = u64> {
        let hash = job_hash(queue, job);
        self.by_owner.range((hash, 0)..=(hash, u64::MAX)).map(|(_, id)| *id)
    }

    pub fn expiring_before(&self, time: i64) -> impl Iterator<Item = u64> {
        self.by_expiry.range(..(time, 0)).map(|(_, id)| *id)
    }

    /// Leaves out the keys that never expire.
    pub fn expiring_after(&self, time: i64) -> impl Iterator<Item = u64> {
        self.by_expiry.range((time, 0)..(i64::MAX, 0)).map(|(_, id)| *id)
    }

    pub fn next_expiry(&self) -> Option<i64> {
        self.by_expiry.first().map(|(at, _)| *at).filter(|at| *at != i64::MAX)
    }

    /// `warned` has the keys with alerts that the index does not know.
    pub fn counts(&self, stuck: u64, warned: &BTreeSet<u64>, now: i64) -> KeyCounts {
        KeyCounts {
            all: (self.by_expiry.len() - self.unused_ids.len()) as u64,
            attention: self.flagged.union(warned).filter(|id| !self.unused_ids.contains(id)).count() as u64,
            stuck,
            expiring: self.expiring_before(now.saturating_add(EXPIRING.0)).count() as u64,
            no_ttl: self.without_ttl - self.unused_ids.len() as u64,
            hot: 0,
            job_ids: self.job_ids,
        }
    }

    /// Returns a few keys that include the requested page and its successor, or `None` unless the query is the default one.
    pub fn candidates(&self, query: &ParsedQuery, warned: &BTreeSet<u64>) -> Option<Vec<u64>> {
        if !query.filter.is_empty()
            || query.chip != KeysChip::All
            || query.sort != KeysSort::Attention
            || query.page.reverse
        {
            return None;
        }
        // If the cursor is at a key with an alert, the keys without alerts start from the beginning.
        let after = query.page.after.as_ref().filter(|after| after.numbers().0 == 0);
        let start = after.map_or(Bound::Unbounded, |after| Bound::Excluded((after.numbers().1, after.tiebreaker())));
        let rest = self
            .by_expiry
            .range((start, Bound::Unbounded))
            .filter(|(_, id)| !self.flagged.contains(id) && !warned.contains(id) && !self.unused_ids.contains(id));
        let ids = self.flagged.union(warned).chain(rest.take(query.page.limit + 1).map(|(_, id)| id));
        Some(ids.copied().collect())
    }
}

fn job_hash(queue: &QueueName, job: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    (queue, job).hash(&mut hasher);
    hasher.finish()
}
