//! IDs of jobs that were removed on completion. They still satisfy a later `dependsOn` (docs/protocol.md, "Completion").

use crate::collections::seeded_hash::SeededHasher;
use crate::model::ids::{Generation, JobId};
use crate::time::Timestamp;
use std::collections::{BTreeMap, HashMap};

/// The most recent completed IDs, indexed by generation and by ID.
#[derive(Debug)]
pub(crate) struct CompletedIds {
    by_generation: BTreeMap<Generation, JobId>,
    by_id: HashMap<JobId, Completed, SeededHasher>,
}

/// A job that completed and was removed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Completed {
    pub(crate) generation: Generation,
    /// The completion time, or `None` if it was before the last restart: the database does not store it.
    pub(crate) at: Option<Timestamp>,
}

impl CompletedIds {
    pub(crate) fn new(keyed: &SeededHasher) -> CompletedIds {
        CompletedIds { by_generation: BTreeMap::new(), by_id: HashMap::with_hasher(keyed.clone()) }
    }

    pub(crate) fn len(&self) -> usize {
        self.by_generation.len()
    }

    pub(crate) fn contains(&self, id: &JobId) -> bool {
        self.by_id.contains_key(id)
    }

    pub(crate) fn get(&self, id: &JobId) -> Option<Completed> {
        self.by_id.get(id).copied()
    }

    pub(crate) fn id_of(&self, generation: Generation) -> Option<&JobId> {
        self.by_generation.get(&generation)
    }

    /// Records an ID. Returns the generation of an earlier job with the same ID, whose row must be deleted.
    pub(crate) fn insert(&mut self, generation: Generation, id: JobId, at: Option<Timestamp>) -> Option<Generation> {
        let before = self.by_id.insert(id.clone(), Completed { generation, at }).map(|before| before.generation);
        if let Some(before) = before {
            self.by_generation.remove(&before);
        }
        self.by_generation.insert(generation, id);
        before
    }

    /// Removes an ID that is being reused.
    pub(crate) fn remove(&mut self, id: &JobId) -> Option<Generation> {
        let generation = self.by_id.remove(id)?.generation;
        self.by_generation.remove(&generation);
        Some(generation)
    }

    /// Removes the oldest ID if there are more than `max`, and returns its generation.
    pub(crate) fn evict_above(&mut self, max: usize) -> Option<Generation> {
        if self.by_generation.len() <= max {
            return None;
        }
        let (generation, id) = self.by_generation.pop_first()?;
        self.by_id.remove(&id);
        Some(generation)
    }
}
