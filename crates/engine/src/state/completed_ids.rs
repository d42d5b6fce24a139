//! IDs of jobs that were removed on completion. They still satisfy a later `dependsOn` (docs/protocol.md, "Completion").

use crate::collections::seeded_hash::SeededHasher;
use crate::model::ids::{Generation, JobId};
use crate::time::Timestamp;
use std::collections::{BTreeMap, HashMap};

/// The most recent completed IDs, indexed by generation and by ID.
#[derive(Debug)]
pub(crate) struct CompletedIds {
    by_key: BTreeMap<Generation, JobId>,
    by_id: HashMap<JobId, Completed, SeededHasher>,
}

/// A job that completed and was removed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Completed {
    pub(crate) key: Generation,
    /// The completion time, or `None` if it was before the last restart: the database does not store it.
    pub(crate) at: Option<Timestamp>,
}

impl CompletedIds {
    pub(crate) fn new(keyed: &SeededHasher) -> CompletedIds {
        CompletedIds { by_key: BTreeMap::new(), by_id: HashMap::with_hasher(keyed.clone()) }
    }

    pub(crate) fn len(&self) -> usize {
        self.by_key.len()
    }

    pub(crate) fn contains(&self, id: &JobId) -> bool {
        self.by_id.contains_key(id)
    }

    pub(crate) fn get(&self, id: &JobId) -> Option<Completed> {
        self.by_id.get(id).copied()
    }

    pub(crate) fn id_of(&self, key: Generation) -> Option<&JobId> {
        self.by_key.get(&key)
    }

    /// Records an ID. Returns the generation of an earlier job with the same ID, whose row must be deleted.
    pub(crate) fn insert(&mut self, key: Generation, id: JobId, at: Option<Timestamp>) -> Option<Generation> {
        let before = self.by_id.insert(id.clone(), Completed { key, at }).map(|before| before.key);
        if let Some(before) = before {
            self.by_key.remove(&before);
        }
        self.by_key.insert(key, id);
        before
    }

    /// Removes an ID that is being reused.
    pub(crate) fn remove(&mut self, id: &JobId) -> Option<Generation> {
        let key = self.by_id.remove(id)?.key;
        self.by_key.remove(&key);
        Some(key)
    }

    /// Removes the oldest ID if there are more than `most`, and returns its generation.
    pub(crate) fn pop_over(&mut self, most: usize) -> Option<Generation> {
        if self.by_key.len() <= most {
            return None;
        }
        let (key, id) = self.by_key.pop_first()?;
        self.by_id.remove(&id);
        Some(key)
    }
}
