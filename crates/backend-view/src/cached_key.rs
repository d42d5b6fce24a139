//! One row of the key cache. A [`Key`] takes over 500 bytes, mostly for facts that few keys have, so an ordinary one can be packed.

use onceover_backend::{Dedup, Duplicates, Instant, JobState, Key, KeyKind, Owner, QueueName};
use std::borrow::Cow;
use std::num::{NonZeroI64, NonZeroU64};
use std::sync::Arc;

#[derive(Debug)]
pub struct CachedKey {
    /// Unique number that breaks ties when sorting.
    pub id: u64,
    pub queue: Arc<CachedQueue>,
    pub value: KeyValue,
    pub read_at: Instant,
    /// The scan during which the key was last read.
    pub scan: u32,
}

#[derive(Debug)]
pub struct CachedQueue {
    pub name: QueueName,
    pub id: Box<str>,
}

#[derive(Debug)]
pub enum KeyValue {
    Whole(Box<Key>),
    Packed(PackedKey),
}

/// A deduplication key with an owner.
#[derive(Debug)]
pub struct PackedKey {
    /// The key, the owner's ID and the owner's version.
    texts: Box<str>,
    key_len: u16,
    owner_len: u16,
    state: JobState,
    holds_job_id: bool,
    has_no_duplicates: bool,
    ttl_ms: Option<NonZeroU64>,
    dedup: Option<Dedup>,
    read_at: i64,
    added_at: Option<NonZeroI64>,
    runs_at: Option<NonZeroI64>,
    started_at: Option<NonZeroI64>,
    finished_at: Option<NonZeroI64>,
}

impl CachedKey {
    pub fn key(&self) -> Cow<'_, Key> {
        match &self.value {
            KeyValue::Whole(key) => Cow::Borrowed(key),
            KeyValue::Packed(packed) => Cow::Owned(packed.unpack(&self.queue.name)),
        }
    }

    /// Returns the key unless it is packed. A key that is or may be stuck is never packed.
    pub fn whole(&self) -> Option<&Key> {
        if let KeyValue::Whole(key) = &self.value { Some(key) } else { None }
    }

    pub fn is_stuck(&self) -> bool {
        self.whole().is_some_and(Key::is_stuck)
    }

    pub fn has_owner(&self) -> bool {
        self.whole().is_none_or(|key| key.owner.is_some())
    }

    pub fn kind(&self) -> KeyKind {
        self.whole().map_or(KeyKind::Key, |key| key.kind)
    }

    /// Returns the key or the job ID.
    pub fn text(&self) -> &str {
        match &self.value {
            KeyValue::Whole(key) => &key.key,
            KeyValue::Packed(packed) => &packed.texts[..packed.key_len.into()],
        }
    }
}

impl KeyValue {
    /// Packs a healthy key if that loses nothing.
    pub fn compact(key: Key) -> KeyValue {
        let is_healthy = !onceover_actions::patterns::is_notable(&key);
        match PackedKey::new(&key) {
            Some(packed) if is_healthy && packed.unpack(&key.queue) == key => KeyValue::Packed(packed),
            _ => KeyValue::Whole(Box::new(key)),
        }
    }
}

impl PackedKey {
    fn new(key: &Key) -> Option<PackedKey> {
        let owner = key.owner.as_ref()?;
        Some(PackedKey {
            key_len: key.key.len().try_into().ok()?,
            owner_len: owner.id.len().try_into().ok()?,
            texts: [key.key.as_str(), &owner.id, &owner.version].concat().into(),
            state: owner.state,
            holds_job_id: owner.holds_job_id,
            has_no_duplicates: key.duplicates == Some(Duplicates::default()),
            ttl_ms: key.ttl_ms.and_then(NonZeroU64::new),
            dedup: owner.dedup,
            read_at: key.read_at,
            added_at: owner.added_at.and_then(NonZeroI64::new),
            runs_at: owner.runs_at.and_then(NonZeroI64::new),
            started_at: owner.started_at.and_then(NonZeroI64::new),
            finished_at: owner.finished_at.and_then(NonZeroI64::new),
        })
    }

    fn unpack(&self, queue: &QueueName) -> Key {
        let (text, rest) = self.texts.split_at(self.key_len.into());
        let (id, version) = rest.split_at(self.owner_len.into());
        let owner = Owner {
            version: version.to_owned(),
            holds_job_id: self.holds_job_id,
            dedup: self.dedup,
            added_at: self.added_at.map(NonZeroI64::get),
            runs_at: self.runs_at.map(NonZeroI64::get),
            started_at: self.started_at.map(NonZeroI64::get),
            finished_at: self.finished_at.map(NonZeroI64::get),
            ..Owner::new(id, self.state)
        };
        Key {
            ttl_ms: self.ttl_ms.map(NonZeroU64::get),
            duplicates: self.has_no_duplicates.then(Duplicates::default),
            ..Key::new(queue.clone(), text, Some(owner), self.read_at)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::key;

    #[test]
    fn only_ordinary_keys_are_packed() {
        let is_packed = |key| matches!(KeyValue::compact(key), KeyValue::Packed(_));
        let waiting = key("ü", JobState::Waiting, None);
        assert!(is_packed(waiting.clone()));
        assert!(is_packed(key("a", JobState::Completed, Some(1_000))));
        assert!(!is_packed(key("stuck", JobState::Completed, None)));
        assert!(!is_packed(Key { ttl_ms: Some(0), ..waiting.clone() }));
        assert!(!is_packed(Key { has_deferred_add: true, ..waiting.clone() }));
        assert!(!is_packed(Key { key: "a".repeat(70_000), ..waiting.clone() }));
        assert!(!is_packed(Key { kind: KeyKind::JobId, ..waiting }));
    }
}
